//! Admits sessions by the rules of the node, and ends them when those change (spec: A4, A5, A6).

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use super::Wait;
use super::introspection::KeyWatch;
use crate::Arc;
use crate::access::{Denial, Floor, Grant, Refusal, Rights, Rules};
use crate::api::CloseReason;
use crate::context::{Context, Deadline, Work};
use crate::control::buckets::Terms;
use crate::session::{Conn, Effect, Joiner, Session, Sessions};
use crate::types::limits::BATCH;
use crate::types::{ConnId, Instant, Key, Name};
use crate::wire::auth::Auth;

/// The rules, and the headers that wait to be checked against them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Access {
    pub(crate) rules: Option<Arc<Rules>>,
    /// No grant ends before this wall-clock time.
    pub(super) earliest_end: Option<u64>,
    /// In the order of arrival. Some may have been closed.
    pub(crate) queue: VecDeque<ConnId>,
    /// When the time is over that the checks so far were given (A4.5).
    pub(crate) busy_until: Instant,
    /// How many headers the current event has taken from the queue.
    pub(crate) checks: usize,
}

/// What a session has been admitted with.
#[derive(Clone, Debug, PartialEq, Hash)]
pub(crate) struct Permit {
    pub(crate) key: Option<Key>,
    grant: Grant,
    /// The most that the runtime allows, whatever the rules say.
    limit: Rights,
    has_sent: bool,
    pub(crate) watch: Option<Box<KeyWatch>>,
}

/// A header that waits for its check.
#[derive(Clone, Debug)]
pub(crate) struct AwaitCheck {
    pub(crate) joiner: Joiner,
    pub(crate) auth: Option<Auth>,
}

impl Sessions {
    pub(crate) fn set_rules(&mut self, cx: &mut Context, rules: Arc<Rules>) -> Vec<Effect> {
        self.ext.private_channels.forget_other_keys(&rules);
        self.ext.access.rules = Some(rules);
        self.check_all(cx)
    }

    pub(crate) fn shared_rules(&self) -> Option<Arc<Rules>> {
        self.ext.access.rules.clone()
    }

    pub(crate) fn rules(&self) -> Option<&Rules> {
        self.ext.access.rules.as_deref()
    }

    /// Whether the end of a session's rule has come, so that [`check_all`](Self::check_all) is due.
    pub(crate) fn has_expired_grant(&self, unix: u64) -> bool {
        self.ext.access.earliest_end.is_some_and(|end| end <= unix)
    }

    /// Puts a header into the queue.
    pub(crate) fn await_check(&mut self, joiner: Joiner, auth: Option<Auth>) {
        let conn = joiner.conn;
        self.ext.access.queue.push_back(conn);
        let state = Conn::Ext(Wait::Check(Box::new(AwaitCheck { joiner, auth })));
        self.conns.insert(conn, state);
    }

    /// Checks headers from the queue, until one may join, their share of the time is used up, or
    /// the event has reached its limit on work.
    pub(crate) fn check_next(&mut self, cx: &mut Context) -> Option<Effect> {
        while let Some(&conn) = self.ext.access.queue.front() {
            let rules = self.ext.access.rules.clone()?;
            let ahead = self.ext.access.busy_until.since(cx.now.mono);
            if ahead > BURST {
                let at = cx.now.mono + (ahead - BURST / 2);
                cx.out.timers.arm(at, Deadline::Work(Work::HeaderCheck)); // A4.5
                return None;
            }
            if self.ext.access.checks >= BATCH || self.has_replayed_enough() {
                cx.out
                    .timers
                    .arm(cx.now.mono, Deadline::Work(Work::HeaderCheck));
                return None;
            }
            self.ext.access.checks += 1;
            self.ext.access.queue.pop_front();
            // A connection in the queue has this state until it ends.
            if let Some(Conn::Ext(Wait::Check(waiting))) = self.conns.remove(&conn) {
                self.ext.access.busy_until = cx.now.mono + (ahead + rules.check_time());
                if let Some(effect) = self.check_header(cx, &rules, *waiting) {
                    return Some(effect);
                }
            }
        }
        None
    }

