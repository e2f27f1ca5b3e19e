//! Streams in memory.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker, ready};

use futures_lite::{AsyncRead, AsyncWrite};

#[derive(Default)]
struct Buffer {
    bytes: VecDeque<u8>,
    is_closed: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

/// One end of a connection.
pub(crate) struct Pipe {
    incoming: Arc<Mutex<Buffer>>,
    outgoing: Arc<Mutex<Buffer>>,
    capacity: usize,
}

/// A connection that holds `capacity` bytes in each direction.
pub(crate) fn pipe(capacity: usize) -> (Pipe, Pipe) {
    let end = |incoming: &Arc<_>, outgoing: &Arc<_>| Pipe {
        incoming: Arc::clone(incoming),
        outgoing: Arc::clone(outgoing),
        capacity,
    };
    let (there, back) = (Arc::default(), Arc::default());
    (end(&there, &back), end(&back, &there))
}

impl Pipe {
    /// Sends bytes, whatever the capacity.
    pub(crate) fn put(&self, bytes: &[u8]) {
        let mut buffer = self.outgoing.lock().unwrap();
        buffer.bytes.extend(bytes);
        wake(&mut buffer.reader);
    }

    pub(crate) fn take_all(&self) -> Vec<u8> {
        let mut buffer = self.incoming.lock().unwrap();
        wake(&mut buffer.writer);
        std::mem::take(&mut buffer.bytes).into()
    }

    /// Whether the other end has stopped writing.
    pub(crate) fn has_ended(&self) -> bool {
        self.incoming.lock().unwrap().is_closed
    }

    fn end(&self) {
        let mut buffer = self.outgoing.lock().unwrap();
        buffer.is_closed = true;
        wake(&mut buffer.reader);
    }
}

fn wake(waker: &mut Option<Waker>) {
    waker.take().into_iter().for_each(Waker::wake);
}

/// Uses the budget of a tokio task, as tokio's sockets do. Elsewhere it has no effect.
fn spend_budget(cx: &mut Context<'_>) -> Poll<()> {
    ready!(tokio::task::coop::poll_proceed(cx)).made_progress();
    Poll::Ready(())
}

impl Drop for Pipe {
    fn drop(&mut self) {
        self.end();
    }
}

impl AsyncRead for Pipe {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let mut buffer = self.incoming.lock().unwrap();
        if buffer.bytes.is_empty() && !buffer.is_closed {
            buffer.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }

        ready!(spend_budget(cx));
        wake(&mut buffer.writer);
        Poll::Ready(io::Read::read(&mut buffer.bytes, bytes))
    }
}

impl AsyncWrite for Pipe {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut buffer = self.outgoing.lock().unwrap();
        let count = bytes.len().min(self.capacity - buffer.bytes.len());
        if count == 0 {
            buffer.writer = Some(cx.waker().clone());
            return Poll::Pending;
        }

        ready!(spend_budget(cx));
        buffer.bytes.extend(&bytes[..count]);
        wake(&mut buffer.reader);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.end();
        Poll::Ready(Ok(()))
    }
}
