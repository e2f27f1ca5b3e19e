//! What the extensions add to a replay (spec: E1, E2, Q4, V1, V4.3).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::plan::{Outlook, Plan};
use super::watch;
use crate::Arc;
use crate::access::Sight;
use crate::api::Output;
use crate::channel::Replay;
use crate::channel::ext::Form;
use crate::context::Context;
use crate::ext::wire::device;
use crate::ext::wire::extensions::Extensions;
use crate::session::{Conn, Session, Sessions};
use crate::types::{ConnId, Frame, Record};

impl Sessions {
    /// Answers the extensions of a header. Returns the plan for a replay of the window,
    /// unless another kind of replay has begun.
    #[inline]
    pub(crate) fn ext_plan_replay(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        seq_at_join: u64,
        extensions: Extensions,
    ) -> Option<Plan> {
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return None;
        };
        if session.ext.feed.is_some() {
            self.start_feed_replay(cx, conn, extensions);
            return None;
        }
        let asked = extensions.device.as_ref().and_then(|it| it.owners.as_ref());
        let owner_of = |uid: &str| self.ext.access.rules.as_ref()?.owner(uid);
        let owners = asked.map(|uids| device::owners_field(uids, owner_of)); // Y2.3
        let (mut plan, token) = Plan::new(cx, session, seq_at_join, extensions);
        plan.owners = owners.unwrap_or_default();
        if let Some(token) = token {
            let frames = Frame::text(token).into();
            cx.out.emit(Output::Send { conn, frames }); // E1.1
        }
        let channel = plan.has_outlook().then(|| cx.channels.get(session.group));
        let outlook = channel
            .flatten()
            .map(|it| plan.outlook(cx, it, conn, session));
        let outlook: Outlook = outlook.unwrap_or_default();
        if outlook.overtaken.is_some() {
            let watchers = &mut self.ext.catch_ups.resumed_watchers;
            watchers.insert((session.group, conn));
        }
        // V4.3
        if outlook.needs_archive {
            self.begin_catch_up(cx, conn, plan, outlook, None);
            return None;
        }
        plan.prefix = plan.greet(cx, (conn, session), &self.ext.ended_senders, &outlook);
        Some(plan)
    }
}

impl Plan {
    #[inline]
    pub(crate) fn ext_shapes_replay(&self, session: &Session) -> bool {
        !self.is_plain(session) || session.ext.device.is_some() || !self.prefix.is_empty()
    }

    /// Starts a replay with envelopes, or with only a part of the window.
    pub(crate) fn ext_start_replay(
        &mut self,
        cx: &mut Context,
        session: &Session,
        replay: Replay,
    ) -> Option<(u64, Arc<[Frame]>)> {
        let prefix = core::mem::take(&mut self.prefix);
        let node = cx.node_id;
        let is_plain = self.is_plain(session);
        let may_read = session.rights().may_read();
        let watched = self.watch.zip(cx.channels.get(session.group));
        let since = self.since.as_ref();
        let start =
            watched.and_then(|(last, channel)| watch::replay_start(cx, channel, last, since));
        let channel = cx.channels.get(session.group)?;
        let originals = channel.originals();
        let candidates = self.key_floor.hides_any().then(|| channel.known_messages());
        let withheld = candidates
            .into_iter()
            .flatten()
            .filter(|record| originals.sight(self.key_floor, record) != Sight::Visible);
        let withheld = BTreeSet::from_iter(withheld.map(|record| record.id()));

        let form = |record: &Record| match self.form(record, session, node) {
            _ if is_plain && self.is_own(record, session, node) => Form::Omitted,
            _ if is_plain => Form::Entry,
            _ if start.is_some_and(|start| record.order() <= start) => Form::Omitted,
            Form::Entry | Form::Stub(_) if !may_read => Form::Omitted, // A5.2
            Form::Entry | Form::Stub(_) if withheld.contains(&record.id()) => Form::Omitted, // V11.3
            form @ (Form::Omitted | Form::Entry | Form::Receipt(_) | Form::Stub(_)) => form,
        };
        cx.channels.update(session.group, |channel| {
            channel.start_replay_with(replay, |history, evicted, obsolete| {
                let form = |record: &Record| {
                    if obsolete.contains(record) {
                        Form::Omitted
                    } else {
                        form(record)
                    }
                };
                let content = match session.ext.numbering {
                    Some(_) => history.enveloped_frames(evicted.iter().copied(), form),
                    None => history.frames(evicted, |record| matches!(form(record), Form::Omitted)),
                };
                content.after(prefix)
            })
        })?
    }

    /// Drops what only the replay has needed, and keeps the ids that the window has not reached.
    #[inline]
    pub(crate) fn finish(&self, cx: &Context, session: &mut Session) {
        if let Some(numbering) = &mut session.ext.numbering {
            numbering.during_wait = Vec::new();
            let seen = |server| {
                cx.channels
                    .get(session.group)?
                    .numbers_seen(cx.node_id, server)
            };
            let ids = self.since.iter().flat_map(|since| since.iter());
            ids.filter(|id| seen(id.server).is_none_or(|(_, high)| high < id.number))
                .for_each(|id| numbering.since.get_or_insert_default().add(id));
        }
        if let Some(device) = &mut session.ext.device {
            device.sent_early = Vec::new();
        }
    }
}