    /// Refuses a header before it can disturb an incumbent (A4.2).
    fn check_header(&mut self, cx: &mut Context, rules: &Rules, it: AwaitCheck) -> Option<Effect> {
        if it.joiner.is_query() {
            return self.answer_query(cx, rules, it);
        }
        let AwaitCheck { mut joiner, auth } = it;
        if joiner.ext_is_feed() {
            return self.check_feed_header(cx, Some(rules), joiner, auth);
        }
        let (conn, uid, channel) = (joiner.conn, &joiner.uid, &joiner.channel);
        let key = match rules.find_key(uid, channel, auth.as_ref()) {
            Ok(key) => key,
            Err(violation) => return self.close_for_violation(cx, conn, violation), // A4.1
        };
        let limit = limit_of(joiner.ext.permit.as_deref());
        match limited(rules.decide(key, uid, channel, cx.now.unix), limit) {
            Ok(grant) if joiner.is_watcher() && !grant.rights.may_read() => {
                self.deny(cx, conn, Denial::WriteOnly, Some(grant.who)) // Q4.1
            }
            Ok(grant)
                if self
                    .ext
                    .private_channels
                    .refuses(cx, (key, &grant.terms), channel) =>
            {
                self.deny(cx, conn, Denial::TooManyChannels, Some(grant.who)) // Y3.3
            }
            Ok(grant) => {
                let mut permit = self.ext.access.permit(key.cloned(), grant);
                permit.limit = limit;
                if let Some(key) = key.filter(|_| joiner.ext.extensions.wants_access) {
                    permit.watch =
                        Some(Box::new(self.ext.access.watch_key(rules, key, cx.now.unix)));
                }
                joiner.ext.permit = Some(permit);
                self.claim_uid(cx, joiner)
            }
            Err(Refusal { denial, who, .. }) => self.deny(cx, conn, denial, who),
        }
    }

    /// Applies the rules to every session again (A6.1). The caller applies the effects afterwards, so
    /// that nobody who has lost a right gets the announcement of a newcomer.
    pub(crate) fn check_all(&mut self, cx: &mut Context) -> Vec<Effect> {
        let Some(rules) = self.ext.access.rules.clone() else {
            return Vec::new();
        };
        self.ext.access.earliest_end = None;
        // Newcomers come first: they would join when their incumbents are closed.
        let (mut conns, mut members) = (Vec::new(), Vec::new());
        for (&conn, state) in &self.conns {
            match state {
                Conn::AwaitIncumbent(waiting) => conns.push((conn, waiting.incumbents[0])),
                Conn::Joined(_) => members.push((conn, conn)),
                Conn::AwaitHeader { .. } | Conn::Ext(_) => {}
            }
        }
        let check = |(conn, member)| self.check_again(cx, &rules, conn, member);
        let effects = conns.into_iter().chain(members).filter_map(check).collect();
        self.update_rates(cx); // A8.1
        self.report_key_changes(cx, &rules);
        effects
    }

    /// `member` has the uid and the channel of `conn`.
    fn check_again(
        &mut self,
        cx: &mut Context,
        rules: &Rules,
        conn: ConnId,
        member: ConnId,
    ) -> Option<Effect> {
        let session = self.session(member)?;
        if session.ext.feed.is_some() {
            return self.check_feed_again(cx, rules, conn);
        }
        let (uid, channel) = (session.uid.clone(), &cx.channels.get(session.group)?.name);
        let permit = match self.conns.get_mut(&conn)? {
            Conn::Joined(session) => &mut session.ext.permit,
            Conn::AwaitIncumbent(waiting) => &mut waiting.joiner.ext.permit,
            Conn::AwaitHeader { .. } | Conn::Ext(_) => return None,
        };
        let is_member = conn == member;
        // Without a permit, it came before the first rules. A member may have sent messages since.
        let (key, had, who, has_sent) = match permit.as_deref() {
            Some(it) => (
                it.key.clone(),
                it.grant.rights,
                Some(it.grant.who.clone()),
                it.has_sent,
            ),
            None => (cx.config.key.clone(), Rights::ReadWrite, None, is_member),
        };
        let floor = floor_of(permit.as_deref());
        let limit = limit_of(permit.as_deref());
        let decided = rules.decide(key.as_ref(), &uid, channel, cx.now.unix);
        let denial = match limited(decided, limit) {
            Err(refusal) => refusal.denial, // A6.1
            Ok(grant) if had.may_read() && !grant.rights.may_read() => Denial::WriteOnly, // A6.1
            Ok(grant) if has_sent && !grant.rights.may_write() => Denial::ReadOnly, // A6.1
            // A6.2
            Ok(grant) if is_member && had != grant.rights && had != Rights::ReadWrite => {
                return self.close(cx, conn, CloseReason::Restarting);
            }
            // V4.5
            Ok(grant) if is_member && floor != grant.floor() => {
                return self.close(cx, conn, CloseReason::Restarting);
            }
            Ok(grant) => {
                let watch = permit.take().and_then(|permit| permit.watch);
                let renewed = permit.insert(self.ext.access.permit(key, grant)); // A6.2
                renewed.has_sent = has_sent;
                renewed.limit = limit;
                renewed.watch = watch;
                return None;
            }
        };
        // A6.1
        if key.is_some_and(|key| !rules.has_key(&key)) {
            return self.deny(cx, conn, Denial::Withdrawn, who);
        }
        self.deny(cx, conn, denial, who)
    }

