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
    /// While it lasts, new connections wait in the kernel's queue instead of evicting others.
    warm_up: Option<WarmUp>,
}

/// The time after a start. Slow clients get further periods, as long as some of them join in each.
#[derive(Debug)]
struct WarmUp {
    period: Duration,
    period_ends: Instant,
    periods_left: u32,
    /// The number of sessions at the start of this period.
    sessions: u32,
}

impl WarmUp {
    fn new(now: Instant, period: Duration) -> Self {
        Self {
            period,
            period_ends: now + period,
            periods_left: WARM_UP_PERIODS - 1,
            sessions: 0,
        }
    }

    fn has_ended(&mut self, now: Instant, sessions: impl FnOnce() -> u32) -> bool {
        if now < self.period_ends {
            return false;
        }
        let before = std::mem::replace(&mut self.sessions, sessions());
        self.period_ends += self.period;
        let goes_on = self.sessions > before && self.periods_left > 0 && now < self.period_ends;
        self.periods_left = self.periods_left.saturating_sub(1);
        !goes_on
    }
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
            warm_up: None,
        })
    }

    /// For this time from now, stops accepting at the limit on pending connections, instead of evicting one. After a
    /// start, all clients return at once, and would evict each other. While sessions keep arriving, the time is
    /// extended up to six times its length.
    #[must_use]
    pub fn patient_for(self, time: Duration) -> Self {
        let warm_up = Some(WarmUp::new(Instant::now(), time));
        Self { warm_up, ..self }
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
        let sessions = || self.admission.sessions();
        // The warm-up begins when the server is ready. Until then, held connections must not delay `/healthz`.
        let is_waiting = self.admission.health.is_waiting();
        if let Some(warm_up) = self.warm_up.as_mut().filter(|_| is_waiting) {
            *warm_up = WarmUp::new(Instant::now(), warm_up.period);
        }
        self.warm_up
            .take_if(|it| it.has_ended(Instant::now(), sessions));
        let is_full = || self.admission.pending() >= self.admission.limits.max_pending.max(1);
        if self.warm_up.is_some() && !is_waiting && is_full() {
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

/// Idle connections can keep others waiting for this many periods at most.
const WARM_UP_PERIODS: u32 = 6;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_warm_up_lasts_while_clients_return() {
        let (start, period) = (Instant::now(), Duration::from_secs(10));
        // The seconds since the start, and the sessions. The warm-up ends at the last of them.
        let growing = Vec::from_iter((1..=6).map(|it| (10 * it, it)));
        let stalled = [(9, 0), (10, 5), (19, 5), (20, 5)];
        for checks in [&[(10, 0)][..], &stalled, &growing, &[(25, 100)]] {
            let mut warm_up = WarmUp::new(start, period);
            let ends = checks.iter().position(|&(seconds, sessions)| {
                warm_up.has_ended(start + Duration::from_secs(seconds.into()), || sessions)
            });
            assert_eq!(ends, Some(checks.len() - 1), "{checks:?}");
        }
    }
}
