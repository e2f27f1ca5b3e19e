//! Hooks for the frames of links (peering.md).

use mles_conformance::hash;
use mles_conformance::wire::{Frame, Opcode};
use serde_json::{Value, json};

use super::Direction::{self, Up};
use super::{Hooks, frames, is_data, parsed, request, response};
use crate::proxy::Wires;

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

    pub(crate) fn is_message(&self) -> bool {
        self.has("node")
    }

    pub(crate) fn is_leave(&self) -> bool {
        self.head["peer"] == false
    }

    /// What is a message's payload, if it is a text.
    pub(crate) fn text(&self) -> Option<&str> {
        std::str::from_utf8(&self.payload.as_ref()?.payload).ok()
    }
}

/// Sees each frame of a link, and says whether it passes. Other WebSocket frames pass unseen.
pub(crate) fn filter(
    to: Direction,
    mut passes: impl FnMut(&mut Passing, &mut Wires) -> bool + 'static,
) -> Hooks {
    let mut header = None;
    frames(to, move |frame, wires| {
        if !is_data(&frame) {
            return wires.send(to, frame);
        }
        let (original, payload) = match header.take() {
            Some(header) => (header, Some(frame)),
            None => (frame, None),
        };
        let head = parsed(&original);
        let before = head.clone();
        let mut passing = Passing { head, payload };
        if passing.is_message() && passing.payload.is_none() {
            header = Some(original);
        } else if !passing.is_message() && (original.opcode != Opcode::TEXT || !passing.has("peer"))
        {
            wires.send(to, original);
        } else if passes(&mut passing, wires) {
            match passing.head == before {
                true => wires.send(to, original),
                false => say(to, wires, &passing.head),
            }
            wires.send_all(to, passing.payload);
        }
    })
}

/// Sees each frame of a link before it passes.
pub(crate) fn changes(
    to: Direction,
    mut hook: impl FnMut(&mut Passing, &mut Wires) + 'static,
) -> Hooks {
    filter(to, move |passing, wires| {
        hook(passing, wires);
        true
    })
}

/// The heads of such frames are changed in this way.
pub(crate) fn rewrites(
    to: Direction,
    is_such: fn(&Passing) -> bool,
    mut change: impl FnMut(&mut Value, &mut Wires) + 'static,
) -> Hooks {
    changes(to, move |passing, wires| {
        if is_such(passing) {
            change(&mut passing.head, wires);
        }
    })
}

/// Such frames do not pass.
pub(crate) fn loses(to: Direction, mut is_such: impl FnMut(&Passing) -> bool + 'static) -> Hooks {
    filter(to, move |passing, _| !is_such(passing))
}

/// The link is closed with this code for such a frame of the dialer.
pub(crate) fn closes(code: u16, mut is_such: impl FnMut(&Passing) -> bool + 'static) -> Hooks {
    changes(Up, move |passing, wires| {
        if is_such(passing) {
            wires.close_client(code, "not like that");
        }
    })
}

/// Closes a link with this code when a `turn` arrives. The server does not see the `turn`.
pub(crate) fn refuses_turns(code: u16) -> Hooks {
    filter(Up, move |passing, wires| {
        if passing.has("turn") {
            wires.close_client(code, "no turns");
        }
        !passing.has("turn")
    })
}

/// The proxy itself says this frame.
pub(crate) fn say(to: Direction, wires: &mut Wires, frame: &Value) {
    wires.send(to, Frame::text(frame.to_string()));
}

/// The number in this member, or 0.
pub(crate) fn number(head: &Value, member: &str) -> u64 {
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

/// Notes the nonces of both ends, for [`prove`].
pub(crate) fn learns_nonces() -> Hooks {
    let dialer = request(|request, wires| {
        wires.notes.value["dialer"] = json!(request.all("Mles-Nonce").next());
    });
    dialer.and(response(|response, wires| {
        wires.notes.value["acceptor"] = json!(response.field("Mles-Nonce"));
    }))
}

/// Makes the `auth` of a handshake right.
pub(crate) fn prove(handshake: &mut Value, key: &str, wires: &Wires) {
    let [uid, channel] = ["uid", "channel"].map(|name| handshake[name].as_str());
    let [dialer, acceptor] = ["dialer", "acceptor"].map(|end| wires.notes.value[end].as_str());
    let texts = [uid, channel, Some(key), dialer, acceptor].map(Option::unwrap_or_default);
    handshake["auth"] = json!(format!("{:016x}", hash(&texts)));
}

/// The tester's handshake reaches the server changed in this way, and is right then.
pub(crate) fn handshakes(change: fn(&mut Value, &mut Wires)) -> Hooks {
    learns_nonces().and(rewrites(Up, Passing::is_handshake, move |head, wires| {
        change(head, wires);
        prove(head, black_box::PEER_KEY.1, wires);
    }))
}
