//! Asynchronous streams as sockets that do not block.

use std::io::{self, ErrorKind, IoSlice, Read, Write};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use futures_io::{AsyncRead, AsyncWrite};

use crate::transport::Socket;

/// A stream with the waker of its task.
#[derive(Debug)]
pub struct Woken<S> {
    /// The stream.
    pub stream: S,
    /// Is woken when the stream is ready again.
    pub waker: Waker,
}

impl<S: Unpin> Woken<S> {
    /// The waker does nothing yet.
    pub fn new(stream: S) -> Self {
        let waker = Waker::noop().clone();
        Self { stream, waker }
    }

    fn poll<T>(
        &mut self,
        poll: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> io::Result<T> {
        let mut cx = Context::from_waker(&self.waker);
        match poll(Pin::new(&mut self.stream), &mut cx) {
            Poll::Ready(result) => result,
            Poll::Pending => Err(ErrorKind::WouldBlock.into()),
        }
    }
}

impl<S: AsyncRead + Unpin> Read for Woken<S> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.poll(|stream, cx| stream.poll_read(cx, buffer))
    }
}

impl<S: AsyncWrite + Unpin> Write for Woken<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.poll(|stream, cx| stream.poll_write(cx, bytes))
    }

    fn write_vectored(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        self.poll(|stream, cx| stream.poll_write_vectored(cx, pieces))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.poll(AsyncWrite::poll_flush)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> Socket for Woken<S> {
    fn shut(&mut self) -> io::Result<()> {
        self.poll(AsyncWrite::poll_close)
    }
}
