//! The main loop. Its thread owns the node and all sessions, and never blocks on a socket. Each iteration reads what has
//! arrived, passes it to the node, and then writes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use mio::{Events, Poll, Token};
use mles_common::io::clock::Clock;
use mles_connection::admission::{Admission, Place};
use mles_connection::batch::Batch;
use mles_connection::connections::Connections;
use mles_connection::groups::slot;
use mles_connection::socket::TcpSocket;
use mles_sansio::Event;
use mles_server::host::{Arrival, Input, NodeHost};

use crate::inbox::Inbox;

pub(crate) struct MainLoop {
    pub(crate) poll: Poll,
    pub(crate) inbox: Arc<Inbox<Input>>,
    pub(crate) connections: Connections<TcpSocket<Place>>,
    pub(crate) admission: Arc<Admission>,
}

impl MainLoop {
    /// Runs until the node is shut down and the last session has ended.
    pub(crate) fn run(mut self, mut host: NodeHost<'_>) {
        let clock = Clock::new();
        let (mut events, mut input) = (Events::with_capacity(EVENTS), Vec::new());
        let (mut batch, mut queue) = (Batch::default(), Vec::new());
        loop {
            // A connection that was just admitted may become a session.
            let stops = self.admission.stopping.load(Ordering::Relaxed);
            let is_idle = self.connections.is_empty() && !self.connections.has_work();
            if stops && is_idle && self.admission.sessions() == 0 && host.may_stop() {
                return;
            }
            let lingering = self.connections.end_lingering(Instant::now());
            let node = host.node.next_timeout().map(|(at, _)| clock.at(at));
            let late = stops.then(|| Instant::now() + SHUTDOWN_POLL_INTERVAL);
            let next = [node, lingering, late].into_iter().flatten().min();
            self.wait(&mut events, next);

            self.inbox.take(&mut input);
            for input in input.drain(..) {
                match input {
                    Input::Event(event) => self.connections.report(event),
                    Input::Session(arrival) => self.open(*arrival),
                }
            }
            self.connections.take_queue(&mut queue);
            for conn in queue.drain(..) {
                self.connections.run(conn);
            }

            self.connections.take(&mut batch);
            host.history.take_events(&mut batch.events);
            let now = clock.now();
            let mut execute = |action| self.connections.execute(action);
            for event in batch.events.drain(..) {
                host.handle(now, event, &mut execute);
            }
            // Actions of this iteration must be written before timers that became due in it (J3.5).
            let next = host.node.next_timeout();
            if next.is_some_and(|(at, _)| at < now.mono) {
                host.handle(clock.now(), Event::Timeout, &mut execute);
            }
            self.connections.finish_batch(&mut batch);
            self.connections.deliver();
            host.finish_iteration();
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

/// Sockets of one wait.
const EVENTS: usize = 1024;

/// Interval for checking whether admitted connections have become sessions during the shutdown.
const SHUTDOWN_POLL_INTERVAL: Duration = Duration::from_millis(10);

#[cfg(test)]
mod tests;
