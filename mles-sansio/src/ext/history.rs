//! Deletion, reports of lost messages, and the archive (`spec/history.md`).
//!
//! [`Config::archive`](crate::Config::archive) turns this module on. Without that setting, the node
//! emits none of its [`Output`]s, and exchanges no deletions with its peers.
//!
//! # Deletion
//!
//! `Some(Archive::default())` is enough for deletion. A client's request reaches your runtime beside
//! its session, for example over HTTP. Pass it to the node with [`Input::Delete`], and the operator's
//! request with [`Input::Erase`]. The node removes the message from its history, tells the members
//! that have asked for `notices`, and emits [`Output::Deleted`]. Remove the matching messages
//! from your store, and store the [`Deletion`] itself. Otherwise a peer could bring the messages back.
//!
//! After a restart, pass the stored deletions, messages and [losses](crate::Node::losses) to
//! [`Node::restore`](crate::Node::restore). To compact a store, replace its content with
//! [`Node::deletions`](crate::Node::deletions), [`Node::records_after`](crate::Node::records_after)
//! and those losses. All three lists are bounded.
//!
//! ```
//! use mles_sansio::history::{self, Archive, Deletion, StoredState};
//! use mles_sansio::publish::Caller;
//! use mles_sansio::{Config, Frame, Input, Instant, Name, Node, Now, Output, Record, Seed};
//!
//! #[derive(Default)]
//! struct Store {
//!     messages: Vec<(Name, Record)>,
//!     deletions: Vec<Deletion>,
//! }
//!
//! impl Store {
//!     fn execute(&mut self, output: Output) {
//!         match output {
//!             Output::Store { channel, record, .. } => self.messages.push((channel, record)),
//!             Output::History(history::Output::Deleted(deletion)) => {
//!                 self.messages.retain(|(channel, record)| {
//!                     *channel != deletion.channel || !deletion.range.contains(record.id())
//!                 });
//!                 self.deletions.push(*deletion);
//!             }
//!             _ => {} // A real runtime also executes the outputs for connections.
//!         }
//!     }
//! }
//!
//! let archive = Some(Archive::default());
//! let config = Config { store_history: true, archive, ..Config::default() };
//! let now = Now { mono: Instant::default(), unix: 1_766_556_000_000_000 };
//! let (mut node, mut store) = (Node::new(config.clone(), &Seed([7; 32])), Store::default());
//! for text in ["my PIN is 1234", "good night"] {
//!     let (caller, frame) = (Caller::new("family".into()), Frame::text(text));
//!     node.step(now, Input::Publish { caller, frame }).for_each(|output| store.execute(output));
//! }
//!
//! let first = node.history("family").next().unwrap();
//! let deletion = Deletion::new("family".into(), first.id().into(), first.ts);
//! node.step(now, history::Input::Erase(deletion)).for_each(|output| store.execute(output));
//!
//! // The next run has a new seed.
//! let stored = StoredState { deletions: store.deletions, ..StoredState::default() };
//! let (node, _) = Node::restore(config, &Seed([8; 32]), now, stored, |add| {
//!     store.messages.into_iter().for_each(|(channel, record)| add(channel, record));
//! });
//! let frames: Vec<_> = node.history("family").map(|record| &record.frame).collect();
//! assert_eq!(frames, [&Frame::text("good night")]);
//! ```
//!
//! # The archive
//!
//! The *window* is the history in a node's memory. The *archive* belongs to the runtime, and contains
//! the older messages of the channels that [`Archive::retentions`] keep. Add each
//! [`Store`](crate::Output::Store) of such a channel to the archive, except [announcements](crate::announces).
//! To answer
//! [`Output::Fetch`], implement [`Rows`], and call [`answer()`].

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use crate::Arc;
use crate::publish::{Caller, Rejection};
use crate::types::{ConnId, EntryId, Name, NodeId, Record};

pub(crate) mod answer;
mod deletion;
pub(crate) mod fetch;
pub(crate) mod log;
mod lookup;
pub(crate) mod protection;
pub(crate) mod repair;
mod retention;
mod rows;
pub(crate) mod stamps;
pub(crate) mod stored;
pub(crate) mod view;

pub use answer::answer;
pub(crate) use answer::feed::{FeedBatch, FeedFetch, FeedKey};
pub use deletion::{Deletion, IdRange};
pub use fetch::{Archived, Fetch, FetchId, Fetched, Progress, Stub};
pub(crate) use fetch::{Overtaken, Purpose};
pub use retention::{Retention, Retentions};
pub use rows::{Hole, HoleKind, MemoryRows, Position, Rows, Scan};
pub use stored::{Restored, StoredState};

pub(crate) use fetch::{FETCH_BYTES, Survey};
pub(crate) use repair::{Copies, Merge, RepairStatus, Tombstone};
pub(crate) use stored::{StoredStamps, TimeNote};

/// The server in the id of a hole whose messages are unknown.
pub(crate) const UNKNOWN: u64 = 0;

/// What the runtime's archive keeps, and which requests the runtime answers. The default keeps no
/// channel, which is enough for deletion.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Archive {
    /// The channels whose messages the runtime archives, and for how long. For these channels, the
    /// runtime answers [`Output::Fetch`].
    pub retentions: Arc<Retentions>,
    /// Whether the runtime answers [`Output::Commit`]. The node then tells senders when their
    /// messages are stored (V7.1).
    pub reports_storage: bool,
    /// Limit on the bytes of archived messages that wait for the sockets of all sessions. Choose at
    /// least 3.5 times the largest message. One more message may exceed the limit, and so may a
    /// small batch of each session. The default is 56 MiB.
    pub catch_up_bytes: u64,
    /// Whether the runtime answers requests with `answer_feed`, so that feeds resume from the
    /// archive (Z3.4).
    ///
    /// [Unstable](crate::unstable).
    pub serves_feeds: bool,
    /// Lets this archive and those of its peers repair each other (V9). The runtime stores
    /// tombstones, answers [`Output::Copy`], and uses `answer_names`.
    ///
    /// [Unstable](crate::unstable).
    pub repair: Option<RepairRole>,
}

