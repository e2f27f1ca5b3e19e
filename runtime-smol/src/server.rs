//! Runs the server.

use std::rc::Rc;
use std::sync::Arc;

use mles_common::io::clock::Clock;
use mles_common::io::panics::Vital;
use mles_connection::admission::Accepted;
use mles_server::base::logging;
use mles_server::settings::Settings;
use mles_server::web::SENDING_INTERVAL;
use mles_server::{Inbox, Running, Server, Stop};
use smol::Task;

use crate::handover::Handover;
use crate::host::OnDrop;
use crate::node_loop::{run_io_thread, run_node};
use crate::timers::sleep;
use crate::worker::{Handovers, Worker};

/// Runs the server until it is stopped.
///
/// # Errors
///
/// One line that says what to do. Nothing is served then.
pub(crate) fn run(settings: Settings) -> Result<(), String> {
    Started::new(Server::new(settings)?)?.run();
    Ok(())
}

/// A server whose tasks wait for [`run`](Self::run).
pub(crate) struct Started {
    own: Rc<Worker>,
    node_loop: Task<Running>,
    pub(crate) stop: Arc<Stop>,
}

impl Started {
    /// The calling thread becomes the node's thread. It first waits until no other server uses the files.
    pub(crate) fn new(mut server: Server) -> Result<Self, String> {
        let (context, incoming) = (server.context.clone(), server.incoming_budget());
        let own = Worker::new(0, server.settings(), context, incoming)?;
        own.io.connections().set_stop_timeout(server.stop_timeout());
        let others = (1..server.settings().io_threads()).map(|thread| spawn(thread, &server));
        let others: Handovers = others.collect::<Result<_, _>>()?;
        let admission = server.context.admission.clone();
        let inbox = Inbox::default();

        let mut acceptors = server.take_acceptors()?;
        let mut listen = || {
            for acceptor in acceptors.drain(..) {
                let listen = own.clone().listen(acceptor, others.clone());
                let task = async {
                    let _vital = Vital::new();
                    listen.await;
                };
                own.executor.spawn(task).detach();
            }
        };
        while let Some(pause) = server.try_own_files() {
            listen();
            own.reactor.block_on(own.executor.run(sleep(pause)));
        }
        let mut running = server.start(&inbox)?;
        listen();

        let stop = running.stop();
        let (worker, handovers) = (own.clone(), others.clone());
        // A task, so that it is scheduled fairly with the connections.
        let node_loop = own.executor.spawn(async move {
            let (clock, stopping) = (Clock::new(), &admission.stopping);
            let (driver, open) = (&mut running.driver(), |arrival| worker.open(arrival));
            run_node(
                &worker.io, &handovers, driver, &inbox, open, &clock, stopping,
            )
            .await;
            running
        });
        Ok(Self {
            own,
            node_loop,
            stop,
        })
    }

    /// Serves until the shutdown is complete. Returns the worker, which may still have connections without a session.
    pub(crate) fn run(self) -> Rc<Worker> {
        let Self { own, node_loop, .. } = self;
        own.reactor.block_on(own.executor.run(async {
            let is_sending = node_loop.await.finish();
            while is_sending() {
                sleep(SENDING_INTERVAL).await;
            }
        }));
        own
    }
}

/// Starts another I/O thread.
fn spawn(thread: u8, server: &Server) -> Result<Arc<Handover<Accepted>>, String> {
    let handover = Arc::new(Handover::default());
    let node = handover.clone();
    let (config, context) = (server.settings().clone(), server.context.clone());
    let (incoming, stop_timeout) = (server.incoming_budget(), server.stop_timeout());
    let body = move || {
        let _exit = OnDrop(exit);
        let worker = match Worker::new(thread, &config, context, incoming) {
            Ok(worker) => worker,
            Err(error) => return tracing::error!("{error}"),
        };
        worker.io.connections().set_stop_timeout(stop_timeout);
        let inner = worker.clone();
        // A task, so that it is scheduled fairly with the connections.
        let relay = worker.executor.spawn(async move {
            let accept = |accepted| inner.accept(accepted);
            run_io_thread(&inner.io, &node, accept, |_| {}).await
        });
        match worker.reactor.block_on(worker.executor.run(relay)) {}
    };
    let builder = std::thread::Builder::new().name(format!("mles-io-{thread}"));
    let spawned = builder.spawn(body);
    spawned.map_err(|error| format!("cannot start a thread: {error}; lower --threads"))?;
    Ok(handover)
}

/// A thread ends only after a panic. Its sessions are lost, so the whole process exits and is restarted.
fn exit() {
    tracing::error!("an I/O thread has died: exiting");
    logging::flush();
    std::process::exit(101);
}
