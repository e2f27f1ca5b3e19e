//! Shared helpers: a node with its clocks, short constructors of events, and the vectors.

use std::time::Duration;

use mles_sansio::{
    Action, Closing, Config, ConnId, Ending, Entry, Event, Fault, Frame, Instant, Node, NodeId,
    Notice, Now, Role, Seed, Source, Timer, Violation,
};

/// The wall clock at the start, in microseconds.
pub(crate) const START: u64 = 1_700_000_000_000_000;

/// A node and the current time.
#[derive(Clone)]
pub(crate) struct World {
    pub(crate) node: Node,
    pub(crate) now: Now,
}

impl World {
    pub(crate) fn new(config: Config) -> Self {
        let mono = Instant::from_micros(0);
        let unix = START;
        let node = Node::new(config, &Seed([7; 32]));
        Self {
            node,
            now: Now { mono, unix },
        }
    }

    /// Handles one event.
    pub(crate) fn event(&mut self, event: Event) -> Vec<Action> {
        self.node.handle(self.now, event).collect()
    }

    /// Advances the time without handling timeouts.
    pub(crate) fn advance(&mut self, span: Duration) {
        self.now.mono = self.now.mono + span;
        self.now.unix += u64::try_from(span.as_micros()).expect("a span");
    }

    /// Advances the time and handles all timeouts.
    pub(crate) fn wait(&mut self, span: Duration) -> Vec<Action> {
        let timeouts = self.timeouts(span).into_iter();
        timeouts.flat_map(|(_, actions)| actions).collect()
    }

    /// As `wait`, but returns the time and actions of each timeout.
    pub(crate) fn timeouts(&mut self, span: Duration) -> Vec<(Instant, Vec<Action>)> {
        let until = self.now.mono + span;
        let mut timeouts = Vec::new();
        while let Some((at, _)) = self.node.next_timeout().filter(|(at, _)| *at <= until) {
            self.advance(at.since(self.now.mono));
            timeouts.push((self.now.mono, self.event(Event::Timeout)));
        }
        self.advance(until.since(self.now.mono));
        timeouts
    }

    pub(crate) fn open(&mut self, conn: u64) -> Vec<Action> {
        self.event(open(conn))
    }

    /// Opens a connection and sends its header.
    pub(crate) fn join(&mut self, conn: u64, uid: &str, channel: &str) -> Vec<Action> {
        assert_eq!(self.open(conn), []);
        self.event(header(conn, uid, channel))
    }

    /// As `join`; the replay is received at once.
    pub(crate) fn enter(&mut self, conn: u64, uid: &str, channel: &str) {
        let _ = self.join(conn, uid, channel);
        let conn = ConnId(conn);
        assert_eq!(self.event(Event::Replayed { conn }), []);
    }

    pub(crate) fn digest(&self) -> u128 {
        self.node.digest(self.now)
    }

    /// The history of a channel: uid and frame.
    pub(crate) fn kept(&self, channel: &str) -> Vec<(String, Frame)> {
        let entries = self.node.history(channel);
        entries
            .map(|e: &Entry| (e.uid.to_string(), e.frame.clone()))
            .collect()
    }

    /// The next timer, and the time until it is due.
    pub(crate) fn waits(&self) -> Option<(Duration, Timer)> {
        let (at, timer) = self.node.next_timeout()?;
        Some((at.since(self.now.mono), timer))
    }
}

/// The actions for a violation before the join: a notice and a close frame, and nothing for others.
pub(crate) fn refusal(conn: u64, violation: Violation) -> Vec<Action> {
    let conn = ConnId(conn);
    vec![
        Action::Notice(Notice::Violated { conn, violation }),
        Action::Close {
            conn,
            why: Closing::Violation(violation),
        },
    ]
}

pub(crate) fn open(conn: u64) -> Event {
    Event::Opened {
        conn: ConnId(conn),
        role: Role::Accepted,
        source: Source(0),
    }
}

/// A header without `auth`.
pub(crate) fn header(conn: u64, uid: &str, channel: &str) -> Event {
    text(
        conn,
        &format!("{{\"uid\":\"{uid}\",\"channel\":\"{channel}\"}}"),
    )
}

pub(crate) fn text(conn: u64, payload: &str) -> Event {
    frame(conn, Frame::text(payload.to_owned()))
}

pub(crate) fn binary(conn: u64, payload: &[u8]) -> Event {
    frame(conn, Frame::binary(payload.to_vec()))
}

pub(crate) fn frame(conn: u64, frame: Frame) -> Event {
    Event::Frame {
        conn: ConnId(conn),
        frame,
    }
}

pub(crate) fn fault(conn: u64, fault: Fault) -> Event {
    Event::Faulted {
        conn: ConnId(conn),
        fault,
    }
}

pub(crate) fn heard(conn: u64) -> Event {
    let conn = ConnId(conn);
    Event::Heard { conn }
}

pub(crate) fn pong(conn: u64) -> Event {
    let conn = ConnId(conn);
    Event::Pong { conn }
}

pub(crate) fn lost(conn: u64) -> Event {
    Event::Closed {
        conn: ConnId(conn),
        how: Ending::Lost,
    }
}

pub(crate) fn close_frame(conn: u64) -> Event {
    Event::Closed {
        conn: ConnId(conn),
        how: Ending::CloseFrame(1000),
    }
}

/// A restored entry of another origin.
pub(crate) fn restored(channel: &str, uid: &str, seq: u64, ts: u64) -> Event {
    let entry = Entry {
        origin: NodeId(1),
        seq,
        ts,
        uid: uid.into(),
        frame: Frame::text("hello"),
    };
    let channel = channel.into();
    Event::Restored { channel, entry }
}

/// The cases of a file in `spec/vectors`.
pub(crate) fn vectors(file: &str) -> Vec<serde_json::Value> {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../spec/vectors");
    let text = std::fs::read_to_string(folder.join(file)).expect("the vectors");
    serde_json::from_str(&text).expect("JSON")
}
