//! Random bytes as inputs for a node: sessions, entries, keys, publishing, push, the archive, send
//! rates and blocks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mles_sansio::access::{Channels, Rules};
use mles_sansio::feed::List;
use mles_sansio::header::announcement;
use mles_sansio::publish::Caller;
use mles_sansio::silence::Expectations;
use mles_sansio::unstable::compose_header;
use mles_sansio::{
    Config, ConnId, Deadline, Ending, Entry, Event, Frame, GroupId, Input, Instant, Kind, Node,
    NodeId, Now, Output, Seed, push,
};

use crate::common::{FAULTS, START, open};
use crate::recording::inputs::{self, ENDPOINTS, KEYS, RIGHTS};
use crate::recording::{Recorder, kinds};

mod archive;
mod control;

use archive::Archive;

const DEVICE_FIELDS: [&str; 4] = [
    r#","device":"a","person":"0123456789abcdef""#,
    r#","device":"b","person":"0123456789abcdef""#,
    r#","device":"c""#,
    r#","seen":"","owners":["a"],"person":"0123456789abcdef""#,
];

const NAMES: [&str; 4] = ["a", "b", "ü", "\"\\\u{1}"];

/// An arbitrary sequence of inputs within the contract: any order, late and early timeouts, clocks
/// that jump. With debug assertions the node checks its invariants after each step; this function
/// and the [`Recorder`] check what is visible from outside.
pub(crate) fn node(data: &[u8]) {
    record(data);
}

fn record(data: &[u8]) -> Recorder {
    let mut life = Life::new(data);
    while !life.data.is_empty() && life.opened < 4000 {
        life.step();
        life.check();
    }
    life.node.check_replay();
    life.node
}

#[test]
fn seeded_runs_reach_every_input_and_every_feature() {
    let runs = (0..250).map(|run| {
        let blocks = (0..150).map(|index| Seed([run; 32]).block("input", index));
        record(&Vec::from_iter(blocks.flat_map(u64::to_le_bytes))).steps
    });
    let runs: Vec<_> = runs.collect();
    assert_eq!(kinds::unreached(runs.iter().cloned()), [""; 0]);
    let reached = kinds::reached(runs.into_iter());
    let unreached = archive::KINDS
        .iter()
        .chain(&control::KINDS)
        .chain(&["Silence", "Silence of a published message"])
        .filter(|it| !reached.contains(**it));
    assert_eq!(Vec::from_iter(unreached.copied()), [""; 0]);
}

struct Life<'a> {
    data: &'a [u8],
    node: Recorder,
    now: Now,
    opened: u64,
    /// Open connections and their state of reading (H2.3).
    open: BTreeMap<u64, Reading>,
    groups: BTreeMap<u64, GroupId>,
    /// All channel names so far.
    names: BTreeSet<&'static str>,
    archive: Archive,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reading {
    /// The first frame has not arrived.
    Fresh,
    /// The first frame has arrived, but no Resume.
    Held,
    /// Every frame is read.
    Read,
}

impl<'a> Life<'a> {
    fn new(data: &'a [u8]) -> Self {
        let mut life = Self {
            data,
            node: Recorder::new(Config::default()),
            now: Now {
                mono: Instant::from_micros(0),
                unix: START,
            },
            opened: 0,
            open: BTreeMap::new(),
            groups: BTreeMap::new(),
            names: BTreeSet::new(),
            archive: Archive::default(),
        };
        let mut config = Config {
            history_limit: [0, 1, 2, 200][usize::from(life.byte() % 4)],
            history_channel_bytes: [0, 200, 1000, 8 << 20][usize::from(life.byte() % 4)],
            history_bytes: [0, 1100, 3000, 64 << 20][usize::from(life.byte() % 4)],
            store_history: life.byte() % 2 == 1,
            ..Config::default()
        };
        config.archive = life.choose_archive();
        config.send_rate = life.pick(&control::rates());
        // Half of the nodes watch the main channel and a prefix.
        if config.store_history {
            let watched = [Channels::One(NAMES[0].into()), Channels::Prefix("".into())];
            let rules = watched.map(|channels| (channels, Some(Duration::from_secs(10))));
            config.expectations = Some(Expectations::new(rules.into(), NAMES[1].into()));
            life.names.insert(NAMES[1]);
        }
        life.node = Recorder::new(config);
        life.handle(life.node.enable_push());
        life
    }

