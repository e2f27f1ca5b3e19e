//! What the extensions do when a member joins, sends and leaves.

use alloc::boxed::Box;

use super::pacing::Held;
use super::receipts::{EndedSenders, Numbering};
use crate::access::Denial;
use crate::api::{ConnId, GroupId, Key, Name, Output, Sent};
use crate::channel::{Member, MemberKind};
use crate::context::Context;
use crate::session::{Joiner, Session, Sessions};
use crate::wire::push;

impl Joiner {
    /// Takes the header's member `push`, with the key that admitted the client.
    pub(crate) fn take_push(&mut self, cx: &Context) -> Option<(push::Request, Option<Key>)> {
        let request = *self.extensions.push.take()?;
        let key = self.permit.as_ref().map_or(&cx.config.key, |it| &it.key);
        Some((request, key.clone()))
    }
}

impl Sessions {
    /// Finds or creates a joiner's channel. A new private channel counts towards the limit of its key (Y3.3).
    #[inline]
    pub(crate) fn open_channel(&mut self, cx: &mut Context, joiner: &Joiner) -> GroupId {
        self.private_channels
            .get_or_create(cx, joiner.terms(), &joiner.channel)
    }

    /// Gives a new session the extensions that its header and its key ask for.
    #[inline]
    pub(crate) fn start_extensions(
        &mut self,
        cx: &mut Context,
        session: &mut Session,
        joiner: &Joiner,
    ) {
        session.is_watcher = joiner.is_watcher();
        session.is_report = joiner.is_report();
        session.device = joiner.device();
        if let Some(device) = &session.device {
            self.refuse_rivals(cx, (session.group, &session.uid), device);
        }
        if let Some(request) = &joiner.extensions.entries {
            let mut numbering = Numbering::new(request);
            numbering.gets_live_stubs =
                joiner.extensions.wants_live_stubs && Self::offers_live_stubs(cx, session.group);
            session.numbering = Some(Box::new(numbering));
        }
        session.update_rate(cx, joiner.conn, &mut self.held);
    }

    #[inline]
    pub(crate) fn end_extensions(&mut self, cx: &mut Context, conn: ConnId, session: &mut Session) {
        self.catch_ups.leave(cx, conn, session);
        self.slowdown.forget(conn);
        self.direct.forget(conn);
        session.end_hold(conn, &mut self.held);
    }
}

impl Session {
    #[inline]
    pub(crate) fn member(&self, conn: ConnId) -> Member<'_> {
        let kind = match self.device {
            Some(_) => MemberKind::Device,
            None if self.is_watcher => MemberKind::Watcher, // Q4.1
            None => MemberKind::Sole,
        };
        Member {
            uid: &self.uid,
            conn,
            kind,
            has_token: self.numbering.is_some(),
            gets_live_stubs: self.gets_live_stubs(),
        }
    }

    /// The group that the runtime has it in.
    pub(crate) fn delivery_group(&self) -> GroupId {
        match self.numbering {
            _ if !self.rights().may_read() => self.group.without_read(), // A5.2
            _ if self.is_report => self.group.without_read(),            // Y2.1
            Some(_) if self.gets_live_stubs() => self.group.with_stubs(),
            Some(_) => self.group.with_envelopes(),
            None => self.group,
        }
    }

    #[inline]
    pub(crate) fn report_admission(&self, cx: &mut Context, conn: ConnId) {
        // A page reports every 20 s, which would fill the log.
        if let Some(permit) = self.permit.as_ref().filter(|_| !self.is_report) {
            let who = permit.who().clone();
            cx.out.emit(Output::Admitted { conn, who });
        }
    }

    /// The name of the session's rule, if the node has rules. It is an error if the session may not write.
    #[inline]
    pub(crate) fn use_write_permission(&mut self) -> Result<Option<Name>, (Denial, Name)> {
        self.permit
            .as_mut()
            .map(|permit| permit.use_write())
            .transpose()
    }

    /// Numbers a message of the session, for its receipt (E3.1).
    #[inline]
    pub(crate) fn next_sent(&mut self, cx: &Context, ended: &EndedSenders) -> Option<Sent> {
        self.numbering.as_mut()?.count(cx, self.group, ended)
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
        self.usage.messages += 1;
        self.usage.bytes += size as u64;
        if self.pacing.is_some() {
            self.charge(cx, conn, held, size);
        }
        if self.device.is_some() {
            self.note_message(cx.channels.get(self.group));
        }
    }
}
