//! Reading from the runtime's archive (spec: V4.3, V4.4, V5.6, V5.7).

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;

use super::repair::{Query, Reply};
use super::{FeedBatch, FeedFetch, Loss};
use crate::access::Original;
use crate::alert::relation::Reference;
use crate::types::{ConnId, EntryId, GroupId, Name, Record};

/// Limit on the cost of the messages in one answer, in bytes. A single message may exceed it.
pub const FETCH_BYTES: u64 = 256 << 10;

/// Identifies a [`Fetch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct FetchId(pub(crate) Purpose);

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Purpose {
    CatchUp(ConnId),
    Refill(GroupId),
    /// The number is that of the message whose payload is in question.
    LiveStub(GroupId, u64),
    /// The number distinguishes the requests of one link.
    Link(ConnId, u64),
    Survey(GroupId),
    Repair(ConnId, u64),
    /// The request is not from this node.
    Foreign,
}

/// A request for the next messages that a client or a peer lacks, for the messages of an evicted
/// window, or for the highest numbers of a channel.
///
/// The answer has the oldest messages that are not older than `start` and that `since` does not
/// cover. They are in history order, except that the numbers of each server must rise.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fetch {
    /// For the answer.
    pub id: FetchId,
    /// The channel to read.
    pub channel: Name,
    /// The time of the oldest message to return, in microseconds since 1970.
    pub start: u64,
    /// Messages before this time have expired. They count as missing, even if the archive has them.
    pub expired_before: u64,
    /// The highest id that the client has of each server. For a survey, the ids just before the window.
    pub since: Vec<EntryId>,
    /// Raises `start` to the time of this newest message. It is at least 1.
    pub last: Option<u64>,
    /// Larger payloads are replaced by a [`Stub`].
    pub stubs: Option<u64>,
    /// Whether this is the first request for this client. Only then does a hole before the client's
    /// position mark the first message.
    pub is_first: bool,
    /// An id of the client that the window has never seen. If the archive has not seen it either,
    /// that counts as a hole (V2.3).
    pub unknown_id: Option<EntryId>,
    /// The messages that the client lacks and the window has lost. If the archive is on another
    /// server, the answer may end with [`Progress::End`] only if that server has received them.
    pub losses: Vec<Loss>,
    /// Limit on the cost of the answer. It is 256 KiB, and a runtime may lower it.
    pub bytes: u64,
    /// The time that the request has spent behind others. A runtime should deduct it from its wait
    /// for unwritten messages, so that the waits of a queue do not add up.
    pub waited: Duration,
    pub(crate) feed: Option<Box<FeedFetch>>,
    pub(crate) repair: Option<Box<Query>>,
    /// Those losses of which this server cannot have told the client.
    pub(crate) untold: Vec<EntryId>,
    pub(crate) overtaken: Option<Overtaken>,
}

impl Fetch {
    /// A request for all messages of a channel. A runtime uses it to read for another server.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn new(channel: Name) -> Self {
        Self::with_purpose(Purpose::Foreign, channel)
    }

    pub(crate) fn with_purpose(purpose: Purpose, channel: Name) -> Self {
        Self {
            id: FetchId(purpose),
            channel,
            start: 0,
            expired_before: 0,
            since: Vec::new(),
            last: None,
            stubs: None,
            is_first: true,
            unknown_id: None,
            losses: Vec::new(),
            bytes: FETCH_BYTES,
            waited: Duration::ZERO,
            untold: Vec::new(),
            overtaken: None,
            feed: None,
            repair: None,
        }
    }

    /// Whether the request is for a peer. The answer must then contain [`Fetched::missing`].
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_for_link(&self) -> bool {
        matches!(self.id.0, Purpose::Link(..))
    }

    /// Whether the request is for [`Fetched::survey`]. If it has `last`, the answer must also contain
    /// the messages of a [refill](Self::is_refill).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_survey(&self) -> bool {
        matches!(self.id.0, Purpose::Survey(_))
    }

    /// Whether the request is for an evicted window. The answer must then contain the *newest*
    /// messages that fit, at most `last`, oldest first. The newest one is never replaced by a stub.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_refill(&self) -> bool {
        matches!(self.id.0, Purpose::Refill(_))
    }

    /// Whether the request asks for a message that the archive has only just been given (V1.6).
    /// Its answer waits for the disk, and should not delay other requests.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn awaits_commit(&self) -> bool {
        matches!(self.id.0, Purpose::LiveStub(..))
    }
}

/// The answer to a [`Fetch`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fetched {
    /// That of the request.
    pub id: FetchId,
    /// The request's `start`, after `last` has raised it.
    pub start: u64,
    /// Up to 256 KiB, or one message.
    pub messages: Vec<Archived>,
    /// Whether the archive lacks messages that the request asks for, in this answer or a later one.
    pub has_hole: bool,
    /// Whether more messages follow.
    pub progress: Progress,
    /// For a peer: the id and the time of the last message of each range that `since` does not
    /// cover and that no answer will contain. Messages before `start` are such a range too. A range
    /// after the last of `messages` may be left to a later answer.
    pub missing: Vec<(EntryId, u64)>,
    /// The answer to a survey. Without it, the archives of peers do not fill each other.
    pub survey: Option<Survey>,
    pub(crate) feed: Option<Box<FeedBatch>>,
    pub(crate) repair: Option<Box<Reply>>,
    /// When the archive recorded the latest of the holes, if that is known.
    pub(crate) found: Option<u64>,
    /// Whether the archive has failed, but is expected back.
    pub(crate) may_recover: bool,
}

