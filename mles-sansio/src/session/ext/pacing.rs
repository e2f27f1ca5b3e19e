//! Slows the sessions that send above their rate (spec: A8.2, A8.3).
//!
//! The runtime reads one message of such a session at a time. The node permits the next message
//! when the session's buckets have paid for all messages so far. Sessions with the same buckets
//! therefore take turns.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::api::Output;
use crate::context::{Context, Deadline, Work};
use crate::control::buckets::{Account, Terms};
use crate::control::{self, Pace};
use crate::session::{Session, Sessions};
use crate::types::limits::BATCH;
use crate::types::{ConnId, Instant};

/// The state of a session that has a rate.
#[derive(Clone, Debug)]
pub(crate) struct Pacing {
    pub(crate) account: Account,
    pub(crate) held_until: Option<Instant>,
}

/// Sessions by their [`Pacing::held_until`].
pub(crate) type Held = BTreeSet<(Instant, ConnId)>;

impl Session {
    pub(super) fn is_held(&self) -> bool {
        let pacing = self.ext.pacing.as_ref();
        pacing.is_some_and(|it| it.held_until.is_some())
    }

    /// The field that tells a held client for how long, with its comma (A8.6).
    #[inline]
    pub(super) fn wait_field(&self, now: Instant) -> Option<String> {
        let until = self.ext.pacing.as_ref()?.held_until?;
        Some(format!(
            r#","wait":{}"#,
            until.micros_since(now).div_ceil(1000)
        ))
    }

    /// Gives the session the rate that applies now.
    #[inline]
    pub(super) fn update_rate(&mut self, cx: &mut Context, conn: ConnId, held: &mut Held) {
        let (terms, key) = match self.ext.permit.as_deref() {
            Some(permit) => (permit.terms(), permit.key.as_ref()),
            None => (&Terms::default(), None),
        };
        let may_send = !self.ext.is_watcher && self.rights().may_write();
        let account = cx.ext.buckets.account(terms, key, self.ext.usage.source);
        let account = account.filter(|_| may_send);
        if account.as_ref() == self.ext.pacing.as_ref().map(|it| &it.account) {
            return;
        }
        if self.end_hold(conn, held) {
            self.record_activity(cx.now.mono);
        }
        self.ext.pacing = account.map(|account| {
            let held_until = None;
            Box::new(Pacing {
                account,
                held_until,
            })
        });
        // A8.1: a new session gets no message for free.
        let pace = match (
            self.ext.pacing.is_some(),
            self.hold_if_necessary(cx, conn, held),
        ) {
            (false, _) => Pace::Free,
            (true, true) => Pace::Hold,
            (true, false) => Pace::OneMessage,
        };
        set_pace(cx, conn, pace);
    }

    /// Takes a message from the session's buckets, and permits the next message now or later.
    pub(super) fn charge(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        held: &mut Held,
        length: usize,
    ) {
        let Some(pacing) = &self.ext.pacing else {
            return;
        };
        cx.ext
            .buckets
            .charge(cx.now.mono, &pacing.account, 1, length);
        self.end_hold(conn, held);
        if !self.hold_if_necessary(cx, conn, held) {
            set_pace(cx, conn, Pace::OneMessage);
        }
    }

    /// Permits the next frame, after one that was no message.
    pub(super) fn skip_charge(&self, cx: &mut Context, conn: ConnId) {
        if self.ext.pacing.is_some() && !self.is_held() {
            set_pace(cx, conn, Pace::OneMessage);
        }
    }

    /// Returns whether the session has to wait.
    fn hold_if_necessary(&mut self, cx: &mut Context, conn: ConnId, held: &mut Held) -> bool {
        let (now, who) = (cx.now.mono, self.ext.permit.as_ref().map(|it| it.who()));
        let Some(pacing) = &mut self.ext.pacing else {
            return false;
        };
        let Some(until) = cx.ext.buckets.ready_at(now, &pacing.account) else {
            return false;
        };
        pacing.held_until = Some(until);
        if held.first().is_none_or(|(first, _)| until < *first) {
            cx.out.timers.arm(until, Deadline::Work(Work::SendRate));
        }
        held.insert((until, conn)); // A8.2
        let (account, source) = (&pacing.account, self.ext.usage.source);
        let report = cx.ext.buckets.note_wait((now, until), account, who, source);
        cx.out.queue.extend(report.map(Output::Control));
        true
    }

    /// Returns whether the session was held.
    #[inline]
    pub(super) fn end_hold(&mut self, conn: ConnId, held: &mut Held) -> bool {
        let until = self.ext.pacing.as_mut().and_then(|it| it.held_until.take());
        until.is_some_and(|until| held.remove(&(until, conn)))
    }
}

impl Sessions {
    /// Applies changed rules, or a new default rate, to all sessions.
    pub(crate) fn update_rates(&mut self, cx: &mut Context) {
        for conn in Vec::from_iter(self.connections()) {
            if let Some(crate::session::Conn::Joined(session)) = self.conns.get_mut(&conn) {
                session.update_rate(cx, conn, &mut self.ext.held);
            }
        }
    }

    /// Permits the next message of the sessions whose wait is over.
    pub(crate) fn end_due_holds(&mut self, cx: &mut Context) {
        for _ in 0..BATCH {
            let due = self.ext.held.first().filter(|(at, _)| *at <= cx.now.mono);
            let Some(&(_, conn)) = due else {
                break;
            };
            let Some(crate::session::Conn::Joined(session)) = self.conns.get_mut(&conn) else {
                panic!("a held connection is a session");
            };
            session.end_hold(conn, &mut self.ext.held);
            session.record_activity(cx.now.mono); // A8.3
            set_pace(cx, conn, Pace::OneMessage);
        }
        if let Some(&(at, _)) = self.ext.held.first() {
            cx.out.timers.arm(at, Deadline::Work(Work::SendRate));
        }
    }

    /// Whether the runtime may have stopped reading a session, for its rate or for the archive.
    pub(crate) fn ext_is_paused(&self, conn: ConnId) -> bool {
        self.ext.slowdown.is_paused(conn) || self.session(conn).is_some_and(Session::is_held)
    }
}

fn set_pace(cx: &mut Context, conn: ConnId, pace: Pace) {
    cx.out
        .emit(Output::Control(control::Output::Pace(conn, pace)));
}
