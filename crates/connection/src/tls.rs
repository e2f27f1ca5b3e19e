//! TLS of an accepted connection, over any socket.
//!
//! The buffers of rustls's `ServerConnection` take more than 4 KiB of each idle session. Here a connection has a buffer
//! only while a record is incomplete, while its reader has no room, or while the socket takes no more.

use std::cell::RefCell;
use std::fmt;
use std::io::{self, ErrorKind, Read, Write};
use std::sync::Arc;

use rustls::server::{ServerConnectionData, UnbufferedServerConnection};
use rustls::unbuffered::{
    ConnectionState, EncodeError, EncryptError, InsufficientSizeError, WriteTraffic,
};
use rustls::{InvalidMessage, ProtocolVersion, ServerConfig};

use crate::byte_queue::ByteQueue;
use crate::upgrade::TLS_BUFFER;

/// The server's end of a TLS connection.
///
/// If the socket does not block, its [`ErrorKind::WouldBlock`] is passed on: call the method again when the socket is
/// ready.
pub struct ServerTls {
    connection: UnbufferedServerConnection,
    /// The start of a record, or the first records of a handshake message. rustls keeps positions in these bytes, and
    /// panics if a call omits them.
    received: Vec<u8>,
    /// For the reader.
    plaintext: ByteQueue,
    /// Records for the socket.
    unsent: ByteQueue,
    has_ended: bool,
    /// After an error, `received` is lost, so rustls must not process anything more.
    has_failed: bool,
    /// Bytes from the socket that were not reported yet.
    new_bytes: usize,
}

impl ServerTls {
    /// For a new connection.
    ///
    /// # Errors
    /// The configuration is wrong.
    pub fn new(config: Arc<ServerConfig>) -> io::Result<Self> {
        Ok(Self {
            connection: UnbufferedServerConnection::new(config).map_err(invalid)?,
            received: Vec::new(),
            plaintext: ByteQueue::default(),
            unsent: ByteQueue::default(),
            has_ended: false,
            has_failed: false,
            new_bytes: 0,
        })
    }

    /// Performs the handshake.
    ///
    /// # Errors
    /// The socket is broken, or both ends have nothing in common. The client gets an alert then.
    pub fn handshake(&mut self, socket: &mut (impl Read + Write)) -> io::Result<()> {
        self.handshake_with(socket, &mut [])
    }

    /// The same, with bytes that were read before. Their content is lost.
    ///
    /// # Errors
    /// Those of [`handshake`](Self::handshake).
    pub fn handshake_with(
        &mut self,
        socket: &mut (impl Read + Write),
        received: &mut [u8],
    ) -> io::Result<()> {
        if !received.is_empty() {
            self.receive_from(socket, received)?;
        }
        let mut buffer = [0; FILL_MIN];
        while self.connection.is_handshaking() {
            self.flush(socket)?;
            self.fill(socket, &mut buffer)?;
        }
        match self.connection.protocol_version() {
            // Session tickets leave with the first response. Python's `websockets` can lose its request if one thread reads
            // a ticket while another one writes.
            Some(ProtocolVersion::TLSv1_3) => Ok(()),
            Some(_) | None => self.flush(socket),
        }
    }

    /// Reads plaintext. Returns 0 after the close alert of the other end.
    ///
    /// # Errors
    /// The socket is broken, or ended without an alert, or the other end made a mistake. [`ErrorKind::Interrupted`] after
    /// many records without data: call it again when others have had their turn.
    pub fn read(
        &mut self,
        socket: &mut (impl Read + Write),
        buffer: &mut [u8],
    ) -> io::Result<usize> {
        let mut received = 0;
        loop {
            let count = self.take(buffer);
            if count > 0 || self.has_ended || buffer.is_empty() {
                return Ok(count);
            }
            if received > WITHOUT_DATA_MAX {
                return Err(ErrorKind::Interrupted.into());
            }
            received += self.fill(socket, buffer)?;
        }
    }

    /// Reads from the socket once, and sends what TLS itself answers. The content of `buffer` is lost. Returns the
    /// number of bytes from the socket.
    fn fill(&mut self, socket: &mut (impl Read + Write), buffer: &mut [u8]) -> io::Result<usize> {
        let mut own;
        let buffer = match buffer.len() < FILL_MIN {
            true => {
                own = [0; FILL_MIN];
                &mut own
            }
            false => buffer,
        };
        let count = socket.read(buffer)?;
        if count == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.receive_from(socket, &mut buffer[..count])?;
        Ok(count)
    }

