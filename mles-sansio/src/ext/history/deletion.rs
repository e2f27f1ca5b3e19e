//! Deletion records, and their written form (spec: V3.1, V5.2).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::{self, Write};

use crate::alert::relation::{Role, person};
use crate::envelope;
use crate::types::{EntryId, Frame, Name, Sent};
use crate::wire::header::HEADER_MAX;
use crate::wire::json::{self, Value};

/// The ids of one server from `low` to `high`, both included.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct IdRange {
    /// As in [`EntryId`].
    pub server: u64,
    /// The first number.
    pub low: u64,
    /// The last number.
    pub high: u64,
}

impl IdRange {
    /// The numbers from `low` to `high`.
    #[must_use]
    pub fn new(server: u64, low: u64, high: u64) -> Self {
        Self { server, low, high }
    }

    /// Whether the range contains this id.
    #[must_use]
    pub fn contains(&self, id: EntryId) -> bool {
        self.server == id.server && (self.low..=self.high).contains(&id.number)
    }

    pub(crate) fn first(self) -> EntryId {
        EntryId {
            server: self.server,
            number: self.low,
        }
    }

    pub(crate) fn last(self) -> EntryId {
        EntryId {
            server: self.server,
            number: self.high,
        }
    }

    /// Parses the JSON object that [`Display`](fmt::Display) writes.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn parse(object: &str) -> Option<Self> {
        let [server, low, high] = json::members(object, ["server", "low", "high"]).ok()?;
        let (server, low) = (server?.into_string()?, low?.into_number()?);
        let first = EntryId::parse(&format!("{server}.{low}"))?;
        let high = high?.into_number().filter(|high| *high >= low)?;
        Some(Self::new(first.server, low, high))
    }

    /// Parses a JSON array of such objects.
    pub(crate) fn parse_all(array: &str) -> Option<Vec<Self>> {
        let mut ranges = Vec::new();
        let add = |value: Value<'_>| match value {
            Value::Other(object) => ranges.push(Self::parse(object)),
            Value::Text(_) | Value::Bool(_) => ranges.push(None),
        };
        json::array(array, add).ok()?;
        ranges.into_iter().collect()
    }
}

impl From<EntryId> for IdRange {
    fn from(id: EntryId) -> Self {
        Self::new(id.server, id.number, id.number)
    }
}

impl fmt::Display for IdRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { server, low, high } = self;
        write!(
            f,
            r#"{{"server":"{server:012x}","low":{low},"high":{high}}}"#
        )
    }
}

/// A record of deleted messages. [`Display`](fmt::Display) writes it as one line of JSON for a store.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Deletion {
    /// The messages' channel.
    pub channel: Name,
    /// The messages' ids.
    pub range: IdRange,
    /// When they were deleted, in microseconds since 1970. A full log drops its oldest record.
    pub ts: u64,
    /// The time of the newest deleted message.
    pub newest: u64,
    /// The highest deleted number of some senders, so that these do not send it again (V3.4).
    pub sent: Vec<Sent>,
    /// Hashes of the deleted payloads, so that a bridge does not accept them again (V3.5).
    pub(crate) hashes: Vec<u64>,
    /// A hash of the author, if the deletion is that of one message with all its versions (V11.2).
    pub(crate) author: Option<u64>,
}

impl Deletion {
    /// Limit on the senders in one record.
    pub(crate) const SENT_MAX: usize = 16;

    /// A new record for [`Input::Erase`](super::Input::Erase), which sets `ts`.
    #[must_use]
    pub fn new(channel: Name, range: IdRange, newest: u64) -> Self {
        Self {
            channel,
            range,
            ts: 0,
            newest,
            sent: Vec::new(),
            hashes: Vec::new(),
            author: None,
        }
    }

    /// Extends the deletion to all versions that this sender has written.
    ///
    /// [Unstable](crate::unstable).
    pub fn set_author(&mut self, uid: &str) {
        self.author = Some(envelope::sender(person(uid)));
    }

