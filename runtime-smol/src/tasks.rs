//! The sessions of an I/O thread, each with a task: it waits for its socket, runs the session, and repeats.

use std::cell::{RefCell, RefMut};
use std::future::poll_fn;
use std::task::{Context, Poll, Waker};

use mles_connection::connections::{Connections, Opened};
use mles_connection::outbound::SessionLimits;
use mles_connection::pending::{AcceptConfig, Pending, Policy, Progress};
use mles_connection::socket::TcpSocket;
use mles_connection::transport::{Socket, Transport};
use mles_sansio::{ConnId, Event};

use crate::host::OnDrop;
use crate::timers::Alarm;

/// A socket that wakes the task of its connection when it is ready.
pub(crate) trait TaskSocket: Socket {
    fn set_waker(&mut self, waker: &Waker);
    fn wake(&self);
}

impl<G> TaskSocket for TcpSocket<G> {
    fn set_waker(&mut self, waker: &Waker) {
        self.readiness().set_waker(waker);
    }

    fn wake(&self) {
        self.readiness().wake();
    }
}

/// The sessions of one thread.
pub(crate) struct Tasks<S> {
    connections: RefCell<Connections<S>>,
    /// What a stream has reported while it was used: its session is borrowed then.
    reported: RefCell<Vec<Event>>,
    /// Wakes the main loop.
    loop_waker: RefCell<Waker>,
    /// A buffer.
    queue: RefCell<Vec<ConnId>>,
}

impl<S: TaskSocket> Tasks<S> {
    pub(crate) fn new(thread: u8, limits: impl Into<SessionLimits>) -> Self {
        Self {
            connections: RefCell::new(Connections::new(thread, limits)),
            reported: RefCell::default(),
            loop_waker: RefCell::new(Waker::noop().clone()),
            queue: RefCell::default(),
        }
    }

    pub(crate) fn connections(&self) -> RefMut<'_, Connections<S>> {
        let mut connections = self.connections.borrow_mut();
        for event in self.reported.take() {
            connections.report(event);
        }
        connections
    }

    /// Starts a session, which the caller has to [run](Self::run_session).
    pub(crate) fn open(&self, opened: Opened, transport: Transport<S>) -> ConnId {
        let conn = self.connections().open(opened, |_| Ok(transport));
        self.wake_loop();
        conn
    }

    /// Runs a session until it is over. It is removed when the future is dropped.
    pub(crate) async fn run_session(&self, conn: ConnId) {
        let _forgotten = OnDrop(|| {
            self.connections().forget(conn);
            self.wake_loop(); // It may wait for the last connection.
        });
        poll_fn(|cx| self.poll(conn, cx)).await;
    }

    fn poll(&self, conn: ConnId, cx: &Context<'_>) -> Poll<()> {
        let mut connections = self.connections();
        if let Some(socket) = connections.socket(conn) {
            socket.set_waker(cx.waker());
        }
        let goes_on = connections.run(conn);
        if connections.has_work() {
            self.wake_loop();
        }
        match goes_on {
            true => Poll::Pending,
            false => Poll::Ready(()),
        }
    }

    /// Reports an event in the next iteration.
    pub(crate) fn report(&self, event: Event) {
        match self.connections.try_borrow_mut() {
            Ok(mut connections) => connections.report(event),
            Err(_) => self.reported.borrow_mut().push(event),
        }
        self.wake_loop();
    }

    fn wake_loop(&self) {
        self.loop_waker.borrow().wake_by_ref();
    }

    /// Sets the waker of the main loop.
    pub(crate) fn set_loop_waker(&self, waker: &Waker) {
        self.loop_waker.borrow_mut().clone_from(waker);
    }

    /// Wakes the sessions that have to run, although their socket reports nothing.
    pub(crate) fn wake_queued(&self) {
        let (mut queue, mut connections) = (self.queue.borrow_mut(), self.connections());
        connections.take_queue(&mut queue);
        for conn in queue.drain(..) {
            if let Some(socket) = connections.socket(conn) {
                socket.wake();
            }
        }
    }
}

/// Waits until a connection is a session, belongs to the web server, or is closed. `acknowledge` is called after each step.
pub(crate) async fn handshake<S: TaskSocket>(
    pending: &mut Pending<S>,
    config: &AcceptConfig,
    policy: &impl Policy,
    acknowledge: impl Fn(&mut S),
) -> Progress {
    let mut alarm = Alarm::default();
    poll_fn(|cx| {
        pending.socket().set_waker(cx.waker());
        loop {
            let progress = pending.ready(config, policy);
            acknowledge(pending.socket());
            match progress {
                Progress::Wait(until) if alarm.is_due(Some(until), cx) => {}
                Progress::Wait(_) => return Poll::Pending,
                Progress::Yield => {
                    cx.waker().wake_by_ref();
                    return Poll::Pending;
                }
                end @ (Progress::Session { .. } | Progress::Web(_) | Progress::Closed(_)) => {
                    return Poll::Ready(end);
                }
            }
        }
    })
    .await
}

#[cfg(test)]
mod tests {
    use std::io::{self, ErrorKind, Read, Write};
    use std::rc::Rc;

    use mles_connection::batch::Batch;
    use mles_connection::transport::Tls;
    use mles_sansio::{Ending, Role, Source};

    use super::*;

    /// A socket that reports an event when it is read, and when it is dropped.
    struct Reporter(Rc<Tasks<Reporter>>);

    impl Read for Reporter {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            self.0.report(Event::Timeout);
            Err(ErrorKind::WouldBlock.into())
        }
    }

    impl Write for Reporter {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Socket for Reporter {
        fn shut(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl TaskSocket for Reporter {
        fn set_waker(&mut self, _: &Waker) {}

        fn wake(&self) {}
    }

    impl Drop for Reporter {
        fn drop(&mut self) {
            self.0.report(Event::Timeout);
        }
    }

    #[test]
    fn a_stream_may_report_events() {
        let limits = SessionLimits {
            outbox: 1 << 20,
            max_message: 1 << 20,
            budget: 1 << 20,
        };
        let tasks = Rc::new(Tasks::new(0, limits));
        let (role, source) = (Role::Accepted, Source::default());
        let opened = Opened {
            reader: None,
            role,
            source,
            is_live: false,
            rest: Vec::new(),
        };
        let socket = Reporter(tasks.clone());
        let conn = tasks.open(opened, Transport::accepted(Tls::None, socket));
        let session = smol::future::poll_once(tasks.run_session(conn));
        assert_eq!(smol::block_on(session), None);
        let mut batch = Batch::default();
        tasks.connections().take(&mut batch);
        let how = Ending::Lost;
        let expected = [
            Event::Opened { conn, role, source },
            Event::Timeout,
            Event::Closed { conn, how },
            Event::Timeout,
        ];
        assert_eq!(batch.events, expected);
    }
}
