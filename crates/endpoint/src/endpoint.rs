//! The node and its connections.

mod history;
mod host;

use std::collections::{HashMap, VecDeque};
use std::future::poll_fn;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Poll, Waker};
use std::time::Instant;
use std::{fmt, io, mem};

use futures_lite::future::Boxed;
use futures_lite::{AsyncRead, AsyncWrite, FutureExt};
use mles_common::io::clock::Clock;
use mles_common::io::random;
use mles_common::io::thread::lock;
use mles_common::resemblance::fold as fold_name;
use mles_connection::admission::Admission;
use mles_connection::batch::Batch;
use mles_connection::budgets::{default_budget, thread_budget};
use mles_connection::connections::{Connections, Opened, is_for_sessions};
use mles_connection::groups::slot;
use mles_connection::http::Health;
use mles_connection::outbound::SessionLimits;
use mles_connection::transport::Transport;
use mles_connection::woken::Woken;
use mles_sansio::history::GeneralLoss;
use mles_sansio::{Config, ConnId, Event, Input, Node, Now, Output, Role, Seed, control};

use crate::accept::{self, Entrance, Place};
use crate::dial::{self, Dialer};
use crate::handle::Call;
use crate::timer::{Sleeper, Timer};
use crate::wake::{Owner, Ready};
use crate::{Error, Handle, Limits, Refusal, Rights};

pub(crate) trait Stream: AsyncRead + AsyncWrite + Send {}

impl<S: AsyncRead + AsyncWrite + Send> Stream for S {}

pub(crate) type BoxedStream = Pin<Box<dyn Stream>>;

/// How the handshakes of a connection, or a future of the host, have ended.
pub(crate) enum Outcome {
    /// An accepted session has a place within the limits.
    Session(Box<(Opened, Transport<Woken<BoxedStream>>)>, Option<Place>),
    DialFailed(Event),
    Decided(ConnId, Result<Rights, Refusal>),
    Stored,
    NotStored,
    Closed,
}

/// A server: a node and its connections. It works only while you await [`next`](Self::next).
///
/// An endpoint is `Send`. Dropping it closes all connections without a close frame.
#[must_use = "an endpoint works only while `next` is awaited"]
pub struct Endpoint {
    node: Node,
    clock: Clock,
    has_peering: bool,
    has_rules: bool,
    entrance: Arc<Entrance>,
    dialer: Dialer,
    dial_count: u64,
    max_message: usize,
    host: host::Host,
    store: Option<history::Store>,
    handle: Handle,
    calls: mpsc::Receiver<Call>,
    /// The latest restart at which messages may have been lost.
    general_loss: Option<GeneralLoss>,
    /// The handshakes and the host's futures that are under way. Each keeps its waker, because
    /// some executors wake a task again whenever its waker has changed.
    openings: HashMap<Owner, (Waker, Boxed<Outcome>)>,
    connections: Connections<Woken<BoxedStream>>,
    places: HashMap<ConnId, Place>,
    sleeper: Sleeper,
    timer: Timer,
    ready: Arc<Ready>,
    buffers: Buffers,
    /// The outputs for the host.
    outputs: VecDeque<Output>,
    must_yield: bool,
}

/// They are empty between iterations, and keep their memory.
#[derive(Default)]
struct Buffers {
    woken: Vec<Owner>,
    queue: Vec<ConnId>,
    batch: Batch,
}

