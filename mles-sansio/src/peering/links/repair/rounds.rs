//! Which channel is compared with a peer next, and when (spec: V9.3). This outlives a link.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::api::{EntryId, Instant, Name, NodeId, Now, Source};
use crate::history::RepairStatus;
use crate::history::repair::Span;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// From a cause until its round, so that causes share a round.
const DELAY: Duration = Duration::from_secs(1);
/// The pause after any round, for each span that it has compared.
const REST_PER_SPAN: Duration = Duration::from_millis(200);
/// The pause between two rounds of all channels, if nothing is known to be missing.
const REPEAT_MIN: Duration = Duration::from_secs(30);
const REPEAT_PER_SPAN: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(super) struct Rounds {
    running: Option<Round>,
    /// The channels of the next round, and when it is due.
    due: BTreeSet<Name>,
    due_at: Instant,
    /// When the next round of all channels is due.
    all_at: Instant,
    /// Whether that round offers the channels that differ.
    offers: bool,
    rest_until: Instant,
    no_repeat_before: Instant,
    pub(super) status: RepairStatus,
}

#[derive(Clone, Debug, Hash)]
struct Round {
    /// The first of them is being compared.
    channels: BTreeSet<Name>,
    /// That channel is done up to this id.
    after: EntryId,
    /// If the peer may have further channels: the last name that it has listed.
    listed: Option<Name>,
    is_of_all: bool,
    offers: bool,
    is_incomplete: bool,
    spans: u32,
}

pub(super) enum Task {
    Wait(Instant),
    ListAfter(Name),
    Compare { channel: Name, after: EntryId },
}

impl Rounds {
    pub(super) fn new(node: NodeId, now: Instant) -> Self {
        Self {
            running: None,
            due: BTreeSet::new(),
            due_at: now,
            all_at: now + DELAY,
            offers: false,
            rest_until: now,
            no_repeat_before: now,
            status: RepairStatus {
                node,
                source: Source::default(),
                is_upstream: false,
                compared_at: None,
                is_running: false,
                is_incomplete: false,
                copied: 0,
            },
        }
    }

    /// A channel may differ. Beyond `most` such channels, all are compared.
    pub(super) fn add(&mut self, channel: Name, now: Instant, most: usize) {
        if self.due.is_empty() {
            self.due_at = now + DELAY;
        }
        match self.due.len() < most {
            true => _ = self.due.insert(channel),
            false => self.add_all(now),
        }
    }

    fn add_all(&mut self, now: Instant) {
        self.all_at = self.all_at.min(now + DELAY);
    }

    /// Schedules a round that also offers what differs. A failed archive may have denied messages that it contains.
    pub(super) fn add_all_with_offers(&mut self, now: Instant) {
        self.offers = true;
        self.add_all(now);
    }

    /// The channel that is being compared, if a difference has to be offered.
    pub(super) fn channel_to_offer(&self) -> Option<&Name> {
        let round = self.running.as_ref().filter(|round| round.offers)?;
        round.channels.first()
    }

    /// Something may have been overlooked, such as an offer on a link that has failed.
    pub(super) fn repeat(&mut self, now: Instant) {
        self.all_at = self.all_at.min(self.no_repeat_before.max(now + REPEAT_MIN)); // V9.3
    }

    pub(super) fn next(&mut self, now: Now) -> Task {
        loop {
            match &self.running {
                _ if now.mono < self.rest_until => return Task::Wait(self.rest_until),
                Some(round) => match (round.channels.first(), &round.listed) {
                    (Some(channel), _) => {
                        return Task::Compare {
                            channel: channel.clone(),
                            after: round.after,
                        };
                    }
                    (None, Some(name)) => return Task::ListAfter(name.clone()),
                    (None, None) => self.finish(now),
                },
                None if self.all_at <= now.mono => self.begin(now.mono, true),
                None if self.due.is_empty() => return Task::Wait(self.all_at),
                None if self.due_at <= now.mono => self.begin(now.mono, false),
                None => return Task::Wait(self.due_at.min(self.all_at)),
            }
        }
    }

    fn begin(&mut self, now: Instant, is_of_all: bool) {
        let mut channels = core::mem::take(&mut self.due);
        if is_of_all {
            channels.clear();
            self.all_at = now + DAY;
        }
        let listed = is_of_all.then(Name::default);
        self.running = Some(Round {
            channels,
            after: Span::ALL.after,
            listed,
            is_of_all,
            offers: is_of_all && core::mem::take(&mut self.offers),
            is_incomplete: false,
            spans: 0,
        });
        self.status.is_running = true;
    }

    fn finish(&mut self, now: Now) {
        let Some(round) = self.running.take() else {
            return;
        };
        self.status.is_running = false;
        self.rest_until = now.mono + REST_PER_SPAN * round.spans;
        if round.is_of_all {
            self.no_repeat_before = now.mono + DAY.min(REPEAT_PER_SPAN * round.spans);
        }
        if round.is_incomplete {
            self.offers |= round.offers;
            self.repeat(now.mono);
        } else if round.is_of_all {
            (self.status.compared_at, self.status.is_incomplete) = (Some(now.unix), false);
        }
    }

    /// The answer to [`Task::ListAfter`]. It is empty at the end.
    pub(super) fn add_listed(&mut self, names: Vec<Name>) {
        if let Some(round) = &mut self.running {
            round.listed = names.last().cloned();
            round.channels.extend(names);
        }
    }

    /// The current channel is done up to this id.
    pub(super) fn advance(&mut self, last: EntryId) {
        if let Some(round) = &mut self.running {
            round.after = last;
            if last == Span::ALL.last {
                round.channels.pop_first();
                round.after = Span::ALL.after;
            }
        }
    }

    pub(super) fn count_span(&mut self) {
        if let Some(round) = &mut self.running {
            round.spans = round.spans.saturating_add(1);
        }
    }

    pub(super) fn note_incomplete(&mut self) {
        self.status.is_incomplete = true;
        if let Some(round) = &mut self.running {
            round.is_incomplete = true;
        }
    }

    /// An archive has failed. A later round tries the channel again.
    pub(super) fn give_up_channel(&mut self) {
        self.note_incomplete();
        self.advance(Span::ALL.last);
    }

    pub(super) fn pause(&mut self, now: Instant) {
        self.rest_until = now + 5 * DELAY;
    }

    pub(super) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        let times = [
            self.due_at,
            self.all_at,
            self.rest_until,
            self.no_repeat_before,
        ]
        .map(|at| at.micros_since(now));
        (self.status.node, &self.running, &self.due, times).hash(state);
        self.offers.hash(state);
    }
}
