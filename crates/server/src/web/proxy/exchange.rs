//! One request to an upstream, and its response.

use std::io::{self, BufRead, ErrorKind, Read, Write};

use mles_connection::http::{Framing, Head};
use socket2::Socket;

use super::Proxy;
use super::headers::{self, ResponseHead};
use super::link::Link;
use crate::web::buffered::Buffered;
use crate::web::connection::probe;
use crate::web::message::{Body, Request, Response, Tunnel};
use crate::web::outgoing::Outgoing;

/// Why there is no response.
#[derive(Debug)]
pub(super) enum Failure {
    /// The client did not send its request body.
    Client(io::Error),
    /// No connection, or no usable response; the cause for the log.
    Upstream(String),
    /// As above, after a time limit.
    Timeout(&'static str),
    /// The upstream has closed the connection before it answered.
    Closed,
}

impl Failure {
    fn connecting(error: io::Error) -> Self {
        let tls = error.get_ref().and_then(|error| error.downcast_ref());
        let advice = match (error.kind(), tls) {
            _ if is_timeout(&error) => return Self::Timeout("no connection in time"),
            (ErrorKind::ConnectionRefused | ErrorKind::NotFound, _) => {
                ": start the server, or correct the address"
            }
            (_, Some(rustls::Error::InvalidCertificate(_))) => ": let this system trust its CA",
            _ => "",
        };
        Self::Upstream(format!("{error}{advice}"))
    }
}

/// The connection to the upstream failed.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        if is_timeout(&error) {
            Self::Timeout("no response in time")
        } else if CLOSED.contains(&error.kind()) {
            Self::Closed
        } else {
            Self::Upstream(error.to_string())
        }
    }
}

/// Errors of a connection that the other side has closed. The last one is that of TLS without a close_notify.
const CLOSED: &[ErrorKind] = &[
    ErrorKind::ConnectionReset,
    ErrorKind::BrokenPipe,
    ErrorKind::UnexpectedEof,
];

fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::TimedOut | ErrorKind::WouldBlock)
}

/// Sends a request and returns the response as soon as its head is complete.
pub(super) fn exchange(
    upstream: &Proxy,
    request: &mut Request<'_, '_>,
    path: &str,
) -> Result<Response, Failure> {
    let head = request.head;
    let has_body = head.has_body();
    let is_upgrade = head.is_upgrade() && head.lists("connection", "upgrade") && !has_body;
    let start = headers::request(request, &upstream.rule, path, is_upgrade);
    // RFC 9110 section 9.2.2. A body can't be read twice.
    let idempotent = ["GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE"];
    let is_repeatable = !has_body && idempotent.contains(&head.method());
    loop {
        let idle = upstream.pool.take(is_repeatable);
        let is_reused = idle.is_some();
        let link = match idle {
            Some(link) => link,
            None => Link::connect(upstream).map_err(Failure::connecting)?,
        };
        let mut exchange = Exchange {
            upstream,
            head,
            is_upgrade,
            link,
        };
        // An upstream that has closed the connection may have answered before.
        let sent = match exchange.send(&start, request.body) {
            Err(Failure::Closed) => false,
            sent => sent?,
        };
        match exchange.receive() {
            Err(Failure::Closed) if is_reused && is_repeatable => {}
            response => return exchange.respond(response?, sent),
        }
    }
}

/// A request on its connection.
struct Exchange<'e> {
    upstream: &'e Proxy,
    head: &'e Head<'e>,
    is_upgrade: bool,
    link: Buffered<Link>,
}

