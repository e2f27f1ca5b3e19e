//! A model of one server, written from the clauses of `spec/client.md` with naive data structures:
//! it searches everything linearly, and recomputes whatever it can.
//!
//! The specification does not say which of two replays that began at the same time is ended first
//! (L3.9). The model takes that choice from the node and checks it. Of two channels with equal bulk
//! (M3.7), it chooses the younger one. Its channels belong to no name group.

pub(crate) mod clients;
mod history;
pub(crate) mod sim;

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::{Config, Frame, Kind};

use crate::common::announcement;
use history::{channel_cost, lose};

/// Microseconds.
pub(crate) type Micros = u64;

const SECOND: Micros = 1_000_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Model {
    /// Those whose announcement a replay has left out (J2.9).
    left_out: BTreeSet<Pair>,
    config: Config,
    pub(crate) mono: Micros,
    pub(crate) unix: Micros,
    pub(crate) sessions: BTreeMap<u64, State>,
    pub(crate) channels: BTreeMap<String, Channel>,
    /// Every entry ever stored, by number.
    entries: Vec<Entry>,
    /// The frames that each session has to receive, unless it lags.
    pub(crate) streams: BTreeMap<u64, Vec<Frame>>,
    pub(crate) closed: BTreeMap<u64, u16>,
    pub(crate) pings: BTreeMap<u64, u32>,
    stopping: bool,
    born: u64,
    /// Sessions that joined with the current event.
    pub(crate) begun: BTreeSet<u64>,
    /// The last time stamp on a deleted channel.
    floor: Micros,
    /// Both clocks at the last event.
    seen: Option<(Micros, Micros)>,
    /// Nothing has to expire before that.
    held_until: Micros,
}

#[derive(Clone, Debug)]
pub(crate) enum State {
    AwaitHeader {
        since: Micros,
    },
    AwaitIncumbent {
        pair: Pair,
        since: Micros,
        alive: bool,
    },
    Member {
        pair: Pair,
        heard: Micros,
        pings: u64,
        lagging: bool,
        replay: Option<Replay>,
    },
}

#[derive(Clone, Debug)]
pub(crate) struct Replay {
    since: Micros,
    /// The numbers of the entries in the history when it began.
    held: Vec<usize>,
    /// How many of them it has.
    frames: usize,
}

pub(crate) type Pair = (String, String);

#[derive(Clone, Debug, Default)]
pub(crate) struct Channel {
    /// The numbers of its entries.
    history: Vec<usize>,
    /// The latest time stamp, and the latest that the node assigned.
    last: Micros,
    assigned: Micros,
    /// Whether it has had entries of an earlier run.
    is_restored: bool,
    /// The value of the model's `floor` when the channel was created.
    floor: Micros,
    born: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Entry {
    pub(crate) ts: Micros,
    pub(crate) uid: String,
    pub(crate) frame: Frame,
    announces: bool,
}

impl Entry {
    fn cost(&self) -> u64 {
        (self.frame.payload.len() + self.uid.len()) as u64 + 64 // M3.5
    }
}

fn canonical((uid, channel): &Pair) -> Frame {
    Frame::text(announcement(uid, channel))
}

impl Model {
    pub(crate) fn new(config: Config, unix: Micros) -> Self {
        Self {
            config,
            unix,
            ..Self::default()
        }
    }

    pub(crate) fn open(&mut self, conn: u64) {
        if self.stopping {
            self.closed.insert(conn, 1012); // X1.8
        } else {
            let since = self.mono;
            self.sessions.insert(conn, State::AwaitHeader { since });
        }
    }

    /// A first frame: a valid header, or the close code that it causes.
    pub(crate) fn header(&mut self, conn: u64, header: Result<Pair, u16>) {
        let pair = match header {
            Ok(pair) => pair,
            Err(code) => return self.close(conn, code), // H1.12, A2.5, H4.3
        };
        let Some(incumbent) = self.member(&pair) else {
            return self.join(conn, pair);
        };
        if self.newcomer(&pair).is_some() {
            return self.close(conn, 4002); // J1.7
        }
        *self.pings.entry(incumbent).or_default() += 1; // J1.2
        let (since, alive) = (self.mono, false);
        let state = State::AwaitIncumbent { pair, since, alive };
        self.sessions.insert(conn, state);
    }

