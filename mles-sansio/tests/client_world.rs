//! Clients and a node, connected by a network that delays, loses and hangs. In the end every client
//! has every message once and in order.

use std::collections::VecDeque;
use std::time::Duration;

use mles_sansio::client::{
    Age, Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, End, Goodbye,
    ServerFeatures,
};
use mles_sansio::{Config, ConnId, Event, Frame, Instant, Output, Seed};
use proptest::prelude::*;

use crate::{common, search};

mod steps;

use steps::{Step, steps};

/// A packet on the way to the server.
#[derive(Clone, Debug)]
enum Up {
    Open,
    Frame(Frame),
    Pong,
    Close,
}

/// A packet on the way to a client.
#[derive(Clone, Debug)]
enum Down {
    Frame(Frame, Age),
    Ping,
    Close(u16),
}

/// A connection: the state of both ends, and packets in between.
#[derive(Clone, Debug)]
struct Link {
    conn: ConnId,
    up: VecDeque<(Up, Instant)>,
    down: VecDeque<(Down, Instant)>,
    /// The server does not read, because it processes the first frame.
    held: bool,
    /// The server has closed it.
    over: bool,
}

impl Link {
    /// Whether the server does not know of it yet.
    fn is_opening(&self) -> bool {
        matches!(self.up.front(), Some((Up::Open, _)))
    }

    fn send<'a>(&mut self, frames: impl Iterator<Item = &'a Frame>, age: Age, now: Instant) {
        let packets = frames.map(|it| (Down::Frame(it.clone(), age), now));
        self.down.extend(packets);
    }
}

struct World {
    host: common::World,
    clients: Vec<Client>,
    /// The current dial of each client.
    dials: Vec<Option<ConnId>>,
    links: Vec<Option<Link>>,
    ghosts: Vec<Link>,
    next: u64,
    /// Whether the current frame was replayed to the client.
    age: Age,
    sent: Vec<Vec<String>>,
    got: Vec<Vec<Frame>>,
    ended: Vec<Option<End>>,
}

impl World {
    fn new() -> Self {
        let config = Config {
            history_limit: 100_000,
            ..Config::default()
        };
        let client = |number: usize| {
            let config = ClientConfig {
                patient: true,
                checkpoint: number == 0,
                queue_messages: if number == 0 { 5 } else { 1000 },
                ..ClientConfig::new(format!("client {number}"), "world")
            };
            Client::new(config, &Seed([number as u8; 32])).expect("good names")
        };
        Self {
            host: common::World::seeded(config, &Seed([9; 32])),
            clients: (0..CLIENTS).map(client).collect(),
            dials: vec![None; CLIENTS],
            links: vec![None; CLIENTS],
            ghosts: Vec::new(),
            next: 0,
            age: Age::Live,
            sent: vec![Vec::new(); CLIENTS],
            got: vec![Vec::new(); CLIENTS],
            ended: vec![None; CLIENTS],
        }
    }

    fn client(&mut self, who: usize, event: ClientInput) {
        let now = self.host.now;
        let outputs: Vec<_> = self.clients[who].step(now, event).collect();
        let mut sent = None;
        for output in outputs {
            match output {
                ClientOutput::Dial { conn } => self.dials[who] = Some(conn),
                ClientOutput::Send { conn, frame } => {
                    sent = Some(conn);
                    self.put(who, Up::Frame(frame));
                }
                ClientOutput::Close { .. } => self.put(who, Up::Close),
                ClientOutput::Drop { .. } => {
                    self.dials[who] = None;
                    self.ghosts.extend(self.links[who].take());
                }
                ClientOutput::Deliver { delivery, .. } => {
                    if marks(who) {
                        assert_eq!(delivery.age, self.age, "J2.7: {:?}", delivery.frame);
                    }
                    if delivery.joined.is_none() {
                        self.got[who].push(delivery.frame);
                    }
                }
                ClientOutput::Refused { frame, .. } => {
                    let text = String::from_utf8(frame.payload.to_vec()).expect("text");
                    assert_eq!(self.sent[who].pop(), Some(text), "back-pressure");
                }
                ClientOutput::Notice(ClientNotice::Ended(end)) => self.ended[who] = Some(end),
                ClientOutput::Room | ClientOutput::Notice(_) | _ => {}
            }
        }
        if let Some(conn) = sent {
            self.client(who, ClientInput::Written { conn });
        }
    }

    fn put(&mut self, who: usize, up: Up) {
        let now = self.host.now.mono;
        if let Some(link) = &mut self.links[who] {
            link.up.push_back((up, now));
        }
    }

