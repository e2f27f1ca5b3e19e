//! What an operator needs on a bad day: send rates, blocks, and lists of sessions and channels
//! (spec: A8, A9).
//!
//! ```
//! use core::time::Duration;
//! use mles_sansio::control::{Quota, SendRate};
//! use mles_sansio::publish::{Caller, Rejection};
//! use mles_sansio::{Config, Frame, Input, Node, Now, Output, Seed};
//!
//! let minute = Duration::from_secs(60);
//! let send_rate = SendRate::new(Quota::new(1, minute), None);
//! let mut node = Node::new(Config { send_rate, ..Config::default() }, &Seed([7; 32]));
//! let now = Now::default();
//!
//! let publish = Input::Publish { caller: Caller::new("news".into()), frame: Frame::text("hi") };
//! node.step(now, publish.clone()).for_each(drop);
//! let Some(Output::Published(Err(Rejection::Denied(refusal)))) = node.step(now, publish).last()
//! else {
//!     panic!("the second message was accepted");
//! };
//! assert_eq!(refusal.retry_after, Some(minute));
//! ```
//!
//! Rates and blocks use the [`Source`] of each client. Report it as an IPv6 address, and an IPv4
//! address in its mapped form.

use core::num::NonZeroU64;
use core::time::Duration;

use crate::access::Rights;
use crate::types::{ConnId, EntryId, Frame, GroupId, Name, Source};

pub(crate) mod blocks;
pub(crate) mod buckets;

/// Limit on the blocks of a node (A9.1).
pub const BLOCKS_MAX: usize = 1000;

/// The sender of the server's own messages.
pub const SERVER_UID: &str = "mles";

/// The content of [`Input::Control`](crate::Input::Control).
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Input {
    /// Close the matching sessions, and refuse matching clients for this time. The answer is
    /// [`Output::Kicked`] or [`Output::TooManyBlocks`].
    Kick(Filter, Duration),
    /// End each block that has all conditions of this filter. The answer is [`Output::Lifted`].
    Lift(Filter),
    /// Publish a message of the server itself on this channel, under the uid [`SERVER_UID`]. No
    /// rule or rate applies. The answer is [`Output::Announced`].
    Announce(Name, Frame),
    /// An answer to [`Output::Decide`]: the client may join with at most these permissions.
    Admit(ConnId, Rights),
    /// An answer to [`Output::Decide`]: the client may not join, for this reason, which its user
    /// reads. It also ends a session that was admitted earlier (A7.2).
    Refuse(ConnId, Name),
    /// An answer to [`Output::Decide`]: the runtime cannot decide now. It also ends a session that was
    /// admitted earlier. The client connects again later.
    TryAgain(ConnId),
    /// Pass this in place of [`Event::Frame`](crate::Event::Frame) to refuse a message for this reason,
    /// which its sender reads (E5.1). [`Node::sender`](crate::Node::sender) tells whose message it is.
    RefuseMessage(ConnId, Frame, Name),
    /// Send a message under this uid to one member, outside the history (E5.4). The answer is
    /// [`Output::Sent`].
    Send(ConnId, Name, Frame),
}

/// The content of [`Output::Control`](crate::Output::Control).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// Decide whether a client may join, and answer with [`Input::Admit`], [`Input::Refuse`] or
    /// [`Input::TryAgain`]. At the header's deadline, the node closes the client. The node emits this
    /// only with [`Config::host_admits`](crate::Config::host_admits).
    Decide {
        /// The client.
        conn: ConnId,
        /// The uid in its header.
        uid: Name,
        /// The channel in its header.
        channel: Name,
    },
    /// Change how a session's messages are read.
    Pace(ConnId, Pace),
    /// The id of the server's message. `None` during a shutdown, or if the channel's name is empty.
    Announced(Option<EntryId>),
    /// Whether the node has queued the message of [`Input::Send`]. It has not if the connection is no
    /// member, or is lagging.
    Sent(bool),
    /// A client has reached its rate. This is for the log, at most once a minute for each key or
    /// address.
    Slowed {
        /// The name of the rule that has admitted the client.
        who: Option<Name>,
        /// The client's address.
        source: Source,
    },
    /// The node has closed this many sessions.
    Kicked(u64),
    /// The node has done nothing, because it has [`BLOCKS_MAX`] blocks.
    TooManyBlocks,
    /// The node has ended this many blocks.
    Lifted(u64),
}

