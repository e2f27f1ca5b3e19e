//! A server that has started, and the order in which its features stop.

use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_sansio::Input;

use super::driver::{Driver, SideEffect};
use super::signals::SHUTDOWN_TIMEOUT;
use crate::Node;
use crate::base::inbox::Inbox;
use crate::base::periodic::Trigger;
use crate::history::Recorder;
use crate::history::base::claim::Owner;
use crate::history::base::node_setup::start_time;
use crate::history::base::platform::Machine;
use crate::operate::control::alerts::Alerts;
use crate::operate::handover;
use crate::operate::metrics::Meter;
use crate::operate::stop::Stop;
use crate::operate::watchers::Watchers;
use crate::push::Push;
use crate::web::{SENDING_INTERVAL, Web};

/// A server that has started.
pub struct Running {
    pub(crate) run_side_effect: Box<dyn Fn(SideEffect) + Send>,
    pub(crate) node: Node,
    pub(crate) history: Recorder,
    pub(crate) push: Option<Push>,
    pub(crate) meter: Arc<Meter>,
    pub(super) web: Option<Arc<Web>>,
    pub(super) stop: Arc<Stop>,
    /// How long downloads may go on after the shutdown has begun.
    pub(super) download_time: Duration,
    /// The threads that watch files end when this is dropped.
    pub(super) _watchers: Watchers,
    pub(super) _following: Option<Trigger>,
    pub(super) problems: NoteCleanStop,
    pub(super) _alerts: Option<Trigger>,
    pub(super) _closing: CloseOnDrop,
    /// Dropped last, so that the next server finds all files complete.
    pub(super) owner: Owner,
}

/// Releases the threads that wait for the node, even if the start fails or the main loop panics.
pub(super) struct CloseOnDrop(pub(super) Inbox);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// A start that fails is no crash either.
pub(super) struct NoteCleanStop(pub(super) Arc<Alerts>);

impl Drop for NoteCleanStop {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.0.close();
        }
    }
}

impl Running {
    /// For the main loop.
    pub fn driver(&mut self) -> Driver<'_> {
        Driver {
            node: &mut self.node,
            history: &mut self.history,
            push: self.push.as_ref(),
            meter: Some(&self.meter),
            run_side_effect: &self.run_side_effect,
        }
    }

    /// Passes inputs to the node before its first connection.
    pub(super) fn prepare(&mut self, inputs: impl IntoIterator<Item = Input>) {
        let now = start_time(&Machine::default());
        let mut driver = self.driver();
        for input in inputs {
            drop(driver.handle_message(now, input.into(), drop));
        }
        driver.finish_iteration();
    }

    /// Lets any thread begin the shutdown.
    pub fn stop(&self) -> Arc<Stop> {
        self.stop.clone()
    }

    /// Completes the files of history and subscriptions. Call it when the main loop has ended. The returned function
    /// says whether downloads go on: until they end, clients without a session still get their responses.
    pub fn finish(self) -> impl Fn() -> bool + Send {
        // An idle main loop may end while another thread still announces the shutdown.
        let began = self.stop.wait_until_announced();
        let unread = self.stop.inbox.close().into_iter();
        // Dropping the other messages refuses the requests that wait for an answer.
        let for_push: Vec<_> = unread.filter_map(crate::push::input_of).collect();
        self.history
            .finish(&self.node, Instant::now() + SHUTDOWN_TIMEOUT);
        if let Some(push) = &self.push {
            push.finish(for_push);
        }
        drop(self.problems);
        handover::keep_lock(self.owner.bequeath());
        let web = self.web;
        // A request that has waited for the history file still needs a moment for its response.
        let deadline = (began + self.download_time).max(Instant::now() + SENDING_INTERVAL);
        move || {
            let is_sending = web.as_ref().is_some_and(|web| web.is_sending());
            let is_late = is_sending && deadline <= Instant::now();
            if is_late {
                tracing::info!("some clients did not finish in time (--stop-timeout)");
            }
            is_sending && !is_late
        }
    }
}
