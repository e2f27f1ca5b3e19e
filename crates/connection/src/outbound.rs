//! The writing side of all sessions of a thread: executes the node's outputs and fills the sockets.
//!
//! Pure, except for the [`FrameSink`], which must not block.

use std::collections::BTreeSet;
use std::io;
use std::time::{Duration, Instant};

use mles_common::websocket::ControlPayload;
use mles_sansio::unstable::link_frame::LINK_HEADER_MAX;
use mles_sansio::{CloseReason, ConnId, Event, GroupId, Output};

use crate::groups::{BroadcastOutcome, Eviction, Flushed, Groups};

/// Limits for the sessions of one thread.
#[derive(Clone, Copy, Debug)]
pub struct SessionLimits {
    /// Bytes that a member may be behind.
    pub outbox: usize,
    /// Bytes of a message.
    pub max_message: usize,
    /// Bytes of all outboxes, and as many for all incomplete messages (M4.6, L3.10).
    pub budget: usize,
}

/// The outboxes of one thread.
#[derive(Debug)]
pub struct Outbound {
    groups: Groups,
    max_message: usize,
    /// Groups and sessions to deliver in this iteration.
    pending_groups: Vec<GroupId>,
    pending_sessions: Vec<ConnId>,
    /// The sessions that the current delivery writes to, the next one last.
    write_queue: Vec<ConnId>,
    delivered: Option<GroupId>,
    evictions: Vec<Eviction>,
    /// Closing sessions with their deadlines. A session may have two, and the earlier one ends it.
    lingering: BTreeSet<(Instant, ConnId)>,
    /// Time for a session to read its backlog during a shutdown.
    pub(crate) stop_timeout: Duration,
}

/// What the runtime has to do after an output.
#[derive(Debug, PartialEq, Eq)]
#[must_use]
pub enum FollowUp {
    /// Nothing.
    Nothing,
    /// Report this event in the next iteration.
    Report(Event),
    /// Deliver at once, see [`Outbound::next_step`].
    Deliver,
    /// Continue reading, with this limit for messages.
    Resume(ConnId, usize),
    /// Read only for the close frame.
    Closing(ConnId),
}

/// A step of a delivery.
#[derive(Debug, PartialEq, Eq)]
pub enum Step {
    /// Write to this session.
    Write(ConnId),
    /// Report this event in the next iteration.
    Report(Event),
    /// Drop this connection: its frame in progress is gone.
    Drop(ConnId),
}

/// The output of one session: TLS on a non-blocking socket.
pub trait FrameSink {
    /// Accepts a part of `bytes`, which are not empty.
    ///
    /// # Errors
    /// [`io::ErrorKind::WouldBlock`] if the socket is full. Any other error ends the connection.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize>;

    /// Passes all accepted bytes to the socket.
    ///
    /// # Errors
    /// As for [`write`](FrameSink::write).
    fn flush(&mut self) -> io::Result<()>;
}

/// The result of writing a session's outbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub enum Written {
    /// Everything is written.
    Everything,
    /// Everything is written, including the close frame.
    Closed,
    /// The socket is full.
    Blocked,
    /// The connection is broken.
    Broken,
}

impl Outbound {
    /// For one thread.
    pub fn new(limits: impl Into<SessionLimits>) -> Self {
        let limits = limits.into();
        Self {
            groups: Groups::new(limits.outbox, limits.budget as u64),
            max_message: limits.max_message,
            pending_groups: Vec::new(),
            pending_sessions: Vec::new(),
            write_queue: Vec::new(),
            delivered: None,
            evictions: Vec::new(),
            lingering: BTreeSet::new(),
            stop_timeout: SHUTDOWN_BACKLOG_LINGER,
        }
    }

    pub(crate) fn limit_memory(&mut self, bytes: usize) {
        self.groups.limit_memory(bytes);
    }

    /// Adds a session.
    pub fn open(&mut self, conn: ConnId) {
        self.groups.open(conn);
    }

    /// Removes a session and its outbox.
    pub fn remove(&mut self, conn: ConnId) {
        self.groups.remove(conn);
    }

    /// Queues a pong. Call it after the events that came before the ping (M2.4).
    pub fn pong(&mut self, conn: ConnId, payload: ControlPayload) {
        self.groups.pong(conn, payload);
        self.pending_sessions.push(conn);
    }

    /// Queues a ping that says that the client's message waits for memory (M4.6).
    pub(crate) fn ask_to_wait(&mut self, conn: ConnId) {
        self.groups.ask_to_wait(conn);
        self.pending_sessions.push(conn);
    }

    /// Whether a ping waits behind the frame in progress.
    pub(crate) fn is_ping_waiting(&mut self, conn: ConnId) -> bool {
        self.groups.is_ping_waiting(conn)
    }

