//! A server without peering, as bridges see it. It stores and replays the headers of its clients
//! unchanged, and sends no announcements.

use super::*;

/// History, sessions and settings of the server.
#[derive(Clone, Debug, Default)]
pub(crate) struct Older {
    /// The history of each channel.
    pub(crate) history: BTreeMap<String, Vec<Frame>>,
    /// Connections of nodes, with their channels after the header.
    pub(crate) sessions: BTreeMap<u64, Option<String>>,
    /// Its own clients.
    pub(crate) clients: Vec<Foreign>,
    /// Limit on messages in a history.
    pub(crate) limit: Option<usize>,
    /// Connections with lower ids accept data and send nothing, as if a proxy had lost them.
    silent_before: u64,
    /// A newer server: it answers pings, and pings only silent connections.
    pub(crate) pongs: bool,
    /// It also declares that it marks the end of a replay.
    marks: bool,
    /// It breaks that promise.
    pub(crate) omits_marker: bool,
    /// It reads nothing for now.
    pub(crate) is_stalled: bool,
    /// When it pings its sessions next.
    ping: u64,
    /// It answers each header by closing with this code.
    pub(crate) refuses: Option<u16>,
    /// It answers longer messages by closing with 1009.
    pub(crate) largest: Option<usize>,
    next: u64,
}

#[derive(Clone, Debug)]
pub(crate) struct Foreign {
    channel: String,
    /// All received frames, in order.
    pub(crate) received: Vec<Frame>,
}

impl Older {
    /// The id of the next connection, which is also their number so far.
    pub(crate) fn next_session(&self) -> u64 {
        self.next
    }

    /// Turns it into a server that marks replays and answers pings, or back.
    pub(crate) fn set_modern(&mut self, is_modern: bool) {
        (self.marks, self.pongs) = (is_modern, is_modern);
    }

    /// When the next ping is due, if it has sessions.
    pub(super) fn next_ping(&self) -> Option<u64> {
        (!self.sessions.is_empty() && !self.pongs).then_some(self.ping)
    }
}

impl Net {
    /// The network answers a dial of a bridge.
    pub(crate) fn connect_bridge(&mut self, host: usize, dial: DialId, works: bool) {
        self.bridge_dials.retain(|waiting| *waiting != (host, dial));
        if !works {
            let why = DialFault::Unreachable;
            return self.event(host, Event::BridgeFailed { dial, why });
        }
        let id = self.older.next;
        self.older.next += 1;
        if self.older.sessions.is_empty() {
            self.older.ping = self.time + PING_INTERVAL;
        }
        self.older.sessions.insert(id, None);
        let conn = self.conn(host);
        self.wire([Party::Node(host, conn), Party::Older(id)]);
        let (role, source) = (
            Role::Bridged {
                dial,
                marks_live: self.older.marks,
            },
            Source(0),
        );
        self.event(host, Event::Opened { conn, role, source });
        if self.older.pongs {
            self.event(host, Event::Pong { conn });
        }
    }

