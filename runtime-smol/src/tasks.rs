//! The sessions of an I/O thread, each with a task: it waits for its socket, runs the session, and repeats.

use std::cell::{RefCell, RefMut};
use std::future::poll_fn;
use std::task::{Context, Poll, Waker};

use mles_connection::connections::{Connections, Opened};
use mles_connection::outbound::SessionLimits;
use mles_connection::pending::{AcceptConfig, Pending, Policy, Progress};
use mles_connection::transport::Transport;
use mles_sansio::ConnId;

use crate::host::OnDrop;
use crate::reactor::Socket;
use crate::timers::Alarm;

/// The sessions of one thread.
pub(crate) struct Tasks {
    connections: RefCell<Connections<Socket>>,
    /// Wakes the main loop.
    loop_waker: RefCell<Waker>,
    /// A buffer.
    queue: RefCell<Vec<ConnId>>,
}

impl Tasks {
    pub(crate) fn new(thread: u8, limits: impl Into<SessionLimits>) -> Self {
        Self {
            connections: RefCell::new(Connections::new(thread, limits)),
            loop_waker: RefCell::new(Waker::noop().clone()),
            queue: RefCell::default(),
        }
    }

    pub(crate) fn connections(&self) -> RefMut<'_, Connections<Socket>> {
        self.connections.borrow_mut()
    }

    /// Starts a session, which the caller has to [run](Self::run_session).
    pub(crate) fn open(&self, opened: Opened, transport: Transport<Socket>) -> ConnId {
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
            socket.readiness().set_waker(cx.waker());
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
                socket.readiness().wake();
            }
        }
    }
}

/// Waits until a connection is a session, belongs to the web server, or is closed.
pub(crate) async fn handshake(
    pending: &mut Pending<Socket>,
    config: &AcceptConfig,
    policy: &impl Policy,
) -> Progress {
    let mut alarm = Alarm::default();
    poll_fn(|cx| {
        pending.socket().readiness().set_waker(cx.waker());
        loop {
            match pending.ready(config, policy) {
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
