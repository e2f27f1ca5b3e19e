//! The main loop. Its thread owns the node and all sessions, and never blocks on a socket. Each iteration reads what has
//! arrived, passes it to the node, and then writes.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use mio::{Events, Poll, Token, Waker};
use mles_common::io::clock::Clock;
use mles_connection::admission::{Admission, Place};
use mles_connection::batch::Batch;
use mles_connection::connections::Connections;
use mles_connection::groups::slot;
use mles_connection::socket::TcpSocket;
use mles_sansio::Event;
use mles_server::{Arrival, Driver, Inbox};

pub(crate) struct MainLoop {
    poll: Poll,
    pub(crate) inbox: Inbox,
    connections: Connections<TcpSocket<Option<Place>>>,
    admission: Arc<Admission>,
}

impl MainLoop {
    /// # Errors
    /// The system has no file descriptors left.
    pub(crate) fn new(
        connections: Connections<TcpSocket<Option<Place>>>,
        admission: Arc<Admission>,
    ) -> io::Result<Self> {
        let (poll, inbox) = (Poll::new()?, Inbox::default());
        let waker = Waker::new(poll.registry(), INBOX)?;
        // Waking can't fail: this loop has the other end.
        inbox.wake_with(move || _ = waker.wake());
        Ok(Self {
            poll,
            inbox,
            connections,
            admission,
        })
    }

    /// Runs until the node is shut down and the last session has ended.
    pub(crate) fn run(mut self, mut driver: Driver<'_>) {
        let clock = Clock::new();
        let (mut events, mut messages) = (Events::with_capacity(EVENTS), Vec::new());
        let (mut batch, mut queue) = (Batch::default(), Vec::new());
        loop {
            // A connection that was just admitted may become a session.
            let stops = self.admission.stopping.load(Ordering::Relaxed);
            let is_idle = self.connections.is_empty() && !self.connections.has_work();
            if stops && is_idle && self.admission.sessions() == 0 && driver.may_stop() {
                return;
            }
            let lingering = self.connections.end_lingering(Instant::now());
            let node = driver.next_timeout().map(|at| clock.at(at));
            let late = stops.then(|| Instant::now() + SHUTDOWN_POLL_INTERVAL);
            let next = [node, lingering, late].into_iter().flatten().min();
            self.wait(&mut events, next);

            let begin = clock.now();
            self.inbox.take(&mut messages);
            for message in messages.drain(..) {
                let execute = |output| self.connections.execute_output(output);
                if let Some(arrival) = driver.handle_message(begin, message, execute) {
                    self.open(*arrival);
                }
            }
            self.connections.take_queue(&mut queue);
            for conn in queue.drain(..) {
                self.connections.run(conn);
            }
            self.connections
                .hand_back(|socket| socket.release(self.poll.registry()));

            self.connections.take(&mut batch);
            let now = clock.now();
            let mut execute = |output| self.connections.execute_output(output);
            for event in batch.events.drain(..) {
                driver.handle_event(now, event, &mut execute);
            }
            // Outputs of this iteration must be written before timers that became due in it (J3.5).
            if driver.next_timeout().is_some_and(|at| at < begin.mono) {
                driver.handle_event(clock.now(), Event::Timeout, &mut execute);
            }
            self.connections.finish_batch(&mut batch);
            self.connections.deliver();
            driver.finish_iteration();
        }
    }

    /// Waits for sockets, another thread or a time.
    fn wait(&mut self, events: &mut Events, until: Option<Instant>) {
        let timeout = match self.connections.has_work() {
            true => Some(Duration::ZERO),
            false => until.map(|until| until.saturating_duration_since(Instant::now())),
        };
        // The only error is a signal.
        if self.poll.poll(events, timeout).is_ok() {
            for event in &*events {
                // Without a session, it is the inbox, or the socket was closed a moment ago.
                self.connections
                    .notify(event.token().0, |socket| socket.readiness().notify(event));
            }
        }
    }

    fn open(&mut self, arrival: Arrival) {
        arrival.open(&mut self.connections, |conn, stream, place| {
            TcpSocket::new(stream, self.poll.registry(), Token(slot(conn)), place)
        });
    }
}

/// Not the token of a socket.
const INBOX: Token = Token(usize::MAX);

/// Sockets of one wait.
const EVENTS: usize = 1024;

/// Interval for checking whether admitted connections have become sessions during the shutdown.
const SHUTDOWN_POLL_INTERVAL: Duration = Duration::from_millis(10);

#[cfg(test)]
mod tests;
