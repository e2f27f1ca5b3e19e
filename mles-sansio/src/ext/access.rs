//! Several keys, each with its rights, channels, end and name (`spec/access.md`).
//!
//! ```
//! use mles_sansio::access::{Channels, Denial, Rights, Rule, Rules};
//! use mles_sansio::Key;
//!
//! let key = Key::new(b"m5ra");
//! let channels = vec![Channels::Prefix("house.".into())];
//! let rules = Rules::new(vec![Rule::new("display".into(), key.clone(), Rights::Read, channels)]);
//!
//! let ask = |channel| rules.decide(key.as_ref(), "hall", channel, 0);
//! assert_eq!(ask("house.garden").map(|grant| grant.rights), Ok(Rights::Read));
//! assert_eq!(ask("bank").unwrap_err().denial, Denial::OtherChannel);
//! ```
//!
//! A node gets the rules with [`Input::SetRules`](crate::Input::SetRules), and reports each
//! admission as [`Output::Admitted`](crate::Output::Admitted). It closes a refused connection with
//! [`CloseReason::Denied`](crate::CloseReason::Denied).

use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use crate::control::SendRate;
use crate::control::buckets::Terms;
use crate::types::{Key, Name};

mod description;
mod feeds;
pub(crate) mod floor;
mod names;
mod reserved;
mod rules;

pub(crate) use floor::{Floor, Original, Sight, Upgrade};
pub use reserved::ReservedName;
pub use rules::Rules;
pub(crate) use rules::owner_or_uid;

/// What a key allows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Rule {
    /// What logs and metrics call it.
    pub who: Name,
    /// `None` opens the channels to everybody.
    pub key: Option<Key>,
    /// What its sessions may do.
    pub rights: Rights,
    /// Where.
    pub channels: Vec<Channels>,
    /// When it expires, in microseconds since 1970.
    pub end: Option<u64>,
    /// The uid that it is bound to. It is ignored without a key.
    pub name: Option<Name>,
    /// Whether many people share the key, so that `who` is not the name of a sender (Q2.3).
    pub is_shared: bool,
    /// Whether it may delete the messages of others. It is ignored without a key (V3.2).
    pub may_moderate: bool,
    /// Messages with an earlier date are hidden from it, in microseconds since 1970 (V4.5).
    pub from: Option<u64>,
    /// Messages up to this position are hidden from it, whatever a clock says (V4.5). For a reader
    /// who begins now, use [`Node::counter`](crate::Node::counter).
    pub after: Option<u64>,
    /// How much its key may send, or each address if the key is shared or missing. `None` selects
    /// the [default rate](crate::Config::send_rate) (A8.1).
    pub rate: Option<SendRate>,
    /// Whether a [feed](crate::feed) may select its channels by a prefix, which reveals their names.
    /// It is ignored without the permission to read (Z1.3).
    pub may_list: bool,
}

impl Rule {
    /// A rule without an end and without a name.
    #[must_use]
    pub fn new(who: Name, key: Option<Key>, rights: Rights, channels: Vec<Channels>) -> Self {
        Self {
            who,
            key,
            rights,
            channels,
            end: None,
            name: None,
            is_shared: false,
            may_moderate: false,
            from: None,
            after: None,
            rate: None,
            may_list: false,
        }
    }

    /// Whether its end has come at this time, in microseconds since 1970.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_expired(&self, unix: u64) -> bool {
        self.end.is_some_and(|end| end <= unix)
    }

    /// Whether it is for this channel.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn covers(&self, channel: &str) -> bool {
        self.channels.iter().any(|channels| match channels {
            Channels::One(name) => **name == *channel,
            Channels::Prefix(prefix) => channel.starts_with(&**prefix),
        })
    }
}

/// Channels of a rule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channels {
    /// The channel of this name.
    One(Name),
    /// All whose names begin with these bytes.
    Prefix(Name),
}

/// What a session may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Rights {
    /// Receive entries.
    Read,
    /// Send messages.
    Write,
    /// Both.
    #[default]
    ReadWrite,
}

impl Rights {
    /// Whether it may receive entries.
    #[must_use]
    pub fn may_read(self) -> bool {
        self != Self::Write
    }

    /// Whether it may send messages.
    #[must_use]
    pub fn may_write(self) -> bool {
        self != Self::Read
    }

    /// What both allow.
    pub(crate) fn within(self, limit: Self) -> Option<Self> {
        match (self, limit) {
            (rights, Self::ReadWrite) | (Self::ReadWrite, rights) => Some(rights),
            (rights, limit) => (rights == limit).then_some(rights),
        }
    }

    fn plus(self, other: Self) -> Self {
        if self == other { self } else { Self::ReadWrite }
    }
}

impl fmt::Display for Rights {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::ReadWrite => "read+write",
        })
    }
}

/// What the rules allow one uid on one channel (A4.2).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Grant {
    /// Of the first rule that applies. Those with a key come first.
    pub who: Name,
    /// Of all rules that apply.
    pub rights: Rights,
    /// The earliest end among them.
    pub end: Option<u64>,
    /// Whether one of them may delete the messages of others.
    pub may_moderate: bool,
    /// The position before which messages are hidden from it, or 0 (V4.5).
    pub from: u64,
    pub(crate) from_date: u64,
    pub(crate) terms: Terms,
}