    /// Whether this sender can be the author. An edit of such a sender is deleted when it arrives.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn may_be_by(&self, uid: &str) -> bool {
        self.author
            .is_none_or(|author| author == envelope::sender(person(uid)))
    }

    /// Whether a stored message of `uid` is deleted together with its target. `original` is the sender of
    /// that target, if it is at hand.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn extends_to(&self, role: Role, uid: &str, original: Option<&str>) -> bool {
        match (role, self.author) {
            (Role::Edit | Role::Update, Some(_)) => self.may_be_by(uid),
            (Role::Edit, None) => original.map(person) == Some(person(uid)),
            (Role::Update | Role::Retraction | Role::Reaction, _) => false,
        }
    }

    /// Adds the number that a sender had for one of the deleted messages.
    ///
    /// [Unstable](crate::unstable).
    pub fn add_sent(&mut self, sent: Sent) {
        if let Some(known) = self.sent.iter_mut().find(|it| it.sender == sent.sender) {
            known.number = known.number.max(sent.number);
        } else if self.sent.len() < Self::SENT_MAX {
            self.sent.push(sent);
        }
    }

    /// Identifies the channel and the range. The digest of several records is the exclusive or of
    /// their digests (V3.6).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn digest(&self) -> u64 {
        let IdRange { server, low, high } = self.range;
        envelope::sender(&format!("{server:012x} {low} {high} {}", self.channel))
    }

    /// Parses a stored record, or a frame of a link. Unknown fields are ignored.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let names = [
            "channel", "deleted", "ts", "newest", "sent", "hashes", "author",
        ];
        let [channel, range, ts, newest, sent, hashes, author] = json::members(text, names).ok()?;
        let is_valid = |it: &String| (1..=HEADER_MAX).contains(&it.len()) && !it.contains('\0');
        let channel = channel?.into_string().filter(is_valid)?;
        let Value::Other(range) = range? else {
            return None;
        };
        let mut it = Self::new(
            channel.into(),
            IdRange::parse(range)?,
            newest?.into_number()?,
        );
        it.ts = ts?.into_number()?;
        let [sent, hashes, author] = [sent, hashes, author]
            .map(|words| words.and_then(Value::into_string).unwrap_or_default());
        let sent = sent.split(' ').filter_map(Sent::parse);
        sent.for_each(|sent| it.add_sent(sent));
        let hash = |word| u64::from_str_radix(word, 16).ok();
        it.hashes = hashes.split(' ').filter_map(hash).collect();
        it.author = hash(&author);
        Some(it)
    }

    /// The fields that links carry, without braces.
    pub(crate) fn shared_fields(&self) -> String {
        let mut text = String::from(r#""channel":""#);
        json::escape(&self.channel, &mut text);
        let (range, ts, newest) = (self.range, self.ts, self.newest);
        _ = write!(text, r#"","deleted":{range},"ts":{ts},"newest":{newest}"#);
        text += &words("sent", self.sent.iter().map(|it| format!("{it}")));
        text + &words(
            "author",
            self.author.iter().map(|hash| format!("{hash:016x}")),
        )
    }

    /// The hash by which a bridge recognizes a deleted message.
    pub(crate) fn hash_of(frame: &Frame) -> u64 {
        let [a, b, c, d, e, f, g, h, ..] = hmac_sha256::Hash::hash(&frame.payload);
        u64::from_be_bytes([a, b, c, d, e, f, g, h])
    }
}

impl fmt::Display for Deletion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hashes = words("hashes", self.hashes.iter().map(|it| format!("{it:016x}")));
        write!(f, "{{{}{hashes}}}", self.shared_fields())
    }
}

/// A further field with words that spaces separate. Nothing if there are no words.
fn words(name: &str, words: impl Iterator<Item = String>) -> String {
    match words.collect::<Vec<_>>().join(" ") {
        text if text.is_empty() => text,
        text => format!(r#","{name}":"{text}""#),
    }
}
