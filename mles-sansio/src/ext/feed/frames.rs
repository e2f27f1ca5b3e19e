//! The header of a feed, and the frames that it receives (spec: Z1.2, Z2).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use super::{Cursor, List};
use crate::envelope::{self, Envelope};
use crate::ext::wire::extensions::WATCHER_MARK;
use crate::history::IdRange;
use crate::history::stamps::Stamps;
use crate::types::limits::NUMBER_MAX;
use crate::types::{Frame, Key, Name, Record};
use crate::wire::auth;
use crate::wire::json::{self, Value};

/// The header of a feed whose replay has at most `last` messages of each channel, and ends with
/// [`Item::Mark`]. With a long list, it exceeds [`HEADER_MAX`](crate::HEADER_MAX).
#[must_use]
pub fn compose_header(
    (uid, key): (&str, Option<&Key>),
    list: &List,
    last: Option<u64>,
    cursor: Option<Cursor>,
) -> Frame {
    let (list, last) = (format!("{list}"), last.unwrap_or(u64::MAX));
    let last = last.min(NUMBER_MAX - 1);
    let mut text = format!(
        r#"{{"uid":"{}","channel":"{}","feed":true,"watch":{last},"live":"{WATCHER_MARK}""#,
        json::escaped(uid),
        json::escaped(&list)
    );
    if key.is_some() {
        let hash = auth::hash(&crate::feed::feed_uid(uid), &list, key);
        _ = write!(text, r#","auth":"{hash:016x}""#);
    }
    if let Some(cursor) = cursor {
        _ = write!(text, r#","cursor":"{cursor}""#);
    }
    Frame::text(text + "}")
}

/// A frame that a feed receives after [`compose_header`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Item {
    /// The server has opened the feed. The replay follows.
    Confirmation {
        /// Where the feed resumes once it has received the whole replay.
        cursor: Cursor,
        /// Whether messages may be missing before or in the replay.
        gap: bool,
    },
    /// The replay has ended.
    Mark,
    /// A message.
    Message {
        /// Its channel.
        channel: Name,
        /// Where the feed resumes after it.
        cursor: Cursor,
        /// Its sender, time and id.
        envelope: Envelope,
        /// The frame as it was sent.
        frame: Frame,
    },
    /// Messages were deleted.
    Deleted {
        /// Their channel.
        channel: Name,
        /// Their ids.
        ranges: Vec<IdRange>,
    },
    /// Messages will never arrive.
    Gap,
}

impl Item {
    /// Returns `None` for a frame that this version does not know. The payload is not copied.
    #[must_use]
    pub fn parse(frame: &Frame) -> Option<Self> {
        let Some(end) = frame.payload.iter().position(|byte| *byte == b'\n') else {
            return (frame.payload == WATCHER_MARK).then_some(Self::Mark);
        };
        let line = core::str::from_utf8(&frame.payload[..end]).ok()?;
        let names = [
            "uid", "ts", "at", "sent", "position", "channel", "cursor", "feed", "gap", "deleted",
        ];
        let [of_entry @ .., channel, cursor, feed, gap, deleted] =
            json::members(line, names).ok()?;
        let cursor = cursor.and_then(|it| Cursor::parse(&it.into_string()?));
        let gap = gap == Some(Value::Bool(true));
        let Some(channel) = channel else {
            return match (feed, cursor) {
                (Some(Value::Bool(true)), Some(cursor)) => Some(Self::Confirmation { cursor, gap }),
                (Some(_), _) => None,
                (None, _) => gap.then_some(Self::Gap),
            };
        };
        let channel = channel.into_string()?.into();
        if let Some(Value::Other(ranges)) = deleted {
            let ranges = IdRange::parse_all(ranges)?;
            return Some(Self::Deleted { channel, ranges });
        }
        let (kind, payload) = (frame.kind, frame.payload.slice(end + 1..));
        Some(Self::Message {
            channel,
            cursor: cursor?,
            envelope: Envelope::from_fields(of_entry)?,
            frame: Frame { kind, payload },
        })
    }
}

pub(crate) fn confirmation(cursor: Cursor, has_gap: bool) -> Frame {
    let gap = if has_gap { r#","gap":true"# } else { "" };
    Frame::text(format!("{{\"feed\":true,\"cursor\":\"{cursor}\"{gap}}}\n"))
}

/// A message with the envelope of a feed (Z2.2).
pub(crate) fn entry(stamps: &Stamps, channel: &str, record: &Record) -> Frame {
    let stamp = record.stamp;
    let payload = &record.frame.payload;
    let mut line = envelope::entry_fields(record, channel.len() + FIELDS_LENGTH + payload.len());
    line.push_str(r#","channel":""#);
    json::escape(channel, &mut line);
    let cursor = stamps.cursor(channel, record.id(), record.ts, stamp);
    _ = writeln!(line, r#"","cursor":"{cursor}"}}"#);
    let mut bytes = line.into_bytes();
    bytes.extend_from_slice(payload);
    let (kind, payload) = (record.frame.kind, bytes.into());
    Frame { kind, payload }
}

/// The notice for a deletion (Z2.4).
pub(crate) fn deletion(channel: &str, range: IdRange) -> Frame {
    let mut line = String::from(r#"{"channel":""#);
    json::escape(channel, &mut line);
    _ = writeln!(line, r#"","deleted":[{range}]}}"#);
    Frame::text(line)
}

/// Bytes that the fields of a feed add to an envelope, besides the channel.
const FIELDS_LENGTH: usize = 40;
