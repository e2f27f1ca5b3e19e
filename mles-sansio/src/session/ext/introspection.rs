//! Answers queries, and tells sessions when their keys change (spec: A10, A11).

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use super::access::{Access, AwaitCheck};
use crate::access::{Denial, Refusal, Rights, Rules};
use crate::api::{CloseReason, Output};
use crate::context::Context;
use crate::ext::wire::query::{self, Query};
use crate::session::{Conn, Effect, Joiner, Session, Sessions};
use crate::types::{ConnId, Frame, Key, Source, Violation};

/// The state of a session whose header has `access`.
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
pub(crate) struct KeyWatch {
    tag: u64,
    /// Nothing before the answer.
    told: Option<Standing>,
}

/// The content of a notice (A11.2).
#[derive(Clone, Copy, Debug, PartialEq, Hash)]
struct Standing {
    tag: u64,
    rights: Rights,
    may_moderate: bool,
}

impl Joiner {
    pub(super) fn is_query(&self) -> bool {
        &*self.uid == query::UID
    }
}

impl Sessions {
    /// Queues a first frame that is a query instead of a header. Returns whether it is one (A10.2).
    pub(crate) fn ext_take_query(
        &mut self,
        cx: &Context,
        conn: ConnId,
        source: Source,
        frame: &Frame,
        violation: Violation,
    ) -> bool {
        let is_answered = self.ext.access.rules.is_some() && !cx.config.host_admits;
        let may_be_query = is_answered && violation == Violation::HeaderMissingMember;
        let Some(query) = may_be_query.then(|| Query::parse(frame)).flatten() else {
            return false;
        };

        let joiner = Joiner {
            conn,
            uid: query::UID.into(),
            channel: query.channel,
            ext: super::ext_joiner_state(source, None),
        };
        self.await_check(joiner, Some(query.auth));
        true
    }

    /// A10.2
    pub(super) fn answer_query(
        &mut self,
        cx: &mut Context,
        rules: &Rules,
        query: AwaitCheck,
    ) -> Option<Effect> {
        let Joiner { conn, channel, .. } = query.joiner;
        let key = match rules.find_key(query::UID, &channel, query.auth.as_ref()) {
            Ok(Some(key)) => key,
            Ok(None) => return self.deny(cx, conn, Denial::NoKey, None),
            Err(violation) => return self.close_for_violation(cx, conn, violation),
        };
        match rules.describe(key, &channel, cx.now.unix) {
            Ok(description) => {
                let frames = description.into();
                cx.out.emit(Output::Send { conn, frames });
                self.close(cx, conn, CloseReason::Answer)
            }
            Err(Refusal { denial, who, .. }) => self.deny(cx, conn, denial, who),
        }
    }

    /// Sends the notices of A11.2, after the permits were renewed.
    pub(super) fn report_key_changes(&mut self, cx: &mut Context, rules: &Rules) {
        // Many sessions can share a key.
        let mut tags = BTreeMap::new();
        for (&conn, state) in &mut self.conns {
            let permit = match state {
                Conn::Joined(session) => &mut session.ext.permit,
                Conn::AwaitIncumbent(waiting) => &mut waiting.joiner.ext.permit,
                Conn::AwaitHeader { .. } | Conn::Ext(_) => continue,
            };
            let Some(permit) = permit else { continue };
            let (Some(key), Some(watch)) = (&permit.key, &mut permit.watch) else {
                continue;
            };
            let current_tag = || self.ext.access.watch_key(rules, key, cx.now.unix).tag;
            watch.tag = *tags.entry(key.digest()).or_insert_with(current_tag);
            if let Some(told) = watch.told
                && let Conn::Joined(session) = state
                && !session.is_lagging()
                && let Some(standing) = session.tell_standing()
                && standing != told
            {
                let frames = standing.notice().into();
                cx.out.emit(Output::Send { conn, frames });
            }
        }
    }
}

impl Access {
    /// Also has the sessions checked when any rule of the key expires.
    pub(super) fn watch_key(&mut self, rules: &Rules, key: &Key, unix: u64) -> KeyWatch {
        let expiry = rules.next_expiry(key, unix);
        self.earliest_end = self.earliest_end.into_iter().chain(expiry).min();
        KeyWatch {
            tag: rules.tag(key, unix),
            told: None,
        }
    }
}

impl Session {
    /// The field `access` of the answer, after a comma, if the session has asked for it (A11.1).
    pub(super) fn access_field(&mut self) -> String {
        let field = |standing: Standing| format!(r#","access":"{:016x}""#, standing.tag);
        self.tell_standing().map(field).unwrap_or_default()
    }

    /// Returns the current standing, and notes that the client knows it.
    fn tell_standing(&mut self) -> Option<Standing> {
        let (rights, may_moderate) = (self.rights(), self.may_moderate());
        let watch = self.ext.permit.as_mut()?.watch.as_mut()?;
        watch.told = Some(Standing {
            tag: watch.tag,
            rights,
            may_moderate,
        });
        watch.told
    }
}

impl Standing {
    fn notice(self) -> Frame {
        let Self {
            tag,
            rights,
            may_moderate,
        } = self;
        let line =
            format!(r#"{{"access":"{tag:016x}","rights":"{rights}","moderate":{may_moderate}}}"#);
        Frame::text(line + "\n")
    }
}