/// What the archive has of a channel (V5.6). Times are in microseconds since 1970.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Survey {
    /// When this server began to keep an archive.
    pub created: u64,
    /// The time of the channel's oldest message.
    pub oldest: Option<u64>,
    /// The newest message of each origin, even if it has expired.
    pub newest: Vec<Loss>,
    /// For each origin: the ends of its holes, and its newest archived message before the window and the refill.
    pub(crate) outside_window: Vec<super::Position>,
}

impl Fetched {
    /// The cost of its messages, in bytes.
    pub(crate) fn cost(&self) -> u64 {
        let of_feed = self.feed.iter().flat_map(|batch| &batch.messages);
        let messages = self.messages.iter().chain(of_feed.map(|(_, it)| it));
        messages.map(|message| message.record.cost()).sum()
    }

    /// An answer without messages.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn new(fetch: &Fetch, progress: Progress) -> Self {
        Self {
            id: fetch.id,
            start: fetch.start,
            messages: Vec::new(),
            has_hole: false,
            progress,
            missing: Vec::new(),
            survey: None,
            found: None,
            may_recover: false,
            feed: None,
            repair: None,
        }
    }

    /// The answer of an archive that is expected back soon. The node repeats the request of a client
    /// that would otherwise miss messages, for up to 10 minutes. For all other requests,
    /// this is the same as [`failed`](Self::failed).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn unreachable(id: FetchId) -> Self {
        Self {
            may_recover: true,
            ..Self::failed(id)
        }
    }

    /// The answer of an archive that cannot be read.
    #[must_use]
    pub fn failed(id: FetchId) -> Self {
        Self {
            id,
            start: 0,
            messages: Vec::new(),
            has_hole: true,
            progress: Progress::Failed,
            missing: Vec::new(),
            survey: None,
            found: None,
            may_recover: false,
            feed: None,
            repair: None,
        }
    }
}

/// What follows the messages of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Progress {
    /// More archived messages.
    More,
    /// Nothing. The archive had stored all that the node emitted before the request.
    End,
    /// Nothing yet, but messages are still waiting for the archive.
    Behind,
    /// Nothing that the archive can read or store now.
    Failed,
}

/// A message from the archive.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Archived {
    /// The message. With a stub, its payload is empty.
    pub record: Record,
    /// Present if the payload is left out.
    pub stub: Option<Stub>,
    /// Whether messages may be missing before this one.
    pub follows_hole: bool,
    /// Whether the archive got the same message earlier, under another id. Readers get only that copy (V7.6).
    pub is_repeat: bool,
    /// What the message belongs to. An archive sets it if it leaves out the payload.
    ///
    /// [Unstable](crate::unstable).
    pub reference: Option<Reference>,
    /// For an edit, unless it comes from another server's archive.
    pub(crate) original: Option<Original>,
}

impl Archived {
    /// Replaces a payload above `stubs` by a stub. Returns the size that the payload has after it is loaded.
    #[inline]
    pub(crate) fn apply_stubs(&mut self, stubs: Option<u64>) -> u64 {
        let payload = &mut self.record.entry.frame.payload;
        let stub = self.stub.unwrap_or(Stub::new(payload.len() as u64, false));
        if stubs.is_some_and(|most| stub.size > most) {
            (*payload, self.stub) = (bytes::Bytes::new(), Some(stub));
            return 0;
        }
        if stub.is_expired { 0 } else { stub.size }
    }

    /// The cost of the message without its payload.
    #[inline]
    pub(crate) fn overhead(&self) -> u64 {
        crate::types::ENTRY_COST + self.record.uid.len() as u64
    }

    /// Whether the payload is left out, although it is not above `stubs`.
    ///
    /// [Unstable](crate::unstable).
    #[inline]
    #[must_use]
    pub fn lacks_payload(&self, stubs: Option<u64>) -> bool {
        self.stub
            .is_some_and(|stub| stubs.is_none_or(|most| stub.size <= most))
    }
}

impl From<Record> for Archived {
    fn from(record: Record) -> Self {
        Self {
            reference: Reference::of(&record.uid, &record.frame),
            original: None,
            record,
            stub: None,
            follows_hole: false,
            is_repeat: false,
        }
    }
}

/// Describes a payload that is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Stub {
    /// The payload's length in bytes.
    pub size: u64,
    /// Whether the archive no longer has the payload.
    pub is_expired: bool,
    /// Whether a fault is the reason for that, and not a limit. A peer may then supply the payload.
    pub is_lost: bool,
}

impl Stub {
    /// The stub for a payload of this length.
    #[must_use]
    pub fn new(size: u64, is_expired: bool) -> Self {
        Self {
            size,
            is_expired,
            is_lost: false,
        }
    }

    /// The stub for a payload that the archive should have.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn lost(size: u64) -> Self {
        Self {
            size,
            is_expired: true,
            is_lost: true,
        }
    }
}

/// What the replay of a watcher leaves out by its date, although it may have arrived after the watcher's id (V6.6).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Overtaken {
    /// The stamp of the watcher's id, or a lower one. The archive may know it better.
    pub(crate) passed: u64,
    /// The highest stamp among such messages, as far as the node knows them.
    pub(crate) latest: u64,
    pub(crate) hidden_before: u64,
}
