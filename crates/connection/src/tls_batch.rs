//! Writes what is pending for a connection together: a write costs more than the bytes in it.

use std::io;

use crate::outbound::FrameSink;
use crate::tls::Records;
use crate::transport::{Socket, Transport};
use crate::upgrade::TLS_BUFFER;

/// The buffer of a thread.
#[derive(Debug)]
pub(crate) struct TlsBatch {
    records: Records,
    /// Memory of encrypted bytes of all connections that wait for their sockets.
    pub(crate) waiting: usize,
    pub(crate) waiting_max: usize,
}

impl Default for TlsBatch {
    fn default() -> Self {
        Self {
            records: Records::default(),
            waiting: 0,
            waiting_max: WAITING_MAX,
        }
    }
}

/// The output of one connection. It is flushed in the end, or its socket is full.
pub(crate) struct Sink<'a, S> {
    transport: &'a mut Transport<S>,
    records: &'a mut Records,
    /// Bytes for one write. If the socket is full, they wait.
    most: usize,
}

impl TlsBatch {
    pub(crate) fn sink<'a, S>(&'a mut self, transport: &'a mut Transport<S>) -> Sink<'a, S> {
        // An error of TLS may have left some of another connection.
        self.records.used = 0;
        let room = self.waiting_max.saturating_sub(self.waiting) / 4;
        Sink {
            transport,
            records: &mut self.records,
            most: room.clamp(TLS_BUFFER, TOGETHER_MAX),
        }
    }
}

impl<S: Socket> Sink<'_, S> {
    /// Sends what was encrypted.
    fn send(&mut self) -> io::Result<()> {
        match self.transport.accepted_tls() {
            Some((tls, socket)) if self.records.used > 0 => tls.send(socket, self.records),
            Some(_) | None => Ok(()),
        }
    }
}

impl<S: Socket> FrameSink for Sink<'_, S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.records.used >= self.most {
            self.send()?;
        }
        let Some((tls, socket)) = self.transport.accepted_tls() else {
            return self.transport.write(bytes);
        };
        if self.records.used == 0 {
            // Such as the session tickets.
            tls.flush(socket)?;
        }
        let part = &bytes[..bytes.len().min(self.most)];
        tls.append(part, self.records)?;
        Ok(part.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.send()?;
        self.transport.flush()
    }
}

/// More in one write saves nothing.
const TOGETHER_MAX: usize = 512 * 1024;

/// Encrypted bytes of a thread that may wait for full sockets, beside [`TLS_BUFFER`] for each.
const WAITING_MAX: usize = 8 << 20;
