//! Random histories of up to four servers and their clients. Servers part, merge, crash, evict and
//! forget, and their clocks jump. Clients lose connections anywhere, lag and change servers.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::{Event, Frame, Seed};

use super::checks::{Oracle, STATES};
use super::users::{CHANNEL, User};
use crate::backbone::LIMITS;
use crate::common::open_peering;
use crate::engine::Limits;
use crate::net::{Net, Party, backbone};
use crate::search;

/// In microseconds.
pub(super) const SECOND: u64 = 1_000_000;

/// P9, P10
#[test]
fn clients_get_each_entry_once_and_send_each_message_once() {
    let counts = RefCell::new(BTreeMap::<_, u32>::new());
    search::lives((200, 10_000), |seed| {
        let mut run = Run::new(seed);
        for _ in 0..40 {
            run.disturb();
            let span = run.pick(&[0, 0, 0, 1, 3, 10, 30]) * SECOND / 10;
            let steps = run.pick(&[3, 10, 1000]);
            run.run(span, steps);
        }
        run.calm_down();
        run.check_end();
        for state in run.reached {
            *counts.borrow_mut().entry(state).or_default() += 1;
        }
    });
    println!("histories that reach each state: {:#?}", counts.borrow());
    assert_eq!(counts.borrow().len(), STATES);
}

pub(super) struct Run {
    pub(super) seed: u64,
    draws: u64,
    pub(super) net: Net,
    peers: Vec<Vec<usize>>,
    pub(super) has_stores: bool,
    pub(super) users: Vec<User>,
    /// Clients of the network with a token alone, which send right after the header.
    pub(super) visitors: Vec<usize>,
    /// Until when directions of connections deliver nothing.
    pub(super) stalled: BTreeMap<(usize, usize), u64>,
    /// A bit for each host: its side of a partition. The database is on side 0.
    sides: usize,
    pub(super) is_calm: bool,
    pub(super) oracle: Oracle,
    pub(super) reached: BTreeSet<&'static str>,
}

impl Run {
    fn new(seed: u64) -> Self {
        let mut run = Self {
            seed,
            draws: 0,
            net: Net::default(),
            peers: Vec::new(),
            has_stores: false,
            users: Vec::new(),
            visitors: Vec::new(),
            stalled: BTreeMap::new(),
            sides: 0,
            is_calm: false,
            oracle: Oracle::default(),
            reached: BTreeSet::new(),
        };
        let (hosts, has_database) = (run.pick(&[1, 1, 2, 3, 4]), run.draw(3) == 0);
        let mut config = open_peering();
        config.store_history = true;
        config.history_limit = run.pick(&[2, 5, 12, 200]);
        config.peering.backoff_max = Duration::from_secs(2);
        if run.draw(3) == 0 {
            config.history_expiry = Duration::from_secs(3);
            config.peering.linger = Duration::from_secs(1);
        }
        let entries = config.history_limit;
        let database = run.net.add_engine(Limits { entries, ..LIMITS });
        for host in 0..hosts {
            let seed = run.new_seed();
            run.net.add(config.clone(), &seed, 0);
            run.peers.push(match has_database && hosts > 1 {
                true => vec![database],
                false => (0..host).collect(),
            });
            run.net.peers(host, &run.peers[host]);
        }
        run.has_stores = run.draw(3) > 0;
        run.users = (0..4).map(|it| User::new(it, &run.new_seed())).collect();
        run
    }

    /// A random number below `end`.
    pub(super) fn draw(&mut self, end: usize) -> usize {
        self.draws += 1;
        Seed([0; 32]).block("run", self.seed << 32 | self.draws) as usize % end
    }

