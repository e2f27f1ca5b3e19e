//! What has to hold in random histories, judged by what servers have accepted.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::client::Delivery;
use mles_sansio::envelope::{self, Envelope, Enveloped};
use mles_sansio::{Entry, EntryId, Frame, Notice, Record};

use super::random_runs::Run;
use super::users::{CHANNEL, PLAIN, RESENDING_END};

/// How many states the histories have to reach: the calls of [`Run::note`].
pub(super) const STATES: usize = 12;

/// A message: its user, and its number among those of the user.
type Message = (usize, u64);

#[derive(Default)]
pub(super) struct Oracle {
    /// How much of the network's `stored` was looked at.
    observed: usize,
    entries: BTreeMap<EntryId, Entry>,
    /// The SERVERs that have accepted each message.
    acceptors: BTreeMap<Message, BTreeSet<u64>>,
    /// For each host, what it has stored and when, evicted entries included.
    stores: [Vec<(u64, Record)>; 4],
    /// Where a store begins, because its host has forgotten the channel.
    store_starts: [usize; 4],
    pub(super) views: [View; 4],
}

/// What a user has got.
#[derive(Default)]
pub(super) struct View {
    /// The highest number of each SERVER that has arrived, and that was delivered.
    arrived: BTreeMap<u64, u64>,
    delivered: BTreeMap<u64, u64>,
    /// Deliveries in their order.
    pub(super) messages: Vec<(EntryId, Message)>,
    /// Notices that messages may be missing: the time, and the number of earlier deliveries.
    pub(super) gaps: Vec<(u64, usize)>,
    /// Entries that a server lacked when it passed on a later one.
    excused: BTreeSet<EntryId>,
    /// The messages of others that have arrived.
    due: BTreeSet<Message>,
    /// When the first K arrived.
    joined_at: Option<u64>,
}

/// `None` for an announcement.
fn message(frame: &Frame) -> Option<Message> {
    let (user, number) = str::from_utf8(&frame.payload).ok()?.split_once(' ')?;
    user.parse().ok().zip(number.parse().ok())
}

impl Run {
    #[track_caller]
    fn require(&self, holds: bool, rule: &str, subject: impl std::fmt::Debug) {
        assert!(holds, "history {}: {rule}: {subject:?}", self.seed);
    }

    fn history(&self, host: usize) -> impl Iterator<Item = (EntryId, Message)> {
        let entries = self.net.hosts[host].node.history(CHANNEL);
        entries.filter_map(|it| Some((it.id(), message(&it.frame)?)))
    }

    /// Takes note of what the last event has changed on the servers.
    pub(super) fn observe_servers(&mut self) {
        while let Some((host, time, record)) = self.net.stored.get(self.oracle.observed).cloned() {
            self.oracle.observed += 1;
            self.observe_acceptance(host, &record);
            self.oracle.stores[host].push((time, record));
        }
        for (host, notice) in std::mem::take(&mut self.net.notices) {
            let Notice::Joined { conn, .. } = notice else {
                continue;
            };
            let ids = self.history(host).map(|(id, _)| id).collect();
            let mut conns = self.users.iter_mut().filter_map(|user| user.conn.as_mut());
            if let Some(conn) = conns.find(|it| it.server == (host, conn)) {
                conn.available = Some(ids);
            }
        }
        for host in 0..self.net.hosts.len() {
            let stored = self.oracle.stores[host].len();
            if self.net.hosts[host].node.stats().channels == 0 {
                self.note("channel forgotten", self.oracle.store_starts[host] < stored);
                self.oracle.store_starts[host] = stored;
            }
        }
    }

