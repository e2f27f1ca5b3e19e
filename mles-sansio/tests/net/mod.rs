//! A network of nodes and clients. Connections are ordered and reliable while they last, and may
//! break at any time. The test decides what happens next: which connection delivers, which dial is
//! answered, which timer fires.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::hash::Hash;
use std::rc::Rc;
use std::time::Duration;

use mles_sansio::{
    Config, ConnId, DialFault, DialId, Ending, Entry, Event, Frame, GroupId, Input, Instant, Name,
    Node, NodeId, Nonces, Notice, Now, Output, PeerId, Record, Role, Seed, Source,
};

use crate::common::{START, text_of};

pub(crate) mod backbone;
mod callers;
mod older;
mod states;
mod steps;
mod trees;
mod wires;

use backbone::FIRST;
pub(crate) use trees::part_of_each;

/// A packet on the way in one direction of a connection.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Packet {
    Frame(Frame),
    /// The end of a batch. When it is reached, the sender's runtime reports the batch as written.
    Mark,
    Ping,
    Pong,
    Close(u16),
    Lost,
}

/// The end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Party {
    Node(usize, ConnId),
    Client(usize),
    /// A connection of the server without peering.
    Older(u64),
    /// The adapter of a connection to an engine.
    Adapter(u64),
}

/// One direction of a connection, towards `to`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Pipe {
    pub(crate) to: Party,
    pub(crate) packets: VecDeque<Packet>,
    /// Nothing was delivered yet.
    fresh: bool,
    /// The receiver does not read: a node that has received the first message, but not resumed.
    held: bool,
    /// The receiver has forgotten the connection.
    deaf: bool,
}

/// A connection: the directions towards the dialer and towards the acceptor.
pub(crate) type Wire = [Pipe; 2];

#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub(crate) node: Node,
    pub(crate) groups: BTreeMap<GroupId, BTreeSet<ConnId>>,
    /// Dials that the network has not answered yet.
    pub(crate) dials: BTreeSet<PeerId>,
    /// How far the wall clock is ahead, in microseconds.
    pub(crate) offset: i64,
    pub(crate) up: bool,
    next_conn: u64,
    /// The node's digest, until the next event.
    digest: Cell<Option<u128>>,
}

#[derive(Clone, Debug)]
pub(crate) struct Client {
    pub(crate) host: usize,
    pub(crate) channel: String,
    pub(crate) wire: Option<usize>,
    /// All received frames, in order.
    pub(crate) received: Vec<Frame>,
    pub(crate) code: Option<u16>,
    pub(crate) lagging: bool,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Net {
    /// Reference counted, so that a clone of the network copies little.
    pub(crate) hosts: Vec<Rc<Host>>,
    pub(crate) wires: BTreeMap<usize, Rc<Wire>>,
    pub(crate) clients: Vec<Client>,
    pub(crate) time: u64,
    next_wire: usize,
    /// A server for bridges, and unanswered dials of bridges.
    pub(crate) older: older::Older,
    pub(crate) bridge_dials: Vec<(usize, DialId)>,
    /// Engines that hosts share, and their connections.
    pub(crate) backbones: backbone::Backbones,
    pub(crate) engines_are_away: bool,
    /// All messages ever accepted, if nodes report them.
    pub(crate) accepted: BTreeMap<String, BTreeMap<(u64, NodeId, u64), Entry>>,
    /// The same for each host that accepted them, with the time, in the order of acceptance.
    pub(crate) stored: Vec<(usize, u64, Record)>,
    pub(crate) notices: Vec<(usize, Notice)>,
    pub(crate) log: Option<Vec<String>>,
    /// If present, this collects all outputs by host.
    pub(crate) outputs: Option<Vec<(usize, Output)>>,
}

/// Seeds whose node ids are ascending.
pub(crate) fn seeds(count: usize) -> Vec<Seed> {
    let mut seeds: Vec<Seed> = (0..count).map(|n| Seed([n as u8 + 1; 32])).collect();
    seeds.sort_by_key(NodeId::of);
    seeds
}

/// The texts of the frames that are not headers or announcements.
pub(crate) fn messages(frames: &[Frame]) -> Vec<String> {
    let texts = frames.iter().map(text_of);
    texts.filter(|text| !text.starts_with('{')).collect()
}

impl Net {
    /// Nodes with these settings and ascending ids, without peers.
    pub(crate) fn of(configs: impl IntoIterator<Item = Config>) -> Self {
        let configs: Vec<Config> = configs.into_iter().collect();
        let mut net = Self::default();
        for (seed, config) in seeds(configs.len()).iter().zip(configs) {
            net.add(config, seed, 0);
        }
        net
    }

