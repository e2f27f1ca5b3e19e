//! Passes on what comes on one connection, through its hooks.

use std::io::{self, ErrorKind, Read as _};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mles_conformance::wire::{Decoder, Piece, Request, Response, Trust, client_config, complete};
use rustix::event::{PollFd, Timespec, poll};
use rustls::ClientConnection;

use super::plain::Plain;
use super::{Side, Wires};
use crate::hooks::Direction::{self, Down, Up};
use crate::hooks::{Bytes, Frames, Heads, Hook, Hooks, Time};

#[derive(Default)]
pub(super) struct Relay {
    on_request: Option<Heads<Request>>,
    on_response: Option<Heads<Response>>,
    tick: Option<Time>,
    plain: Plain,
    /// By [`Direction`].
    lanes: [Lane; 2],
    /// What has come before the head of the response was complete.
    request: Vec<u8>,
    response: Vec<u8>,
}

/// One direction of a connection.
#[derive(Default)]
struct Lane {
    bytes: Option<Bytes>,
    frames: Option<Frames>,
    ended: Option<Time>,
    has_ended: bool,
    decoder: Option<Decoder>,
}

/// What is known of the connection so far.
enum Stage {
    /// The head of a request, and of its answer.
    Head,
    /// WebSocket frames.
    Frames,
    /// A request of the extension for plain HTTP, and its response.
    Plain,
    /// None of these.
    Raw,
}

impl Relay {
    pub(super) fn new(hooks: Hooks) -> Self {
        let mut relay = Self::default();
        for hook in hooks.0 {
            let replaces = match hook {
                Hook::Request(hook) => relay.on_request.replace(hook).is_some(),
                Hook::Response(hook) => relay.on_response.replace(hook).is_some(),
                Hook::Call(hook) => relay.plain.on_call.replace(hook).is_some(),
                Hook::Answer(hook) => relay.plain.on_answer.replace(hook).is_some(),
                Hook::Tick(hook) => relay.tick.replace(hook).is_some(),
                Hook::Bytes(to, hook) => relay.lane(to).bytes.replace(hook).is_some(),
                Hook::Frames(to, hook) => relay.lane(to).frames.replace(hook).is_some(),
                Hook::Ended(to, hook) => relay.lane(to).ended.replace(hook).is_some(),
            };
            assert!(!replaces, "two hooks for the same");
        }
        relay
    }

    fn lane(&mut self, direction: Direction) -> &mut Lane {
        &mut self.lanes[direction as usize]
    }

    /// Serves the connection until it ends. Unless it `is_served`, the server gets it as it is, without TLS.
    pub(super) fn run(
        mut self,
        mut wires: Wires,
        is_served: bool,
        stopped: &AtomicBool,
    ) -> io::Result<()> {
        let wires = &mut wires;
        let mut stage = if is_served { Stage::Head } else { Stage::Raw };
        loop {
            let from_client = wires.client.receive(wires.server.has_room());
            let tls = wires.client.tls.as_ref();
            if is_served && wires.server.tls.is_none() && tls.is_none_or(|it| !it.is_handshaking())
            {
                let config = client_config(&Trust::Anyone, rustls::ALL_VERSIONS, &[]).unwrap();
                let tls = ClientConnection::new(Arc::new(config), "localhost".try_into().unwrap());
                let tls = wires.server.tls.insert(tls.unwrap().into());
                // A long body may arrive before the handshake is over. TLS has to take all of it.
                tls.set_buffer_limit(None);
            }
            // Before the server's TLS there is nothing to be read but its end.
            let from_server = wires.server.receive(wires.takes_from_server());
            if matches!(stage, Stage::Head)
                && self.request.is_empty()
                && Plain::begins(&from_client)
            {
                stage = Stage::Plain;
            }
            match stage {
                Stage::Plain => {
                    self.plain.pass_request(&from_client, wires);
                    self.plain.pass_response(&from_server, wires);
                }
                Stage::Raw => {
                    wires.server.send(&from_client);
                    wires.client.send(&from_server);
                }
                Stage::Head => {
                    self.pass_request(&from_client, wires);
                    stage = self.pass_response(&from_server, wires)?;
                }
                Stage::Frames => {
                    self.lane(Up).pass(Up, &from_client, wires);
                    self.lane(Down).pass(Down, &from_server, wires);
                }
            }
            if let Some(hook) = &mut self.tick {
                hook(wires);
            }
            // A request must reach the server before the end of its stream does.
            let is_held = matches!(stage, Stage::Plain) && wires.server.is_handshaking();
            let client_has_ended = wires.client.has_ended && !is_held;
            for (to, has_ended) in [(Up, client_has_ended), (Down, wires.server.has_ended)] {
                let lane = self.lane(to);
                if has_ended && !std::mem::replace(&mut lane.has_ended, true) {
                    match &mut lane.ended {
                        Some(hook) => hook(wires),
                        None => wires.end(to),
                    }
                }
            }
            wires.client.flush();
            wires.server.flush();
            let (client, server) = (&wires.client, &wires.server);
            let over = |side: &Side| side.has_ended && !side.wants_write();
            if stopped.load(Ordering::Relaxed)
                || (over(client) && over(server))
                || (client.is_over && client.has_ended && self.lane(Up).ended.is_none())
            {
                return Ok(());
            }
            if client.is_over && server.has_ended {
                return read_on(&client.tcp, stopped);
            }
            let fds = [
                client.interest(server.has_room()),
                server.interest(wires.takes_from_server()),
            ];
            let mut fds: Vec<_> = fds.into_iter().flatten().collect();
            wait(&mut fds, if self.tick.is_some() { 10 } else { 200 })?;
        }
    }

