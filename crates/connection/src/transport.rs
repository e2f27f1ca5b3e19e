//! TLS, if there is any, and client masking on dialed connections (RFC 6455 section 5.3), over a socket that does not
//! block.

use std::io::{self, ErrorKind, Read, Write};

use mles_common::websocket::MaskBuffer;
use rustls::ClientConnection;

use crate::outbound::FrameSink;
use crate::tls::{ServerTls, WITHOUT_DATA_MAX};
use crate::upgrade::TLS_BUFFER;

/// A socket that does not block: its errors are those of the system, such as [`ErrorKind::WouldBlock`]. It has to tell
/// the runtime when it can be used again.
pub trait Socket: Read + Write {
    /// Ends the writing side.
    ///
    /// # Errors
    /// The connection is broken.
    fn shut(&mut self) -> io::Result<()>;

    /// Acknowledges at once what was received, because the other end waits for it before it sends more.
    fn acknowledge(&self) {}

    /// Whether the system has reported an error, such as a reset. The end of the input is no error. If a socket cannot
    /// tell, a paused session notices the error at its next write.
    fn has_failed(&self) -> bool {
        false
    }

    /// While this is on, the socket fails if the other end stops acknowledging what is written.
    #[doc(hidden)]
    fn expect_acknowledgements(&self, _is_on: bool) {}
}

/// A connection to the other end.
#[derive(Debug)]
pub struct Transport<S> {
    pub(crate) tls: Tls,
    socket: S,
    masking: Option<Box<MaskBuffer>>,
    /// The TLS close alert was queued.
    is_closing: bool,
}

/// The TLS layer of a connection.
#[expect(
    clippy::large_enum_variant,
    reason = "nearly every connection has TLS, and a box would cost each one an allocation"
)]
#[derive(Debug)]
pub enum Tls {
    /// This end is the server.
    Accepted(ServerTls),
    /// This end is the client.
    Dialed(Box<ClientConnection>),
    /// The other end is on this machine.
    None,
}

impl Tls {
    /// Reads plaintext. [`ErrorKind::Interrupted`] after many bytes without data: call it again when others have had their
    /// turn.
    ///
    /// # Errors
    /// The connection is broken, or has nothing to read now.
    pub fn read(
        &mut self,
        socket: &mut (impl Read + Write),
        buffer: &mut [u8],
    ) -> io::Result<usize> {
        match self {
            Self::Accepted(tls) => tls.read(socket, buffer),
            Self::Dialed(tls) => {
                let mut received = 0;
                while received <= WITHOUT_DATA_MAX {
                    match tls.reader().read(buffer) {
                        Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                        read => return read,
                    }
                    received += tls.read_tls(socket)?;
                    let processed = tls.process_new_packets();
                    // An alert, or what TLS answers. A socket without room gets it later.
                    let _ = send(tls, socket);
                    processed.map_err(io::Error::other)?;
                }
                Err(ErrorKind::Interrupted.into())
            }
            Self::None => socket.read(buffer),
        }
    }

    /// Encrypts and sends a part of `bytes`. Returns how many were taken: flush them when the socket has room.
    ///
    /// # Errors
    /// The connection is broken, or takes nothing now.
    pub fn write(&mut self, socket: &mut impl Write, bytes: &[u8]) -> io::Result<usize> {
        loop {
            let taken = match self {
                Self::Accepted(tls) => return tls.write(socket, bytes),
                Self::Dialed(tls) => tls.writer().write(bytes)?,
                Self::None => return socket.write(bytes),
            };
            match (taken, self.flush(socket)) {
                (0, Ok(())) => {}
                (0, Err(error)) => return Err(error),
                (_, Err(error)) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                (taken, _) => return Ok(taken),
            }
        }
    }

