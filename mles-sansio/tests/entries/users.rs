//! The runtime of the clients in random histories.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::client::{
    Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, Goodbye, ServerFeatures,
};
use mles_sansio::{ConnId, EntryId, Event, Frame, Seed};

use super::random_runs::{Run, SECOND};
use crate::net::{Packet, Party};

pub(super) const CHANNEL: &str = "c";

/// The user whose client does not ask for entries.
pub(super) const PLAIN: usize = 3;

/// Users below this one resend after a crash.
pub(super) const RESENDING_END: usize = 2;

/// User `n` has the uid `n`. Its message number `k` is the text `n k`.
pub(super) struct User {
    pub(super) client: Client,
    pub(super) conn: Option<Conn>,
    pub(super) said: u64,
    /// Its dials fail until then.
    pub(super) away_until: u64,
    /// Number of messages that were confirmed when a close frame last arrived.
    pub(super) closed_after: u64,
}

pub(super) struct Conn {
    id: ConnId,
    /// The index among the clients of the network.
    pub(super) client: usize,
    /// The host, and its id of the connection.
    pub(super) server: (usize, ConnId),
    /// The connection is lost after this many more packets.
    packets_left: usize,
    pub(super) frames: usize,
    is_live: bool,
    /// The last number of each SERVER on this connection.
    pub(super) numbers: BTreeMap<u64, u64>,
    /// The messages that the server had at the join or has accepted since.
    pub(super) available: Option<BTreeSet<EntryId>>,
}

impl User {
    pub(super) fn new(user: usize, seed: &Seed) -> Self {
        let mut config = ClientConfig::new(user.to_string(), CHANNEL);
        config.patient = true;
        config.backoff_most = Duration::from_secs(1);
        config.keep_alive = true;
        config.resend_after_crash = user < RESENDING_END;
        let client = Client::new(config, seed).unwrap();
        Self {
            client,
            conn: None,
            said: 0,
            away_until: 0,
            closed_after: 0,
        }
    }

    pub(super) fn next_timeout(&self) -> Option<u64> {
        self.client.next_timeout().map(|at| at.as_micros())
    }

    pub(super) fn is_settled(&self) -> bool {
        self.client.unconfirmed() == 0 && self.conn.as_ref().is_some_and(|conn| conn.is_live)
    }
}

impl Run {
    pub(super) fn say(&mut self, user: usize) {
        self.users[user].said += 1;
        let frame = Frame::text(format!("{user} {}", self.users[user].said));
        self.handle(user, ClientInput::Send { frame });
    }

    pub(super) fn wake(&mut self, user: usize) {
        self.handle(user, ClientInput::Timeout);
    }

    /// The client notices a loss. The server may not, and then gets the last packets late.
    pub(super) fn lose_connection(&mut self, user: usize) {
        let Some(conn) = &self.users[user].conn else {
            return;
        };
        let (client, frames, is_live) = (conn.client, conn.frames, conn.is_live);
        self.note("loss before K", user != PLAIN && frames < 2);
        self.note("loss in a replay", user != PLAIN && frames > 2 && !is_live);
        if let Some(wire) = self.net.clients[client].wire.filter(|_| self.draw(2) == 0) {
            let until = self.net.time + self.pick(&[0, 1, 3, 8]) * SECOND;
            self.stalled.insert((wire, 1), until);
        } else {
            self.net.part(client);
        }
        self.closed(user, Goodbye::Lost);
    }

    /// The outbox of the user overflows, if it has a frame.
    pub(super) fn overrun(&mut self, user: usize) {
        if let Some(conn) = &self.users[user].conn
            && let Some(pipe) = self.net.pipe_to(Party::Client(conn.client))
            && pipe.packets.iter().any(|it| matches!(it, Packet::Frame(_)))
        {
            let (host, conn) = conn.server;
            self.net.event(host, Event::Overrun { conn });
            self.run(0, 10);
            self.net.event(host, Event::Drained { conn });
            self.note("lag", true);
        }
    }

    /// The user reads all that this host has sent.
    pub(super) fn read_all(&mut self, user: usize, host: usize) {
        while let Some(conn) = self.users[user]
            .conn
            .as_ref()
            .filter(|it| it.server.0 == host)
            && let Some(wire) = self.net.clients[conn.client].wire
            && !self.net.wires[&wire][0].packets.is_empty()
        {
            self.deliver_to_client(conn.client, wire);
        }
    }

