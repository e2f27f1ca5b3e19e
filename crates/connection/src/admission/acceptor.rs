//! Accepts connections within the limits, on a thread that waits for other sockets, too.

use std::io::{self, ErrorKind};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use socket2::SockRef;

use super::{Accepted, Admission};
use crate::accept::{AcceptBackoff, Listener, SharedListener};

/// A listening socket that does not block.
#[derive(Debug)]
pub struct Acceptor {
    listener: Arc<SharedListener>,
    admission: Arc<Admission>,
    /// Whether clients begin with TLS.
    has_tls: bool,
    backoff: AcceptBackoff,
    /// Until then, new connections wait in the kernel's queue instead of evicting others.
    patient_until: Option<Instant>,
}

/// The result of an attempt.
#[derive(Debug)]
pub enum Attempt {
    /// A connection, or `None` if the limits do not allow it.
    Accepted(Option<Accepted>),
    /// No connection waits.
    Empty,
    /// The system has no resources: the next attempt should come after this time.
    Pause(Duration),
    /// The socket is closed.
    Closed,
}

impl Acceptor {
    /// # Errors
    /// The operating system refuses it.
    pub fn new(listener: Listener, has_tls: bool, admission: &Arc<Admission>) -> io::Result<Self> {
        SockRef::from(&listener).set_nonblocking(true)?;
        Ok(Self {
            listener: SharedListener::new(listener),
            admission: admission.clone(),
            has_tls,
            backoff: AcceptBackoff::new(),
            patient_until: None,
        })
    }

    /// For this time from now, stops accepting at the limit on pending connections, instead of evicting one. After a
    /// start, all clients return at once, and would evict each other.
    #[must_use]
    pub fn patient_for(self, time: Duration) -> Self {
        let patient_until = Some(Instant::now() + time);
        Self {
            patient_until,
            ..self
        }
    }

    /// A function for any thread that stops listening before it returns, where the system supports it.
    pub fn closer(&self) -> impl Fn() + use<> {
        let listener = Arc::downgrade(&self.listener);
        move || {
            if let Some(listener) = listener.upgrade() {
                listener.close();
            }
        }
    }

    /// Accepts a connection if one waits.
    pub fn accept(&mut self) -> Attempt {
        let is_draining = self.admission.is_draining.read();
        let is_draining = is_draining.unwrap_or_else(PoisonError::into_inner);
        if *is_draining {
            return Attempt::Closed;
        }
        self.patient_until.take_if(|end| *end <= Instant::now());
        let is_full = || self.admission.pending() >= self.admission.limits.filelimit.max(1);
        if self.patient_until.is_some() && is_full() {
            return Attempt::Pause(PATIENT_PAUSE);
        }
        // Each of them still has a descriptor.
        if lock(&self.admission.sockets).evicted.len() >= EVICTED_MAX {
            return Attempt::Pause(EVICTION);
        }
        let Some(accepted) = self.listener.accept() else {
            return Attempt::Closed;
        };
        match accepted {
            Ok((stream, address)) => {
                self.backoff.accepted();
                let admission = &self.admission;
                Attempt::Accepted(Accepted::admit(admission, stream, address, self.has_tls))
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => Attempt::Empty,
            Err(error) => Attempt::Pause(self.backoff.accept_failed(&self.listener.socket, &error)),
        }
    }
}

impl AsFd for Acceptor {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.listener.socket.as_fd()
    }
}

/// Evicted connections that are not closed yet.
const EVICTED_MAX: usize = 8;

/// Time for their owners to close them.
const EVICTION: Duration = Duration::from_millis(1);

/// Between two checks for a free place.
const PATIENT_PAUSE: Duration = Duration::from_millis(2);
