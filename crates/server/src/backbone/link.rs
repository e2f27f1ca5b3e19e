//! Passes events and actions between the adapter, the engine and the node, until one of them ends.

use std::io;
use std::time::{Duration, Instant};

use bytes::Buf;
use mles_backbone::{Action, Adapter, Event};
use mles_common::dial::wait;
use mles_common::io::socket::interest;
use mles_common::websocket::{
    ControlPayload, Incoming, Reader, encode_header, put_close, put_pong,
};
use mles_sansio::CloseReason;
use rustix::event::PollFd;

use crate::backbone::advice::lost;
use crate::backbone::connection::Connection;
use crate::backbone::requests::Requests;
use crate::backbone::resp::Value;

/// The upper end of a link.
pub(crate) struct Link {
    pub(crate) adapter: Adapter,
    pub(crate) engine: Connection,
    pub(crate) requests: Requests,
    /// WebSocket frames over a local socket, as a server without TLS writes and reads them.
    pub(crate) node: Connection,
    pub(crate) reader: Reader,
    /// The payload of the node's last ping. Pongs for earlier ones have it, too.
    pub(crate) ping: ControlPayload,
    /// Logs a warning for the operator.
    pub(crate) warn: Box<dyn Fn(&str) + Send>,
    /// When the engine last sent something, or reading from it was last paused.
    pub(crate) heard: Instant,
}

/// Why a link ended.
enum End {
    /// The node closed it.
    Node,
    /// The adapter closed it.
    Adapter(CloseReason),
    /// The engine can't be used; one line that says what to do.
    Engine(String),
}

impl Link {
    /// Runs the link until it ends.
    pub(crate) fn run(mut self) {
        let end = loop {
            if let Err(end) = self.iterate() {
                break end;
            }
        };
        match end {
            End::Node | End::Adapter(CloseReason::Unneeded) => {}
            End::Adapter(CloseReason::Restarting) => (self.warn)(MISSING),
            End::Adapter(why) => (self.warn)(why.reason()),
            End::Engine(why) => {
                (self.warn)(&why);
                // It queues the close frame.
                let _ = self.handle(Event::Lost);
            }
        }
        // Sends the last frames, and waits until the node closes the stream.
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        while self.node.transfer(deadline).is_ok() {
            self.node.received.clear();
        }
    }

    fn iterate(&mut self) -> Result<(), End> {
        let reads_engine = self.node.output.len() < WAITING_MAX;
        let reads_node = self.has_room();
        if !reads_engine {
            self.heard = Instant::now();
        }
        let oldest = self.requests.oldest().unwrap_or_else(Instant::now);
        let deadline = self.heard.max(oldest) + ANSWER_TIMEOUT;
        if Instant::now() >= deadline {
            return Err(broken(io::ErrorKind::TimedOut.into()));
        }
        let engine = interest(reads_engine, self.engine.wants_write());
        let node = interest(reads_node, self.node.wants_write());
        let mut sockets = [
            PollFd::new(&self.engine.socket, engine),
            PollFd::new(&self.node.socket, node),
        ];
        // `poll` reports a closed socket even if no events are requested, which would make this loop spin. So the
        // other socket takes its place. At least one of the two always has requested events.
        if engine.is_empty() {
            sockets[0] = PollFd::new(&self.node.socket, node);
        } else if node.is_empty() {
            sockets[1] = PollFd::new(&self.engine.socket, engine);
        }
        wait(&mut sockets, Some(deadline)).map_err(broken)?;
        let [engine, node] = sockets.map(|socket| !socket.revents().is_empty());

        if engine && reads_engine {
            self.read_engine()?;
        }
        if node && reads_node && self.node.received.is_empty() {
            self.node.read().map_err(|_| End::Node)?;
        }
        self.read_node()?;
        self.requests.finish_batch(&mut self.engine.output);
        self.engine.write().map_err(broken)?;
        self.node.write().map_err(|_| End::Node)
    }

    fn has_room(&self) -> bool {
        self.requests.has_room() && self.engine.output.len() < WAITING_MAX
    }

    fn read_engine(&mut self) -> Result<(), End> {
        let read = self.engine.read();
        self.heard = Instant::now();
        // An error reply may precede the end.
        while let Some(value) = self.engine.next().map_err(broken)? {
            self.receive(value)?;
        }
        read.map_err(broken)
    }

    fn receive(&mut self, value: Value) -> Result<(), End> {
        let Some(event) = self.requests.receive(value).map_err(End::Engine)? else {
            return Ok(());
        };
        self.handle(event)
    }

    fn read_node(&mut self) -> Result<(), End> {
        while self.has_room() && !self.node.received.is_empty() {
            let (used, item) = self.reader.read(&mut self.node.received);
            self.node.received.advance(used);
            match item.transpose().map_err(|_| End::Node)? {
                Some(Incoming::Message(frame)) => self.handle(Event::Frame(frame))?,
                Some(Incoming::Ping(payload)) => {
                    self.ping = payload;
                    self.handle(Event::Ping)?;
                }
                Some(Incoming::Pong) | None => {}
                Some(Incoming::Close { .. }) => {
                    // The answer acknowledges everything before it.
                    self.drain()?;
                    self.close(&CloseReason::Answer);
                    return Err(End::Node);
                }
            }
        }
        Ok(())
    }

    fn handle(&mut self, event: Event) -> Result<(), End> {
        for action in self.adapter.handle(event) {
            match action {
                Action::Send(frames) => {
                    for frame in frames.iter() {
                        let (header, used) = encode_header(frame.kind, frame.payload.len());
                        self.node.output.extend_from_slice(&header[..used]);
                        self.node.output.extend_from_slice(&frame.payload);
                    }
                }
                Action::Pong => put_pong(&mut self.node.output, &self.ping),
                Action::Close(why) => {
                    self.close(&why);
                    return Err(End::Adapter(why));
                }
                Action::Subscribe { .. }
                | Action::Unsubscribe { .. }
                | Action::Read { .. }
                | Action::Add { .. }
                | Action::Check { .. }
                | Action::ReadDeletions
                | Action::Delete(_)
                | Action::Erase { .. }
                | Action::Report { .. }
                | Action::ListChannels { .. }
                | Action::ShareCounter(_)
                | Action::IgnoreChannels => self.requests.send(&action, &mut self.engine.output),
            }
        }
        Ok(())
    }

    fn close(&mut self, why: &CloseReason) {
        put_close(&mut self.node.output, why.code(), why.reason());
    }

    /// Waits until the engine has answered all requests.
    fn drain(&mut self) -> Result<(), End> {
        self.requests.finish_batch(&mut self.engine.output);
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        while self.requests.oldest().is_some() {
            let value = self.engine.answer(deadline).map_err(broken)?;
            self.receive(value)?;
        }
        Ok(())
    }
}

/// The engine's connection failed.
fn broken(error: io::Error) -> End {
    End::Engine(lost(&error))
}

const MISSING: &str = "this server and the database do not have the same messages, for example after FLUSHALL: reconnecting to synchronise them";

/// Bytes that may wait for the engine or the node, besides one answer or message.
const WAITING_MAX: usize = 1 << 20;

/// Silence after which the engine counts as hanging. It is asked with each ping of the node.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Time for the close handshake.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