    pub(crate) fn message(&mut self, conn: u64, frame: Frame) {
        self.heard(conn, false);
        if let Some(State::Member { pair, .. }) = self.sessions.get(&conn) {
            let pair = pair.clone();
            self.accept(conn, &pair, frame); // M1.1, L2.1
        }
    }

    /// Q3.2, Q3.3
    pub(crate) fn publish(&mut self, pair: &Pair, is_named: bool, frame: Frame) {
        let is_known = self.is_announced(pair) || self.members().values().any(|it| it == pair);
        let announcement = (is_named && !is_known).then(|| canonical(pair));
        for frame in announcement.into_iter().chain([frame]) {
            self.channel(&pair.1);
            self.accept(u64::MAX, pair, frame);
            self.forget_empty();
        }
    }

    pub(crate) fn heard(&mut self, conn: u64, pong: bool) {
        let now = self.mono;
        let Some(State::Member {
            pair, heard, pings, ..
        }) = self.sessions.get_mut(&conn)
        else {
            return; // H3.2
        };
        (*heard, *pings) = (now, 0); // K1.3
        let pair = pair.clone();
        let Some(newcomer) = self.newcomer(&pair) else {
            return;
        };
        if pong {
            self.close(newcomer, 4002); // J1.3
        } else if let Some(State::AwaitIncumbent { alive, .. }) = self.sessions.get_mut(&newcomer) {
            *alive = true; // J1.4
        }
    }

    /// The server closes a session, or answers its close frame.
    pub(crate) fn close(&mut self, conn: u64, code: u16) {
        if self.sessions.contains_key(&conn) {
            self.closed.insert(conn, code);
            self.gone(conn);
        }
    }

    /// A session ended (L1.1, X1.15).
    pub(crate) fn gone(&mut self, conn: u64) {
        let Some(State::Member { pair, .. }) = self.sessions.remove(&conn) else {
            return; // J1.10
        };
        self.forget_empty();
        if let Some(newcomer) = self.newcomer(&pair) {
            self.sessions.remove(&newcomer);
            if self.stopping {
                self.closed.insert(newcomer, 1012);
            } else {
                self.join(newcomer, pair); // J1.6
            }
        }
    }

    pub(crate) fn lag(&mut self, conn: u64) {
        if let Some(State::Member {
            lagging, replay, ..
        }) = self.sessions.get_mut(&conn)
        {
            (*lagging, *replay) = (true, None); // L2.4, L3.4
        }
    }

    pub(crate) fn replayed(&mut self, conn: u64) {
        if let Some(State::Member { replay, .. }) = self.sessions.get_mut(&conn) {
            *replay = None;
        }
    }

    pub(crate) fn drained(&mut self, conn: u64) {
        if let Some(State::Member { lagging: true, .. }) = self.sessions.get(&conn) {
            self.close(conn, 4008); // L2.5
        }
    }

    pub(crate) fn shutdown(&mut self) {
        self.stopping = true;
        let all: Vec<u64> = self.sessions.keys().copied().collect();
        all.into_iter().for_each(|conn| self.close(conn, 1012)); // X1.8
    }

    /// The next timer: when, of which kind, and for which connection.
    pub(crate) fn due(&self) -> Option<(Micros, u8, u64)> {
        let dues = self.sessions.iter().flat_map(|(&conn, state)| match state {
            State::AwaitHeader { since } => vec![(since + 10 * SECOND, 0, conn)], // H3.1
            State::AwaitIncumbent { since, .. } => vec![(since + 5 * SECOND, 1, conn)], // J1.4, J1.5
            State::Member {
                heard,
                pings,
                replay,
                ..
            } => {
                let silence = (heard + 24 * SECOND * (pings + 1), 2, conn); // K1.1
                let slow = replay.as_ref().map(|it| (it.since + 60 * SECOND, 3, conn)); // L3.7
                [Some(silence), slow].into_iter().flatten().collect()
            }
        });
        dues.min()
    }

