//! Parses notices, and the further fields of the answer (spec: V1.4, V2.4, V3.3, V7).

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::position::parse_state;
use crate::history::{IdRange, Retention};
use crate::types::Frame;
use crate::wire::json::{self, Value};

/// What the answer says about the replay.
#[derive(Debug, Default)]
pub(super) struct ReplayFacts {
    /// `None` if the server has ignored `last` and `start`.
    pub(super) start: Option<u64>,
    /// Whether the channel has an archive with more than one message.
    pub(super) has_archive: bool,
}

impl ReplayFacts {
    pub(super) fn parse(answer: &Frame) -> Self {
        let Some([start, keep]) = fields(answer, ["start", "keep"]) else {
            return Self::default();
        };
        let keep = keep.and_then(|keep| Retention::parse(&keep.into_string()?));
        Self {
            start: start.and_then(Value::into_number),
            has_archive: keep.is_some_and(Retention::keeps_older),
        }
    }
}

/// An envelope that describes no entry. A notice of a later version has none of these fields.
#[derive(Debug)]
pub(super) struct Notice {
    pub(super) gap: bool,
    pub(super) deleted: Vec<IdRange>,
    pub(super) state: Option<String>,
}

impl Notice {
    /// `None` if the frame is no notice. Invalid fields and ranges are ignored.
    pub(super) fn parse(frame: &Frame) -> Option<Self> {
        let names = ["at", "accepted", "gap", "deleted", "state"];
        let [None, None, gap, ranges, state] = fields(frame, names)? else {
            return None;
        };
        let mut deleted = Vec::new();
        if let Some(Value::Other(ranges)) = ranges {
            _ = json::array(ranges, |range| {
                if let Value::Other(range) = range {
                    deleted.extend(IdRange::parse(range));
                }
            });
        }
        Some(Self {
            gap: gap == Some(Value::Bool(true)),
            deleted,
            state: state.and_then(parse_state),
        })
    }
}

/// Whether the answer promises storage reports (V7.1).
pub(super) fn promises_reports(answer: &Frame) -> bool {
    matches!(fields(answer, ["stored"]), Some([Some(Value::Bool(true))]))
}

/// For how long an answer or a receipt says that the next message has to wait (A8.6).
pub(super) fn wait(frame: &Frame) -> Option<Duration> {
    // Nearly all receipts fail this test, which is cheaper than parsing them again.
    if !frame.payload.contains(&b'w') {
        return None;
    }
    let [wait] = fields(frame, ["wait"])?;
    wait?.into_number().map(Duration::from_millis)
}

/// The number of a refused message, and the reason (E5.1).
pub(super) fn refusal(frame: &Frame) -> Option<(u64, String)> {
    let [number, reason] = fields(frame, ["refused", "reason"])?;
    let reason = reason.and_then(Value::into_string).unwrap_or_default();
    Some((number?.into_number()?, reason))
}

/// A report on the messages up to this number (V7.2).
#[derive(Debug)]
pub(super) enum StorageReport {
    Stored(u64),
    Unstored(u64),
}

impl StorageReport {
    pub(super) fn parse(frame: &Frame) -> Option<Self> {
        match fields(frame, ["at", "accepted", "stored", "unstored"])? {
            [None, None, Some(number), None] => number.into_number().map(Self::Stored),
            [None, None, None, Some(number)] => number.into_number().map(Self::Unstored),
            _ => None,
        }
    }
}

/// These fields of a frame's envelope.
fn fields<'a, const N: usize>(
    frame: &'a Frame,
    names: [&str; N],
) -> Option<[Option<Value<'a>>; N]> {
    let end = frame.payload.iter().position(|byte| *byte == b'\n')?;
    json::members(core::str::from_utf8(&frame.payload[..end]).ok()?, names).ok()
}
