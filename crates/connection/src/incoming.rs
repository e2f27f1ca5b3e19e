//! One memory budget for all messages that are arriving, over WebSockets and over HTTP (M4.6, Q3.1).
//!
//! The I/O threads and the threads of uploads share it. Each message has a [`Reservation`]. A large message waits until
//! it has room, and is evicted only if its sender stalls while others wait.
//!
//! Small messages never wait, and the server has read the start of a large one before it knows the length. These bytes
//! have a separate limit, above which the slowest message is evicted, whichever thread reads it.

use std::collections::BTreeMap;
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_sansio::{ConnId, Event, Fault};

use crate::reassembly::ReassemblyBudget;
use turns::{Arrival, Turns};

pub mod turns;

/// The budget. Clones share it.
#[derive(Clone, Debug)]
pub struct IncomingBudget(Arc<Mutex<Ledger>>);

#[derive(Debug)]
struct Ledger {
    turns: Turns,
    /// The bytes for which `turns` has given no room.
    sizes: ReassemblyBudget,
    /// The reservations that have not been evicted, by ticket.
    owners: BTreeMap<ConnId, Owner>,
    /// Sessions and uploads are numbered independently, so reservations have numbers of their own.
    last_ticket: u64,
    is_closed: bool,
    /// Present if the server has a memory limit: bytes for the outboxes of each thread that shares this budget.
    outboxes: Option<usize>,
}

#[derive(Debug)]
enum Owner {
    Session(ConnId),
    /// An upload whose body is still arriving.
    Upload(Arc<TcpStream>),
    /// An upload that waits for its answer. It can no longer be evicted.
    CompleteUpload,
}

/// The share of one connection in the budget. Dropping it frees that share.
#[derive(Debug)]
pub struct Reservation {
    budget: IncomingBudget,
    ticket: ConnId,
    /// The room that was left at the last request, in bytes. `None` while the message has to wait.
    spare: Option<usize>,
}

/// Why an upload has lost its reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evicted {
    /// It was too slow, and other messages needed its room.
    NoRoom,
    /// The server shuts down.
    ShuttingDown,
}

impl IncomingBudget {
    /// A budget of `limit` bytes.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self(Arc::new(Mutex::new(Ledger {
            turns: Turns::new(limit),
            sizes: ReassemblyBudget::new(limit),
            owners: BTreeMap::new(),
            last_ticket: 0,
            is_closed: false,
            outboxes: None,
        })))
    }

    pub(crate) fn with_outboxes(self, bytes: usize) -> Self {
        lock(&self.0).outboxes = Some(bytes);
        self
    }

    pub(crate) fn with_small_messages(self, bytes: usize) -> Self {
        lock(&self.0).sizes.limit = bytes;
        self
    }

    pub(crate) fn outboxes(&self) -> Option<usize> {
        lock(&self.0).outboxes
    }

    /// How long the oldest waiting message has waited for room.
    pub fn longest_wait(&self) -> Duration {
        lock(&self.0).turns.longest_wait(Instant::now())
    }

    /// Limits the room for large messages, up to its original size. It takes effect when the next message grows.
    pub fn set_limit(&self, bytes: usize) {
        lock(&self.0).turns.set_limit(bytes);
    }

    /// An empty reservation for an upload. Its thread calls [`Reservation::check`] while it waits.
    /// Only the shutdown of the server shuts the socket down.
    #[must_use]
    pub fn for_upload(&self, socket: Arc<TcpStream>) -> Reservation {
        self.reserve(Owner::Upload(socket))
    }

    pub(crate) fn for_session(&self, conn: ConnId) -> Reservation {
        self.reserve(Owner::Session(conn))
    }

    /// Evicts all incomplete uploads, now and in future: the server shuts down, and would refuse their messages.
    pub fn refuse_uploads(&self) {
        let mut ledger = lock(&self.0);
        ledger.is_closed = true;
        ledger.owners.retain(|_, owner| match owner {
            Owner::Upload(socket) => {
                stop_reading(socket);
                false
            }
            Owner::Session(_) | Owner::CompleteUpload => true,
        });
    }

    fn reserve(&self, owner: Owner) -> Reservation {
        let mut ledger = lock(&self.0);
        ledger.last_ticket += 1;
        let ticket = ConnId(ledger.last_ticket);
        if !ledger.is_closed || matches!(owner, Owner::Session(_)) {
            ledger.owners.insert(ticket, owner);
        }
        let budget = self.clone();
        Reservation {
            budget,
            ticket,
            spare: Some(0),
        }
    }
}

impl Reservation {
    /// Sets the size of a message that does not wait. `is_new` says that it is not the message of the last call. Returns
    /// an event for each session that was evicted; the node must get these events, and then closes the sessions.
    #[must_use]
    pub fn resize(&self, bytes: usize, is_new: bool) -> Vec<Event> {
        let mut ledger = lock(&self.budget.0);
        let evicted = ledger.sizes.set_size(self.ticket, bytes, is_new);
        ledger.evict(evicted)
    }

