//! The hot paths. Each begins with a received frame, and ends with the node's outputs or the bytes for each member.

use std::collections::VecDeque;
use std::io;

use mles_connection::outbound::{FrameSink, Outbound, SessionLimits, Step, Written};
use mles_sansio::{
    Config, ConnId, Event, Frame, Instant, Node, Nonces, Now, Output, PeerId, Role, Seed, Source,
    header,
};

/// A path, by its name in the budget.
pub(crate) struct Path {
    pub(crate) name: &'static str,
    /// Enough of them that rare work, such as a table that grows, hardly counts.
    pub(crate) repetitions: usize,
    /// Prepares this number of repetitions. Each call of the result is one.
    pub(crate) prepare: fn(usize) -> Repetition,
}

type Repetition = Box<dyn FnMut()>;

#[rustfmt::skip]
pub(crate) const PATHS: [Path; 6] = [
    Path { name: "join-empty", repetitions: 200, prepare: |count| join(count, false) },
    Path { name: "join-full", repetitions: 200, prepare: |count| join(count, true) },
    Path { name: "broadcast-1", repetitions: 1000, prepare: |count| broadcast(count, 1) },
    Path { name: "broadcast-100", repetitions: 200, prepare: |count| broadcast(count, 100) },
    Path { name: "broadcast-10000", repetitions: 10, prepare: |count| broadcast(count, 10_000) },
    Path { name: "merge", repetitions: 10, prepare: merge },
];

const NOW: Now = Now {
    mono: Instant::from_micros(0),
    unix: 1_700_000_000_000_000,
};
const CHANNEL: &str = "channel";
/// A full history has as many messages, and as many announcements: the default of the servers.
const HISTORY: usize = 200;
const PAYLOAD: usize = 100;
/// Bytes of the WebSocket header of a message of that size.
const FRAME_HEADER: usize = 2;
/// The connection between two servers, at both of them.
const LINK: ConnId = ConnId(u64::MAX);

/// A client joins a new channel, or one with a full history.
fn join(count: usize, full: bool) -> Repetition {
    let mut node = Node::new(Config::default(), &Seed([1; 32]));
    if full {
        fill_history(&mut node, "old");
    }
    let headers = (0..count).map(|n| match full {
        true => header::compose(&format!("new-{n}"), CHANNEL, None),
        false => header::compose("new", &format!("channel-{n}"), None),
    });
    let headers: Vec<Frame> = headers.collect();
    let mut joiners = (1 << 20..).map(ConnId).zip(headers);
    Box::new(move || {
        let (conn, header) = joiners.next().expect("a prepared header");
        let mut replayed = 0;
        enter(&mut node, conn, header, |output| {
            if let Output::Replay { frames, .. } = output {
                replayed = frames.len();
            }
        });
        assert_eq!(replayed, if full { 2 * HISTORY } else { 0 });
    })
}

/// A client sends a message to `members` others, whose sockets accept everything.
fn broadcast(count: usize, members: u64) -> Repetition {
    // The defaults of a server with one thread.
    let mut outbound = Outbound::new(SessionLimits {
        outbox: 1 << 20,
        max_message: 16 << 20,
        budget: 64 << 20,
    });
    let mut node = Node::new(Config::default(), &Seed([1; 32]));
    for conn in (0..=members).map(ConnId) {
        outbound.open(conn);
        let header = header::compose(&format!("client-{}", conn.0), CHANNEL, None);
        enter(&mut node, conn, header, |output| {
            if let Output::Join { .. } = output {
                let _ = outbound.execute_output(output);
            }
        });
    }
    let sender = ConnId(0);
    for _ in 0..HISTORY {
        handle(&mut node, message(sender), drop);
    }
    let messages: Vec<Event> = (0..count).map(|_| message(sender)).collect();
    let mut messages = messages.into_iter();
    Box::new(move || {
        let message = messages.next().expect("a prepared message");
        handle(&mut node, message, |output| {
            let _ = outbound.execute_output(output);
        });
        let mut sink = Sink { bytes: 0 };
        while let Some(Step::Write(conn)) = outbound.next_step() {
            let written = outbound.write(conn, &mut sink, drop);
            assert_eq!(written, Written::Everything);
        }
        assert_eq!(sink.bytes, members as usize * (FRAME_HEADER + PAYLOAD));
    })
}

/// Two servers connect to each other. Both have a full history of one channel.
fn merge(count: usize) -> Repetition {
    let server = |uid, seed| {
        let mut config = Config::default();
        config.peering.open = true;
        let mut node = Node::new(config, &Seed([seed; 32]));
        fill_history(&mut node, uid);
        node
    };
    let (mut dialer, acceptor) = (server("a", 1), server("b", 2));
    let peer = PeerId(0);
    handle(&mut dialer, Event::Peers { peers: vec![peer] }, drop);
    handle(&mut dialer, Event::Timeout, drop); // It dials.
    let mut pairs = vec![[dialer, acceptor]; count].leak().iter_mut();
    let conn = LINK;
    let nonces = Nonces {
        dialer: 1,
        acceptor: 2,
    };
    Box::new(move || {
        let nodes = pairs.next().expect("a prepared pair");
        let mut events = VecDeque::from([
            (1, opened(conn, Role::Peer(nonces))),
            (0, opened(conn, Role::Dialed { peer, nonces })),
        ]);
        while let Some((at, event)) = events.pop_front() {
            let mut send = |frame: &Frame| {
                let frame = frame.clone();
                events.push_back((1 - at, Event::Frame { conn, frame }));
            };
            let mut written = false;
            handle(&mut nodes[at], event, |output| match output {
                Output::Send { conn: LINK, frames } => frames.iter().for_each(&mut send),
                Output::Replay { conn: LINK, frames } => {
                    frames.iter().for_each(&mut send);
                    written = true;
                }
                _ => {}
            });
            if written {
                events.push_back((at, Event::Replayed { conn }));
            }
        }
        let [a, b] = nodes.each_ref().map(|node| node.history(CHANNEL));
        assert!(
            a.map(|record| record.order())
                .eq(b.map(|record| record.order()))
        );
    })
}

/// As many clients as a history has announcements join, and each sends a message.
fn fill_history(node: &mut Node, uid: &str) {
    for n in 0..HISTORY {
        let conn = ConnId(n as u64);
        let header = header::compose(&format!("{uid}-{n}"), CHANNEL, None);
        enter(node, conn, header, drop);
        handle(node, message(conn), drop);
    }
}

/// A client connects, joins, and receives its replay.
fn enter(node: &mut Node, conn: ConnId, header: Frame, mut each: impl FnMut(Output)) {
    handle(node, opened(conn, Role::Accepted), &mut each);
    let frame = header;
    handle(node, Event::Frame { conn, frame }, &mut each);
    handle(node, Event::Replayed { conn }, each);
}

fn opened(conn: ConnId, role: Role) -> Event {
    let source = Source(0);
    Event::Opened { conn, role, source }
}

fn message(conn: ConnId) -> Event {
    let frame = Frame::binary(vec![b'x'; PAYLOAD]);
    Event::Frame { conn, frame }
}

fn handle(node: &mut Node, event: Event, each: impl FnMut(Output)) {
    node.step(NOW, event).for_each(each);
}

/// Sockets that accept everything, and count the bytes.
struct Sink {
    bytes: usize,
}

impl FrameSink for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.bytes += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
