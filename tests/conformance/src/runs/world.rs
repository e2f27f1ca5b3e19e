//! What the generator knows about the clients of a correct server.
//!
//! It needs this knowledge to choose events that have an effect, and to avoid events whose result
//! the specification leaves open. It computes no expected actions. Times are in milliseconds.

use std::collections::{BTreeMap, VecDeque};

const HEADER_TIMEOUT: u64 = 10_000; // H3.1
const PROBE_TIMEOUT: u64 = 5_000; // J1.3
const PING_INTERVAL: u64 = 24_000; // K1.1
pub(super) const HISTORY_WAIT: u64 = 2_000; // W1.1
pub(super) const DAY: u64 = 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, Default)]
pub(super) struct World {
    pub(super) now: u64,
    /// The limit of M3.3.
    pub(super) limit: usize,
    /// Whether the port is expected to follow J2.9.
    pub(super) leaves_out_announcements: bool,
    /// The open connections of clients, by name.
    pub(super) clients: BTreeMap<String, Client>,
    pub(super) channels: BTreeMap<String, Channel>,
    /// When timers of peering may fire.
    pub(super) other_timers: Vec<u64>,
    /// Correct servers could disagree about the events so far.
    pub(super) is_ambiguous: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Client {
    pub(super) state: State,
    /// When the state began, or when a member was last heard.
    since: u64,
    pub(super) answers: bool,
    pub(super) uid: String,
    pub(super) channel: String,
    /// The messages that it has sent while it waits for the incumbent.
    pub(super) unread: usize,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum State {
    New,
    Waiting { is_incumbent_alive: bool },
    Member { joined: u64 },
    Lagging,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Channel {
    /// The messages and announcements of local clients so far.
    pub(super) accepted: u64,
    /// The senders of the messages in the history, oldest first.
    senders: VecDeque<String>,
    /// For each announced uid, the number of later messages.
    announced: BTreeMap<String, usize>,
    last_activity: u64,
}

impl Client {
    pub(super) fn is_member(&self) -> bool {
        matches!(self.state, State::Member { .. } | State::Lagging)
    }

    pub(super) fn is_waiting(&self) -> bool {
        matches!(self.state, State::Waiting { .. })
    }

    /// Its first timer that fires at or after `time`.
    fn timer(&self, time: u64) -> u64 {
        match self.state {
            State::New => self.since + HEADER_TIMEOUT,
            State::Waiting { .. } => self.since + PROBE_TIMEOUT,
            State::Member { .. } | State::Lagging => {
                let intervals = time.saturating_sub(self.since).div_ceil(PING_INTERVAL);
                self.since + PING_INTERVAL * intervals.max(1)
            }
        }
    }
}

impl World {
    pub(super) fn open(&mut self, name: &str, answers: bool) {
        let client = Client {
            state: State::New,
            since: self.now,
            answers,
            uid: String::new(),
            channel: String::new(),
            unread: 0,
        };
        self.clients.insert(name.to_owned(), client);
    }

    /// A new connection has sent a valid header.
    pub(super) fn claim(&mut self, name: &str, uid: &str, channel: &str) {
        let now = self.now;
        self.update(name, |it| {
            (it.uid, it.channel) = (uid.into(), channel.into())
        });
        let Some(incumbent) = self.rival(name, Client::is_member) else {
            return self.join(name);
        };
        if self.rival(name, Client::is_waiting).is_some() {
            return self.end(name); // J1.7
        }
        let is_incumbent_alive = false;
        self.update(name, |it| {
            (it.state, it.since) = (State::Waiting { is_incumbent_alive }, now)
        });
        if self.clients[&incumbent].answers {
            self.hear(&incumbent, true);
        }
    }

    pub(super) fn hear(&mut self, name: &str, is_pong: bool) {
        let now = self.now;
        if !self.clients.get(name).is_some_and(Client::is_member) {
            return;
        }
        self.update(name, |it| it.since = now);
        if let Some(newcomer) = self.rival(name, Client::is_waiting) {
            let is_incumbent_alive = true;
            match is_pong {
                true => self.end(&newcomer), // J1.3
                false => self.update(&newcomer, |it| {
                    it.state = State::Waiting { is_incumbent_alive }
                }),
            }
        }
    }

    /// A member or a waiting newcomer has sent a message.
    pub(super) fn say(&mut self, name: &str, is_announcement: bool) {
        self.hear(name, false);
        match self.clients[name].is_member() {
            true => self.accept(name, is_announcement),
            false => self.update(name, |it| it.unread += 1),
        }
    }

    pub(super) fn end(&mut self, name: &str) {
        let is_member = self.clients.get(name).is_some_and(Client::is_member);
        let newcomer = self.rival(name, Client::is_waiting).filter(|_| is_member);
        self.clients.remove(name);
        if let Some(newcomer) = newcomer {
            self.join(&newcomer); // J1.6
        }
    }

    pub(super) fn update(&mut self, name: &str, change: impl FnOnce(&mut Client)) {
        self.clients.get_mut(name).map(change);
    }

    /// When the next timer of a client fires.
    pub(super) fn next_timer(&self) -> Option<u64> {
        self.clients.values().map(|it| it.timer(self.now + 1)).min()
    }

    pub(super) fn pass(&mut self, millis: u64) {
        let until = self.now + millis;
        while let Some(now) = self.next_timer().filter(|at| *at <= until) {
            self.now = now;
            let due = self.clients.iter().filter(|(_, it)| it.timer(now) == now);
            let due = Vec::from_iter(due.map(|(name, _)| name.clone()));
            let before = self.accepted();
            due.iter().for_each(|name| self.fire(name));
            // The order of simultaneous timers shows only if one of them causes a join.
            let is_tie = due.len() > 1 || self.other_timers.contains(&now);
            self.is_ambiguous |= is_tie && self.accepted() > before;
        }
        self.now = until;
        self.other_timers.retain(|at| *at > until);
    }

    fn fire(&mut self, name: &str) {
        let Some(client) = self.clients.get(name) else {
            return;
        };
        match client.state {
            State::New
            | State::Waiting {
                is_incumbent_alive: true,
            } => self.end(name),
            State::Waiting { .. } => {
                if let Some(incumbent) = self.rival(name, Client::is_member) {
                    self.end(&incumbent); // J1.5
                }
            }
            State::Member { .. } | State::Lagging => {
                if client.answers {
                    self.hear(name, true);
                } else if self.now - client.since == 4 * PING_INTERVAL {
                    self.end(name); // K1.2
                }
            }
        }
    }

    fn accepted(&self) -> u64 {
        self.channels.values().map(|it| it.accepted).sum()
    }

    /// Another connection with the same uid and channel.
    fn rival(&self, name: &str, is_meant: fn(&Client) -> bool) -> Option<String> {
        let own = self.clients.get(name)?;
        let is_rival = |it: &Client| it.uid == own.uid && it.channel == own.channel && is_meant(it);
        let mut others = self.clients.iter().filter(|(other, _)| *other != name);
        others
            .find(|(_, it)| is_rival(it))
            .map(|(other, _)| other.clone())
    }

    fn join(&mut self, name: &str) {
        let now = self.now;
        self.update(name, |it| {
            (it.state, it.since) = (State::Member { joined: now }, now)
        });
        self.other_timers.push(now + HISTORY_WAIT);
        let client = self.clients[name].clone();
        let channel = self.channels.entry(client.channel.clone()).or_default();
        // L1.3 allows a delay, and the wall clock may have been set.
        let idle = now - channel.last_activity;
        self.is_ambiguous |= idle.abs_diff(30 * DAY) < DAY / 2;
        if idle > 30 * DAY {
            channel.senders.clear();
            channel.announced.clear();
        }
        self.is_ambiguous |= !self.leaves_out_announcements && self.may_leave_out(&client.channel);
        self.accept(name, true);
        (0..client.unread).for_each(|_| self.accept(name, false));
        self.update(name, |it| it.unread = 0);
    }

    /// Whether J2.9 could apply to a replay of this channel.
    fn may_leave_out(&self, name: &str) -> bool {
        let channel = &self.channels[name];
        let is_present = |uid: &String| {
            let mut members = self.clients.values().filter(|it| it.is_member());
            channel.senders.contains(uid) || members.any(|it| it.uid == *uid && it.channel == name)
        };
        let mut announced = channel.announced.iter();
        self.limit > 0 && announced.any(|(uid, later)| 2 * later >= self.limit && !is_present(uid))
    }

    fn accept(&mut self, name: &str, is_announcement: bool) {
        let client = &self.clients[name];
        let channel = self.channels.entry(client.channel.clone()).or_default();
        channel.accepted += 1;
        channel.last_activity = self.now;
        if is_announcement {
            channel.announced.insert(client.uid.clone(), 0);
            return;
        }
        channel.announced.values_mut().for_each(|later| *later += 1);
        channel.senders.push_back(client.uid.clone());
        if channel.senders.len() > self.limit {
            channel.senders.pop_front();
        }
    }
}
