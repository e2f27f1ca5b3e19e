//! A session: a connection whose WebSocket is open. It reads its events, writes its outbox, and closes the connection.

use std::io::{ErrorKind, Read};

use mles_sansio::{ConnId, Event, Source};

use crate::batch::{EVENT_COST, SHARE};
use crate::inbound::{Inbound, Phase, ReadSummary};
use crate::outbound::{FrameSink, Outbound, Written};
use crate::reader::{NextRequest, Reader};
use crate::tls_batch::TlsBatch;
use crate::transport::{Socket, Transport};

#[derive(Debug)]
pub(crate) struct Session<S> {
    pub(crate) conn: ConnId,
    /// The address of the client; `None` if this server dialed.
    pub(crate) client: Option<Source>,
    /// It is being closed because the server shuts down.
    pub(crate) is_shutting_down: bool,
    /// This server is a client of the other end.
    pub(crate) is_bridge: bool,
    /// The other end is a peer or a bridged server, or has dialed like a peer.
    pub(crate) may_be_server: bool,
    pub(crate) transport: Transport<S>,
    pub(crate) inbound: Inbound,
    /// If the client reads over plain HTTP.
    reader: Option<Box<Reader>>,
    /// It will run in the next iteration.
    pub(crate) is_queued: bool,
    /// The socket was full.
    is_blocked: bool,
    /// Memory of encrypted bytes that wait for the socket, as it was counted last.
    unsent: usize,
    close_sent: bool,
    /// The TLS close alert is sent, and the writing side has ended.
    shut_sent: bool,
}

/// The result of a read.
#[derive(Debug, Default)]
pub(crate) struct ReadOutcome {
    /// Bytes, and the cost of their events.
    pub(crate) cost: usize,
    pub(crate) seen: ReadSummary,
    /// The share is used up.
    pub(crate) has_more: bool,
    pub(crate) is_lost: bool,
}

impl<S: Socket> Session<S> {
    /// `rest`: bytes received after the upgrade.
    pub(crate) fn new(
        conn: ConnId,
        source: Source,
        transport: Transport<S>,
        rest: Vec<u8>,
        reader: Option<Box<Reader>>,
    ) -> Self {
        let is_dialed = transport.is_dialed();
        let mut inbound = Inbound::new(conn, is_dialed, rest);
        inbound.is_ignored = reader.as_ref().is_some_and(|it| !it.is_websocket());
        Self {
            conn,
            client: (!is_dialed).then_some(source),
            is_shutting_down: false,
            is_bridge: false,
            may_be_server: false,
            inbound,
            reader,
            transport,
            is_queued: false,
            is_blocked: false,
            unsent: 0,
            close_sent: false,
            shut_sent: false,
        }
    }

