//! Finds the key of a header, and the rules that apply to it (spec: A4).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Range;
use core::time::Duration;

use super::names::BoundNames;
use super::{Channels, Denial, Floor, Grant, Refusal, ReservedName, Rights, Rule, Upgrade};
use crate::control::buckets::Terms;
use crate::types::{Key, Name, Violation};
use crate::wire::auth::{self, Auth};

/// All rules of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Rules {
    /// Sorted by key, so the open ones come first.
    rules: Vec<Rule>,
    /// Each key once, in the same order.
    keys: Vec<Key>,
    /// The index of each key by its digest.
    digests: BTreeMap<[u8; 32], usize>,
    names: BoundNames,
    check_time: Duration,
    /// How many private channels each key may create (Y3.2).
    pub(super) private_channels: u32,
    /// The channels with a reserved name that a rule lists by that name.
    listed: BTreeSet<Name>,
    /// The node sets this field in its own copy of the rules.
    pub(crate) upgrade: Upgrade,
}

impl Rules {
    /// The caller makes sure that no key ends with another one. Its holder could join under other
    /// channel names with the rights of the shorter key, and the other way round.
    #[must_use]
    pub fn new(mut rules: Vec<Rule>) -> Self {
        rules.sort_by(|a, b| bytes(a.key.as_ref()).cmp(bytes(b.key.as_ref())));
        let (mut keys, mut names, mut steps) = (Vec::new(), BTreeSet::new(), 0);
        for rule in &mut rules {
            steps += rule.channels.len().div_ceil(8) as u64;
            let Some(key) = &rule.key else {
                rule.name = None;
                continue;
            };
            names.extend(rule.name.clone());
            if keys.last() != Some(key) {
                keys.push(key.clone());
                steps += key.as_bytes().len() as u64 / 32;
            }
        }
        Self {
            rules,
            digests: keys.iter().map(Key::digest).zip(0..).collect(),
            keys,
            names: BoundNames::new(names),
            check_time: Duration::from_nanos(steps * STEP_NANOS),
            private_channels: 0,
            listed: BTreeSet::new(),
            upgrade: Upgrade::default(),
        }
    }

    /// Lets each key that may read and write join the channels with a [`ReservedName`], and create
    /// `limit` of them. A channel that a rule lists by its name stays restricted (Y3.2, Y3.3).
    #[must_use]
    pub fn with_private_channels(mut self, limit: u32) -> Self {
        let patterns = self.rules.iter().flat_map(|rule| &rule.channels);
        let listed = patterns.filter_map(|pattern| match pattern {
            Channels::One(name) => ReservedName::of(name).map(|_| name.clone()),
            Channels::Prefix(_) => None,
        });
        (self.private_channels, self.listed) = (limit, listed.collect());
        self
    }

    /// Whether the holder of a key may write to any channel.
    pub(crate) fn allows_writing(&self, key: Option<&Key>, unix: u64) -> bool {
        let own = key.and_then(|key| self.known_key(key));
        let own = own.map_or(&[][..], |key| self.of_key(key));
        let mut rules = own.iter().chain(self.open());
        rules.any(|rule| rule.rights.may_write() && !rule.is_expired(unix))
    }

    /// Whether a rule is for a channel, by its own list or because the channel is private.
    pub(crate) fn covers(&self, rule: &Rule, channel: &str) -> bool {
        let is_private = || ReservedName::of(channel).is_some() && !self.listed.contains(channel);
        let has_extra = rule.key.is_some() && rule.rights == Rights::ReadWrite; // Y3.2
        rule.covers(channel) || self.private_channels > 0 && has_extra && is_private()
    }

    /// The bound name that a uid belongs to (A4.3).
    pub(crate) fn owner(&self, uid: &str) -> Option<&Name> {
        self.names.owner(uid)
    }

    /// Also refuses a uid that only resembles the bound name of another key (A4.3).
    ///
    /// `fold` must return the same text for names that resemble each other, as `spec/access.md`
    /// defines it. The caller supplies the function because this crate has no Unicode tables.
    /// Without it, names are compared byte by byte.
    #[must_use]
    pub fn with_resemblance(mut self, fold: fn(&str) -> String) -> Self {
        self.names.set_fold(fold);
        self
    }

    /// The rules, in the order of their keys.
    ///
    /// [Unstable](crate::unstable).
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Rule> {
        self.rules.iter()
    }

    /// The key of a header (A4.1).
    pub(crate) fn find_key(
        &self,
        uid: &str,
        channel: &str,
        auth: Option<&Auth>,
    ) -> Result<Option<&Key>, Violation> {
        match auth {
            Some(auth) => auth::find_key(uid, channel, auth, &self.keys),
            None => Ok(None),
        }
    }

    /// The share of a node's time that one header gets: more than the search for its key takes (A4.5).
    pub(crate) fn check_time(&self) -> Duration {
        self.check_time
    }