    /// As `of`, but each node has the one before it as its peer.
    pub(crate) fn chain(configs: impl IntoIterator<Item = Config>) -> Self {
        let mut net = Self::of(configs);
        for host in 1..net.hosts.len() {
            net.peers(host, &[host - 1]);
        }
        net
    }

    /// Adds a node without peers. Entry `n` of a list of peers is host `n`.
    pub(crate) fn add(&mut self, config: Config, seed: &Seed, offset: i64) -> usize {
        self.hosts.push(Rc::new(Host {
            node: Node::new(config, seed),
            groups: BTreeMap::new(),
            dials: BTreeSet::new(),
            offset,
            up: true,
            next_conn: 1,
            digest: Cell::new(None),
        }));
        self.hosts.len() - 1
    }

    pub(crate) fn peers(&mut self, host: usize, peers: &[usize]) {
        let peers = peers.iter().map(|peer| PeerId(*peer as u32)).collect();
        self.event(host, Event::Peers { peers });
    }

    pub(crate) fn now(&self, host: usize) -> Now {
        let unix = (START + self.time).saturating_add_signed(self.hosts[host].offset);
        let mono = Instant::from_micros(self.time);
        Now { mono, unix }
    }

    /// Passes an event to a node and executes its outputs.
    pub(crate) fn event(&mut self, host: usize, event: Event) {
        self.step(host, event);
    }

    /// Gives a node an entry from its store.
    pub(crate) fn restore(&mut self, host: usize, channel: &Name, record: Record) {
        let channel = channel.clone();
        self.step(host, Input::Restore { channel, record });
    }

    fn host(&mut self, host: usize) -> &mut Host {
        let host = Rc::make_mut(&mut self.hosts[host]);
        host.digest.set(None);
        host
    }

    /// Sets how far the clock of a host is ahead of the network's, in microseconds.
    pub(crate) fn set_clock(&mut self, host: usize, offset: i64) {
        self.host(host).offset = offset;
    }

    fn execute(&mut self, host: usize, output: Output) {
        match output {
            Output::Send { conn, frames } => {
                self.push(host, conn, frames.iter().cloned().map(Packet::Frame));
            }
            Output::Broadcast {
                group,
                except,
                frames,
            } => {
                let members = self.hosts[host].groups.get(&group);
                let members: Vec<ConnId> = members.into_iter().flatten().copied().collect();
                for conn in members.into_iter().filter(|conn| Some(*conn) != except) {
                    self.push(host, conn, frames.iter().cloned().map(Packet::Frame));
                }
            }
            Output::Replay { conn, frames } => {
                let frames = frames.iter().cloned().map(Packet::Frame);
                self.push(host, conn, frames.chain([Packet::Mark]));
            }
            Output::Join { conn, group } => {
                self.leave_all(host, conn);
                let members = self.host(host).groups.entry(group).or_default();
                members.insert(conn);
            }
            Output::Leave { conn, .. } => self.leave_all(host, conn),
            Output::Resume { conn, .. } => {
                if let Some(pipe) = self.pipe_to(Party::Node(host, conn)) {
                    pipe.held = false;
                    pipe.fresh = false;
                }
            }
            Output::Ping { conn } => self.push(host, conn, [Packet::Ping]),
            Output::Discard { conn } => {
                if let Some(pipe) = self.pipe_from(Party::Node(host, conn)) {
                    pipe.packets.clear();
                }
            }
            Output::Close { conn, why } => {
                self.leave_all(host, conn);
                self.push(host, conn, [Packet::Close(why.code())]);
                if let Some((id, side)) = self.find(Party::Node(host, conn))
                    && let Some(wire) = self.wire_mut(id)
                {
                    wire[side].deaf = true;
                    wire[side].packets.clear();
                    if wire[1 - side].deaf {
                        self.wires.remove(&id);
                    }
                }
            }
            Output::Dial { peer } => {
                let new = self.host(host).dials.insert(peer);
                assert!(new, "one dial of a peer at a time");
            }
            Output::DialBridge { dial, .. } => self.bridge_dials.push((host, dial)),
            Output::Store {
                channel, record, ..
            } => {
                let channel = self.accepted.entry(channel.to_string()).or_default();
                channel.insert(record.order(), record.entry.clone());
                self.stored.push((host, self.time, record));
            }
            Output::Notice(notice) => {
                if let Notice::Lagging { conn, .. } = notice
                    && let Some((id, side)) = self.find(Party::Node(host, conn))
                    && let Party::Client(client) = self.wires[&id][1 - side].to
                {
                    self.clients[client].lagging = true;
                }
                self.notices.push((host, notice));
            }
            _ => {}
        }
    }

