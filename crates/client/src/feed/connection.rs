//! The thread of a feed: it connects, reads, and connects again.

use std::io::ErrorKind;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_common::dial::{DialError, DialFailure, wait};
use mles_common::io::random;
use mles_common::websocket::Incoming;
use mles_sansio::access::Denial;
use rustix::event::{PollFd, PollFlags};

use super::Update;
use super::progress::{NoFeeds, Progress};
use super::queue::Queue;
use crate::query::{Dial, Dialed};
use crate::socket::{Socket, Target};
use crate::{Cause, Error, Event, Frame, Outage};

const DIAL_TIMEOUT: Duration = Duration::from_secs(15);

/// After this long a silence the feed pings, and after as long again it gives the connection up.
const SILENCE: Duration = Duration::from_secs(15);

/// The delay before a retry doubles from the first to the second value.
const DELAYS: [Duration; 2] = [Duration::from_millis(500), Duration::from_secs(30)];

/// A connection that lasts this long resets the delay.
const LASTING: Duration = Duration::from_secs(10);

/// Limit on the delay that a server may ask for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(300);

const NO_FEEDS: &str = "the server has not opened a feed: it is probably too old for feeds, so ask its operator to upgrade";

/// Why a connection has ended.
enum Stop {
    /// The reason, and the delay that the server has asked for.
    Retry(Cause, Option<Duration>),
    End(Error),
}

pub(super) struct Reconnecting {
    target: Target,
    progress: Progress,
    /// Until a dial has asked for the name of the key.
    query: Option<Frame>,
    queue: Arc<Queue>,
    woken: UnixStream,
    retries_first: bool,
    was_connected: bool,
}

/// Wakes the user even after a panic.
impl Drop for Reconnecting {
    fn drop(&mut self) {
        self.queue.end(if std::thread::panicking() {
            Error::System(Cause::Panicked.to_string())
        } else {
            Error::Ended
        });
    }
}

impl Reconnecting {
    pub(super) fn new(
        target: Target,
        progress: Progress,
        query: Option<Frame>,
        queue: Arc<Queue>,
        woken: UnixStream,
        retries_first: bool,
    ) -> Self {
        Self {
            target,
            progress,
            query,
            queue,
            woken,
            retries_first,
            was_connected: false,
        }
    }

    pub(super) fn run(mut self) {
        let mut longest = DELAYS[0];
        while !self.queue.is_abandoned() {
            let began = Instant::now();
            let stop = match self.dial() {
                Ok(socket) => self.read(socket),
                Err(failure) => self.failed(failure),
            };
            let (cause, asked) = match stop {
                Stop::Retry(cause, asked) => (cause, asked),
                Stop::End(error) => return self.queue.end(error),
            };
            if self.progress.is_confirmed() && began.elapsed() >= LASTING {
                longest = DELAYS[0];
            }
            // Clients that have lost the same server must not return together.
            let share = random::nonce().map_or(500, |it| 500 + (it % 500) as u32);
            let delay = longest * share / 1000 + asked.unwrap_or_default().min(RETRY_AFTER_MAX);
            longest = DELAYS[1].min(2 * longest);
            let why = Outage {
                cause,
                retry_in: delay,
            };
            self.queue
                .push(Update::Status(Event::Waiting { why }), self.progress.cursor);
            let _ = wait(
                &mut [PollFd::new(&self.woken, PollFlags::IN)],
                Some(Instant::now() + delay),
            );
        }
    }

    /// After a first success, causes such as a captive portal or an expired certificate may be temporary.
    fn failed(&self, DialFailure { error, retry_after }: DialFailure) -> Stop {
        match self.was_connected || self.retries_first && !error.permanent {
            true if error.is_untrusted => Stop::Retry(Cause::Untrusted(error.text), retry_after),
            true => Stop::Retry(Cause::Unreachable(error.text), retry_after),
            false => Stop::End(Error::Unreachable(error.text)),
        }
    }

