//! A WebSocket over TLS on a socket that does not block.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::dial::limit_unacknowledged;
use mles_common::dial::{DialError, DialFailure, wait};
use mles_common::http::{UpgradeRequest, UpgradeResponse};
use mles_common::io::address::Address;
use mles_common::io::socket::interest;
use mles_common::link::Link;
use mles_common::tls::client_trust::TrustHints;
use mles_common::tls::client_trust::client_config;
use mles_common::websocket::{
    ControlPayload, Incoming, MaskBuffer, Reader, encode_header, put_close, put_ping, put_pong,
};
use mles_sansio::envelope::ENVELOPE_MAX;
use mles_sansio::{Frame, Kind};
use rustix::event::{PollFd, PollFlags};
use rustls::{ClientConfig, ClientConnection};

use crate::driver::spawn;
use crate::{Error, Options};

/// Time for the other end to receive the answer to its close frame.
const LINGER: Duration = Duration::from_secs(2);

/// The server of a client.
pub(crate) struct Target {
    pub(crate) address: Address,
    pub(crate) tls: Arc<ClientConfig>,
    pub(crate) hints: TrustHints,
    pub(crate) max_message: usize,
}

impl Target {
    pub(crate) fn new(link: &Link, options: &Options) -> Result<Self, Error> {
        Ok(Self {
            address: Address::parse_typed(&link.address).map_err(Error::Invalid)?,
            tls: client_config(&options.trust, options.hints).map_err(Error::Invalid)?,
            hints: options.hints,
            max_message: options.max_message,
        })
    }

    /// The largest message with its envelope. A longer frame may be truncated.
    pub(crate) fn max_frame(&self) -> usize {
        self.max_message.saturating_add(ENVELOPE_MAX)
    }
}

pub(crate) struct Socket {
    pub(crate) stream: TcpStream,
    tls: ClientConnection,
    /// Until the server has accepted it.
    upgrade: Option<UpgradeRequest>,
    /// Known after the upgrade (A10.1).
    pub(crate) answers_queries: bool,
    /// A result of [`upgrade`](Self::upgrade) that was put back.
    pub(crate) unread_upgrade: Option<(UpgradeResponse, bool)>,
    /// A result of [`next`](Self::next) that was put back.
    pub(crate) unread: Option<Incoming>,
    pub(crate) reader: Reader,
    /// For encrypted bytes.
    buffer: Vec<u8>,
    /// Decrypted bytes, of which the first `parsed` are used up.
    plain: Vec<u8>,
    parsed: usize,
    /// How the stream has ended: with a close alert of TLS, or an error.
    end: Option<io::Result<()>>,
    /// Frames to send, of which the first `written` bytes are encrypted.
    output: Vec<u8>,
    written: usize,
    mask: MaskBuffer,
    /// Follows `output`. Only the latest ping is answered (RFC 6455 section 5.5.3).
    pong: Option<ControlPayload>,
    /// A close frame was queued.
    is_closing: bool,
    /// Writing has failed.
    is_broken: bool,
    /// From the first to the latest time that the server has asked the client to wait.
    wait: Option<Range<Instant>>,
}

impl Socket {
    /// Begins the handshakes.
    pub(crate) fn new(stream: TcpStream, target: &Target) -> Result<Self, DialError> {
        let Target { address, hints, .. } = target;
        let failed = |error: io::Error| DialError::from_tls(address, &error, *hints);
        stream.set_nonblocking(true).map_err(failed)?;
        let tls = ClientConnection::new(Arc::clone(&target.tls), address.name.clone());
        let mut tls = tls.map_err(|error| failed(io::Error::other(error)))?;
        let upgrade = UpgradeRequest::new(address, None);
        // Sent after the TLS handshake.
        tls.writer().write_all(&upgrade.request).map_err(failed)?;
        Ok(Self {
            stream,
            tls,
            upgrade: Some(upgrade),
            answers_queries: false,
            unread_upgrade: None,
            unread: None,
            reader: Reader::of_server(target.max_message).skip_too_big(),
            buffer: vec![0; READ_BUFFER],
            plain: Vec::new(),
            parsed: 0,
            end: None,
            output: Vec::new(),
            written: 0,
            mask: MaskBuffer::new(),
            pong: None,
            is_closing: false,
            is_broken: false,
            wait: None,
        })
    }