impl Default for Archive {
    fn default() -> Self {
        Self {
            retentions: Arc::default(),
            reports_storage: false,
            catch_up_bytes: CATCH_UP_BYTES,
            serves_feeds: false,
            repair: None,
        }
    }
}

/// The default of [`Archive::catch_up_bytes`].
pub(crate) const CATCH_UP_BYTES: u64 = 56 << 20;

/// Which channels an archive copies from its upstream (V9).
///
/// [Unstable](crate::unstable).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RepairRole {
    /// The kept channels that are used here.
    Server,
    /// All kept channels.
    Replica,
}

/// What the runtime tells the node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Input {
    /// A deletion that an earlier run has emitted. The node does not emit it again.
    RestoreDeletion(Deletion),
    /// A loss that an earlier run has reported with [`Node::losses`](crate::Node::losses), or a
    /// message that the runtime did not store.
    RestoreLoss(Loss),
    /// Any channel may have lost messages, for example because the store was damaged (V2.5).
    ///
    /// [Unstable](crate::unstable).
    GeneralLoss(GeneralLoss),
    /// Deletes a message if the caller is a moderator or the author (V3.2). The author has the
    /// `token`, or a key that is bound to the message's uid. An equal name is not enough. The answer
    /// is [`Output::Answer`].
    Delete {
        /// The client.
        caller: Caller,
        /// The message, from the window or from your store. The node ignores its payload.
        message: Box<Record>,
        /// The secret that the sending session had in the field `entries` of its header.
        token: Option<String>,
    },
    /// Deletes messages for the operator. The range must contain only numbers that this server has
    /// seen.
    Erase(Deletion),
    /// The answer to [`Output::Fetch`].
    Fetched(Box<Fetched>),
    /// The amount of data that waits for the archive has changed.
    Backlog(Backlog),
    /// The answer to [`Output::Commit`].
    Committed {
        /// That of the request.
        conn: ConnId,
        /// The archive has committed the sender's messages from [`Commit::first`] up to this number. `None` if it lacks
        /// the first one, or has failed.
        last: Option<u64>,
    },
    /// The archive may have lost messages or payloads, or is usable again, so it has to be compared with
    /// the peers soon. The node also offers the channels that differ.
    ///
    /// [Unstable](crate::unstable).
    Repair,
    /// The archive has had no room for a payload, so it has to be compared with the peers after a pause.
    ///
    /// [Unstable](crate::unstable).
    RepairLater,
    /// The archive has gained something of this channel that peers may lack (V9.12).
    ///
    /// [Unstable](crate::unstable).
    Offer(Name),
    /// The answer to [`Output::Copy`]: what the archive has committed, or `None` if it has failed.
    ///
    /// [Unstable](crate::unstable).
    Copied(FetchId, Option<Box<Merge>>),
    /// Cancels a caller's upload if it is open. [`Internals::upload_state`](crate::unstable::Internals::upload_state) has the result (Q6.2).
    ///
    /// [Unstable](crate::unstable).
    CancelUpload(Box<Caller>),
    /// The store may have lost messages, so each reader that resumes from an earlier position needs a gap notice (Z3.6).
    ///
    /// [Unstable](crate::unstable).
    StoreFailed,
    /// Lets a server and its replica confirm what they have of each other (V10). Pass it again when the profile
    /// changes.
    ///
    /// [Unstable](crate::unstable).
    Describe(Box<protection::Profile>),
}

/// What the node asks of the runtime.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Output {
    /// Remove these messages from the store and the archive, and store the deletion itself.
    Deleted(Box<Deletion>),
    /// Messages of another server will never arrive. Store that, and log it (V5.3).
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
    /// This replica has no keys, but its upstream has, so it admits no clients any more. Never serve
    /// the store without keys.
    ///
    /// [Unstable](crate::unstable).
    Closed,
    /// After the earlier messages and deletions of the channel, store the result of [`Copies::merge`]. Answer once with
    /// [`Input::Copied`].
    ///
    /// [Unstable](crate::unstable).
    Copy(Box<Copies>),
}

/// Asks whether the messages of a sender are stored (V7.2).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Commit {
    /// The sender's session.
    pub conn: ConnId,
    /// Its channel.
    pub channel: Name,
    /// As in [`Sent`](crate::Sent).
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

/// Any channel may have lost messages up to a time (V2.5).
///
/// [Unstable](crate::unstable).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct GeneralLoss {
    /// An id that no node has, so that no reader covers the loss.
    pub origin: NodeId,
    /// Rises with each further loss of this origin.
    pub number: u64,
    /// In microseconds since 1970.
    pub ts: u64,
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
    /// Messages before this position are hidden from the caller (V4.5).
    pub from: u64,
    /// The same with the limit on dates.
    pub(crate) floor: crate::access::Floor,
    /// They say which uids belong to one person.
    pub(crate) rules: Option<crate::Arc<crate::access::Rules>>,
    /// Messages before this position have expired (V4.2).
    pub expired_before: u64,
}
