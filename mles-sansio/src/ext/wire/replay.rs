//! Syntax of the header fields that shape a replay, and of stubs and notices (spec: V1, V2.4, V3.3).

use alloc::boxed::Box;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use crate::envelope;
use crate::history::{IdRange, Retention, Stub};
use crate::types::{Frame, Kind, Record};
use crate::wire::json::{self, Value};

/// Limit on the ranges in one notice, which keeps it within the size of an envelope (V3.3).
const RANGES_MAX: usize = 100;

/// The header fields of `spec/history.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub(crate) last: Option<u64>,
    pub(crate) start: Option<u64>,
    /// Messages with an earlier date are left out.
    pub(crate) date: Option<u64>,
    pub(crate) stubs: Option<u64>,
    /// The client's STATE, if it asks for notices.
    pub(crate) notices: Option<String>,
}

impl Request {
    /// From the fields `last`, `start`, `date`, `stubs` and `notices`. `None` if none of them is valid.
    pub(crate) fn parse(fields: [Option<Value<'_>>; 5], has_entries: bool) -> Option<Box<Self>> {
        let [last, start, date, stubs, notices] = fields;
        let number = |value: Option<Value<'_>>| value?.into_number();
        let request = Self {
            last: number(last),
            start: number(start).filter(|_| has_entries),
            date: number(date).filter(|_| has_entries),
            stubs: number(stubs).filter(|_| has_entries),
            notices: notices.and_then(Value::into_string).filter(|_| has_entries),
        };
        (request != Self::default()).then(|| Box::new(request))
    }
}

/// The fields that the answer gains (V1.4).
pub(crate) fn answer_fields(start: u64, keep: Option<Retention>, may_moderate: bool) -> String {
    let keep = keep.unwrap_or(Retention::Off);
    let moderate = if may_moderate {
        r#","moderate":true"#
    } else {
        ""
    };
    format!(r#","start":{start},"keep":"{keep}"{moderate}"#)
}

/// The envelope of a message without its payload (V1.3).
pub(crate) fn stub(record: &Record, stub: Stub) -> Frame {
    let kind = match record.frame.kind {
        Kind::Text => "text",
        Kind::Binary => "binary",
    };
    let mut line = envelope::entry_fields(record, 0);
    _ = write!(line, r#","size":{},"kind":"{kind}""#, stub.size);
    if stub.is_expired {
        line.push_str(r#","expired":true"#);
    }
    Frame::text(line + "}\n")
}

/// The stub of a message that still has its payload (V1.6, Q6.3).
pub(crate) fn live_stub(record: &Record) -> Frame {
    stub(record, Stub::new(record.frame.payload.len() as u64, false))
}

impl Stub {
    /// The stub in a frame without a payload, and the kind of its message; `None` for other frames.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn parse(frame: &Frame) -> Option<(Self, Kind)> {
        let line = core::str::from_utf8(&frame.payload).ok()?;
        let [size, kind, expired] = json::members(line, ["size", "kind", "expired"]).ok()?;
        let kind = match &*kind?.into_string()? {
            "text" => Kind::Text,
            _ => Kind::Binary,
        };
        Some((
            Self::new(size?.into_number()?, expired == Some(Value::Bool(true))),
            kind,
        ))
    }
}

/// The notice that messages may be missing (V2.4).
pub const GAP_NOTICE: &str = "{\"gap\":true}\n";

/// A channel's STATE, from the digest of its deletions (V3.6).
pub(crate) fn state(digest: u64) -> String {
    match digest {
        0 => String::new(),
        _ => format!("{digest:016x}"),
    }
}

/// The notices for these ranges. There is at least one, and only the last has the state (V3.3).
pub(crate) fn deletion_notices(ranges: &[IdRange], state: &str) -> Vec<Frame> {
    let notice = |ranges: &[IdRange], state: &str| {
        let ranges: Vec<_> = ranges.iter().map(|range| format!("{range}")).collect();
        let ranges = ranges.join(",");
        Frame::text(format!(
            "{{\"deleted\":[{ranges}],\"state\":\"{state}\"}}\n"
        ))
    };
    let mut parts = ranges.chunks(RANGES_MAX);
    let last = notice(parts.next_back().unwrap_or_default(), state);
    parts.map(|part| notice(part, "")).chain([last]).collect()
}