    fn leave_all(&mut self, host: usize, conn: ConnId) {
        for group in self.host(host).groups.values_mut() {
            group.remove(&conn);
        }
    }

    /// The network answers a dial. It fails if the peer does not run or `works` is false.
    pub(crate) fn connect(&mut self, host: usize, peer: PeerId, works: bool) {
        self.host(host).dials.remove(&peer);
        let other = peer.0 as usize;
        let engine = other >= FIRST;
        if works && engine && !self.engines_are_away {
            return self.connect_backbone(host, peer);
        }
        if !works || engine || !self.hosts[other].up {
            let why = DialFault::Unreachable;
            return self.event(host, Event::DialFailed { peer, why });
        }
        let (dialer, acceptor) = (self.conn(host), self.conn(other));
        let id = self.wire([Party::Node(host, dialer), Party::Node(other, acceptor)]);
        let nonce = id as u128 + 1;
        let nonces = Nonces {
            dialer: nonce,
            acceptor: nonce << 64,
        };
        let source = Source(0);
        let (conn, role) = (acceptor, Role::Peer(nonces));
        self.event(other, Event::Opened { conn, role, source });
        let (conn, role) = (dialer, Role::Dialed { peer, nonces });
        self.event(host, Event::Opened { conn, role, source });
    }

    /// A client connects and sends its header.
    pub(crate) fn join(&mut self, host: usize, uid: &str, channel: &str) -> usize {
        let header = mles_sansio::header::compose(uid, channel, None);
        self.join_with(host, uid, channel, header)
    }

    pub(crate) fn join_with(
        &mut self,
        host: usize,
        uid: &str,
        channel: &str,
        header: Frame,
    ) -> usize {
        let client = self.open(host, uid, channel);
        self.send(client, Packet::Frame(header));
        client
    }

    /// A client connects.
    pub(crate) fn open(&mut self, host: usize, uid: &str, channel: &str) -> usize {
        let client = self.clients.len();
        let conn = self.conn(host);
        let wire = self.wire([Party::Client(client), Party::Node(host, conn)]);
        self.clients.push(Client {
            host,
            channel: channel.into(),
            wire: Some(wire),
            received: Vec::new(),
            code: None,
            lagging: false,
        });
        if let Some(log) = &mut self.log {
            log.push(format!(
                "client {client} is {uid} on {channel}: {conn} of n{host}"
            ));
        }
        let (role, source) = (Role::Accepted, Source(0));
        self.event(host, Event::Opened { conn, role, source });
        client
    }

    /// A client sends a text message.
    pub(crate) fn say(&mut self, client: usize, text: &str) {
        self.send(client, Packet::Frame(text.into()));
    }

    /// Everything that a client has received.
    pub(crate) fn received(&self, client: usize) -> Vec<String> {
        self.clients[client].received.iter().map(text_of).collect()
    }

    /// What a client has received, besides announcements.
    pub(crate) fn messages(&self, client: usize) -> Vec<String> {
        messages(&self.clients[client].received)
    }

