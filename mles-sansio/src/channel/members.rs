//! The sessions on a channel (spec: J1).

use alloc::collections::BTreeMap;

use super::ext;
use crate::types::{ConnId, Name};

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Members {
    /// The members that have their uid to themselves. The base protocol has no others.
    pub(super) sole: BTreeMap<Name, ConnId>,
    pub(crate) ext: ext::MembersState,
}

/// What a channel has to know of a session.
pub(crate) struct Member<'a> {
    pub(crate) uid: &'a Name,
    pub(crate) conn: ConnId,
    pub(crate) ext: ext::MemberTraits,
}

impl Members {
    pub(crate) fn insert(&mut self, member: &Member<'_>) {
        if !member.ext_shares_uid() {
            self.sole.insert(member.uid.clone(), member.conn);
        }
        self.ext_insert(member);
    }

    pub(crate) fn remove(&mut self, member: &Member<'_>) {
        if !member.ext_shares_uid() {
            self.sole.remove(member.uid);
        }
        self.ext_remove(member);
    }

    pub(crate) fn len(&self) -> usize {
        self.sole.len() + self.ext_len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The member that has this uid to itself.
    pub(crate) fn sole(&self, uid: &str) -> Option<ConnId> {
        self.sole.get(uid).copied()
    }

    pub(super) fn has_session_of(&self, uid: &Name) -> bool {
        self.sole.contains_key(uid) || self.ext_has_session_of(uid)
    }
}
