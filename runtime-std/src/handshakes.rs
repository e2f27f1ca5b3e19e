//! Threads that bring connections up to their session, so that handshakes do not hold up messages.

use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::{Duration, Instant};

use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use mles_common::io::thread::{SERVICE, spawn};
use mles_connection::admission::{Accepted, Acceptor, Attempt};
use mles_connection::connections::Opened;
use mles_connection::pending::{Pending, Progress};
use mles_connection::socket::TcpSocket;
use mles_connection::transport::Tls;
use mles_server::{AcceptContext, Arrival, Message};
use slab::Slab;

use crate::inbox::Inbox;

/// Leads to the threads. The first one accepts connections, and all take turns.
pub(crate) struct Handshakes(Inboxes);

type Inboxes = Arc<[Inbox<Input>]>;

/// Leads to the main loop.
type Sessions = mles_server::Inbox;

enum Input {
    Listen(Acceptor),
    Handshake(Accepted, Option<AfterWeb>),
}

/// What the web server has left: the start of the next request.
type AfterWeb = Box<(Tls, Vec<u8>)>;

impl Handshakes {
    /// # Errors
    /// The system has no thread or file descriptor left.
    pub(crate) fn start(context: &AcceptContext, sessions: &Sessions) -> io::Result<Self> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let (mut polls, mut inboxes) = (Vec::new(), Vec::new());
        for _ in 0..cores.min(THREADS_MAX) {
            let poll = Poll::new()?;
            inboxes.push(Inbox::new(poll.registry())?);
            polls.push(poll);
        }
        let inboxes: Inboxes = inboxes.into();
        for (number, poll) in polls.into_iter().enumerate() {
            let (inboxes, context, sessions) = (inboxes.clone(), context.clone(), sessions.clone());
            let body = move || {
                let thread = Thread {
                    poll,
                    number,
                    inboxes,
                    next: 0,
                    listening: Vec::new(),
                    pending: Slab::new(),
                    context,
                    sessions,
                };
                thread.run();
            };
            spawn("handshakes", SERVICE, body)?;
        }
        Ok(Self(inboxes))
    }

    pub(crate) fn listen(&self, acceptor: Acceptor) {
        self.0[0].put(Input::Listen(acceptor));
    }
}

struct Thread {
    poll: Poll,
    /// Index of its inbox.
    number: usize,
    inboxes: Inboxes,
    /// Index of the thread for the next connection.
    next: usize,
    listening: Vec<Listening>,
    pending: Slab<(Pending<TcpSocket<()>>, Accepted)>,
    context: AcceptContext,
    sessions: Sessions,
}

struct Listening {
    acceptor: Acceptor,
    /// Time of the next attempt, which is later if the system has no resources. `None` if no connection waits.
    due: Option<Instant>,
}

impl Thread {
    fn run(mut self) {
        let (mut events, mut input) = (Events::with_capacity(1024), Vec::new());
        let (mut ready, mut next_check) = (Vec::new(), Instant::now());
        loop {
            let now = Instant::now();
            let due = self.listening.iter().filter_map(|it| it.due);
            let pause = due.map(|due| due.saturating_duration_since(now));
            let check = (!self.pending.is_empty()).then_some(CHECK_INTERVAL);
            let timeout = match ready.is_empty() {
                true => pause.chain(check).min(),
                false => Some(Duration::ZERO),
            };
            // The only error is a signal.
            if self.poll.poll(&mut events, timeout).is_ok() {
                for event in &events {
                    let key = event.token().0;
                    if let Some((pending, _)) = self.pending.get_mut(key) {
                        pending.socket().readiness().notify(event);
                        ready.push(key);
                    } else if let Some(index) = LISTENING.checked_sub(key)
                        && let Some(listening) = self.listening.get_mut(index)
                    {
                        listening.due.get_or_insert(now);
                    }
                }
            }
            self.inboxes[self.number].take(&mut input);
            for input in input.drain(..) {
                let begun = match input {
                    Input::Listen(acceptor) => self.listen(acceptor),
                    Input::Handshake(accepted, after_web) => {
                        self.begin(accepted, after_web).map(|key| ready.push(key))
                    }
                };
                if let Err(error) = begun {
                    tracing::warn!("cannot wait for a socket: {error}");
                }
            }
            for index in 0..self.listening.len() {
                self.accept(index, &mut ready);
            }
            // Some may be late.
            if Instant::now() >= next_check {
                next_check = Instant::now() + CHECK_INTERVAL;
                ready.extend(self.pending.iter().map(|(key, _)| key));
            }
            ready.retain(|key| self.step(*key));
        }
    }

    fn listen(&mut self, acceptor: Acceptor) -> io::Result<()> {
        let token = Token(LISTENING - self.listening.len());
        let socket = &mut SourceFd(&acceptor.as_fd().as_raw_fd());
        let registry = self.poll.registry();
        registry.register(socket, token, Interest::READABLE)?;
        let due = Some(Instant::now());
        self.listening.push(Listening { acceptor, due });
        Ok(())
    }