    /// Takes bytes that came from the socket, and sends what TLS itself answers.
    fn receive_from(&mut self, socket: &mut impl Write, bytes: &mut [u8]) -> io::Result<()> {
        self.new_bytes += bytes.len();
        let (before, was_open) = (self.unsent.rest().len(), !self.connection.is_handshaking());
        let received = self.receive(bytes);
        if received.is_err() || self.unsent.rest().len() > before && was_open {
            // A socket without room gets it later.
            let _ = self.flush(socket);
        }
        received
    }

    /// Bytes that came from the socket since the last call. Records with little data are as much work as others.
    pub fn take_new_bytes(&mut self) -> usize {
        std::mem::take(&mut self.new_bytes)
    }

    /// Takes bytes from the socket. Their content is lost.
    ///
    /// # Errors
    /// The other end made a mistake. [Send](Self::flush) it the alert, if possible.
    pub fn receive(&mut self, bytes: &mut [u8]) -> io::Result<()> {
        if self.has_failed {
            return Err(ErrorKind::InvalidData.into());
        }
        let mut joined = std::mem::take(&mut self.received);
        let bytes = match joined.is_empty() {
            true => bytes,
            false => {
                joined.extend_from_slice(bytes);
                &mut joined
            }
        };
        let done = self
            .process(bytes)
            .inspect_err(|_| self.has_failed = true)?;
        self.received.extend_from_slice(&bytes[done..]);
        Ok(())
    }

    /// Takes plaintext that was received. Returns 0 if there is none.
    pub fn take(&mut self, buffer: &mut [u8]) -> usize {
        let rest = self.plaintext.rest();
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        self.plaintext.advance(count);
        count
    }

    /// Whether the other end has sent its close alert.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Processes all complete records, and returns their size.
    fn process(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        let length = bytes.len();
        let mut done = 0;
        loop {
            let limit = if self.connection.is_handshaking() {
                INCOMPLETE_MAX
            } else {
                INCOMPLETE_IN_SESSION_MAX
            };
            let status = self.connection.process_tls_records(&mut bytes[done..]);
            done += status.discard;
            match status.state {
                Ok(ConnectionState::ReadTraffic(mut traffic)) => {
                    while let Some(record) = traffic.next_record() {
                        let record = record.map_err(invalid)?;
                        self.plaintext.bytes.extend_from_slice(record.payload);
                        done += record.discard;
                    }
                }
                Ok(ConnectionState::EncodeTlsData(mut message)) => {
                    let encode = |room: &mut [u8]| message.encode(room);
                    append(&mut self.unsent.bytes, encode)?;
                }
                Ok(ConnectionState::TransmitTlsData(sent)) => sent.done(),
                Ok(ConnectionState::PeerClosed) => self.has_ended = true,
                Ok(_) if length - done > limit => {
                    return Err(invalid(InvalidMessage::HandshakePayloadTooLarge.into()));
                }
                Ok(_) => return Ok(done),
                Err(error) => {
                    // The alert may come behind other messages. While rustls has output, it ignores its input.
                    while self.connection.wants_write()
                        && let Ok(ConnectionState::EncodeTlsData(mut message)) =
                            self.connection.process_tls_records(&mut []).state
                    {
                        append(&mut self.unsent.bytes, |room| message.encode(room))?;
                    }
                    return Err(invalid(error));
                }
            }
        }
    }

    /// Encrypts and sends the start of `bytes`. Returns how many were taken: a part may wait for the socket, see
    /// [`flush`](Self::flush).
    ///
    /// # Errors
    /// The socket is broken, or takes nothing now.
    pub fn write(&mut self, socket: &mut impl Write, bytes: &[u8]) -> io::Result<usize> {
        let part = &bytes[..bytes.len().min(TLS_BUFFER)];
        if self.unsent.rest().len() + part.len() > TLS_BUFFER {
            self.flush(socket)?;
        }
        RECORDS.with_borrow_mut(|records| {
            self.append(part, records)?;
            match self.send(socket, records) {
                Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
                Ok(()) | Err(_) => Ok(part.len()),
            }
        })
    }

