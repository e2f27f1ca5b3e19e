//! Sessions: accepted connections, from the header to their end (spec/client.md, section "Session
//! states").

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::api::{CloseReason, Config, Ending, LagCause, Output, Role};
use crate::channel::accept::NewMessage;
use crate::context::{ConnEvent, Context, Deadline};
use crate::types::{ConnId, Frame, GroupId, Instant, Name, Nonces, Source, Violation};

mod duplicate;
pub(crate) mod ext;
mod invariants;
mod join;
mod keep_alive;
mod lag;
mod replay;

#[derive(Clone, Debug, Default)]
pub(crate) struct Sessions {
    conns: BTreeMap<ConnId, Conn>,
    /// Channels whose members no longer wait for history, but have no replay yet.
    released_channels: BTreeSet<GroupId>,
    /// Frames in the replays that the current event started.
    frames_replayed: usize,
    /// Connections whose replay the current event started.
    replays_begun: Vec<ConnId>,
    pub(crate) ext: ext::State,
}

/// What a session asks of the node.
#[derive(Debug, PartialEq)]
pub(crate) enum Effect {
    /// A client may join. The node answers with [`Sessions::join`].
    Join(Joiner),
    /// A member sent a message.
    Message {
        conn: ConnId,
        group: GroupId,
        message: NewMessage,
    },
    /// A member left this channel.
    Left(GroupId),
    /// The first frame is the handshake of a peer. The connection is not a session any more.
    Handshake {
        conn: ConnId,
        upgrade: PeerUpgrade,
        frame: Frame,
    },
    Ext(ext::Released),
}

/// A client with a valid header.
#[derive(Clone, Debug, PartialEq, Hash)]
pub(crate) struct Joiner {
    pub(crate) conn: ConnId,
    pub(crate) uid: Name,
    pub(crate) channel: Name,
    ext: ext::JoinerState,
}

/// Nonces and address of a connection whose request was that of a peer (O1.1).
type PeerUpgrade = Option<(Nonces, Source)>;

impl Sessions {
    pub(crate) fn new(config: &Config) -> Self {
        Self {
            ext: ext::ext_state(config),
            ..Self::default()
        }
    }

    pub(crate) fn handle_opened(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        source: Source,
        role: Role,
    ) {
        let deadline = cx.now.mono + cx.config.header_timeout;
        cx.out.timers.arm(deadline, Deadline::Header(conn)); // H3.1
        let state = Conn::AwaitHeader {
            deadline,
            source,
            role,
        };
        self.conns.insert(conn, state);
    }

    /// Handles an event of a connection. If the connection is unknown, the event came too late.
    pub(crate) fn handle(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        input: ConnEvent,
    ) -> Option<Effect> {
        let Some(state) = self.conns.get_mut(&conn) else {
            cx.out.stats.stale += 1;
            return None;
        };
        match (input, state) {
            (
                ConnEvent::Frame(frame),
                &mut Conn::AwaitHeader {
                    deadline,
                    source,
                    role,
                },
            ) => {
                self.remove(cx, conn); // The header decides what the connection becomes.
                return self.handle_header(cx, conn, (source, role), deadline, frame);
            }
            (ConnEvent::Frame(_), Conn::AwaitIncumbent(_) | Conn::Ext(_)) => {
                let rule = "after its first message a connection is not read until Resume";
                cx.out.report_breach(rule);
            }
            (ConnEvent::Frame(frame), Conn::Joined(session)) if session.ext_rejects(&frame) => {
                return self.ext_reject_frame(cx, conn, &frame);
            }
            // Every frame of a member is a message.
            (ConnEvent::Frame(frame), Conn::Joined(session)) => {
                session.record_activity(cx.now.mono);
                cx.out.stats.messages += 1;
                cx.out.stats.message_bytes += frame.payload.len() as u64;

                let group = session.group;
                let ext = self.ext.ext_count_message(cx, conn, session, &frame);
                let message = NewMessage {
                    uid: session.uid.clone(),
                    frame,
                    ext,
                };

                if session.newcomer.is_some() {
                    self.incumbent_heard(cx, conn, false);
                }
                return Some(Effect::Message {
                    conn,
                    group,
                    message,
                });
            }
            (sign @ (ConnEvent::Heard | ConnEvent::Pong), Conn::Joined(session)) => {
                session.record_activity(cx.now.mono); // K1.3
                if session.newcomer.is_some() {
                    self.incumbent_heard(cx, conn, matches!(sign, ConnEvent::Pong)); // J1.3
                }
            }
            (ConnEvent::Replayed, Conn::Joined(session))
                if matches!(session.delivery, DeliveryState::Ext(_)) =>
            {
                self.ext_continue_catch_up(cx, conn);
            }
            (ConnEvent::Replayed, Conn::Joined(session)) => session.end_replay(cx, conn),
            (ConnEvent::Overrun, _) => self.mark_lagging(cx, conn, LagCause::Outbox), // L2.4
            (ConnEvent::Drained, Conn::Joined(session)) if session.is_lagging() => {
                return self.close(cx, conn, CloseReason::Violation(Violation::Lagging)); // L2.5
            }
            (ConnEvent::Heard | ConnEvent::Pong | ConnEvent::Replayed | ConnEvent::Drained, _) => {}
            (ConnEvent::Faulted(fault), Conn::Joined(_)) => {
                return self.close_for_violation(cx, conn, fault.in_message());
            }
            (ConnEvent::Faulted(fault), _) => {
                return self.close_for_violation(cx, conn, fault.in_header());
            }
            (ConnEvent::Closed(Ending::CloseFrame(_)), _) => {
                return self.close(cx, conn, CloseReason::Answer); // L1.1, X1.4
            }
            (ConnEvent::Closed(Ending::Lost), _) => {
                return self.remove(cx, conn); // L1.1, X1.15
            }
        }
        None
    }

