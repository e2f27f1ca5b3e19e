//! The executor of an I/O thread, with a task for each connection.

use std::future::poll_fn;
use std::os::fd::AsFd;
use std::rc::Rc;
use std::sync::Arc;

use mles_connection::admission::{self, Accepted, Acceptor, Attempt};
use mles_connection::connections::Opened;
use mles_connection::incoming::IncomingBudget;
use mles_connection::pending::{Pending, Progress};
use mles_connection::transport::Tls;
use mles_sansio::ConnId;
use mles_server::settings::Settings;
use mles_server::{AcceptContext, Arrival};
use smol::LocalExecutor;

use crate::handover::Handover;
use crate::reactor::{Reactor, Socket};
use crate::tasks::{Tasks, handshake};
use crate::timers::sleep;

pub(crate) struct Worker {
    pub(crate) io: Tasks,
    pub(crate) executor: LocalExecutor<'static>,
    pub(crate) reactor: Rc<Reactor>,
    context: AcceptContext,
}

pub(crate) type Handovers = Vec<Arc<Handover<Accepted>>>;

impl Worker {
    /// Must be created on its own thread.
    ///
    /// # Errors
    /// The system has no file descriptors left.
    pub(crate) fn new(
        thread: u8,
        config: &Settings,
        context: AcceptContext,
        incoming: IncomingBudget,
    ) -> Result<Rc<Self>, String> {
        let io = Tasks::new(thread, config);
        io.connections().share_budget(incoming);
        Ok(Rc::new(Self {
            io,
            executor: LocalExecutor::new(),
            reactor: Reactor::new().map_err(|error| format!("cannot wait for sockets: {error}"))?,
            context,
        }))
    }

    /// Accepts connections until the listening socket is closed. `others` lead to the I/O threads from number 1 on.
    pub(crate) async fn listen(self: Rc<Self>, mut acceptor: Acceptor, others: Handovers) {
        let take = |accepted: Accepted| match admission::thread(accepted.connection.get().id) {
            0 => self.accept(accepted),
            other => others[other - 1].put_arrival(accepted),
        };
        let readiness = match self.reactor.watch(acceptor.as_fd()) {
            Ok(readiness) => readiness,
            Err(error) => return tracing::error!("cannot wait for connections: {error}"),
        };
        for count in 1_u64.. {
            match acceptor.accept() {
                Attempt::Accepted(accepted) => accepted.into_iter().for_each(take),
                Attempt::Empty => poll_fn(|cx| readiness.poll_readable(cx)).await,
                Attempt::Pause(pause) => sleep(pause).await,
                Attempt::Closed => return,
            }
            if count % ACCEPTS_BEFORE_YIELD == 0 {
                smol::future::yield_now().await; // Lets other tasks run.
            }
        }
    }

    /// Starts the task of an accepted connection.
    pub(crate) fn accept(self: &Rc<Self>, accepted: Accepted) {
        let (worker, inner) = (self.clone(), self.clone());
        // Boxed, so that its memory is freed: a task keeps that of all its variables.
        let handshake = Box::pin(async move { inner.handshake(accepted).await });
        let task = async move {
            let conn = handshake.await;
            if let Some(conn) = conn {
                worker.io.run_session(conn).await;
            }
        };
        // It lasts as long as the session.
        debug_assert!(size_of_val(&task) <= 128, "{}", size_of_val(&task));
        self.executor.spawn(task).detach();
    }

    /// Starts the task of a session that another thread has opened.
    pub(crate) fn open(self: &Rc<Self>, arrival: Arrival) {
        let worker = self.clone();
        let register = |_, stream, place| self.reactor.register(stream, place);
        let conn = arrival.open(&mut self.io.connections(), register);
        let task = async move {
            worker.io.run_session(conn).await;
            let release = |socket| worker.reactor.release(socket);
            worker.io.connections().hand_back(release);
        };
        self.executor.spawn(task).detach();
    }

    /// Handles a connection until its upgrade to Mles, and starts its session.
    async fn handshake(&self, mut accepted: Accepted) -> Option<ConnId> {
        let context = &self.context;
        let mut pending = context.begin(&accepted, self.register(&accepted)?);
        loop {
            match handshake(&mut pending, &context.config, &accepted).await {
                Progress::Session { rest, role } => {
                    let source = accepted.source();
                    let mut transport = pending.into_transport();
                    transport.socket().guard.place = Some(accepted.place);
                    return Some(self.io.open(Opened::new(role, source, rest), transport));
                }
                Progress::Web(received) => {
                    let (tls, socket) = pending.into_transport().into_parts();
                    self.reactor.release(socket).ok()?;
                    let (back, resumed) = smol::channel::bounded(1);
                    let resume = move |accepted, tls, received| {
                        // Without a receiver, the server has ended.
                        let _ = back.send_blocking((accepted, tls, received));
                    };
                    let web = context.web.as_ref()?;
                    web.serve_aside(accepted, tls, received, &context.admission, resume);
                    let (tls, received): (Tls, Vec<u8>);
                    (accepted, tls, received) = resumed.recv().await.ok()?;
                    pending = Pending::after_web(tls, self.register(&accepted)?, received);
                }
                Progress::Closed(outcome) => {
                    outcome.count(&context.admission);
                    return None;
                }
                Progress::Wait(_) | Progress::Yield => {} // `handshake` waits.
            }
        }
    }

    fn register(&self, accepted: &Accepted) -> Option<Socket> {
        let socket = self.reactor.register(accepted.stream.clone(), None);
        let warn =
            |error| tracing::warn!("cannot wait for a socket: {error}; the connection is closed");
        socket.map_err(warn).ok()
    }
}

/// Connections accepted before other tasks run.
const ACCEPTS_BEFORE_YIELD: u64 = 16;