    fn dial(&mut self) -> Result<Box<Socket>, DialFailure> {
        let (deadline, mut header) = (Instant::now() + DIAL_TIMEOUT, self.progress.begin());
        let dial = Dial {
            target: &self.target,
            deadline,
            is_cancelled: &|| self.queue.is_abandoned(),
        };
        let Dialed {
            mut socket,
            bound_name,
        } = dial.run(self.query.as_ref())?;
        self.query = None;
        if let Some(name) = bound_name {
            self.progress.name = name;
            header = self.progress.begin();
        }
        while socket.upgrade(&self.target)?.is_none() {
            if deadline <= Instant::now() || self.queue.is_abandoned() {
                let error = ErrorKind::TimedOut.into();
                return Err(DialError::from_tcp(&self.target.address, &error).into());
            }
            self.exchange(&mut socket, deadline);
        }
        socket.send(&header);
        Ok(socket)
    }

    /// Writes what is queued, and waits for bytes. Returns whether any have arrived.
    fn exchange(&self, socket: &mut Socket, until: Instant) -> bool {
        socket.write();
        let mut sources = [
            PollFd::new(&self.woken, PollFlags::IN),
            PollFd::new(&socket.stream, socket.interest(true)),
        ];
        // It fails only without memory. Then it is repeated.
        let _ = wait(&mut sources, Some(until));
        let is_readable = !sources[1].revents().difference(PollFlags::OUT).is_empty();
        if is_readable {
            socket.read();
        }
        is_readable
    }

    fn read(&mut self, mut socket: Box<Socket>) -> Stop {
        let (mut deadline, mut has_pinged) = (Instant::now() + SILENCE, false);
        while !self.queue.is_abandoned() {
            match socket.next() {
                Ok(Some(Incoming::Message(frame))) => match self.progress.receive(&frame) {
                    Ok(updates) => {
                        self.was_connected = true;
                        let is_whole = frame.payload.len() <= self.target.max_frame();
                        updates
                            .into_iter()
                            .filter(|update| is_whole || !matches!(update, Update::Message { .. }))
                            .for_each(|it| self.queue.push(it, self.progress.cursor));
                        // The user may have kept this thread waiting.
                        deadline = Instant::now() + SILENCE;
                    }
                    Err(NoFeeds) => return Stop::End(Error::Unreachable(NO_FEEDS.to_owned())),
                },
                Ok(Some(Incoming::Ping(payload))) => socket.pong(payload),
                Ok(Some(Incoming::Pong)) => {}
                Ok(Some(Incoming::Close { code })) => {
                    let stop = self.closed(code.unwrap_or(1005), socket.reader.close_reason());
                    socket.answer(1000);
                    return stop;
                }
                Err(_) => return Stop::Retry(Cause::Lost, None),
                Ok(None) if self.exchange(&mut socket, deadline) => {
                    (deadline, has_pinged) = (Instant::now() + SILENCE, false);
                }
                Ok(None) if Instant::now() < deadline => {}
                Ok(None) if has_pinged => return Stop::Retry(Cause::NoAnswer, None),
                Ok(None) => {
                    socket.ping();
                    (deadline, has_pinged) = (Instant::now() + SILENCE, true);
                }
            }
        }
        socket.answer(1000);
        Stop::End(Error::Ended)
    }

    fn closed(&self, code: u16, reason: &str) -> Stop {
        let known = Denial::is_known_reason(reason).then_some(reason);
        let text = match (code, known) {
            (4001, Some(reason)) => format!("{reason} (4001)"),
            (4001, None) => {
                "the key is missing or wrong, or the server is too old for feeds (4001)".to_owned()
            }
            (1002 | 4000, _) => {
                format!("the server has rejected the list or the name of the feed ({code})")
            }
            (_, Some(reason)) => return Stop::Retry(Cause::Denied(reason.to_owned()), None),
            (_, None) => return Stop::Retry(Cause::Closed(code), None),
        };
        Stop::End(Error::Refused { code, text })
    }
}
