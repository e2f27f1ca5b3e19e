//! Joining and leaving a channel (spec: H1, A2, J1, J2, J3, L1).

use alloc::boxed::Box;

use super::{
    Conn, DeliveryState, Effect, HistoryWait, Joiner, Numbering, Permit, Session, Sessions, Usage,
};
use crate::api::{ConnId, Frame, GroupId, Key, Name, Nonces, Notice, Output, Source, Violation};
use crate::channel::Channel;
use crate::context::{Awaited, Context, Deadline};
use crate::wire::header::Extensions;
use crate::wire::{auth, header, push};

impl Joiner {
    /// Takes the header's member `push`, with the key that admitted the client.
    pub(crate) fn take_push(&mut self, cx: &Context) -> Option<(push::Request, Option<Key>)> {
        let request = *self.extensions.push.take()?;
        let key = self.permit.as_ref().map_or(&cx.config.key, |it| &it.key);
        Some((request, key.clone()))
    }
}

impl Session {
    /// An ordinary member. Its keep-alive timer is armed.
    #[inline]
    pub(super) fn new(
        cx: &mut Context,
        conn: ConnId,
        (group, uid): (GroupId, Name),
        source: Source,
        permit: Option<Box<Permit>>,
    ) -> Self {
        let keep_alive_at = cx.now.mono + cx.config.ping_interval;
        cx.out.timers.arm(keep_alive_at, Deadline::KeepAlive(conn)); // K1.1
        Self {
            group,
            uid,
            is_watcher: false,
            is_report: false,
            device: None,
            feed: None,
            last_heard: cx.now.mono,
            unanswered_pings: 0,
            keep_alive_at,
            delivery: DeliveryState::Live,
            newcomer: None,
            numbering: None,
            permit,
            pacing: None,
            usage: Usage {
                source,
                joined: cx.now.mono,
                messages: 0,
                bytes: 0,
            },
        }
    }
}

impl Sessions {
    pub(super) fn handle_header(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        (source, nonces): (Source, Option<Nonces>),
        frame: Frame,
    ) -> Option<Effect> {
        let (header, extensions) = match header::parse_all(&frame) {
            Ok(header) => header,
            Err(Violation::HeaderMissingMember) => {
                return self.handle_query(cx, conn, source, &frame);
            }
            Err(violation) => return self.close_for_violation(cx, conn, violation),
        };
        if header.peer {
            return Some(Effect::Handshake {
                conn,
                upgrade: nonces.map(|nonces| (nonces, source)),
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
        if joiner.is_feed() {
            return self.handle_feed_header(cx, joiner, header.auth);
        }
        if self.access.rules.is_some() {
            self.await_check(joiner, header.auth);
            return None;
        }
        let key = cx.config.key.as_ref();
        if let Err(violation) = auth::check(&joiner.uid, &joiner.channel, header.auth.as_ref(), key)
        {
            return self.close_for_violation(cx, conn, violation); // A2.5
        }
        self.claim_uid(cx, joiner)
    }

    /// Makes a joiner a member. It gets its replay now, or `waits` for the upstream or the archive.
    pub(crate) fn join(&mut self, cx: &mut Context, group: GroupId, joiner: Joiner, waits: bool) {
        let (uid, is_watcher) = (joiner.session_uid(), joiner.is_watcher());
        let (device, is_report) = (joiner.device(), joiner.is_report());
        let key = match &device {
            Some(device) => {
                self.refuse_rivals(cx, (group, &uid), device);
                Channel::device_key(&uid, joiner.conn)
            }
            None => uid.clone(),
        };
        let hidden_before = joiner.hidden_before();
        let (conn, extensions) = (joiner.conn, joiner.extensions);
        let mut numbering = extensions.entries.as_ref().map(Numbering::new);
        let gets_live_stubs = extensions.wants_live_stubs && Self::offers_live_stubs(cx, group);
        let seq_at_join = cx.channels.update(group, |channel| {
            channel.members.insert(key, conn);
            channel.devices += u32::from(device.is_some());
            if let Some(numbering) = &mut numbering {
                numbering.gets_live_stubs = gets_live_stubs;
                channel.members_with_token += 1;
                channel.members_with_stubs += u32::from(gets_live_stubs);
            }
            channel.hidden_before = channel.hidden_before.max(hidden_before);
            if waits {
                channel.waiting.start(conn);
            }
            channel.seq
        });
        let seq_at_join = seq_at_join.unwrap_or_default();
        let mut session = Session::new(cx, conn, (group, uid), joiner.source, joiner.permit);
        (session.is_watcher, session.is_report) = (is_watcher, is_report);
        (session.device, session.numbering) = (device, numbering.map(Box::new));
        session.update_rate(cx, conn, &mut self.held);
        self.admit(cx, (conn, session), waits, seq_at_join, extensions);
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
        // A page reports every 20 s, which would fill the log.
        if let Some(permit) = session.permit.as_ref().filter(|_| !session.is_report) {
            cx.out.emit(Output::Decision(permit.admission(conn)));
        }
        if waits {
            let deadline = cx.now.mono + cx.config.peering.history_wait;
            cx.out
                .timers
                .arm(deadline, Deadline::History(conn, Awaited::Upstream)); // W1.1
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
        self.catch_ups.leave(cx, conn, &mut session);
        self.slowdown.forget(conn);
        session.end_hold(conn, &mut self.held);
        cx.out
            .timers
            .disarm(session.keep_alive_at, Deadline::KeepAlive(conn));
        cx.out.stats.sessions -= 1;
        cx.out.stats.lagging -= u64::from(session.is_lagging());
        if session.feed.is_some() {
            return self.end_feed(cx, conn, session);
        }
        let left = cx.channels.update(session.group, |channel| {
            channel.members.remove(&session.member_key(conn));
            channel.devices -= u32::from(session.device.is_some());
            channel.members_with_token -= usize::from(session.numbering.is_some());
            channel.members_with_stubs -= u32::from(session.gets_live_stubs());
            if channel.members.is_empty() {
                channel.hidden_before = 0;
            }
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
            uid: session.name(),
            channel,
        });
        match session.newcomer {
            Some(newcomer) => self.incumbent_left(cx, conn, newcomer),
            None => Some(Effect::Left(session.group)),
        }
    }
}