    pub(super) fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.draw(values.len())]
    }

    fn new_seed(&mut self) -> Seed {
        Seed([(); 32].map(|()| self.draw(256) as u8))
    }

    pub(super) fn note(&mut self, state: &'static str, is_reached: bool) {
        self.reached.extend(is_reached.then_some(state));
    }

    fn disturb(&mut self) {
        let (host, user) = (self.draw(self.peers.len()), self.draw(self.users.len()));
        let wires: Vec<usize> = self.net.wires.keys().copied().collect();
        match self.draw(32) {
            0..=13 => (0..=self.draw(4)).for_each(|_| self.say(user)),
            14 => self.visit(host),
            15..=18 => self.lose_connection(user),
            19 => self.overrun(user),
            20..=23 if !wires.is_empty() => {
                let direction = (self.pick(&wires), self.draw(2));
                let until = self.net.time + self.pick(&[1, 3, 8]) * SECOND;
                self.stalled.insert(direction, until);
            }
            24 | 25 => {
                self.sides = self.draw(2) * self.draw(16);
                let sides = self.sides;
                self.net.partition(|a, b| reaches(sides, a, b));
            }
            26 | 27 => self.restart(host),
            28 | 29 => {
                let seconds = self.pick(&[0, 0, 0, 5, -5, -1800, 18_000, -18_000]);
                self.net.set_clock(host, seconds * SECOND as i64);
            }
            30 => self.leave_channel_empty(),
            31 if self.draw(2) == 0 => self.net.replicate(),
            31 => self.net.fail_over(false),
            _ => {}
        }
    }

    fn visit(&mut self, host: usize) {
        let uid = (self.users.len() + self.visitors.len()).to_string();
        let header = format!(r#"{{"uid":"{uid}","channel":"{CHANNEL}","entries":"t"}}"#);
        let visitor = self.net.join_with(host, &uid, CHANNEL, Frame::text(header));
        (1..=3).for_each(|number| self.net.say(visitor, &format!("{uid} {number}")));
        self.visitors.push(visitor);
    }

    /// A crash or a shutdown. A crash loses the last seconds of the store.
    fn restart(&mut self, host: usize) {
        let lost_seconds = self.pick(&[0, 1, 9]);
        if lost_seconds == 0 {
            self.net.event(host, Event::Shutdown);
            for user in 0..self.users.len() {
                self.read_all(user, host);
            }
        }
        let store = self.store_after_crash(host, lost_seconds * SECOND);
        let seed = self.new_seed();
        self.net.restart(host, &seed, &self.peers[host]);
        for record in store {
            self.net.restore(host, &CHANNEL.into(), record);
        }
    }

    /// All users stay away for so long that servers may forget the channel.
    fn leave_channel_empty(&mut self) {
        self.visitors.iter().for_each(|it| self.net.part(*it));
        for user in 0..self.users.len() {
            self.users[user].away_until = self.net.time + 6 * SECOND;
            if let Some(conn) = &self.users[user].conn {
                self.net.part(conn.client);
            }
        }
        self.run(6 * SECOND, usize::MAX);
    }

    /// Ends all faults. Each user sends a last message and gets all that its server has.
    fn calm_down(&mut self) {
        (self.is_calm, self.sides) = (true, 0);
        self.stalled.clear();
        (0..self.users.len()).for_each(|user| self.say(user));
        for _ in 0..100 {
            self.run(2 * SECOND, usize::MAX);
            if self.users.iter().all(User::is_settled) {
                return;
            }
        }
        panic!("history {}: the clients do not settle", self.seed);
    }

    /// Runs events in random order for a time span in microseconds, or for a number of steps.
    pub(super) fn run(&mut self, span: u64, steps: usize) {
        let until = self.net.time + span;
        for _ in 0..steps {
            if self.step() {
                self.observe_servers();
            } else if self.net.time < until {
                let timers = self.users.iter().filter_map(User::next_timeout);
                let next = timers.chain(self.stalled.values().copied());
                let left = next.fold(until, u64::min) - self.net.time;
                self.net.advance(Duration::from_micros(left));
            } else {
                return;
            }
        }
    }

    /// Runs one of the events that are possible now. Returns whether there was one.
    fn step(&mut self) -> bool {
        let time = self.net.time;
        self.stalled.retain(|_, until| *until > time);
        let mut pipes = self.net.deliverable();
        pipes.retain(|pipe| !self.stalled.contains_key(pipe));
        let (dials, requests, hosts) = (self.net.dials(), self.net.engine_steps(), self.net.due());
        let is_due = |user: &usize| {
            self.users[*user]
                .next_timeout()
                .is_some_and(|at| at <= time)
        };
        let users: Vec<usize> = (0..self.users.len()).filter(is_due).collect();
        let counts = [
            pipes.len(),
            dials.len(),
            requests.len(),
            hosts.len(),
            users.len(),
        ];
        let kinds: Vec<usize> = (0..counts.len()).filter(|it| counts[*it] > 0).collect();
        if kinds.is_empty() {
            return false;
        }
        let kind = self.pick(&kinds);
        let at = self.draw(counts[kind]);
        match kind {
            0 => match (pipes[at], self.net.wires[&pipes[at].0][pipes[at].1].to) {
                ((wire, _), Party::Client(client)) => self.deliver_to_client(client, wire),
                ((wire, side), _) => self.net.deliver(wire, side),
            },
            1 => {
                let (host, peer) = dials[at];
                self.net
                    .connect(host, peer, reaches(self.sides, host, peer.0 as usize));
            }
            2 => self.net.engine_step(requests[at]),
            3 => self.net.event(hosts[at], Event::Timeout),
            _ => self.wake(users[at]),
        }
        true
    }
}

fn reaches(sides: usize, one: usize, other: usize) -> bool {
    let side = |host| host < backbone::FIRST && sides >> host & 1 == 1;
    side(one) == side(other)
}
