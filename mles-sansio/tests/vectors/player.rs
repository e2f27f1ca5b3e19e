//! A node whose sockets accept everything at once, with the output of each connection.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mles_sansio::{
    CloseReason, Config, ConnId, Ending, Event, Frame, GroupId, Kind, NodeId, Nonces,
    Output as NodeOutput, PeerId, Role, Seed, Source, Violation,
};
use serde_json::{Value, json};

use super::{number, text};
use crate::common::World;
pub(crate) use crate::common::open_peering;

/// Output for a connection, or a request of the node.
#[derive(Clone, Debug)]
pub(crate) enum Output {
    Frame(Frame),
    Ping,
    Close(CloseReason),
    Dial,
}

pub(crate) struct Player {
    pub(crate) world: World,
    /// Connections by their names in the case, and the reverse.
    ids: BTreeMap<String, u64>,
    names: Vec<String>,
    groups: BTreeMap<GroupId, BTreeSet<ConnId>>,
    /// Connections whose pings are answered at once.
    answering: BTreeSet<ConnId>,
    /// Links on which the next frame is a payload.
    labelled: BTreeSet<String>,
    /// Connections whose header the node has accepted.
    pub(crate) resumed: BTreeSet<ConnId>,
    pub(crate) peers: Vec<String>,
    pub(crate) outputs: Vec<(String, Output)>,
}

/// A seed for this node id, if it consists of equal bytes. The files contain node ids, because
/// seeds are specific to the core.
pub(crate) fn seed_of(uid: &str) -> Seed {
    let seeds = (0..=u8::MAX).map(|byte| Seed([byte; 32]));
    let mut fitting = seeds.filter(|seed| NodeId::of(seed).to_string() == uid);
    fitting
        .next()
        .unwrap_or_else(|| panic!("no seed of equal bytes has the uid {uid}"))
}

pub(crate) fn hex(digits: &Value) -> u128 {
    u128::from_str_radix(text(digits), 16).unwrap()
}

pub(crate) fn nonces(value: &Value) -> Nonces {
    Nonces {
        dialer: hex(&value["dialer"]),
        acceptor: hex(&value["acceptor"]),
    }
}

/// The role of a connection that the other end opened, with or without a nonce.
pub(crate) fn accepted(drawn: &Value) -> Role {
    if drawn.is_null() {
        return Role::Accepted;
    }
    Role::Peer(nonces(drawn))
}

/// The frame of a step: `text`, `hex` or `length`.
pub(crate) fn payload(step: &Value) -> Frame {
    let bytes = if let Some(text) = step["text"].as_str() {
        text.as_bytes().to_vec()
    } else if let Some(hex) = step["hex"].as_str() {
        super::bytes_of_hex(hex)
    } else {
        vec![b'x'; usize::try_from(number(&step["length"])).unwrap()]
    };
    match step["kind"].as_str() {
        Some("binary") => Frame::binary(bytes),
        Some(_) | None => Frame::text(bytes),
    }
}

/// The clause that a violation between nodes breaks.
pub(crate) fn clause(violation: Violation) -> &'static str {
    match violation {
        Violation::PeerWithoutNonce => "O1.1",
        Violation::PeerAuth => "O1.4",
        Violation::PeerRefused => "O1.5",
        Violation::PeerClockAhead | Violation::PeerClockBehind => "O1.7",
        Violation::TooManyLinks => "O1.9",
        Violation::PeerLoop => "R1.1",
        Violation::PathTooLong => "R1.7",
        Violation::LinkFrame | Violation::LinkUid => "F1.4",
        Violation::HeaderTooBig
        | Violation::HeaderNotText
        | Violation::HeaderNotJson
        | Violation::HeaderTooDeep
        | Violation::HeaderRepeatedMember
        | Violation::HeaderMissingMember
        | Violation::HeaderWrongType
        | Violation::HeaderEmptyName
        | Violation::HeaderBadName => "H1.12",
        Violation::LinkPayloadTooBig => "F1.5",
        Violation::LinkTime => "F1.6",
        Violation::Protocol
        | Violation::NotUtf8
        | Violation::MessageTooBig
        | Violation::NoRoom
        | Violation::HeaderTimeout
        | Violation::AuthMissing
        | Violation::AuthMalformed
        | Violation::AuthMismatch
        | Violation::Duplicate
        | Violation::NoAnswer
        | Violation::Lagging
        | Violation::TurnTimeout
        | Violation::LinkReplaced
        | Violation::LinkFlood => panic!("{violation:?} is not what a handshake is refused for"),
    }
}

