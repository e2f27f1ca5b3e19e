//! Devices that want only mentions (spec: N2.8).

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::{Device, Subscribers};
use crate::alert::relation::person;
use crate::node::ext::push::audience::Audience;
use crate::node::ext::push::message::{Message, Shown};
use crate::push::Preview;
use crate::types::GroupId;

/// A device remembers this many mentions, in case the latest ones are deleted.
const KEPT: usize = 4;

/// For such a device, these take the place of the messages of its audience.
#[derive(Clone, Default, Hash)]
pub(super) struct Mentions {
    count: u64,
    /// The newest comes last.
    latest: VecDeque<Shown>,
}

impl Device {
    /// The number of messages so far that could notify the device.
    pub(super) fn messages(&self, audience: &Audience) -> u64 {
        self.mentions
            .as_ref()
            .map_or(audience.messages, |it| it.count)
    }

    /// The latest of these messages.
    pub(super) fn latest<'a>(&'a self, audience: &'a Audience) -> Option<&'a Shown> {
        match &self.mentions {
            Some(mentions) => mentions.latest.back(),
            None => audience.latest_for(&self.stored.subscription.uid),
        }
    }

    /// Removes deleted messages from its mentions.
    pub(super) fn delete_mentions(&mut self, is_gone: &dyn Fn(&Preview) -> bool) {
        let Some(Mentions { count, latest }) = &mut self.mentions else {
            return;
        };
        let is_deleted = |it: &Shown| is_gone(&it.preview);
        let deleted_among_newest = |count: u64| {
            let newest = (0..count).zip(latest.iter().rev());
            newest.filter(|(_, it)| is_deleted(it)).count() as u64
        };
        let unseen = *count - self.seen;
        let pending = deleted_among_newest(unseen - self.notified);
        let deleted = deleted_among_newest(unseen);
        self.seen += deleted;
        self.notified -= deleted - pending;
        latest.retain(|it| !is_deleted(it));
    }
}

impl Subscribers {
    /// Counts an ordinary message for the devices that it mentions, and makes them due.
    pub(super) fn accept_mentions(&mut self, group: GroupId, message: &Message) {
        let audience = self.audiences.get(&group);
        let Some(by_word) = audience.map(|it| &it.by_word).filter(|it| !it.is_empty()) else {
            return;
        };
        let words = message.mentioned_words();
        let endpoints = words.iter().filter_map(|word| by_word.get(word)).flatten();
        let ids: Vec<_> = endpoints.map(|it| (it.clone(), group)).collect();
        let sender = person(&message.shown.preview.uid);
        for id in ids {
            if let Some(device) = self.devices.get_mut(&id)
                && let Some(mentions) = &mut device.mentions
                && person(&device.stored.subscription.uid) != sender
            {
                mentions.count += 1; // N2.8
                mentions.latest.push_back(message.shown.clone());
                if mentions.latest.len() > KEPT {
                    mentions.latest.pop_front();
                }
                if !self.present.contains_key(&id) {
                    self.due.insert((device.not_before, id));
                }
            }
        }
    }
}
