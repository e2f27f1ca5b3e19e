//! Joining and leaving a channel (spec: H1, A2, J1, J2, J3, L1).

use alloc::boxed::Box;

use super::{
    AwaitHost, Conn, DeliveryState, Effect, HistoryWait, Joiner, Session, Sessions, Usage,
};
use crate::api::{ConnId, Frame, GroupId, Instant, Notice, Role, Source, Violation};
use crate::context::{Awaited, Context, Deadline};
use crate::wire::auth::Auth;
use crate::wire::header::Extensions;
use crate::wire::{auth, header};

impl Session {
    /// An ordinary member, which takes the joiner's permit. Its keep-alive timer is armed.
    #[inline]
    pub(super) fn new(cx: &mut Context, group: GroupId, joiner: &mut Joiner) -> Self {
        let conn = joiner.conn;
        let keep_alive_at = cx.now.mono + cx.config.ping_interval;
        cx.out.timers.arm(keep_alive_at, Deadline::KeepAlive(conn)); // K1.1
        Self {
            group,
            uid: joiner.uid.clone(),
            is_watcher: false,
            is_report: false,
            is_rewinding: false,
            device: None,
            feed: None,
            last_heard: cx.now.mono,
            unanswered_pings: 0,
            keep_alive_at,
            delivery: DeliveryState::Live,
            newcomer: None,
            numbering: None,
            permit: joiner.permit.take(),
            pacing: None,
            usage: Usage {
                source: joiner.source,
                joined: cx.now.mono,
                messages: 0,
                bytes: 0,
            },
        }
    }
}

impl Sessions {
    /// Handles the first frame of a connection: the header of a client, or the handshake of a peer (H1, H4).
    pub(super) fn handle_header(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        (source, role): (Source, Role),
        deadline: Instant,
        frame: Frame,
    ) -> Option<Effect> {
        let parsed = match role == Role::Translated {
            true => header::parse_any_size(&frame),
            false => header::parse_all(&frame),
        };
        let (header, extensions) = match parsed {
            Ok(header) => header,
            Err(Violation::HeaderMissingMember) => {
                return self.handle_query(cx, conn, source, &frame);
            }
            Err(violation) => return self.close_for_violation(cx, conn, violation),
        };
        if header.peer {
            let upgrade = if let Role::Peer(nonces) = role {
                Some((nonces, source))
            } else {
                None
            };
            return Some(Effect::Handshake {
                conn,
                upgrade,
                frame,
            });
        }
        let joiner = Joiner {
            conn,
            uid: header.uid,
            channel: header.channel,
            source,
            extensions,
            permit: None,
        };
        let auth = header.auth;
        match cx.config.host_admits {
            true => self.ask_host(
                cx,
                AwaitHost {
                    joiner,
                    auth,
                    deadline,
                },
            ),
            false => self.check_key(cx, joiner, auth),
        }
    }

    /// Checks a client's `auth` against the shared key or the rules (A2, A4).
    pub(super) fn check_key(
        &mut self,
        cx: &mut Context,
        joiner: Joiner,
        auth: Option<Auth>,
    ) -> Option<Effect> {
        if joiner.is_feed() {
            return self.handle_feed_header(cx, joiner, auth);
        }
        if self.access.rules.is_some() {
            self.await_check(joiner, auth);
            return None;
        }
        let (conn, key) = (joiner.conn, cx.config.key.as_ref());
        if let Err(violation) = auth::check(&joiner.uid, &joiner.channel, auth.as_ref(), key) {
            return self.close_for_violation(cx, conn, violation); // A2.5
        }
        self.claim_uid(cx, joiner)
    }

    /// Makes a joiner a member. It gets its replay now, or `waits` for the upstream or the archive.
    pub(crate) fn join(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        mut joiner: Joiner,
        waits: bool,
    ) {
        let conn = joiner.conn;
        let floor = joiner.floor();
        let mut session = Session::new(cx, group, &mut joiner);
        self.start_extensions(cx, &mut session, &joiner);
        let seq_at_join = cx.channels.update(group, |channel| {
            channel.members.insert(&session.member(conn), floor);
            if waits {
                channel.waiting.start(conn);
            }
            channel.seq
        });
        let seq_at_join = seq_at_join.unwrap_or_default();
        self.admit(cx, (conn, session), waits, seq_at_join, joiner.extensions);
    }

    /// Adds a session, and starts its replay or its wait.
    #[inline]
    pub(super) fn admit(
        &mut self,
        cx: &mut Context,
        (conn, mut session): (ConnId, Session),
        waits: bool,
        seq_at_join: u64,
        extensions: Extensions,
    ) {
        session.report_admission(cx, conn);
        if waits {
            let deadline = cx.now.mono + cx.config.peering.history_wait;
            let timer = Deadline::History(conn, Awaited::Upstream);
            cx.out.timers.arm(deadline, timer); // W1.1
            session.delivery = DeliveryState::AwaitHistory(Box::new(HistoryWait {
                deadline,
                seq_at_join,
                extensions,
            }));
            self.conns.insert(conn, Conn::Joined(session));
        } else {
            self.conns.insert(conn, Conn::Joined(session));
            self.start_replay(cx, conn, seq_at_join, extensions); // J2.5
        }
        cx.out.stats.sessions += 1;
        cx.out.stats.joins += 1;
    }

    /// The sessions that the current event has ended.
    pub(crate) fn ended(&self) -> &[ConnId] {
        &self.ended
    }

    /// Removes a session from its channel (L1.1). A newcomer that waits for its uid joins (J1.6).
    pub(super) fn leave(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        mut session: Session,
    ) -> Option<Effect> {
        self.ended.push(conn);
        session.stop_waiting(cx, conn);
        session.end_replay(cx, conn);
        self.end_extensions(cx, conn, &mut session);
        cx.out
            .timers
            .disarm(session.keep_alive_at, Deadline::KeepAlive(conn));
        cx.out.stats.sessions -= 1;
        cx.out.stats.lagging -= u64::from(session.is_lagging());
        if session.feed.is_some() {
            return self.end_feed(cx, conn, session);
        }
        let left = cx.channels.update(session.group, |channel| {
            channel.members.remove(&session.member(conn));
            channel.name.clone()
        });
        let Some(channel) = left else {
            panic!("a session's channel exists as long as the session does");
        };
        if let Some(numbering) = &session.numbering {
            self.ended_senders.remember(cx, &channel, numbering); // E3.5
        }
        cx.out.notice(Notice::Left {
            conn,
            uid: session.uid,
            channel,
        });
        match session.newcomer {
            Some(newcomer) => self.incumbent_left(cx, conn, newcomer),
            None => Some(Effect::Left(session.group)),
        }
    }
}
