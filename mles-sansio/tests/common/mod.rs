//! Shared helpers: a node with its clocks, short constructors of events, and the vectors.

use std::time::Duration;

use mles_sansio::history::{Restored, StoredState};
use mles_sansio::{
    CloseReason, Config, ConnId, Deadline, Ending, Entry, Event, Fault, Frame, Input, Instant,
    Name, Node, NodeId, Notice, Now, Output, Record, Role, Seed, Source, Violation,
};

/// The wall clock at the start, in microseconds.
pub(crate) const START: u64 = 1_700_000_000_000_000;

pub(crate) const FAULTS: [Fault; 4] = [
    Fault::Protocol,
    Fault::NotUtf8,
    Fault::TooBig,
    Fault::NoRoom,
];

/// A node and the current time.
#[derive(Clone)]
pub(crate) struct World {
    pub(crate) node: Node,
    pub(crate) now: Now,
    /// The node's seed, until its first step.
    unused_seed: Option<Seed>,
}

impl World {
    pub(crate) fn new(config: Config) -> Self {
        Self::seeded(config, &Seed([7; 32]))
    }

    pub(crate) fn seeded(config: Config, seed: &Seed) -> Self {
        let (mono, unix) = (Instant::from_micros(0), START);
        let (node, now) = (Node::new(config, seed), Now { mono, unix });
        Self {
            node,
            now,
            unused_seed: Some(*seed),
        }
    }

    /// Changes the settings of a node that has made no step.
    pub(crate) fn configure(&mut self, change: impl FnOnce(&mut Config)) {
        let mut config = self.node.config().clone();
        change(&mut config);
        self.node = Node::new(config, &self.unused_seed.expect("a node without steps"));
    }

    /// Gives the state of earlier runs to a node that has made no step.
    pub(crate) fn restore_state(
        &mut self,
        stored: StoredState,
        messages: impl IntoIterator<Item = (Name, Record)>,
    ) -> Restored {
        let config = self.node.config().clone();
        let seed = self.unused_seed.take().expect("a node without steps");
        let (node, restored) = Node::restore(config, &seed, self.now, stored, |add| {
            for (channel, record) in messages {
                add(channel, record);
            }
        });
        self.node = node;
        restored
    }

    /// A node with the default settings, except for this change.
    pub(crate) fn with(change: impl FnOnce(&mut Config)) -> Self {
        let mut config = Config::default();
        change(&mut config);
        Self::new(config)
    }

    pub(crate) fn step(&mut self, input: impl Into<Input>) -> Vec<Output> {
        self.unused_seed = None;
        self.node.step(self.now, input).collect()
    }

    pub(crate) fn event(&mut self, event: impl Into<Input>) -> Vec<Output> {
        self.step(event)
    }

    /// Advances the time without handling timeouts.
    pub(crate) fn advance(&mut self, span: Duration) {
        self.now.mono = self.now.mono + span;
        self.now.unix += u64::try_from(span.as_micros()).expect("a span");
    }

    /// Advances the time and handles all timeouts.
    pub(crate) fn wait(&mut self, span: Duration) -> Vec<Output> {
        let timeouts = self.timeouts(span).into_iter();
        timeouts.flat_map(|(_, outputs)| outputs).collect()
    }

    /// As `wait`, but returns the time and outputs of each timeout.
    pub(crate) fn timeouts(&mut self, span: Duration) -> Vec<(Instant, Vec<Output>)> {
        let until = self.now.mono + span;
        let mut timeouts = Vec::new();
        while self.advance_to_timer(until) {
            timeouts.push((self.now.mono, self.event(Event::Timeout)));
        }
        timeouts
    }

    /// Advances the time to the next timer, but not beyond `until`. Returns whether one is due.
    pub(crate) fn advance_to_timer(&mut self, until: Instant) -> bool {
        let next = self.node.next_timeout().map(|(at, _)| at);
        let next = next.filter(|at| *at <= until);
        self.advance(next.unwrap_or(until).since(self.now.mono));
        next.is_some()
    }

    pub(crate) fn is_due(&self) -> bool {
        self.waits().is_some_and(|(left, _)| left.is_zero())
    }

    /// Handles timeouts until none is due. Returns the outputs of each.
    pub(crate) fn settle(&mut self) -> Vec<Vec<Output>> {
        let mut steps = Vec::new();
        while self.is_due() {
            steps.push(self.event(Event::Timeout));
            assert!(steps.len() < 10_000, "timeouts lead to nothing");
        }
        steps
    }

    pub(crate) fn open(&mut self, conn: u64) -> Vec<Output> {
        self.event(open(conn))
    }

    /// Opens a connection and sends its header.
    pub(crate) fn join(&mut self, conn: u64, uid: &str, channel: &str) -> Vec<Output> {
        assert_eq!(self.open(conn), []);
        self.event(header(conn, uid, channel))
    }

    /// As `join`; the replay is received at once.
    pub(crate) fn enter(&mut self, conn: u64, uid: &str, channel: &str) {
        self.join(conn, uid, channel);
        assert_eq!(self.event(replayed(conn)), []);
    }

