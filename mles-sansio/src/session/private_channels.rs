//! Counts the private channels that each key has created (spec: Y3.3).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::access::Rules;
use crate::api::{GroupId, Key, Name};
use crate::context::Context;
use crate::control::buckets::Terms;

/// The channels by the digest of the key. Some of them may no longer exist.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct PrivateChannels(BTreeMap<[u8; 32], Vec<GroupId>>);

impl PrivateChannels {
    /// Whether a client would create a channel above the limit of its key.
    pub(crate) fn refuses(
        &self,
        cx: &Context,
        (key, terms): (Option<&Key>, &Terms),
        channel: &str,
    ) -> bool {
        let (Some(key), Some(limit)) = (key, terms.private_channels) else {
            return false;
        };
        let created = self.0.get(&key.digest()).into_iter().flatten();
        let existing = created.filter(|it| cx.channels.get(**it).is_some());
        cx.channels.id(channel).is_none() && existing.count() >= limit as usize
    }

    /// Returns the id of a channel. If a client has to create the channel, that may count against
    /// its key.
    pub(crate) fn get_or_create(
        &mut self,
        cx: &mut Context,
        client: Option<(Option<&Key>, &Terms)>,
        channel: &Name,
    ) -> GroupId {
        let Some((
            Some(key),
            Terms {
                private_channels: Some(_),
                ..
            },
        )) = client
        else {
            return cx.channels.get_or_create(channel);
        };
        cx.channels.id(channel).unwrap_or_else(|| {
            let created = self.0.entry(key.digest()).or_default();
            created.retain(|it| cx.channels.get(*it).is_some());
            let group = cx.channels.get_or_create(channel);
            created.push(group);
            group
        })
    }

    pub(super) fn forget_other_keys(&mut self, rules: &Rules) {
        self.0.retain(|it, _| rules.key_by_digest(it).is_some());
    }
}