    /// Processes what has arrived, up to the share of the session or `limit` bytes.
    pub(crate) fn read(
        &mut self,
        buffer: &mut [u8],
        limit: usize,
        events: &mut Vec<Event>,
    ) -> ReadOutcome {
        let before = events.len();
        let mut outcome = ReadOutcome::default();
        // What arrives during such a response is the next request.
        let is_kept_alive = self
            .reader
            .as_ref()
            .is_some_and(|it| it.next_request.is_some());
        if is_kept_alive && self.inbound.phase() != Phase::Closing {
            return outcome;
        }

        let seen = &mut outcome.seen;
        let mut bytes = 0;
        loop {
            // A client that has ended its writing side must still get the close alert.
            self.shut();
            let room = self.inbound.room(buffer.len());
            if self.inbound.read_rest(seen, |event| events.push(event)) {
                continue;
            }
            if room == 0 {
                // No read will report the error of a throttled session.
                outcome.is_lost =
                    self.inbound.is_throttled() && self.transport.socket().has_failed();
                break;
            }
            let count = events.len() - before;
            // Small frames cost more time than their bytes say.
            let share = match count > 0 && bytes / count >= LARGE {
                true => SHARE,
                false => SHARE / 4,
            };
            if bytes + count * EVENT_COST >= share.min(limit) {
                outcome.has_more = true;
                break;
            }
            let room = room.min(limit - bytes);
            match self.transport.read(&mut buffer[..room]) {
                Ok(count @ 1..) => {
                    bytes += count.max(self.transport.take_new_bytes());
                    let read = &mut buffer[..count];
                    self.inbound.read(read, seen, |event| events.push(event));
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == ErrorKind::Interrupted => {
                    bytes += self.transport.take_new_bytes();
                    outcome.has_more = true;
                    break;
                }
                // A client that has ended its half may still read. Its close frame waits for the socket.
                Ok(0) | Err(_) if self.is_blocked && self.inbound.phase() == Phase::Closing => {
                    break;
                }
                // The same for one that asks for the history. That response ends by itself.
                Ok(0) | Err(_)
                    if self.reader.as_ref().is_some_and(|it| !it.follows)
                        && self.inbound.phase() != Phase::Closing =>
                {
                    break;
                }
                Ok(0) | Err(_) => {
                    outcome.is_lost = true;
                    break;
                }
            }
        }
        outcome.cost = bytes + (events.len() - before) * EVENT_COST;
        outcome
    }

    /// Writes the outbox until it is empty or the socket is full. Returns whether the connection works.
    pub(crate) fn write(
        &mut self,
        outbound: &mut Outbound,
        tls_batch: &mut TlsBatch,
        mut report: impl FnMut(Event),
    ) -> bool {
        if self.inbound.phase() == Phase::Ended {
            return true;
        }
        if self.is_blocked {
            // It continues when the socket has room.
            outbound.blocked(self.conn, report);
            return true;
        }
        let mut sink = tls_batch.sink(&mut self.transport);
        let written = match &mut self.reader {
            None => outbound.write(self.conn, &mut sink, report),
            Some(reader) => {
                let written = outbound.write(self.conn, &mut reader.sink(&mut sink), &mut report);
                let answer = reader.take_answer(self.conn, written == Written::Everything);
                answer.into_iter().for_each(report);
                written
            }
        };
        self.is_blocked = written == Written::Blocked;
        self.count_unsent(tls_batch);
        if written == Written::Closed {
            if !std::mem::replace(&mut self.close_sent, true) && self.is_shutting_down {
                outbound.linger_briefly(self.conn);
            }
            self.shut();
        }
        written != Written::Broken
    }

    /// Whether the socket was full, and has taken what TLS had left.
    pub(crate) fn has_room_again(&mut self, tls_batch: &mut TlsBatch) -> bool {
        let was_blocked = self.is_blocked;
        self.is_blocked = was_blocked
            && matches!(self.transport.flush(), Err(error) if error.kind() == ErrorKind::WouldBlock);
        if was_blocked {
            self.count_unsent(tls_batch);
        }
        was_blocked && !self.is_blocked
    }

    fn count_unsent(&mut self, tls_batch: &mut TlsBatch) {
        let before = std::mem::replace(&mut self.unsent, self.transport.unsent());
        tls_batch.waiting = tls_batch.waiting + self.unsent - before;
    }

    /// Its unsent bytes are gone.
    pub(crate) fn forget_unsent(&self, tls_batch: &mut TlsBatch) {
        tls_batch.waiting -= self.unsent;
    }

    /// Closes TLS after the close handshake.
    fn shut(&mut self) {
        if !self.close_sent || self.shut_sent || self.is_blocked || !self.inbound.is_over() {
            return;
        }
        match self.transport.shut() {
            Err(error) if error.kind() == ErrorKind::WouldBlock => self.is_blocked = true,
            // A failure also ends the connection.
            Ok(()) | Err(_) => self.shut_sent = true,
        }
    }

    /// See [`Reader::is_reusable`].
    pub(crate) fn is_reusable(&self) -> bool {
        !self.close_sent && self.reader.as_ref().is_some_and(|it| it.is_reusable())
    }

    /// The connection and its new owner, if it is reusable.
    pub(crate) fn into_reusable(self) -> Option<(Transport<S>, NextRequest)> {
        let is_reusable = self.is_reusable();
        let next_request = self.reader?.next_request.filter(|_| is_reusable)?;
        Some((self.transport, next_request))
    }

    /// Whether the connection is lost or may be closed.
    pub(crate) fn is_over(&self) -> bool {
        // To close a socket with unread bytes might destroy the close frame (X1.16).
        let has_read_all = self.shut_sent && !self.is_queued;
        self.inbound.phase() == Phase::Ended || has_read_all && self.inbound.may_be_dropped()
    }
}

/// Bytes of a message from which on reading it costs no more than its bytes.
const LARGE: usize = 4096;