    /// Handles everything that is due.
    pub(crate) fn tick(&mut self) {
        while let Some((_, kind, conn)) = self.due().filter(|(at, ..)| *at <= self.mono) {
            match (kind, self.sessions.get_mut(&conn)) {
                (0, _) => self.close(conn, 4003),
                (1, Some(State::AwaitIncumbent { alive: true, .. })) => self.close(conn, 4002),
                (1, Some(State::AwaitIncumbent { pair, .. })) => {
                    let pair = pair.clone();
                    let incumbent = self.member(&pair).expect("an incumbent");
                    self.close(incumbent, 4005);
                }
                (2, Some(State::Member { pings: 3, .. })) => self.close(conn, 4005), // K1.2
                (2, Some(State::Member { pings, .. })) => {
                    *pings += 1;
                    *self.pings.entry(conn).or_default() += 1;
                }
                (3, _) => self.lag(conn),
                _ => panic!("nothing of the kind is due"),
            }
        }
    }

    fn join(&mut self, conn: u64, pair: Pair) {
        let held = self.channel(&pair.1).history.clone();
        let since = self.mono;
        let frames = self.replayed_entries(&held, &pair); // J2.1
        let replay = Replay {
            since,
            held,
            frames: frames.len(),
        };
        self.streams.insert(conn, frames);
        let state = State::Member {
            pair: pair.clone(),
            heard: self.mono,
            pings: 0,
            lagging: false,
            replay: (replay.frames > 0).then_some(replay),
        };
        self.sessions.insert(conn, state);
        self.begun.insert(conn);
        self.accept(conn, &pair, canonical(&pair)); // J3.3, J3.5
    }

    fn channel(&mut self, name: &str) -> &mut Channel {
        self.born += 1;
        let fresh = Channel {
            floor: self.floor,
            born: self.born,
            ..Channel::default()
        };
        self.channels.entry(name.to_owned()).or_insert(fresh)
    }

    /// An entry of an earlier run. Members do not get it.
    pub(crate) fn restore(&mut self, pair: &Pair, ts: Micros, frame: Frame) {
        if !self.is_announced(pair) {
            self.left_out.remove(pair);
        }
        let channel = self.channel(&pair.1);
        channel.last = ts.max(channel.last);
        channel.is_restored = true;
        self.store(pair, ts, frame);
        self.forget_empty();
    }

    /// The frames of a history for this joiner.
    fn replayed_entries(&mut self, history: &[usize], joiner: &Pair) -> Vec<Frame> {
        let entries: Vec<&Entry> = history.iter().map(|&n| &self.entries[n]).collect();
        let members = self.members();
        let is_known = |uid: &String| {
            *uid == joiner.0
                || members
                    .values()
                    .any(|it| *it == (uid.clone(), joiner.1.clone()))
                || entries.iter().any(|it| !it.announces && it.uid == *uid)
        };
        let is_left_out = |at: usize| {
            let later = entries[at..].iter().filter(|it| !it.announces).count();
            let outlived = 2 * later >= self.config.history_limit;
            entries[at].announces && outlived && !is_known(&entries[at].uid) // J2.9
        };
        let (left_out, replayed): (Vec<_>, Vec<_>) =
            (0..entries.len()).partition(|&at| is_left_out(at));
        let pair = |at: usize| (entries[at].uid.clone(), joiner.1.clone());
        self.left_out.extend(left_out.into_iter().map(pair));
        replayed
            .into_iter()
            .map(|at| entries[at].frame.clone())
            .collect()
    }

