//! What the other end of a link lacks of a channel, and cannot get from the window (spec: V3.1, V5.3, V5.7).

use alloc::vec::Vec;

use crate::channel::ext::Mark;
use crate::history::IdRange;
use crate::peering::links::channel_sync::ChannelSync;
use crate::types::{EntryId, NodeId};

impl ChannelSync {
    /// Drops the retained entries of a range. Returns their cost.
    pub(crate) fn drop_retained(&mut self, range: IdRange) -> u64 {
        let before = self.retained_cost;
        let deleted = self.retained.values().filter(|it| range.contains(it.id()));
        for order in deleted.map(|it| it.order()).collect::<Vec<_>>() {
            self.release(order);
        }
        before - self.retained_cost
    }

    /// Notes messages that this node cannot send.
    pub(crate) fn add_loss(&mut self, mark: Mark, is_guess: bool) {
        let known = self
            .ext
            .losses
            .entry(mark.origin)
            .or_insert((mark, is_guess));
        if known.1 || !is_guess && known.0.seq < mark.seq {
            *known = (mark, is_guess);
        }
    }

    /// Whether the other end lacks the message with this number.
    pub(crate) fn lacks(&self, origin: NodeId, seq: u64) -> bool {
        self.peer_versions.get(&origin).is_none_or(|it| seq > *it)
    }

    /// The highest id that the other end has of each origin.
    pub(crate) fn peer_ids(&self) -> Vec<EntryId> {
        let versions = self.peer_versions.iter();
        let mut ids = Vec::from_iter(versions.map(|(it, seq)| EntryId::new(*it, *seq)));
        // After a salvage, an origin can appear with both its padded and its full id.
        ids.sort_unstable_by_key(|id| (id.server, core::cmp::Reverse(id.number)));
        ids.dedup_by_key(|id| id.server);
        ids
    }

    /// Whether a noted loss is one that the other end wants from the archive (V5.7).
    pub(crate) fn has_loss_after_start(&self) -> bool {
        let is_wanted = |start, it: &Mark| it.ts >= start && self.lacks(it.origin, it.seq);
        let mut marks = self.ext.losses.values().map(|(mark, _)| mark);
        self.ext
            .peer_start
            .is_some_and(|start| marks.any(|it| is_wanted(start, it)))
    }

    /// Removes all noted losses, and returns them with their flags.
    pub(crate) fn take_noted_losses(&mut self) -> Vec<(Mark, bool)> {
        core::mem::take(&mut self.ext.losses)
            .into_values()
            .collect()
    }

    /// The noted losses that the other end lacks.
    pub(crate) fn take_losses(&mut self) -> Vec<Mark> {
        if self.ext.losses.is_empty() {
            return Vec::new();
        }
        let losses = core::mem::take(&mut self.ext.losses).into_values();
        let lacking =
            losses.filter(
                |(mark, is_guess)| match self.peer_versions.get(&mark.origin) {
                    Some(highest) => mark.seq > *highest, // V5.3
                    None => !is_guess,
                },
            );
        lacking.map(|(mark, _)| mark).collect()
    }
}
