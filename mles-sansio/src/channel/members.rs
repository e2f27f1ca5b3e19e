//! The sessions on a channel (spec: J1).

use alloc::collections::{BTreeMap, BTreeSet};

use crate::access::Floor;
use crate::api::{ConnId, Name};

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Members {
    /// The members that have their uid to themselves. The base protocol has no others.
    sole: BTreeMap<Name, ConnId>,

    // Extensions
    /// Devices and watchers.
    sharing: BTreeSet<MemberKey>,
    /// How many members get envelopes (E1.1).
    pub(crate) with_token: usize,
    /// How many of those get live stubs (V1.6).
    pub(crate) with_stubs: usize,
    /// Some member may not read older messages (V4.5).
    pub(crate) floor: Floor,
}

/// What a channel has to know of a session.
pub(crate) struct Member<'a> {
    pub(crate) uid: &'a Name,
    pub(crate) conn: ConnId,
    pub(crate) kind: MemberKind,
    pub(crate) has_token: bool,
    pub(crate) gets_live_stubs: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum MemberKind {
    Sole,
    /// It shares its uid with the other devices of its person (Y1.2).
    Device,
    /// It takes no uid (Q4.1).
    Watcher,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct MemberKey {
    uid: Name,
    kind: MemberKind,
    /// The first 19 decimal digits of `conn`, padded on the right. Connections thus sort as text, which is the
    /// order of outputs in recorded runs.
    digits: u64,
    conn: ConnId,
}

impl MemberKey {
    fn new(uid: &Name, kind: MemberKind, conn: ConnId) -> Self {
        let padding = 18_u32.checked_sub(conn.0.max(1).ilog10());
        let digits = padding.map_or(conn.0 / 10, |zeros| conn.0 * 10_u64.pow(zeros));
        Self {
            uid: uid.clone(),
            kind,
            digits,
            conn,
        }
    }
}

impl Member<'_> {
    fn key(&self) -> MemberKey {
        MemberKey::new(self.uid, self.kind, self.conn)
    }
}

impl Members {
    /// Adds a member that may read the messages from `floor` on.
    pub(crate) fn insert(&mut self, member: &Member<'_>, floor: Floor) {
        if member.kind == MemberKind::Sole {
            self.sole.insert(member.uid.clone(), member.conn);
        } else {
            self.sharing.insert(member.key());
        }
        self.with_token += usize::from(member.has_token);
        self.with_stubs += usize::from(member.gets_live_stubs);
        self.floor = self.floor.and(floor);
    }

    pub(crate) fn remove(&mut self, member: &Member<'_>) {
        if member.kind == MemberKind::Sole {
            self.sole.remove(member.uid);
        } else {
            self.sharing.remove(&member.key());
        }
        self.with_token -= usize::from(member.has_token);
        self.with_stubs -= usize::from(member.gets_live_stubs);
        if self.is_empty() {
            self.floor = Floor::default();
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.sole.len() + self.sharing.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The member that has this uid to itself.
    pub(crate) fn sole(&self, uid: &str) -> Option<ConnId> {
        self.sole.get(uid).copied()
    }

    /// The members with this uid, without watchers.
    pub(crate) fn sessions_of(&self, uid: &Name) -> impl Iterator<Item = ConnId> {
        // A range costs more than a lookup, and most channels have no devices.
        let devices = (!self.sharing.is_empty()).then(|| {
            let first = |kind| MemberKey::new(uid, kind, ConnId(0));
            self.sharing
                .range(first(MemberKind::Device)..first(MemberKind::Watcher))
        });
        let devices = devices.into_iter().flatten().map(|key| key.conn);
        self.sole(uid).into_iter().chain(devices)
    }

    pub(super) fn has_session_of(&self, uid: &Name) -> bool {
        self.sole.contains_key(uid)
            || !self.sharing.is_empty() && self.sessions_of(uid).next().is_some()
    }

    /// All members, by uid and then by kind.
    pub(crate) fn iter(&self) -> impl Iterator<Item = ConnId> {
        let mut sole = self.sole.iter().peekable();
        let mut sharing = self.sharing.iter().peekable();
        core::iter::from_fn(move || {
            match sharing.next_if(|key| sole.peek().is_none_or(|(uid, _)| key.uid < **uid)) {
                Some(key) => Some(key.conn),
                None => sole.next().map(|(_, conn)| *conn),
            }
        })
    }

    #[cfg(debug_assertions)]
    pub(crate) fn contains(&self, member: &Member<'_>) -> bool {
        self.sole(member.uid) == Some(member.conn) || self.sharing.contains(&member.key())
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::MemberKind::{Device, Sole, Watcher};
    use super::*;

    impl Members {
        pub(crate) fn add(&mut self, uid: &str, kind: MemberKind, conn: ConnId) {
            let member = Member {
                uid: &uid.into(),
                conn,
                kind,
                has_token: false,
                gets_live_stubs: false,
            };
            self.insert(&member, Floor::default());
        }
    }

    #[test]
    fn members_sort_by_uid_then_kind_then_the_digits_of_the_connection() {
        let sorted = [
            ("al", Sole, 7),
            ("al", Watcher, 3),
            ("ann", Device, 0),
            ("ann", Device, 1),
            ("ann", Device, 10),
            ("ann", Device, u64::MAX),
            ("ann", Device, 9),
            ("ann", Watcher, 2),
            ("bob", Sole, 4),
        ];
        let mut members = Members::default();
        for (uid, kind, conn) in sorted.into_iter().rev() {
            members.add(uid, kind, ConnId(conn));
        }
        let conns = sorted.map(|(.., conn)| ConnId(conn));
        assert_eq!(Vec::from_iter(members.iter()), conns);
        assert_eq!(
            Vec::from_iter(members.sessions_of(&"ann".into())),
            conns[2..7]
        );
    }
}
