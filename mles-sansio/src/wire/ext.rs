//! What the extensions add to the frames of links. An invalid value of such a field counts as absent.

use alloc::format;
use alloc::string::String;
use core::fmt;
use core::num::NonZeroU64;

use super::json::Value;
use crate::types::{Entry, NodeId, Record, Sent};

/// The time from which the sender of a join wants archived messages (V5.6).
pub type Start = Option<u64>;

/// The extensions that a handshake announces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Offers {
    /// Deletions and losses (V5.1).
    pub history: bool,
    /// The names of channels (Z5.1).
    pub prefixes: bool,
    /// Repair between archives (V9.1).
    pub repair: bool,
    /// Whether the sender is a replica. `None` if it lacks that extension (V10.1).
    pub replica: Option<bool>,
    /// The counter, if the sender shares it (V8.5).
    pub counter: Option<u64>,
}

/// The optional fields of a label.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct LabelFields {
    /// The date of the message's acceptance, if that differs from its position (V8.2).
    pub date: Option<NonZeroU64>,
    /// The number that the message's sender has for it (E3.6).
    pub sent: Option<Sent>,
}

/// The sender's counter has jumped, or its clock was set (V8.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Counter {
    /// The sender.
    pub uid: NodeId,
    /// Its counter.
    pub counter: u64,
    /// Its wall clock, in microseconds since 1970.
    pub ts: u64,
}

impl Counter {
    pub(crate) fn ext_sender(&self) -> NodeId {
        self.uid
    }

    pub(super) fn ext_compose(&self) -> String {
        let Self { uid, counter, ts } = self;
        format!(r#"{{"uid":"{uid}","peer":true,"counter":{counter},"ts":{ts}}}"#)
    }
}

impl LabelFields {
    pub(crate) fn ext_record(self, entry: Entry) -> Record {
        Record {
            entry,
            sent: self.sent,
            stamp: 0,
            other_date: self.date,
        }
    }
}

impl Record {
    pub(crate) fn ext_label_fields(&self) -> LabelFields {
        LabelFields {
            date: self.other_date,
            sent: self.sent,
        }
    }
}

pub(super) fn ext_label_fields<'a>(
    ts: u64,
    mut take: impl FnMut(&'static str) -> Option<Value<'a>>,
) -> LabelFields {
    let date = take("date")
        .and_then(Value::into_number)
        .filter(|date| *date < ts);
    LabelFields {
        date: date.and_then(NonZeroU64::new),
        sent: take("sent").and_then(|sent| Sent::parse(&sent.into_string()?)),
    }
}

pub(super) fn ext_offers<'a>(mut take: impl FnMut(&'static str) -> Option<Value<'a>>) -> Offers {
    let replica = take("replica").filter(|value| matches!(value, Value::Bool(_)));
    Offers {
        history: take("history").and_then(Value::into_number) >= Some(1),
        prefixes: take("prefixes") == Some(Value::Bool(true)),
        repair: take("repair").and_then(Value::into_number) >= Some(1),
        replica: replica.map(|value| value == Value::Bool(true)),
        counter: take("counter").and_then(Value::into_number),
    }
}

pub(super) fn ext_parse_frame<'a>(
    uid: NodeId,
    mut take: impl FnMut(&'static str) -> Option<Value<'a>>,
) -> Option<Counter> {
    let counter = take("counter")?.into_number()?;
    let ts = take("ts")?.into_number()?;
    Some(Counter { uid, counter, ts })
}

pub(super) fn ext_start<'a>(mut take: impl FnMut(&'static str) -> Option<Value<'a>>) -> Start {
    take("start")?.into_number()
}

pub(super) fn ext_start_field(start: Start) -> String {
    start.map_or(String::new(), |start| format!(r#","start":{start}"#))
}

/// The fields of JSON, each after a comma.
impl fmt::Display for LabelFields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(sent) = self.sent {
            write!(f, r#","sent":"{sent}""#)?;
        }
        self.date
            .map_or(Ok(()), |date| write!(f, r#","date":{date}"#))
    }
}

/// The fields of JSON, each after a comma.
impl fmt::Display for Offers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(is_replica) = self.replica {
            write!(f, r#","replica":{is_replica}"#)?;
        }
        if self.history {
            f.write_str(r#","history":1"#)?;
        }
        if self.prefixes {
            f.write_str(r#","prefixes":true"#)?;
        }
        if self.repair {
            f.write_str(r#","repair":1"#)?;
        }
        if let Some(counter) = self.counter {
            write!(f, r#","counter":{counter}"#)?;
        }
        Ok(())
    }
}