    pub(crate) fn close_for_violation(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        violation: Violation,
    ) -> Option<Effect> {
        cx.out.report_violation(conn, violation);
        self.close(cx, conn, CloseReason::Violation(violation))
    }

    /// Closes a connection with a close frame. What is queued is sent first only when the server
    /// restarts (X1.5).
    pub(crate) fn close(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        why: CloseReason,
    ) -> Option<Effect> {
        if self.session(conn).is_some() && why != CloseReason::Restarting {
            cx.out.emit(Output::Discard { conn });
        }
        cx.out.close(conn, why);
        self.remove(cx, conn)
    }

    /// No valid header has arrived in time (H3.1).
    pub(crate) fn header_timed_out(&mut self, cx: &mut Context, conn: ConnId) -> Option<Effect> {
        match self.conns.get(&conn) {
            Some(Conn::Ext(_)) => self.ext_decision_timed_out(cx, conn),
            Some(_) | None => self.close_for_violation(cx, conn, Violation::HeaderTimeout),
        }
    }

    pub(crate) fn owns(&self, conn: ConnId) -> bool {
        self.conns.contains_key(&conn)
    }

    pub(crate) fn connections(&self) -> impl ExactSizeIterator<Item = ConnId> {
        self.conns.keys().copied()
    }

    fn remove(&mut self, cx: &mut Context, conn: ConnId) -> Option<Effect> {
        match self.conns.remove(&conn)? {
            Conn::AwaitHeader { deadline, .. } => {
                cx.out.timers.disarm(deadline, Deadline::Header(conn))
            }
            Conn::Ext(ext) => ext.ext_cancel(cx, conn),
            Conn::AwaitIncumbent(waiting) => {
                cx.out
                    .timers
                    .disarm(waiting.deadline, Deadline::Probe(conn));
                for incumbent in waiting.incumbents {
                    self.session_mut(incumbent)?.newcomer = None;
                }
            }
            Conn::Joined(session) => return self.leave(cx, conn, session),
        }
        None
    }

    fn session(&self, conn: ConnId) -> Option<&Session> {
        let Some(Conn::Joined(session)) = self.conns.get(&conn) else {
            return None;
        };
        Some(session)
    }

    fn session_mut(&mut self, conn: ConnId) -> Option<&mut Session> {
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return None;
        };
        Some(session)
    }
}

#[derive(Clone, Debug)]
enum Conn {
    /// The header has not arrived. It is due at the deadline (H3.1).
    AwaitHeader {
        deadline: Instant,
        source: Source,
        role: Role,
    },
    /// The header is valid. The newcomer waits until an incumbent of its uid answers, or all of
    /// them have ended (J1.2).
    AwaitIncumbent(Box<AwaitIncumbent>),
    /// A member of a channel.
    Joined(Session),
    /// The header waits for a decision of an extension.
    Ext(ext::Wait),
}

#[derive(Clone, Debug)]
struct AwaitIncumbent {
    joiner: Joiner,
    /// Never empty.
    incumbents: Vec<ConnId>,
    deadline: Instant,
    /// The incumbents from which anything arrived since they were pinged.
    heard: BTreeSet<ConnId>,
}

#[derive(Clone, Debug)]
pub(crate) struct Session {
    group: GroupId,
    uid: Name,
    /// When anything last arrived (K1.1).
    last_heard: Instant,
    /// Keep-alive pings sent since then.
    unanswered_pings: u8,
    keep_alive_at: Instant,
    delivery: DeliveryState,
    /// The newcomer that claims this uid and waits until this session answers or ends (J1.2).
    newcomer: Option<ConnId>,

    ext: ext::SessionState,
}

/// What a session currently receives.
#[derive(Clone, Debug)]
enum DeliveryState {
    /// Nothing yet: it waits for the upstream's history (W1.1).
    AwaitHistory(Box<HistoryWait>),
    /// Older messages from an extension, before its replay.
    Ext(ext::CatchingUp),
    /// Its replay, until the deadline (L3.7). `id` is that of the replay in the history.
    Replaying { id: u64, deadline: Instant },
    /// Live messages.
    Live,
    /// Nothing more. It is closed when its socket is writable again (L2.5).
    Lagging,
}

#[derive(Clone, Debug)]
struct HistoryWait {
    deadline: Instant,
    /// The session's own messages have higher sequence numbers.
    seq_at_join: u64,
    ext: ext::Extensions,
}

impl Session {
    fn is_lagging(&self) -> bool {
        matches!(self.delivery, DeliveryState::Lagging)
    }

    fn record_activity(&mut self, now: Instant) {
        self.last_heard = now;
        self.unanswered_pings = 0;
    }
}

#[cfg(test)]
mod tests;
