//! Peering (peering.md).

mod channels;
mod clients;
mod links;
mod messages;

use std::sync::{Arc, Mutex};

use black_box::PEER_KEY;
use mles_conformance::hash;
use mles_conformance::wire::{Frame, Opcode};
use serde_json::{Value, json};

use crate::mutant::Mutant;
use crate::proxy::{Hooks, Wires};

pub(super) fn mutants() -> Vec<Mutant> {
    [
        links::mutants(),
        channels::mutants(),
        messages::mutants(),
        clients::mutants(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// A frame on a link; a message's with what is behind its header.
pub(crate) struct Passing {
    pub(crate) head: Value,
    pub(crate) payload: Option<Frame>,
}

impl Passing {
    /// Whether it is this about a channel: `have`, `done`, `node`, `path` or `turn`.
    pub(crate) fn has(&self, member: &str) -> bool {
        self.head.get(member).is_some()
    }

    pub(crate) fn is_handshake(&self) -> bool {
        self.has("auth") || self.has("max")
    }

    pub(crate) fn is_leave(&self) -> bool {
        self.head["peer"] == false
    }

    /// What is a message's payload, if it is a text.
    pub(crate) fn text(&self) -> Option<&str> {
        std::str::from_utf8(&self.payload.as_ref()?.payload).ok()
    }
}

/// Finds the frames of links among those of a WebSocket.
#[derive(Default)]
struct Reader {
    header: Option<(Value, Frame)>,
}

impl Reader {
    /// Hands frames on with what `change` makes of them. It says whether the frame passes.
    fn pass(
        &mut self,
        frame: Frame,
        wires: &mut Wires,
        send: fn(&mut Wires, Frame),
        change: &mut impl FnMut(&mut Passing, &mut Wires) -> bool,
    ) {
        if frame.opcode.is_control() {
            return send(wires, frame);
        }
        let (mut passing, original) = match self.header.take() {
            Some((head, header)) => {
                let payload = Some(frame);
                (Passing { head, payload }, header)
            }
            None => {
                let head: Value = serde_json::from_slice(&frame.payload).unwrap_or_default();
                if head.get("node").is_some() {
                    self.header = Some((head, frame));
                    return;
                }
                if frame.opcode != Opcode::TEXT || head.get("peer").is_none() {
                    return send(wires, frame);
                }
                let payload = None;
                (Passing { head, payload }, frame)
            }
        };
        let before = passing.head.clone();
        if !change(&mut passing, wires) {
            return;
        }
        match passing.head == before {
            true => send(wires, original),
            false => send(wires, Frame::text(passing.head.to_string())),
        }
        if let Some(payload) = passing.payload {
            send(wires, payload);
        }
    }
}

/// What the server says on links is changed in this way; `change` says whether a frame passes.
pub(crate) fn down(change: impl FnMut(&mut Passing, &mut Wires) -> bool + Send + 'static) -> Hooks {
    and_down(Hooks::default(), change)
}

pub(crate) fn and_down(
    hooks: Hooks,
    mut change: impl FnMut(&mut Passing, &mut Wires) -> bool + Send + 'static,
) -> Hooks {
    let mut reader = Reader::default();
    hooks.down(move |frame, wires| {
        reader.pass(frame, wires, Wires::send_client, &mut change);
    })
}

/// What the tester says on links reaches the server changed in this way; `change` says whether a frame passes.
pub(crate) fn up(change: impl FnMut(&mut Passing, &mut Wires) -> bool + Send + 'static) -> Hooks {
    and_up(Hooks::default(), change)
}

pub(crate) fn and_up(
    hooks: Hooks,
    mut change: impl FnMut(&mut Passing, &mut Wires) -> bool + Send + 'static,
) -> Hooks {
    let mut reader = Reader::default();
    hooks.up(move |frame, wires| {
        reader.pass(frame, wires, Wires::send_server, &mut change);
    })
}

/// Frames that the proxy itself says to the tester.
pub(crate) fn say(wires: &mut Wires, frame: &Value) {
    wires.send_client(Frame::text(frame.to_string()));
}

/// Frames that the proxy itself says to the server.
pub(crate) fn tell_server(wires: &mut Wires, frame: &Value) {
    wires.send_server(Frame::text(frame.to_string()));
}

/// Such frames of the server do not reach the tester.
pub(crate) fn keeps_back(mut is_such: impl FnMut(&Passing) -> bool + Send + 'static) -> Hooks {
    down(move |passing, _| !is_such(passing))
}

/// Such frames of the tester do not reach the server.
pub(crate) fn ignores(is_such: impl Fn(&Passing) -> bool + Send + 'static) -> Hooks {
    up(move |passing, _| !is_such(passing))
}

/// The link is closed with this code for such a frame of the tester.
fn refuses(code: u16, mut is_such: impl FnMut(&Passing) -> bool + Send + 'static) -> Hooks {
    up(move |passing, wires| {
        if is_such(passing) {
            wires.close_client(code, "not like that");
        }
        true
    })
}

/// The headers of the tester's messages reach the server changed in this way.
fn hears_messages(mut change: impl FnMut(&mut Value) + Send + 'static) -> Hooks {
    up(move |passing, _| {
        if passing.has("node") {
            change(&mut passing.head);
        }
        true
    })
}

/// The headers of the server's messages are changed in this way.
fn tells_messages(mut change: impl FnMut(&mut Value) + Send + 'static) -> Hooks {
    down(move |passing, _| {
        if passing.has("node") {
            change(&mut passing.head);
        }
        true
    })
}

/// The number in this member, or 0.
fn number(head: &Value, member: &str) -> u64 {
    head[member].as_u64().unwrap_or_default()
}

/// The join of the channel in this frame, or the reply to one, by this node.
pub(crate) fn join(uid: &Value, frame: &Value, have: &Value) -> Value {
    json!({"uid": uid, "channel": frame["channel"], "peer": true, "have": have})
}

/// That the channel in this frame is synchronised.
pub(crate) fn done(uid: &Value, frame: &Value) -> Value {
    json!({"uid": uid, "channel": frame["channel"], "peer": true, "done": true})
}

/// What both ends have drawn for a connection.
pub(crate) type Nonces = Arc<Mutex<[String; 2]>>;

/// Hooks that learn the nonces.
pub(crate) fn learning() -> (Hooks, Nonces) {
    let nonces = Nonces::default();
    let (dialers, acceptors) = (nonces.clone(), nonces.clone());
    let hooks = Hooks::default()
        .request(move |request, _| {
            let nonce = request.all("Mles-Nonce").next().unwrap_or_default();
            dialers.lock().unwrap()[0] = nonce.to_owned();
        })
        .response(move |response, _| {
            let nonce = response.field("Mles-Nonce").unwrap_or_default();
            acceptors.lock().unwrap()[1] = nonce.to_owned();
        });
    (hooks, nonces)
}

/// Makes the `auth` of a handshake right.
fn prove(handshake: &mut Value, nonces: &Nonces) {
    let text = |name: &str| handshake[name].as_str().unwrap_or_default().to_owned();
    let (uid, channel) = (text("uid"), text("channel"));
    let [dialer, acceptor] = &*nonces.lock().unwrap();
    let auth = hash(&[&uid, &channel, PEER_KEY.1, dialer, acceptor]);
    handshake["auth"] = json!(format!("{auth:016x}"));
}

/// The tester's handshake reaches the server changed in this way, and is right then.
fn handshakes(change: impl Fn(&mut Value, &mut Wires) + Send + 'static) -> Hooks {
    let (hooks, nonces) = learning();
    and_up(hooks, move |passing, wires| {
        if passing.is_handshake() {
            change(&mut passing.head, wires);
            prove(&mut passing.head, &nonces);
        }
        true
    })
}