    /// Executes an output that concerns sessions.
    pub fn execute_output(&mut self, output: Output) -> FollowUp {
        match output {
            Output::Send { conn, frames } => {
                if self.pending_sessions.last() != Some(&conn) {
                    self.pending_sessions.push(conn);
                }
                if self.groups.send(conn, &frames) {
                    return FollowUp::Report(Event::Overrun { conn });
                }
            }
            Output::Broadcast {
                group,
                except,
                frames,
            } => match self.groups.broadcast(group, except, &frames) {
                BroadcastOutcome::FirstPending => self.pending_groups.push(group),
                BroadcastOutcome::Pending => {}
                BroadcastOutcome::DeliverNow => {
                    self.pending_groups.push(group);
                    return FollowUp::Deliver;
                }
            },
            Output::Replay { conn, frames } => {
                self.pending_sessions.push(conn);
                if self.groups.replay(conn, frames) {
                    return FollowUp::Report(Event::Replayed { conn });
                }
            }
            Output::Join { conn, group } => self.groups.join(conn, group),
            Output::Leave { conn, .. } => self.groups.leave(conn),
            Output::Resume { conn, link } => {
                let least = if link { LINK_HEADER_MAX } else { 0 };
                return FollowUp::Resume(conn, self.max_message.max(least)); // F1.1
            }
            Output::Ping { conn } => {
                self.groups.ping(conn);
                self.pending_sessions.push(conn);
            }
            Output::Discard { conn } => {
                self.groups.discard(conn);
                self.pending_sessions.push(conn);
            }
            Output::Close { conn, why } => return self.close(conn, why.code(), why.reason()),
            Output::Store { .. } | Output::Dial { .. } | Output::Notice(_) | _ => {}
        }
        FollowUp::Nothing
    }

    pub(crate) fn close(&mut self, conn: ConnId, code: u16, text: &str) -> FollowUp {
        self.groups.close_with_reason(conn, code, text);
        self.pending_sessions.push(conn);
        let linger = match code == CloseReason::Restarting.code() {
            true => self.stop_timeout,
            false => LINGER,
        };
        self.lingering.insert((Instant::now() + linger, conn));
        FollowUp::Closing(conn)
    }

    /// Shortens the wait for a session whose socket has taken the close frame of a shutdown.
    pub(crate) fn linger_briefly(&mut self, conn: ConnId) {
        let end = Instant::now() + SHUTDOWN_LINGER;
        self.lingering.insert((end, conn));
    }

    /// The next step of the delivery of everything that is queued; `None` at its end. First come sessions with frames of
    /// their own, then groups, then what has to be dropped to stay within the budget (L3.10).
    pub fn next_step(&mut self) -> Option<Step> {
        loop {
            if let Some(conn) = self.write_queue.pop() {
                return Some(Step::Write(conn));
            }
            if let Some(group) = self.delivered.take() {
                self.groups.delivered(group);
            }
            if !self.pending_sessions.is_empty() {
                std::mem::swap(&mut self.write_queue, &mut self.pending_sessions);
            } else if let Some(group) = self.pending_groups.pop() {
                self.write_queue
                    .extend_from_slice(self.groups.members(group));
                self.delivered = Some(group);
            } else {
                break;
            }
            self.write_queue.reverse();
        }
        if self.evictions.is_empty() {
            self.evictions = self.groups.enforce_budget();
        }
        self.evictions.pop().map(|eviction| match eviction {
            Eviction::Overrun(conn) => Step::Report(Event::Overrun { conn }),
            Eviction::Dropped(conn) => {
                tracing::debug!("{conn}: dropped in the middle of a frame, to free memory");
                Step::Drop(conn)
            }
        })
    }

    /// Writes the outbox of a session until it is empty or the socket is full.
    pub fn write(
        &mut self,
        conn: ConnId,
        outlet: &mut impl FrameSink,
        mut report: impl FnMut(Event),
    ) -> Written {
        let result = loop {
            let bytes = self.groups.next(conn);
            if bytes.is_empty() {
                break outlet.flush();
            }
            match outlet.write(bytes) {
                Ok(taken) => {
                    if self.groups.advance(conn, taken) {
                        report(Event::Replayed { conn });
                    }
                }
                Err(error) => break Err(error),
            }
        };
        match result {
            Ok(()) => match self.groups.flushed(conn) {
                Flushed::UpToDate => Written::Everything,
                Flushed::Drained => {
                    report(Event::Drained { conn });
                    Written::Everything
                }
                Flushed::Closed => Written::Closed,
            },
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                self.blocked(conn, report);
                Written::Blocked
            }
            Err(_) => Written::Broken,
        }
    }

    /// The socket is still full, and there is more to deliver.
    pub fn blocked(&mut self, conn: ConnId, mut report: impl FnMut(Event)) {
        if self.groups.blocked(conn) {
            report(Event::Overrun { conn });
        }
    }

    /// The next closing session whose time is over (X1.7). It may be gone already.
    pub fn overdue(&mut self, now: Instant) -> Option<ConnId> {
        let (_, conn) = *self.lingering.first().filter(|(end, _)| *end <= now)?;
        self.lingering.pop_first();
        Some(conn)
    }

    /// When the next closing session is [overdue](Outbound::overdue).
    pub fn next_deadline(&self) -> Option<Instant> {
        self.lingering.first().map(|(end, _)| *end)
    }
}

/// Time for the other end to answer a close frame (X1.7).
const LINGER: Duration = Duration::from_secs(5);

