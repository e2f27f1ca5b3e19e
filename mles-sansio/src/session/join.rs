//! Joining and leaving a channel (spec: H1, A2, J1, J2, J3, L1).

use alloc::boxed::Box;

use super::{Conn, DeliveryState, Effect, HistoryWait, Joiner, Session, Sessions, ext};
use crate::api::{Notice, Role};
use crate::channel::Member;
use crate::context::{Awaited, Context, Deadline};
use crate::types::{ConnId, Frame, GroupId, Instant, Source};
use crate::wire::auth::{self, Auth};
use crate::wire::header::{self, HEADER_MAX};

impl Session {
    /// An ordinary member. Its keep-alive timer is armed.
    #[inline]
    pub(super) fn new(cx: &mut Context, group: GroupId, joiner: &mut Joiner) -> Self {
        let keep_alive_at = cx.now.mono + cx.config.ping_interval;
        cx.out
            .timers
            .arm(keep_alive_at, Deadline::KeepAlive(joiner.conn)); // K1.1

        Self {
            group,
            uid: joiner.uid.clone(),
            last_heard: cx.now.mono,
            unanswered_pings: 0,
            keep_alive_at,
            delivery: DeliveryState::Live,
            newcomer: None,
            ext: joiner.ext_session_state(cx),
        }
    }

    #[inline]
    pub(super) fn member(&self, conn: ConnId) -> Member<'_> {
        Member {
            uid: &self.uid,
            conn,
            ext: self.ext_traits(),
        }
    }

    /// The group that the runtime has it in.
    pub(super) fn delivery_group(&self) -> GroupId {
        self.ext_group().unwrap_or(self.group)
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
        let size_max = ext::ext_header_max(role).unwrap_or(HEADER_MAX);
        let (header, further_fields) = match header::parse_up_to(&frame, size_max) {
            Ok(parsed) => parsed,
            Err(violation) if self.ext_take_query(cx, conn, source, &frame, violation) => {
                return None;
            }
            Err(violation) => return self.close_for_violation(cx, conn, violation),
        };

        // Peering takes this connection over.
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
            ext: ext::ext_joiner_state(source, further_fields),
        };
        if self.ext_decides_access(cx, &joiner) {
            return self.ext_check_access(cx, joiner, header.auth, deadline);
        }
        self.check_key(cx, joiner, header.auth)
    }

    /// Checks a client's `auth` against the shared key, and then claims its uid (A2).
    pub(super) fn check_key(
        &mut self,
        cx: &mut Context,
        joiner: Joiner,
        auth: Option<Auth>,
    ) -> Option<Effect> {
        let key = cx.config.key.as_ref();
        if let Err(violation) = auth::check(&joiner.uid, &joiner.channel, auth.as_ref(), key) {
            return self.close_for_violation(cx, joiner.conn, violation); // A2.5
        }
        self.claim_uid(cx, joiner)
    }

    /// Finds or creates a joiner's channel.
    #[inline]
    pub(crate) fn open_channel(&mut self, cx: &mut Context, joiner: &Joiner) -> GroupId {
        let counted = self.ext_open_counted_channel(cx, joiner);
        counted.unwrap_or_else(|| cx.channels.get_or_create(&joiner.channel))
    }

    /// Makes a joiner a member. It gets its replay now, or `waits` for the upstream's history.
    pub(crate) fn join(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        mut joiner: Joiner,
        waits: bool,
    ) {
        let conn = joiner.conn;
        let mut session = Session::new(cx, group, &mut joiner);
        self.ext_start_session(cx, &mut session, &joiner);

        let seq_at_join = cx.channels.update(group, |channel| {
            channel.members.insert(&session.member(conn));
            if waits {
                channel.waiting.start(conn);
            }
            channel.seq
        });

        let seq_at_join = seq_at_join.unwrap_or_default();
        self.admit(
            cx,
            (conn, session),
            waits,
            seq_at_join,
            joiner.ext_into_fields(),
        );
    }

    /// Adds a session, and starts its replay or its wait.
    #[inline]
    pub(super) fn admit(
        &mut self,
        cx: &mut Context,
        (conn, mut session): (ConnId, Session),
        waits: bool,
        seq_at_join: u64,
        ext: ext::Extensions,
    ) {
        session.ext_report_admission(cx, conn);

        if waits {
            // The upstream's `done` ends the wait, or this deadline does.
            let deadline = cx.now.mono + cx.config.peering.history_wait;
            cx.out
                .timers
                .arm(deadline, Deadline::History(conn, Awaited::Upstream)); // W1.1
            let wait = HistoryWait {
                deadline,
                seq_at_join,
                ext,
            };
            session.delivery = DeliveryState::AwaitHistory(Box::new(wait));
            self.conns.insert(conn, Conn::Joined(session));
        } else {
            self.conns.insert(conn, Conn::Joined(session));
            self.start_replay(cx, conn, seq_at_join, ext); // J2.5
        }

        cx.out.stats.sessions += 1;
        cx.out.stats.joins += 1;
    }

    /// Removes a session from its channel (L1.1). A newcomer that waits for its uid joins (J1.6).
    pub(super) fn leave(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        mut session: Session,
    ) -> Option<Effect> {
        session.stop_waiting(cx, conn);
        session.end_replay(cx, conn);
        self.ext_end_session(cx, conn, &mut session);

        cx.out
            .timers
            .disarm(session.keep_alive_at, Deadline::KeepAlive(conn));
        cx.out.stats.sessions -= 1;
        cx.out.stats.lagging -= u64::from(session.is_lagging());
        if session.ext_is_feed() {
            return self.ext_end_feed(cx, conn, session);
        }

        let left = cx.channels.update(session.group, |channel| {
            channel.members.remove(&session.member(conn));
            channel.name.clone()
        });
        let Some(channel) = left else {
            panic!("a session's channel exists as long as the session does");
        };
        self.ext_after_leave(cx, &channel, &session);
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
