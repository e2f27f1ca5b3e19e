//! What the rounds with a peer have proved, and when the next proof is due (spec: V10.3, V10.5).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::ext::wire::repair_frame::replica::{AskerReport, ListId};
use crate::history::Retention;
use crate::history::protection::Lack;
use crate::history::repair::NAMES_BYTES;
use crate::types::{EntryId, Instant, Name};

/// A round makes both archives commit. The pause therefore doubles for as long as changes keep coming.
const PAUSE_MIN: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Limit on the pause before a failed comparison of all channels is repeated.
const RETRY_MAX: Duration = Duration::from_secs(10 * 60);
/// Limit on the channels that are remembered as failed, and on those that lack something.
const CHANNELS_MAX: usize = 16_384;
const EXAMPLES_MAX: usize = 8;

#[derive(Clone, Debug, Default)]
pub(super) struct Findings {
    /// The peer's list that the running round will confirm.
    list: Option<ListId>,
    /// All channels have been compared since the list with this number, or the running round does that.
    base: Option<u64>,
    /// Whether that comparison has ended.
    is_base_complete: bool,
    /// Whether the round is comparing the changes of its list.
    is_listing: bool,
    /// The channels that have to be compared again before any list is confirmed.
    failed: BTreeSet<Name>,
    confirmed: Option<u64>,
    is_failing: bool,
    lacks: BTreeMap<Name, Lack>,
    /// What the channel that is being compared lacks so far.
    current: Option<Lack>,
    peer_has_backlog: bool,
    pause: Duration,
    pause_ends: Instant,
    /// Whether the peer has yet to be told.
    pub(super) has_news: bool,
}

impl Findings {
    /// When the next round is due, if there is anything to prove.
    pub(super) fn due_at(&self) -> Option<Instant> {
        (self.peer_has_backlog || self.is_failing).then_some(self.pause_ends)
    }

    pub(super) fn set_backlog(&mut self, has_backlog: bool, now: Instant) {
        if has_backlog && !self.peer_has_backlog {
            if self.pause_ends + PAUSE_MAX < now {
                self.pause = Duration::ZERO;
            }
            self.pause_ends = self.pause_ends.max(now + PAUSE_MIN);
        }
        self.peer_has_backlog = has_backlog;
    }

    /// A link has returned.
    pub(super) fn hurry(&mut self, now: Instant) {
        self.pause = Duration::ZERO;
        self.pause_ends = now + PAUSE_MIN;
    }

    /// Returns the channels that the new round has to repeat.
    pub(super) fn begin_round(&mut self) -> BTreeSet<Name> {
        core::mem::take(&mut self.failed)
    }

    /// Returns whether the round has to compare all channels, because the lists may have left out changes.
    pub(super) fn begin_list(&mut self, list: ListId) -> bool {
        self.list = Some(list);
        self.is_listing = true;
        let is_new = self.base.replace(list.since) != Some(list.since); // V10.3
        self.is_base_complete &= !is_new;
        is_new
    }

    /// The round has compared the listed changes, and continues with other channels. Returns whether a new list is due first.
    pub(super) fn finish_changes(&mut self, now: Instant) -> bool {
        if core::mem::take(&mut self.is_listing) {
            self.confirm();
            self.pause_ends = now + PAUSE_MAX;
        }
        self.list.is_some() && self.peer_has_backlog && self.pause_ends <= now
    }

    fn confirm(&mut self) -> bool {
        let proved = self
            .list
            .filter(|_| self.is_base_complete && self.failed.is_empty()); // V10.3
        self.confirmed = proved.map(|list| list.number).or(self.confirmed);
        self.has_news |= proved.is_some();
        proved.is_some()
    }

    /// Returns whether the round has confirmed its list. `effort` grows with the size of the round.
    pub(super) fn finish_round(&mut self, now: Instant, effort: Duration) -> bool {
        self.is_base_complete = true;
        self.is_failing = !self.confirm();
        self.list = None;
        self.pause = (2 * self.pause).clamp(PAUSE_MIN, PAUSE_MAX);
        self.pause_ends = now
            + match self.base {
                Some(_) => self.pause,
                None => effort.clamp(self.pause, RETRY_MAX),
            };
        self.has_news = true;
        !self.is_failing
    }

    /// The round has failed for a channel, or for the list of channels.
    pub(super) fn fail(&mut self, channel: Option<&Name>) {
        match channel.filter(|_| self.failed.len() < CHANNELS_MAX) {
            Some(channel) => _ = self.failed.insert(channel.clone()),
            None => (self.list, self.base) = (None, None),
        }
    }

    /// The own archive may have lost what was confirmed.
    pub(super) fn withdraw(&mut self) {
        self.fail(None);
        self.confirmed = None; // V10.3
        self.has_news = true;
    }

    pub(super) fn note_unkept(&mut self) {
        self.current = Some(Lack::Channel);
    }

    pub(super) fn note_retentions(&mut self, own: Retention, peers: Retention) {
        let is_enough = match (own, peers) {
            (Retention::For(own), Retention::For(peers)) => own >= peers,
            _ => own == peers || own == Retention::Forever,
        };
        if !is_enough {
            self.current = Some(Lack::Retention); // V10.5
        }
    }

    pub(super) fn note_withheld(&mut self, payloads: &[(EntryId, u64)]) {
        for &(new_id, new_size) in payloads {
            let none = Lack::Payload {
                count: 0,
                id: new_id,
                size: 0,
            };
            if let Lack::Payload { count, id, size } = self.current.get_or_insert(none) {
                *count += 1;
                (*size, *id) = (*size, *id).max((new_size, new_id));
            }
        }
    }

    /// Whether only a comparison of the whole channel shows what it lacks now.
    pub(super) fn needs_recount(&self, channel: &str) -> bool {
        self.lacks
            .get(channel)
            .is_some_and(|lack| *lack != Lack::Retention)
    }

    /// Records what the comparison of a channel has found.
    pub(super) fn finish_channel(&mut self, channel: Name) {
        match self.current.take() {
            Some(lack) if self.lacks.len() < CHANNELS_MAX => _ = self.lacks.insert(channel, lack),
            None if self.base.is_some() && !self.failed.contains(&channel) => {
                _ = self.lacks.remove(&channel)
            }
            Some(_) | None => {}
        }
    }

    /// Forgets the channels that the peer no longer has. `names` are its next channels after `after`.
    pub(super) fn keep_listed(&mut self, after: &Name, names: &[Name]) {
        if self.list.is_some() {
            self.lacks.retain(|name, _| {
                name <= after
                    || names.last().is_some_and(|last| name > last)
                    || names.binary_search(name).is_ok()
            });
        }
    }

    pub(super) fn report(&self) -> AskerReport {
        let mut examples = Vec::new();
        let mut bytes = 0;
        for (name, lack) in self.lacks.iter().take(EXAMPLES_MAX) {
            bytes += name.len();
            if bytes <= NAMES_BYTES {
                examples.push((name.clone(), *lack));
            }
        }
        AskerReport {
            confirmed: self.confirmed,
            is_failing: self.is_failing,
            lacking: self.lacks.len() as u64,
            examples,
        }
    }

    pub(super) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (
            self.list,
            self.base,
            &self.failed,
            self.confirmed,
            self.is_failing,
        )
            .hash(state);
        (
            &self.lacks,
            self.current,
            self.peer_has_backlog,
            self.has_news,
        )
            .hash(state);
        (self.is_base_complete, self.is_listing).hash(state);
        (self.pause, self.pause_ends.micros_since(now)).hash(state);
    }
}