    /// Reports the progress of a large message, and asks for more room if it needs any. The result is that of
    /// [`resize`](Self::resize). Only for the other crates of Mles, like the next two.
    #[doc(hidden)]
    #[must_use]
    pub fn ask(&mut self, arrival: Arrival) -> Vec<Event> {
        let ticket = self.ticket;
        let mut ledger = lock(&self.budget.0);
        let Some(owner) = ledger.owners.get(&ticket) else {
            return Vec::new();
        };
        // An upload reads little beyond its room, and `--max-pending-connections` bounds the number of uploads.
        let counts_excess = matches!(owner, Owner::Session(_));
        let mut evicted = ledger.turns.update(Instant::now(), ticket, arrival);
        let room = ledger.turns.room(ticket);
        if counts_excess {
            let excess = arrival.received.saturating_sub(room);
            evicted.extend(ledger.sizes.set_size(ticket, excess, false));
        }
        self.spare =
            (!ledger.turns.is_waiting(ticket)).then(|| room.saturating_sub(arrival.received));
        ledger.evict(evicted)
    }

    /// The bytes that may be read after the last [`ask`](Self::ask). `None` if the message has to wait.
    #[doc(hidden)]
    #[must_use]
    pub fn spare(&self) -> Option<usize> {
        self.spare
    }

    /// Sets the size of a complete large message.
    #[doc(hidden)]
    pub fn hold(&self, bytes: usize) {
        lock(&self.budget.0).turns.hold(self.ticket, bytes);
    }

    /// Checks that the reservation still exists.
    ///
    /// # Errors
    /// The message was evicted, and must be dropped.
    pub fn check(&self) -> Result<(), Evicted> {
        lock(&self.budget.0).check(self.ticket)
    }

    /// Marks an upload as complete. Its bytes count until the reservation is dropped, and it is no longer evicted.
    ///
    /// # Errors
    /// The upload was evicted before.
    pub fn complete(&self) -> Result<(), Evicted> {
        let mut ledger = lock(&self.budget.0);
        ledger.check(self.ticket)?;
        ledger.sizes.complete(self.ticket);
        ledger.owners.insert(self.ticket, Owner::CompleteUpload);
        Ok(())
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let mut ledger = lock(&self.budget.0);
        ledger.sizes.forget(self.ticket);
        ledger.turns.remove(self.ticket);
        ledger.owners.remove(&self.ticket);
    }
}

impl Ledger {
    fn evict(&mut self, tickets: Vec<ConnId>) -> Vec<Event> {
        let mut events = Vec::new();
        for ticket in tickets {
            self.turns.remove(ticket);
            match self.owners.remove(&ticket) {
                Some(Owner::Session(conn)) => events.push(no_room(conn)),
                Some(Owner::Upload(_) | Owner::CompleteUpload) | None => {}
            }
        }
        events
    }

    fn check(&self, ticket: ConnId) -> Result<(), Evicted> {
        match (self.owners.contains_key(&ticket), self.is_closed) {
            (true, _) => Ok(()),
            (false, true) => Err(Evicted::ShuttingDown),
            (false, false) => Err(Evicted::NoRoom),
        }
    }
}

/// The event for a session whose message was evicted.
fn no_room(conn: ConnId) -> Event {
    let fault = Fault::NoRoom;
    Event::Faulted { conn, fault }
}

fn stop_reading(socket: &TcpStream) {
    // An error means that the connection has already ended.
    let _ = socket.shutdown(Shutdown::Read);
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    const SESSION: ConnId = ConnId(7);

    /// The server's end of a connection, and the client's end.
    fn connection() -> (Arc<TcpStream>, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        (Arc::new(listener.accept().unwrap().0), client)
    }

    /// M4.6, Q3.1
    #[test]
    fn a_complete_upload_counts_until_it_is_answered() {
        let budget = IncomingBudget::new(100);
        let upload = budget.for_upload(connection().0);
        assert_eq!(upload.resize(20, false), []);
        assert_eq!(upload.complete(), Ok(()));
        assert_eq!(upload.resize(60, false), []);
        let session = budget.for_session(SESSION);
        assert_eq!(session.resize(60, false), [no_room(SESSION)]);
        assert_eq!(session.check(), Err(Evicted::NoRoom));
        assert_eq!(upload.check(), Ok(()));
        drop(upload);
        assert_eq!(budget.for_session(SESSION).resize(100, false), []);
    }

    #[test]
    fn a_shutdown_evicts_only_incomplete_uploads() {
        let budget = IncomingBudget::new(100);
        let [incomplete, complete] = [(); 2].map(|()| budget.for_upload(connection().0));
        assert_eq!(complete.complete(), Ok(()));
        budget.refuse_uploads();
        let late = budget.for_upload(connection().0);
        assert_eq!(incomplete.check(), Err(Evicted::ShuttingDown));
        assert_eq!(late.check(), Err(Evicted::ShuttingDown));
        assert_eq!(complete.check(), Ok(()));
        assert_eq!(budget.for_session(SESSION).check(), Ok(()));
    }
}