    /// Passes on the head of the request. What is behind it waits for the response.
    fn pass_request(&mut self, bytes: &[u8], wires: &mut Wires) {
        let (before, was_complete) = (self.request.len(), complete(&self.request).is_some());
        self.request.extend(bytes);
        match (&mut self.on_request, complete(&self.request)) {
            _ if was_complete => {}
            // The server gets it as it comes.
            (None, None) => wires.server.send(bytes),
            (None, Some(length)) => wires.server.send(&self.request[before..length]),
            (Some(_), None) => {}
            (Some(hook), Some(length)) => {
                let head = &self.request[..length];
                if let Ok(Some((mut parsed, _))) = Request::parse(head) {
                    hook(&mut parsed, wires);
                    return wires.server.send(&parsed.encode());
                }
                // What is no request is shown as the target of one, and passes as it is.
                let target = String::from_utf8_lossy(head);
                hook(&mut Request::plain("").at(&target), wires);
                wires.server.send(head);
            }
        }
    }

    /// Passes on the head of the response once it is complete, and what has come behind both heads.
    fn pass_response(&mut self, bytes: &[u8], wires: &mut Wires) -> io::Result<Stage> {
        self.response.extend(bytes);
        let Some(length) = complete(&self.response) else {
            return Ok(Stage::Head);
        };
        let parsed = Response::parse(&self.response[..length]).ok().flatten();
        let (mut parsed, _) = parsed.ok_or(ErrorKind::InvalidData)?;
        parsed.body = self.response.split_off(length);
        if let Some(hook) = &mut self.on_response {
            hook(&mut parsed, wires);
        }
        let behind = complete(&self.request).map(|length| self.request.split_off(length));
        let behind = behind.unwrap_or_default();
        if parsed.status != 101 {
            wires.client.send(&parsed.encode());
            wires.server.send(&behind);
            return Ok(Stage::Raw);
        }
        wires.upgraded = Some(Instant::now());
        let early = std::mem::take(&mut parsed.body);
        wires.client.send(&parsed.encode());
        self.lane(Up).pass(Up, &behind, wires);
        self.lane(Down).pass(Down, &early, wires);
        Ok(Stage::Frames)
    }
}

impl Lane {
    /// Gives what has come on an upgraded connection to its hook, or else passes it on.
    fn pass(&mut self, direction: Direction, bytes: &[u8], wires: &mut Wires) {
        if wires.closing || bytes.is_empty() {
            return;
        }
        // The header is read for the hooks of the other direction, too.
        if self.frames.is_some() || direction == Up && wires.sent == 0 {
            let decoder = self.decoder.get_or_insert(Decoder::lenient(1 << 20));
            decoder.push(bytes);
            while let Ok(Some(piece)) = decoder.next_piece() {
                if let (Up, Piece::Frame(frame)) = (direction, &piece) {
                    wires.count(frame);
                }
                match (piece, &mut self.frames) {
                    (Piece::Frame(frame), Some(hook)) => hook(frame, wires),
                    (Piece::Part { bytes, .. }, Some(_)) => wires.write(direction, &bytes),
                    (_, None) => {}
                }
            }
        }
        match &mut self.bytes {
            Some(hook) => hook(bytes, wires),
            None if self.frames.is_none() => wires.write(direction, bytes),
            None => {}
        }
    }
}

/// Reads on for a while, as a server does that has sent its last.
fn read_on(mut client: &TcpStream, stopped: &AtomicBool) -> io::Result<()> {
    let until = Instant::now() + Duration::from_secs(2);
    let mut rest = [0; 1 << 12];
    client.set_nonblocking(false)?;
    client.set_read_timeout(Some(Duration::from_millis(100)))?;
    while Instant::now() < until && !stopped.load(Ordering::Relaxed) {
        match client.read(&mut rest) {
            Ok(0) => return Ok(()),
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Waits for one of the sockets, for so many milliseconds at most.
pub(super) fn wait(fds: &mut [PollFd<'_>], milliseconds: u64) -> io::Result<()> {
    let time = Timespec::try_from(Duration::from_millis(milliseconds)).unwrap();
    match poll(fds, Some(&time)) {
        Ok(_) | Err(rustix::io::Errno::INTR) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
