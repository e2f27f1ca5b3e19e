//! The requests of a connection, one after the other (RFC 9112).

use std::io::{self, BufRead, ErrorKind, Write};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use mles_connection::admission::Admission;
use mles_connection::http::{self, Availability, Framing, Head, Refusal};
use mles_connection::reader::Reader;
use mles_connection::upgrade::HEAD_TIMEOUT;

use crate::web::body::RequestBody;
use crate::web::buffered::Buffered;
use crate::web::connection::{Connection, Input};
use crate::web::message::{Body, Request, Response};
use crate::web::outgoing::PIECE;
use crate::web::tunnel;
use crate::web::write::{Generated, write};

/// How to answer requests.
pub(crate) struct Service<'a> {
    /// Counts responses, and says whether the server is stopping.
    pub(crate) admission: &'a Admission,
    /// The address of the client.
    pub(crate) client: IpAddr,
    /// Calls [`routes::respond`](super::routes::respond), except on port 80.
    pub(crate) respond: &'a dyn Fn(&mut Request<'_, '_>) -> Reply,
    /// Called when the activity may have changed.
    pub(crate) report: &'a dyn Fn(Activity),
    /// Whether upgrades to Mles are returned to the caller.
    pub(crate) has_mles: bool,
    pub(crate) timeouts: Timeouts,
}

/// What a request gets.
pub(crate) enum Reply {
    Response(Response),
    /// The connection is closed after it.
    Last(Response),
    /// The second field replaces the empty body of the response.
    Generated(Response, Generated),
    /// A session writes the response.
    Session(Box<Reader>),
}

/// Why the request loop has ended.
#[derive(Debug)]
pub(crate) enum End {
    /// Close the connection, and read what the client still sends for a short time.
    Close,
    /// The same, but a refused message is still arriving.
    CloseDuringUpload,
    /// The client wants to upgrade to Mles. These are the bytes from the start of that request on.
    Upgrade(Vec<u8>),
    /// The client reads a channel.
    Session {
        reader: Box<Reader>,
        /// If a further request may follow: the bytes of it that have arrived.
        next_request: Option<Vec<u8>>,
    },
}

/// What a connection does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    /// It waits for the next request, or sends a short response.
    Idle,
    /// It has a request whose response will end.
    Request,
    /// It has a response that may never end.
    Stream,
}

impl Activity {
    /// While this body is sent.
    fn sending(body: &Body) -> Self {
        match body {
            Body::Bytes(bytes) if bytes.len() <= PIECE => Self::Idle,
            Body::Bytes(_) | Body::File { .. } => Self::Request,
            Body::Stream(body) if body.length.is_some() => Self::Request,
            Body::Stream(_) | Body::Tunnel(_) => Self::Stream,
        }
    }
}

/// How long the request loop waits for a client.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timeouts {
    /// Until the next request.
    pub(crate) idle: Duration,
    /// For the rest of a request head.
    pub(crate) head: Duration,
    /// Without progress in a body or a response.
    pub(crate) stall: Duration,
}

impl Timeouts {
    /// The first and the last are equal, so that the socket's timeout is not set again for each request.
    pub(crate) const STANDARD: Self = Self {
        idle: Duration::from_secs(60),
        head: HEAD_TIMEOUT,
        stall: Duration::from_secs(60),
    };
}

