//! The form of an entry in the engine: `ts`, `origin` and `seq` in fixed width, so that the order of the bytes is that
//! of the history; `t` for text or `b` for binary; the uid and NUL; the payload.

use bytes::Bytes;
use mles_sansio::{Entry, EntryId, Frame, Kind, NodeId, Sent};

/// Below 2^53, a number has 16 digits.
const WIDTH: usize = 16;

/// A number in fixed width.
pub(crate) fn number(number: u64) -> String {
    format!("{number:0WIDTH$}")
}

/// Everything before the payload.
pub(crate) fn head(entry: &Entry) -> String {
    let Entry { origin, uid, .. } = entry;
    let (ts, seq) = (number(entry.ts), number(entry.seq));
    let kind = match entry.frame.kind {
        Kind::Text => 't',
        Kind::Binary => 'b',
    };
    format!("{ts}{origin}{seq}{kind}{uid}\0")
}

/// Parses an entry.
pub(crate) fn parse(stored: Bytes) -> Option<Entry> {
    let position = std::str::from_utf8(stored.get(..64)?).ok()?;
    let kind = match stored.get(64)? {
        b't' => Kind::Text,
        b'b' => Kind::Binary,
        _ => return None,
    };
    let uid = stored[65..].split(|byte| *byte == 0).next()?;
    let payload = stored.get(65 + uid.len() + 1..)?;
    Some(Entry {
        ts: position.get(..16)?.parse().ok()?,
        origin: NodeId(u128::from_str_radix(position.get(16..48)?, 16).ok()?),
        seq: position.get(48..)?.parse().ok()?,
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

/// An element of the list `sent`: the id of an entry, a space, and its `sent`.
pub(crate) fn sent_element(entry: &Entry, sent: Sent) -> String {
    format!("{} {sent}", entry.id())
}

/// Parses such an element.
pub(crate) fn parse_sent_element(element: &[u8]) -> Option<(EntryId, Sent)> {
    let (id, sent) = std::str::from_utf8(element).ok()?.split_once(' ')?;
    EntryId::parse(id).zip(Sent::parse(sent))
}
