//! Waits for the sockets of an I/O thread, on mio. smol's own reactor registers a socket again after each event, and wakes
//! another thread for each timer.

use std::cell::RefCell;
use std::io;
use std::net::TcpStream;
use std::os::fd::BorrowedFd;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll as Progress, Wake, Waker};
use std::time::{Duration, Instant};

use mio::{Events, Poll, Token};
use mles_connection::admission::Place;
use mles_connection::socket::{Readiness, TcpSocket};
use slab::Slab;

use crate::timers;

/// What one thread waits for.
pub(crate) struct Reactor {
    poll: RefCell<Poll>,
    thread: Arc<Thread>,
    sockets: RefCell<Slab<Rc<Readiness>>>,
}

/// Wakes the thread.
struct Thread {
    /// Ends the wait.
    interrupt: mio::Waker,
    /// Whether the thread has to run its tasks before it waits again.
    woken: AtomicBool,
    waiting: AtomicBool,
}

/// A socket whose events wake the task of its connection.
pub(crate) type Socket = TcpSocket<Registration>;

/// Ends with the socket.
pub(crate) struct Registration {
    reactor: Rc<Reactor>,
    key: usize,
    /// `None` until the connection is a session.
    pub(crate) place: Option<Place>,
}

impl Reactor {
    /// For the calling thread.
    ///
    /// # Errors
    /// The system has no file descriptors left.
    pub(crate) fn new() -> io::Result<Rc<Self>> {
        let poll = Poll::new()?;
        let thread = Thread {
            interrupt: mio::Waker::new(poll.registry(), INTERRUPT)?,
            woken: AtomicBool::new(false),
            waiting: AtomicBool::new(false),
        };
        Ok(Rc::new(Self {
            poll: RefCell::new(poll),
            thread: Arc::new(thread),
            sockets: RefCell::default(),
        }))
    }

    /// Runs a future. While it waits, sockets and timers wake their tasks.
    pub(crate) fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let thread = &self.thread;
        let waker = Waker::from(thread.clone());
        let mut cx = Context::from_waker(&waker);
        let mut future = pin!(future);
        let mut events = Events::with_capacity(EVENTS);
        timers::start();
        loop {
            // What woke the thread until now is handled now.
            thread.woken.swap(false, Ordering::SeqCst);
            if let Progress::Ready(output) = future.as_mut().poll(&mut cx) {
                return output;
            }
            let next = timers::fire();
            thread.waiting.store(true, Ordering::SeqCst);
            let timeout = match thread.woken.load(Ordering::SeqCst) {
                // Tasks are ready: the sockets are only looked at.
                true => Some(Duration::ZERO),
                false => next.map(|next| next.saturating_duration_since(Instant::now())),
            };
            let waited = self.poll.borrow_mut().poll(&mut events, timeout);
            thread.waiting.store(false, Ordering::SeqCst);
            // The only error is a signal.
            if waited.is_ok() {
                let sockets = self.sockets.borrow();
                for event in &events {
                    // Without a socket, it is the interrupt, or the socket was closed a moment ago.
                    if let Some(readiness) = sockets.get(event.token().0) {
                        readiness.notify(event);
                    }
                }
            }
        }
    }

    /// Registers a socket. `place` is dropped with it.
    ///
    /// # Errors
    /// The system can't wait for more sockets.
    pub(crate) fn register(
        self: &Rc<Self>,
        stream: Arc<TcpStream>,
        place: Option<Place>,
    ) -> io::Result<Socket> {
        let mut sockets = self.sockets.borrow_mut();
        let entry = sockets.vacant_entry();
        let registration = Registration {
            reactor: self.clone(),
            key: entry.key(),
            place,
        };
        let (poll, token) = (self.poll.borrow(), Token(entry.key()));
        let socket = TcpSocket::new(stream, poll.registry(), token, registration)?;
        entry.insert(socket.readiness().clone());
        Ok(socket)
    }

    /// Registers a listening socket.
    ///
    /// # Errors
    /// The system can't wait for more sockets.
    pub(crate) fn watch(&self, socket: BorrowedFd<'_>) -> io::Result<Rc<Readiness>> {
        let token = Token(self.sockets.borrow().vacant_key());
        let readiness = Readiness::of(&socket, self.poll.borrow().registry(), token)?;
        self.sockets.borrow_mut().insert(readiness.clone());
        Ok(readiness)
    }

    /// Ends the registration of a socket, so that another thread can use it.
    pub(crate) fn release(&self, socket: Socket) -> io::Result<()> {
        socket.release(self.poll.borrow().registry())
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        // It is borrowed if the registration has just failed.
        if let Ok(mut sockets) = self.reactor.sockets.try_borrow_mut() {
            sockets.try_remove(self.key);
        }
    }
}

impl Wake for Thread {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.woken.swap(true, Ordering::SeqCst) && self.waiting.load(Ordering::SeqCst) {
            // It can't fail: the thread has the other end.
            let _ = self.interrupt.wake();
        }
    }
}

/// Not the key of a socket.
const INTERRUPT: Token = Token(usize::MAX);

/// Events of one wait.
const EVENTS: usize = 1024;