    pub(crate) fn digest(&self) -> u128 {
        self.node.digest(self.now)
    }

    /// The history of a channel: uid and frame.
    pub(crate) fn kept(&self, channel: &str) -> Vec<(String, Frame)> {
        let entries = self.node.history(channel);
        entries
            .map(|e| (e.uid.to_string(), e.frame.clone()))
            .collect()
    }

    /// The next timer, and the time until it is due.
    pub(crate) fn waits(&self) -> Option<(Duration, Deadline)> {
        let (at, timer) = self.node.next_timeout()?;
        Some((at.since(self.now.mono), timer))
    }
}

/// The default settings of a node that accepts all peers.
pub(crate) fn open_peering() -> Config {
    let mut config = Config::default();
    config.peering.open = true;
    config
}

pub(crate) fn open_peering_with(change: impl FnOnce(&mut Config)) -> Config {
    let mut config = open_peering();
    change(&mut config);
    config
}

/// An output as a line of a log or a scenario file.
pub(crate) fn describe(output: &Output) -> String {
    match output {
        Output::Send { conn, frames } => format!("send {conn}: {frames}"),
        Output::Broadcast {
            group,
            except,
            frames,
        } => {
            let except = except.map(|conn| format!(" except {conn}"));
            format!(
                "broadcast g{}{}: {frames}",
                group.0,
                except.unwrap_or_default()
            )
        }
        Output::Replay { conn, frames } => {
            let lines = String::from_iter(frames.iter().map(|frame| format!("\n  | {frame}")));
            format!("replay {conn}, {} frames:{lines}", frames.len())
        }
        Output::Join { conn, group } => format!("join {conn} g{}", group.0),
        Output::Leave { conn, group } => format!("leave {conn} g{}", group.0),
        Output::Resume { conn, .. } => format!("resume {conn}"),
        Output::Ping { conn } => format!("ping {conn}"),
        Output::Discard { conn } => format!("discard {conn}"),
        Output::Close { conn, why } => format!("close {conn}: {} {}", why.code(), why.reason()),
        Output::Store {
            channel, record, ..
        } => format!("store {channel}: {}", record.entry),
        Output::Dial { peer } => format!("dial {peer}"),
        Output::DialBridge { bridge, dial } => format!("{dial} to {bridge}"),
        Output::Notice(notice) => format!("notice {notice}"),
        other => format!("{other:?}"),
    }
}

pub(crate) fn text_of(frame: &Frame) -> String {
    String::from_utf8_lossy(&frame.payload).into_owned()
}

/// How many sessions the outputs mark as lagging.
pub(crate) fn lags(outputs: &[Output]) -> usize {
    let lags = |output: &&Output| matches!(output, Output::Notice(Notice::Lagging { .. }));
    outputs.iter().filter(lags).count()
}

pub(crate) fn broadcasts(outputs: &[Output]) -> usize {
    let broadcasts = |output: &&Output| matches!(output, Output::Broadcast { .. });
    outputs.iter().filter(broadcasts).count()
}

/// Why the outputs close this connection, if they do.
pub(crate) fn closing(outputs: &[Output], conn: u64) -> Option<CloseReason> {
    outputs.iter().find_map(|output| {
        let Output::Close { conn: closed, why } = output else {
            return None;
        };
        (closed.0 == conn).then(|| why.clone())
    })
}

/// The outputs for a violation before the join: a notice and a close frame, and nothing for others.
pub(crate) fn refusal(conn: u64, violation: Violation) -> Vec<Output> {
    let conn = ConnId(conn);
    vec![
        Output::Notice(Notice::Violated { conn, violation }),
        Output::Close {
            conn,
            why: CloseReason::Violation(violation),
        },
    ]
}

pub(crate) fn open(conn: u64) -> Event {
    opened(conn, Role::Accepted)
}

pub(crate) fn opened(conn: u64, role: Role) -> Event {
    let (conn, source) = (ConnId(conn), Source(0));
    Event::Opened { conn, role, source }
}

/// A header without `auth`.
pub(crate) fn header(conn: u64, uid: &str, channel: &str) -> Event {
    text(conn, &announcement(uid, channel))
}

/// J3.1, J3.2, for names without escapes.
pub(crate) fn announcement(uid: &str, channel: &str) -> String {
    format!(r#"{{"uid":"{uid}","channel":"{channel}"}}"#)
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

pub(crate) fn replayed(conn: u64) -> Event {
    let conn = ConnId(conn);
    Event::Replayed { conn }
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
pub(crate) fn restored(channel: &str, uid: &str, seq: u64, ts: u64) -> Input {
    let entry = Entry {
        origin: NodeId(1),
        seq,
        ts,
        uid: uid.into(),
        frame: Frame::text("hello"),
    };
    let channel = channel.into();
    Input::Restore {
        channel,
        record: entry.into(),
    }
}

/// The cases of a file in `spec/vectors`.
pub(crate) fn vectors(file: &str) -> Vec<serde_json::Value> {
    let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../spec/vectors");
    let text = std::fs::read_to_string(folder.join(file)).expect("the vectors");
    serde_json::from_str(&text).expect("JSON")
}
