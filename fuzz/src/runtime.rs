//! A runtime that keeps to the core's contract, without sockets, and checks what the node asks of it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::unstable::Item;
use mles_sansio::unstable::fuzz_repair_frame;
use mles_sansio::unstable::history_frame::HistoryFrame;
use mles_sansio::unstable::link_frame as wire;
use mles_sansio::unstable::link_frame::LinkFrame;
use mles_sansio::unstable::prefix_frame::PrefixFrame;
use mles_sansio::{
    Config, ConnId, Deadline, DialFault, DialId, Ending, Event, Frame, Frames, GroupId, Input,
    Instant, Nonces, Now, Output, PeerId, Role, Source, control, envelope, header, history,
};

use crate::archive::Archive;
use crate::recording::Recorder;
use crate::recording::inputs::TOKEN;

/// The date at the start, in microseconds since 1970.
pub const START: u64 = 1_700_000_000_000_000;

/// The uids and channels of all runs: few, so that they meet.
pub const NAMES: [&str; 4] = ["a", "b", "ü", "\"\\\u{1}"];

/// The text that a client may have sent behind its replay (J2.7).
pub const MARK: &str = "mark";

/// The text of each direct message (E5.4).
pub const DIRECT: &str = "direct";

/// The same on all connections, so that a handshake is valid on any of them.
pub const NONCES: Nonces = Nonces {
    dialer: 1,
    acceptor: 2,
};

/// A node and its connections.
pub struct Runtime {
    /// The node.
    pub(crate) node: Recorder,
    /// Both clocks.
    pub now: Now,
    /// Connections opened so far.
    pub opened: u64,
    /// Whether the node has had a connection since its start.
    pub(crate) has_served: bool,
    conns: BTreeMap<ConnId, Conn>,
    /// Dials that are not answered yet.
    dials: BTreeSet<PeerId>,
    bridge_dials: Vec<DialId>,
    pub(crate) archive: Archive,
}

/// Who is at the other end of a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Remote {
    Client,
    ClientWithEntries,
    Feed,
    /// It may also turn out to be a client.
    Peer,
    Bridge,
}

