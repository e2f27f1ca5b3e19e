//! What the node has lost together with whole channels, so that readers still get a gap notice (spec: V2.1, V2.5, Z3.2).

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::channel::Channel;
use crate::channel::channels::Channels;
use crate::channel::ext::{Losses, Mark, Noticed};
use crate::types::{GroupId, Name};

/// The number of forgotten channels whose names are remembered.
const FORGOTTEN_MAX: usize = 256;

#[derive(Clone, Debug, Default)]
pub(crate) struct Forgotten {
    pub(crate) recent: VecDeque<ForgottenChannel>,
    /// The sum of all older channels.
    pub(crate) earlier: Option<LostMessages>,
    /// Stands for messages that an earlier run has lost on unknown channels.
    pub(crate) of_all_channels: Option<Mark>,
    /// Whether a channel gets its losses back. Only the history extension needs that.
    pub(crate) is_inherited: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct ForgottenChannel {
    pub(crate) name: Name,
    pub(crate) lost: LostMessages,
    losses: Losses,
}

/// No lost message has a later stamp or time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LostMessages {
    pub(crate) stamp: u64,
    pub(crate) ts: u64,
    /// Whether they were merely old (L1.3).
    pub(crate) has_expired: bool,
}

impl LostMessages {
    fn merge(self, other: Self) -> Self {
        Self {
            stamp: self.stamp.max(other.stamp),
            ts: self.ts.max(other.ts),
            has_expired: self.has_expired && other.has_expired,
        }
    }
}

impl Forgotten {
    pub(crate) fn record(&mut self, channel: &Channel) {
        let history = &channel.history;
        let noticed = Noticed::After(channel.seq);
        let expired = history
            .newest_messages()
            .map(|record| Mark::of_entry(record, noticed).stamped(record.stamp));
        let has_expired = history.messages().next().is_some();
        for mark in history.ext.losses.own().copied().chain(expired) {
            self.add(&channel.name, mark, has_expired);
        }
    }

    pub(crate) fn add(&mut self, name: &Name, mark: Mark, has_expired: bool) {
        let lost = LostMessages {
            stamp: mark.stamp,
            ts: mark.ts,
            has_expired,
        };
        let known = self
            .recent
            .iter()
            .rposition(|channel| channel.name == *name);
        let new = || ForgottenChannel {
            name: name.clone(),
            lost,
            losses: Losses::default(),
        };
        let mut channel = known
            .and_then(|index| self.recent.remove(index))
            .unwrap_or_else(new);
        channel.lost = channel.lost.merge(lost);
        if self.is_inherited {
            channel.losses.renew(mark);
        }
        self.recent.push_back(channel);
        if self.recent.len() > FORGOTTEN_MAX
            && let Some(oldest) = self.recent.pop_front()
        {
            self.earlier = Some(self.earlier.unwrap_or(oldest.lost).merge(oldest.lost));
        }
    }

    /// The latest date and the highest stamp that each channel has lost. The empty name stands for unknown channels.
    pub(crate) fn latest(&self) -> impl Iterator<Item = (&str, u64, u64)> {
        let recent = self
            .recent
            .iter()
            .map(|channel| (&*channel.name, channel.lost));
        let known = recent.chain(self.earlier.map(|lost| ("", lost)));
        let of_all = self.of_all_channels.map(|mark| ("", mark.ts, mark.stamp));
        known
            .map(|(name, lost)| (name, lost.ts, lost.stamp))
            .chain(of_all)
    }

    /// The losses that a new channel starts with.
    pub(crate) fn inheritance(&self, name: &str) -> Vec<Mark> {
        let channel = self.recent.iter().find(|channel| *channel.name == *name);
        let losses = channel.into_iter().flat_map(|channel| channel.losses.own());
        losses.chain(&self.of_all_channels).copied().collect() // V2.1, V2.5
    }
}

impl Channels {
    /// The channel, the server and the stamp of each loss whose date does not show its stamp.
    pub(crate) fn late_losses(&self) -> impl Iterator<Item = (&str, u64, u64)> {
        let held = self.iter_from(GroupId(0)).flat_map(|(_, channel)| {
            channel
                .history
                .ext
                .losses
                .iter()
                .map(|mark| (&channel.name, mark))
        });
        let late = held
            .chain(self.forgotten_losses())
            .filter(|(_, mark)| mark.stamp > mark.ts);
        late.map(|(name, mark)| (&**name, mark.id().server, mark.stamp))
            .chain(self.ext.forgotten.earlier.map(|lost| ("", 0, lost.stamp)))
    }

    /// Takes an item of [`late_losses`](Self::late_losses) from the previous run.
    pub(crate) fn restore_late_loss(&mut self, name: &str, server: u64, stamp: u64) {
        let Forgotten {
            recent, earlier, ..
        } = &mut self.ext.forgotten;
        if let Some(channel) = self.by_name.get(name).and_then(|id| self.by_id.get_mut(id)) {
            channel.history.ext.losses.restore_stamp(server, stamp);
        } else if let Some(channel) = recent.iter_mut().find(|channel| *channel.name == *name) {
            channel.losses.restore_stamp(server, stamp);
            channel.lost.stamp = channel.lost.stamp.max(stamp);
        } else if let Some(earlier) = earlier {
            earlier.stamp = earlier.stamp.max(stamp);
        }
    }

    /// The losses of the forgotten channels that have not been created again.
    pub(crate) fn forgotten_losses(&self) -> impl Iterator<Item = (&Name, &Mark)> {
        let channels = self
            .ext
            .forgotten
            .recent
            .iter()
            .filter(|channel| self.id(&channel.name).is_none());
        channels.flat_map(|channel| channel.losses.own().map(|mark| (&channel.name, mark)))
    }
}
