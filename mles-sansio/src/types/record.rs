//! An accepted message, and what identifies it (spec: M1.4, E1.5, E3.3).

use core::fmt;
use core::hash::{Hash, Hasher};
use core::num::NonZeroU64;
use core::ops::Deref;

use super::digits::{Digits, parse_hex};
use crate::types::limits::NUMBER_MAX;
use crate::types::{Frame, Name, NodeId};

/// One message of a channel's history, with what peering needs to order, merge and identify it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Entry {
    /// The node that accepted the message.
    pub origin: NodeId,
    /// Sequence number given by `origin` on this channel: from 1, below 2^53.
    pub seq: u64,
    /// Time of acceptance: microseconds since 1970, rising within a channel, below 2^53.
    pub ts: u64,
    /// The client that sent the message.
    pub uid: Name,
    /// The message.
    pub frame: Frame,
}

impl Entry {
    /// The cost of the entry in the byte limits (M3.5).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn cost(&self) -> u64 {
        (self.frame.payload.len() + self.uid.len()) as u64 + ENTRY_COST
    }

    /// The position in the history: by time stamp, then origin, then sequence number.
    #[must_use]
    pub fn order(&self) -> (u64, NodeId, u64) {
        (self.ts, self.origin, self.seq)
    }
}

/// The place of an entry in a history: its time stamp, origin and sequence number.
pub(crate) type Position = (u64, NodeId, u64);

/// Overhead of a stored entry, in bytes, besides its payload and uid (M3.5).
pub(crate) const ENTRY_COST: u64 = 64;

/// An [`Entry`] with all that a node knows of it. The other fields belong to extensions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The message.
    pub entry: Entry,
    /// The number that its sender has for it, if the sender asked for that (E3.3).
    pub sent: Option<Sent>,
    /// The place of a late message in the order of arrival at this server (Z3.5). A value up to
    /// the message's time stands for that time, so a runtime that stores no stamps passes 0.
    pub stamp: u64,
    /// When the message was accepted, in microseconds since 1970, if that is not its `ts`. They
    /// differ only after some clock was ahead (V8.2).
    pub other_date: Option<NonZeroU64>,
}

impl Hash for Record {
    /// Omits the stamp, because the digest of a node leaves out the order of arrival.
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.entry, self.sent, self.other_date).hash(state);
    }
}

impl Record {
    /// When the message was accepted, in microseconds since 1970. Show this date, and sort by `ts`.
    #[must_use]
    #[inline]
    pub fn date(&self) -> u64 {
        self.other_date.map_or(self.ts, NonZeroU64::get)
    }

    /// The place in the order of arrival.
    pub(crate) fn arrival(&self) -> u64 {
        self.stamp.max(self.ts)
    }
}

impl From<Entry> for Record {
    fn from(entry: Entry) -> Self {
        Self {
            entry,
            sent: None,
            stamp: 0,
            other_date: None,
        }
    }
}

impl Deref for Record {
    type Target = Entry;

    fn deref(&self) -> &Entry {
        &self.entry
    }
}

/// The id of an entry on its channel, the same on all servers. It is written as `SERVER.NUMBER`
/// (E1.5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EntryId {
    /// 48 bits that identify the origin.
    pub server: u64,
    /// The sequence number given by the origin.
    pub number: u64,
}

impl EntryId {
    /// The id of the message to which `origin` has given this number.
    #[must_use]
    pub fn new(origin: super::NodeId, number: u64) -> Self {
        let server = (origin.0 >> 80) as u64;
        Self { server, number }
    }

    /// Parses the written form.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (server, number) = parse_pair::<12>(text.as_bytes())?;
        let number = number.get();
        Some(Self { server, number })
    }
}

impl fmt::Display for EntryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Digits::pair(self.server, 12, self.number).as_str())
    }
}

impl Entry {
    /// The id that clients see.
    #[must_use]
    pub fn id(&self) -> EntryId {
        EntryId::new(self.origin, self.seq)
    }
}

/// Identifies a message by its sender, also if several servers accept it. It is written as
/// `SENDER.NUMBER` (E3.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Sent {
    /// A hash of the sender's token.
    pub sender: u64,
    /// The number of the message among those of the sender.
    pub number: NonZeroU64,
}

impl Sent {
    /// Parses the written form.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        parse_stored_sent(text.as_bytes())
    }

    /// The number of the message, if it is from this sender.
    pub(crate) fn of(self, sender: u64) -> Option<u64> {
        (self.sender == sender).then_some(self.number.get())
    }
}

impl fmt::Display for Sent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(Digits::pair(self.sender, 16, self.number.get()).as_str())
    }
}

/// Like [`Sent::parse`], for bytes that are not known to be UTF-8.
#[must_use]
pub fn parse_stored_sent(text: &[u8]) -> Option<Sent> {
    let (sender, number) = parse_pair::<16>(text)?;
    Some(Sent { sender, number })
}

/// Parses `WIDTH` lower-case hexadecimal digits, a dot, and a number below 2^53.
fn parse_pair<const WIDTH: usize>(text: &[u8]) -> Option<(u64, NonZeroU64)> {
    let (hex, rest) = text.split_first_chunk::<WIDTH>()?;
    let decimal = rest
        .strip_prefix(b".")
        .filter(|decimal| decimal.len() <= 16)?;
    let number = decimal.iter().try_fold(0, |number, digit| {
        digit
            .is_ascii_digit()
            .then(|| 10 * number + u64::from(digit - b'0'))
    })?;
    parse_hex(hex).zip(NonZeroU64::new(number).filter(|_| number < NUMBER_MAX))
}
