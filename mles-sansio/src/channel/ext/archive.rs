//! How a channel's history in memory, its window, relates to the archive (spec: V2, V3, V4).

use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use super::losses::{Losses, Mark};
use super::survey::SurveyState;
use crate::api::Config;
use crate::channel::Channel;
use crate::history::stamps::{Change, Stamps};
use crate::history::{FETCH_BYTES, Fetch, IdRange};
use crate::types::{Entry, EntryId, Instant, NodeId, Record};
use crate::wire::header;

#[derive(Clone, Debug)]
pub(crate) struct ArchiveState {
    /// From this time on, each message is in the history, among its losses, or deleted.
    pub(crate) known_from: u64,
    /// The highest ids that the upstream had at the join, if it reports what it cannot supply (V2.3).
    pub(crate) upstream_numbers: Vec<EntryId>,
    pub(crate) refill: Refill,
    pub(crate) survey: SurveyState,
    /// The newest copies from repair that count as accepted only when the upstream's history is complete (V9.8).
    pub(crate) early_copies: Losses,
    /// The expiry of the history is not counted from an earlier time (V5.5).
    pub(crate) renewed_at: u64,
}

/// Whether the archive has to supply the window of a kept channel (V4.4).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Refill {
    #[default]
    Due,
    Requested,
    Done,
}

/// The state of a channel that has had no entry yet.
impl Default for ArchiveState {
    fn default() -> Self {
        Self {
            known_from: u64::MAX,
            upstream_numbers: Vec::new(),
            refill: Refill::default(),
            survey: SurveyState::default(),
            early_copies: Losses::default(),
            renewed_at: 0,
        }
    }
}

impl ArchiveState {
    pub(crate) fn note_entry(&mut self, ts: u64) {
        if self.known_from == u64::MAX {
            self.known_from = ts;
        }
    }

    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (self.known_from, self.renewed_at, self.refill).hash(state);
        (&self.early_copies, &self.upstream_numbers).hash(state);
        self.survey.hash(now, state);
    }
}

impl Channel {
    /// Whether the archive of a kept channel may have messages for the window (V4.4). The budget must have room for
    /// them and for their replay, or they would end the replay of each joiner (L3.9).
    pub(crate) fn needs_refill(&self, config: &Config) -> bool {
        match self.ext.archive.refill {
            Refill::Due => {
                self.history.messages().count() < config.history_limit
                    && self.cost() + 2 * refill_bytes(config) <= config.history_bytes
            }
            Refill::Requested => true,
            Refill::Done => false,
        }
    }

    /// Removes the entries of a range, and returns them (V3.1).
    pub(crate) fn delete(&mut self, range: IdRange) -> Vec<Record> {
        let removed = self.history.delete(range);
        let history = &self.history;
        self.left_out.retain(|uid| history.has_announcement(uid));
        self.waiting.delete(range);
        removed
    }

    /// The history, and what was evicted while members wait.
    pub(crate) fn known_entries(&self) -> impl Iterator<Item = &Record> {
        self.history.iter().chain(self.waiting.evicted())
    }

    /// The same without announcements, in no particular order.
    pub(crate) fn known_messages(&self) -> impl Iterator<Item = &Record> {
        let is_message = |it: &&Record| !header::announces(&it.frame, &it.uid, &self.name);
        self.history
            .messages()
            .chain(self.waiting.evicted().filter(is_message))
    }

    /// The stamp of a message that was lost, and has now arrived after all.
    pub(crate) fn stamp_of_recovered(
        &self,
        stamps: &mut Stamps,
        record: &Record,
        loss: Mark,
    ) -> u64 {
        let Mark { seq, ts, stamp, .. } = loss;
        stamps.add_change(&self.name, Change { stamp, ts });
        stamps.raise(record.ts);
        // Only the last message of a loss has a known stamp.
        record.ts.max(if record.seq == seq { stamp } else { 0 })
    }

    /// A message that arrives after its deletion only counts as accepted (V3.1).
    pub(crate) fn ext_skip_deleted(&mut self, own: NodeId, entry: &mut Entry, origins: usize) {
        if !self.has_accepted(own, entry) {
            self.count_as_accepted(own, entry, origins);
        }
    }
}

/// A refilled window gets no larger message, except for the newest. In bytes.
const REFILL_PAYLOAD_MAX: u64 = 16 << 10;

/// A refill that exceeded the budget would evict itself, and end the session that waits for it.
fn refill_bytes(config: &Config) -> u64 {
    FETCH_BYTES.min(config.history_bytes / 8)
}

impl Fetch {
    /// Asks for the messages of an evicted window.
    pub(crate) fn ask_for_window(&mut self, config: &Config, expired_before: u64) {
        self.bytes = refill_bytes(config);
        self.expired_before = expired_before;
        (self.last, self.stubs) = (Some(config.history_limit as u64), Some(REFILL_PAYLOAD_MAX));
    }
}