    /// What the holder of a key may do as `uid` on a channel (A4.2). `unix` is the time in
    /// microseconds since 1970.
    ///
    /// # Errors
    ///
    /// Why no rule applies. Open rules apply also if no rule has the key.
    pub fn decide(
        &self,
        key: Option<&Key>,
        uid: &str,
        channel: &str,
        unix: u64,
    ) -> Result<Grant, Refusal> {
        let own = key.map_or(&[][..], |key| self.of_key(key));
        let (open, allows_uid) = (self.open(), self.uid_test(own, uid));
        let is_current = |rule: &Rule| self.covers(rule, channel) && !rule.is_expired(unix);
        let mut current = own.iter().chain(open).filter(|rule| is_current(rule));

        let mut applying = current.clone().filter(|rule| allows_uid(rule));
        if let Some(first) = applying.next() {
            let all = || [first].into_iter().chain(applying.clone());
            let reading = || all().filter(|rule| rule.rights.may_read());
            let is_personal = first.key.is_some() && !first.is_shared;
            // A8.1
            let rate = match first.key {
                Some(_) => own.iter().find_map(|rule| rule.rate),
                None => all().find_map(|rule| rule.rate),
            };
            // The extra permission is limited, and does not include moderation (Y3.2, Y3.3).
            let lists_it = |rule: &Rule| self.private_channels == 0 || rule.covers(channel);
            let may_write_anyway = all().any(|rule| rule.rights.may_write() && lists_it(rule));
            let is_extra = !may_write_anyway && !all().all(lists_it);
            let moderates = |rule: &Rule| rule.may_moderate && rule.key.is_some() && lists_it(rule);
            let floor = match ReservedName::of(channel) {
                Some(ReservedName::Personal) => Floor::default(), // Y3.4
                Some(ReservedName::Shared) | None => reading()
                    .map(|rule| self.upgrade.floor_of(rule))
                    .min()
                    .unwrap_or_default(),
            };
            let grant = Grant {
                terms: Terms {
                    rate,
                    is_personal,
                    private_channels: is_extra.then_some(self.private_channels),
                },
                who: first.who.clone(),
                rights: first.rights,
                end: first.end,
                may_moderate: reading().any(moderates),
                from: floor.position,
                from_date: floor.date,
            };
            let add = |grant: Grant, rule: &Rule| Grant {
                rights: grant.rights.plus(rule.rights), // A4.2
                end: grant.end.into_iter().chain(rule.end).min(),
                ..grant
            };
            return Ok(applying.fold(grant, add));
        }

        // A4.4
        let find = |test: &dyn Fn(&Rule) -> bool| own.iter().find(|rule| test(rule));
        let (denial, rule) = if is_revoked(own) {
            (
                Denial::Expired,
                find(&|rule| self.covers(rule, channel) && allows_uid(rule)),
            )
        } else if current.any(|rule| rule.name.is_none()) {
            (Denial::NameTaken, find(&is_current))
        } else if key.is_none() {
            (Denial::NoKey, None)
        } else if own.is_empty() {
            (Denial::UnknownKey, None)
        } else if let Some(rule) = find(&|rule| self.covers(rule, channel) && allows_uid(rule)) {
            (Denial::Expired, Some(rule))
        } else if own.iter().all(|rule| rule.is_expired(unix)) {
            (Denial::Expired, None)
        } else if let Some(rule) = find(&is_current) {
            (Denial::OtherName, Some(rule))
        } else {
            (Denial::OtherChannel, None)
        };
        let who = rule.or(own.first()).map(|rule| rule.who.clone());
        Err(Refusal::new(denial, who))
    }

    /// Tests whether a rule lets the holder of the rules `own` use a uid.
    pub(super) fn uid_test(&self, own: &[Rule], uid: &str) -> impl Fn(&Rule) -> bool {
        let owner = self.names.owner(uid);
        let is_own = |name: &Name| has_name(own, name);
        let is_free = owner.map_or_else(|| !self.names.is_imitation(uid, is_own), is_own);
        move |rule| match &rule.name {
            Some(name) => Some(name) == owner, // A4.3
            None => is_free,                   // A4.3
        }
    }

    /// The rules without a key.
    pub(super) fn open(&self) -> &[Rule] {
        &self.rules[self.with_key(None)]
    }

    /// Whether a uid belongs to a name that this key is bound to (A4.3).
    pub(crate) fn owns(&self, key: &Key, uid: &str) -> bool {
        let owner = self.names.owner(uid);
        owner.is_some_and(|name| has_name(self.of_key(key), name))
    }

    /// Finds a key that a client has sent as it is.
    pub(crate) fn known_key(&self, key: &Key) -> Option<&Key> {
        self.key_by_digest(&key.digest())
    }

    pub(crate) fn key_by_digest(&self, digest: &[u8; 32]) -> Option<&Key> {
        self.keys.get(*self.digests.get(digest)?)
    }

    pub(crate) fn of_key(&self, key: &Key) -> &[Rule] {
        &self.rules[self.with_key(Some(key))]
    }

    pub(crate) fn has_key(&self, key: &Key) -> bool {
        !self.of_key(key).is_empty()
    }

    fn with_key(&self, key: Option<&Key>) -> Range<usize> {
        let key = bytes(key);
        let start = self
            .rules
            .partition_point(|it| bytes(it.key.as_ref()) < key);
        start
            ..self
                .rules
                .partition_point(|it| bytes(it.key.as_ref()) <= key)
    }
}

/// Whether the key with the rules `own` is revoked.
fn is_revoked(own: &[Rule]) -> bool {
    !own.is_empty() && own.iter().all(|rule| rule.is_expired(0))
}

/// A revoked key still reserves its names, but may not use them, even on an open channel (A4.3).
fn has_name(own: &[Rule], name: &Name) -> bool {
    !is_revoked(own) && own.iter().any(|rule| rule.name.as_ref() == Some(name))
}

fn bytes(key: Option<&Key>) -> &[u8] {
    key.map_or(&[], Key::as_bytes)
}

/// The share for one rule. Its hash takes half of that on a small server.
const STEP_NANOS: u64 = 80;

/// Two uids with the same result may edit each other's messages (Y2.3).
pub(crate) fn owner_or_uid<'a>(rules: Option<&'a Rules>, uid: &'a str) -> &'a str {
    let owner = rules.and_then(|rules| rules.owner(uid));
    owner.map_or(uid, |owner| owner)
}