    /// Sends what waits for the socket.
    ///
    /// # Errors
    /// The connection is broken, or does not take all of it now.
    pub fn flush(&mut self, socket: &mut impl Write) -> io::Result<()> {
        match self {
            Self::Accepted(tls) => tls.flush(socket)?,
            Self::Dialed(tls) => send(tls, socket)?,
            Self::None => {}
        }
        socket.flush()
    }
}

impl<S: Socket> Transport<S> {
    /// A connection that this server has accepted.
    pub fn accepted(tls: Tls, socket: S) -> Self {
        let (masking, is_closing) = (None, false);
        Self {
            tls,
            socket,
            masking,
            is_closing,
        }
    }

    /// A connection that this server has dialed. It masks its frames.
    pub fn dialed(mut tls: Tls, socket: S) -> Self {
        if let Tls::Dialed(tls) = &mut tls {
            tls.set_buffer_limit(Some(TLS_BUFFER));
        }
        Self {
            masking: Some(Box::new(MaskBuffer::new())),
            ..Self::accepted(tls, socket)
        }
    }

    /// Whether this end is the client.
    pub fn is_dialed(&self) -> bool {
        self.masking.is_some()
    }

    /// The socket below TLS.
    pub fn socket(&mut self) -> &mut S {
        &mut self.socket
    }

    /// Both layers.
    pub fn into_parts(self) -> (Tls, S) {
        (self.tls, self.socket)
    }

    /// Bytes that TLS of an accepted connection has read since the last call.
    pub(crate) fn take_new_bytes(&mut self) -> usize {
        let tls = self.accepted_tls();
        tls.map_or(0, |(tls, _)| tls.take_new_bytes())
    }

    /// The memory of bytes that TLS of an accepted connection has encrypted, and that wait for the socket.
    pub(crate) fn unsent(&mut self) -> usize {
        self.accepted_tls().map_or(0, |(tls, _)| tls.unsent())
    }

    /// TLS of an accepted connection, and its socket.
    pub(crate) fn accepted_tls(&mut self) -> Option<(&mut ServerTls, &mut S)> {
        match &mut self.tls {
            Tls::Accepted(tls) => Some((tls, &mut self.socket)),
            Tls::Dialed(_) | Tls::None => None,
        }
    }

    /// Closes TLS and ends the writing side. Call it again if the socket was full.
    pub(crate) fn shut(&mut self) -> io::Result<()> {
        self.flush()?;
        if !std::mem::replace(&mut self.is_closing, true) {
            match &mut self.tls {
                Tls::Accepted(tls) => tls.queue_close_alert(),
                Tls::Dialed(tls) => tls.send_close_notify(),
                Tls::None => {}
            }
        }
        self.tls.flush(&mut self.socket)?;
        self.socket.shut()
    }

    /// Encrypts all masked bytes.
    fn put_masked(&mut self) -> io::Result<()> {
        while let Some(masking) = &mut self.masking
            && !masking.masked().is_empty()
        {
            let count = self.tls.write(&mut self.socket, masking.masked())?;
            masking.advance(count);
        }
        Ok(())
    }
}

impl<S: Socket> Read for Transport<S> {
    /// See [`Tls::read`]. After the close alert of this end, input is not decrypted.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.is_closing {
            true => self.socket.read(buffer),
            false => self.tls.read(&mut self.socket, buffer),
        }
    }
}

impl<S: Socket> FrameSink for Transport<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.put_masked()?;
        let Some(masking) = &mut self.masking else {
            return self.tls.write(&mut self.socket, bytes);
        };
        let taken = masking.mask(bytes)?;
        match self.put_masked() {
            // The rest is sent first by the next write or flush.
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            Ok(()) | Err(_) => Ok(taken),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.put_masked()?;
        self.tls.flush(&mut self.socket)
    }
}

fn send(tls: &mut ClientConnection, socket: &mut impl Write) -> io::Result<()> {
    while tls.wants_write() {
        if tls.write_tls(socket)? == 0 {
            return Err(ErrorKind::WriteZero.into());
        }
    }
    Ok(())
}
