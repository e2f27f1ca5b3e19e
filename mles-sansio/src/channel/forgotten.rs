//! What the node has lost together with whole channels, so that readers still get a gap notice (spec: V2.1, V2.5, Z3.2).

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::channels::Channels;
use super::{Channel, Losses, Mark, Noticed, Place};
use crate::api::Name;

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

/// No lost message has a later place or time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LostMessages {
    pub(crate) place: Place,
    pub(crate) ts: u64,
    /// Whether they were merely old (L1.3).
    pub(crate) has_expired: bool,
}

impl LostMessages {
    fn merge(self, other: Self) -> Self {
        Self {
            place: self.place.max(other.place),
            ts: self.ts.max(other.ts),
            has_expired: self.has_expired && other.has_expired,
        }
    }
}

impl Forgotten {
    pub(super) fn record(&mut self, channel: &Channel) {
        let history = &channel.history;
        let lost = history
            .losses
            .own()
            .map(|mark| (history.latest_loss(), *mark));
        let expired = history
            .newest_messages()
            .map(|(place, record)| (place, Mark::of_entry(record, Noticed::After(channel.seq))));
        let has_expired = history.messages().next().is_some();
        for (place, mark) in lost.chain(expired) {
            self.add(
                &channel.name,
                mark,
                LostMessages {
                    place,
                    ts: mark.ts,
                    has_expired,
                },
            );
        }
    }

    fn add(&mut self, name: &Name, mark: Mark, lost: LostMessages) {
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

    /// Whether the node may have had a message of this time before it forgot the channel.
    pub(crate) fn may_contain(&self, name: &str, ts: u64) -> bool {
        let recent = self.recent.iter().filter(|channel| *channel.name == *name);
        let mut lost = recent.map(|channel| &channel.lost).chain(&self.earlier);
        lost.any(|lost| lost.ts >= ts)
    }

    /// The losses that a new channel starts with.
    pub(super) fn inheritance(&self, name: &str) -> Vec<Mark> {
        let channel = self.recent.iter().find(|channel| *channel.name == *name);
        let losses = channel.into_iter().flat_map(|channel| channel.losses.own());
        losses.chain(&self.of_all_channels).copied().collect() // V2.1, V2.5
    }

    pub(super) fn dates(&mut self) -> impl Iterator<Item = &mut u64> {
        let recent = self
            .recent
            .iter_mut()
            .flat_map(|channel| channel.losses.dates().chain([&mut channel.lost.ts]));
        recent
            .chain(self.earlier.iter_mut().map(|lost| &mut lost.ts))
            .chain(self.of_all_channels.iter_mut().map(|mark| &mut mark.ts))
    }
}

impl Channels {
    /// Records a stored loss of a channel that the node lacks. Feeds must learn of a loss that is news to this run.
    pub(crate) fn restore_forgotten(&mut self, name: &Name, mark: Mark, noticed: Noticed) {
        let reaches = |known: &Mark| known.origin == mark.origin && known.seq >= mark.seq;
        let mut place = Place::Restored(mark.ts, 0);
        if noticed != Noticed::Earlier && !self.forgotten.inheritance(name).iter().any(reaches) {
            self.clock += 1;
            place = Place::Accepted(self.clock);
        }
        let lost = LostMessages {
            place,
            ts: mark.ts,
            has_expired: true,
        };
        self.forgotten.add(name, mark, lost);
    }

    /// The losses of the forgotten channels that have not been created again.
    pub(crate) fn forgotten_losses(&self) -> impl Iterator<Item = (&Name, &Mark)> {
        let channels = self
            .forgotten
            .recent
            .iter()
            .filter(|channel| self.id(&channel.name).is_none());
        channels.flat_map(|channel| channel.losses.own().map(|mark| (&channel.name, mark)))
    }
}
