//! Time, as the thread for certificates sees it.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread;
use std::time::{Duration, SystemTime};

/// The clock of [`Acme::run_with`](crate::acme::Acme::run_with). Tests use a simulated one.
pub trait Clock {
    /// The time now.
    fn now(&self) -> SystemTime;

    /// Waits.
    fn sleep(&mut self, time: Duration);

    /// Waits, at most until something happens.
    fn wait(&mut self, time: Duration) -> Wake;
}

/// Why a wait ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wake {
    /// The time has passed.
    Elapsed,
    /// The operator wants failed orders to be repeated now.
    Requested,
    /// The server stops.
    Stopped,
}

/// The system's clock. Each message is a request; the end of the channel stops the thread.
pub(crate) struct SystemClock<'a>(pub(crate) &'a Receiver<()>);

impl Clock for SystemClock<'_> {
    fn now(&self) -> SystemTime {
        SystemTime::now()
    }

    fn sleep(&mut self, time: Duration) {
        thread::sleep(time);
    }

    fn wait(&mut self, time: Duration) -> Wake {
        match self.0.recv_timeout(time) {
            Ok(()) => Wake::Requested,
            Err(RecvTimeoutError::Timeout) => Wake::Elapsed,
            Err(RecvTimeoutError::Disconnected) => Wake::Stopped,
        }
    }
}