    fn link(&mut self, conn: ConnId) -> Option<&mut Link> {
        let links = self.links.iter_mut().flatten();
        links.chain(&mut self.ghosts).find(|link| link.conn == conn)
    }

    fn server(&mut self, event: Event) {
        let now = self.host.now.mono;
        for output in self.host.event(event) {
            match output {
                Output::Replay { conn, frames } => {
                    if let Some(link) = self.link(conn) {
                        link.send(frames.iter(), Age::History, now);
                    }
                    self.server(Event::Replayed { conn });
                }
                Output::Broadcast { except, frames, .. } => {
                    // All clients are on one channel. A held connection is not a member yet.
                    let links = self.links.iter_mut().flatten().chain(&mut self.ghosts);
                    for link in links.filter(|l| Some(l.conn) != except && !l.over && !l.held) {
                        link.send(frames.iter(), Age::Live, now);
                    }
                }
                Output::Resume { conn, .. } => {
                    if let Some(link) = self.link(conn) {
                        link.held = false;
                    }
                }
                Output::Ping { conn } => {
                    if let Some(link) = self.link(conn) {
                        link.down.push_front((Down::Ping, now));
                    }
                }
                Output::Discard { conn } => {
                    if let Some(link) = self.link(conn) {
                        link.down.clear();
                    }
                }
                Output::Close { conn, why } => {
                    if let Some(link) = self.link(conn) {
                        link.over = true;
                        link.down.push_back((Down::Close(why.code()), now));
                    }
                }
                Output::Send { conn, frames } => {
                    if let Some(link) = self.link(conn) {
                        // The client delivers these frames as history.
                        link.send(frames.iter(), Age::History, now);
                    }
                }
                _ => {}
            }
        }
    }

    /// One packet arrives at the server.
    fn arrive(&mut self, conn: ConnId) -> bool {
        let Some(link) = self.link(conn) else {
            return false;
        };
        if link.held && !link.is_opening() && !link.over {
            return false;
        }
        let Some((up, _)) = link.up.pop_front() else {
            return false;
        };
        if link.over {
            return true;
        }
        match up {
            Up::Open => {
                link.held = false;
                self.server(common::open(conn.0));
                let link = self.link(conn).expect("it is there");
                // The header arrives together with the opening.
                if let Some((Up::Frame(frame), _)) = link.up.pop_front() {
                    link.held = true;
                    self.server(Event::Frame { conn, frame });
                }
            }
            Up::Frame(frame) => self.server(Event::Frame { conn, frame }),
            Up::Pong => self.server(Event::Pong { conn }),
            Up::Close => self.server(common::close_frame(conn.0)),
        }
        true
    }

    /// One packet arrives at a client.
    fn receive(&mut self, who: usize) -> bool {
        let Some(link) = &mut self.links[who] else {
            return false;
        };
        let Some((down, _)) = link.down.pop_front() else {
            return false;
        };
        let conn = self.clients_conn(who);
        match down {
            Down::Frame(frame, age) => {
                self.age = age;
                self.client(who, ClientInput::Frame { conn, frame });
            }
            Down::Ping => self.put(who, Up::Pong),
            Down::Close(code) => {
                self.links[who] = None;
                let how = Goodbye::Close(code);
                self.client(who, ClientInput::Closed { conn, how });
            }
        }
        true
    }

    /// The id that the client has given its connection.
    fn clients_conn(&self, who: usize) -> ConnId {
        let link = self.links[who].as_ref().expect("it is connected");
        ConnId(link.conn.0 & 0xffff_ffff)
    }

    fn dialed(&mut self, who: usize, works: bool) {
        let Some(conn) = self.dials[who].take() else {
            return;
        };
        if !works {
            let lasting = false;
            return self.client(
                who,
                ClientInput::Failed {
                    conn,
                    lasting,
                    retry_after: None,
                },
            );
        }
        self.next += 1;
        let link = Link {
            conn: ConnId(self.next << 32 | conn.0),
            up: [(Up::Open, self.host.now.mono)].into(),
            down: VecDeque::new(),
            held: true,
            over: false,
        };
        self.links[who] = Some(link);
        if who == UNTOLD {
            return self.client(
                who,
                ClientInput::Opened {
                    conn,
                    features: None,
                },
            );
        }
        let mut features = ServerFeatures::default();
        features.marks_live = marks(who);
        self.client(
            who,
            ClientInput::Opened {
                conn,
                features: Some(features),
            },
        );
    }

    fn cut(&mut self, who: usize, both: bool) {
        if self.links[who].is_none() {
            return;
        }
        let conn = self.clients_conn(who);
        let link = self.links[who].take().expect("it is connected");
        // If a header arrived after a newer connection had joined, it would look like another
        // client's.
        if both || link.is_opening() {
            self.lose(&link);
        } else {
            self.ghosts.push(link);
        }
        let how = Goodbye::Lost;
        self.client(who, ClientInput::Closed { conn, how });
    }