    pub(crate) fn is_upgrading(&self) -> bool {
        self.upgrade.is_some()
    }

    /// Continues the handshakes. Returns the response to the upgrade once, and whether the server has entries.
    pub(crate) fn upgrade(
        &mut self,
        target: &Target,
    ) -> Result<Option<(UpgradeResponse, bool)>, DialFailure> {
        let Target { address, hints, .. } = target;
        let Some(upgrade) = &mut self.upgrade else {
            return Ok(self.unread_upgrade.take());
        };
        if self.plain.is_empty() {
            match &self.end {
                None => return Ok(None),
                // Receiving nothing is an error.
                Some(Ok(())) => {}
                Some(Err(error)) if self.tls.is_handshaking() => {
                    return Err(DialError::from_tls(address, error, *hints).into());
                }
                Some(Err(error)) => return Err(DialError::from_tcp(address, error).into()),
            }
        }
        let received = upgrade.receive(&std::mem::take(&mut self.plain));
        let received = received.map_err(|error| DialFailure {
            error: DialError::from_upgrade(address, error),
            retry_after: upgrade.retry_after(),
        })?;
        let Some((response, rest)) = received else {
            return Ok(None);
        };
        self.answers_queries = upgrade.answers_queries();
        let has_entries = upgrade.has_entries();
        if has_entries {
            // The envelope of a skipped message advances the position, so that no reconnect downloads it again.
            // Four more bytes keep a truncated frame above the limit.
            let most = target.max_frame().saturating_add(4);
            self.reader.truncate_too_big();
            self.reader.set_max_message(most);
        }
        (self.upgrade, self.plain) = (None, rest);
        Ok(Some((response, has_entries)))
    }

    /// Reads and decrypts what has arrived, up to a limit.
    pub(crate) fn read(&mut self) {
        if self
            .wait
            .take_if(|wait| wait.end.elapsed() > WAIT_OVER)
            .is_some()
        {
            limit_unacknowledged(&self.stream, Some(Duration::ZERO));
        }
        let count = match self.stream.read(&mut self.buffer) {
            Ok(0) => Err(ErrorKind::UnexpectedEof.into()),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return,
            read => read,
        };
        if let Err(error) = count.and_then(|count| self.decrypt(count)) {
            self.end = Some(Err(error));
        }
    }

    /// Decrypts the first bytes of the buffer, up to the close alert of TLS.
    fn decrypt(&mut self, count: usize) -> io::Result<()> {
        let mut cipher = &self.buffer[..count];
        while !cipher.is_empty() {
            self.tls.read_tls(&mut cipher)?;
            let state = self.tls.process_new_packets().map_err(|error| {
                // An alert tells the server why.
                let _ = self.tls.write_tls(&mut self.stream);
                io::Error::other(error)
            })?;
            let start = self.plain.len();
            self.plain
                .resize(start + state.plaintext_bytes_to_read(), 0);
            self.tls.reader().read_exact(&mut self.plain[start..])?;
            if state.peer_has_closed() {
                self.end = Some(Ok(()));
                break;
            }
        }
        Ok(())
    }

    /// Whether [`next`](Self::next) has something to parse.
    pub(crate) fn has_input(&self) -> bool {
        !self.plain.is_empty() || self.end.is_some() || self.unread.is_some()
    }

    /// The next frame that has arrived.
    ///
    /// # Errors
    /// The connection is lost, or the server violates the protocol.
    pub(crate) fn next(&mut self) -> io::Result<Option<Incoming>> {
        if self.unread.is_some() {
            return Ok(self.unread.take());
        }
        while self.parsed < self.plain.len() {
            let (used, item) = self.reader.read(&mut self.plain[self.parsed..]);
            self.parsed += used;
            if let Some(item) = item {
                return item.map(Some).map_err(|_| ErrorKind::InvalidData.into());
            }
        }
        self.plain.clear();
        self.parsed = 0;
        match self.end {
            None => Ok(None),
            Some(_) => Err(ErrorKind::UnexpectedEof.into()),
        }
    }

