//! Syntax of the extension for entries: members of the header, and envelopes (`spec/entries.md`).

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use crate::access::Rights;
use crate::ext::wire::push::Tag;
use crate::types::digits::Digits;
use crate::types::limits::NUMBER_MAX;
use crate::types::{EntryId, Frame, Name, Record, Sent};
use crate::wire::json::{self, Value};

/// Bytes by which a frame with an envelope may exceed the largest message.
#[doc(hidden)]
pub const ENVELOPE_MAX: usize = 8 << 10;

/// The SERVER of a direct message is this number, plus the bits of the node's own SERVER in the mask (E5.4).
pub(crate) const DIRECT_SERVER: u64 = 0xdddd_dd00_0000;
pub(crate) const DIRECT_RUN_MASK: u64 = 0xff_ffff;

/// What a server says about a message (E1.4).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Envelope {
    /// The name under which the sender has joined.
    pub uid: Name,
    /// When the message was accepted, in microseconds since 1970.
    pub ts: u64,
    /// Its place in the history, by which messages are sorted. It equals `ts` unless some clock was
    /// ahead (V8.2).
    pub position: u64,
    /// The id of the message on its channel.
    pub id: EntryId,
    /// The number that the sender has for it (E3.3).
    pub sent: Option<Sent>,
    /// On a private channel. `uid` and `ts` are then from inside the message, and `id` is zero
    /// if the server has no entries (D4.2).
    pub seal: Option<Seal>,
}

/// What a client knows of a message that it has opened (`spec/private.md`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Seal {
    /// The id of the message, written as 32 hexadecimal digits (D4.3).
    pub id: u128,
    /// Whether it may count as live: it is in order, and its time is that of the client (D4.5).
    pub is_fresh: bool,
}

