//! Detects dead connections, and confirms messages by pongs if the server has no entries.
//!
//! A server that marks the end of a replay answers a ping after it has accepted all earlier
//! messages (M2.4). Some other servers distribute pings to the channel, so they get none.

use core::time::Duration;

use super::session::Stage;
use super::{Client, ClientOutput, Goodbye, State};
use crate::types::{ConnId, Instant, Now};

/// Signs of life from the server.
#[derive(Clone, Debug)]
pub(super) struct Liveness {
    /// Whether the client pings the server.
    pub(super) sends_pings: bool,
    /// When anything was last received, or the connection opened.
    pub(super) last_received: Instant,
    /// When the runtime last reported that it does not read.
    pub(super) reading_paused_at: Option<Instant>,
    last_written: Instant,
    last_server_ping: Instant,
    /// Time between the server's last two pings.
    server_ping_interval: Option<Duration>,
    ping: Ping,
}

/// The client's current ping. There is one at a time.
#[derive(Clone, Copy, Debug)]
enum Ping {
    None,
    /// The runtime has not sent it yet.
    Wanted,
    /// It was sent after all messages before number `messages`. `since` is when they were written.
    Sent {
        messages: u64,
        since: Option<Instant>,
    },
}

impl Liveness {
    pub(super) fn new(now: Instant, pings: bool) -> Self {
        Self {
            sends_pings: pings,
            last_received: now,
            reading_paused_at: None,
            last_written: now,
            last_server_ping: now,
            server_ping_interval: None,
            ping: Ping::None,
        }
    }

    pub(super) fn written(&mut self, now: Instant) {
        self.last_written = now;
        if let Ping::Sent { since, .. } = &mut self.ping {
            since.get_or_insert(now);
        }
    }

    /// Whether the server gets pings, and none is under way.
    fn may_ping(&self) -> bool {
        self.sends_pings && matches!(self.ping, Ping::None)
    }

    /// When to send a ping, or to close the connection. `unproved` is when the oldest message
    /// without a pong was written.
    pub(super) fn next_timeout(&self, unproved: Option<Instant>) -> Option<Instant> {
        match self.ping {
            Ping::Sent { since, .. } => {
                since.map(|since| since.max(self.last_received) + PONG_TIMEOUT)
            }
            Ping::Wanted => None,
            Ping::None if self.sends_pings => {
                let silence = self.last_received + SILENCE;
                Some(unproved.map_or(silence, |at| silence.min(at + PROOF_DELAY)))
            }
            // The server pings only when the client is silent (K1.1), so writing extends the
            // deadline.
            Ping::None => {
                let interval = self.server_ping_interval?;
                Some(self.last_received.max(self.last_written) + interval * PINGS_MISSED)
            }
        }
    }
}

impl Client {
    pub(super) fn handle_heard(&mut self, now: Instant) {
        if let State::Open(session) = &mut self.state {
            session.liveness.last_received = now;
        }
        self.postpone_confirmation(now);
    }

    pub(super) fn handle_reading_paused(&mut self, now: Instant) {
        if let State::Open(session) = &mut self.state {
            session.liveness.last_received = now;
            session.liveness.reading_paused_at = Some(now);
        }
    }

    pub(super) fn handle_server_ping(&mut self, now: Instant) {
        if let State::Open(session) = &mut self.state {
            let liveness = &mut session.liveness;
            let interval = now.since(liveness.last_server_ping).max(PING_INTERVAL_MIN);
            liveness.last_received = now;
            liveness.server_ping_interval = Some(interval);
            liveness.last_server_ping = now;
        }
    }

    /// Reports a ping of the server or a part of a message. The longest time between two of these
    /// is taken for the ping interval.
    pub(crate) fn seems_pinged(&mut self, now: Now) {
        if let State::Open(session) = &mut self.state {
            let liveness = &mut session.liveness;
            let interval = now.mono.since(liveness.last_server_ping).max(PING_INTERVAL);
            liveness.last_received = now.mono;
            liveness.last_server_ping = now.mono;
            liveness.server_ping_interval = liveness.server_ping_interval.max(Some(interval));
        }
    }

    /// Returns the connection if a ping is due, and counts the ping as sent.
    pub(super) fn start_ping(&mut self, now: Instant) -> Option<ConnId> {
        let State::Open(session) = &mut self.state else {
            return None;
        };
        // Nothing may follow a close frame (RFC 6455, section 5.5.1).
        if !matches!(session.liveness.ping, Ping::Wanted) || session.close_deadline.is_some() {
            return None;
        }
        // A ping that overtakes queued frames would confirm them too early.
        if session.writing && self.is_bridge {
            return None;
        }
        session.liveness.ping = Ping::Sent {
            messages: session.next_to_write,
            since: (!session.writing).then_some(now),
        };
        Some(session.conn)
    }

    /// Reports that the server answers pings itself.
    pub(crate) fn server_pongs(&mut self) {
        if let State::Open(session) = &mut self.state {
            session.liveness.sends_pings = true;
        }
    }

    pub(super) fn handle_pong(&mut self, now: Instant, conn: ConnId) {
        if let Some(session) = self.state.session(conn)
            && let Ping::Sent { messages, .. } = session.liveness.ping
        {
            session.liveness.last_received = now;
            session.liveness.ping = Ping::None;
            // With entries, a pong is only a sign of life. These messages need no further ping.
            session.written.retain(|(end, _)| *end > messages);
            let is_proof = session.stage == Stage::Bare; // E4.6
            let proved = if is_proof {
                messages
            } else {
                self.queue.first()
            };
            self.confirm_proved(now, proved);
            self.update_output(now);
        }
    }

    /// Requests a ping or closes the connection, if that is due.
    pub(super) fn check_liveness(&mut self, now: Instant) {
        let State::Open(session) = &mut self.state else {
            return;
        };
        let due = session.liveness_timeout();
        if due.is_none_or(|due| due > now) {
            return;
        }
        if session.liveness.may_ping() && session.close_deadline.is_none() {
            session.liveness.ping = Ping::Wanted;
            return;
        }
        let conn = session.conn;
        self.emit(ClientOutput::Drop { conn });
        self.handle_closed(now, Goodbye::Lost);
    }

    /// Requests a ping early if the queue fills up, because its pong will make room.
    pub(super) fn ping_if_queue_fills(&mut self) {
        let crowded = self.sender_waits
            || self.queue.len() > self.config.queue_messages / 4
            || self.queue.bytes() > self.config.queue_bytes / 4;
        if let State::Open(session) = &mut self.state
            && crowded
            && session.liveness.may_ping()
            && !session.written.is_empty()
        {
            session.liveness.ping = Ping::Wanted;
        }
    }
}

/// How long a message waits for the ping that confirms it. This groups messages of a conversation.
const PROOF_DELAY: Duration = Duration::from_secs(1);

/// Silence after which the server is pinged. By itself it pings earlier (K1.1).
const SILENCE: Duration = Duration::from_secs(30);

/// Silence after a ping that ends the connection.
const PONG_TIMEOUT: Duration = Duration::from_secs(30);

/// Number of missing server pings after which a server that gets no pings counts as dead.
const PINGS_MISSED: u32 = 4;

/// The ping interval of the specification (K1.1).
const PING_INTERVAL: Duration = Duration::from_secs(24);

/// Lower limit on a measured interval.
const PING_INTERVAL_MIN: Duration = Duration::from_secs(15);
