//! Begins the shutdown of a server, for a stop or for a restart.

use std::fmt;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use mles_common::io::thread::lock;
use mles_connection::admission::{Admission, refusals};
use mles_connection::incoming::IncomingBudget;
use mles_sansio::Event;

use super::handover;
use crate::base::inbox::Inbox;
use crate::base::service_manager;
use crate::operate::control::Control;
use crate::operate::metrics::Meter;

/// Closes a listening socket.
pub(crate) type Closer = Arc<dyn Fn() + Send + Sync>;

/// Begins the shutdown of a server.
pub struct Stop {
    /// Locked while the shutdown is announced.
    state: Mutex<State>,
    is_embedded: bool,
    meter: Arc<Meter>,
    incoming: IncomingBudget,
    pub(crate) inbox: Inbox,
}

struct State {
    closers: Vec<Closer>,
    control: Option<Control>,
    began: Option<Instant>,
}

impl fmt::Debug for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Stop").finish_non_exhaustive()
    }
}

impl Stop {
    pub(crate) fn new(
        closers: Vec<Closer>,
        is_embedded: bool,
        meter: &Arc<Meter>,
        incoming: IncomingBudget,
        inbox: &Inbox,
    ) -> Self {
        Self {
            state: Mutex::new(State {
                closers,
                control: None,
                began: None,
            }),
            is_embedded,
            meter: meter.clone(),
            incoming,
            inbox: inbox.clone(),
        }
    }

    pub(crate) fn set_control(&self, control: Option<Control>) {
        lock(&self.state).control = control;
    }

    /// Stops accepting connections, and makes the node close all sessions. Only the first call counts.
    pub fn begin(&self) {
        self.announce(false);
    }

    /// The same, but the listening sockets stay open for the next program.
    pub(crate) fn begin_restart(&self) {
        self.announce(true);
    }

    fn announce(&self, is_restart: bool) {
        let mut state = lock(&self.state);
        if state.began.is_some() {
            return;
        }
        state.began = Some(Instant::now());
        // The control socket closes first, so that a successor that gets the port also gets the socket.
        state.control = None;
        if !is_restart {
            // No socket is listening when the shutdown is logged.
            state.closers.iter().for_each(|close| close());
        }
        if !self.is_embedded && !is_restart {
            service_manager::stopping();
        }
        stop_admission(&self.meter.sources.admission, &self.meter);
        self.incoming.refuse_uploads();
        drop(state);
        self.inbox.send(Event::Shutdown);
    }

    /// Returns when the shutdown began. Closes the control socket if the main loop has ended for another reason.
    pub(crate) fn wait_until_announced(&self) -> Instant {
        let mut state = lock(&self.state);
        state.control = None;
        state.began.unwrap_or_else(Instant::now)
    }
}

/// Call it after the listeners are closed, before the node gets [`Event::Shutdown`].
fn stop_admission(admission: &Admission, meter: &Meter) {
    let verb = match admission.is_draining() && handover::is_planned() {
        true => "restarting",
        false => "stopping",
    };
    admission.stopping.store(true, Ordering::Relaxed);
    refusals::log_remaining();
    let sessions = admission.sessions();
    let plural = if sessions == 1 { "" } else { "s" };
    match (sessions, meter.links()) {
        (0, _) => tracing::info!("{verb}"),
        (_, 0) => tracing::info!("{verb}: closing {sessions} session{plural}"),
        (_, links) => {
            tracing::info!(
                "{verb}: closing {sessions} session{plural}, {links} of them with peers"
            );
        }
    }
}
