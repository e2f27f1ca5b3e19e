//! Deletion, reports of lost messages, and the archive (`spec/history.md`).
//!
//! The *window* is the history in a node's memory. The *archive* belongs to the runtime, and contains
//! the older messages of *kept* channels. A runtime turns all of this on with [`Input::Enable`], even
//! if it has no archive. Until then, the node emits no [`Output`] of this module, and exchanges no
//! deletions with its peers. To read an archive, implement [`Rows`], and call [`answer()`].
//!
//! ```
//! use std::sync::Arc;
//!
//! use mles_sansio::history::{self, Deletion};
//! use mles_sansio::publish::Caller;
//! use mles_sansio::{Config, Frame, Input, Instant, Node, Now, Output, Seed};
//!
//! let mut node = Node::new(Config::default(), &Seed([7; 32]));
//! let now = Now { mono: Instant::default(), unix: 1_766_556_000_000_000 };
//! node.step(now, history::Input::Enable(Arc::default())).for_each(drop);
//! let (caller, frame) = (Caller::new("family".into()), Frame::text("my PIN is 1234"));
//! node.step(now, Input::Publish { caller, frame }).for_each(drop);
//!
//! let entry = node.history("family").next().unwrap();
//! let deletion = Deletion::new("family".into(), entry.id().into(), entry.ts);
//! let mut outputs = node.step(now, history::Input::Erase(deletion));
//! assert!(matches!(outputs.next(), Some(Output::History(history::Output::Deleted(_)))));
//! assert_eq!(node.history("family").count(), 0);
//! ```

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use crate::Arc;
use crate::api::{ConnId, EntryId, Name, NodeId, Record, Sent};
use crate::publish::{Caller, Rejection};

mod answer;
pub(crate) mod calendar;
mod deletion;
mod fetch;
pub(crate) mod log;
mod lookup;
pub(crate) mod protection;
pub(crate) mod repair;
mod retention;
mod rows;
pub(crate) mod stamps;
pub(crate) mod view;

pub use crate::wire::history_frame as wire;
pub use crate::wire::replay::GAP_NOTICE;
pub use answer::answer;
pub use answer::feed::answer_feed;
pub(crate) use answer::feed::{FeedBatch, FeedFetch, FeedKey};
pub use calendar::{DoubtedDates, TrustedTime};
pub use deletion::{Deletion, IdRange};
pub(crate) use fetch::Purpose;
pub use fetch::{Archived, FETCH_BYTES, Fetch, FetchId, Fetched, Progress, Stub, Survey};
pub use repair::{Copies, Merge, RepairStatus, Tombstone, answer_names};
pub use retention::{Retention, Retentions};
pub use rows::{Hole, HoleKind, MemoryRows, Position, Rows, Scan};
pub use stamps::StoredStamps;

/// The server in the id of a hole whose messages are unknown.
pub(crate) const UNKNOWN: u64 = 0;