    fn observe_acceptance(&mut self, host: usize, record: &Record) {
        let id = record.id();
        let known = self.oracle.entries.insert(id, record.entry.clone());
        let is_same = known.as_ref().is_none_or(|it| it.frame == record.frame);
        let is_origin = record.origin == self.net.uid(host);
        self.require(is_same && is_origin == known.is_none(), "E1.6", record);
        let Some((user, number)) = message(&record.frame) else {
            return;
        };
        let conns = self.users.iter_mut().filter_map(|user| user.conn.as_mut());
        for conn in conns.filter(|conn| conn.server.0 == host) {
            conn.available.as_mut().map(|ids| ids.insert(id));
        }
        let acceptors = self.oracle.acceptors.entry((user, number)).or_default();
        let is_new = acceptors.insert(id.server);
        if user >= PLAIN {
            return;
        }
        let sent = record.sent.map(|sent| sent.number.get());
        self.require(sent == Some(number), "E3.3, E3.6", record);
        self.require(is_new || !is_origin, "E3.5: accepted twice", record);
        if self.net.hosts.len() == 1 {
            let copies = self.history(0).filter(|(_, it)| *it == (user, number));
            self.require(copies.count() <= 1, "P10: twice in the history", record);
        }
        let conn = self.users[user].conn.as_ref();
        let is_elsewhere = conn.is_some_and(|conn| conn.server.0 != host);
        self.note(
            "accepted on a half-open connection",
            is_origin && is_elsewhere,
        );
    }

    /// What a host restores if it has lost the last microseconds of its store.
    pub(super) fn store_after_crash(&mut self, host: usize, lost: u64) -> Vec<Record> {
        let (store, now) = (&mut self.oracle.stores[host], self.net.time);
        let before = store.len();
        store.retain(|(time, _)| self.has_stores && time + lost <= now);
        let start = &mut self.oracle.store_starts[host];
        *start = store.len().min(*start);
        let records: Vec<_> = store[*start..].iter().map(|it| it.1.clone()).collect();
        let has_lost = store.len() < before;
        self.note("store loses its end", has_lost && !records.is_empty());
        records
    }

    /// Checks a frame on its way to a client.
    pub(super) fn check_frame(&mut self, user: usize, frame: &Frame) {
        let conn = self.users[user].conn.as_mut().unwrap();
        conn.frames += 1;
        let view = &mut self.oracle.views[user];
        let (id, receipt) = match envelope::split(frame) {
            None => return,
            Some(Enveloped::Answer { accepted, .. }) => {
                view.joined_at.get_or_insert(self.net.time);
                let confirms = accepted > self.users[user].client.accepted();
                return self.note("K confirms messages", confirms);
            }
            Some(Enveloped::Receipt {
                envelope, accepted, ..
            }) => (envelope.id, Some(accepted)),
            Some(Enveloped::Entry { envelope, .. }) => (envelope.id, None),
        };
        let last = conn.numbers.insert(id.server, id.number).unwrap_or(0);
        let highest = view.arrived.entry(id.server).or_default();
        let passed = (*highest + 1..id.number).map(|number| EntryId { number, ..id });
        let available = conn.available.as_ref().unwrap();
        // V7.6: the server shows only one of the copies that it has.
        let entries = &self.oracle.entries;
        let has_copy = |id: &EntryId| {
            let text = message(&entries[id].frame);
            let is_copy = |other: &EntryId| {
                other.server != id.server && message(&entries[other].frame) == text
            };
            text.is_some() && entries.keys().any(is_copy)
        };
        let (mut skipped, lacked): (Vec<_>, Vec<_>) = passed.partition(|it| available.contains(it));
        skipped.retain(|id| !has_copy(id));
        view.excused.extend(lacked);
        let is_new = id.number > *highest;
        *highest = id.number.max(*highest);
        let it = message(&self.oracle.entries[&id].frame);
        let own = it.filter(|it| it.0 == user).map(|it| it.1);
        let is_repeated = it.is_some_and(|it| is_new && own.is_none() && !view.due.insert(it));
        let is_late = it.is_some_and(|(user, number)| view.due.contains(&(user, number + 1)));
        let is_numbered = it.is_some_and(|it| it.0 < PLAIN);
        self.require(user != PLAIN, "an envelope without a token", frame);
        self.require(id.number > last, "E1.7", (user, frame));
        self.require(skipped.is_empty(), "P9: skipped", (user, skipped));
        self.require(receipt == own, "E3.1, E3.4", (user, frame));
        self.note("entry arrives twice", !is_new);
        self.note("message arrives under two ids", is_numbered && is_repeated);
        self.note(
            "message arrives late",
            is_numbered && is_new && is_late && !is_repeated,
        );
    }