    fn byte(&mut self) -> u8 {
        let Some((&first, rest)) = self.data.split_first() else {
            return 0;
        };
        self.data = rest;
        first
    }

    /// One of the newest connections, or one that never existed.
    fn conn(&mut self) -> ConnId {
        let back = u64::from(self.byte() % 16);
        ConnId(self.opened.wrapping_sub(back))
    }

    fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[usize::from(self.byte()) % values.len()]
    }

    /// One of the values in a quarter of the cases.
    fn rarely<T: Copy>(&mut self, values: &[T]) -> Option<T> {
        let byte = usize::from(self.byte());
        (byte % 4 == 3).then(|| values[byte / 4 % values.len()])
    }

    /// Mostly the first one, so that members and devices meet.
    fn channel(&mut self) -> &'static str {
        let channel = self.rarely(&NAMES).unwrap_or(NAMES[0]);
        self.names.insert(channel);
        channel
    }

    /// Before the first rules, the node refuses every key.
    fn key(&mut self) -> &'static str {
        match self.node.has_rules() {
            true => self.pick(&KEYS),
            false => self.rarely(&KEYS).unwrap_or_default(),
        }
    }

    fn header(&mut self) -> Frame {
        let (uid, channel, key) = (self.pick(&NAMES), self.channel(), self.key());
        let mut fields = match self.byte() % 4 {
            1 if self.opened.is_multiple_of(4) => {
                let (list, key) = (List::parse(channel).unwrap(), inputs::key(key));
                return compose_header((uid, key.as_ref()), &list, Some(2), None);
            }
            2 => inputs::entries_fields(&self.node, None),
            3 => inputs::entries_fields(&self.node, Some(self.opened % 8)),
            _ => String::new(),
        };
        if let kind @ 3.. = self.byte() % 8 {
            fields += &inputs::push_field(self.pick(&ENDPOINTS), key, kind < 7);
        }
        fields += self.rarely(&archive::FIELDS).unwrap_or_default();
        fields += self.rarely(&DEVICE_FIELDS).unwrap_or_default();
        inputs::header(uid, channel, key, &fields)
    }

    fn caller(&mut self) -> Caller {
        inputs::caller(self.channel(), self.key(), self.rarely(&NAMES))
    }

    fn set_rules(&mut self) {
        let rules = (0..self.byte() % 6).map(|_| {
            let (key, rights, channel) =
                (self.pick(&KEYS), self.pick(&RIGHTS), self.rarely(&NAMES));
            let lifetime = self.rarely(&[0, 1_000_000, 10_000_000]);
            let end = lifetime.map(|it| self.now.unix.saturating_add(it));
            let mut rule = inputs::rule(key, rights, channel, end, self.rarely(&NAMES));
            rule.rate = self.rarely(&control::rates());
            rule
        });
        let rules = Rules::new(rules.collect());
        self.handle(Input::SetRules(Arc::new(rules)));
    }

    fn connect(&mut self) -> ConnId {
        self.opened += 1;
        self.open.insert(self.opened, Reading::Fresh);
        self.handle(open(self.opened));
        ConnId(self.opened)
    }

    fn forget(&mut self, conn: ConnId) {
        self.open.remove(&conn.0);
        self.groups.remove(&conn.0);
    }

    fn restart(&mut self) {
        let choice = self.byte();
        let has_push = choice % 8 < 7;
        self.open.clear();
        self.groups.clear();
        let stored = self.archive.restart(self.node.losses().collect());
        if choice >= 128 {
            for input in self.node.restart(self.now, Some(stored), has_push) {
                self.handle(input);
            }
            return;
        }

        // A runtime can also pass the same state as inputs.
        let inputs = self.node.restart(self.now, None, has_push);
        for deletion in stored.deletions {
            self.handle(mles_sansio::history::Input::RestoreDeletion(deletion));
        }
        for input in inputs {
            self.handle(input);
        }
        for loss in stored.losses {
            self.handle(mles_sansio::history::Input::RestoreLoss(loss));
        }
    }

    fn payload(&mut self) -> Frame {
        let len = usize::from(self.byte());
        if len % 16 == 2 {
            return Frame::text("fire (priority urgent)");
        }
        let text = len % 2 == 0;
        let payload = vec![b'x'; len * len / 16];
        if text {
            Frame::text(payload)
        } else {
            Frame::binary(payload)
        }
    }

    fn step(&mut self) {
        match self.byte() % 41 {
            0..=2 => drop(self.connect()),
            3..=6 => {
                let (conn, header) = (self.conn(), self.header());
                self.frame(conn, header);
            }
            7 => {
                let len = usize::from(self.byte()).min(self.data.len());
                let (raw, rest) = self.data.split_at(len);
                self.data = rest;
                if std::str::from_utf8(raw).is_ok() {
                    let conn = self.conn();
                    self.frame(conn, Frame::text(raw.to_vec()));
                }
            }
            8..=10 => {
                let (conn, frame) = (self.conn(), self.payload());
                self.frame(conn, frame);
            }
            kind @ 11..=15 => {
                let conn = self.conn();
                self.handle(match kind {
                    11 => Event::Heard { conn },
                    12 => Event::Pong { conn },
                    13 => Event::Overrun { conn },
                    14 => Event::Drained { conn },
                    _ => Event::Replayed { conn },
                });
            }
            16 => {
                let conn = self.conn();
                let how = [Ending::CloseFrame(1000), Ending::Lost][usize::from(self.byte() % 2)];
                // A step first closes the sessions whose keys have expired (A6.1). Until then, the
                // node does not know about the loss.
                if how == Ending::Lost && !self.node.has_rules() {
                    self.forget(conn);
                }
                self.handle(Event::Closed { conn, how });
                if how == Ending::Lost {
                    self.forget(conn);
                }
            }
            17 => {
                let conn = self.conn();
                let fault = FAULTS[usize::from(self.byte() % 4)];
                self.handle(Event::Faulted { conn, fault });
            }
            18 => {
                let span = Duration::from_millis(u64::from(self.byte()) * 100);
                self.now.mono = self.now.mono + span;
                self.now.unix = self.now.unix.saturating_add(span.as_micros() as u64);
            }
            19 => self.handle(Event::Timeout),
            20 => {
                let dates = [0, START, 1_800_000_000_000_000, u64::MAX];
                self.now.unix = dates[usize::from(self.byte() % 4)];
            }
            21..=25 => {
                let (conn, header) = (self.connect(), self.header());
                self.frame(conn, header);
            }
            26 => self.set_rules(),
            27 => {
                let (caller, needs) = (self.caller(), self.pick(&RIGHTS));
                self.handle(Input::Identify { caller, needs });
            }
            28 | 29 => {
                let (caller, frame) = (self.caller(), self.payload());
                self.handle(Input::Publish { caller, frame });
            }
            30 => {
                let choice = self.byte();
                if let Some(input) = self.node.delivery(choice) {
                    self.handle(input);
                }
            }
            31 => {
                let endpoint = self.pick(&ENDPOINTS).into();
                self.handle(push::Input::Gone(endpoint));
            }
            32..=37 => self.history_step(),
            40 => self.control_step(),
            _ => self.rare(),
        }
    }

    fn rare(&mut self) {
        match self.byte() {
            240.. => self.handle(Event::Shutdown),
            190.. => self.restart(),
            _ => self.restore(),
        }
    }

    fn restore(&mut self) {
        let (uid, channel) = (self.pick(&NAMES), self.channel());
        let seq = u64::from(self.byte());
        let ts = START + u64::from(self.byte());
        let frame = match self.byte() % 2 {
            0 => self.payload(),
            _ => announcement(uid, channel),
        };
        let entry = Entry {
            origin: NodeId(u128::from(self.byte())),
            seq,
            ts,
            uid: uid.into(),
            frame,
        };
        let channel = channel.into();
        self.handle(Input::Restore {
            channel,
            record: entry.into(),
        });
    }

    /// A frame on a connection, if it is read.
    fn frame(&mut self, conn: ConnId, frame: Frame) {
        match self.open.get(&conn.0) {
            Some(Reading::Held) => return,
            Some(Reading::Fresh) => {
                self.open.insert(conn.0, Reading::Held);
            }
            Some(Reading::Read) | None => {}
        }
        assert!(frame.kind == Kind::Binary || std::str::from_utf8(&frame.payload).is_ok());
        self.handle(Event::Frame { conn, frame });
    }

    fn handle(&mut self, input: impl Into<Input>) {
        for output in self.node.step(self.now, input.into()) {
            match output {
                Output::Close { conn, why } => {
                    let known = self.open.remove(&conn.0).is_some();
                    assert!(known, "{conn} is closed twice, or after its end");
                    self.groups.remove(&conn.0);
                    assert!(why.code() == 1000 || !why.reason().is_empty()); // X1.1
                }
                Output::Join { conn, group } => {
                    assert_eq!(self.groups.insert(conn.0, group), None);
                }
                Output::Leave { conn, group } => {
                    // A member can lag while it waits for the archive, before it is in a group.
                    let own = self.groups.remove(&conn.0);
                    assert!(own.map_or(self.archive.is_used(), |own| own == group));
                }
                Output::Resume { conn, .. } => {
                    let held = self.open.insert(conn.0, Reading::Read);
                    assert!(held == Some(Reading::Held), "{conn} was read already");
                }
                Output::Replay { conn, frames } => {
                    assert!(!frames.is_empty() && !self.groups.contains_key(&conn.0)); // J2.1
                }
                Output::Broadcast { group, except, .. } => {
                    // A sender is left out only in its own group, unless rules make it write-only.
                    let own = except.and_then(|from| self.groups.get(&from.0));
                    assert!(own.is_none_or(|own| *own == group) || self.node.has_rules()); // M1.8
                }
                Output::Ping { conn } | Output::Discard { conn } | Output::Send { conn, .. } => {
                    assert!(self.open.contains_key(&conn.0));
                }
                Output::Store {
                    channel, record, ..
                } => self.archive.store(channel, record),
                Output::History(output) => self.execute_history(output),
                Output::Control(output) => self.execute_control(&output),
                Output::Admitted { .. }
                | Output::Push(_)
                | Output::Silence(_)
                | Output::Identified(_)
                | Output::Published(_)
                | Output::Notice(_) => {}
                Output::Dial { .. } | Output::DialBridge { .. } | _ => {
                    panic!("unexpected: {output:?}")
                }
            }
        }
    }

    fn check(&self) {
        let stats = self.node.stats();
        let known = stats.sessions + stats.opening;
        assert_eq!(known, self.open.len() as u64);
        // A member that waits for the archive is not in its group yet (V4.3, V4.4).
        let waiting = (stats.sessions - stats.lagging).checked_sub(self.groups.len() as u64);
        assert!(waiting.is_some_and(|it| it == 0 || self.archive.is_used()));
        self.check_deletions();
        assert_eq!(stats.breaches, 0);
        // M3.7: above the limit only if nothing is left to evict, or further evictions are due at
        // once.
        if stats.history_bytes > self.node.config().history_bytes {
            let due = self.node.next_timeout();
            let relief = due.is_some_and(|(at, _)| at <= self.now.mono);
            let empty = |name: &&str| self.node.history(name).next().is_none();
            assert!(relief || self.names.iter().all(empty), "{stats:?}");
        }
        // Closed connections have no timers.
        if let Some((_, Deadline::Header(c) | Deadline::Probe(c) | Deadline::KeepAlive(c))) =
            self.node.next_timeout()
        {
            assert!(self.open.contains_key(&c.0), "a timer of {c} is left");
        }
        // Everything that is due now completes after a few timeouts.
        let mut later = Node::clone(&self.node);
        for _ in 0..20 {
            if later
                .next_timeout()
                .is_none_or(|(at, _)| at > self.now.mono)
            {
                return;
            }
            later.step(self.now, Event::Timeout).for_each(drop);
        }
        panic!("timeouts lead nowhere: {:?}", later.next_timeout());
    }
}
