//! Startup, listening and shutdown.

use std::sync::{Arc, Mutex};
use std::time::Instant;

use mles_common::io::thread::{SERVICE, lock, spawn};
use mles_connection::admission::{Accepted, Acceptor, AcceptorHandle, Admission, Place};
use mles_connection::pending::{AcceptConfig, Pending};
use mles_connection::transport::Socket;
use mles_engine::Backbone;
use mles_engine::dial::Dialer;
use mles_history::Recorder;
use mles_sansio::Event;
use mles_server::Node;
use mles_server::config::Config;
use mles_server::observe::metrics::Meter;
use mles_server::peers::dial::Dialed;
use mles_server::peers::registry::unreachable;
use mles_server::program::services::{Services, Signals, receive_signals};
use mles_server::program::startup::{self, SHUTDOWN_TIMEOUT, Startup};
use mles_web::Web;
use mles_web::hosting::Hosting;

use crate::{NodeHost, SideEffect};

/// What other threads ask of a runtime.
pub trait Runtime: Send + Sync + 'static {
    /// Passes an event to the node.
    fn report(&self, event: Event);

    /// Accepts connections and serves them, until the listening socket is closed.
    fn listen(&self, acceptor: Acceptor);

    /// Starts a session with another server.
    fn open(&self, dialed: Dialed, place: Place);
}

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
    context: AcceptContext,
}

impl Server {
    /// Prepares everything that can fail.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(config: Config) -> Result<Self, String> {
        let signals = receive_signals()?;
        let ready = Startup::new(config)?;
        let Hosting { tls, web, reload } = Hosting::start(&ready)?;
        let admission = ready.admission().clone();
        let config = Arc::new(AcceptConfig {
            tls,
            handshake_timeout: ready.config.handshake_timeout,
            health: admission.health.clone(),
            has_web: web.is_some(),
        });
        Ok(Self {
            signals,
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

    /// Admission of connections.
    pub fn admission(&self) -> &Arc<Admission> {
        self.ready.admission()
    }

    /// For the threads that run handshakes.
    pub fn accept_context(&self) -> AcceptContext {
        self.context.clone()
    }

    /// Begins to serve.
    ///
    /// # Errors
    /// One line that says what to do. Nothing is served then.
    pub fn start<R: Runtime>(mut self, runtime: &Arc<R>) -> Result<Running, String> {
        // The main loop looks after the history file in each iteration.
        let woken = runtime.clone();
        let wake = move || woken.report(Event::Timeout);
        let history = Recorder::start(&mut self.ready, wake)?;
        let (banner, admission) = (self.ready.banner(), self.ready.admission().clone());
        let mut listening = Vec::new();
        for (listener, is_plain) in self.ready.take_listeners() {
            let acceptor = Acceptor::new(listener, !is_plain, &admission);
            let (acceptor, handle) = acceptor.map_err(|error| format!("cannot listen: {error}"))?;
            runtime.listen(acceptor);
            listening.push(handle);
        }
        let listening = Mutex::new(listening);
        let (peers, meter) = (self.ready.peers().clone(), self.ready.meter.clone());
        let services = Services {
            config: self.ready.config.clone(),
            certificates: self.ready.certificates,
            peers: peers.clone(),
            meter: meter.clone(),
            metrics: self.ready.metrics,
            reload: self.reload,
        };
        let (reporter, stopped) = (runtime.clone(), admission.clone());
        let counted = meter.clone();
        services.start(self.signals, move |event| {
            if event == Event::Shutdown {
                // No socket is listening when the shutdown is logged.
                lock(&listening).drain(..).for_each(AcceptorHandle::close);
                startup::begin_shutdown(&stopped, &counted);
            }
            reporter.report(event);
        })?;
        startup::announce_ready(&banner)?;
        let dialer = Dialer {
            backbone: Backbone::of(&self.ready.config, self.ready.node.config()),
            peers,
            admission,
        };
        Ok(Running {
            run_side_effect: Box::new(side_effects(runtime.clone(), dialer)),
            node: self.ready.node,
            history,
            meter,
            web: self.context.web,
        })
    }
}

/// A server that has started.
pub struct Running {
    run_side_effect: Box<dyn Fn(SideEffect)>,
    node: Node,
    history: Recorder,
    meter: Arc<Meter>,
    web: Option<Arc<Web>>,
}

impl Running {
    /// For the main loop.
    pub fn host(&mut self) -> NodeHost<'_> {
        NodeHost {
            node: &mut self.node,
            history: &mut self.history,
            meter: &self.meter,
            run_side_effect: &self.run_side_effect,
        }
    }

    /// Waits for the history file. The main loop has ended, because the node is shut down and there are no sessions.
    /// The function says whether downloads go on. Until they end, clients without a session still get their responses.
    pub fn finish(self) -> impl Fn() -> bool {
        // The process ends before that.
        let deadline = Instant::now() + SHUTDOWN_TIMEOUT;
        self.history.finish(&self.node, deadline);
        let web = self.web;
        move || web.as_ref().is_some_and(|web| web.is_sending())
    }
}

/// Logs notices, and dials on threads of their own.
fn side_effects<R: Runtime>(runtime: Arc<R>, dialer: Dialer) -> impl Fn(SideEffect) {
    move |effect| match effect {
        SideEffect::Notice(notice) => dialer.peers.servers.log(&notice),
        SideEffect::Dial(target) => {
            let (inner, dial) = (runtime.clone(), dialer.clone());
            let body = move || match dial.dial(target) {
                Ok(None) => {}
                Ok(Some(dialed)) => inner.open(dialed, Place::dialed(&dial.admission)),
                Err(event) => inner.report(event),
            };
            if let Err(error) = spawn("dial", SERVICE, body) {
                let failed = unreachable(format!("cannot start a thread: {error}"));
                runtime.report(dialer.peers.dial_failed(target, failed));
            }
        }
    }
}