impl Grant {
    pub(crate) fn floor(&self) -> Floor {
        Floor {
            position: self.from,
            date: self.from_date,
        }
    }
}

/// Why a client is refused (A4.4).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Refusal {
    /// The cause.
    pub denial: Denial,
    /// Of the rule with the client's key that comes closest.
    pub who: Option<Name>,
    /// When to try again, if the refusal is temporary.
    pub retry_after: Option<Duration>,
    /// Whether the client was a member until now.
    pub was_member: bool,
    /// The close reason, if the runtime has given its own.
    pub(crate) text: Option<Name>,
}

/// The beginning of a close reason that the runtime has given (A7.2).
pub(crate) const HOST_PREFIX: &str = "refused: ";

impl Refusal {
    pub(crate) fn new(denial: Denial, who: Option<Name>) -> Self {
        Self {
            denial,
            who,
            retry_after: None,
            was_member: false,
            text: None,
        }
    }
}

/// Why the rules keep a client out, or end its session. The close code is 4001, or 4004 for
/// [`Blocked`](Self::Blocked), [`TooManyFeeds`](Self::TooManyFeeds) and [`Undecided`](Self::Undecided).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Denial {
    /// The client has no key, and the channel is not open.
    NoKey,
    /// No rule has the key.
    UnknownKey,
    /// The uid has an owner with another key, or resembles the name of another key.
    NameTaken,
    /// The end has come.
    Expired,
    /// The key is bound to another uid.
    OtherName,
    /// No rule of the key covers the channel.
    OtherChannel,
    /// A session without `write` has sent a message (A5.1).
    ReadOnly,
    /// A session has lost `read` (A6.1).
    WriteOnly,
    /// No rule has the key of a session any more (A6.1).
    Withdrawn,
    /// The operator has kicked the client (A9.2).
    Blocked,
    /// A client without a session is above its send rate (A8.4).
    RateExceeded,
    /// Such a client has [patience](crate::publish::Caller::patience), so the node has reserved its turn (A8.4).
    Queued,
    /// The key may create no further private channel (Y3.3).
    TooManyChannels,
    /// A feed has a prefix for which no rule grants `list` (Z1.3).
    NoList,
    /// The upload was accepted or cancelled before (Q6.1).
    UploadEnded,
    /// The node has no room for a feed with another list (Z1.5).
    TooManyFeeds,
    /// The runtime has refused the client, or has ended its session.
    NotAdmitted,
    /// The runtime has not decided about the client in time, or could not decide.
    Undecided,
    /// A session that the runtime has admitted only to read has sent a message.
    AdmittedToRead,
}

impl Denial {
    /// The close code (A4.4, A9.2).
    pub(crate) const fn code(self) -> u16 {
        match matches!(
            self,
            Self::Blocked
                | Self::RateExceeded
                | Self::Queued
                | Self::TooManyFeeds
                | Self::Undecided
        ) {
            true => 4004,
            false => 4001,
        }
    }

    /// The close reason, at most 123 bytes (A4.4).
    #[must_use]
    pub const fn reason(self) -> &'static str {
        match self {
            Self::NoKey => crate::Violation::AuthMissing.reason(),
            Self::UnknownKey => crate::Violation::AuthMismatch.reason(),
            Self::NameTaken => "this name belongs to another key: choose another name",
            Self::Expired => "this key has expired: ask for a new invitation",
            Self::OtherName => "this key is for another name: use the name that came with it",
            Self::OtherChannel => "this key is not for this channel: check the channel's name",
            Self::ReadOnly => "this key may only read: ask for one that may write",
            Self::WriteOnly => "this key may only write: ask for one that may read",
            Self::Withdrawn => "this key was withdrawn: ask for a new invitation",
            Self::Blocked => "the operator has blocked this client: try again later",
            Self::RateExceeded | Self::Queued => {
                "this client has reached its send rate: try again later"
            }
            Self::TooManyChannels => "this key has too many private channels: use an existing one",
            Self::UploadEnded => "this upload was already accepted or cancelled",
            Self::NoList => {
                "this key may not list channels: name each channel, or ask for the permission list"
            }
            Self::TooManyFeeds => "the server has too many different feeds: try again later",
            Self::NotAdmitted => "this name may not use this channel: log in, or ask for access",
            Self::Undecided => "the server could not check this client: try again later",
            Self::AdmittedToRead => "this name may only read: ask for permission to write",
        }
    }

    /// Whether a close reason is exactly that of a denial, so that no server has chosen its words.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_known_reason(reason: &str) -> bool {
        use Denial::{Expired, NameTaken, OtherChannel, OtherName, ReadOnly, Withdrawn, WriteOnly};
        let all = [
            NameTaken,
            Expired,
            OtherName,
            OtherChannel,
            ReadOnly,
            WriteOnly,
            Withdrawn,
            Self::Blocked,
            Self::TooManyChannels,
            Self::NoList,
            Self::TooManyFeeds,
        ];
        all.iter().any(|denial| denial.reason() == reason)
    }

    /// Whether a close reason is one to show to the user (A7.1).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_reason(reason: &str) -> bool {
        let prefixes = ["this key", "this name", HOST_PREFIX];
        prefixes.iter().any(|prefix| reason.starts_with(prefix))
    }
}
