//! The form of an entry in the engine: `ts`, `origin` and `seq` in fixed width, so that the order of the bytes is that
//! of the history; `t` for text or `b` for binary; the uid and NUL; the payload.

use std::num::NonZeroU64;

use bytes::Bytes;
use mles_sansio::{Entry, EntryId, Frame, Kind, NodeId, Sent};

/// Below 2^53, a number has 16 digits.
const WIDTH: usize = 16;

/// A number in fixed width.
pub(crate) fn number(number: u64) -> String {
    format!("{number:0WIDTH$}")
}

/// The length of a [`position`].
pub(crate) const POSITION_LEN: usize = 64;

/// The start of an entry.
pub(crate) fn position(ts: u64, origin: NodeId, seq: u64) -> String {
    format!("{ts:0WIDTH$}{origin}{seq:0WIDTH$}")
}

/// Parses the start of an entry into `ts`, `origin` and `seq`.
pub(crate) fn parse_position(stored: &[u8]) -> Option<(u64, NodeId, u64)> {
    let position = std::str::from_utf8(stored.get(..POSITION_LEN)?).ok()?;
    let origin = NodeId(u128::from_str_radix(position.get(16..48)?, 16).ok()?);
    let (ts, seq) = (position.get(..16)?, position.get(48..)?);
    Some((ts.parse().ok()?, origin, seq.parse().ok()?))
}

/// Everything before the payload.
pub(crate) fn head(entry: &Entry) -> String {
    let (position, uid) = (position(entry.ts, entry.origin, entry.seq), &entry.uid);
    let kind = match entry.frame.kind {
        Kind::Text => 't',
        Kind::Binary => 'b',
    };
    format!("{position}{kind}{uid}\0")
}

/// Parses an entry.
pub(crate) fn parse(stored: Bytes) -> Option<Entry> {
    let (ts, origin, seq) = parse_position(&stored)?;
    let uid = stored.get(65..)?.split(|byte| *byte == 0).next()?;
    let payload = stored.get(65 + uid.len() + 1..)?;
    let kind = match stored[64] {
        b't' if std::str::from_utf8(payload).is_ok() => Kind::Text,
        // A damaged text would break the connections of its recipients, and refusing it would end the link.
        b't' | b'b' => Kind::Binary,
        _ => return None,
    };
    Some(Entry {
        ts,
        origin,
        seq,
        uid: std::str::from_utf8(uid).ok()?.into(),
        frame: Frame {
            kind,
            payload: stored.slice_ref(payload),
        },
    })
}

/// Parses a published message: the count, whether this is the last part of the entry, and the part.
pub(crate) fn published(message: &Bytes) -> Option<(u64, bool, Bytes)> {
    let end = message.iter().position(|byte| !byte.is_ascii_digit())?;
    let count = std::str::from_utf8(&message[..end]).ok()?.parse().ok()?;
    Some((count, message[end] == b' ', message.slice(end + 1..)))
}

/// What the list `sent` knows of an entry: its `sent`, and its date if that is not its `ts`.
pub(crate) type Extras = (Option<Sent>, Option<NonZeroU64>);

/// An element of that list: the id of an entry, its `sent` or a hyphen, and perhaps its date, separated by spaces.
/// Mles 0.6.0 ignores an element with a date.
pub(crate) fn sent_element(entry: &Entry, extras: Extras) -> String {
    match (entry.id(), extras) {
        (_, (None, None)) => String::new(),
        (id, (Some(sent), None)) => format!("{id} {sent}"),
        (id, (None, Some(date))) => format!("{id} - {date}"),
        (id, (Some(sent), Some(date))) => format!("{id} {sent} {date}"),
    }
}

/// Parses such an element.
pub(crate) fn parse_sent_element(element: &[u8]) -> Option<(EntryId, Extras)> {
    let mut words = std::str::from_utf8(element).ok()?.split(' ');
    let (id, sent) = (EntryId::parse(words.next()?)?, Sent::parse(words.next()?));
    Some((id, (sent, words.next().and_then(|date| date.parse().ok()))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_is_not_utf8_becomes_binary() {
        for frame in [Frame::text("ü"), Frame::binary(vec![0xfc])] {
            let stored = [
                position(1, NodeId(2), 3).as_bytes(),
                b"tann\0",
                &frame.payload,
            ]
            .concat();
            assert_eq!(parse(stored.into()).unwrap().frame, frame);
        }
    }
}