/// What the runtime tells the node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Input {
    /// Turns the features of this module on. Pass it before any other input. The runtime has to
    /// archive the messages of the channels that these rules keep.
    Enable(Arc<Retentions>),
    /// A deletion that an earlier run has emitted. Restore deletions before messages.
    RestoreDeletion(Deletion),
    /// A loss that an earlier run has reported with [`Node::losses`](crate::Node::losses), or a
    /// message that the runtime did not store. Restore losses after messages.
    ///
    /// With an empty channel name, any channel may have lost messages up to that time (V2.5). The origin must then be
    /// one that no node has.
    RestoreLoss(Loss),
    /// Deletes a message if the caller may do so (V3.2). The answer is [`Output::Answer`].
    Delete {
        /// The client.
        caller: Caller,
        /// The message, from the window or the archive. The node ignores its payload.
        message: Box<Record>,
        /// The token of the session that has sent the message.
        token: Option<String>,
    },
    /// Deletes messages for the operator. The range must contain only numbers that this server has
    /// seen.
    Erase(Deletion),
    /// The answer to [`Output::Fetch`].
    Fetched(Box<Fetched>),
    /// The amount of data that waits for the archive has changed.
    Backlog(Backlog),
    /// The runtime answers [`Output::Commit`], so the node offers storage reports (V7.1).
    EnableReports,
    /// The runtime answers requests with [`answer_feed`], so feeds resume from the archive (Z3.4).
    EnableFeeds,
    /// Sets the bytes of archived messages that may wait for the sockets of all sessions. Choose at least 3.5
    /// times the largest message. One more message may exceed the limit, and so may a small batch of each
    /// session. The default is 56 MiB.
    LimitCatchUps(u64),
    /// Makes the node protect dates from a wrong clock (V8). Pass it after the stored messages, and also before them if
    /// other inputs can arrive meanwhile. The runtime then also gets
    /// a [`DateCorrection`](crate::DateCorrection) with an empty channel name, which applies to all channels.
    /// From then on, the node always has a timer, which updates the trusted time every ten minutes.
    RestoreTime {
        /// The last [`Output::TrustedTime`], if an earlier run has emitted one.
        trusted: Option<TrustedTime>,
        /// The latest date in the archive, or 0.
        newest: u64,
    },
    /// The operator confirms that the clock is right. Dates that are far ahead of it are corrected.
    TrustClock {
        /// The latest archived date that is not ahead of the clock, or 0. Corrected dates follow it.
        floor: u64,
    },
    /// The answer to [`Output::Commit`].
    Committed {
        /// That of the request.
        conn: ConnId,
        /// The archive has committed the sender's messages from [`Commit::first`] up to this number. `None` if it lacks
        /// the first one, or has failed.
        last: Option<u64>,
    },
    /// The last message of a sender that the archive contains (V7.4). Restore senders after messages, oldest first.
    RestoreSender(Name, Sent),
    /// The runtime stores tombstones, answers [`Output::Copy`], and uses [`answer_names`]. Its archive and those of its
    /// peers then repair each other (V9).
    EnableRepair {
        /// Whether to copy all kept channels from the upstream, and not only those that are used here.
        is_replica: bool,
    },
    /// The archive may have lost messages or payloads, or is usable again, so it has to be compared with
    /// the peers soon. The node also offers the channels that differ.
    Repair,
    /// The archive has had no room for a payload, so it has to be compared with the peers after a pause.
    RepairLater,
    /// The archive has gained something of this channel that peers may lack (V9.12).
    Offer(Name),
    /// The answer to [`Output::Copy`]: what the archive has committed, or `None` if it has failed.
    Copied(FetchId, Option<Box<Merge>>),
    /// Cancels a caller's upload if it is open. [`Node::upload_state`](crate::Node::upload_state) has the result (Q6.2).
    CancelUpload(Box<Caller>),
    /// The stamp of the entry in the next [`Restore`](crate::Input::Restore), from [`Output::Stamp`].
    Stamp(u64),
    /// The runtime stores stamps, so that a feed gets late messages even after a restart (Z3.5). Pass it after the
    /// stored messages and losses. Then store [`Node::stamps`](crate::Node::stamps) with the first write, and again
    /// after the shutdown. An archive also has to implement [`Rows::scan_late`] and [`Rows::removed_stamp`].
    RestoreStamps(Box<StoredStamps>),
    /// The store may have lost messages, so each reader that resumes from an earlier position needs a gap notice (Z3.6).
    StoreFailed,
    /// Lets a server and its replica confirm what they have of each other (V10). Pass it before the first link, and again
    /// when the profile changes.
    #[doc(hidden)]
    Describe(Box<protection::Profile>),
}