    pub(crate) fn deny(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        denial: Denial,
        who: Option<Name>,
    ) -> Option<Effect> {
        self.refuse(cx, conn, Refusal::new(denial, who))
    }

    pub(super) fn refuse(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        mut refusal: Refusal,
    ) -> Option<Effect> {
        refusal.was_member = self.session(conn).is_some();
        cx.out.stats.violations += 1;
        self.close(cx, conn, CloseReason::Denied(refusal))
    }
}

impl Access {
    pub(crate) fn permit(&mut self, key: Option<Key>, grant: Grant) -> Box<Permit> {
        self.earliest_end = self.earliest_end.into_iter().chain(grant.end).min();
        Box::new(Permit {
            key,
            grant,
            limit: Rights::ReadWrite,
            has_sent: false,
            watch: None,
        })
    }
}

fn limit_of(permit: Option<&Permit>) -> Rights {
    permit.map_or(Rights::ReadWrite, |permit| permit.limit)
}

/// Reduces a decision of the rules to what the runtime allows.
fn limited(decided: Result<Grant, Refusal>, limit: Rights) -> Result<Grant, Refusal> {
    let grant = decided?;
    match grant.rights.within(limit) {
        Some(rights) => Ok(Grant { rights, ..grant }),
        None => Err(Refusal::new(Denial::NotAdmitted, Some(grant.who))),
    }
}

impl Permit {
    /// For a client that the runtime has admitted. `key` is the shared key.
    pub(super) fn of_host(key: Option<Key>, rights: Rights) -> Box<Self> {
        let grant = Grant {
            who: "host".into(),
            rights,
            end: None,
            may_moderate: false,
            from: 0,
            from_date: 0,
            terms: Terms::default(),
        };
        Box::new(Self {
            key,
            grant,
            limit: rights,
            has_sent: false,
            watch: None,
        })
    }

    pub(crate) fn who(&self) -> &Name {
        &self.grant.who
    }

    pub(super) fn terms(&self) -> &Terms {
        &self.grant.terms
    }

    /// Notes a message of the session. Returns the name of its rule.
    pub(super) fn use_write(&mut self) -> Name {
        self.has_sent = true;
        self.grant.who.clone()
    }

    /// Why a session without `write` lacks that permission (A5.1).
    pub(super) fn denial_of_writing(&self) -> Denial {
        if self.limit.may_write() {
            Denial::ReadOnly
        } else {
            Denial::AdmittedToRead
        }
    }
}

impl Joiner {
    /// Whether its replay may contain a message.
    pub(crate) fn wants_history(&self) -> bool {
        let may_read = self
            .ext
            .permit
            .as_ref()
            .is_none_or(|it| it.grant.rights.may_read());
        may_read
            && self
                .ext
                .extensions
                .replay
                .as_ref()
                .is_none_or(|it| it.last != Some(0))
    }

    pub(crate) fn who(&self) -> Option<Name> {
        Some(self.ext.permit.as_ref()?.grant.who.clone())
    }

    /// Its key, and what the rules say about its limits.
    pub(super) fn terms(&self) -> Option<(Option<&Key>, &Terms)> {
        let permit = self.ext.permit.as_ref()?;
        Some((permit.key.as_ref(), permit.terms()))
    }
}

fn floor_of(permit: Option<&Permit>) -> Floor {
    permit.map_or(Floor::default(), |permit| permit.grant.floor())
}

impl Session {
    pub(super) fn rights(&self) -> Rights {
        let permit = self.ext.permit.as_ref();
        permit.map_or(Rights::ReadWrite, |it| it.grant.rights)
    }

    /// It may not read older messages (V4.5).
    pub(crate) fn floor(&self) -> Floor {
        floor_of(self.ext.permit.as_deref())
    }

    pub(crate) fn hidden_before(&self) -> u64 {
        self.floor().position
    }

    pub(super) fn may_moderate(&self) -> bool {
        self.ext
            .permit
            .as_ref()
            .is_some_and(|it| it.grant.may_moderate)
    }
}

/// Time for checks in a row, before other events get their turn.
const BURST: Duration = Duration::from_millis(2);
