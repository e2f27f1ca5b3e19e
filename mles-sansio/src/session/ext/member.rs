//! What the extensions do when a member joins, sends and leaves.

use alloc::boxed::Box;

use super::host::AwaitHost;
use super::live_stubs::Item;
use super::moderation::Usage;
use super::pacing::Held;
use super::receipts::{EndedSenders, Numbering};
use super::{Extensions, Plan, SessionState, State};
use crate::access::Denial;
use crate::api::Output;
use crate::channel::ext::{Author, MemberKind, MemberTraits};
use crate::context::Context;
use crate::ext::wire::push;
use crate::session::{Effect, Joiner, Session, Sessions};
use crate::types::{ConnId, ENTRY_COST, Frame, GroupId, Instant, Key, Sent, Violation};
use crate::wire::auth::Auth;

impl Joiner {
    /// Takes the joiner's permit.
    #[inline]
    pub(crate) fn ext_session_state(&mut self, cx: &Context) -> SessionState {
        SessionState {
            is_watcher: false,
            is_report: false,
            is_rewinding: false,
            device: None,
            feed: None,
            numbering: None,
            permit: self.ext.permit.take(),
            pacing: None,
            usage: Usage {
                source: self.ext.source,
                joined: cx.now.mono,
                messages: 0,
                bytes: 0,
            },
        }
    }

    #[inline]
    pub(crate) fn ext_into_fields(self) -> Extensions {
        self.ext.extensions
    }

    #[inline]
    pub(crate) fn ext_is_silent(&self) -> bool {
        self.is_watcher() // Q4.1
    }

    /// Takes the header's member `push`, with the key that admitted the client.
    pub(crate) fn take_push(&mut self, cx: &Context) -> Option<(push::Request, Option<Key>)> {
        let request = *self.ext.extensions.push.take()?;
        let key = self
            .ext
            .permit
            .as_ref()
            .map_or(&cx.config.key, |it| &it.key);
        Some((request, key.clone()))
    }
}

impl State {
    /// Counts a message of a session that may send it.
    #[inline]
    pub(crate) fn ext_count_message(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        session: &mut Session,
        frame: &Frame,
    ) -> Author {
        let who = session.ext.permit.as_mut().map(|permit| permit.use_write());
        let sent = session.next_sent(cx, &self.ended_senders);
        session.count_usage(cx, conn, &mut self.held, frame.payload.len());

        let cost = (frame.payload.len() + session.uid.len()) as u64 + ENTRY_COST;
        self.slowdown.count(cx, conn, session.group, cost);
        Author { sent, who }
    }

    #[inline]
    pub(crate) fn ext_after_replay(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        session: &mut Session,
        plan: Plan,
    ) {
        plan.finish(cx, session);
        if let Some(mark) = plan.mark {
            let frames = mark.into();
            cx.out.emit(Output::Send { conn, frames }); // J2.7
        }
        self.direct.release(cx, conn);
    }
}

impl Sessions {
    #[inline]
    pub(crate) fn ext_begin_event(&mut self) {
        self.ext.access.checks = 0;
        self.ext.ended.clear();
    }

    /// The sessions that the current event has ended.
    pub(crate) fn ended(&self) -> &[ConnId] {
        &self.ext.ended
    }

    #[inline]
    pub(crate) fn ext_decides_access(&self, cx: &Context, joiner: &Joiner) -> bool {
        cx.config.host_admits || joiner.ext_is_feed() || self.ext.access.rules.is_some()
    }

    pub(crate) fn ext_check_access(
        &mut self,
        cx: &mut Context,
        joiner: Joiner,
        auth: Option<Auth>,
        deadline: Instant,
    ) -> Option<Effect> {
        match cx.config.host_admits {
            true => self.ask_host(
                cx,
                AwaitHost {
                    joiner,
                    auth,
                    deadline,
                },
            ),
            false => self.check_key_or_rules(cx, joiner, auth),
        }
    }

    /// Checks a client's `auth` against the shared key or the rules (A2, A4).
    pub(super) fn check_key_or_rules(
        &mut self,
        cx: &mut Context,
        joiner: Joiner,
        auth: Option<Auth>,
    ) -> Option<Effect> {
        if joiner.ext_is_feed() {
            return self.handle_feed_header(cx, joiner, auth);
        }
        if self.ext.access.rules.is_none() {
            return self.check_key(cx, joiner, auth);
        }
        self.await_check(joiner, auth);
        None
    }

    pub(crate) fn ext_refuse_blocked(
        &mut self,
        cx: &mut Context,
        joiner: &Joiner,
    ) -> Option<Effect> {
        self.deny(cx, joiner.conn, Denial::Blocked, joiner.who()) // A9.2
    }

    /// A new private channel counts towards the limit of its key (Y3.3).
    #[inline]
    pub(crate) fn ext_open_counted_channel(
        &mut self,
        cx: &mut Context,
        joiner: &Joiner,
    ) -> Option<GroupId> {
        let terms = Some(joiner.terms()?);
        Some(
            self.ext
                .private_channels
                .get_or_create(cx, terms, &joiner.channel),
        )
    }

