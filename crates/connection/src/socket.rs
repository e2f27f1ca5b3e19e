//! A socket on mio's edge-triggered reactor: registered once, and empty after a short read.

use std::cell::{Cell, RefCell};
use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::os::fd::{AsFd, AsRawFd};
use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use mio::event::Event;
use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use mles_common::dial::limit_unacknowledged;
use mles_common::io::socket::retry;
use socket2::SockRef;

use crate::accept;
use crate::transport::Socket;

/// A socket that does not block.
#[derive(Debug)]
pub struct TcpSocket<G> {
    stream: Arc<TcpStream>,
    readiness: Rc<Readiness>,
    /// Dropped with the socket.
    pub guard: G,
}

/// What is known of a socket: the system reports only when more can be read or written than before.
#[derive(Debug)]
pub struct Readiness {
    is_readable: Cell<bool>,
    is_writable: Cell<bool>,
    /// The other end has closed its side, or the connection is broken: a read never blocks again.
    has_ended: Cell<bool>,
    /// The connection is broken.
    has_failed: Cell<bool>,
    /// Wakes the task of the connection, if it has one.
    waker: RefCell<Waker>,
}

impl Readiness {
    /// Registers a socket, whose events have this token. Closing the socket also ends the registration.
    ///
    /// # Errors
    /// The system can't wait for more sockets.
    pub fn of(socket: &impl AsFd, registry: &Registry, token: Token) -> io::Result<Rc<Self>> {
        let both = Interest::READABLE | Interest::WRITABLE;
        let socket = socket.as_fd().as_raw_fd();
        registry.register(&mut SourceFd(&socket), token, both)?;
        Ok(Rc::new(Self {
            is_readable: Cell::new(true),
            is_writable: Cell::new(true),
            has_ended: Cell::new(false),
            has_failed: Cell::new(false),
            waker: RefCell::new(Waker::noop().clone()),
        }))
    }

    /// Waits for an event for reading since the last call.
    pub fn poll_readable(&self, cx: &Context<'_>) -> Poll<()> {
        self.set_waker(cx.waker());
        match self.is_readable.replace(false) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        }
    }

    /// Sets the task to wake.
    pub fn set_waker(&self, waker: &Waker) {
        self.waker.borrow_mut().clone_from(waker);
    }

    /// Wakes the task.
    pub fn wake(&self) {
        self.waker.borrow().wake_by_ref();
    }

    /// Takes an event of the socket, and wakes the task.
    pub fn notify(&self, event: &Event) {
        let has_ended = event.is_read_closed() || event.is_error();
        self.has_ended.set(self.has_ended.get() || has_ended);
        self.has_failed
            .set(self.has_failed.get() || event.is_error());
        if event.is_readable() || has_ended {
            self.is_readable.set(true);
        }
        if event.is_writable() || has_ended {
            self.is_writable.set(true);
        }
        self.wake();
    }
}

impl<G> TcpSocket<G> {
    /// Registers a socket, whose events have this token.
    ///
    /// # Errors
    /// The system can't wait for more sockets.
    pub fn new(
        stream: Arc<TcpStream>,
        registry: &Registry,
        token: Token,
        guard: G,
    ) -> io::Result<Self> {
        stream.set_nonblocking(true)?;
        Ok(Self {
            readiness: Readiness::of(&stream, registry, token)?,
            stream,
            guard,
        })
    }

    /// What the events of the socket have to change.
    pub fn readiness(&self) -> &Rc<Readiness> {
        &self.readiness
    }

    /// Ends the registration, so that another thread can use the socket.
    ///
    /// # Errors
    /// It was not registered there.
    pub fn release(self, registry: &Registry) -> io::Result<()> {
        registry.deregister(&mut SourceFd(&self.stream.as_raw_fd()))
    }

    fn try_write(&self, write: impl Fn(&mut &TcpStream) -> io::Result<usize>) -> io::Result<usize> {
        if !self.readiness.is_writable.get() {
            return Err(ErrorKind::WouldBlock.into());
        }
        let written = retry(|| write(&mut &*self.stream));
        self.readiness.is_writable.set(!is_blocked(&written));
        written
    }
}

impl<G> Socket for TcpSocket<G> {
    fn shut(&mut self) -> io::Result<()> {
        // Closing it with unread bytes would destroy what the other end has not read yet: the next read asks the system.
        self.readiness.is_readable.set(true);
        self.stream.shutdown(Shutdown::Write)
    }

    fn acknowledge(&self) {
        accept::acknowledge(SockRef::from(&*self.stream));
    }

    fn expect_acknowledgements(&self, is_on: bool) {
        limit_unacknowledged(&self.stream, is_on.then_some(Duration::ZERO));
    }

    fn has_failed(&self) -> bool {
        self.readiness.has_failed.get()
    }
}

impl<G> Read for TcpSocket<G> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if !self.readiness.is_readable.get() {
            return Err(ErrorKind::WouldBlock.into());
        }
        let read = retry(|| (&*self.stream).read(buffer));
        // After a short read it is empty. To ask the system would cost as much as the read.
        let is_empty = is_blocked(&read) || read.as_ref().is_ok_and(|count| *count < buffer.len());
        let has_ended = self.readiness.has_ended.get();
        self.readiness.is_readable.set(has_ended || !is_empty);
        read
    }
}

impl<G> Write for TcpSocket<G> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.try_write(|stream| stream.write(bytes))
    }

    fn write_vectored(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.try_write(|stream| stream.write_vectored(pieces))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn is_blocked(result: &io::Result<usize>) -> bool {
    matches!(result, Err(error) if error.kind() == ErrorKind::WouldBlock)
}
