//! Members that share a uid or take none, and what the members may read (spec: Y1, Q4, V4.5).

use alloc::collections::BTreeSet;

use crate::access::Floor;
use crate::channel::members::{Member, Members};
use crate::types::{ConnId, Name};

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct MembersState {
    /// Devices and watchers.
    sharing: BTreeSet<MemberKey>,
    /// How many members get envelopes (E1.1).
    pub(crate) with_token: usize,
    /// How many of those get live stubs (V1.6).
    pub(crate) with_stubs: usize,
    /// Some member may not read older messages (V4.5).
    pub(crate) floor: Floor,
}

pub(crate) struct MemberTraits {
    pub(crate) kind: MemberKind,
    pub(crate) has_token: bool,
    pub(crate) gets_live_stubs: bool,
    /// It may not read older messages.
    pub(crate) floor: Floor,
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
    #[inline]
    pub(crate) fn ext_shares_uid(&self) -> bool {
        self.ext.kind != MemberKind::Sole
    }

    fn key(&self) -> MemberKey {
        MemberKey::new(self.uid, self.ext.kind, self.conn)
    }
}

impl Members {
    #[inline]
    pub(crate) fn ext_insert(&mut self, member: &Member<'_>) {
        if member.ext_shares_uid() {
            self.ext.sharing.insert(member.key());
        }
        self.ext.with_token += usize::from(member.ext.has_token);
        self.ext.with_stubs += usize::from(member.ext.gets_live_stubs);
        self.ext.floor = self.ext.floor.and(member.ext.floor);
    }

    #[inline]
    pub(crate) fn ext_remove(&mut self, member: &Member<'_>) {
        if member.ext_shares_uid() {
            self.ext.sharing.remove(&member.key());
        }
        self.ext.with_token -= usize::from(member.ext.has_token);
        self.ext.with_stubs -= usize::from(member.ext.gets_live_stubs);
        if self.is_empty() {
            self.ext.floor = Floor::default();
        }
    }

    #[inline]
    pub(crate) fn ext_len(&self) -> usize {
        self.ext.sharing.len()
    }

    pub(crate) fn ext_has_session_of(&self, uid: &Name) -> bool {
        !self.ext.sharing.is_empty() && self.sessions_of(uid).next().is_some()
    }

    /// The members with this uid, without watchers.
    pub(crate) fn sessions_of(&self, uid: &Name) -> impl Iterator<Item = ConnId> {
        // A range costs more than a lookup, and most channels have no devices.
        let devices = (!self.ext.sharing.is_empty()).then(|| {
            let first = |kind| MemberKey::new(uid, kind, ConnId(0));
            self.ext
                .sharing
                .range(first(MemberKind::Device)..first(MemberKind::Watcher))
        });
        let devices = devices.into_iter().flatten().map(|key| key.conn);
        self.sole(uid).into_iter().chain(devices)
    }

    /// All members, by uid and then by kind.
    pub(crate) fn iter(&self) -> impl Iterator<Item = ConnId> {
        let mut sole = self.sole.iter().peekable();
        let mut sharing = self.ext.sharing.iter().peekable();
        core::iter::from_fn(move || {
            match sharing.next_if(|key| sole.peek().is_none_or(|(uid, _)| key.uid < **uid)) {
                Some(key) => Some(key.conn),
                None => sole.next().map(|(_, conn)| *conn),
            }
        })
    }

    #[cfg(debug_assertions)]
    pub(crate) fn contains(&self, member: &Member<'_>) -> bool {
        self.sole(member.uid) == Some(member.conn) || self.ext.sharing.contains(&member.key())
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
                ext: MemberTraits {
                    kind,
                    has_token: false,
                    gets_live_stubs: false,
                    floor: Floor::default(),
                },
            };
            self.insert(&member);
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
