//! Which channel is compared with a peer next, and when (spec: V9.10). This outlives a link.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::findings::Findings;
use crate::ext::wire::repair_frame::replica::Changed;
use crate::history::RepairStatus;
use crate::history::repair::Span;
use crate::types::{EntryId, Instant, Name, NodeId, Now, Source};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// From a cause until its round, so that causes share a round.
const DELAY: Duration = Duration::from_secs(1);
/// The pause after any round, for each span that it has compared.
const REST_PER_SPAN: Duration = Duration::from_millis(200);
/// Limit on that pause between a server and its replica.
const REPLICA_REST_MAX: Duration = Duration::from_secs(10);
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
    /// Present if V10 applies to the peer.
    pub(super) findings: Option<Findings>,
}

#[derive(Clone, Debug, Hash)]
struct Round {
    /// The first of them is being compared.
    channels: BTreeSet<Name>,
    /// That channel is done up to this id.
    after: EntryId,
    /// The changes that are compared when `channels` is empty.
    changes: VecDeque<(Name, Span)>,
    /// If the peer may have further changes: the last name that it has listed.
    changes_listed: Option<Name>,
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
    ListChangesAfter(Name),
    Compare { channel: Name, span: Span },
}

impl Round {
    fn channel(&self) -> Option<&Name> {
        self.channels
            .first()
            .or(self.changes.front().map(|(channel, _)| channel))
    }

    /// The channels that are known to differ come first, then the changes, and then all others.
    fn task(&self) -> Option<Task> {
        let rest = Span {
            after: self.after,
            ..Span::ALL
        };
        let whole = self.channels.first().map(|channel| (channel.clone(), rest));
        if let Some((channel, span)) = whole.or_else(|| self.changes.front().cloned()) {
            return Some(Task::Compare { channel, span });
        }
        let changes = self.changes_listed.clone().map(Task::ListChangesAfter);
        changes.or_else(|| self.listed.clone().map(Task::ListAfter))
    }
}