impl Service<'_> {
    /// Answers the requests of a connection. `received` are the bytes that were read before. The socket has timeouts
    /// afterwards.
    ///
    /// A response may last as long as the client wants it, such as a stream of events or a WebSocket of an upstream. To end
    /// it, shut the socket down.
    ///
    /// # Errors
    /// The connection is broken, the client was silent for too long, or a response could not be completed. Close the
    /// connection without a close_notify of TLS, so that the client does not take the response for whole.
    pub(crate) fn serve(
        &self,
        connection: &mut Connection<'_>,
        received: Vec<u8>,
    ) -> io::Result<End> {
        if received.is_empty() {
            (self.report)(Activity::Idle);
        }
        let mut input = Buffered::new(connection, received);
        let mut deadline = None;
        let refusal = loop {
            let received = input.rest().to_vec();
            match http::parse_head(&received) {
                Ok(Some((head, used))) => {
                    (self.report)(Activity::Request);
                    if let Some(refusal) = self.admission.health.refusal(&head) {
                        break refusal;
                    }
                    if self.has_mles && head.is_upgrade_to_mles() {
                        return Ok(End::Upgrade(received));
                    }
                    input.consume(used);
                    if let Some(end) = self.exchange(&head, &mut input)? {
                        return Ok(end);
                    }
                    (self.report)(Activity::Idle);
                    deadline = None;
                }
                Ok(None) => match self.receive(&mut input, &mut deadline) {
                    Ok(1..) => {}
                    Err(error) if error.kind() != ErrorKind::TimedOut => return Err(error),
                    // The client has closed the connection between two requests, or was silent.
                    Ok(0) | Err(_) if received.is_empty() => return Ok(End::Close),
                    Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
                    Err(_) => break Refusal::HeadTimeout,
                },
                Err(refusal) => break refusal,
            }
        };
        self.admission.answered(refusal.status());
        input.inner.write_all(&http::dated(refusal.response()))?;
        input.inner.flush()?;
        Ok(End::Close)
    }

    /// Receives more of a request head, which must be complete at `deadline`. Returns the number of bytes.
    fn receive(
        &self,
        input: &mut Input<'_, '_>,
        deadline: &mut Option<Instant>,
    ) -> io::Result<usize> {
        let mut timeout = self.timeouts.idle;
        if !input.rest().is_empty() {
            let deadline = deadline.get_or_insert_with(|| Instant::now() + self.timeouts.head);
            timeout = deadline.saturating_duration_since(Instant::now());
            if timeout.is_zero() {
                return Err(ErrorKind::TimedOut.into());
            }
        }
        input.inner.set_timeout(timeout)?;
        input.read_more()
    }

    fn may_keep_alive(&self, head: &Head<'_>) -> bool {
        let is_stopping = self.admission.availability() == Availability::ShuttingDown
            || self.admission.is_draining();
        !is_stopping && head.keeps_alive()
    }

    /// Answers one request. Returns nothing if another may follow.
    fn exchange(&self, head: &Head<'_>, input: &mut Input<'_, '_>) -> io::Result<Option<End>> {
        input.inner.set_timeout(self.timeouts.stall)?;
        let Some(framing) = Framing::of(head) else {
            let mut response =
                Response::text(501, "Send the body with Content-Length, or chunked.");
            self.admission.answered(response.status);
            write(&mut response, None, head, false, input.inner)?;
            return Ok(Some(End::Close));
        };
        let encrypted = input.inner.is_encrypted();
        let expects = head.is_http11() && head.lists("expect", "100-continue");
        let mut body = RequestBody {
            input,
            framing,
            expects: expects && !framing.is_complete(),
        };
        let reply = (self.respond)(&mut Request {
            head,
            client: self.client,
            encrypted,
            body: &mut body,
        });
        let (mut response, generated, is_last) = match reply {
            Reply::Response(response) => (response, None, false),
            Reply::Generated(response, body) => (response, Some(body), false),
            Reply::Last(response) => (response, None, true),
            Reply::Session(mut reader) => {
                self.admission.answered(200);
                // Idle pollers must leave places for new connections.
                let has_room = self.admission.pending() <= self.admission.limits.max_pending / 2;
                let keep = has_room
                    && reader.has_last_chunk()
                    && body.finish()
                    && self.may_keep_alive(head);
                if !keep {
                    reader.announce_close();
                }
                let next_request = keep.then(|| input.rest().to_vec());
                return Ok(Some(End::Session {
                    reader,
                    next_request,
                }));
            }
        };
        self.admission.answered(response.status);
        let is_complete = body.finish();
        let keep = is_complete && !is_last && self.may_keep_alive(head);
        (self.report)(match generated {
            Some(_) => Activity::Request,
            None => Activity::sending(&response.body),
        });
        let keep = write(&mut response, generated, head, keep, input.inner)?;
        if let Body::Tunnel(tunnel) = &mut response.body {
            tunnel::run(input, &mut tunnel.0)?;
            return Ok(Some(End::Close));
        }
        if is_last && !is_complete {
            return Ok(Some(End::CloseDuringUpload));
        }
        Ok((!keep).then_some(End::Close))
    }
}

#[cfg(test)]
mod tests;