    /// Accepts some of the connections that wait, and passes them to the threads.
    fn accept(&mut self, index: usize, ready: &mut Vec<usize>) {
        for _ in 0..ACCEPTS {
            let listening = &mut self.listening[index];
            if listening.due.is_none_or(|due| due > Instant::now()) {
                return;
            }
            match listening.acceptor.accept() {
                Attempt::Accepted(None) => {}
                Attempt::Accepted(Some(accepted)) => {
                    self.next = (self.next + 1) % self.inboxes.len();
                    if self.next != self.number {
                        self.inboxes[self.next].put(Input::Handshake(accepted, None));
                    } else if let Ok(key) = self.begin(accepted, None) {
                        ready.push(key);
                    }
                }
                Attempt::Empty | Attempt::Closed => listening.due = None,
                Attempt::Pause(pause) => listening.due = Some(Instant::now() + pause),
            }
        }
    }

    fn begin(&mut self, accepted: Accepted, after_web: Option<AfterWeb>) -> io::Result<usize> {
        let place = self.pending.vacant_entry();
        let key = place.key();
        let stream = accepted.stream.clone();
        let socket = TcpSocket::new(stream, self.poll.registry(), Token(key), ())?;
        let pending = match after_web.map(|left| *left) {
            Some((tls, received)) => Pending::after_web(tls, socket, received),
            None => self.context.begin(&accepted, socket),
        };
        place.insert((pending, accepted));
        Ok(key)
    }

    /// Continues a handshake. Returns whether it has more to do at once. A panic ends only this connection.
    fn step(&mut self, key: usize) -> bool {
        let advanced = catch_unwind(AssertUnwindSafe(|| self.advance(key)));
        advanced.unwrap_or_else(|_| {
            self.pending.try_remove(key);
            false
        })
    }

    fn advance(&mut self, key: usize) -> bool {
        let Some((pending, accepted)) = self.pending.get_mut(key) else {
            return false;
        };
        let progress = pending.ready(&self.context.config, accepted);
        match progress {
            Progress::Wait(_) => return false,
            Progress::Yield => return true,
            Progress::Session { .. } | Progress::Web(_) | Progress::Closed(_) => {}
        }
        let (pending, accepted) = self.pending.remove(key);
        let (tls, socket) = pending.into_transport().into_parts();
        let released = socket.release(self.poll.registry());
        match (progress, released) {
            (Progress::Session { rest, role }, Ok(())) => {
                let arrival = Box::new(Arrival {
                    opened: Opened::new(role, accepted.source(), rest),
                    stream: accepted.stream,
                    tls,
                    place: Some(accepted.place),
                });
                self.sessions.send(Message::Session(arrival));
            }
            (Progress::Web(received), Ok(())) => {
                if let Some(web) = &self.context.web {
                    let (inboxes, number) = (self.inboxes.clone(), self.number);
                    let resume = move |accepted, tls, received| {
                        let left = Some(Box::new((tls, received)));
                        inboxes[number].put(Input::Handshake(accepted, left));
                    };
                    web.serve_aside(accepted, tls, received, &self.context.admission, resume);
                }
            }
            (Progress::Closed(outcome), _) => outcome.count(&self.context.admission),
            (_, Err(error)) => tracing::debug!("a socket is not registered: {error}"),
            (Progress::Wait(_) | Progress::Yield, Ok(())) => {}
        }
        false
    }
}

/// More would compete with the main loop for the cores.
const THREADS_MAX: usize = 4;

/// The token of the first listening socket. Those of others are lower.
const LISTENING: usize = usize::MAX - 1;

/// Connections accepted before handshakes go on.
const ACCEPTS: usize = 16;

/// Between two checks for handshakes that take too long.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

#[cfg(test)]
mod tests {
    use std::io::Read;
    use std::net::{TcpListener, TcpStream};

    use mles_common::tls::client_trust::{Trust, TrustHints, client_config, provider};
    use mles_connection::accept::Listener;
    use mles_connection::admission::Admission;
    use mles_connection::admission::limits::Limits;
    use mles_connection::http::Health;
    use mles_connection::pending::AcceptConfig;
    use rustls::server::{ClientHello, ResolvesServerCert};
    use rustls::sign::CertifiedKey;
    use rustls::{ClientConnection, ServerConfig};

    use super::*;

    /// Panics in each handshake.
    #[derive(Debug)]
    struct Trap;

    impl ResolvesServerCert for Trap {
        fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
            panic!("the trap")
        }
    }

    #[test]
    fn a_panic_ends_one_connection() {
        let tls = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(Trap));
        let timeout = Duration::from_secs(60);
        let limits = Limits {
            max_pending: 100,
            max_sessions: 1,
            per_ip_limit: None,
            rate_limit: None,
        };
        let admission = Arc::new(Admission::new(limits, 1, Health::default()));
        let context = AcceptContext {
            config: Arc::new(AcceptConfig::new(Arc::new(tls), timeout, Arc::default())),
            admission: admission.clone(),
            web: None,
        };
        let handshakes = Handshakes::start(&context, &Sessions::default());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let acceptor = Acceptor::new(Listener::Tcp(listener), true, &admission);
        handshakes.unwrap().listen(acceptor.unwrap());
        // Each thread has two.
        for _ in 0..2 * THREADS_MAX {
            let mut client = TcpStream::connect(address).unwrap();
            client.set_read_timeout(Some(timeout / 2)).unwrap();
            let config = client_config(&Trust::Anyone, TrustHints::PEERS).unwrap();
            let name = "localhost".try_into().unwrap();
            let mut tls = ClientConnection::new(config, name).unwrap();
            tls.write_tls(&mut client).unwrap();
            assert_eq!(client.read(&mut [0]).unwrap(), 0);
        }
    }
}
