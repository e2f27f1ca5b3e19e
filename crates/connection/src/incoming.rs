//! One memory budget for all messages that are arriving, over WebSockets and over HTTP (M4.6, Q3.1).
//!
//! The I/O threads and the threads of uploads share it. Each message has a [`Reservation`]. If the reservations exceed
//! the budget, the slowest incomplete message is evicted, whichever thread reads it.

use std::collections::BTreeMap;
use std::net::{Shutdown, TcpStream};
use std::sync::{Arc, Mutex};

use mles_common::io::thread::lock;
use mles_sansio::{ConnId, Event, Fault};

use crate::reassembly::ReassemblyBudget;

/// The budget. Clones share it.
#[derive(Clone, Debug)]
pub struct IncomingBudget(Arc<Mutex<Ledger>>);

#[derive(Debug)]
struct Ledger {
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
    /// The same, but its thread notices by itself that it has no room.
    PolledUpload(Arc<TcpStream>),
    /// An upload that waits for its answer. It can no longer be evicted.
    CompleteUpload,
}

/// The share of one connection in the budget. Dropping it frees that share.
#[derive(Debug)]
pub struct Reservation {
    budget: IncomingBudget,
    ticket: ConnId,
}

/// Why an upload has lost its reservation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Evicted {
    /// It was the slowest message when the budget was exceeded.
    NoRoom,
    /// The server shuts down.
    ShuttingDown,
}

impl IncomingBudget {
    /// A budget of `limit` bytes.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self(Arc::new(Mutex::new(Ledger {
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

    pub(crate) fn outboxes(&self) -> Option<usize> {
        lock(&self.0).outboxes
    }

    pub(crate) fn set_limit(&self, bytes: usize) {
        lock(&self.0).sizes.limit = bytes;
    }

    /// An empty reservation for an upload. An eviction shuts down the reading side of `socket`, so that the upload's
    /// thread wakes up and can still answer.
    #[must_use]
    pub fn for_upload(&self, socket: Arc<TcpStream>) -> Reservation {
        self.reserve(Owner::Upload(socket))
    }

    pub(crate) fn for_polled_upload(&self, socket: Arc<TcpStream>) -> Reservation {
        self.reserve(Owner::PolledUpload(socket))
    }

    pub(crate) fn for_session(&self, conn: ConnId) -> Reservation {
        self.reserve(Owner::Session(conn))
    }

    /// Evicts all incomplete uploads, now and in future: the server shuts down, and would refuse their messages.
    pub fn refuse_uploads(&self) {
        let mut ledger = lock(&self.0);
        ledger.is_closed = true;
        ledger.owners.retain(|_, owner| match owner {
            Owner::Upload(socket) | Owner::PolledUpload(socket) => {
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
        Reservation { budget, ticket }
    }
}

impl Reservation {
    /// Sets the size of the message. `is_new` says that it is not the message of the last call. Returns an event for
    /// each session that was evicted; the node must get these events, and then closes the sessions.
    #[must_use]
    pub fn resize(&self, bytes: usize, is_new: bool) -> Vec<Event> {
        let mut ledger = lock(&self.budget.0);
        let mut events = Vec::new();
        for ticket in ledger.sizes.set_size(self.ticket, bytes, is_new) {
            match ledger.owners.remove(&ticket) {
                Some(Owner::Session(conn)) => events.push(no_room(conn)),
                Some(Owner::Upload(socket)) => stop_reading(&socket),
                Some(Owner::PolledUpload(_) | Owner::CompleteUpload) | None => {}
            }
        }
        events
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
        ledger.owners.remove(&self.ticket);
    }
}

impl Ledger {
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
    use std::io::Read;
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
    fn an_evicted_upload_stops_waiting_for_its_body() {
        let budget = IncomingBudget::new(100);
        let (socket, _client) = connection();
        let upload = budget.for_upload(socket.clone());
        assert_eq!(upload.resize(101, false), []);
        assert_eq!((&*socket).read(&mut [0]).unwrap(), 0);
        assert_eq!(upload.complete(), Err(Evicted::NoRoom));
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
