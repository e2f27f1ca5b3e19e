//! Runs the server.

use std::rc::Rc;
use std::sync::Arc;

use mles_common::io::clock::Clock;
use mles_connection::admission::{Accepted, Acceptor, Place};
use mles_host::{Runtime, SENDING_INTERVAL, Server};
use mles_sansio::Event;
use mles_server::config::Config;
use mles_server::peers::dial::Dialed;
use mles_server::program::logging;
use smol::channel::Sender;

use crate::handover::Handover;
use crate::host::OnDrop;
use crate::node_loop::{run_io_thread, run_node};
use crate::timers::sleep;
use crate::worker::{Handovers, Worker};

/// How other threads reach the I/O threads.
struct Threads {
    /// Leads to the node's thread, which is I/O thread 0.
    jobs: Sender<Job>,
    others: Handovers,
}

type Job = Box<dyn FnOnce(&Rc<Worker>) + Send>;

impl Threads {
    fn on_node_thread(&self, job: impl FnOnce(&Rc<Worker>) + Send + 'static) {
        // An error means that the server has ended.
        drop(self.jobs.try_send(Box::new(job)));
    }
}

impl Runtime for Threads {
    fn report(&self, event: Event) {
        self.on_node_thread(|worker| worker.io.report(event));
    }

    fn listen(&self, acceptor: Acceptor) {
        let others = self.others.clone();
        self.on_node_thread(|worker| {
            let task = worker.clone().listen(acceptor, others);
            worker.executor.spawn(task).detach();
        });
    }

    fn open(&self, dialed: Dialed, place: Place) {
        self.on_node_thread(|worker| worker.open(dialed, place));
    }
}

/// Runs the server until it is stopped.
///
/// # Errors
///
/// One line that says what to do. Nothing is served then.
pub(crate) fn run(config: Config) -> Result<(), String> {
    let server = Server::new(config)?;
    let own = Worker::new(0, server.config(), server.accept_context())?;
    let others = (1..server.config().io_threads()).map(|thread| spawn(thread, &server));
    let others = others.collect::<Result<_, _>>()?;
    let (jobs, queued) = smol::channel::unbounded();
    let threads = Arc::new(Threads { jobs, others });
    let admission = server.admission().clone();
    let mut running = server.start(&threads)?;

    let worker = own.clone();
    let _jobs = own.executor.spawn(async move {
        while let Ok(job) = queued.recv().await {
            job(&worker);
        }
    });
    let (worker, others) = (own.clone(), threads.others.clone());
    // A task, so that it is scheduled fairly with the connections.
    let node_loop = own.executor.spawn(async move {
        let (clock, stopping) = (Clock::new(), &admission.stopping);
        run_node(&worker.io, &others, &mut running.host(), &clock, stopping).await;
        running
    });
    own.reactor.block_on(own.executor.run(async {
        let is_sending = node_loop.await.finish();
        while is_sending() {
            sleep(SENDING_INTERVAL).await;
        }
    }));
    Ok(())
}

/// Starts another I/O thread.
fn spawn(thread: u8, server: &Server) -> Result<Arc<Handover<Accepted>>, String> {
    let handover = Arc::new(Handover::default());
    let node = handover.clone();
    let (config, context) = (server.config().clone(), server.accept_context());
    let body = move || {
        let _exit = OnDrop(exit);
        let worker = match Worker::new(thread, &config, context) {
            Ok(worker) => worker,
            Err(error) => return tracing::error!("{error}"),
        };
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