    pub(super) fn check_delivery(
        &mut self,
        user: usize,
        delivery: &Delivery,
        envelope: Option<Envelope>,
    ) {
        self.require(envelope.is_none() == (user == PLAIN), "E1.3", delivery);
        let Some(Envelope { uid, id, .. }) = envelope else {
            return;
        };
        let it = message(&delivery.frame);
        let author = it
            .map(|it| it.0.to_string().into())
            .or(delivery.joined.clone());
        let is_true = self.oracle.entries[&id].frame == delivery.frame;
        self.require(is_true && author == Some(uid), "E1.4", delivery);
        let view = &mut self.oracle.views[user];
        let last = view.delivered.insert(id.server, id.number).unwrap_or(0);
        let mut earlier = view.messages.iter();
        let is_repeated = earlier.any(|(_, old)| Some(*old) == it && old.0 < PLAIN);
        view.messages.extend(it.map(|it| (id, it)));
        self.require(
            id.number > last && !is_repeated,
            "P9: once",
            (user, delivery),
        );
    }

    pub(super) fn check_end(&mut self) {
        let is_single = self.net.hosts.len() == 1;
        let stored = self.oracle.stores[0].iter();
        let stored: BTreeSet<_> = stored.filter_map(|it| message(&it.1.frame)).collect();
        for user in 0..PLAIN {
            let (view, state) = (&self.oracle.views[user], &self.users[user]);
            let has: BTreeSet<Message> = view.messages.iter().map(|it| it.1).collect();
            let replay = self.history(state.conn.as_ref().unwrap().server.0);
            let replay = replay.filter(|(id, it)| it.0 != user && !view.excused.contains(id));
            for it in replay.map(|(_, it)| it).chain(view.due.iter().copied()) {
                self.require(has.contains(&it), "P9: missing", (user, it));
            }
            let is_safe = is_single && self.has_stores && user < RESENDING_END;
            for it in (1..=state.said).map(|number| (user, number)) {
                self.require(
                    self.oracle.acceptors.contains_key(&it),
                    "never accepted",
                    it,
                );
                let may_be_lost = !is_safe || it.1 <= state.closed_after;
                self.require(may_be_lost || stored.contains(&it), "P10: lost", it);
            }
            if is_single {
                self.check_gaps(user, &has);
            }
        }
        for visitor in &self.visitors {
            let mut numbers = BTreeMap::new();
            for frame in &self.net.clients[*visitor].received {
                if let Some(
                    Enveloped::Receipt { envelope, .. } | Enveloped::Entry { envelope, .. },
                ) = envelope::split(frame)
                {
                    let last = numbers.insert(envelope.id.server, envelope.id.number);
                    self.require(last < Some(envelope.id.number), "E1.7", frame);
                }
            }
        }
        let mut acceptors = self.oracle.acceptors.iter();
        let is_resent = acceptors.any(|(it, servers)| it.0 < RESENDING_END && servers.len() > 1);
        self.note(
            "resent after a crash",
            is_single && self.has_stores && is_resent,
        );
    }

    /// E2.2: a notice follows each message that was missed, and precedes all later ones.
    fn check_gaps(&mut self, user: usize, has: &BTreeSet<Message>) {
        let view = &self.oracle.views[user];
        let (mut next_delivery, mut has_missed) = (usize::MAX, false);
        for (time, record) in self.oracle.stores[0].iter().rev() {
            if let Some(at) = view.messages.iter().position(|it| it.0 == record.id()) {
                next_delivery = next_delivery.min(at);
            } else if message(&record.frame).is_some_and(|it| it.0 != user && !has.contains(&it))
                && view.joined_at.is_some_and(|joined| joined < *time)
            {
                let is_told = view
                    .gaps
                    .iter()
                    .any(|gap| gap.0 >= *time && gap.1 <= next_delivery);
                self.require(is_told, "E2.2: no notice", (user, record));
                has_missed = true;
            }
        }
        self.note("messages missed", has_missed);
    }
}