impl Rounds {
    pub(super) fn new(node: NodeId, now: Instant, protects: bool) -> Self {
        Self {
            findings: protects.then(Findings::default),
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
        self.all_at = self.all_at.min(self.no_repeat_before.max(now + REPEAT_MIN)); // V9.10
    }

    /// A new link to the peer has opened.
    pub(super) fn resume(&mut self, now: Instant) {
        match &mut self.findings {
            Some(findings) => findings.hurry(now),
            None => self.repeat(now),
        }
    }

    pub(super) fn next(&mut self, now: Now) -> Task {
        loop {
            match self.running.as_ref().map(Round::task) {
                _ if now.mono < self.rest_until => return Task::Wait(self.rest_until),
                Some(task) => match task {
                    Some(Task::ListAfter(_)) if self.interrupt_names(now.mono) => {}
                    Some(task) => return task,
                    None => self.finish(now),
                },
                None if self.next_round_at() <= now.mono => self.begin(now.mono),
                None => return Task::Wait(self.next_round_at()),
            }
        }
    }

    /// A comparison of all channels can take long, so new changes are listed between its parts. Returns whether that is due.
    fn interrupt_names(&mut self, now: Instant) -> bool {
        let is_due = self
            .findings
            .as_mut()
            .is_some_and(|findings| findings.finish_changes(now));
        if let Some(round) = self.running.as_mut().filter(|_| is_due) {
            round.changes_listed = Some(Name::default());
        }
        is_due
    }

    fn next_round_at(&self) -> Instant {
        let for_channels = self.due.first().map(|_| self.due_at);
        let for_changes = self.findings.as_ref().and_then(Findings::due_at);
        for_channels
            .into_iter()
            .chain(for_changes)
            .fold(self.all_at, Instant::min)
    }

    fn begin(&mut self, now: Instant) {
        let mut channels = core::mem::take(&mut self.due);
        let is_of_all = self.all_at <= now;
        if is_of_all {
            channels.clear();
            self.all_at = now + DAY;
        }
        channels.extend(self.findings.iter_mut().flat_map(Findings::begin_round));
        let listed = is_of_all.then(Name::default);
        self.running = Some(Round {
            channels,
            after: Span::ALL.after,
            listed,
            changes: VecDeque::new(),
            changes_listed: self.findings.as_ref().map(|_| Name::default()),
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
        let rest = REST_PER_SPAN * round.spans;
        self.rest_until = now.mono + rest;
        if round.is_of_all {
            self.no_repeat_before = now.mono + DAY.min(REPEAT_PER_SPAN * round.spans);
        }
        if let Some(findings) = &mut self.findings {
            self.rest_until = now.mono + rest.min(REPLICA_REST_MAX);
            if findings.finish_round(now.mono, rest)
                && (round.is_of_all || self.status.is_incomplete)
            {
                self.status.compared_at = Some(now.unix);
                self.status.is_incomplete = false;
            }
        } else if round.is_incomplete {
            self.offers |= round.offers;
            self.repeat(now.mono);
        } else if round.is_of_all {
            (self.status.compared_at, self.status.is_incomplete) = (Some(now.unix), false);
        }
    }

    /// The answer to [`Task::ListAfter`]. It is empty at the end.
    pub(super) fn add_listed(&mut self, names: Vec<Name>) {
        if let Some(round) = &mut self.running {
            if let Some((findings, after)) = self.findings.as_mut().zip(round.listed.as_ref()) {
                findings.keep_listed(after, &names);
            }
            round.listed = names.last().cloned();
            round.channels.extend(names);
        }
    }

    /// The answer to [`Task::ListChangesAfter`]. It is empty at the end.
    pub(super) fn add_changed(&mut self, changed: Changed, now: Instant) {
        let Some((round, findings)) = self.running.as_mut().zip(self.findings.as_mut()) else {
            return;
        };
        if findings.begin_list(changed.list) {
            round.is_of_all = true;
            round.listed = Some(Name::default());
            self.all_at = now + DAY;
        }
        round.changes_listed = changed.channels.last().map(|(channel, _)| channel.clone());
        for (channel, ranges) in changed.channels {
            if ranges.is_empty() || findings.needs_recount(&channel) {
                round.channels.insert(channel);
            } else {
                round.changes.extend(
                    ranges
                        .into_iter()
                        .map(|range| (channel.clone(), Span::of(range))),
                );
            }
        }
    }

    pub(super) fn give_up_changes(&mut self) {
        self.note_incomplete();
        if let Some(round) = &mut self.running {
            round.changes_listed = None;
        }
    }

    /// The channel that is being compared.
    pub(super) fn channel(&self) -> Option<&Name> {
        self.running.as_ref()?.channel()
    }

    /// Whether only the changed ids of that channel are being compared.
    pub(super) fn is_at_change(&self) -> bool {
        self.running
            .as_ref()
            .is_some_and(|round| round.channels.is_empty())
    }

    /// Compares the whole channel instead. Copies of only the changed ids could hide an earlier gap (V10.3).
    pub(super) fn widen_change(&mut self) {
        if let Some(round) = &mut self.running
            && let Some((channel, _)) = round.changes.pop_front()
        {
            round.changes.retain(|(other, _)| *other != channel);
            round.channels.insert(channel);
        }
    }

    /// The current channel is done up to this id.
    pub(super) fn advance(&mut self, last: EntryId) {
        let Some(round) = &mut self.running else {
            return;
        };
        let finished = match (round.channels.first(), round.changes.front_mut()) {
            (Some(_), _) if last < Span::ALL.last => return round.after = last,
            (Some(_), _) => round.channels.pop_first(),
            (None, Some((_, span))) if last < span.last => return span.after = last,
            (None, _) => round.changes.pop_front().map(|(channel, _)| channel),
        };
        round.after = Span::ALL.after;
        if let Some((findings, channel)) = self.findings.as_mut().zip(finished) {
            findings.finish_channel(channel);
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
            if let Some(findings) = &mut self.findings {
                findings.fail(round.channel());
            }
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
        self.findings
            .iter()
            .for_each(|findings| findings.hash(now, state));
    }
}
