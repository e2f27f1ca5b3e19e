//! What `spec/access.md` says about a session, rule by rule and without any index.

use mles_sansio::Key;
use mles_sansio::access::{Channels, Denial, Rule};

/// Who a client says it is, and the key that it has.
#[derive(Clone, Debug)]
pub(super) struct Claim {
    pub(super) uid: &'static str,
    pub(super) channel: &'static str,
    pub(super) key: Option<Key>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct May {
    pub(super) read: bool,
    pub(super) write: bool,
}

pub(super) const ALL: May = May {
    read: true,
    write: true,
};

pub(super) const NONE: May = May {
    read: false,
    write: false,
};

/// How a session ends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum End {
    /// With 4001.
    Denied(Denial),
    /// With 1012.
    Restart,
}

impl Claim {
    fn has_unknown_key(&self, rules: &[Rule]) -> bool {
        self.key.is_some() && rules.iter().all(|rule| rule.key != self.key)
    }

    /// A4.1
    pub(super) fn join(&self, rules: &[Rule], unix: u64) -> Result<May, End> {
        match self.has_unknown_key(rules) {
            true => Err(End::Denied(Denial::UnknownKey)),
            false => self.rights(rules, unix).map_err(End::Denied),
        }
    }

    /// A6.1, A6.2. Only a member comes back for a new right: a newcomer has not had its replay.
    pub(super) fn stay(
        &self,
        (rules, unix): (&[Rule], u64),
        had: May,
        (is_member, has_sent): (bool, bool),
    ) -> Result<May, End> {
        let denial = match self.rights(rules, unix) {
            Err(denial) => denial,
            Ok(may) if had.read && !may.read => Denial::WriteOnly,
            Ok(may) if had.write && !may.write && has_sent => Denial::ReadOnly,
            Ok(may) if is_member && (may.read && !had.read || may.write && !had.write) => {
                return Err(End::Restart);
            }
            Ok(may) => return Ok(may),
        };
        let is_gone = self.has_unknown_key(rules);
        Err(End::Denied(if is_gone {
            Denial::Withdrawn
        } else {
            denial
        }))
    }

    /// A4.2, A4.3, A4.4
    fn rights(&self, rules: &[Rule], unix: u64) -> Result<May, Denial> {
        let names = || {
            rules
                .iter()
                .filter(|it| it.key.is_some())
                .flat_map(|it| it.name.as_deref())
        };
        let matches = |name: &&str| (2..=9).any(|n| format!("{name}-{n}") == self.uid);
        let owner = names()
            .find(|name| *name == self.uid)
            .or_else(|| names().find(matches));
        let own = || {
            rules
                .iter()
                .filter(|it| it.key.is_some() && it.key == self.key)
        };
        let is_named = |rule: &Rule| rule.key.is_some() && rule.name.is_some();
        let allows = |rule: &Rule| match is_named(rule) {
            true => rule.name.as_deref() == owner,
            false => owner.is_none() || own().any(|it| it.name.as_deref() == owner),
        };
        let covers = |rule: &Rule| {
            rule.channels.iter().any(|it| match it {
                Channels::One(name) => &**name == self.channel,
                Channels::Prefix(prefix) => self.channel.starts_with(&**prefix),
            })
        };
        let is_valid = |rule: &Rule| rule.end.is_none_or(|end| unix < end);
        let usable = || {
            let has_key = rules
                .iter()
                .filter(|it| it.key.is_none() || it.key == self.key);
            has_key.filter(|it| covers(it) && is_valid(it))
        };
        let read = usable().any(|it| allows(it) && it.rights.may_read());
        let write = usable().any(|it| allows(it) && it.rights.may_write());
        if read || write {
            Ok(May { read, write })
        } else if usable().any(|it| !is_named(it)) {
            Err(Denial::NameTaken)
        } else if self.key.is_none() {
            Err(Denial::NoKey)
        } else if own().any(|it| covers(it) && allows(it)) || !own().any(is_valid) {
            Err(Denial::Expired)
        } else if own().any(|it| covers(it) && is_valid(it)) {
            Err(Denial::OtherName)
        } else {
            Err(Denial::OtherChannel)
        }
    }
}