    /// Lets a member join its group after the stubs that wait for the archive (V1.6).
    pub(crate) fn ext_join_later(&mut self, cx: &mut Context, conn: ConnId) {
        if let Some(session) = self.session(conn) {
            self.send_in_line(cx, session.group, Item::Join(conn));
        }
    }

    /// Handles a frame that is [not a message](Session::ext_rejects).
    pub(crate) fn ext_reject_frame(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: &Frame,
    ) -> Option<Effect> {
        let session = self.session(conn)?;
        if session.ext.is_watcher {
            return self.close_for_violation(cx, conn, Violation::Protocol); // Q4.1
        }
        if session.ext.is_rewinding {
            self.drop_until_placeholder(cx, conn, frame); // E5.2
            return None;
        }
        match session
            .ext
            .permit
            .as_ref()
            .filter(|_| !session.rights().may_write())
        {
            Some(permit) => self.deny(
                cx,
                conn,
                permit.denial_of_writing(),
                Some(permit.who().clone()),
            ), // A5.1
            None => self.refuse_message(cx, conn, frame, ""), // E5.2
        }
    }

    #[inline]
    pub(crate) fn ext_after_leave(&mut self, cx: &Context, channel: &str, session: &Session) {
        if let Some(numbering) = &session.ext.numbering {
            self.ext.ended_senders.remember(cx, channel, numbering); // E3.5
        }
    }

    /// Gives a new session the extensions that its header and its key ask for.
    #[inline]
    pub(crate) fn ext_start_session(
        &mut self,
        cx: &mut Context,
        session: &mut Session,
        joiner: &Joiner,
    ) {
        session.ext.is_watcher = joiner.is_watcher();
        session.ext.is_report = joiner.is_report();
        session.ext.device = joiner.device();
        if let Some(device) = &session.ext.device {
            self.refuse_rivals(cx, (session.group, &session.uid), device);
        }
        if let Some(request) = &joiner.ext.extensions.entries {
            let mut numbering = Numbering::new(request);
            numbering.gets_live_stubs = joiner.ext.extensions.wants_live_stubs
                && Self::offers_live_stubs(cx, session.group);
            session.ext.numbering = Some(Box::new(numbering));
        }
        session.update_rate(cx, joiner.conn, &mut self.ext.held);
    }

    #[inline]
    pub(crate) fn ext_end_session(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        session: &mut Session,
    ) {
        self.ext.ended.push(conn);
        self.ext.catch_ups.leave(cx, conn, session);
        self.ext.slowdown.forget(conn);
        self.ext.direct.forget(conn);
        session.end_hold(conn, &mut self.ext.held);
    }
}

impl Session {
    #[inline]
    pub(crate) fn ext_traits(&self) -> MemberTraits {
        let kind = match self.ext.device {
            Some(_) => MemberKind::Device,
            None if self.ext.is_watcher => MemberKind::Watcher, // Q4.1
            None => MemberKind::Sole,
        };
        MemberTraits {
            kind,
            has_token: self.ext.numbering.is_some(),
            gets_live_stubs: self.gets_live_stubs(),
            floor: self.floor(),
        }
    }

    /// The group of a member that does not get the plain frames.
    #[inline]
    pub(crate) fn ext_group(&self) -> Option<GroupId> {
        match self.ext.numbering {
            _ if !self.rights().may_read() => Some(self.group.without_read()), // A5.2
            _ if self.ext.is_report => Some(self.group.without_read()),        // Y2.1
            Some(_) if self.gets_live_stubs() => Some(self.group.with_stubs()),
            Some(_) => Some(self.group.with_envelopes()),
            None => None,
        }
    }

    #[inline]
    pub(crate) fn ext_rejects(&self, frame: &Frame) -> bool {
        self.ext.is_watcher
            || self.ext.is_rewinding
            || !self.rights().may_write()
            || self.is_placeholder(frame)
    }

    #[inline]
    pub(crate) fn ext_is_feed(&self) -> bool {
        self.ext.feed.is_some()
    }

    #[inline]
    pub(crate) fn ext_joins_later(&self) -> bool {
        self.gets_live_stubs()
    }

    #[inline]
    pub(crate) fn ext_report_admission(&self, cx: &mut Context, conn: ConnId) {
        // A page reports every 20 s, which would fill the log.
        if let Some(permit) = self.ext.permit.as_ref().filter(|_| !self.ext.is_report) {
            let who = permit.who().clone();
            cx.out.emit(Output::Admitted { conn, who });
        }
    }

    /// Numbers a message of the session, for its receipt (E3.1).
    #[inline]
    pub(crate) fn next_sent(&mut self, cx: &Context, ended: &EndedSenders) -> Option<Sent> {
        self.ext.numbering.as_mut()?.count(cx, self.group, ended)
    }

    /// Counts a message for the operator's list, the send rate and the replay of a device.
    #[inline]
    pub(crate) fn count_usage(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        held: &mut Held,
        size: usize,
    ) {
        self.ext.usage.messages += 1;
        self.ext.usage.bytes += size as u64;
        if self.ext.pacing.is_some() {
            self.charge(cx, conn, held, size);
        }
        if self.ext.device.is_some() {
            self.note_message(cx.channels.get(self.group));
        }
    }
}