impl Player {
    pub(crate) fn new(config: Config, uid: &str, clock: u64) -> Self {
        let mut world = World::seeded(config, &seed_of(uid));
        world.now.unix = clock;
        Self {
            world,
            ids: BTreeMap::new(),
            names: Vec::new(),
            groups: BTreeMap::new(),
            answering: BTreeSet::new(),
            labelled: BTreeSet::new(),
            resumed: BTreeSet::new(),
            peers: Vec::new(),
            outputs: Vec::new(),
        }
    }

    pub(crate) fn conn(&self, name: &str) -> ConnId {
        let id = self.ids.get(name);
        ConnId(*id.unwrap_or_else(|| panic!("no connection {name}")))
    }

    fn name(&self, conn: ConnId) -> String {
        self.names[usize::try_from(conn.0).unwrap()].clone()
    }

    /// A new connection. A name may be reused when the former one is closed.
    pub(crate) fn open(&mut self, name: &str, role: Role, answers: bool) {
        let id = self.names.len() as u64;
        self.names.push(name.to_owned());
        self.ids.insert(name.to_owned(), id);
        let (conn, source) = (ConnId(id), Source(0));
        if answers {
            self.answering.insert(conn);
        }
        self.event(Event::Opened { conn, role, source });
    }

    /// The entry in the list of peers with this name.
    pub(crate) fn peer(&mut self, name: &str) -> PeerId {
        let known = self.peers.iter().position(|peer| peer == name);
        let at = known.unwrap_or_else(|| {
            self.peers.push(name.to_owned());
            self.peers.len() - 1
        });
        PeerId(u32::try_from(at).unwrap())
    }

    /// Handles an event and executes the actions.
    pub(crate) fn event(&mut self, event: Event) {
        if let Event::Closed { conn, how } = event
            && how == Ending::Lost
        {
            // A runtime forgets a lost connection before it reports the loss.
            for members in self.groups.values_mut() {
                members.remove(&conn);
            }
        }
        let actions = self.world.event(event);
        let mut later = Vec::new();
        for action in actions {
            match action {
                NodeOutput::Send { conn, frames } => self.sent(conn, frames.iter()),
                NodeOutput::Broadcast {
                    group,
                    except,
                    frames,
                } => {
                    let members = self.groups.get(&group).cloned().unwrap_or_default();
                    for conn in members.into_iter().filter(|conn| Some(*conn) != except) {
                        self.sent(conn, frames.iter());
                    }
                }
                NodeOutput::Replay { conn, frames } => {
                    self.sent(conn, frames.iter());
                    later.push(Event::Replayed { conn });
                }
                NodeOutput::Join { conn, group } => {
                    self.groups.entry(group).or_default().insert(conn);
                }
                NodeOutput::Leave { conn, group } => {
                    self.groups.entry(group).or_default().remove(&conn);
                }
                NodeOutput::Ping { conn } if self.answering.contains(&conn) => {
                    later.push(Event::Pong { conn });
                }
                NodeOutput::Ping { conn } => self.outputs.push((self.name(conn), Output::Ping)),
                NodeOutput::Close { conn, why } => {
                    self.outputs
                        .push((self.name(conn), Output::Close(why.clone())));
                    for members in self.groups.values_mut() {
                        members.remove(&conn);
                    }
                }
                NodeOutput::Dial { peer } => {
                    let name = self.peers[usize::try_from(peer.0).unwrap()].clone();
                    self.outputs.push((name, Output::Dial));
                }
                NodeOutput::Resume { conn, .. } => {
                    self.resumed.insert(conn);
                }
                _ => {}
            }
        }
        for event in later {
            self.event(event);
        }
    }

