//! Lets the runtime decide who joins, before any key is checked ([`Config::host_admits`]).
//!
//! [`Config::host_admits`]: crate::Config::host_admits

use alloc::boxed::Box;
use alloc::format;

use super::Wait;
use super::access::Permit;
use crate::access::{Denial, HOST_PREFIX, Refusal, Rights};
use crate::api::Output;
use crate::context::{Context, Deadline};
use crate::control;
use crate::session::{Conn, Effect, Joiner, Sessions};
use crate::types::{ConnId, Instant};
use crate::wire::auth::Auth;

/// A header that waits for the runtime's decision.
#[derive(Clone, Debug)]
pub(crate) struct AwaitHost {
    pub(crate) joiner: Joiner,
    pub(crate) auth: Option<Auth>,
    /// That of the header (H3.1).
    pub(crate) deadline: Instant,
}

impl Sessions {
    pub(crate) fn ask_host(&mut self, cx: &mut Context, mut waiting: AwaitHost) -> Option<Effect> {
        let conn = waiting.joiner.conn;
        // A decision is about one session on one channel. A feed or a subscription would exceed it.
        if waiting.joiner.ext_is_feed() {
            return self.deny(cx, conn, Denial::NotAdmitted, None);
        }
        waiting.joiner.ext.extensions.push = None;

        cx.out.timers.arm(waiting.deadline, Deadline::Header(conn));
        cx.out.emit(Output::Control(control::Output::Decide {
            conn,
            uid: waiting.joiner.uid.clone(),
            channel: waiting.joiner.channel.clone(),
        }));
        self.conns
            .insert(conn, Conn::Ext(Wait::Host(Box::new(waiting))));
        None
    }

    /// The runtime admits a client that waits. The client still has to prove any configured key.
    pub(crate) fn host_admits(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        rights: Rights,
    ) -> Option<Effect> {
        let Some(Conn::Ext(Wait::Host(waiting))) = self.conns.get(&conn) else {
            return None;
        };
        if waiting.joiner.is_watcher() && !rights.may_read() {
            return self.deny(cx, conn, Denial::WriteOnly, None); // Q4.1
        }

        let (mut joiner, auth) = (waiting.joiner.clone(), waiting.auth.clone());
        self.remove(cx, conn);
        joiner.ext.permit = Some(Permit::of_host(cx.config.key.clone(), rights));
        self.check_key_or_rules(cx, joiner, auth)
    }

    /// The runtime refuses a client, or ends its session. Without a reason, the client tries again.
    pub(crate) fn host_refuses(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        reason: Option<&str>,
    ) -> Option<Effect> {
        if !self.owns(conn) {
            return None;
        }
        let Some(reason) = reason else {
            return self.deny(cx, conn, Denial::Undecided, None);
        };

        let mut refusal = Refusal::new(Denial::NotAdmitted, None);
        refusal.text = Some(format!("{HOST_PREFIX}{}", shortened(reason)).into()); // A7.2
        self.refuse(cx, conn, refusal)
    }

    /// The time for a header and its admission is over.
    pub(crate) fn ext_decision_timed_out(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
    ) -> Option<Effect> {
        self.deny(cx, conn, Denial::Undecided, None)
    }
}

/// As much of a reason as fits into a close frame, after the prefix (A7.2).
pub(super) fn shortened(reason: &str) -> &str {
    let most = 123 - HOST_PREFIX.len();
    let end = (0..=most).rfind(|end| reason.is_char_boundary(*end));
    &reason[..end.unwrap_or(0)]
}
