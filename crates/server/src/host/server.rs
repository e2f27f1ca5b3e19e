//! Startup, listening and shutdown.

use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use crate::Node;
use crate::backbone::Backbone;
use crate::backbone::dial::Dialer;
use crate::config::{Config, session_budget};
use crate::history::Recorder;
use crate::observe::metrics::Meter;
use crate::peers::registry::unreachable;
use crate::program::services::{Services, Signals, receive_signals};
use crate::program::startup::{self, SHUTDOWN_TIMEOUT, Startup};
use crate::web::Web;
use crate::web::channels::Call;
use crate::web::hosting::Hosting;
use mles_common::io::thread::{SERVICE, lock, spawn};
use mles_connection::admission::{Accepted, Acceptor, Admission, Place};
use mles_connection::incoming::IncomingBudget;
use mles_connection::pending::{AcceptConfig, Pending};
use mles_connection::transport::Socket;
use mles_sansio::Event;

use crate::host::calls::Calls;
use crate::host::{Arrival, Input, NodeHost, Push, SideEffect};

/// What a thread needs to take new connections through their handshakes.
#[derive(Clone, Debug)]
pub struct AcceptContext {
    /// TLS settings and timeout.
    pub config: Arc<AcceptConfig>,
    /// Counts how connections end.
    pub admission: Arc<Admission>,
    /// Answers requests that are not upgrades to Mles.
    pub web: Option<Arc<Web>>,
}

impl AcceptContext {
    /// Begins the handshakes of a connection. Its timeout starts now.
    pub fn begin<S: Socket>(&self, accepted: &Accepted, socket: S) -> Pending<S> {
        let deadline = Instant::now() + self.config.handshake_timeout;
        let from_proxy = accepted.connection.get().from_proxy;
        Pending::new(socket, from_proxy, accepted.has_tls, deadline)
    }
}

/// A server that is ready to start.
#[derive(Debug)]
pub struct Server {
    signals: Signals,
    ready: Startup,
    reload: Option<std::sync::mpsc::Sender<()>>,
    incoming: IncomingBudget,
    /// For the threads that run handshakes.
    pub context: AcceptContext,
}

impl Server {
    /// Prepares everything that can fail.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(config: Config) -> Result<Self, String> {
        mles_allocator::return_large_buffers();
        let signals = receive_signals()?;
        let ready = Startup::new(config)?;
        let Hosting { tls, web, reload } = Hosting::start(&ready)?;
        let admission = ready.admission().clone();
        let config = Arc::new(AcceptConfig {
            tls,
            handshake_timeout: ready.config.handshake_timeout,
            health: admission.health.clone(),
            has_web: web.is_some(),
            has_channels: true,
        });
        let web = Some(web.map_or_else(|| Web::start(&ready.config, &admission.health), Ok)?);
        let threads = ready.config.io_threads().into();
        let incoming = IncomingBudget::new(session_budget(&ready.config).saturating_mul(threads));
        Ok(Self {
            signals,
            incoming,
            ready,
            reload,
            context: AcceptContext {
                config,
                admission,
                web,
            },
        })
    }

    /// The settings.
    pub fn config(&self) -> &Arc<Config> {
        &self.ready.config
    }

    /// The memory budget that uploads share with the sessions of all I/O threads. Pass it to
    /// [`Connections::share_budget`](mles_connection::connections::Connections::share_budget).
    pub fn incoming_budget(&self) -> IncomingBudget {
        self.incoming.clone()
    }

    /// Starts everything beside the loops. `send` leads to the node's thread. The runtime has to accept connections
    /// from the returned sockets until they are closed.
    ///
    /// # Errors
    /// One line that says what to do. Nothing is served then.
    pub fn start(
        mut self,
        send: impl Fn(Input) + Clone + Send + Sync + 'static,
    ) -> Result<(Running, Vec<Acceptor>), String> {
        // The main loop looks after the history file in each iteration.
        let report = send.clone();
        let wake = move || report(Input::Event(Event::Timeout));
        let history = Recorder::start(&mut self.ready, wake.clone())?;
        let (queue, calls) = channel();
        if let Some(web) = &self.context.web {
            let (send, incoming) = (send.clone(), self.incoming.clone());
            let calls = Calls {
                queue,
                send,
                incoming,
            };
            web.serve_channels(&self.ready.config, Box::new(calls));
        }
        let (banner, admission) = (self.ready.banner(), self.context.admission);
        let acceptor =
            |(listener, is_plain): (_, bool)| Acceptor::new(listener, !is_plain, &admission);
        let acceptors: Result<Vec<_>, _> = self.ready.take_listeners().map(acceptor).collect();
        let acceptors = acceptors.map_err(|error| format!("cannot listen: {error}"))?;
        let closers: Vec<_> = acceptors.iter().map(Acceptor::closer).collect();
        let push = Push::start(&self.ready, wake);
        let (peers, meter) = (self.ready.peers().clone(), self.ready.meter.clone());
        // Metrics can be requested before the first iteration.
        meter.update(&self.ready.node);
        let services = Services {
            config: self.ready.config.clone(),
            certificates: self.ready.certificates,
            peers: peers.clone(),
            meter: meter.clone(),
            metrics: self.ready.metrics,
            reload: self.reload,
        };
        let (report, stopped, counted) = (send.clone(), admission.clone(), meter.clone());
        let announcing = Arc::new(Mutex::new(()));
        let shutdown = announcing.clone();
        services.start(self.signals, move |event| {
            if event == Event::Shutdown {
                let _announcing = lock(&announcing);
                // No socket is listening when the shutdown is logged.
                closers.iter().for_each(|close| close());
                startup::begin_shutdown(&stopped, &counted);
                self.incoming.refuse_uploads();
            }
            report(Input::Event(event));
        })?;
        startup::announce_ready(&banner)?;
        let dialer = Dialer {
            backbone: Backbone::of(&self.ready.config, self.ready.node.config()),
            peers,
            admission,
        };
        let running = Running {
            run_side_effect: Box::new(side_effects(send, dialer)),
            node: self.ready.node,
            history,
            calls,
            push,
            meter,
            web: self.context.web,
            shutdown,
        };
        Ok((running, acceptors))
    }
}

