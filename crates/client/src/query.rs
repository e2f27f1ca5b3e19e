//! Dials a server, after asking it for the name that the key is bound to (spec: A12.1).

use std::io::ErrorKind;
use std::time::{Duration, Instant};

use mles_common::dial::{DialError, DialFailure, connect, wait};
use mles_common::websocket::Incoming;
use mles_sansio::access::Denial;
use mles_sansio::unstable::described_name;
use rustix::event::PollFd;

use crate::socket::{Socket, Target};
use crate::{Frame, Name};

/// Limit on a description, which is independent of the user's limit on messages.
const DESCRIPTION_MAX: usize = 16 << 20;

/// How often a dial checks whether the user has given up.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// One attempt to connect. It blocks its thread.
pub(crate) struct Dial<'a> {
    pub(crate) target: &'a Target,
    pub(crate) deadline: Instant,
    pub(crate) is_cancelled: &'a dyn Fn() -> bool,
}

pub(crate) struct Dialed {
    /// The caller completes the upgrade.
    pub(crate) socket: Box<Socket>,
    pub(crate) bound_name: Option<Name>,
}

impl Dial<'_> {
    /// A query takes a connection of its own, but only on a server that answers queries.
    pub(crate) fn run(&self, query: Option<&Frame>) -> Result<Dialed, DialFailure> {
        let unnamed = |socket| {
            Ok(Dialed {
                socket,
                bound_name: None,
            })
        };
        let mut socket = self.open()?;
        let Some(query) = query else {
            return unnamed(socket);
        };
        while socket.is_upgrading() {
            self.exchange(&mut socket)?;
            socket.unread_upgrade = socket.upgrade(self.target)?;
        }
        if !socket.answers_queries {
            return unnamed(socket);
        }
        socket.reader.set_max_message(DESCRIPTION_MAX);
        socket.send(query);
        let bound_name = loop {
            match socket.next().map_err(|error| self.failure(error.kind()))? {
                Some(Incoming::Message(description)) => break described_name(&description),
                // An expired key may still join an open channel.
                Some(Incoming::Close { code: Some(4001) })
                    if Denial::is_reason(socket.reader.close_reason()) =>
                {
                    break None;
                }
                // The caller reports the refusal. A second try of a wrong key would count towards a ban.
                refusal @ Some(Incoming::Close { code: Some(4001) }) => {
                    socket.unread = refusal;
                    return unnamed(socket);
                }
                Some(Incoming::Close { .. }) => {
                    return Err(self.failure(ErrorKind::ConnectionAborted));
                }
                Some(Incoming::Ping(_) | Incoming::Pong) => {}
                None => self.exchange(&mut socket)?,
            }
        };
        socket.close(1000);
        socket.write();
        drop(socket);
        Ok(Dialed {
            socket: self.open()?,
            bound_name: bound_name.map(Name::from),
        })
    }

    fn open(&self) -> Result<Box<Socket>, DialError> {
        let stream = connect(&self.target.address, self.deadline, self.is_cancelled)?;
        Socket::new(stream, self.target).map(Box::new)
    }

    /// Writes what is queued, and reads what arrives soon.
    fn exchange(&self, socket: &mut Socket) -> Result<(), DialFailure> {
        let now = Instant::now();
        if self.deadline <= now || (self.is_cancelled)() {
            return Err(self.failure(ErrorKind::TimedOut));
        }
        socket.write();
        let source = PollFd::new(&socket.stream, socket.interest(true));
        // It fails only without memory. Then it is repeated.
        let _ = wait(&mut [source], Some(now + CHECK_INTERVAL));
        socket.read();
        Ok(())
    }

    fn failure(&self, kind: ErrorKind) -> DialFailure {
        DialError::from_tcp(&self.target.address, &kind.into()).into()
    }
}
