//! Digest and invariants of the sessions. `node/invariants.rs` has the list.

use core::hash::{Hash, Hasher};

use super::{Conn, DeliveryState, Sessions};
use crate::session::ext::Wait;
use crate::types::Instant;

#[cfg(debug_assertions)]
use super::ext::catch_up::Stage;
#[cfg(debug_assertions)]
use crate::context::{Deadline, Work};

impl Sessions {
    pub(crate) fn hash<H: Hasher>(&self, now: Instant, state: &mut H) {
        (
            self.conns.len(),
            &self.released_channels,
            &self.ext.ended_senders,
        )
            .hash(state);
        let access = &self.ext.access;
        let busy = access.busy_until.micros_since(now);
        (&access.rules, &access.queue, busy).hash(state);
        (
            &self.ext.catch_ups,
            &self.ext.slowdown,
            &self.ext.private_channels,
        )
            .hash(state);
        self.ext.lines.iter().for_each(|line| line.hash(state));
        for (id, conn) in &self.conns {
            id.hash(state);
            match conn {
                Conn::AwaitHeader { deadline, role, .. } => {
                    (0, deadline.micros_since(now), role).hash(state);
                }
                Conn::AwaitIncumbent(waiting) => {
                    let left = waiting.deadline.micros_since(now);
                    (1, &waiting.incumbents, left, &waiting.heard).hash(state);
                    (&waiting.joiner.ext.extensions, &waiting.joiner.ext.permit).hash(state);
                }
                Conn::Ext(Wait::Host(waiting)) => {
                    let auth = waiting.auth.as_ref().map(|auth| auth.reveal());
                    (4, &waiting.joiner, auth, waiting.deadline.micros_since(now)).hash(state);
                }
                Conn::Ext(Wait::Check(waiting)) => {
                    let auth = waiting.auth.as_ref().map(|auth| auth.reveal());
                    (3, &waiting.joiner, auth).hash(state);
                }
                Conn::Joined(session) => {
                    let silent = now.micros_since(session.last_heard);
                    let wake = session.keep_alive_at.micros_since(now);
                    (2, session.group, &session.uid, session.newcomer).hash(state);
                    (
                        silent,
                        session.unanswered_pings,
                        wake,
                        &session.ext.numbering,
                    )
                        .hash(state);
                    (
                        &session.ext.permit,
                        &session.ext.device,
                        session.ext.is_report,
                    )
                        .hash(state);
                    (session.ext.is_watcher, &session.ext.feed).hash(state);
                    if let Some(pacing) = &session.ext.pacing {
                        let wait = pacing.held_until.map(|until| until.micros_since(now));
                        (&pacing.account, wait).hash(state);
                    }
                    match &session.delivery {
                        DeliveryState::Live => 0.hash(state),
                        DeliveryState::Lagging => 1.hash(state),
                        DeliveryState::Replaying { deadline, .. } => {
                            (2, deadline.micros_since(now)).hash(state);
                        }
                        DeliveryState::Ext(catch_up) => (4, catch_up).hash(state),
                        DeliveryState::AwaitHistory(wait) => {
                            let left = wait.deadline.micros_since(now);
                            (3, left, wait.seq_at_join, &wait.ext).hash(state);
                        }
                    }
                }
            }
        }
    }

    /// Panics if an invariant is violated. Returns the number of timers that have to be armed.
    #[cfg(debug_assertions)]
    pub(crate) fn check(&self, cx: &crate::context::Context) -> usize {
        let (mut sessions, mut held) = (0, 0);
        let mut timers = self.ext.catch_ups.orphans.len();
        for (&conn, state) in &self.conns {
            match state {
                Conn::AwaitHeader { .. } | Conn::Ext(Wait::Host(_)) => timers += 1,
                Conn::Ext(Wait::Check(_)) => {
                    let is_queued = self.ext.access.queue.contains(&conn);
                    assert!(is_queued, "invariant 2: {conn:?} is in no queue");
                }
                Conn::AwaitIncumbent(waiting) => {
                    timers += 1;
                    let knows = |it: &_| {
                        self.session(*it)
                            .is_some_and(|it| it.newcomer == Some(conn))
                    };
                    let waits =
                        !waiting.incumbents.is_empty() && waiting.incumbents.iter().all(knows);
                    assert!(waits, "invariant 2: {conn:?} waits for nobody");
                }
                Conn::Joined(session) => {
                    sessions += 1;
                    if let Some(until) = session.ext.pacing.as_ref().and_then(|it| it.held_until) {
                        held += 1;
                        assert!(
                            self.ext.held.contains(&(until, conn)),
                            "invariant 15: {conn:?}"
                        );
                    }
                    timers += 1 + usize::from(matches!(
                        session.delivery,
                        DeliveryState::Replaying { .. } | DeliveryState::AwaitHistory(_)
                    ));
                    let stage = session.catch_up().map(|it| &it.stage);
                    timers += usize::from(!matches!(stage, None | Some(Stage::Queued)));
                    let channel = cx.channels.get(session.group);
                    let is_member = channel
                        .is_some_and(|channel| channel.members.contains(&session.member(conn)));
                    let own = is_member || session.ext.feed.is_some();
                    assert!(own, "invariant 1: {conn:?} is not a member");
                }
            }
        }
        assert_eq!(held, self.ext.held.len(), "invariant 15");
        if let Some(&(first, _)) = self.ext.held.first() {
            let mut armed = cx.out.timers.iter();
            let has_timer =
                armed.any(|&(at, it)| it == Deadline::Work(Work::SendRate) && at <= first);
            assert!(has_timer, "invariant 15: timer");
        }
        for &(_, conn) in &self.ext.catch_ups.resumed_watchers {
            assert!(self.session(conn).is_some(), "invariant 16: {conn:?}");
        }
        assert_eq!(sessions, cx.out.stats.sessions, "invariant 1: sessions");
        timers
    }
}