    /// Appends the records that `write` produces.
    fn encrypt(
        &mut self,
        records: &mut Records,
        write: impl Fn(&mut Traffic<'_>, &mut [u8]) -> Result<usize, EncryptError>,
    ) -> io::Result<()> {
        if self.has_failed {
            return Err(ErrorKind::BrokenPipe.into());
        }
        let state = self
            .connection
            .process_tls_records(&mut self.received)
            .state;
        let Ok(ConnectionState::WriteTraffic(mut traffic)) = state else {
            return Err(ErrorKind::BrokenPipe.into());
        };
        records.used += loop {
            match write(&mut traffic, &mut records.buffer[records.used..]) {
                Ok(count) => break count,
                Err(EncryptError::InsufficientSize(InsufficientSizeError { required_size })) => {
                    records.buffer.resize(records.used + required_size, 0);
                }
                Err(error @ EncryptError::EncryptExhausted) => return Err(io::Error::other(error)),
            }
        };
        Ok(())
    }

    /// Encrypts all of `bytes` behind other records for this connection.
    pub(crate) fn append(&mut self, bytes: &[u8], records: &mut Records) -> io::Result<()> {
        self.encrypt(records, |traffic, room| traffic.encrypt(bytes, room))
    }

    /// Sends records that were [appended](Self::append). A part may wait for the socket.
    pub(crate) fn send(
        &mut self,
        socket: &mut impl Write,
        records: &mut Records,
    ) -> io::Result<()> {
        let records = records.take();
        if self.wants_write() {
            self.unsent.bytes.extend_from_slice(records);
            return self.flush(socket);
        }
        let sent = send(socket, records)?;
        self.unsent.bytes.extend_from_slice(&records[sent..]);
        match self.wants_write() {
            true => Err(ErrorKind::WouldBlock.into()),
            false => Ok(()),
        }
    }

    /// The memory of bytes that wait for the socket. It is freed when the last one has left.
    pub(crate) fn unsent(&self) -> usize {
        self.unsent.bytes.len()
    }

    /// Sends what waits for the socket.
    ///
    /// # Errors
    /// The socket is broken, or does not take all of it now.
    pub fn flush(&mut self, socket: &mut impl Write) -> io::Result<()> {
        if !self.wants_write() {
            return Ok(());
        }
        let sent = send(socket, self.unsent.rest())?;
        self.unsent.advance(sent);
        match self.wants_write() {
            true => Err(ErrorKind::WouldBlock.into()),
            false => Ok(()),
        }
    }

    /// Whether something waits for the socket.
    #[must_use]
    pub fn wants_write(&self) -> bool {
        !self.unsent.rest().is_empty()
    }

    /// Queues the close alert. Nothing can be written after it.
    pub fn queue_close_alert(&mut self) {
        RECORDS.with_borrow_mut(|records| {
            // After an error of TLS there was another alert.
            let _ = self.encrypt(records, |traffic, room| traffic.queue_close_notify(room));
            self.unsent.bytes.extend_from_slice(records.take());
        });
    }
}

/// Bytes for a read from the socket, however little its caller has room for: an incomplete record is copied each time.
const FILL_MIN: usize = 2048;

/// Limit for the records of an incomplete handshake message. rustls limits only their content, and tiny records are mostly
/// headers.
const INCOMPLETE_MAX: usize = 64 * 1024;

/// The same after the handshake, when a connection has less memory. The largest record fits.
const INCOMPLETE_IN_SESSION_MAX: usize = 20 * 1024;

/// Bytes that a single read receives without data for its caller. Whoever sends empty records fast enough would never let
/// it return otherwise. A record has 16 KiB at most.
pub(crate) const WITHOUT_DATA_MAX: usize = 64 * 1024;

type Traffic<'c> = WriteTraffic<'c, ServerConnectionData>;

impl fmt::Debug for ServerTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ServerTls").finish_non_exhaustive()
    }
}

/// Encrypted records for one write. The buffer is kept for the next one.
#[derive(Debug, Default)]
pub(crate) struct Records {
    buffer: Vec<u8>,
    /// Bytes of the records, at the start of the buffer.
    pub(crate) used: usize,
}

impl Records {
    fn take(&mut self) -> &[u8] {
        &self.buffer[..std::mem::take(&mut self.used)]
    }
}

/// Appends a message of the handshake, or an alert.
fn append(
    records: &mut Vec<u8>,
    mut encode: impl FnMut(&mut [u8]) -> Result<usize, EncodeError>,
) -> io::Result<()> {
    let start = records.len();
    loop {
        match encode(&mut records[start..]) {
            Ok(_) => return Ok(()),
            Err(EncodeError::InsufficientSize(InsufficientSizeError { required_size })) => {
                records.resize(start + required_size, 0);
            }
            Err(error @ EncodeError::AlreadyEncoded) => return Err(io::Error::other(error)),
        }
    }
}

/// Writes until the socket takes no more. Returns the number of bytes.
fn send(socket: &mut impl Write, bytes: &[u8]) -> io::Result<usize> {
    let mut sent = 0;
    while sent < bytes.len() {
        match socket.write(&bytes[sent..]) {
            Ok(0) => return Err(ErrorKind::WriteZero.into()),
            Ok(count) => sent += count,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(sent)
}

fn invalid(error: rustls::Error) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, error)
}

thread_local! {
    /// The records of one write.
    static RECORDS: RefCell<Records> = RefCell::default();
}

#[cfg(test)]
mod tests;