    fn sent<'a>(&mut self, conn: ConnId, frames: impl Iterator<Item = &'a Frame>) {
        let name = self.name(conn);
        for frame in frames {
            self.outputs
                .push((name.clone(), Output::Frame(frame.clone())));
        }
    }

    pub(crate) fn frame(&mut self, name: &str, frame: Frame) {
        let conn = self.conn(name);
        self.event(Event::Frame { conn, frame });
    }

    /// Advances the time and handles timeouts.
    pub(crate) fn wait(&mut self, span: Duration) {
        let until = self.world.now.mono + span;
        while self.world.advance_to_timer(until) {
            self.event(Event::Timeout);
        }
    }

    pub(crate) fn set_clock(&mut self, seconds: i64) {
        let unix = self.world.now.unix;
        self.world.now.unix = unix.saturating_add_signed(seconds * 1_000_000);
    }

    pub(crate) fn take(&mut self) -> Vec<(String, Output)> {
        std::mem::take(&mut self.outputs)
    }

    /// The output of a connection, in the form of the files.
    pub(crate) fn shown(&mut self, name: &str, output: &Output) -> Value {
        let frame = match output {
            Output::Ping => return json!({"ping": name}),
            Output::Dial => return json!({"dial": name}),
            Output::Close(why) => return json!({"close": name, "code": why.code()}),
            Output::Frame(frame) => frame,
        };
        if !self.labelled.remove(name) {
            let said: Option<Value> = serde_json::from_slice(&frame.payload).ok();
            let peering = |said: &Value| said["peer"].is_boolean() || said["node"].is_string();
            if let Some(said) = said.filter(peering) {
                if said["node"].is_string() {
                    self.labelled.insert(name.to_owned());
                }
                return json!({"send": name, "frame": said});
            }
        }
        let short = frame.payload.len() < 1000;
        match frame.kind {
            Kind::Text if short => {
                json!({"send": name, "text": String::from_utf8_lossy(&frame.payload)})
            }
            Kind::Binary if short => {
                let hex: String = frame.payload.iter().map(|b| format!("{b:02x}")).collect();
                json!({"send": name, "hex": hex})
            }
            Kind::Text | Kind::Binary => {
                let kind = super::kind(frame);
                json!({"send": name, "kind": kind, "length": frame.payload.len()})
            }
        }
    }
}

/// A handshake of another node, as the models of the files compose it.
pub(crate) fn handshake(
    uid: &str,
    path: &Value,
    ts: u64,
    max: u64,
    probe: bool,
    nonces: Nonces,
) -> Frame {
    let hash = mles_sansio::auth::link_hash(uid, "mles", None, nonces);
    let mut frame = json!({
        "uid": uid, "channel": "mles", "auth": format!("{hash:016x}"), "peer": true, "path": path,
        "ts": ts, "max": max,
    });
    if probe {
        frame["probe"] = json!(true);
    }
    Frame::text(frame.to_string())
}

pub(crate) const NONCES: Nonces = Nonces {
    dialer: 0x1111_1111_1111_1111_1111_1111_1111_1111,
    acceptor: 0x2222_2222_2222_2222_2222_2222_2222_2222,
};

/// The node id in cases with one node.
pub(crate) const OWN: &str = "43560fd413d47d947af72a511e7a0874";

/// The node dials a peer and gets its reply: a link on which the node is the lower end.
pub(crate) fn link_above(
    player: &mut Player,
    name: &str,
    uid: &str,
    path: &[String],
    max: u64,
    ahead: i64,
) {
    let peer = player.peer(name);
    player.event(Event::Peers { peers: vec![peer] });
    player.wait(Duration::ZERO);
    let nonces = NONCES;
    player.open(name, Role::Dialed { peer, nonces }, true);
    let ts = player.world.now.unix.saturating_add_signed(ahead);
    let reply = handshake(uid, &json!(path), ts, max, false, NONCES);
    player.frame(name, reply);
}

/// A peer dials the node: a link on which the node is the upper end.
pub(crate) fn link_below(player: &mut Player, name: &str, uid: &str, max: u64, ahead: i64) {
    player.open(name, Role::Peer(NONCES), true);
    let ts = player.world.now.unix.saturating_add_signed(ahead);
    let opening = handshake(uid, &json!([]), ts, max, false, NONCES);
    player.frame(name, opening);
}
