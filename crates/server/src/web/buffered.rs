//! A reader whose received bytes can be parsed in place.

use std::io::{self, BufRead, Read};

use mles_common::io::socket::retry_blocking;

/// Received bytes, and where more come from.
#[derive(Debug)]
pub(crate) struct Buffered<R> {
    pub(crate) inner: R,
    received: Vec<u8>,
    /// Bytes of `received` that are consumed.
    position: usize,
}

impl<R: Read> Buffered<R> {
    pub(crate) fn new(inner: R, received: Vec<u8>) -> Self {
        Self {
            inner,
            received,
            position: 0,
        }
    }

    /// The bytes that were received, but not consumed.
    pub(crate) fn rest(&self) -> &[u8] {
        &self.received[self.position..]
    }

    /// Receives more bytes after the others. Returns their number: 0 at the end. The error is `TimedOut` if none arrive.
    pub(crate) fn read_more(&mut self) -> io::Result<usize> {
        self.received.drain(..self.position);
        self.position = 0;
        let before = self.received.len();
        self.received.resize(before + READ_SIZE, 0);
        let read = retry_blocking(|| self.inner.read(&mut self.received[before..]));
        let count = *read.as_ref().unwrap_or(&0);
        self.received.truncate(before + count);
        read
    }
}

impl<R: Read> Read for Buffered<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        // A large buffer needs no other one before it.
        if self.rest().is_empty() && buffer.len() >= READ_SIZE {
            return retry_blocking(|| self.inner.read(buffer));
        }
        let count = self.fill_buf()?.read(buffer)?;
        self.consume(count);
        Ok(count)
    }
}

impl<R: Read> BufRead for Buffered<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.rest().is_empty() {
            self.read_more()?;
        }
        Ok(self.rest())
    }

    fn consume(&mut self, count: usize) {
        self.position += count;
    }
}

/// Bytes that are received at once.
const READ_SIZE: usize = 4096;
