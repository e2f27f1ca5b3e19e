//! Narrows the list of a feed to what the rules allow (spec: Z1.3).

use alloc::vec::Vec;

use super::{Channels, Denial, Floor, Grant, Refusal, Rights, Rule, Rules};
use crate::control::buckets::Terms;
use crate::feed::{List, Scope};
use crate::types::{Key, Name};

impl Rules {
    /// What the holder of a key may read of a list as `uid`. The grant ends with the first rule that
    /// contributes to the scope.
    pub(crate) fn decide_feed(
        &self,
        key: Option<&Key>,
        uid: &str,
        list: &List,
        unix: u64,
    ) -> Result<(Grant, Scope), Refusal> {
        let own = key.map_or(&[][..], |key| self.of_key(key));
        let allows_uid = self.uid_test(own, uid);
        let may_list = |rule: &&Rule| {
            let is_current = !rule.is_expired(unix) && allows_uid(rule);
            rule.may_list && rule.rights.may_read() && is_current // Z1.3
        };
        let mut parts: Vec<(Channels, Floor)> = Vec::new();
        let mut sources: Vec<(Name, Option<u64>)> = Vec::new();
        for pattern in list.patterns() {
            let before = parts.len();
            if let Channels::One(channel) = pattern {
                let grant = self.decide(key, uid, channel, unix)?;
                // Z1.3
                if !grant.rights.may_read() {
                    return Err(Refusal::new(Denial::WriteOnly, Some(grant.who)));
                }
                parts.push((pattern.clone(), grant.floor()));
                sources.push((grant.who, grant.end));
                continue;
            }
            for rule in own.iter().chain(self.open()).filter(may_list) {
                let shared = rule.channels.iter().filter_map(|it| overlap(pattern, it));
                let known = parts.len();
                parts.extend(shared.map(|it| (it.clone(), self.upgrade.floor_of(rule))));
                sources.extend((parts.len() > known).then(|| (rule.who.clone(), rule.end)));
            }
            if parts.len() == before {
                let who = own.first().map(|rule| rule.who.clone());
                return Err(Refusal::new(why_no_list(key, own, unix), who));
            }
        }
        // A block of the key has to apply even if an open rule covers the first pattern (A9.2).
        let is_own = |who: &&Name| own.iter().any(|rule| rule.who == **who);
        let who = sources.iter().map(|(who, _)| who).find(is_own);
        let grant = Grant {
            who: who.unwrap_or(&sources[0].0).clone(),
            rights: Rights::Read,
            end: sources.iter().filter_map(|(_, end)| *end).min(),
            may_moderate: false,
            from: 0,
            from_date: 0,
            terms: Terms::default(),
        };
        Ok((grant, Scope::new(parts)))
    }
}

/// The channels that both a prefix of a feed and a pattern of a rule match.
fn overlap<'a>(prefix: &'a Channels, allowed: &'a Channels) -> Option<&'a Channels> {
    match (prefix, allowed) {
        (_, Channels::One(name)) => prefix.selects(name).then_some(allowed),
        (Channels::Prefix(wanted), Channels::Prefix(start)) if start.starts_with(&**wanted) => {
            Some(allowed)
        }
        (Channels::Prefix(wanted) | Channels::One(wanted), Channels::Prefix(start)) => {
            wanted.starts_with(&**start).then_some(prefix)
        }
    }
}

fn why_no_list(key: Option<&Key>, own: &[Rule], unix: u64) -> Denial {
    match key {
        None => Denial::NoKey,
        Some(_) if own.is_empty() => Denial::UnknownKey,
        Some(_) if own.iter().all(|rule| rule.is_expired(unix)) => Denial::Expired,
        Some(_) => Denial::NoList,
    }
}