/// Time for a session to read its backlog during a shutdown (X1.5), unless the runtime sets another time.
const SHUTDOWN_BACKLOG_LINGER: Duration = Duration::from_millis(3500);

/// Time to answer the close frame during a shutdown. It is short, because the port is closed until the next server starts, and a phone
/// that sleeps never answers.
const SHUTDOWN_LINGER: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use mles_sansio::{Frame, Frames};

    use super::*;

    const CONN: ConnId = ConnId(1);
    const GROUP: GroupId = GroupId(5);

    fn outbound(outbox: usize, max_message: usize) -> Outbound {
        let mut outbound = Outbound::new(SessionLimits {
            outbox,
            max_message,
            budget: 64 << 20,
        });
        outbound.open(CONN);
        let (conn, group) = (CONN, GROUP);
        assert_eq!(
            outbound.execute_output(Output::Join { conn, group }),
            FollowUp::Nothing
        );
        outbound
    }

    fn broadcast(outbound: &mut Outbound, length: usize) {
        let output = Output::Broadcast {
            group: GROUP,
            except: None,
            frames: Frames::One(Frame::binary(vec![7; length])),
        };
        let then = outbound.execute_output(output);
        assert!(matches!(then, FollowUp::Nothing | FollowUp::Deliver));
    }

    /// A socket with limited room, and the error after that.
    struct Sink {
        taken: Vec<u8>,
        room: usize,
        then: io::ErrorKind,
    }

    impl Sink {
        fn of(room: usize, then: io::ErrorKind) -> Self {
            let taken = Vec::new();
            Self { taken, room, then }
        }
    }

    impl FrameSink for Sink {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let count = bytes.len().min(self.room - self.taken.len());
            if count == 0 {
                return Err(self.then.into());
            }
            self.taken.extend_from_slice(&bytes[..count]);
            Ok(count)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn write(outbound: &mut Outbound, sink: &mut Sink) -> (Written, Vec<Event>) {
        let mut events = Vec::new();
        let written = outbound.write(CONN, sink, |event| events.push(event));
        (written, events)
    }

    /// L3.3: a member is overrun only if its socket is full. The frame in progress is completed.
    #[test]
    fn a_full_socket_overruns_the_outbox() {
        let full = io::ErrorKind::WouldBlock;
        let mut outbound = outbound(64 << 10, 64 << 10);
        broadcast(&mut outbound, 100);
        assert_eq!(outbound.next_step(), Some(Step::Write(CONN)));
        let mut sink = Sink::of(50, full);
        assert_eq!(write(&mut outbound, &mut sink), (Written::Blocked, vec![]));
        assert_eq!(outbound.next_step(), None);
        for _ in 0..3 {
            broadcast(&mut outbound, 30_000);
        }
        let mut events = Vec::new();
        outbound.blocked(CONN, |event| events.push(event));
        assert_eq!(events, [Event::Overrun { conn: CONN }]);
        let conn = CONN;
        assert_eq!(
            outbound.execute_output(Output::Discard { conn }),
            FollowUp::Nothing
        );
        assert_eq!(outbound.next_step(), Some(Step::Write(CONN)));
        let mut rest = Sink::of(1 << 20, full);
        let drained = vec![Event::Drained { conn }];
        assert_eq!(
            write(&mut outbound, &mut rest),
            (Written::Everything, drained)
        );
        // A header of 2 bytes and a payload of 100.
        assert_eq!(sink.taken.len() + rest.taken.len(), 102);
        let mut broken = Sink::of(0, io::ErrorKind::BrokenPipe);
        assert_eq!(
            outbound.execute_output(Output::Ping { conn }),
            FollowUp::Nothing
        );
        assert_eq!(write(&mut outbound, &mut broken).0, Written::Broken);
    }

    /// X1.7
    #[test]
    fn closing_sessions_time_out() {
        let mut outbound = outbound(1 << 20, 1 << 20);
        let (conn, why) = (CONN, CloseReason::Answer);
        let before = Instant::now();
        assert_eq!(
            outbound.execute_output(Output::Close { conn, why }),
            FollowUp::Closing(CONN)
        );
        let mut sink = Sink::of(1 << 10, io::ErrorKind::WouldBlock);
        assert_eq!(write(&mut outbound, &mut sink), (Written::Closed, vec![]));
        assert_eq!(sink.taken[0], 0x88);
        let end = outbound.next_deadline().unwrap();
        assert!(end >= before + LINGER);
        assert_eq!(outbound.overdue(before), None);
        assert_eq!(outbound.overdue(end), Some(CONN));
        assert_eq!(
            (outbound.overdue(end), outbound.next_deadline()),
            (None, None)
        );
    }

    /// H2.2, F1.1
    #[test]
    fn message_limit_after_the_header() {
        let mut outbound = outbound(1 << 20, 4 << 10);
        for (link, most) in [(false, 4096), (true, LINK_HEADER_MAX)] {
            let then = outbound.execute_output(Output::Resume { conn: CONN, link });
            assert_eq!(then, FollowUp::Resume(CONN, most));
        }
    }
}