    pub(super) fn deliver_to_client(&mut self, client: usize, wire: usize) {
        let is_its = |user: &User| user.conn.as_ref().is_some_and(|it| it.client == client);
        let Some(user) = self.users.iter().position(is_its) else {
            return self.net.deliver(wire, 0);
        };
        let conn = self.users[user].conn.as_mut().unwrap();
        if conn.packets_left == 0 && !self.is_calm {
            return self.lose_connection(user);
        }
        conn.packets_left = conn.packets_left.saturating_sub(1);
        let conn = conn.id;
        // Pongs overtake what is queued.
        let packets = &mut self.net.pipe_to(Party::Client(client)).unwrap().packets;
        if let Some(at) = packets.iter().position(|it| *it == Packet::Pong) {
            packets.make_contiguous()[..=at].rotate_right(1);
        }
        let packet = packets[0].clone();
        self.net.deliver(wire, 0);
        match packet {
            Packet::Frame(frame) => {
                self.check_frame(user, &frame);
                self.handle(user, ClientInput::Heard);
                self.handle(user, ClientInput::Frame { conn, frame });
            }
            Packet::Ping => self.handle(user, ClientInput::Pinged),
            Packet::Pong => self.handle(user, ClientInput::Pong { conn }),
            Packet::Close(code) => {
                self.users[user].closed_after = self.users[user].client.accepted();
                self.closed(user, Goodbye::Close(code));
            }
            Packet::Lost => self.closed(user, Goodbye::Lost),
            Packet::Mark => {}
        }
    }

    fn closed(&mut self, user: usize, how: Goodbye) {
        let conn = self.users[user].conn.take().unwrap();
        self.net.abandon(conn.client);
        self.handle(user, ClientInput::Closed { conn: conn.id, how });
    }

    fn handle(&mut self, user: usize, input: ClientInput) {
        let outputs = Vec::from_iter(self.users[user].client.step(self.net.now(0), input));
        let mut next = None;
        for output in outputs {
            let open = &mut self.users[user].conn;
            match output {
                ClientOutput::Dial { conn } => next = Some(self.dial(user, conn)),
                ClientOutput::Send { conn, frame } => {
                    self.net
                        .send(open.as_ref().unwrap().client, Packet::Frame(frame));
                    next = Some(ClientInput::Written { conn });
                }
                ClientOutput::Drop { .. } => self.net.abandon(open.take().unwrap().client),
                ClientOutput::Deliver { delivery, envelope } => {
                    self.check_delivery(user, &delivery, envelope)
                }
                ClientOutput::Notice(ClientNotice::CaughtUp { .. }) => {
                    open.as_mut().unwrap().is_live = true;
                }
                ClientOutput::Notice(ClientNotice::Resumed { gap_possible: true }) => {
                    let view = &mut self.oracle.views[user];
                    view.gaps.push((self.net.time, view.messages.len()));
                }
                ClientOutput::Notice(ClientNotice::Ended(_))
                | ClientOutput::Close { .. }
                | ClientOutput::Refused { .. } => {
                    panic!("history {}: user {user}: {output:?}", self.seed)
                }
                ClientOutput::Ping { .. } => {
                    self.net.send(open.as_ref().unwrap().client, Packet::Ping)
                }
                ClientOutput::Notice(_) | ClientOutput::Room | _ => {}
            }
        }
        if let Some(event) = next {
            self.handle(user, event);
        }
    }

    /// Connects to a random server.
    fn dial(&mut self, user: usize, conn: ConnId) -> ClientInput {
        if self.net.time < self.users[user].away_until {
            return ClientInput::Failed {
                conn,
                lasting: false,
                retry_after: None,
            };
        }
        let host = self.draw(self.net.hosts.len());
        let client = self.net.open(host, &user.to_string(), CHANNEL);
        let wire = &self.net.wires[&self.net.clients[client].wire.unwrap()];
        let Party::Node(_, id) = wire[1].to else {
            panic!("a client's connection leads to a node");
        };
        self.users[user].conn = Some(Conn {
            id: conn,
            client,
            server: (host, id),
            packets_left: self.pick(&[0, 1, 2, 3, 4, 6, 9, 999, 999, 999, 999, 999, 999, 999]),
            frames: 0,
            is_live: false,
            numbers: BTreeMap::new(),
            available: None,
        });
        let mut features = ServerFeatures::default();
        features.marks_live = true;
        features.has_entries = user != PLAIN;
        ClientInput::Opened {
            conn,
            features: Some(features),
        }
    }
}
