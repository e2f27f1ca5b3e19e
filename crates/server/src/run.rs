//! Starts each feature of a server, and stops them in the right order.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Sender;
use std::sync::{Arc, Mutex};
use std::time::Instant;

use mles_common::io::clock::Clock;
use mles_common::io::thread::lock;
use mles_connection::admission::{Acceptor, Admission};
use mles_connection::incoming::IncomingBudget;
use mles_connection::pending::AcceptConfig;
use mles_sansio::{Event, Now, history};

use crate::Node;
use crate::accept::AcceptContext;
use crate::backbone::Backbone;
use crate::config::{Config, Settings, session_budget};
use crate::control::Control;
use crate::driver::{Driver, SideEffect};
use crate::history::Recorder;
use crate::history::config::ArchiveSettings;
use crate::history::erase::Eraser;
use crate::inbox::Inbox;
use crate::keys::KeysWatch;
use crate::observe::metrics::Meter;
use crate::peers::dialer::Dialer;
use crate::program::services::{Services, Watchers};
use crate::program::signals::{self, Signals, receive_signals};
use crate::program::startup::{self, SHUTDOWN_TIMEOUT, Startup};
use crate::push::Push;
use crate::web::Web;
use crate::web::hosting::Hosting;

/// A server that is ready to start.
#[derive(Debug)]
#[non_exhaustive]
pub struct Server {
    /// `None` if the server is embedded in another program.
    signals: Option<Signals>,
    pub(crate) ready: Startup,
    pub(crate) keys: Option<KeysWatch>,
    archive: ArchiveSettings,
    /// Whether the main loop has the [interface of version 0.1](crate::released), which cannot carry deletions.
    pub(crate) is_released: bool,
    /// The path of the control socket, if the operator has given one.
    control: Option<PathBuf>,
    /// Makes the thread that orders certificates try again.
    reload: Option<Sender<()>>,
    incoming: IncomingBudget,
    /// For the threads that run handshakes.
    pub context: AcceptContext,
}

impl Server {
    /// Prepares everything that can fail, for a server that is the whole program. That server handles signals, and
    /// prints its banner.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn new(settings: impl Into<Settings>) -> Result<Self, String> {
        mles_allocator::return_large_buffers();
        let signals = Some(receive_signals()?);
        Ok(Self {
            signals,
            ..Self::embedded(settings)?
        })
    }

    /// The same for a server that is a part of another program. That server leaves the process alone: it handles no
    /// signals, prints nothing, and never exits.
    ///
    /// # Errors
    /// One line that says what to do.
    pub fn embedded(settings: impl Into<Settings>) -> Result<Self, String> {
        let Settings {
            config,
            archive,
            control,
        } = settings.into();
        archive.create_directory()?;
        let (ready, keys) = Startup::prepare(config)?;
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
            signals: None,
            keys,
            archive,
            is_released: false,
            control,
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

    /// The addresses on which the server accepts TLS connections.
    pub fn addresses(&self) -> &[SocketAddr] {
        &self.ready.bound.addresses
    }

    /// The SHA-256 fingerprint of the default certificate, if that is self-signed.
    pub fn fingerprint(&self) -> Option<String> {
        self.ready.certificates.self_signed_fingerprint()
    }

    /// The lines that tell people how to connect.
    pub fn banner(&self) -> String {
        self.ready.banner_with(Some(&self.archive))
    }

    /// Starts the threads of all features, which send their messages to `inbox`. The runtime has to accept connections
    /// from the returned sockets until they are closed.
    ///
    /// # Errors
    /// One line that says what to do. Nothing is served then.
    pub fn start(self, inbox: &Inbox) -> Result<(Running, Vec<Acceptor>), String> {
        let Self {
            signals,
            mut ready,
            is_released,
            keys,
            archive,
            control,
            reload,
            incoming,
            context,
        } = self;
        let AcceptContext { admission, web, .. } = context;
        let closing = CloseOnDrop(inbox.clone());
        if !is_released {
            let enable = history::Input::Enable(archive.retentions.clone());
            ready
                .node
                .step(
                    Now {
                        unix: Clock::new().now().unix,
                        ..Now::default()
                    },
                    enable,
                )
                .for_each(drop);
        }
        let history = Recorder::start(&mut ready, &archive, inbox)?;
        let shared = (!is_released).then(|| history.share(inbox));
        if let Some(web) = &web {
            web.start_channels(&ready.config, inbox, incoming.clone(), shared.clone());
        }
        let banner = ready.banner_with((!is_released).then_some(&archive));
        let port = ready.bound.addresses.first().map_or(0, SocketAddr::port);
        let acceptor =
            |(listener, is_plain): (_, bool)| Acceptor::new(listener, !is_plain, &admission);
        let acceptors: Result<Vec<_>, _> = ready.take_listeners().map(acceptor).collect();
        let acceptors = acceptors.map_err(|error| format!("cannot listen: {error}"))?;
        let push = Push::start(&ready, inbox);
        let (peers, meter) = (ready.peers().clone(), ready.meter.clone());
        // Metrics can be requested before the first iteration.
        meter.update(&ready.node);
        let services = Services {
            config: ready.config.clone(),
            certificates: ready.certificates,
            peers: peers.clone(),
            meter: meter.clone(),
            metrics: ready.metrics,
            reload,
        };
        let watchers = services.start_threads(keys, inbox)?;
        // An embedded server has a control socket only on request.
        let control = (signals.is_some() && !is_released || control.is_some())
            .then(|| Control::start(control, port, Eraser(history.share(inbox))))
            .flatten();
        // The control socket closes first, so that a successor that gets the port also gets the socket.
        let control = control.map(|it| Box::new(move || it.close()) as Closer);
        let listeners = acceptors.iter().map(|it| Box::new(it.closer()) as Closer);
        let closers = control.into_iter().chain(listeners);
        let stop = Arc::new(Stop {
            listeners: Mutex::new(closers.collect()),
            is_embedded: signals.is_none(),
            admission: admission.clone(),
            meter: meter.clone(),
            incoming,
            inbox: inbox.clone(),
        });
        if let Some(signals) = signals {
            let stop = stop.clone();
            signals::start(signals, watchers.clone(), &meter, move || stop.begin())?;
            startup::announce_ready(&banner)?;
        }
        let dialer = Dialer {
            backbone: Backbone::of(&ready.config, ready.node.config()),
            peers,
            admission,
        };
        let inbox = inbox.clone();
        let running = Running {
            run_side_effect: Box::new(move |effect| match effect {
                SideEffect::Notice(notice) => dialer.peers.servers.log(&notice),
                SideEffect::Dial(target) => dialer.spawn(target, &inbox),
            }),
            node: ready.node,
            history,
            push,
            meter,
            web,
            stop,
            _watchers: watchers,
            _closing: closing,
        };
        Ok((running, acceptors))
    }
}