/// A server that has started.
pub struct Running {
    run_side_effect: Box<dyn Fn(SideEffect)>,
    node: Node,
    history: Recorder,
    calls: Receiver<Call>,
    push: Option<Push>,
    meter: Arc<Meter>,
    web: Option<Arc<Web>>,
    /// Locked while another thread announces the shutdown. An idle main loop may end before that is done.
    shutdown: Arc<Mutex<()>>,
}

impl Running {
    /// For the main loop.
    pub fn host(&mut self) -> NodeHost<'_> {
        NodeHost {
            node: &mut self.node,
            history: &mut self.history,
            calls: Some(&self.calls),
            push: self.push.as_ref(),
            meter: &self.meter,
            run_side_effect: &self.run_side_effect,
        }
    }

    /// Waits for the files of history and subscriptions. The main loop has ended, because the node is shut down and there are no sessions.
    /// The function says whether downloads go on. Until they end, clients without a session still get their responses.
    pub fn finish(self) -> impl Fn() -> bool {
        drop(lock(&self.shutdown));
        drop(self.calls); // Those who wait for an answer get a refusal.
        // The process ends before that.
        let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
        self.history.finish(&self.node, deadline);
        self.push.iter().for_each(Push::finish);
        let web = self.web;
        move || web.as_ref().is_some_and(|web| web.is_sending())
    }
}

/// Logs notices, and dials on threads of their own.
fn side_effects(
    send: impl Fn(Input) + Clone + Send + 'static,
    dialer: Dialer,
) -> impl Fn(SideEffect) {
    move |effect| match effect {
        SideEffect::Notice(notice) => dialer.peers.servers.log(&notice),
        SideEffect::Dial(target) => {
            let (report, dial) = (send.clone(), dialer.clone());
            let body = move || match dial.dial(target) {
                Ok(None) => {}
                Ok(Some(dialed)) => report(Input::Session(Box::new(Arrival {
                    stream: Arc::new(dialed.stream),
                    tls: dialed.tls,
                    opened: dialed.opened,
                    place: Place::dialed(&dial.admission),
                }))),
                Err(event) => report(Input::Event(event)),
            };
            if let Err(error) = spawn("dial", SERVICE, body) {
                let failed = unreachable(format!("cannot start a thread: {error}"));
                send(Input::Event(dialer.peers.dial_failed(target, failed)));
            }
        }
    }
}
