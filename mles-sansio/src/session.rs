//! Sessions: accepted connections, from the header to their end (spec/client.md, section "Session
//! states").

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::api::{
    CloseReason, ConnId, Ending, Frame, GroupId, Instant, LagCause, Name, Nonces, Output, Role,
    Source, Violation,
};
use crate::channel::ENTRY_COST;
use crate::channel::accept::NewMessage;
use crate::context::{ConnEvent, Context, Deadline};
use crate::wire::header::Extensions;

mod duplicate;
mod ext;
mod invariants;
mod join;
mod keep_alive;
mod lag;
mod replay;

use ext::access::{Access, AwaitCheck, Permit};
use ext::catch_up::{CatchUp, CatchUps};
use ext::device::Device;
use ext::direct::DirectMessages;
use ext::feed::{Feed, Feeds};
pub(crate) use ext::feed::{report_deletion_to_feeds, report_gap_to_feeds, send_to_feeds};
use ext::host::AwaitHost;
use ext::moderation::Usage;
use ext::pacing::{Held, Pacing};
use ext::private_channels::PrivateChannels;
use ext::receipts::{EndedSenders, Numbering};
use ext::slowdown::Slowdown;
pub(crate) use ext::watch::Overtaken;

#[derive(Clone, Debug, Default)]
pub(crate) struct Sessions {
    conns: BTreeMap<ConnId, Conn>,
    /// Channels whose members no longer wait for history, but have no replay yet.
    released_channels: BTreeSet<GroupId>,
    /// Frames in the replays that the current event started.
    frames_replayed: usize,
    /// Connections whose replay the current event started.
    replays_begun: Vec<ConnId>,
    /// Sessions that the current event ended.
    ended: Vec<ConnId>,

    // Extensions
    ended_senders: EndedSenders,
    /// Sessions whose message of the current event needs a storage report.
    unreported: Vec<ConnId>,
    access: Access,
    catch_ups: CatchUps,
    /// The channels in which a stub waits for the archive.
    lines: BTreeMap<GroupId, ext::live_stubs::Line>,
    slowdown: Slowdown,
    held: Held,
    feeds: Feeds,
    direct: DirectMessages,
    pub(crate) private_channels: PrivateChannels,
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
    /// A feed has ended, and no longer holds these channels.
    Released(Vec<GroupId>),
    /// The first frame is the handshake of a peer. The connection is not a session any more.
    Handshake {
        conn: ConnId,
        upgrade: PeerUpgrade,
        frame: Frame,
    },
}

/// A client with a valid header.
#[derive(Clone, Debug, PartialEq, Hash)]
pub(crate) struct Joiner {
    pub(crate) conn: ConnId,
    pub(crate) uid: Name,
    pub(crate) channel: Name,
    source: Source,
    extensions: Extensions,
    /// If the node has rules, or the runtime admits clients.
    permit: Option<Box<Permit>>,
}

/// Nonces and address of a connection whose request was that of a peer (O1.1).
type PeerUpgrade = Option<(Nonces, Source)>;

impl Sessions {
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
            (
                ConnEvent::Frame(_),
                Conn::AwaitHost(_) | Conn::AwaitCheck(_) | Conn::AwaitIncumbent(_),
            ) => {
                let rule = "after its first message a connection is not read until Resume";
                cx.out.report_breach(rule);
            }
            (ConnEvent::Frame(_), Conn::Joined(session)) if session.is_watcher => {
                return self.close_for_violation(cx, conn, Violation::Protocol); // Q4.1
            }
            (ConnEvent::Frame(frame), Conn::Joined(session)) if session.is_rewinding => {
                self.discard_until_token(cx, conn, &frame); // E5.2
            }
            (ConnEvent::Frame(frame), Conn::Joined(session)) => {
                let who = match session.use_write_permission() {
                    Ok(who) => who,
                    Err((denial, who)) => return self.deny(cx, conn, denial, Some(who)), // A5.1
                };
                session.record_activity(cx.now.mono);
                cx.out.stats.messages += 1;
                cx.out.stats.message_bytes += frame.payload.len() as u64;
                let group = session.group;
                let uid = session.uid.clone();
                let sent = session.next_sent(cx, &self.ended_senders);
                session.count_usage(cx, conn, &mut self.held, frame.payload.len());
                if session.newcomer.is_some() {
                    self.incumbent_heard(cx, conn, false);
                }
                let cost = (frame.payload.len() + uid.len()) as u64 + ENTRY_COST;
                self.slowdown.count(cx, conn, group, cost);
                let message = NewMessage {
                    uid,
                    frame,
                    sent,
                    who,
                };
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
            (ConnEvent::Replayed, Conn::Joined(session)) if session.catch_up().is_some() => {
                self.continue_catch_up(cx, conn);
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
            Conn::AwaitHost(waiting) => cx
                .out
                .timers
                .disarm(waiting.deadline, Deadline::Header(conn)),
            Conn::AwaitCheck(_) => {}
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
    /// The header waits for the runtime's decision.
    AwaitHost(Box<AwaitHost>),
    /// The header waits for its turn to be checked against the rules (A4.5).
    AwaitCheck(Box<AwaitCheck>),
    /// The header is valid. The newcomer waits until an incumbent of its uid answers, or all of
    /// them have ended (J1.2).
    AwaitIncumbent(Box<AwaitIncumbent>),
    /// A member of a channel.
    Joined(Session),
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

    // Extensions
    is_watcher: bool,
    /// Whether it is a watcher that gets no messages (Y2.1).
    is_report: bool,
    /// Whether its client has not answered the notice of a refused message yet (E5.2).
    is_rewinding: bool,
    /// If it may share its uid (Y1.2).
    device: Option<Box<Device>>,
    /// If it is a feed. It is then a member of no channel, and `group` is that of its scope.
    feed: Option<Box<Feed>>,
    /// The numbers of its messages, if it has a token (E3.1).
    numbering: Option<Box<Numbering>>,
    /// If the node has rules, or the runtime admits clients.
    permit: Option<Box<Permit>>,
    /// If it has a send rate.
    pacing: Option<Box<Pacing>>,
    usage: Usage,
}

/// What a session currently receives.
#[derive(Clone, Debug)]
enum DeliveryState {
    /// Nothing yet: it waits for the upstream's history (W1.1).
    AwaitHistory(Box<HistoryWait>),
    /// Archived messages, before its replay (V4.3).
    CatchingUp(Box<CatchUp>),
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
    extensions: Extensions,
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
