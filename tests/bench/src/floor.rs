//! The floor: the least that a broadcast over TLS can cost on one thread.
//!
//! It speaks enough of the Mles protocol to be measured like a server. It has no history, no limits and no timeouts. Each
//! message is encoded once, and each member gets everything that is pending with one record and one write.

mod session;
#[cfg(test)]
mod tests;

use std::collections::HashMap;
use std::io::{self, ErrorKind};
use std::net::TcpListener;
use std::sync::Arc;

use rustix::event::epoll::EventFlags;
use rustls::ServerConfig;
use rustls::server::UnbufferedServerConnection;

use crate::poller::{EDGES, Poller};
use crate::tls::{Scratch, TlsSocket};
use session::{Input, Session, State};

/// Marks events of the listening socket.
const LISTENER: u64 = u64::MAX;

/// A text frame that is as long as a receipt of Mles.
const RECEIPT: &[u8] = b"\x81\x54\
    {\"uid\":\"client-1000\",\"ts\":1766556070000000,\"at\":\"4f1c09ab77e2.12345\",\"accepted\":25}\n";

/// The members of a channel, and what they get at the end of this turn of the event loop.
#[derive(Default)]
struct Channel {
    members: Vec<usize>,
    frames: Vec<u8>,
    /// For each frame, the offset of its end and who sent it.
    ends: Vec<(usize, usize)>,
}

/// Serves until the process ends. With `receipts`, a sender gets a frame for each of its messages.
pub(crate) fn serve(
    listener: &TcpListener,
    config: &Arc<ServerConfig>,
    receipts: bool,
) -> io::Result<()> {
    listener.set_nonblocking(true)?;
    let mut floor = Floor {
        receipts,
        ..Floor::default()
    };
    let poller = Poller::new()?;
    poller.add(listener, LISTENER, EventFlags::IN)?;
    let mut events = Vec::with_capacity(4096);
    loop {
        poller.wait(&mut events, None)?;
        for event in &events {
            match event.data.u64() {
                LISTENER => floor.accept(listener, config, &poller)?,
                index => floor.serve(index as usize, event.flags),
            }
        }
        for channel in std::mem::take(&mut floor.pending) {
            floor.broadcast(channel);
        }
    }
}

#[derive(Default)]
struct Floor {
    sessions: Vec<Option<Session>>,
    vacant: Vec<usize>,
    channels: Vec<Channel>,
    names: HashMap<String, usize>,
    /// Channels with frames.
    pending: Vec<usize>,
    receipts: bool,
    /// The frames for a member that has sent some of the channel's messages.
    for_sender: Vec<u8>,
    scratch: Scratch,
}

impl Floor {
    fn accept(
        &mut self,
        listener: &TcpListener,
        config: &Arc<ServerConfig>,
        poller: &Poller,
    ) -> io::Result<()> {
        loop {
            let socket = match listener.accept() {
                Ok((socket, _)) => socket,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            };
            let tls = UnbufferedServerConnection::new(config.clone());
            let tls = TlsSocket::new(socket, tls.map_err(io::Error::other)?)?;
            let index = self.vacant.pop().unwrap_or_else(|| {
                self.sessions.push(None);
                self.sessions.len() - 1
            });
            poller.add(&tls.socket, index as u64, EDGES)?;
            self.sessions[index] = Some(Session::new(tls));
        }
    }

    fn serve(&mut self, index: usize, flags: EventFlags) {
        let Some(session) = &mut self.sessions[index] else {
            return;
        };
        let (channels, names, pending) = (&mut self.channels, &mut self.names, &mut self.pending);
        let result = session.serve(flags, &mut self.scratch, |input| match input {
            Input::Join(name) => {
                let channel = *names.entry(name.to_owned()).or_insert_with(|| {
                    channels.push(Channel::default());
                    channels.len() - 1
                });
                channels[channel].members.push(index);
                channel
            }
            Input::Message(number, opcode, mask, payload) => {
                let channel = &mut channels[number];
                if channel.ends.is_empty() {
                    pending.push(number);
                }
                session::push_message(&mut channel.frames, opcode, mask, payload);
                channel.ends.push((channel.frames.len(), index));
                number
            }
        });
        if result.is_err() {
            self.remove(index);
        }
    }

    /// Sends the frames of a channel to its members, except to the sender of each.
    fn broadcast(&mut self, number: usize) {
        let channel = &mut self.channels[number];
        let mut failed = vec![];
        for &member in &channel.members {
            let Some(session) = &mut self.sessions[member] else {
                continue;
            };
            let result = if channel.ends.iter().all(|(_, sender)| *sender != member) {
                session.tls.send(&channel.frames, &mut self.scratch)
            } else {
                self.for_sender.clear();
                let mut start = 0;
                for &(end, sender) in &channel.ends {
                    if sender != member {
                        self.for_sender.extend(&channel.frames[start..end]);
                    } else if self.receipts {
                        self.for_sender.extend(RECEIPT);
                    }
                    start = end;
                }
                if self.for_sender.is_empty() {
                    continue;
                }
                session.tls.send(&self.for_sender, &mut self.scratch)
            };
            if result.is_err() {
                failed.push(member);
            }
        }
        channel.frames.clear();
        channel.ends.clear();
        for member in failed {
            self.remove(member);
        }
    }

    fn remove(&mut self, index: usize) {
        if let Some(session) = self.sessions[index].take() {
            self.vacant.push(index);
            if let State::Joined(channel) = session.state {
                self.channels[channel].members.retain(|it| *it != index);
            }
        }
    }
}