    /// Queues a message. The creator of the frame guarantees UTF-8; invalid text is sent as binary.
    pub(crate) fn send(&mut self, frame: &Frame) {
        let kind = match frame.kind {
            Kind::Text if std::str::from_utf8(&frame.payload).is_ok() => Kind::Text,
            Kind::Text | Kind::Binary => Kind::Binary,
        };
        let (header, used) = encode_header(kind, frame.payload.len());
        self.output.extend_from_slice(&header[..used]);
        self.output.extend_from_slice(&frame.payload);
    }

    /// Queues a ping.
    pub(crate) fn ping(&mut self) {
        put_ping(&mut self.output);
    }

    /// Queues the answer to a ping.
    pub(crate) fn pong(&mut self, payload: ControlPayload) {
        self.pong = Some(payload);
    }

    /// The server is alive, but reads nothing for now (M4.6). TCP's timeout counts from the start of such a wait, so it
    /// has to grow with the wait.
    pub(crate) fn keep_waiting(&mut self) {
        let now = Instant::now();
        let start = self.wait.as_ref().map_or(now, |wait| wait.start);
        self.wait = Some(start..now);
        limit_unacknowledged(&self.stream, Some(now - start));
    }

    /// Queues a close frame.
    pub(crate) fn close(&mut self, code: u16) {
        self.is_closing = true;
        put_close(&mut self.output, code, "");
    }

    /// Whether there is something to write.
    fn wants_write(&self) -> bool {
        let is_queued = !self.output.is_empty() || self.pong.is_some();
        !self.is_broken && (is_queued || self.tls.wants_write())
    }

    /// How many bytes of an unfinished write have left the queue.
    pub(crate) fn partly_written(&self) -> usize {
        self.written
    }

    /// What to wait for.
    pub(crate) fn interest(&self, reads: bool) -> PollFlags {
        interest(reads, self.wants_write())
    }

    /// Writes what the socket takes. Returns true when that was the rest of the queue.
    pub(crate) fn write(&mut self) -> bool {
        let wanted = self.wants_write();
        while self.wants_write() {
            let written = match self.tls.wants_write() {
                true => self.tls.write_tls(&mut self.stream).map(drop),
                false => self.encrypt(),
            };
            match written {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return false,
                // Reading reports the error, after all messages.
                written => self.is_broken = written.is_err(),
            }
        }
        wanted && !self.is_broken
    }

    /// Masks and encrypts about one TLS record.
    fn encrypt(&mut self) -> io::Result<()> {
        if self.output.is_empty()
            && let Some(payload) = self.pong.take()
        {
            put_pong(&mut self.output, &payload);
        }
        self.written += self.mask.mask(&self.output[self.written..])?;
        let masked = self.mask.masked();
        self.tls.writer().write_all(masked)?;
        self.mask.advance(masked.len());
        if self.written == self.output.len() {
            self.output = Vec::new();
            self.written = 0;
        }
        Ok(())
    }

    /// Answers a close frame, and waits on another thread until the server has closed the connection.
    pub(crate) fn answer(mut self: Box<Self>, code: u16) {
        if !self.is_closing {
            self.close(code);
        }
        self.write();
        let until = Instant::now() + LINGER;
        let linger = move || {
            while self.end.is_none() && Instant::now() < until {
                let events = self.interest(true);
                let _ = wait(&mut [PollFd::new(&self.stream, events)], Some(until));
                self.write();
                self.read();
                self.plain.clear();
            }
        };
        // Without a thread, it is closed at once.
        let _ = spawn("close", linger);
    }
}

/// Two TLS records.
const READ_BUFFER: usize = 32 << 10;

/// A wait is over if the server has not asked for this long. Otherwise TCP's timeout would have ended the connection.
const WAIT_OVER: Duration = Duration::from_secs(20);