/// What the node asks of the runtime.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// Remove these messages from the store and the archive, and store the deletion itself.
    Deleted(Box<Deletion>),
    /// Messages of another server will never arrive. Store that, and log it (V5.3).
    /// A loss with an empty channel name concerns all channels (V8.3).
    Hole {
        /// The newest of the missing messages.
        loss: Box<Loss>,
        /// False if the messages are from before this node had the channel, which is no failure.
        was_followed: bool,
    },
    /// Read from the archive, and answer once with [`Input::Fetched`].
    Fetch(Box<Fetch>),
    /// The answer to [`Input::Delete`]. It comes in the same step, after [`Deleted`](Self::Deleted).
    Answer(Result<(), DeleteRefusal>),
    /// The limit on all histories has evicted a message of this channel (M3.7). The node reports
    /// this at most once an hour.
    Evicted(Name),
    /// Stop reading from a session or a link, because the archive is too slow (V4.7, V5.8). Messages
    /// that were read already are still accepted.
    Pause(ConnId),
    /// Continue to read from a paused session or link.
    Unpause(ConnId),
    /// Wait until the archive has committed the messages of a channel, and answer once with [`Input::Committed`].
    Commit(Box<Commit>),
    /// Store this for [`Input::RestoreTime`].
    TrustedTime(Box<TrustedTime>),
    /// After the earlier messages and deletions of the channel, store the result of [`Copies::merge`]. Answer once with
    /// [`Input::Copied`].
    Copy(Box<Copies>),
    /// Store this stamp with the entry of the next [`Store`](crate::Output::Store). The stamp of any other entry is its
    /// original date, even after a correction. The node emits this only after [`Input::RestoreStamps`].
    Stamp(u64),
}

/// Asks whether the messages of a sender are stored (V7.2).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Commit {
    /// The sender's session.
    pub conn: ConnId,
    /// Its channel.
    pub channel: Name,
    /// As in [`Sent`].
    pub sender: u64,
    /// The number of the first message in question.
    pub first: u64,
    /// Whether to commit at once. Otherwise the next regular commit is soon enough.
    pub is_urgent: bool,
}

/// Why a caller may not delete a message.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DeleteRefusal {
    /// The caller may not read the channel.
    Rejected(Rejection),
    /// The message is older than the caller may read.
    Hidden,
    /// The caller is neither a moderator, nor the author with permission to write.
    NotAuthor,
    /// The caller has deleted too many messages in the last minute.
    TooMany,
}

/// The newest message of one origin that a channel has lost. Earlier ones may be missing too (V2.1).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Loss {
    /// The message's channel.
    pub channel: Name,
    /// The node that accepted the message.
    pub origin: NodeId,
    /// The message's sequence number.
    pub seq: u64,
    /// The message's time, in microseconds since 1970.
    pub ts: u64,
}

impl Loss {
    /// The message's id.
    #[must_use]
    pub fn id(&self) -> EntryId {
        EntryId::new(self.origin, self.seq)
    }

    /// The loss of the message with this number and time.
    #[must_use]
    pub fn new(channel: Name, origin: NodeId, seq: u64, ts: u64) -> Self {
        Self {
            channel,
            origin,
            seq,
            ts,
        }
    }
}

/// How much waits for the archive (V4.7).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Backlog {
    /// Nobody is paused.
    #[default]
    Low,
    /// A session is paused when it has sent another 64 KiB to a kept channel.
    High,
    /// A session is paused when it sends anything to a kept channel.
    Full,
}

impl Backlog {
    /// The level when `waiting` of `capacity` bytes wait. Nobody is paused while the archive has failed, because alarms
    /// matter more than the archive.
    #[must_use]
    pub fn of(waiting: u64, capacity: u64, has_failed: bool) -> Self {
        if has_failed || waiting < capacity / 4 {
            Self::Low
        } else if waiting < capacity {
            Self::High
        } else {
            Self::Full
        }
    }
}

/// What a caller may see of a channel's window. See [`Node::window`](crate::Node::window).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Window {
    /// The messages, oldest first, without announcements and without hidden or expired messages.
    pub messages: Vec<Record>,
    /// What the window has lost, without hidden messages.
    pub losses: Vec<Loss>,
    /// The channel's deleted ids, which an archive may still have. They are sorted, and no range
    /// contains another.
    pub deleted: Vec<IdRange>,
    /// The time of the newest message of each of these ranges.
    pub(crate) deleted_times: Vec<u64>,
    /// Further places where the window may have lost messages.
    pub(crate) skips: Vec<Position>,
    /// Whether the messages of several servers can alternate.
    pub(crate) has_peers: bool,
    /// The server in the ids of this run.
    pub(crate) own_server: u64,
    /// No message of this run is older.
    pub(crate) run_start: u64,
    /// Messages before this time are hidden from the caller (V4.5).
    pub from: u64,
    /// Messages before this time have expired (V4.2).
    pub expired_before: u64,
}