    /// A host stops without notice and restarts without history, with another node id.
    pub(crate) fn restart(&mut self, host: usize, seed: &Seed, peers: &[usize]) {
        let is_here = |pipe: &Pipe| matches!(pipe.to, Party::Node(at, _) if at == host);
        let wires = self.wires.values_mut();
        for wire in wires.filter(|wire| wire.iter().any(is_here)) {
            for pipe in Rc::make_mut(wire) {
                pipe.packets = [Packet::Lost].into();
                pipe.deaf |= is_here(pipe);
            }
        }
        let host_state = self.host(host);
        let config = host_state.node.config().clone();
        host_state.node = Node::new(config, seed);
        host_state.groups.clear();
        host_state.dials.clear();
        self.peers(host, peers);
    }

    /// Hosts with a due timer.
    pub(crate) fn due(&self) -> Vec<usize> {
        let due = |host: &Host| {
            let next = host.node.next_timeout();
            host.up && next.is_some_and(|(at, _)| at.as_micros() <= self.time)
        };
        (0..self.hosts.len())
            .filter(|host| due(&self.hosts[*host]))
            .collect()
    }

    /// Handles timeouts until none is due. Returns their number.
    pub(crate) fn run_timers(&mut self) -> usize {
        let mut count = 0;
        while let Some(host) = self.due().first().copied() {
            self.event(host, Event::Timeout);
            count += 1;
        }
        count
    }

    /// Advances the time to the next timer within `most`. Returns whether there was one.
    pub(crate) fn advance(&mut self, most: Duration) -> bool {
        let until = self.time + most.as_micros() as u64;
        let timers = self.hosts.iter().filter_map(|it| it.node.next_timeout());
        let timers = timers.map(|(at, _)| at.as_micros());
        let ping = self.older.next_ping();
        let next = timers.chain(ping).min();
        let next = next.filter(|next| *next <= until);
        self.time = self.time.max(next.unwrap_or(until));
        if next.is_some() && ping == next {
            self.older_pings();
        }
        next.is_some()
    }

    pub(crate) fn dials(&self) -> Vec<(usize, PeerId)> {
        let hosts = self.hosts.iter().enumerate();
        hosts
            .flat_map(|(host, state)| state.dials.iter().map(move |peer| (host, *peer)))
            .collect()
    }

    pub(crate) fn settle(&mut self, seconds: u64) {
        self.settle_for(Duration::from_secs(seconds));
    }

    /// Runs everything in a fixed order until nothing is left, for this time span.
    pub(crate) fn settle_for(&mut self, span: Duration) {
        let until = self.time + span.as_micros() as u64;
        loop {
            if let Some((wire, side)) = self.deliverable().first().copied() {
                self.deliver(wire, side);
            } else if let Some((host, peer)) = self.dials().first().copied() {
                self.connect(host, peer, true);
            } else if let Some(step) = self.engine_steps().first().copied() {
                self.engine_step(step);
            } else if let Some((host, dial)) = self.bridge_dials.first().copied() {
                self.connect_bridge(host, dial, true);
            } else if let Some(host) = self.due().first().copied() {
                self.event(host, Event::Timeout);
            } else {
                let left = Duration::from_micros(until - self.time);
                if !self.advance(left) {
                    return;
                }
            }
        }
    }

    pub(crate) fn uid(&self, host: usize) -> NodeId {
        self.hosts[host].node.uid()
    }

    pub(crate) fn host_of(&self, uid: NodeId) -> Option<usize> {
        (0..self.hosts.len()).find(|host| self.uid(*host) == uid)
    }

    /// The upstream of each host.
    pub(crate) fn upstreams(&self) -> Vec<Option<usize>> {
        let above = |host: &Rc<Host>| host.node.upstream().and_then(|uid| self.host_of(uid));
        self.hosts.iter().map(above).collect()
    }

    pub(crate) fn is_forest(&self, lists: &[Vec<usize>]) -> bool {
        let nodes = Vec::from_iter(self.hosts.iter().map(|host| &host.node));
        trees::is_forest(&nodes, lists)
    }

    pub(crate) fn history(&self, host: usize, channel: &str) -> Vec<Entry> {
        self.hosts[host]
            .node
            .history(channel)
            .map(|record| record.entry.clone())
            .collect()
    }
}