impl Exchange<'_> {
    /// Sends the request, which begins with `start`. Returns false if the upstream refuses it before it was complete.
    fn send(&mut self, start: &[u8], body: &mut dyn Read) -> Result<bool, Failure> {
        if self.head.has_body() {
            self.link.inner.socket.set_nonblocking(true)?;
            let sent = self.send_pieces(start, body);
            self.link.inner.socket.set_nonblocking(false)?;
            if !sent? {
                return Ok(false);
            }
        } else {
            self.link.inner.write_all(start)?;
        }
        self.link.inner.flush()?;
        Ok(true)
    }

    /// Without blocking, so that a response is seen while the upstream reads nothing.
    fn send_pieces(&mut self, start: &[u8], body: &mut dyn Read) -> Result<bool, Failure> {
        let is_chunked = self.head.values("transfer-encoding").next().is_some();
        let mut out = Outgoing::new(start.to_vec(), self.head.content_length(), is_chunked);
        let mut status = None;
        loop {
            let count = out.read(body).map_err(Failure::Client)?;
            let mut left = out.take();
            while !left.is_empty() {
                // An upstream that answers early may read on, or not. If it refuses the request, it does not.
                if status.is_none() {
                    status = self.early_status()?;
                }
                if status.is_some_and(|status| status >= 400) {
                    return Ok(false);
                }
                match self.link.inner.write(left) {
                    Ok(count) => left = &left[count..],
                    Err(error) if error.kind() == ErrorKind::WouldBlock => {
                        self.link.inner.wait_writable(status.is_none())?;
                    }
                    Err(error) => return Err(error.into()),
                }
            }
            if count == 0 {
                return Ok(true);
            }
        }
    }

    /// The status of the response, if its head has arrived.
    fn early_status(&mut self) -> Result<Option<u16>, Failure> {
        match self.link.read_more() {
            Err(error) if error.kind() == ErrorKind::TimedOut => return Ok(None),
            Ok(0) => return Err(Failure::Closed),
            read => drop(read?),
        }
        Ok(self.final_head()?.map(|head| head.response.status))
    }

    /// The head of the final response, if it has arrived. Interim responses are dropped.
    fn final_head(&mut self) -> Result<Option<ResponseHead>, Failure> {
        loop {
            let head = ResponseHead::parse(self.upstream, self.head, self.link.rest());
            match head.map_err(Failure::Upstream)? {
                Some(head) if matches!(head.response.status, 100 | 102..=199) => {
                    self.link.consume(head.size);
                }
                head => return Ok(head),
            }
        }
    }

    /// Receives the head of the final response.
    fn receive(&mut self) -> Result<ResponseHead, Failure> {
        loop {
            if let Some(head) = self.final_head()? {
                self.link.consume(head.size);
                return Ok(head);
            }
            match self.link.read_more()? {
                0 if self.link.rest().is_empty() => return Err(Failure::Closed),
                0 => return Err(Failure::Upstream("it broke off its response".to_owned())),
                _ => {}
            }
        }
    }

    /// Makes a response for the client. The request was sent whole if `sent`.
    fn respond(self, head: ResponseHead, sent: bool) -> Result<Response, Failure> {
        let mut response = head.response;
        if response.status == 101 {
            if !self.is_upgrade {
                let cause = "it switches protocols, which nobody asked for";
                return Err(Failure::Upstream(cause.to_owned()));
            }
            let lines = headers::UPGRADE.as_bytes();
            response.lines.extend_from_slice(lines);
            return Ok(response.body(Body::Tunnel(Tunnel(Box::new(self.link)))));
        }
        let mut body = UpstreamBody {
            upstream: self.upstream.clone(),
            link: Some(self.link),
            framing: head.framing,
            length: head.length,
            keep: sent && head.keeps_alive,
        };
        body.release();
        Ok(response.body(Body::Stream(Box::new(body))))
    }
}

/// The body of a response, which may arrive while it is read.
pub struct UpstreamBody {
    upstream: Proxy,
    /// `None` after the end of the body.
    link: Option<Buffered<Link>>,
    framing: Framing,
    /// The announced number of bytes. A response to HEAD has one without a body.
    pub(crate) length: Option<u64>,
    /// Whether the connection can be used again.
    keep: bool,
}

impl UpstreamBody {
    /// Whether a read returns at once.
    pub(crate) fn is_ready(&self) -> bool {
        let link = self.link.as_ref();
        link.is_none_or(|link| self.framing.is_ready(link.rest()))
    }

    /// Waits for the next part, however long, as in a stream of events.
    ///
    /// # Errors
    /// The client has closed its connection, or the upstream's is broken.
    pub(crate) fn wait(&mut self, client: &Socket) -> io::Result<()> {
        let patience = Some(self.upstream.patience);
        while let Some(link) = &mut self.link {
            match link.inner.wait_readable(client, patience) {
                Err(error) if error.kind() == ErrorKind::TimedOut => {
                    probe(client);
                    probe(&link.inner.socket);
                    link.inner.wait_readable(client, None)?;
                }
                waited => waited?,
            }
            // The end of a chunk may arrive long before the next one.
            let is_line = matches!(self.framing, Framing::ChunkStart | Framing::ChunkEnd);
            if !is_line || link.read_more()? == 0 || self.framing.is_ready(link.rest()) {
                break;
            }
        }
        Ok(())
    }

    /// Gives the connection back after the end of the body.
    fn release(&mut self) {
        if self.framing.is_complete()
            && let Some(link) = self.link.take()
            && self.keep
            && link.rest().is_empty()
        {
            self.upstream.pool.put(link);
        }
    }
}

impl Read for UpstreamBody {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(link) = &mut self.link else {
            return Ok(0);
        };
        let read = self.framing.read(link, buffer);
        match &read {
            Ok(_) => self.release(),
            Err(error) => self
                .upstream
                .log(&format!("it broke off its response ({error})")),
        }
        read
    }
}
