//! One end of a connection through the proxy.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::{Shutdown, TcpStream};

use rustix::event::{PollFd, PollFlags};

use crate::harmless::applied;

/// One end of a connection.
pub(super) struct Side {
    pub(super) tcp: TcpStream,
    pub(super) tls: Option<rustls::Connection>,
    out: VecDeque<u8>,
    pub(super) has_small_records: bool,
    sent: usize,
    /// No more is to be sent.
    pub(super) finishing: bool,
    finished: bool,
    /// Nothing more comes.
    pub(super) has_ended: bool,
    /// Nothing more goes.
    pub(super) is_over: bool,
}

impl Side {
    pub(super) fn new(tcp: TcpStream, tls: Option<rustls::Connection>) -> io::Result<Self> {
        tcp.set_nonblocking(true)?;
        tcp.set_nodelay(true)?;
        Ok(Self {
            tcp,
            tls,
            out: VecDeque::new(),
            has_small_records: false,
            sent: 0,
            finishing: false,
            finished: false,
            has_ended: false,
            is_over: false,
        })
    }

    pub(super) fn send(&mut self, bytes: &[u8]) {
        if !self.finishing {
            self.out.extend(bytes);
        }
    }

    pub(super) fn is_handshaking(&self) -> bool {
        !self.has_ended && self.tls.as_ref().is_some_and(|tls| tls.is_handshaking())
    }

    /// Whether more may be taken for it from the other end.
    pub(super) fn has_room(&self) -> bool {
        self.out.len() < 1 << 18
    }

    /// What to wait for. A side without interest would only tell of its end again and again.
    pub(super) fn interest(&self, reads: bool) -> Option<PollFd<'_>> {
        let mut flags = PollFlags::empty();
        flags.set(PollFlags::IN, reads && !self.has_ended);
        flags.set(PollFlags::OUT, self.wants_write());
        (!flags.is_empty()).then(|| PollFd::new(&self.tcp, flags))
    }

    /// All that has come, if it is wanted.
    pub(super) fn receive(&mut self, is_wanted: bool) -> Vec<u8> {
        let mut received = Vec::new();
        let mut buffer = vec![0; 1 << 16];
        while is_wanted && !self.has_ended && received.len() < 1 << 18 {
            let read = match &mut self.tls {
                None => self.tcp.read(&mut buffer),
                Some(tls) => match tls.reader().read(&mut buffer) {
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {
                        match tls.read_tls(&mut self.tcp) {
                            Ok(_) if tls.process_new_packets().is_ok() => continue,
                            Ok(_) => Err(io::Error::other("TLS")),
                            Err(error) => Err(error),
                        }
                    }
                    read => read,
                },
            };
            match read {
                Ok(0) => self.has_ended = true,
                Ok(count) => received.extend(&buffer[..count]),
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(_) => self.has_ended = true,
            }
        }
        received
    }

    /// Sends what can be sent.
    pub(super) fn flush(&mut self) {
        while !self.is_over {
            let result = match &mut self.tls {
                Some(tls) if tls.wants_write() => tls.write_tls(&mut self.tcp).map(|_| 0),
                Some(tls) if !self.out.is_empty() => {
                    let (front, _) = self.out.as_slices();
                    let mut most = 1 << 14;
                    if self.has_small_records && self.sent < IN_RECORDS {
                        applied("records");
                        most = 1 + self.sent % 29;
                    }
                    tls.writer().write(&front[..front.len().min(most)])
                }
                None if !self.out.is_empty() => self.tcp.write(self.out.as_slices().0),
                Some(tls) if self.finishing && !self.finished && !tls.is_handshaking() => {
                    tls.send_close_notify();
                    self.finished = true;
                    continue;
                }
                _ if self.finishing => {
                    let _ = self.tcp.shutdown(Shutdown::Write);
                    self.is_over = true;
                    return;
                }
                _ => return,
            };
            match result {
                Ok(count) => {
                    self.out.drain(..count);
                    self.sent += count;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(_) => self.is_over = true,
            }
        }
    }

    pub(super) fn wants_write(&self) -> bool {
        let tls = self.tls.as_ref().is_some_and(|tls| tls.wants_write());
        !self.is_over && (tls || !self.out.is_empty() || self.finishing)
    }
}

/// How much comes in records of a few bytes.
const IN_RECORDS: usize = 1 << 10;