/// A server that has started.
pub struct Running {
    pub(crate) run_side_effect: Box<dyn Fn(SideEffect) + Send>,
    pub(crate) node: Node,
    pub(crate) history: Recorder,
    pub(crate) push: Option<Push>,
    pub(crate) meter: Arc<Meter>,
    web: Option<Arc<Web>>,
    stop: Arc<Stop>,
    /// The threads that watch files end when this is dropped.
    _watchers: Watchers,
    _closing: CloseOnDrop,
}

/// Releases the threads that wait for the node, even if the start fails or the main loop panics.
struct CloseOnDrop(Inbox);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl Running {
    /// For the main loop.
    pub fn driver(&mut self) -> Driver<'_> {
        Driver {
            node: &mut self.node,
            history: &mut self.history,
            push: self.push.as_ref(),
            meter: &self.meter,
            run_side_effect: &self.run_side_effect,
        }
    }

    /// Lets any thread begin the shutdown.
    pub fn stop(&self) -> Arc<Stop> {
        self.stop.clone()
    }

    /// Completes the files of history and subscriptions. Call it when the main loop has ended. The returned function
    /// says whether downloads go on: until they end, clients without a session still get their responses.
    pub fn finish(self) -> impl Fn() -> bool + Send {
        // An idle main loop may end while another thread still announces the shutdown.
        drop(lock(&self.stop.listeners));
        let unread = self.stop.inbox.close().into_iter();
        // Dropping the other messages refuses the requests that wait for an answer.
        let for_push: Vec<_> = unread.filter_map(crate::push::input_of).collect();
        self.history
            .finish(&self.node, Instant::now() + SHUTDOWN_TIMEOUT);
        if let Some(push) = &self.push {
            push.finish(for_push);
        }
        let web = self.web;
        move || web.as_ref().is_some_and(|web| web.is_sending())
    }
}

/// Begins the shutdown of a server.
pub struct Stop {
    /// Locked while the shutdown is announced.
    listeners: Mutex<Vec<Closer>>,
    is_embedded: bool,
    admission: Arc<Admission>,
    meter: Arc<Meter>,
    incoming: IncomingBudget,
    inbox: Inbox,
}

/// Closes a listening socket.
type Closer = Box<dyn Fn() + Send>;

impl Stop {
    /// Stops accepting connections, and makes the node close all sessions. Only the first call counts.
    pub fn begin(&self) {
        let listeners = lock(&self.listeners);
        if self.admission.stopping.load(Ordering::Relaxed) {
            return;
        }
        // No socket is listening when the shutdown is logged.
        listeners.iter().for_each(|close| close());
        match self.is_embedded {
            true => startup::stop_admission(&self.admission, &self.meter),
            false => startup::begin_shutdown(&self.admission, &self.meter),
        }
        self.incoming.refuse_uploads();
        drop(listeners); // Sending can block in a program that uses `released`.
        self.inbox.send(Event::Shutdown);
    }
}
