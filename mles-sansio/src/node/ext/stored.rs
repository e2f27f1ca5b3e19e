//! What a store reads from the node, and the entries that it restores (spec: V2.6, V8).

use crate::api::Notice;
use crate::channel::ext::{Arrival, Noticed};
use crate::node::Node;
use crate::types::limits::NUMBER_MAX;
use crate::types::{GroupId, Name, NodeId, Now, Record};
use crate::wire::header::announces;

/// The place of an entry among those of all channels, for [`Node::records_after`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredAt {
    pub(super) group: GroupId,
    pub(super) order: (u64, NodeId, u64),
}

impl Node {
    /// Turns on [`Config::store_history`](crate::Config::store_history) in a node that exists already.
    pub fn begin_storing(&mut self) {
        self.cx.config.store_history = true;
    }

    /// The highest position so far. Every later message gets a higher `ts`, unless it comes from a
    /// peer that has no link now (V8.1).
    #[must_use]
    pub fn counter(&self, now: Now) -> u64 {
        self.cx.ext.clock.counter_at(now)
    }

    /// The history of all channels after an entry, or from the start, each entry with its channel. A
    /// store compares itself with it, in several steps: between them, entries may come and go. One
    /// that is in the history from the first step to the last is never left out.
    pub fn records_after(
        &self,
        last: Option<StoredAt>,
    ) -> impl Iterator<Item = (StoredAt, &Name, &Record)> {
        let from = last.map_or(GroupId(0), |last| last.group);
        let channels = self.cx.channels.iter_from(from);
        let entries = channels.flat_map(move |(group, channel)| {
            let last = last.filter(|last| last.group == group);
            let from = last.map_or((0, NodeId(0), 0), |last| last.order);
            channel.history.iter_from(from).map(move |entry| {
                let order = entry.order();
                (StoredAt { group, order }, &channel.name, entry)
            })
        });
        entries.filter(move |(at, ..)| Some(*at) != last)
    }

    /// Inserts a stored entry. Members of its channel do not get it, as it is not new.
    pub(super) fn restore_entry(&mut self, channel: &Name, mut entry: Record) {
        entry.stamp = entry.arrival();
        let sound = |number: u64| (1..NUMBER_MAX).contains(&number);
        if !sound(entry.seq) || !sound(entry.ts) || channel.is_empty() || entry.uid.is_empty() {
            return self.cx.out.notice(Notice::NotRestored {
                reason: "a name is empty, or a number not between 1 and 2^53 - 1",
            });
        }
        self.cx.ext_raise_counter(entry.ts); // V8.1
        let (config, uid) = (&self.cx.config, self.cx.node_id);
        // A store can still have an edit that was evicted before its original was deleted (V11.2).
        let of_original = self.deletion_of_original(channel, &entry);
        let is_deleted = self.cx.ext.deletions.find(channel, entry.id()).is_some()
            || of_original.is_some_and(|deletion| deletion.author.is_some());
        let group = self.cx.channels.get_or_create(channel);
        let most = self.cx.channels.origin_limit(group, config);
        let message_ts =
            (!announces(&entry.frame, &entry.uid, channel)).then_some((entry.ts, entry.date()));
        let mut may_repeat = false;
        if let Some(sent) = message_ts.and(entry.sent) {
            let known = self
                .sessions
                .remembered_number(&self.cx, channel, sent.sender);
            may_repeat = known >= Some(sent.number.get());
            self.sessions.remember_sent(&self.cx, channel, sent); // E3.5: the window may evict the message.
        }
        let restored = self.cx.channels.update(group, |channel| {
            // A file of Mles 0.6.0 can have other positions in its window than in its archive. The search
            // is too slow for each of the evicted messages that an ordinary refill restores.
            if message_ts.is_some()
                && channel.has_accepted(uid, &entry)
                && !channel.history.ext.losses.reach(&entry)
                && channel.history.has_other_date(&entry)
            {
                return None;
            }
            channel.last_ts = channel.last_ts.max(entry.ts);
            channel.ext.archive.known_from = channel.ext.archive.known_from.min(entry.ts);
            if entry.origin == uid {
                channel.seq_at_creation = channel.seq_at_creation.min(entry.seq - 1);
                channel.seq = channel.seq.max(entry.seq);
            } else {
                channel
                    .versions
                    .record(entry.origin, entry.seq, entry.ts, most);
            }
            // V3.1
            if is_deleted {
                return None;
            }
            // Z3.5: another run may have stamped the origin's previous message.
            let previous = message_ts.map_or(0, |_| channel.history.previous_stamp(&entry));
            entry.stamp = entry.arrival().max(previous);
            self.cx.ext.stamps.raise(entry.stamp);
            let for_links = (!channel.links.is_empty()).then(|| entry.clone());
            let repeat = may_repeat
                .then(|| channel.history.find_repeat(&entry))
                .flatten();
            let arrival = Arrival {
                who: None,
                noticed: Noticed::Earlier,
            };
            let dropped = channel.store(entry, config, arrival);
            if let Some(repeat) = repeat {
                channel.history.hide(repeat);
            }
            Some((for_links, dropped))
        });
        if let Some((Some(entry), dropped)) = restored.flatten() {
            let (links, cx) = (&mut self.peering.links, &mut self.cx);
            links.mark_ready(cx, group, &entry, None, &dropped); // S1.3
        }
        message_ts
            .into_iter()
            .for_each(|ts| self.note_message(group, ts));
        self.cx.arm_expiry();
    }
}
