//! Lists sessions for the operator, and closes those that the operator kicks (spec: A9).

use alloc::vec::Vec;
use core::ops::Bound;

use crate::access::Denial;
use crate::context::Context;
use crate::control::{Filter, SessionInfo};
use crate::session::{Conn, Effect, Joiner, Sessions};
use crate::types::{ConnId, Instant, Name, Source};

/// What the operator can learn about a session.
#[derive(Clone, Debug)]
pub(crate) struct Usage {
    pub(crate) source: Source,
    pub(crate) joined: Instant,
    pub(crate) messages: u64,
    pub(crate) bytes: u64,
}

impl Joiner {
    #[inline]
    pub(crate) fn ext_is_blocked(&self, cx: &Context) -> bool {
        let who = self.ext.permit.as_ref().map(|it| &**it.who());
        let names = (&*self.uid, &*self.channel);
        let remaining = cx
            .ext
            .blocks
            .remaining(cx.now.mono, who, names, self.ext.source);
        remaining.is_some()
    }
}

impl Sessions {
    pub(crate) fn list<'a>(
        &'a self,
        cx: &'a Context,
        now: Instant,
        after: Option<ConnId>,
    ) -> impl Iterator<Item = SessionInfo> {
        let start = after.map_or(Bound::Unbounded, Bound::Excluded);
        let conns = self.conns.range((start, Bound::Unbounded));
        conns.filter_map(move |(&conn, state)| {
            let Conn::Joined(session) = state else {
                return None;
            };
            Some(SessionInfo {
                conn,
                who: session.ext.permit.as_ref().map(|it| it.who().clone()),
                uid: session.uid.clone(),
                channel: match &session.ext.feed {
                    Some(feed) => feed.list.clone(),
                    None => cx.channels.get(session.group)?.name.clone(),
                },
                source: session.ext.usage.source,
                age: now.since(session.ext.usage.joined),
                messages: session.ext.usage.messages,
                bytes: session.ext.usage.bytes,
                is_watcher: session.ext.is_watcher,
                is_slowed: session.is_held() || self.ext.slowdown.is_paused(conn),
                is_lagging: session.is_lagging(),
            })
        })
    }

    pub(crate) fn is_selected(&self, filter: &Filter, it: &SessionInfo) -> bool {
        let who = it.who.as_deref();
        match self.feed(it.conn) {
            Some(feed) => filter.matches_feed(who, &it.uid, &feed.scope, it.source),
            None => filter.matches(who, &it.uid, &it.channel, it.source),
        }
    }

    /// Closes the matching sessions. Returns their number, and the effects for the caller to apply.
    pub(crate) fn kick(&mut self, cx: &mut Context, filter: &Filter) -> (u64, Vec<Effect>) {
        // Newcomers come first: they would join when their incumbents are closed.
        let mut kicked: Vec<_> = self.matching_newcomers(filter).collect();
        let newcomers = kicked.len();
        let sessions = self.list(cx, cx.now.mono, None);
        let matching = sessions.filter(|it| self.is_selected(filter, it));
        kicked.extend(matching.map(|it| (it.conn, it.who)));
        let count = (kicked.len() - newcomers) as u64;
        let close = |(conn, who)| self.deny(cx, conn, Denial::Blocked, who); // A9.2
        (count, kicked.into_iter().filter_map(close).collect())
    }

    fn matching_newcomers(&self, filter: &Filter) -> impl Iterator<Item = (ConnId, Option<Name>)> {
        self.conns.iter().filter_map(move |(&conn, state)| {
            let Conn::AwaitIncumbent(waiting) = state else {
                return None;
            };
            let (it, who) = (&waiting.joiner, waiting.joiner.who());
            let matches = filter.matches(who.as_deref(), &it.uid, &it.channel, it.ext.source);
            matches.then_some((conn, who))
        })
    }
}
