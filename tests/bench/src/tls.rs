//! TLS over a non-blocking socket, with rustls's unbuffered connections: plaintext is decrypted in a buffer that all
//! sockets share, and encrypted into another.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;

use rustls::client::{ClientConnectionData, UnbufferedClientConnection};
use rustls::server::{ServerConnectionData, UnbufferedServerConnection};
use rustls::unbuffered::{ConnectionState, EncodeError, UnbufferedStatus};

/// Size of the longest TLS record, and of its plaintext.
const RECORD: usize = 16 * 1024;
/// The most that encryption adds to a record.
const OVERHEAD: usize = 64;

/// What the unbuffered connections of clients and servers have in common.
pub(crate) trait Endpoint {
    type Data;
    fn process<'c, 'i>(&'c mut self, input: &'i mut [u8]) -> UnbufferedStatus<'c, 'i, Self::Data>;
}

impl Endpoint for UnbufferedClientConnection {
    type Data = ClientConnectionData;
    fn process<'c, 'i>(&'c mut self, input: &'i mut [u8]) -> UnbufferedStatus<'c, 'i, Self::Data> {
        self.process_tls_records(input)
    }
}

impl Endpoint for UnbufferedServerConnection {
    type Data = ServerConnectionData;
    fn process<'c, 'i>(&'c mut self, input: &'i mut [u8]) -> UnbufferedStatus<'c, 'i, Self::Data> {
        self.process_tls_records(input)
    }
}

/// Buffers that all sockets of a thread share.
pub(crate) struct Scratch {
    received: Vec<u8>,
    encrypted: Vec<u8>,
}

impl Default for Scratch {
    fn default() -> Self {
        Self {
            received: vec![0; 512 * 1024],
            encrypted: vec![],
        }
    }
}

/// A socket with TLS.
pub(crate) struct TlsSocket<E> {
    pub(crate) socket: TcpStream,
    tls: Box<E>,
    /// An incomplete record that was received.
    partial: Vec<u8>,
    /// Encrypted bytes that the socket has not taken yet.
    unsent: Vec<u8>,
    /// True when the handshake has ended.
    pub(crate) established: bool,
}

impl<E: Endpoint> TlsSocket<E> {
    pub(crate) fn new(socket: TcpStream, tls: E) -> io::Result<Self> {
        socket.set_nonblocking(true)?;
        socket.set_nodelay(true)?;
        Ok(Self {
            socket,
            tls: Box::new(tls),
            partial: vec![],
            unsent: vec![],
            established: false,
        })
    }

    /// Sends the first message of a client's handshake.
    pub(crate) fn start(&mut self) -> io::Result<()> {
        self.decrypt(&mut [], &mut |_| ())?;
        self.flush()
    }

    /// Reads until the socket is empty, and passes on the plaintext record by record.
    pub(crate) fn receive(
        &mut self,
        scratch: &mut Scratch,
        mut plaintext: impl FnMut(&[u8]),
    ) -> io::Result<()> {
        let buffer = &mut scratch.received;
        loop {
            let start = self.partial.len();
            buffer[..start].copy_from_slice(&self.partial);
            let end = match self.socket.read(&mut buffer[start..]) {
                Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                Ok(length) => start + length,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(error) => return Err(error),
            };
            let used = self.decrypt(&mut buffer[..end], &mut plaintext)?;
            self.partial.clear();
            self.partial.extend_from_slice(&buffer[used..end]);
            self.flush()?;
            // A short read means that the socket is empty.
            if end < buffer.len() {
                return Ok(());
            }
        }
    }

    /// Processes the complete records of `input`. Returns their length.
    fn decrypt(
        &mut self,
        input: &mut [u8],
        plaintext: &mut impl FnMut(&[u8]),
    ) -> io::Result<usize> {
        let mut used = 0;
        loop {
            let status = self.tls.process(&mut input[used..]);
            let (mut discard, mut done) = (status.discard, false);
            match status.state.map_err(io::Error::other)? {
                ConnectionState::ReadTraffic(mut traffic) => {
                    while let Some(record) = traffic.next_record() {
                        let record = record.map_err(io::Error::other)?;
                        discard += record.discard;
                        plaintext(record.payload);
                    }
                }
                ConnectionState::EncodeTlsData(mut message) => {
                    let start = self.unsent.len();
                    let needed = match message.encode(&mut []) {
                        Err(EncodeError::InsufficientSize(error)) => error.required_size,
                        _ => 0,
                    };
                    self.unsent.resize(start + needed, 0);
                    message
                        .encode(&mut self.unsent[start..])
                        .map_err(io::Error::other)?;
                }
                ConnectionState::TransmitTlsData(message) => message.done(),
                ConnectionState::BlockedHandshake => done = true,
                ConnectionState::WriteTraffic(_) => {
                    self.established = true;
                    done = true;
                }
                // The peer has closed the connection, or sends early data, which nobody offers.
                ConnectionState::PeerClosed
                | ConnectionState::Closed
                | ConnectionState::ReadEarlyData(_)
                | _ => return Err(ErrorKind::UnexpectedEof.into()),
            }
            used += discard;
            if done {
                return Ok(used);
            }
        }
    }

    /// Encrypts `plaintext` and sends it with one write, as far as the socket takes it.
    pub(crate) fn send(&mut self, plaintext: &[u8], scratch: &mut Scratch) -> io::Result<()> {
        let buffer = &mut scratch.encrypted;
        let needed = plaintext.len() + OVERHEAD * (plaintext.len() / RECORD + 1);
        if buffer.len() < needed {
            buffer.resize(needed, 0);
        }
        let ConnectionState::WriteTraffic(mut traffic) =
            self.tls.process(&mut []).state.map_err(io::Error::other)?
        else {
            return Err(io::Error::other("sending before the end of the handshake"));
        };
        let length = traffic
            .encrypt(plaintext, buffer)
            .map_err(io::Error::other)?;
        let mut sent = 0;
        if self.unsent.is_empty() {
            sent = write(&mut self.socket, &buffer[..length])?;
        }
        self.unsent.extend_from_slice(&buffer[sent..length]);
        Ok(())
    }

    /// Sends what the socket did not take before.
    pub(crate) fn flush(&mut self) -> io::Result<()> {
        if self.unsent.is_empty() {
            return Ok(());
        }
        let sent = write(&mut self.socket, &self.unsent)?;
        self.unsent.drain(..sent);
        if self.unsent.is_empty() {
            self.unsent = vec![];
        }
        Ok(())
    }
}

/// Writes until the socket is full. Returns how much it took.
fn write(socket: &mut TcpStream, bytes: &[u8]) -> io::Result<usize> {
    let mut sent = 0;
    while sent < bytes.len() {
        match socket.write(&bytes[sent..]) {
            Ok(length) => sent += length,
            Err(error) if error.kind() == ErrorKind::WouldBlock => break,
            Err(error) => return Err(error),
        }
    }
    Ok(sent)
}
