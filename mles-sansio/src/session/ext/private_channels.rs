//! Counts the private channels that each key has created (spec: Y3.3).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::access::Rules;
use crate::context::Context;
use crate::control::buckets::Terms;
use crate::types::{GroupId, Key, Name};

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
        let own = cx.channels.id(channel);
        let others = created.filter(|it| Some(**it) != own && cx.channels.get(**it).is_some());
        created_channel(cx, channel).is_none() && others.count() >= limit as usize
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
        created_channel(cx, channel).unwrap_or_else(|| {
            let created = self.0.entry(key.digest()).or_default();
            let group = cx.channels.get_or_create(channel);
            created.retain(|it| *it != group && cx.channels.get(*it).is_some());
            created.push(group);
            group
        })
    }

    pub(super) fn forget_other_keys(&mut self, rules: &Rules) {
        self.0.retain(|it, _| rules.key_by_digest(it).is_some());
    }
}

/// A channel that only a feed has asked for does not count as created.
fn created_channel(cx: &Context, name: &str) -> Option<GroupId> {
    let is_created = |group: &GroupId| {
        cx.channels
            .get(*group)
            .is_some_and(|it| !it.is_merely_held())
    };
    cx.channels.id(name).filter(is_created)
}
