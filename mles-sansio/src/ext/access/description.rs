//! Describes a key to its holder (spec: A10).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Channels, Denial, Refusal, Rights, Rule, Rules};
use crate::types::{Frame, Key, Name};
use crate::wire::json;

impl Rules {
    /// The reply to a query for a channel.
    pub(crate) fn describe(&self, key: &Key, channel: &str, unix: u64) -> Result<Frame, Refusal> {
        if self.current(key, unix).next().is_none() {
            let who = self.of_key(key).first().map(|rule| rule.who.clone());
            return Err(Refusal::new(Denial::Expired, who)); // A10.2
        }
        let fields = self.fields(key, unix);
        let tag = tag_of(&fields, key);
        let name = name_field(self.name_on(key, channel, unix));
        Ok(Frame::text(format!(
            r#"{{{fields},"access":"{tag:016x}"{name}}}"#
        )))
    }

    /// A number that changes with the key's description.
    pub(crate) fn tag(&self, key: &Key, unix: u64) -> u64 {
        tag_of(&self.fields(key, unix), key)
    }

    /// When the key's description changes by itself.
    pub(crate) fn next_expiry(&self, key: &Key, unix: u64) -> Option<u64> {
        self.current(key, unix).filter_map(|rule| rule.end).min()
    }

    fn current(&self, key: &Key, unix: u64) -> impl Iterator<Item = &Rule> + use<'_> {
        self.of_key(key)
            .iter()
            .filter(move |rule| !rule.is_expired(unix))
    }

    /// A10.4
    fn name_on(&self, key: &Key, channel: &str, unix: u64) -> Option<&Name> {
        let covering = || {
            self.current(key, unix).chain(self.open()).filter(|rule| {
                !channel.is_empty() && !rule.is_expired(unix) && self.covers(rule, channel)
            })
        };
        if covering().next().is_none() {
            return self.current(key, unix).find_map(|rule| rule.name.as_ref());
        }
        let without_name = covering()
            .filter(|rule| rule.name.is_none())
            .map(|rule| rule.rights)
            .reduce(Rights::plus);
        covering()
            .filter(|rule| without_name.is_none_or(|rights| rights.plus(rule.rights) != rights))
            .find_map(|rule| rule.name.as_ref())
    }

    /// The fields `rules` and `private`.
    fn fields(&self, key: &Key, unix: u64) -> String {
        let rules: Vec<_> = self.current(key, unix).map(rule_object).collect();
        let (rules, has_private) = (rules.join(","), self.private_channels > 0);
        format!(r#""rules":[{rules}],"private":{has_private}"#)
    }
}

/// Without the key, a client that has only an `auth` could test guesses of channel names.
fn tag_of(fields: &str, key: &Key) -> u64 {
    let mac = hmac_sha256::HMAC::mac(fields, key.as_bytes());
    u64::from_be_bytes(core::array::from_fn(|index| mac[index]))
}

fn rule_object(rule: &Rule) -> String {
    let may_read = rule.rights.may_read();
    let permissions = [
        may_read.then_some("read"),
        rule.rights.may_write().then_some("write"),
        (may_read && rule.may_moderate).then_some("moderate"),
        (may_read && rule.may_list).then_some("list"),
    ];
    let permissions: Vec<_> = permissions.into_iter().flatten().map(quoted).collect();
    let (mut channels, mut prefixes) = (Vec::new(), Vec::new());
    for pattern in &rule.channels {
        match pattern {
            Channels::One(name) => channels.push(quoted(name)),
            Channels::Prefix(prefix) => prefixes.push(quoted(prefix)),
        }
    }
    format!(
        r#"{{"permissions":[{}],"channels":[{}],"prefixes":[{}]{}}}"#,
        permissions.join(","),
        channels.join(","),
        prefixes.join(","),
        name_field(rule.name.as_ref()),
    )
}

fn name_field(name: Option<&Name>) -> String {
    name.map_or_else(String::new, |name| format!(r#","name":{}"#, quoted(name)))
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", json::escaped(text))
}