    /// The server notices the end of a connection, if it still has it.
    fn lose(&mut self, link: &Link) {
        if !link.is_opening() && !link.over {
            self.server(common::lost(link.conn.0));
        }
    }

    fn wait(&mut self, span: Duration) {
        let until = self.host.now.mono + span;
        loop {
            let of_clients = self.clients.iter().filter_map(Client::next_timeout);
            let of_node = self.host.node.next_timeout().map(|(at, _)| at);
            // Data that stays unacknowledged ends the connection.
            let stuck = |link: &Link| link.up.front().map(|(_, at)| *at + ACKNOWLEDGED);
            let late = |link: &Link| {
                let header = link.up.front().filter(|(up, _)| matches!(up, Up::Open));
                let down = link.down.front().map(|(_, at)| *at);
                let oldest = header.map(|(_, at)| *at).into_iter().chain(down).min();
                oldest.map(|at| at + LATENCY)
            };
            let of_links = self.links.iter().flatten();
            let of_links = of_links
                .flat_map(|link| [stuck(link), late(link)])
                .flatten();
            let next = of_clients.chain(of_node).chain(of_links).min();
            let Some(at) = next.filter(|at| *at <= until) else {
                break;
            };
            self.host.advance(at.since(self.host.now.mono));
            for who in 0..CLIENTS {
                let now = self.host.now.mono;
                if let Some(link) = &self.links[who]
                    && late(link).is_some_and(|at| at <= now)
                {
                    let conn = link.conn;
                    if link.is_opening() {
                        self.arrive(conn);
                    } else {
                        self.receive(who);
                    }
                }
                if self.links[who]
                    .as_ref()
                    .is_some_and(|link| stuck(link).is_some_and(|at| at <= now))
                {
                    self.cut(who, false);
                }
                if self.clients[who].next_timeout().is_some_and(|at| at <= now) {
                    self.client(who, ClientInput::Timeout);
                }
            }
            if self.host.is_due() {
                self.server(Event::Timeout);
            }
        }
        self.host.advance(until.since(self.host.now.mono));
    }

    /// From here on everything works.
    fn settle(&mut self) {
        for round in 0..3000 {
            for who in 0..CLIENTS {
                self.dialed(who, true);
                while let Some(conn) = self.links[who].as_ref().map(|link| link.conn)
                    && (self.receive(who) || self.arrive(conn))
                {}
            }
            self.wait(Duration::from_millis(100));
            if round == 2000 {
                for who in 0..CLIENTS {
                    self.client(who, ClientInput::Finish);
                }
            }
        }
    }
}

/// All messages were accepted once and in the order of each sender. Every client received those of
/// the others once and in the server's order, and knows that it is done.
fn check(steps: &[Step]) -> Result<(), TestCaseError> {
    let mut world = World::new();
    for step in steps {
        world.step(step);
    }
    world.settle();
    let history: Vec<_> = world.host.node.history("world").collect();
    let messages: Vec<_> = history
        .iter()
        .filter(|entry| !entry.frame.payload.starts_with(b"{"))
        .collect();
    for who in 0..CLIENTS {
        let uid = format!("client {who}");
        let own = messages.iter().filter(|entry| *entry.uid == *uid);
        let own: Vec<_> = own.map(|entry| entry.frame.clone()).collect();
        let sent: Vec<_> = world.sent[who].iter().cloned().map(Frame::text).collect();
        prop_assert_eq!(own, sent, "accepted of client {}", who);
        let others = messages.iter().filter(|entry| *entry.uid != *uid);
        let others: Vec<_> = others.map(|entry| entry.frame.clone()).collect();
        prop_assert_eq!(&world.got[who], &others, "delivered to client {}", who);
        prop_assert_eq!(world.ended[who], Some(End::Done));
    }
    Ok(())
}

/// J2.1, J2.3, L2.7, X1.4: whatever the network does.
#[test]
fn every_message_is_delivered_once() {
    search::random((256, 2500), steps(), |steps| check(&steps));
}

const CLIENTS: usize = 3;

/// This client is not told whether the server marks the end of a replay.
const UNTOLD: usize = 0;

/// Whether a client assumes that the server marks the end of a replay. All three cases have to work
/// (J2.8).
fn marks(who: usize) -> bool {
    who == 1
}

/// Delay of a header, and of frames from the server.
const LATENCY: Duration = Duration::from_millis(500);

/// Time after which unacknowledged data ends a connection.
const ACKNOWLEDGED: Duration = Duration::from_secs(20);
