//! The place of a message among those of all channels.

use core::fmt;
use core::hash::Hasher;

use siphasher::sip::SipHasher24;

use crate::history::stamps::{SKEW_MAX, STAMP_MAX};
use crate::types::limits::NUMBER_MAX;
use crate::types::{Entry, EntryId};

const DIGITS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const BASE: u64 = DIGITS.len() as u64;
const TIME_DIGITS: usize = 9;
const HASH_DIGITS: usize = 3;

/// Where a feed resumes. It is written as 12 letters and digits, and stays valid across restarts
/// and on other servers of a network. On another server, the cursor of a late message causes a gap notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Cursor {
    /// A date, or [`STAMP_MAX`] plus a stamp. In the second case, `hash` identifies the run that has given the stamp.
    ts: u64,
    /// Tells apart the messages of one time, by their channel and origin. No message has 0.
    hash: u64,
}

impl Cursor {
    /// The cursor of a message with this time stamp. A server gives a message that has arrived late another cursor.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn of(channel: &str, id: EntryId, ts: u64) -> Self {
        let mut hasher = SipHasher24::new_with_keys(id.server, 0);
        hasher.write(channel.as_bytes());
        let hash = Self::tag(hasher.finish());
        Self { ts, hash }
    }

    /// The cursor of a late message by its date. Only a server that has given the message this
    /// stamp can reproduce it.
    pub(crate) fn of_late(channel: &str, id: EntryId, ts: u64, stamp: u64) -> Self {
        let mut hasher = SipHasher24::new_with_keys(id.server, stamp);
        hasher.write(channel.as_bytes());
        let hash = Self::tag(hasher.finish());
        Self { ts, hash }
    }

    pub(crate) fn tag(number: u64) -> u64 {
        1 + number % (BASE.pow(HASH_DIGITS as u32) - 1)
    }

    /// The position after a stamp of the run with this [tag](Self::tag).
    pub(crate) fn in_run(tag: u64, stamp: u64) -> Self {
        Self {
            ts: STAMP_MAX + stamp,
            hash: tag,
        }
    }

    pub(crate) fn run(self) -> Option<u64> {
        (self.ts >= STAMP_MAX && !self.is_time()).then_some(self.hash)
    }

    pub(crate) fn is_time(self) -> bool {
        self.hash == 0
    }

    /// The cursor before the first message of a time, in microseconds since 1970.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn at_time(ts: u64) -> Self {
        let ts = ts.min(NUMBER_MAX - 1);
        Self { ts, hash: 0 }
    }

    /// Parses the written form.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let number = |digits: &[u8]| {
            digits.iter().try_fold(0, |sum, digit| {
                Some(sum * BASE + DIGITS.iter().position(|it| it == digit)? as u64)
            })
        };
        let (ts, hash) = text.as_bytes().split_at_checked(TIME_DIGITS)?;
        let hash = Some(hash).filter(|it| it.len() == HASH_DIGITS)?;
        let (ts, hash) = (number(ts)?, number(hash)?);
        (ts < NUMBER_MAX).then_some(Self { ts, hash })
    }

    /// Its time, in microseconds since 1970. For a message that has arrived late, this is after the message's date.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn ts(self) -> u64 {
        self.ts - self.run().map_or(0, |_| STAMP_MAX)
    }

    /// Whether this server or another one can have given this cursor to an entry.
    pub(crate) fn names(self, channel: &str, entry: &Entry, stamp: u64) -> bool {
        let is_at = |time| self.is_of(channel, entry.id(), time);
        let is_late = self.run().is_some() && self.ts() == stamp
            || self == Self::of_late(channel, entry.id(), entry.ts, stamp);
        is_late || is_at(entry.ts) || is_at(stamp)
    }

    /// Whether it is the cursor of this message.
    pub(crate) fn is_of(self, channel: &str, id: EntryId, ts: u64) -> bool {
        self.ts == ts && self == Self::of(channel, id, ts)
    }
}

/// The cursor of a message for a reader that gets no notices, and drops no repeats (Z3.7).
///
/// Another server can place a late message only by its date. The server that has given the stamp
/// needs the message or its loss for that, and otherwise repeats what has overtaken it.
#[must_use]
pub fn dated_cursor(cursor: Cursor, channel: &str, id: EntryId, ts: u64) -> Cursor {
    if cursor.run().is_some() && cursor.ts().abs_diff(ts) <= SKEW_MAX {
        return Cursor::of_late(channel, id, ts, cursor.ts());
    }
    cursor
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = [0; TIME_DIGITS + HASH_DIGITS];
        let (time, hash) = text.split_at_mut(TIME_DIGITS);
        for (digits, mut number) in [(time, self.ts), (hash, self.hash)] {
            for digit in digits.iter_mut().rev() {
                *digit = DIGITS[(number % BASE) as usize];
                number /= BASE;
            }
        }
        f.write_str(core::str::from_utf8(&text).map_err(|_| fmt::Error)?)
    }
}
