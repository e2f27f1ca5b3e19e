//! `mles-async-std`: a Mles server that runs the connection handling of `runtime-smol` on async-std. See README.md.

use std::cell::RefCell;
use std::collections::HashMap;
use std::net::IpAddr;
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use async_signal::{Signal, Signals};
use async_std::io;
use async_std::net::TcpListener;
use async_std::stream::StreamExt;
use async_std::task::{self, JoinHandle, block_on, sleep, spawn_local};
use mles_common::io::clock::Clock;
use mles_connection::admission::{Admission, AdmittedConnection};
use mles_connection::http::Availability;
use mles_sansio::{Event, Source};
use mles_server::config::Config;
use mles_server::observe::metrics::Meter;
use mles_server::program::startup::{self, SHUTDOWN_TIMEOUT, Startup};
use mles_server::tls;
use runtime_smol::host::turn::{self, SideEffect};
use runtime_smol::host::{AcceptConfig, IoThread, OnDrop, Sniff, serve};

use socket::Socket;

mod socket;

fn main() -> ExitCode {
    let no_client = |_: &_| {
        eprintln!("error: this program has no client commands: use those of mles");
        ExitCode::FAILURE
    };
    startup::run(no_client, run)
}

/// Runs the server until a signal stops it.
fn run(mut config: Config) -> Result<(), String> {
    if config.peering.is_on() || !config.peering.bridges.is_empty() || config.metrics.is_some() {
        return Err("no peering, bridges or metrics here: use mles".to_owned());
    }
    if config.threads.is_some_and(|threads| threads > 1) {
        return Err("this program has one thread for connections: leave out --threads".to_owned());
    }
    config.threads = Some(1);
    let mut startup = Startup::new(config)?;
    let (config, admission) = (&startup.config, &startup.door);
    let tls = tls::server_config(startup.certificates.shown());
    let health = admission.health.clone();
    let host = Rc::new(Host {
        io: IoThread::new(0, config),
        accept_config: AcceptConfig::new(tls, config.handshake_timeout, health),
        admission: admission.clone(),
        pending: RefCell::default(),
    });
    block_on(async {
        let signals = Signals::new([Signal::Term, Signal::Int]);
        let signals = signals.map_err(|error| format!("cannot listen for signals: {error}"))?;
        let listeners = std::mem::take(&mut startup.bound.listeners).into_iter();
        let accepting = listeners.map(|listener| spawn_local(host.clone().accept(listener)));
        let accepting = accepting.collect();
        startup::announce_ready(&startup.banner())?;
        let meter = startup.meter.clone();
        spawn_local(stop(host.clone(), meter, signals, accepting));
        let (mut node, meter, peers) = (startup.node, startup.meter, startup.others);
        // A task, so that it is scheduled fairly with the connections.
        let node_loop = spawn_local(async move {
            let (io, stopping, clock) = (&host.io, &host.admission.stopping, Clock::new());
            let run_side_effect = |effect| match effect {
                SideEffect::Notice(notice) => peers.servers.log(&notice),
                SideEffect::Dial(_) => {} // Without peers there is nothing to dial.
            };
            turn::run::<_, ()>(
                io,
                &[],
                &mut node,
                &clock,
                stopping,
                &meter,
                &run_side_effect,
            )
            .await;
        });
        node_loop.await;
        Ok(())
    })
}

/// The only I/O thread, and the connections on it.
struct Host {
    io: IoThread<Sniff<Socket>>,
    accept_config: AcceptConfig,
    admission: Arc<Admission>,
    /// Tasks of pending connections, which may be evicted.
    pending: RefCell<HashMap<u64, JoinHandle<()>>>,
}

impl Host {
    /// Accepts connections forever.
    async fn accept(self: Rc<Self>, listener: std::net::TcpListener) {
        let listener = TcpListener::from(listener);
        for count in 1_u64.. {
            if count % ACCEPTS_BEFORE_YIELD == 0 {
                task::yield_now().await; // Lets other tasks run.
            }
            match listener.accept().await {
                Ok((stream, address)) => self.admit(Socket::new(stream), address.ip()),
                Err(error) => {
                    tracing::warn!("a connection could not be accepted: {error}");
                    sleep(ACCEPT_BACKOFF).await;
                }
            }
        }
    }

    /// Accepts a connection within the limits, and starts its task.
    fn admit(self: &Rc<Self>, stream: Socket, address: IpAddr) {
        let (connection, evicted) = match self.admission.admit(address) {
            Ok(admitted) => admitted,
            Err(refused) => return tracing::debug!("connection refused: {refused}"),
        };
        if let Some(task) = evicted.and_then(|id| self.pending.borrow_mut().remove(&id)) {
            // Dropping a handle of async-std only detaches the task.
            spawn_local(task.cancel());
            tracing::debug!(
                "evicted a pending connection for a new one (--max-pending-connections)"
            );
        }
        let (host, id) = (self.clone(), connection.id);
        let task = spawn_local(async move {
            let _closed = OnDrop(|| {
                host.admission.closed(id);
                host.pending.borrow_mut().remove(&id);
            });
            let outcome = serve(
                &host.io,
                &host.accept_config,
                stream,
                Source(connection.key()),
                || host.admission.availability(),
                || host.start_session(&connection),
                Socket::acknowledge,
            )
            .await;
            outcome.count(&host.admission);
        });
        self.pending.borrow_mut().insert(id, task);
    }

    /// Turns a pending connection into a session, which is never evicted.
    fn start_session(&self, connection: &AdmittedConnection) -> Availability {
        let availability = self.admission.start_session(connection);
        if availability == Availability::Open {
            self.pending.borrow_mut().remove(&connection.id);
        }
        availability
    }
}

/// Shuts down after a signal. A second signal, or a client that does not close in time, ends the process.
async fn stop(
    host: Rc<Host>,
    meter: Arc<Meter>,
    mut signals: Signals,
    accepting: Vec<JoinHandle<()>>,
) {
    if signals.next().await.is_none() {
        return;
    }
    // Awaited, so that no socket is listening when the shutdown is logged.
    for task in accepting {
        task.cancel().await;
    }
    startup::begin_shutdown(&host.admission, &meter);
    host.io.report(Event::Shutdown);
    let second = io::timeout(SHUTDOWN_TIMEOUT, async { Ok(signals.next().await) });
    startup::exit_now(second.await.is_ok())
}

/// Connections accepted before other tasks run.
const ACCEPTS_BEFORE_YIELD: u64 = 16;

/// The pause after a failed accept.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(50);
