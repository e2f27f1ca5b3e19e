//! Comparison of two histories when a bridge connects for the first time (B1.6, B1.7).

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;

use crate::client::{cost, digest};
use crate::types::{Entry, Frame, Name};
use crate::wire::header;

/// The local history, compared with the replay of the other server.
#[derive(Clone, Debug)]
pub(super) struct CatchingUp {
    local: Vec<LocalEntry>,
    /// Indexes of the entries that have not matched yet, oldest first.
    by_digest: BTreeMap<u64, VecDeque<usize>>,
    /// Index after the newest entry that both histories have.
    shared_until: usize,
    /// Messages accepted since the connection opened.
    accepted_since: Vec<Frame>,
    bytes: usize,
}

#[derive(Clone, Debug)]
struct LocalEntry {
    /// The frame, if it may have to be sent: it did not come from the other server, has not
    /// matched, and is within the limit on queued bytes.
    to_send: Option<Frame>,
    /// Announcements of different joins are equal, so a match proves nothing about older entries.
    is_announcement: bool,
}

impl CatchingUp {
    pub(super) fn new<'a>(
        history: impl Iterator<Item = &'a Entry>,
        channel: &Name,
        bridge: &Name,
        digest_key: &[u8; 16],
    ) -> Self {
        let mut by_digest: BTreeMap<u64, VecDeque<usize>> = BTreeMap::new();
        let mut local = Vec::new();
        for (entry, at) in history.zip(0..) {
            let digest = digest(digest_key, &entry.frame);
            by_digest.entry(digest).or_default().push_back(at);
            local.push(LocalEntry {
                to_send: (entry.uid != *bridge).then(|| entry.frame.clone()),
                is_announcement: header::announces(&entry.frame, &entry.uid, channel),
            });
        }
        // Only the newest entries fit into the queue.
        let mut bytes = 0;
        for known in local.iter_mut().rev() {
            let with = bytes + known.to_send.as_ref().map_or(0, cost);
            match with <= QUEUE_BYTES {
                true => bytes = with,
                false => known.to_send = None,
            }
        }
        Self {
            local,
            by_digest,
            shared_until: 0,
            accepted_since: Vec::new(),
            bytes: 0,
        }
    }

    /// Whether a replayed message is in the local history. Each entry matches once.
    pub(super) fn match_local(&mut self, digest: u64) -> bool {
        let Some(places) = self.by_digest.get_mut(&digest) else {
            return false;
        };
        // Of equal entries, the first after the newest match is preferred.
        let next = places.partition_point(|at| *at < self.shared_until);
        let at = places.remove(next).or_else(|| places.pop_front());
        let Some(at) = at else { return false };
        self.local[at].to_send = None;
        // B1.7: an announcement does not show where the histories meet.
        if !self.local[at].is_announcement {
            self.shared_until = self.shared_until.max(at + 1); // B1.7
        }
        true
    }

    /// Keeps a newly accepted message until the end of the replay. Returns whether there was room.
    pub(super) fn defer(&mut self, frame: &Frame) -> bool {
        let bytes = self.bytes + cost(frame);
        let fits = bytes <= QUEUE_BYTES && self.accepted_since.len() < QUEUE_MESSAGES;
        if fits {
            self.bytes = bytes;
            self.accepted_since.push(frame.clone());
        }
        fits
    }

    /// What the other server lacks: all entries after the newest one that both histories have. It
    /// had older ones too, and has evicted them.
    pub(super) fn missing(self) -> Vec<Frame> {
        let newer = self.local.into_iter().skip(self.shared_until);
        let newer = newer.filter_map(|known| known.to_send);
        newer.chain(self.accepted_since).collect()
    }
}

/// Limit on queued and unconfirmed messages per channel, in bytes.
pub(super) const QUEUE_BYTES: usize = 4 << 20;
pub(super) const QUEUE_MESSAGES: usize = 16_384;