    /// Whether the history has an announcement of this uid.
    fn is_announced(&self, pair: &Pair) -> bool {
        let history = self.history(&pair.1);
        history.iter().any(|it| it.announces && it.uid == pair.0)
    }

    fn accept(&mut self, from: u64, pair: &Pair, frame: Frame) {
        let is_unknown = self.left_out.remove(pair) && self.is_announced(pair);
        let announcement = Some(canonical(pair)).filter(|it| is_unknown && *it != frame);
        for (conn, state) in &self.sessions {
            if let State::Member {
                pair: (_, channel),
                lagging: false,
                ..
            } = state
                && *channel == pair.1
                && *conn != from
            {
                let stream = self.streams.get_mut(conn).expect("a member's stream");
                stream.extend(announcement.clone()); // J3.10
                stream.push(frame.clone()); // J2.3, M1.2
            }
        }
        let channel = self.channels.get_mut(&pair.1).expect("a member's channel");
        if channel.floor > self.unix + 3_600 * SECOND {
            channel.floor = 0; // The latest time stamp is one that the node assigned now (S2.3).
        }
        let floor = channel.floor + 1;
        channel.last = self.unix.max(channel.last + 1).max(floor); // M3.1
        channel.assigned = channel.last;
        let ts = channel.last;
        self.store(pair, ts, frame);
    }

    fn store(&mut self, pair: &Pair, ts: Micros, frame: Frame) {
        let total = self.config.history_bytes;
        let own = channel_cost(&pair.1);
        let channel = self.channels.get_mut(&pair.1).expect("a channel");
        let entry = Entry {
            ts,
            uid: pair.0.clone(),
            announces: frame.kind == Kind::Text && frame == canonical(pair), // J3.8
            frame,
        };
        let bound = self.config.history_channel_bytes;
        let limit = self.config.history_limit;
        if limit == 0 || entry.cost() > bound || entry.cost() + own > total {
            return; // M3.4, M3.8
        }
        let entries = &mut self.entries;
        if entry.announces {
            let same = |n: usize| entries[n].announces && entries[n].uid == entry.uid;
            let is_later = |n: usize| same(n) && entries[n].ts >= ts;
            if channel.history.iter().any(|&n| is_later(n)) {
                return; // J3.6
            }
            channel.history.retain(|&n| !same(n)); // J3.6
        }
        let announces = entry.announces;
        let at = channel.history.partition_point(|&n| entries[n].ts < ts);
        channel.history.insert(at, entries.len());
        entries.push(entry);
        let alike = |n: &&usize| entries[**n].announces == announces;
        if channel.history.iter().filter(alike).count() > limit {
            let first = channel.history.iter().position(|n| alike(&n));
            channel.history.remove(first.expect("one of many")); // M3.3, J3.7
        }
        while channel
            .history
            .iter()
            .map(|&n| entries[n].cost())
            .sum::<u64>()
            > bound
        {
            lose(&mut channel.history, entries, &self.config); // M3.6
        }
    }

    pub(crate) fn members(&self) -> BTreeMap<u64, Pair> {
        let members = self
            .sessions
            .iter()
            .filter_map(|(&conn, state)| match state {
                State::Member { pair, .. } => Some((conn, pair.clone())),
                State::AwaitHeader { .. } | State::AwaitIncumbent { .. } => None,
            });
        members.collect()
    }

    pub(crate) fn is_lagging(&self, conn: u64) -> bool {
        matches!(
            self.sessions.get(&conn),
            Some(State::Member { lagging: true, .. })
        )
    }

    fn member(&self, pair: &Pair) -> Option<u64> {
        let found = self.members().into_iter().find(|(_, p)| p == pair);
        found.map(|(conn, _)| conn)
    }

    fn newcomer(&self, wanted: &Pair) -> Option<u64> {
        let mut sessions = self.sessions.iter();
        let found = sessions.find(
            |(_, state)| matches!(state, State::AwaitIncumbent { pair, .. } if pair == wanted),
        );
        found.map(|(&conn, _)| conn)
    }
}