/// How the runtime reads the messages of a session. It always reads the control frames that come
/// before the next message (A8.2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Pace {
    /// Read all messages.
    #[default]
    Free,
    /// Read one message, and then [`Hold`](Self::Hold).
    OneMessage,
    /// Stop reading at the start of the next message.
    Hold,
}

/// An amount for each period. The amount is also the largest burst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Quota {
    amount: NonZeroU64,
    period: Duration,
}

impl Quota {
    /// Returns `None` if the amount or the period is zero.
    #[must_use]
    pub fn new(amount: u64, period: Duration) -> Option<Self> {
        let amount = NonZeroU64::new(amount).filter(|_| !period.is_zero())?;
        Some(Self { amount, period })
    }

    /// The number of messages or bytes.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn amount(self) -> u64 {
        self.amount.get()
    }

    /// The time in which an empty bucket fills.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn period(self) -> Duration {
        self.period
    }
}

/// How much a client may send (A8.1). The default is no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct SendRate {
    /// The limit on messages.
    pub messages: Option<Quota>,
    /// The limit on the bytes of their payloads.
    pub bytes: Option<Quota>,
}

impl SendRate {
    /// Limits messages, bytes, both or neither.
    #[must_use]
    pub fn new(messages: Option<Quota>, bytes: Option<Quota>) -> Self {
        Self { messages, bytes }
    }

    /// Whether it limits nothing.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_unlimited(&self) -> bool {
        self.messages.is_none() && self.bytes.is_none()
    }
}

/// Selects the clients that match every condition that is present.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Filter {
    /// The name of the rule that has admitted the client.
    pub who: Option<Name>,
    /// The client's uid.
    pub uid: Option<Name>,
    /// The client's channel.
    pub channel: Option<Name>,
    /// The first and the last address of a network.
    pub sources: Option<(Source, Source)>,
}

impl Filter {
    /// Whether the filter selects a client.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn matches(&self, who: Option<&str>, uid: &str, channel: &str, source: Source) -> bool {
        let is_within = |(first, last)| (first..=last).contains(&source);
        self.who.as_deref().is_none_or(|it| Some(it) == who)
            && self.uid.as_deref().is_none_or(|it| it == uid)
            && self.channel.as_deref().is_none_or(|it| it == channel)
            && self.sources.is_none_or(is_within)
    }

    /// The same for a feed, which is on each channel of its scope.
    pub(crate) fn matches_feed(
        &self,
        who: Option<&str>,
        uid: &str,
        scope: &crate::feed::Scope,
        source: Source,
    ) -> bool {
        let channel = self.channel.as_deref();
        channel.is_none_or(|it| scope.hidden_before(it).is_some())
            && self.matches(who, uid, channel.unwrap_or_default(), source)
    }
}

/// An item of [`Node::sessions_after`](crate::Node::sessions_after).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SessionInfo {
    /// The session's connection.
    pub conn: ConnId,
    /// The name of the rule that has admitted the client.
    pub who: Option<Name>,
    /// The client's name.
    pub uid: Name,
    /// The client's channel.
    pub channel: Name,
    /// The client's address.
    pub source: Source,
    /// The time since the join.
    pub age: Duration,
    /// The number of messages that the session has sent.
    pub messages: u64,
    /// The bytes of their payloads.
    pub bytes: u64,
    /// Whether the session only reads, and is not announced (Q4.1).
    pub is_watcher: bool,
    /// Whether its next message has to wait for its rate or for the archive.
    pub is_slowed: bool,
    /// Whether it reads too slowly (L2.4).
    pub is_lagging: bool,
}

/// An item of [`Node::channels_after`](crate::Node::channels_after).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChannelInfo {
    /// The channel's id.
    pub group: GroupId,
    /// The channel's name.
    pub name: Name,
    /// The number of its sessions on this node.
    pub sessions: u64,
    /// The number of messages in its window.
    pub messages: u64,
    /// The bytes of their payloads.
    pub bytes: u64,
}

/// An item of [`Internals::slowed_senders`](crate::unstable::Internals::slowed_senders).
///
/// [Unstable](crate::unstable).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct SlowedSender {
    /// The name of the rule that has admitted the latest of its clients.
    pub who: Option<Name>,
    /// The address of that client.
    pub source: Source,
    /// How long the sender has been at its rate.
    pub duration: Duration,
}
