//! What a proxy changes on one connection. What has no hook passes as it is, byte for byte.

pub(crate) mod http;
pub(crate) mod link;

use mles_conformance::wire::{Frame, Opcode, Request, Response};
use serde_json::Value;

use crate::proxy::Wires;
use Direction::{Down, Up};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    /// From the client, who has dialed the proxy, to the server.
    Up,
    Down,
}

pub(crate) type Heads<T> = Box<dyn FnMut(&mut T, &mut Wires)>;
pub(crate) type Frames = Box<dyn FnMut(Frame, &mut Wires)>;
pub(crate) type Bytes = Box<dyn FnMut(&[u8], &mut Wires)>;
pub(crate) type Time = Box<dyn FnMut(&mut Wires)>;

pub(crate) enum Hook {
    Request(Heads<Request>),
    Response(Heads<Response>),
    Call(http::Calls),
    Answer(http::Answers),
    Frames(Direction, Frames),
    Bytes(Direction, Bytes),
    Ended(Direction, Time),
    Tick(Time),
}

/// At most one hook of each kind and direction.
#[derive(Default)]
pub(crate) struct Hooks(pub(crate) Vec<Hook>);

impl Hooks {
    pub(crate) fn and(mut self, other: Self) -> Self {
        self.0.extend(other.0);
        self
    }
}

/// Sees the request for the upgrade before the server gets it.
pub(crate) fn request(hook: impl FnMut(&mut Request, &mut Wires) + 'static) -> Hooks {
    Hooks(vec![Hook::Request(Box::new(hook))])
}

/// Sees the answer to it before the client gets it.
pub(crate) fn response(hook: impl FnMut(&mut Response, &mut Wires) + 'static) -> Hooks {
    Hooks(vec![Hook::Response(Box::new(hook))])
}

/// Gets each WebSocket frame instead of the other end. Frames above 1 MiB pass as they are.
pub(crate) fn frames(to: Direction, hook: impl FnMut(Frame, &mut Wires) + 'static) -> Hooks {
    Hooks(vec![Hook::Frames(to, Box::new(hook))])
}

/// Gets what is sent after the upgrade, as it comes, instead of the other end.
pub(crate) fn bytes(to: Direction, hook: impl FnMut(&[u8], &mut Wires) + 'static) -> Hooks {
    Hooks(vec![Hook::Bytes(to, Box::new(hook))])
}

/// The end of the stream is passed on only if this holds.
pub(crate) fn ends_if(to: Direction, passes: fn(&mut Wires) -> bool) -> Hooks {
    let hook = move |wires: &mut Wires| {
        if passes(wires) {
            wires.end(to);
        }
    };
    Hooks(vec![Hook::Ended(to, Box::new(hook))])
}

/// The end of the stream is not passed on.
pub(crate) fn never_ends(to: Direction) -> Hooks {
    ends_if(to, |_| false)
}

/// Runs every 10 ms.
pub(crate) fn tick(hook: impl FnMut(&mut Wires) + 'static) -> Hooks {
    Hooks(vec![Hook::Tick(Box::new(hook))])
}

/// Sees each frame before it passes.
pub(crate) fn changes(
    to: Direction,
    mut hook: impl FnMut(&mut Frame, &mut Wires) + 'static,
) -> Hooks {
    frames(to, move |mut frame, wires| {
        hook(&mut frame, wires);
        wires.send(to, frame);
    })
}

/// The same for the frames with this opcode.
pub(crate) fn on(to: Direction, opcode: Opcode, hook: fn(&mut Frame, &mut Wires)) -> Hooks {
    changes(to, move |frame, wires| {
        if frame.opcode == opcode {
            hook(frame, wires);
        }
    })
}

/// The same for the client's header.
pub(crate) fn on_header(mut hook: impl FnMut(&mut Frame, &mut Wires) + 'static) -> Hooks {
    changes(Up, move |frame, wires| {
        if wires.is_header(frame) {
            hook(frame, wires);
        }
    })
}

/// Such frames do not pass.
pub(crate) fn loses(
    to: Direction,
    mut is_lost: impl FnMut(&Frame, &mut Wires) -> bool + 'static,
) -> Hooks {
    frames(to, move |frame, wires| {
        if !is_lost(&frame, wires) {
            wires.send(to, frame);
        }
    })
}

/// The frames with this opcode do not pass.
pub(crate) fn loses_all(to: Direction, opcode: Opcode) -> Hooks {
    loses(to, move |frame, _| frame.opcode == opcode)
}

