//! Random bytes as events for a node, without a model.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::header::announcement;
use mles_sansio::{
    Action, Closing, Config, ConnId, Ending, Entry, Event, Frame, GroupId, Instant, Kind, Node,
    NodeId, Now, Seed, Timer,
};

use crate::common::{FAULTS, START, open};

/// An arbitrary sequence of events within the contract: any order, late and early timeouts, clocks
/// that jump. With debug assertions the node checks its invariants after each event; this function
/// checks what is visible from outside.
pub(crate) fn node(data: &[u8]) {
    let mut life = Life::new(data);
    while !life.data.is_empty() && life.opened < 4000 {
        life.step();
        life.check();
    }
}

struct Life<'a> {
    data: &'a [u8],
    node: Node,
    now: Now,
    opened: u64,
    /// Open connections and their state of reading (H2.3).
    open: BTreeMap<u64, Reading>,
    groups: BTreeMap<u64, GroupId>,
    /// All channel names so far.
    names: BTreeSet<String>,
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
            node: Node::new(Config::default(), &Seed([1; 32])),
            now: Now {
                mono: Instant::from_micros(0),
                unix: START,
            },
            opened: 0,
            open: BTreeMap::new(),
            groups: BTreeMap::new(),
            names: BTreeSet::new(),
        };
        let config = Config {
            history_limit: [0, 1, 2, 200][usize::from(life.byte() % 4)],
            history_channel_bytes: [0, 200, 1000, 8 << 20][usize::from(life.byte() % 4)],
            history_bytes: [0, 300, 1500, 64 << 20][usize::from(life.byte() % 4)],
            store_history: life.byte() % 2 == 1,
            ..Config::default()
        };
        life.node = Node::new(config, &Seed([1; 32]));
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

    fn name(&mut self) -> String {
        ["a", "b", "ü", "\"\\\u{1}"][usize::from(self.byte() % 4)].into()
    }

    fn payload(&mut self) -> Frame {
        let len = usize::from(self.byte());
        let text = len % 2 == 0;
        let payload = vec![b'x'; len * len / 16];
        if text {
            Frame::text(payload)
        } else {
            Frame::binary(payload)
        }
    }

    fn step(&mut self) {
        match self.byte() % 22 {
            0..=2 => {
                self.opened += 1;
                self.open.insert(self.opened, Reading::Fresh);
                self.handle(open(self.opened));
            }
            kind @ 3..=6 => {
                let (uid, channel) = (self.name(), self.name());
                self.names.insert(channel.clone());
                let mut header = announcement(&uid, &channel).payload.to_vec();
                let number = self.opened % 8;
                let since = format!("{:012x}.{number}", self.node.uid().0 >> 80);
                let members = match kind {
                    5 => r#","entries":"a""#.into(),
                    6 => format!(r#","entries":"a","since":"{since}","sent":{number}"#),
                    _ => String::new(),
                };
                header.splice(header.len() - 1..header.len() - 1, members.bytes());
                self.frame(Frame::text(header));
            }
            7 => {
                let len = usize::from(self.byte()).min(self.data.len());
                let (raw, rest) = self.data.split_at(len);
                self.data = rest;
                if std::str::from_utf8(raw).is_ok() {
                    self.frame(Frame::text(raw.to_vec()));
                }
            }
            8..=10 => {
                let frame = self.payload();
                self.frame(frame);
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
                if how == Ending::Lost {
                    self.open.remove(&conn.0);
                    self.groups.remove(&conn.0);
                }
                self.handle(Event::Closed { conn, how });
            }
            17 => {
                let conn = self.conn();
                let fault = FAULTS[usize::from(self.byte() % 4)];
                self.handle(Event::Faulted { conn, fault });
            }
            18 => {
                let span = Duration::from_millis(u64::from(self.byte()) * 100);
                self.now.mono = self.now.mono + span;
                self.now.unix = self.now.unix.saturating_add(100_000);
            }
            19 => self.handle(Event::Timeout),
            20 => {
                let dates = [0, START, 1_800_000_000_000_000, u64::MAX];
                self.now.unix = dates[usize::from(self.byte() % 4)];
            }
            _ => self.rare(),
        }
    }

    fn rare(&mut self) {
        if self.byte() > 250 {
            return self.handle(Event::Shutdown);
        }
        let (uid, channel) = (self.name(), self.name());
        self.names.insert(channel.clone());
        let seq = u64::from(self.byte());
        let ts = START + u64::from(self.byte());
        let frame = match self.byte() % 2 {
            0 => self.payload(),
            _ => announcement(&uid, &channel),
        };
        let entry = Entry {
            origin: NodeId(u128::from(self.byte())),
            seq,
            ts,
            uid: uid.into(),
            frame,
        };
        let channel = channel.into();
        self.handle(Event::Restored { channel, entry });
    }

    /// A frame on a connection, if it is read.
    fn frame(&mut self, frame: Frame) {
        let conn = self.conn();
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

    fn handle(&mut self, event: Event) {
        let actions: Vec<_> = self.node.handle(self.now, event).collect();
        for action in actions {
            match action {
                Action::Close { conn, why } => {
                    let known = self.open.remove(&conn.0).is_some();
                    assert!(known, "{conn} is closed twice, or after its end");
                    self.groups.remove(&conn.0);
                    assert!(why.code() == 1000 || !why.reason().is_empty()); // X1.1
                    assert!(why != Closing::Restarting || self.node.stats().sessions < 4000);
                }
                Action::Join { conn, group } => {
                    assert_eq!(self.groups.insert(conn.0, group), None);
                }
                Action::Leave { conn, group } => {
                    assert_eq!(self.groups.remove(&conn.0), Some(group));
                }
                Action::Resume { conn, .. } => {
                    let held = self.open.insert(conn.0, Reading::Read);
                    assert!(held == Some(Reading::Held), "{conn} was read already");
                }
                Action::Replay { conn, frames } => {
                    assert!(!frames.is_empty() && !self.groups.contains_key(&conn.0)); // J2.1
                }
                Action::Broadcast { group, except, .. } => {
                    // A sender is left out only in its own group.
                    let own = except.and_then(|from| self.groups.get(&from.0));
                    assert!(own.is_none_or(|own| *own == group)); // M1.8
                }
                Action::Ping { conn } | Action::Discard { conn } | Action::Send { conn, .. } => {
                    assert!(self.open.contains_key(&conn.0));
                }
                Action::StoreHistory { .. }
                | Action::Dial { .. }
                | Action::DialBridge { .. }
                | Action::Notice(_) => {}
            }
        }
    }

    fn check(&self) {
        let stats = self.node.stats();
        let known = stats.sessions + stats.opening;
        assert_eq!(known, self.open.len() as u64);
        assert_eq!(stats.sessions - stats.lagging, self.groups.len() as u64);
        assert_eq!(stats.breaches, 0);
        // M3.7: above the limit only if nothing is left to evict, or further evictions are due at
        // once.
        if stats.history_bytes > self.node.config().history_bytes {
            let due = self.node.next_timeout();
            let relief = due.is_some_and(|(at, _)| at <= self.now.mono);
            let empty = |name: &String| self.node.history(name).next().is_none();
            assert!(relief || self.names.iter().all(empty), "{stats:?}");
        }
        // Closed connections have no timers.
        if let Some((_, Timer::Header(c) | Timer::Probe(c) | Timer::KeepAlive(c))) =
            self.node.next_timeout()
        {
            assert!(self.open.contains_key(&c.0), "a timer of {c} is left");
        }
        // Everything that is due now completes after a few timeouts.
        let mut later = self.node.clone();
        for _ in 0..20 {
            if later
                .next_timeout()
                .is_none_or(|(at, _)| at > self.now.mono)
            {
                return;
            }
            let _: Vec<_> = later.handle(self.now, Event::Timeout).collect();
        }
        panic!("timeouts lead nowhere: {:?}", later.next_timeout());
    }
}