impl Envelope {
    /// From the fields `uid`, `ts`, `at`, `sent` and `position`.
    pub(crate) fn from_fields(
        [uid, ts, at, sent, position]: [Option<Value<'_>>; 5],
    ) -> Option<Self> {
        let ts = ts?.into_number()?;
        Some(Self {
            uid: uid?.into_string()?.into(),
            ts,
            position: position.and_then(Value::into_number).unwrap_or(ts),
            id: EntryId::parse(&at?.into_string()?)?,
            sent: parse_sent(sent),
            seal: None,
        })
    }

    /// That of an opened message. `outer` is what the server has said about it.
    #[must_use]
    #[doc(hidden)]
    pub fn opened(uid: Name, ts: u64, seal: Seal, outer: Option<&Self>) -> Self {
        let none = EntryId {
            server: 0,
            number: 0,
        };
        let (id, sent, seal) = (outer.map_or(none, |it| it.id), None, Some(seal));
        Self {
            uid,
            ts,
            position: outer.map_or(ts, |outer| outer.position),
            id,
            sent,
            seal,
        }
    }
}

/// A frame to a session with a token (E1.3).
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Enveloped {
    /// The answer to `sent` in the header (E3.2).
    Answer {
        /// How many messages of the client the server has accepted.
        accepted: u64,
        /// Whether messages may be missing before the replay (E2.2).
        gap: bool,
        /// What the session may do (A5.3).
        rights: Rights,
    },
    /// A message of the client was accepted (E3.1).
    Receipt {
        /// Describes the message.
        envelope: Envelope,
        /// Its number among those of the client.
        accepted: u64,
        /// Whether the message is too large for the history, and no archive keeps it (V7.5).
        is_unstored: bool,
    },
    /// A message or an announcement.
    Entry {
        /// Describes it.
        envelope: Envelope,
        /// The frame as it was sent.
        frame: Frame,
    },
}

/// Splits a frame; `None` if it has no valid envelope. The payload is not copied.
#[must_use]
#[doc(hidden)]
pub fn split(frame: &Frame) -> Option<Enveloped> {
    let end = frame.payload.iter().position(|byte| *byte == b'\n')?;
    let line = core::str::from_utf8(&frame.payload[..end]).ok()?;
    let names = [
        "uid", "ts", "at", "sent", "accepted", "gap", "rights", "stored", "position",
    ];
    let [uid, ts, at, sent, accepted, gap, rights, stored, position] =
        json::members(line, names).ok()?;
    let Some(at) = at else {
        let (accepted, gap) = (accepted?.into_number()?, gap == Some(Value::Bool(true)));
        let rights = match rights.and_then(Value::into_string).as_deref() {
            Some("read") => Rights::Read,
            Some("write") => Rights::Write,
            Some(_) | None => Rights::ReadWrite,
        };
        return Some(Enveloped::Answer {
            accepted,
            gap,
            rights,
        });
    };
    let envelope = Envelope::from_fields([uid, ts, Some(at), sent, position])?;
    if let Some(accepted) = accepted {
        let accepted = accepted.into_number()?;
        let is_unstored = stored == Some(Value::Bool(false));
        return Some(Enveloped::Receipt {
            envelope,
            accepted,
            is_unstored,
        });
    }
    let (kind, payload) = (frame.kind, frame.payload.slice(end + 1..));
    let frame = Frame { kind, payload };
    Some(Enveloped::Entry { envelope, frame })
}

/// The member `sent` of an envelope or of a message on a link. Other forms are ignored (E3.6).
pub(crate) fn parse_sent(member: Option<Value<'_>>) -> Option<Sent> {
    Sent::parse(&member?.into_string()?)
}

/// The SENDER of a token: the first 64 bits of its SHA-256.
#[must_use]
#[doc(hidden)]
pub fn sender(token: &str) -> u64 {
    crate::wire::auth::short_hash(token)
}

/// An entry with its envelope (E1.3).
pub(crate) fn entry(record: &Record) -> Frame {
    let bytes = with_entry_fields(record, b"}\n", &record.frame.payload);
    let (kind, payload) = (record.frame.kind, bytes.into());
    Frame { kind, payload }
}

/// An entry's envelope without its closing brace, in a buffer with room for `more` bytes.
pub(crate) fn entry_fields(record: &Record, more: usize) -> String {
    let mut line = String::from_utf8(with_entry_fields(record, b"", b"")).unwrap_or_default();
    line.reserve_exact(more);
    line
}

/// The fields of an entry's envelope, followed by `end` and `payload`.
fn with_entry_fields(record: &Record, end: &[u8], payload: &[u8]) -> Vec<u8> {
    // N4.2: a tag is only for servers.
    let Some(sent) = record.sent.filter(|_| Tag::of(record).is_none()) else {
        return with_common_fields(record, [end, payload]);
    };
    let sent = Digits::pair(sent.sender, 16, sent.number.get());
    let rest = [br#","sent":""#, sent.as_bytes(), b"\"", end, payload]; // E3.3
    with_common_fields(record, rest)
}

/// The receipt for an entry that is message number `accepted` of its sender (E3.1).
pub(crate) fn receipt(record: &Record, accepted: u64) -> Frame {
    let accepted = Digits::decimal(accepted);
    let rest = [br#","accepted":"#, accepted.as_bytes(), b"}\n"];
    Frame::text(with_common_fields(record, rest))
}

/// A receipt with `more` fields, each after a comma. With `is_unstored`, only the present members get the message (V7.5).
pub(crate) fn receipt_with(record: &Record, accepted: u64, is_unstored: bool, more: &str) -> Frame {
    let stored = if is_unstored {
        r#","stored":false"#
    } else {
        ""
    };
    let rest = format!(",\"accepted\":{accepted}{stored}{more}}}\n");
    Frame::text(with_common_fields(record, [rest.as_bytes()]))
}

/// The notice that the message with this number is refused (E5.1).
pub(crate) fn refusal(number: u64, reason: &str) -> Frame {
    let reason = json::escaped(reason);
    Frame::text(format!(
        "{{\"refused\":{number},\"reason\":\"{reason}\"}}\n"
    ))
}

/// The answer to `sent` in a header (E3.2, E2.2). `more` has further fields, each after a comma.
pub(crate) fn answer(accepted: u64, gap: bool, rights: Rights, more: &str) -> Frame {
    let mut line = format!(r#"{{"accepted":{accepted}"#);
    if gap {
        line.push_str(r#","gap":true"#);
    }
    if rights != Rights::ReadWrite {
        _ = write!(line, r#","rights":"{rights}""#); // A5.3
    }
    Frame::text(line + more + "}\n")
}

/// The fields that all envelopes of entries have (E1.4), followed by `rest`. The buffer has no spare
/// capacity, so it becomes a frame without a further allocation.
#[inline]
fn with_common_fields<const N: usize>(record: &Record, rest: [&[u8]; N]) -> Vec<u8> {
    let (uid, id) = (json::escaped(&record.uid), record.id());
    let (ts, at) = (
        Digits::decimal(record.date()),
        Digits::pair(id.server, 12, id.number),
    );
    let (uid, ts, at) = (uid.as_bytes(), ts.as_bytes(), at.as_bytes());
    let common = br#"{"uid":"","ts":,"at":"""#.len() + uid.len() + ts.len() + at.len();
    let mut bytes = Vec::with_capacity(rest.iter().fold(common, |sum, part| sum + part.len()));
    // Outside a loop, the constant parts are copied without a call.
    bytes.extend_from_slice(br#"{"uid":""#);
    bytes.extend_from_slice(uid);
    bytes.extend_from_slice(br#"","ts":"#);
    bytes.extend_from_slice(ts);
    bytes.extend_from_slice(br#","at":""#);
    bytes.extend_from_slice(at);
    bytes.push(b'"');
    if record.other_date.is_some() {
        bytes.extend_from_slice(br#","position":"#);
        bytes.extend_from_slice(Digits::decimal(record.ts).as_bytes());
    }
    rest.iter().for_each(|part| bytes.extend_from_slice(part));
    bytes
}

/// What a header with a token asks for (E1.1).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Request {
    pub(crate) token: String,
    pub(crate) since: Option<Since>,
    /// How many messages under the token are known to be accepted (E3.2).
    pub(crate) sent: Option<u64>,
    /// Whether the client asks for storage reports (V7.1).
    pub(crate) wants_reports: bool,
    /// The text that stands for a refused message, if the client handles the notice of one (E5.1).
    pub(crate) placeholder: Option<String>,
}

impl Request {
    /// From the members `entries`, `since`, `sent`, `stored` and `refusals`. Those of other types are ignored.
    pub(crate) fn parse(
        [entries, since, sent, stored, refusals]: [Option<Value<'_>>; 5],
    ) -> Option<Self> {
        let token = entries?.into_string()?;
        let since = match since {
            Some(Value::Text(text)) => Some(Since::parse(text.bytes())),
            Some(Value::Bool(_) | Value::Other(_)) | None => None,
        };
        // The limit leaves room to count on.
        let sent = sent.and_then(Value::into_number);
        let sent = sent.filter(|sent| *sent < NUMBER_MAX / 2);
        Some(Self {
            token,
            since,
            sent,
            wants_reports: stored == Some(Value::Bool(true)),
            placeholder: refusals.and_then(Value::into_string),
        })
    }
}

/// The highest number that a client has of each server (E2.1).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Since {
    highest: BTreeMap<u64, u64>,
    /// The server of the first id, which is the client's latest (V1.5).
    first: Option<u64>,
}

impl Since {
    pub(crate) fn parse(text: &[u8]) -> Self {
        let words = text.split(|byte| *byte == b' ');
        let mut since = Self::default();
        for id in words.filter_map(|word| EntryId::parse(core::str::from_utf8(word).ok()?)) {
            // E5.4: no history has a direct message, so its id does not show where the client is.
            if id.server & !DIRECT_RUN_MASK != DIRECT_SERVER {
                since.first.get_or_insert(id.server);
            }
            since.add(id);
        }
        since
    }

    pub(crate) fn add(&mut self, id: EntryId) {
        let number = self.highest.entry(id.server).or_default();
        *number = id.number.max(*number);
    }

    pub(crate) fn highest(&self, server: u64) -> Option<u64> {
        self.highest.get(&server).copied()
    }

    pub(crate) fn first(&self) -> Option<EntryId> {
        self.iter().find(|id| Some(id.server) == self.first)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = EntryId> {
        let pairs = self.highest.iter();
        pairs.map(|(&server, &number)| EntryId { server, number })
    }

    /// Whether the client has this entry.
    pub(crate) fn covers(&self, id: EntryId) -> bool {
        self.highest(id.server) >= Some(id.number)
    }
}
