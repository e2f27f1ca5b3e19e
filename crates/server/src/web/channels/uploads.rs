//! Reads the bodies of requests within the limits for messages (spec: Q3.1).

use std::io::{self, ErrorKind, Read};
use std::net::TcpStream;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use mles_common::io::thread::lock;
use mles_connection::admission::Accepted;
use mles_connection::http::Refusal;
use mles_connection::incoming::turns::{ASK_INTERVAL, Arrival, SMALL_MESSAGE};
use mles_connection::incoming::{Evicted, IncomingBudget, Reservation};
use rustix::event::{PollFd, PollFlags};

use super::patience::Patience;
use super::raw_json::JSON_MAX;
use crate::base::inbox::Inbox;
use crate::base::refusals::Cause;
use crate::web::connection::wait;
use crate::web::message::{Response, from_bytes};

/// The limits on the bodies that are arriving.
pub(super) struct Uploads {
    max_message: u64,
    budget: IncomingBudget,
    parser: Mutex<()>,
    submitter: Mutex<()>,
}

impl Uploads {
    pub(super) fn new(max_message: usize, budget: IncomingBudget) -> Self {
        Self {
            max_message: max_message as u64,
            budget,
            parser: Mutex::default(),
            submitter: Mutex::default(),
        }
    }

    /// Waits until no other large body is being parsed, and counts a decoded copy of this body against the budget.
    /// A complete upload is never evicted, so without turns, all of them could exceed the budget at once.
    pub(super) fn turn_to_parse(
        &self,
        reservation: &Reservation,
        length: usize,
    ) -> Option<MutexGuard<'_, ()>> {
        let turn = (length as u64 > SMALL).then(|| lock(&self.parser))?;
        count(reservation, length + length.min(JSON_MAX));
        Some(turn)
    }

    /// Huge bodies that end together would overflow the archive's backlog, so they take turns.
    pub(super) fn turn_to_submit(&self, length: u64) -> Option<MutexGuard<'_, ()>> {
        (length > HUGE).then(|| lock(&self.submitter))
    }

    pub(super) fn check_length(&self, length: u64) -> Result<(), Response> {
        let most = self.max_message;
        if length <= most {
            return Ok(());
        }
        let sentence = format!("Send a smaller message: this server takes at most {most} bytes.");
        Err(Response::text(413, &sentence))
    }

    /// Reads a body to its end, and waits whenever the budget has no room. Memory grows with what arrives, not with the
    /// announced `length`. The body counts against the budget until the caller drops the reservation.
    pub(super) fn read(
        &self,
        body: &mut dyn Read,
        length: Option<u64>,
        client: &Accepted,
        inbox: &Inbox,
    ) -> Result<(Vec<u8>, Reservation), Response> {
        let mut reservation = self.budget.for_upload(client.stream.clone());
        let read = self.read_within(&mut reservation, body, length, &client.stream, inbox);
        count(&reservation, read.as_ref().map_or(0, Vec::len));
        // An eviction looks like the end of the stream to the reader, so it is the real cause of any error.
        reservation.complete().map_err(evicted)?;
        Ok((read?, reservation))
    }

    fn read_within(
        &self,
        reservation: &mut Reservation,
        body: &mut dyn Read,
        length: Option<u64>,
        socket: &TcpStream,
        inbox: &Inbox,
    ) -> Result<Vec<u8>, Response> {
        let mut bytes = Vec::new();
        reservation.check().map_err(|_| incomplete())?;
        let mut has_ended = read_piece(body, &mut bytes, SMALL + 1)?;
        self.check_length(bytes.len() as u64)?;
        if has_ended {
            return Ok(bytes);
        }
        let patience = Patience::new(socket, POLL_INTERVAL);
        let timeout = patience
            .as_ref()
            .and_then(|patience| patience.before)
            .unwrap_or_default();
        while !has_ended {
            let arrival = Arrival {
                received: bytes.len(),
                length: length.map(|length| length as usize),
                most: self.max_message as usize,
                is_paused: false,
                is_relayed: false,
            };
            wait_for_room(reservation, arrival, socket, inbox)?;
            let mut body = Evictable {
                body,
                reservation,
                timeout,
            };
            has_ended = read_piece(&mut body, &mut bytes, SMALL)?;
            self.check_length(bytes.len() as u64)?;
        }
        Ok(bytes)
    }
}

/// Waits until more of a body may be read, and reports the stalled sessions that this evicts.
fn wait_for_room(
    reservation: &mut Reservation,
    arrival: Arrival,
    socket: &TcpStream,
    inbox: &Inbox,
) -> Result<(), Response> {
    loop {
        for eviction in reservation.ask(arrival) {
            inbox.send(eviction);
        }
        if reservation.spare().is_some() {
            return Ok(());
        }
        // Without flags, only a connection that has failed or is shut down counts as ready.
        let is_lost = wait(
            &mut [PollFd::new(socket, PollFlags::empty())],
            Some(ASK_INTERVAL),
        )
        .is_ok();
        if is_lost || reservation.check().is_err() {
            return Err(incomplete());
        }
    }
}

/// A body that ends when it is evicted. Its socket stays open, because many clients read the refusal only after they
/// have sent everything.
struct Evictable<'a> {
    /// Times out after [`POLL_INTERVAL`].
    body: &'a mut dyn Read,
    reservation: &'a Reservation,
    timeout: Duration,
}

impl Read for Evictable<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let start = Instant::now();
        while self.reservation.check().is_ok() {
            match self.body.read(buffer) {
                Err(error)
                    if error.kind() == ErrorKind::TimedOut && start.elapsed() < self.timeout => {}
                read => return read,
            }
        }
        Err(ErrorKind::UnexpectedEof.into())
    }
}

/// Sets the size of a complete upload in the budget.
pub(super) fn count(reservation: &Reservation, bytes: usize) {
    if bytes as u64 > SMALL {
        reservation.hold(bytes);
    }
}

fn incomplete() -> Response {
    Response::text(
        400,
        "The request body is incomplete, or not valid HTTP/1.1.",
    )
}

fn evicted(why: Evicted) -> Response {
    if why == Evicted::ShuttingDown {
        return from_bytes(Refusal::ShuttingDown.into());
    }
    Cause::StalledUpload.count();
    let sentence =
        "This upload stalled while others were waiting for memory: try again in ten seconds.";
    Response::text(503, sentence).with("Retry-After", "10")
}

/// Appends up to `most` bytes. Returns whether the body has ended before that.
fn read_piece(body: &mut dyn Read, bytes: &mut Vec<u8>, most: u64) -> Result<bool, Response> {
    match body.take(most).read_to_end(bytes) {
        Ok(count) => Ok((count as u64) < most),
        Err(error) if error.kind() == ErrorKind::TimedOut => Err(Response::text(
            408,
            "The request body did not arrive in time.",
        )),
        Err(_) => Err(incomplete()),
    }
}

/// Bytes of a body that need no place in the budget: `--max-pending-connections` bounds the number of connections.
const SMALL: u64 = SMALL_MESSAGE as u64;

/// The archive's backlog has room for four bodies of this size.
const HUGE: u64 = 16 << 20;

/// A silent upload keeps its memory for this long after its eviction.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