/// The client is closed for such a frame.
pub(crate) fn closes(
    code: u16,
    reason: &'static str,
    is_such: fn(&Frame, &Wires) -> bool,
) -> Hooks {
    frames(Up, move |frame, wires| match is_such(&frame, wires) {
        true => wires.close_client(code, reason),
        false => wires.send(Up, frame),
    })
}

/// Gets the messages and announcements for the uids that begin so, instead of these.
pub(crate) fn to(uid: &'static str, mut hook: impl FnMut(Frame, &mut Wires) + 'static) -> Hooks {
    frames(Down, move |frame, wires| {
        match wires.uid.starts_with(uid) && is_data(&frame) {
            true => hook(frame, wires),
            false => wires.send(Down, frame),
        }
    })
}

/// These uids do not get such messages and announcements.
pub(crate) fn hides(uid: &'static str, mut is_lost: impl FnMut(&Frame) -> bool + 'static) -> Hooks {
    loses(Down, move |frame, wires| {
        wires.uid.starts_with(uid) && is_data(frame) && is_lost(frame)
    })
}

/// Gets the messages for these uids, with their numbers from 0. Announcements pass.
pub(crate) fn said_to(
    uid: &'static str,
    mut hook: impl FnMut(usize, Frame, &mut Wires) + 'static,
) -> Hooks {
    let mut numbers = 0..;
    to(uid, move |frame, wires| match names(&frame) {
        None => hook(numbers.next().unwrap(), frame, wires),
        Some(_) => wires.send(Down, frame),
    })
}

/// These uids do not get such messages.
pub(crate) fn without(uid: &'static str, is_lost: fn(usize, &Frame) -> bool) -> Hooks {
    said_to(uid, move |number, frame, wires| {
        if !is_lost(number, &frame) {
            wires.send(Down, frame);
        }
    })
}

/// These uids get the first such message behind the next one.
pub(crate) fn late(uid: &'static str, is_late: fn(usize, &Frame) -> bool) -> Hooks {
    let (mut held, mut is_done) = (None, false);
    said_to(uid, move |number, frame, wires| {
        if !is_done && is_late(number, &frame) {
            (held, is_done) = (Some(frame), true);
        } else {
            wires.send(Down, frame);
            wires.send_all(Down, held.take());
        }
    })
}

/// Whether a frame is a message, or a part of one.
pub(crate) fn is_data(frame: &Frame) -> bool {
    !frame.opcode.is_control()
}

pub(crate) fn is_close(frame: &Frame) -> bool {
    frame.opcode == Opcode::CLOSE
}

pub(crate) fn is_text(frame: &Frame, text: &str) -> bool {
    frame.opcode == Opcode::TEXT && frame.payload == text.as_bytes()
}

/// The payload as JSON; null if it is none.
pub(crate) fn parsed(frame: &Frame) -> Value {
    serde_json::from_slice(&frame.payload).unwrap_or_default()
}

/// The uid and the channel of a header, or of what looks like one.
pub(crate) fn names(frame: &Frame) -> Option<(String, String)> {
    let value = (frame.opcode == Opcode::TEXT).then(|| parsed(frame))?;
    let text = |name| value[name].as_str().map(str::to_owned);
    Some((text("uid")?, text("channel")?))
}

/// Whether a frame is a header or an announcement of this uid, in whatever form.
pub(crate) fn announces(frame: &Frame, uid: &str) -> bool {
    names(frame).is_some_and(|(of, _)| of == uid)
}

/// Whether a frame is a message with this text in it, on a connection that detects no extension.
fn contains(frame: &Frame, part: &str, wires: &Wires) -> bool {
    is_data(frame)
        && String::from_utf8_lossy(&frame.payload).contains(part)
        && !http::is_detection(&wires.header.to_string())
}

/// Messages pass with this text replaced.
pub(crate) fn replaces(to: Direction, old: &'static str, new: &'static str) -> Hooks {
    changes(to, move |frame, wires| {
        if contains(frame, old, wires) {
            frame.payload = String::from_utf8_lossy(&frame.payload)
                .replace(old, new)
                .into();
        }
    })
}

/// Messages with this text in them do not pass.
pub(crate) fn drops(to: Direction, part: &'static str) -> Hooks {
    loses(to, move |frame, wires| contains(frame, part, wires))
}

/// The connection breaks at a message with this text in it.
pub(crate) fn breaks_at(to: Direction, part: &'static str) -> Hooks {
    frames(to, move |frame, wires| {
        match contains(&frame, part, wires) {
            true => wires.cut(Down),
            false => wires.send(to, frame),
        }
    })
}