struct Conn {
    reading: Reading,
    group: Option<GroupId>,
    remote: Remote,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Reading {
    /// Up to the first frame.
    First,
    /// The first frame has come, and the node has not asked for more (H2.3).
    Paused,
    /// On.
    On,
}

impl Runtime {
    /// A node without connections.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            node: Recorder::new(config),
            now: Now {
                mono: Instant::from_micros(0),
                unix: START,
            },
            opened: 0,
            has_served: false,
            conns: BTreeMap::new(),
            dials: BTreeSet::new(),
            bridge_dials: Vec::new(),
            archive: Archive::default(),
        }
    }

    /// Somebody connects: a client, or what may be a node.
    pub fn accept(&mut self, peer: bool) -> ConnId {
        match peer {
            true => self.open(Role::Peer(NONCES), Remote::Peer),
            false => self.open(Role::Accepted, Remote::Client),
        }
    }

    /// A dial of the node's ends with a connection, if there is one.
    pub fn connect(&mut self, peer: PeerId) -> Option<ConnId> {
        let nonces = NONCES;
        let is_dialed = self.dials.remove(&peer);
        is_dialed.then(|| self.open(Role::Dialed { peer, nonces }, Remote::Peer))
    }

    /// A dial of the node's ends without a connection, if there is one.
    pub fn fail(&mut self, peer: PeerId, why: DialFault) {
        if self.dials.remove(&peer) {
            self.handle(Event::DialFailed { peer, why });
        }
    }

    /// The newest dial of a bridge ends, if there is one.
    pub fn end_bridge_dial(&mut self, fault: Option<DialFault>) {
        match (self.bridge_dials.pop(), fault) {
            (Some(dial), None) => {
                self.open(
                    Role::Bridged {
                        dial,
                        marks_live: dial.0 % 2 == 1,
                    },
                    Remote::Bridge,
                );
            }
            (Some(dial), Some(why)) => self.handle(Event::BridgeFailed { dial, why }),
            (None, _) => {}
        }
    }

    fn open(&mut self, role: Role, remote: Remote) -> ConnId {
        self.opened += 1;
        self.has_served = true;
        let conn = ConnId(self.opened);
        let reading = if remote == Remote::Bridge {
            Reading::Paused
        } else {
            Reading::First
        };
        let new = Conn {
            reading,
            group: None,
            remote,
        };
        self.conns.insert(conn, new);
        let source = Source(0);
        self.handle(Event::Opened { conn, role, source });
        conn
    }

    /// A frame arrives, if the connection is read.
    pub fn frame(&mut self, conn: ConnId, frame: Frame) {
        self.read(conn, Event::Frame { conn, frame });
    }

    /// Passes the input for a frame, if the connection is read.
    pub(crate) fn read(&mut self, conn: ConnId, input: impl Into<Input>) {
        if let Some(known) = self.conns.get_mut(&conn) {
            match known.reading {
                Reading::First => known.reading = Reading::Paused,
                Reading::Paused => return,
                Reading::On => {}
            }
        }
        self.handle(input);
    }

    /// A client connects and sends this header.
    pub(crate) fn join(&mut self, header: Frame, remote: Remote) {
        let conn = self.open(Role::Accepted, remote);
        self.frame(conn, header);
    }

    /// The server crashes, and starts again with what it has stored.
    pub fn restart(&mut self, has_push: bool) {
        self.conns.clear();
        self.dials.clear();
        self.bridge_dials.clear();
        self.has_served = false;
        let losses = self.node.losses().collect();
        let stamps = self.node.internals().stamps();
        let stored = self
            .archive
            .restart(self.node.stored_messages(), losses, stamps);
        let inputs = self.node.restart(self.now, Some(stored), has_push);
        if self.archive.is_enabled {
            self.handle(history::Input::Describe(Box::default()));
        }
        for input in inputs {
            self.handle(input);
        }
    }

    /// A connection is lost.
    pub fn lose(&mut self, conn: ConnId) {
        // A step first closes the sessions whose keys have expired (A6.1). Until then, the node
        // does not know about the loss.
        if !self.node.has_rules() && !self.archive.is_enabled {
            self.conns.remove(&conn);
        }
        let how = Ending::Lost;
        self.step(Event::Closed { conn, how }.into());
        self.conns.remove(&conn);
        self.check_stats();
    }

    /// Time passes, without a timeout.
    pub fn sleep(&mut self, span: Duration) {
        self.now.mono = self.now.mono + span;
        let micros = span.as_micros() as u64;
        self.now.unix = self.now.unix.saturating_add(micros);
    }

    /// Hands an input to the node, and does what it asks.
    pub fn handle(&mut self, input: impl Into<Input>) {
        self.step(input.into());
        self.check_stats();
    }

    fn step(&mut self, input: Input) {
        for output in self.node.step(self.now, input) {
            self.archive.execute(&output, self.now.unix);
            self.execute(output);
        }
    }

    fn check_stats(&self) {
        let stats = self.node.stats();
        let known = stats.sessions + stats.opening + stats.links + stats.bridge_connections;
        assert_eq!(known, self.conns.len() as u64, "each connection is known");
        assert_eq!(stats.breaches, 0, "this runtime keeps to the contract");
    }

    fn conn(&mut self, conn: ConnId) -> &mut Conn {
        let known = self.conns.get_mut(&conn);
        known.unwrap_or_else(|| panic!("{conn} has ended"))
    }

    fn execute(&mut self, output: Output) {
        match output {
            Output::Close { conn, why } => {
                self.conn(conn);
                self.conns.remove(&conn);
                assert!(why.code() == 1000 || !why.reason().is_empty(), "X1.1");
            }
            Output::Join { conn, group } => {
                let before = self.conn(conn).group.replace(group);
                assert_eq!(before, None, "{conn} is in one group at most");
            }
            Output::Leave { conn, group } => {
                // A member can lag while it waits for the archive or the upstream, before it is in a group.
                let may_wait = self.archive.is_enabled
                    || self.node.config().peering != Config::default().peering;
                assert!(
                    self.conn(conn)
                        .group
                        .take()
                        .map_or(may_wait, |own| own == group)
                );
            }
            Output::Resume { conn, link } => {
                let known = self.conn(conn);
                assert!(known.reading == Reading::Paused, "{conn} was read already");
                known.reading = Reading::On;
                assert!(known.remote == Remote::Peer || !link, "{conn} is a client");
            }
            Output::Replay { conn, frames } => {
                assert!(!frames.is_empty(), "a replay has frames");
                assert_eq!(self.conn(conn).group, None, "J2.1");
            }
            Output::Broadcast { group, except, .. } => {
                let from = except.and_then(|from| self.conn(from).group);
                // A write-only sender is in a group of its own.
                let is_own = from.is_none_or(|from| from == group);
                let has_permissions = self.node.has_rules() || self.node.config().host_admits;
                assert!(is_own || has_permissions, "M1.8");
            }
            Output::Ping { conn }
            | Output::Discard { conn }
            | Output::Control(control::Output::Pace(conn, _))
            | Output::History(history::Output::Pause(conn) | history::Output::Unpause(conn)) => {
                self.conn(conn);
            }
            Output::Send { conn, frames } => self.sent(conn, &frames),
            Output::Dial { peer } => {
                assert!(self.dials.insert(peer), "{peer} is dialed once at a time");
            }
            Output::DialBridge { dial, .. } => self.bridge_dials.push(dial),
            // The recorder checks the outputs of the optional features.
            _ => {}
        }
    }

    /// What a link is sent can be read by the other end (F1). A client is sent nothing alone but
    /// its mark, its token, notices, direct messages, and frames with an envelope.
    fn sent(&mut self, conn: ConnId, frames: &Frames) {
        let remote = self.conn(conn).remote;
        let may_be_link = remote == Remote::Peer;
        // No number on a link is larger (F1): the year 2255.
        if self.now.unix >= 1 << 53 {
            return;
        }
        match frames {
            Frames::One(frame) if *frame == Frame::text(MARK) => {}
            Frames::One(frame) if *frame == Frame::text(DIRECT) => assert!(!may_be_link, "E5.4"),
            // V4.5: if a key hides messages, each member gets its own copy.
            _ if remote == Remote::Client && self.node.has_rules() => {
                assert!(frames.iter().all(|frame| wire::parse(frame).is_none()));
            }
            Frames::One(frame) if remote == Remote::Bridge => assert!(header::parse(frame).is_ok()),
            Frames::One(frame) if remote == Remote::Feed => {
                assert!(Item::parse(frame).is_some(), "{frame}")
            }
            Frames::One(frame) if may_be_link && self.archive.is_enabled && is_extension(frame) => {
            }
            Frames::One(frame) if remote == Remote::ClientWithEntries => {
                let may_be_notice = self.archive.is_enabled && is_notice(frame);
                assert!(
                    frame.payload == TOKEN || envelope::split(frame).is_some() || may_be_notice,
                    "{frame}"
                );
            }
            Frames::One(header) => {
                let frame = wire::parse(header).expect("a frame of a link");
                assert!(!matches!(frame, LinkFrame::Message(_)), "no payload");
                assert!(may_be_link, "{conn} is a client");
            }
            Frames::Pair(header, _) => {
                let frame = wire::parse(header);
                assert!(matches!(frame, Some(LinkFrame::Message(_))), "{header}");
                assert!(may_be_link, "{conn} is a client");
            }
        }
    }

    /// Checks what takes a look at everything: once in a run, for each start of a run is a run, too.
    pub fn finish(&mut self) {
        let stats = self.node.stats();
        let members = self.conns.values().filter(|conn| conn.group.is_some());
        assert!(members.count() as u64 <= stats.sessions - stats.lagging);
        if let Some((
            _,
            Deadline::Header(conn) | Deadline::Probe(conn) | Deadline::KeepAlive(conn),
        )) = self.node.next_timeout()
        {
            assert!(self.conns.contains_key(&conn), "a timer of {conn} is left");
        }
        let most = 20 + self.opened;
        for _ in 0..most {
            if !self.is_due() {
                break;
            }
            self.handle(Event::Timeout);
        }
        let next = self.node.next_timeout();
        assert!(!self.is_due(), "timeouts do not end: {next:?}");
        if self.node.stats().history_bytes > self.node.config().history_bytes {
            let is_empty = |name: &&str| self.node.history(name).next().is_none();
            assert!(NAMES.iter().all(is_empty), "M3.7: {:?}", self.node.stats());
        }
        self.node.check_replay();
    }

    fn is_due(&self) -> bool {
        let next = self.node.next_timeout();
        next.is_some_and(|(at, _)| at <= self.now.mono)
    }
}

fn is_extension(frame: &Frame) -> bool {
    HistoryFrame::parse(frame).is_some()
        || PrefixFrame::parse(frame).is_some()
        || fuzz_repair_frame(frame)
}

fn is_notice(frame: &Frame) -> bool {
    let fields: serde_json::Value = serde_json::from_slice(&frame.payload).unwrap_or_default();
    ["gap", "deleted", "stored", "unstored"]
        .iter()
        .any(|name| fields.get(name).is_some())
}