impl Endpoint {
    /// Creates a server without connections.
    ///
    /// `sleep_until` is the timer of your executor. On smol, pass `smol::Timer::at`. On tokio, pass
    /// `|at: std::time::Instant| tokio::time::sleep_until(at.into())`.
    ///
    /// # Errors
    /// An entry of `config.bridges` is not a `wss://` URL, or the system has no random numbers.
    pub fn new<F: Future + Send + 'static>(
        mut config: Config,
        limits: Limits,
        sleep_until: impl Fn(Instant) -> F + Send + Sync + 'static,
    ) -> Result<Self, Error> {
        let sleeper = Sleeper::new(sleep_until);
        let dialer = Dialer::new(&config.bridges, sleeper.clone())?;
        let mut seed = [0; 32];
        random::fill(&mut seed).map_err(Error::NoRandomness)?;

        let (payload, message) = (&mut config.peering.max_payload, limits.max_message as u64);
        if *payload == Config::default().peering.max_payload || *payload > message {
            *payload = message;
        }
        // Deletions have to reach the clients and the peers behind this server.
        config.archive.get_or_insert_default();
        let has_peering = config.peering.open || config.peering.key.is_some();
        let health = Health::new(has_peering).describing(&config);
        let entrance = Arc::new(Entrance {
            keeps_requests: config.host_admits,
            admission: Admission::new(limits.for_admission(), 1, Health::default()),
            health: Mutex::new(health.with_max_message(limits.max_message).without_page()),
        });

        let ready = Arc::<Ready>::default();
        let (sender, calls) = mpsc::channel();
        let handle = Handle {
            entrance: entrance.clone(),
            calls: sender,
            waker: ready.waker(Owner::Calls),
        };

        let session_limits = SessionLimits {
            outbox: limits.outbox,
            max_message: limits.max_message,
            budget: thread_budget(limits.max_message, 1, has_peering),
        };
        let mut connections = Connections::new(0, session_limits);
        connections.share_budget(default_budget(session_limits.budget));

        Ok(Self {
            node: Node::new(config, &Seed(seed)),
            clock: Clock::new(),
            has_peering,
            has_rules: false,
            entrance,
            dialer,
            dial_count: 0,
            max_message: limits.max_message,
            host: host::Host::default(),
            store: None,
            handle,
            calls,
            general_loss: None,
            openings: HashMap::new(),
            connections,
            places: HashMap::new(),
            timer: sleeper.timer(),
            sleeper,
            ready,
            buffers: Buffers::default(),
            outputs: VecDeque::new(),
            must_yield: false,
        })
    }

    /// Serves a connection from the address `client`, which may be a client or a peer.
    ///
    /// `handshake` is your TLS handshake, and returns the stream of plaintext. Don't await it
    /// yourself. The endpoint runs it, and drops it after 10 seconds or when one of the [`Limits`]
    /// is reached. If a proxy handles TLS, pass `async { Ok(socket) }`.
    pub fn accept<S: AsyncRead + AsyncWrite + Send + 'static>(
        &mut self,
        client: IpAddr,
        handshake: impl Future<Output = io::Result<S>> + Send + 'static,
    ) {
        let Some((place, evicted)) = Place::admit(&self.entrance, client) else {
            return;
        };
        if let Some(id) = evicted {
            self.evict(id);
        }

        let owner = Owner::Accepted(place.connection.id);
        let opening = accept::open(place, self.sleeper.clone(), boxed_stream(handshake));
        self.begin(owner, opening.boxed());
    }

    /// Returns a handle for your router and for other tasks.
    #[must_use]
    pub fn handle(&self) -> Handle {
        self.handle.clone()
    }

    /// Drops a connection in its handshakes, to make room for a newer one.
    pub(crate) fn evict(&mut self, id: u64) {
        self.openings.remove(&Owner::Accepted(id));
    }

    pub(crate) fn accept_upgraded(
        &mut self,
        place: Place,
        role: Role,
        stream: impl Future<Output = io::Result<BoxedStream>> + Send + 'static,
    ) {
        let owner = Owner::Accepted(place.connection.id);
        let opening = accept::open_upgraded(place, role, self.sleeper.clone(), stream);
        self.begin(owner, opening.boxed());
    }

    /// Lets the endpoint dial other servers: the `peers`, and those in `config.bridges`.
    ///
    /// Each peer is a URL such as `wss://example.org:8077`. The endpoint links to the first one
    /// that works, and dials again after a failure. The list may be empty, and may contain this
    /// server. Call the method again to replace the list. In a notice, the ids of peers count from 0
    /// in the order in which you first listed them.
    ///
    /// `connect` gets a host and a port. It opens TCP and TLS, checks the server's certificate, and
    /// returns the stream of plaintext. The endpoint drops its future after 10 seconds.
    ///
    /// # Errors
    /// A URL is invalid, or there are peers but the configuration has neither a peer key nor open peering.
    pub fn connect<S, F>(
        &mut self,
        peers: impl IntoIterator<Item: AsRef<str>>,
        connect: impl Fn(String, u16) -> F + Send + 'static,
    ) -> Result<(), Error>
    where
        S: AsyncRead + AsyncWrite + Send + 'static,
        F: Future<Output = io::Result<S>> + Send + 'static,
    {
        let addresses = dial::parse(peers)?;
        if !addresses.is_empty() && !self.has_peering {
            return Err(Error::NoPeerKey);
        }

        let connect = move |host, port| boxed_stream(connect(host, port)).boxed();
        self.dialer.connect = Some(Box::new(connect));
        let ids = addresses.into_iter().map(|peer| self.dialer.id_of(peer));
        let peers = ids.collect();
        self.input(Event::Peers { peers });
        Ok(())
    }

    /// Passes an input to the node, such as `Input::SetRules` or
    /// `Event::Shutdown`. If it has an answer, [`next`](Self::next) returns that.
    ///
    /// Don't pass events of connections, dials or timers: the endpoint reports those. It also adds
    /// the function of `Rules::with_resemblance` to your rules.
    pub fn input(&mut self, input: impl Into<Input>) {
        let mut input = input.into();
        if let Input::SetRules(rules) = &mut input {
            let rules = Arc::make_mut(rules);
            *rules = mem::take(rules).with_resemblance(fold_name); // A4.3

            if !mem::replace(&mut self.has_rules, true) {
                let mut health = lock(&self.entrance.health);
                *health = mem::take(&mut *health).with_keys(); // A10.1
            }
        }

        if matches!(input, Input::Event(Event::Shutdown)) {
            let admission = &self.entrance.admission;
            admission.stopping.store(true, Ordering::Relaxed);
            self.openings
                .retain(|owner, _| matches!(owner, Owner::Accepted(_) | Owner::Store));
        }

        self.step(self.clock.now(), input);
    }

    /// Serves all connections until the node has an output for your program. Returns `None` when a
    /// shutdown is complete.
    ///
    /// | output | meaning |
    /// |---|---|
    /// | `Output::Notice` | a line for your log, such as `Notice::Joined { conn, uid, channel }` or `Notice::Left` with the same fields |
    /// | `Output::Message { channel, entry }` | a message, if `config.report_messages` is set |
    /// | `Output::History(Deleted)` | a deletion: if you have copied the messages, remove your copies |
    ///
    /// You may ignore every output. The endpoint executes the other variants of [`Output`] itself.
    ///
    /// You can use the future in `select!`, because dropping it loses nothing.
    pub async fn next(&mut self) -> Option<Output> {
        let next = poll_fn(|cx| self.poll_next(cx));
        #[cfg(feature = "tokio")]
        let next = tokio::task::coop::unconstrained(next);
        next.await
    }

    /// The node, for its statistics and histories.
    #[must_use]
    pub fn node(&self) -> &Node {
        &self.node
    }

    fn poll_next(&mut self, cx: &mut Context<'_>) -> Poll<Option<Output>> {
        if self.outputs.is_empty() {
            // If every iteration had an output, the executor would never look at the sockets.
            if mem::take(&mut self.must_yield) {
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }

            self.iterate(cx);
            self.must_yield = !self.outputs.is_empty();
        }

        match self.outputs.pop_front() {
            None if !self.has_stopped() || !self.is_stored() => Poll::Pending,
            output => Poll::Ready(output),
        }
    }

    fn has_stopped(&self) -> bool {
        let admission = &self.entrance.admission;
        admission.stopping.load(Ordering::Relaxed)
            && admission.sessions() == 0
            && self.connections.is_empty()
            && !self.connections.has_work()
    }

    /// Reads, steps the node, and writes.
    fn iterate(&mut self, cx: &mut Context<'_>) {
        let begin = self.clock.now();
        let mut buffers = mem::take(&mut self.buffers);
        self.ready.take(&mut buffers.woken, cx.waker());
        for owner in buffers.woken.drain(..) {
            match owner {
                Owner::Session(slot) => self.connections.notify(slot, |_| {}),
                Owner::Calls => {
                    while let Ok(call) = self.calls.try_recv() {
                        call(self);
                    }
                }
                Owner::Accepted(_) | Owner::Dialed(_) | Owner::Undecided(_) | Owner::Store => {
                    self.poll_opening(owner)
                }
            }
        }

        self.connections.take_queue(&mut buffers.queue);
        for conn in buffers.queue.drain(..) {
            if !self.connections.run(conn) {
                self.places.remove(&conn);
                self.openings.remove(&Owner::Undecided(conn));
            }
        }

        self.connections.take(&mut buffers.batch);
        let now = self.clock.now();
        for event in buffers.batch.events.drain(..) {
            let input = self.filtered(event);
            self.step(now, input);
        }

        // Outputs of this iteration must be written before timers that became due in it (J3.5).
        let deadline = self.node.next_timeout();
        if deadline.is_some_and(|(at, _)| at < begin.mono) {
            self.step(self.clock.now(), Event::Timeout.into());
        }

        self.connections.finish_batch(&mut buffers.batch);
        self.connections.deliver();
        self.buffers = buffers;
        if self.has_peering {
            lock(&self.entrance.health).update(&self.node.stats());
        }

        self.store_next(cx);
        if self.is_timer_due(cx) || self.connections.has_work() {
            cx.waker().wake_by_ref();
        }
    }

    fn is_timer_due(&mut self, cx: &mut Context<'_>) -> bool {
        let lingering = self.connections.end_lingering(Instant::now());
        let node = self.node.next_timeout().map(|(at, _)| self.clock.at(at));
        let next = node.into_iter().chain(lingering).min();
        next.is_some_and(|at| self.timer.is_due(at, cx))
    }

    fn begin(&mut self, owner: Owner, opening: Boxed<Outcome>) {
        let waker = self.ready.waker(owner);
        waker.wake_by_ref();
        self.openings.insert(owner, (waker, opening));
    }

    fn begin_dial(&mut self, opening: Boxed<Outcome>) {
        self.dial_count += 1;
        self.begin(Owner::Dialed(self.dial_count), opening);
    }

    fn poll_opening(&mut self, owner: Owner) {
        let Some((waker, opening)) = self.openings.get_mut(&owner) else {
            return;
        };
        let Poll::Ready(outcome) = opening.poll(&mut Context::from_waker(waker)) else {
            return;
        };

        self.openings.remove(&owner);
        match outcome {
            Outcome::Session(session, place) => {
                let (opened, transport) = *session;
                let conn = self.open_session(opened, transport);
                self.places.extend(place.map(|place| (conn, place)));
            }
            Outcome::DialFailed(event) => self.connections.report(event),
            Outcome::Decided(conn, answer) => self.apply_decision(conn, answer),
            Outcome::NotStored => self.replace_stored(),
            Outcome::Stored | Outcome::Closed => {}
        }
    }

    fn open_session(
        &mut self,
        opened: Opened,
        mut transport: Transport<Woken<BoxedStream>>,
    ) -> ConnId {
        self.connections.open(opened, |conn| {
            transport.socket().waker = self.ready.waker(Owner::Session(slot(conn)));
            Ok(transport)
        })
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "the host gets all other outputs"
    )]
    fn step(&mut self, now: Now, input: Input) {
        let (mut dials, mut undecided) = (Vec::new(), Vec::new());
        for output in self.node.step(now, input) {
            match output {
                _ if is_for_sessions(&output) => self.connections.execute_output(output),
                Output::Admitted { .. } => self.connections.execute_output(output),
                Output::Close { conn, .. } => {
                    self.openings.remove(&Owner::Undecided(conn));
                    self.connections.execute_output(output);
                }
                Output::Control(control::Output::Decide { conn, uid, channel }) => {
                    undecided.push((conn, uid, channel));
                }
                Output::Dial { peer } => dials.push(self.dialer.dial_peer(peer)),
                Output::DialBridge { bridge, dial } => {
                    dials.push(self.dialer.dial_bridge(bridge, dial));
                }
                _ => match &mut self.store {
                    Some(store) => self.outputs.extend(store.journal.take(output)),
                    None => self.outputs.push_back(output),
                },
            }
        }

        for dial in dials {
            self.begin_dial(dial);
        }
        for (conn, uid, channel) in undecided {
            self.ask_host(conn, uid, channel);
        }
    }
}

impl fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Endpoint")
            .field("sessions", &self.connections.len())
            .finish_non_exhaustive()
    }
}

async fn boxed_stream<S: Stream + 'static>(
    stream: impl Future<Output = io::Result<S>>,
) -> io::Result<BoxedStream> {
    Ok(Box::pin(stream.await?))
}