    pub(super) fn older_pings(&mut self) {
        self.older.ping = self.time + PING_INTERVAL;
        let alive = self.older.sessions.range(self.older.silent_before..);
        for id in alive.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.older_sends(id, [Packet::Ping]);
        }
    }

    /// All current connections stop delivering in both directions, without notice.
    pub(crate) fn older_falls_silent(&mut self) {
        self.older.silent_before = self.older.next;
    }

    /// A client joins the older server.
    pub(crate) fn foreign_join(&mut self, uid: &str, channel: &str) -> usize {
        let history = self.older.history.entry(channel.into()).or_default();
        let received = history.clone();
        let key = mles_sansio::Key::new(b"key").expect("a key");
        history.push(mles_sansio::header::compose(uid, channel, Some(&key)));
        let channel = channel.into();
        self.older.clients.push(Foreign { channel, received });
        self.older.clients.len() - 1
    }

    /// A client of the older server sends a message.
    pub(crate) fn foreign_send(&mut self, client: usize, frame: impl Into<Frame>) {
        let channel = self.older.clients[client].channel.clone();
        self.older_accepts(&channel, &frame.into(), None, Some(client));
    }

    /// What a client of the older server has received, besides announcements.
    pub(crate) fn foreign_messages(&self, client: usize) -> Vec<String> {
        messages(&self.older.clients[client].received)
    }

    /// The older server restarts without history.
    pub(crate) fn older_restarts(&mut self) {
        self.older_loses_all();
        self.older.history.clear();
    }

    /// All its connections break.
    pub(crate) fn older_loses_all(&mut self) {
        let older = |wire: &Rc<Wire>| matches!(wire[1].to, Party::Older(_));
        let wires = self.wires.iter().filter(|(_, wire)| older(wire));
        for id in wires.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.cut(id);
        }
    }

    /// It closes all connections. Packets on the way to it are lost.
    pub(crate) fn older_closes_all(&mut self, code: u16) {
        for id in std::mem::take(&mut self.older.sessions).into_keys() {
            self.older_sends(id, [Packet::Close(code)]);
        }
    }

    /// A packet arrives at the older server.
    pub(super) fn older_hears(&mut self, id: u64, packet: Packet) {
        match packet {
            Packet::Frame(_) if id < self.older.silent_before => {}
            Packet::Frame(frame) => match self.older.sessions.get(&id) {
                Some(Some(_)) if frame.payload.len() > self.older.largest.unwrap_or(usize::MAX) => {
                    self.older.sessions.remove(&id);
                    self.older_sends(id, [Packet::Close(1009)]);
                }
                Some(Some(channel)) => {
                    let channel = channel.clone();
                    self.older_accepts(&channel, &frame, Some(id), None);
                }
                Some(None) => self.older_welcomes(id, frame),
                None => {}
            },
            Packet::Close(_) | Packet::Lost => drop(self.older.sessions.remove(&id)),
            Packet::Ping if self.older.pongs => {
                if id >= self.older.silent_before {
                    self.older_sends(id, [Packet::Pong]);
                }
            }
            Packet::Ping => panic!("it would spread a ping: bridges send none (B1.3)"),
            Packet::Pong | Packet::Mark => {}
        }
    }

    fn older_welcomes(&mut self, id: u64, header: Frame) {
        if let Some(code) = self.older.refuses {
            self.older.sessions.remove(&id);
            return self.older_sends(id, [Packet::Close(code)]);
        }
        let said = mles_sansio::header::parse(&header).expect("a header");
        let channel = said.channel.to_string();
        let history = self.older.history.entry(channel.clone()).or_default();
        let mut replay: Vec<Packet> = history.iter().cloned().map(Packet::Frame).collect();
        let fields: serde_json::Value = serde_json::from_slice(&header.payload).expect("JSON");
        if let Some(marker) = fields["live"].as_str() {
            assert!(self.older.marks, "it would store and replay the field");
            let marker = Packet::Frame(Frame::text(marker.to_owned()));
            replay.extend((!self.older.omits_marker).then_some(marker));
        }
        history.push(if self.older.marks {
            Frame::text(crate::common::announcement(&said.uid, &channel)) // J3.1
        } else {
            header
        });
        self.older.sessions.insert(id, Some(channel));
        self.older_sends(id, replay);
    }

    fn older_accepts(
        &mut self,
        channel: &str,
        frame: &Frame,
        session: Option<u64>,
        client: Option<usize>,
    ) {
        let history = self.older.history.entry(channel.into()).or_default();
        history.push(frame.clone());
        let limit = self.older.limit.unwrap_or(200);
        history.drain(..history.len().saturating_sub(limit));
        let clients = self.older.clients.iter_mut().enumerate();
        for (_, other) in clients.filter(|(n, it)| Some(*n) != client && it.channel == channel) {
            other.received.push(frame.clone());
        }
        let others = self.older.sessions.iter();
        let others =
            others.filter(|(id, on)| Some(**id) != session && on.as_deref() == Some(channel));
        for id in others.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.older_sends(id, [Packet::Frame(frame.clone())]);
        }
    }

    fn older_sends(&mut self, id: u64, packets: impl IntoIterator<Item = Packet>) {
        if let Some(pipe) = self.pipe_from(Party::Older(id)) {
            pipe.packets.extend(packets);
        }
    }
}

/// Ping interval of the public server, in microseconds.
const PING_INTERVAL: u64 = 24_000_000;
