//! What the extensions add to channels.

use alloc::vec::Vec;

use super::channels::Channels;
use super::version_vector::{Latest, VersionVector};
use super::waiting::Waiting;
use super::{Bounds, Channel};
use crate::access::ReservedName;
use crate::api::Config;
use crate::feed::Scope;
use crate::history::IdRange;
use crate::types::{ConnId, Entry, EntryId, GroupId, NodeId, Record, micros};

pub(crate) mod accept;
mod archive;
pub(crate) mod forgotten;
mod gaps;
pub(super) mod losses;
mod members;
pub(crate) mod observers;
mod originals;
mod readers;
mod stamps;
mod survey;

pub(crate) use super::history::ext::Arrival;
pub(crate) use super::history::ext::envelopes::Form;
pub(crate) use accept::{Author, Counters, Delivery};
use archive::ArchiveState;
pub(crate) use archive::Refill;
use forgotten::Forgotten;
pub(crate) use gaps::Comparison;
pub(crate) use losses::{Losses, Mark, Noticed};
pub(crate) use members::{MemberKind, MemberTraits, MembersState};
pub(crate) use originals::Originals;
pub(crate) use readers::Readers;
pub(crate) use survey::SurveyState;

#[derive(Clone, Debug, Default)]
pub(crate) struct ChannelState {
    /// Number of bridges with this channel.
    pub(crate) bridges: u32,
    /// Whether it has the limits of a personal channel (Y3.4).
    pub(super) is_personal: bool,
    /// Whether a device gets notifications of it (N4.1).
    pub(crate) has_subscriptions: bool,
    /// The number of feed groups and silence alarms that need the channel, as a member would (Z2.5).
    pub(crate) holds: u32,
    /// The feed groups and silence alarms that get its messages.
    pub(crate) observers: Vec<observers::Observer>,
    pub(crate) archive: ArchiveState,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ChannelsState {
    /// The observers whose scope has a prefix. A new channel may match it.
    pub(super) prefixes: Vec<(GroupId, Scope)>,
    pub(crate) forgotten: Forgotten,
}

pub(super) fn ext_is_reserved(channel: &str) -> bool {
    ReservedName::of(channel).is_some() // Y3.5
}

pub(super) fn ext_bounds_of(channel: &str, bounds: Bounds) -> Bounds {
    if is_personal(channel) {
        personal(bounds)
    } else {
        bounds
    }
}

fn is_personal(channel: &str) -> bool {
    ReservedName::of(channel) == Some(ReservedName::Personal)
}

/// The limits of a personal channel (Y3.4).
fn personal(bounds: Bounds) -> Bounds {
    Bounds {
        limit: bounds.limit.min(ReservedName::PERSONAL_MESSAGES),
        bytes: bounds.bytes.min(ReservedName::PERSONAL_BYTES),
        largest: bounds.largest.min(ReservedName::PERSONAL_BYTES),
    }
}

impl Config {
    /// Whether the history evicts this entry before older ones, because the entry is large (M3.12).
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn history_evicts_early(&self, channel: &str, entry: &Entry) -> bool {
        let bounds = self.bounds_of(channel);
        bounds.admits(entry) && entry.cost() > bounds.share()
    }
}

impl Channels {
    pub(super) fn ext_prepare(&self, channel: &mut Channel) {
        channel.ext.is_personal = is_personal(&channel.name);
        channel.ext.observers = self.observers_of_new(&channel.name);
        channel.history.ext.losses.inherited = self.ext.forgotten.inheritance(&channel.name);
    }

    pub(super) fn ext_note_forgotten(&mut self, channel: &Channel) {
        self.ext.forgotten.record(channel);
    }
}

impl Channel {
    #[inline]
    pub(super) fn ext_bounds(&self, bounds: Bounds) -> Bounds {
        if self.ext.is_personal {
            personal(bounds)
        } else {
            bounds
        }
    }

    #[inline]
    pub(super) fn ext_expires_from(&self, last_ts: u64) -> u64 {
        last_ts
            .saturating_add(self.extra_time())
            .max(self.ext.archive.renewed_at) // Y3.4
    }

    /// How much longer than other channels it lasts, in microseconds.
    pub(crate) fn extra_time(&self) -> u64 {
        match self.ext.is_personal {
            true => micros(ReservedName::PERSONAL_EXTRA_TIME),
            false => 0,
        }
    }

    /// Whether a subscription, a feed or a silence alarm needs the channel (M3.5, N4.1).
    #[inline]
    pub(super) fn ext_is_held(&self) -> bool {
        self.ext.has_subscriptions || self.ext.holds > 0
    }

    #[inline]
    pub(super) fn ext_is_bridged(&self) -> bool {
        self.ext.bridges > 0
    }

    pub(super) fn ext_eviction(&self) -> Arrival<'static> {
        Arrival {
            who: None,
            noticed: Noticed::After(self.seq),
        }
    }

    pub(super) fn ext_note_eviction(&mut self) {
        if self.ext.archive.refill == Refill::Done {
            self.ext.archive.refill = Refill::Due; // V4.4
        }
    }
}

impl NodeId {
    #[inline]
    pub(super) fn ext_has_alias(self, origin: Self) -> bool {
        self.padded() == Some(origin)
    }
}

impl VersionVector {
    #[inline]
    pub(super) fn ext_contains_as_alias(&self, origin: NodeId, seq: u64) -> bool {
        self.alias_of(origin).is_some_and(|alias| seq <= alias.seq)
    }

    /// The numbers of an origin's padded id, or of its full id if it is padded.
    fn alias_of(&self, origin: NodeId) -> Option<&Latest> {
        let padded = origin.padded()?;
        if origin != padded {
            return self.latest.get(&padded);
        }
        let (full, numbers) = self.latest.range(NodeId(padded.0 + 1)..).next()?;
        (full.padded() == Some(padded)).then_some(numbers)
    }

    /// The time stamp of the newest accepted message of an origin, if it is remembered.
    pub(crate) fn latest_ts(&self, origin: NodeId) -> Option<u64> {
        self.latest.get(&origin).map(|newest| newest.ts)
    }

    /// The lowest and the highest recorded number of the origin whose ids have this server.
    pub(crate) fn numbers_of(&self, server: u64) -> Option<(u64, u64)> {
        let (origin, numbers) = self
            .latest
            .range(NodeId(u128::from(server) << 80)..)
            .next()?;
        (EntryId::new(*origin, 0).server == server).then_some((numbers.first, numbers.seq))
    }

    /// The lowest recorded number of each origin.
    pub(crate) fn firsts(&self) -> impl Iterator<Item = (NodeId, u64)> {
        self.latest.iter().map(|(origin, it)| (*origin, it.first))
    }

    /// The time of the newest message of any forgotten origin.
    pub(crate) fn floor(&self) -> u64 {
        self.floor
    }
}

impl Waiting {
    /// All evicted entries.
    pub(in crate::channel) fn evicted(&self) -> impl Iterator<Item = &Record> {
        self.evicted_after(0)
    }

    /// The entries that were evicted before this member began to wait.
    pub(in crate::channel) fn evicted_before(&self, conn: ConnId) -> impl Iterator<Item = &Record> {
        self.0.iter().flat_map(move |waits| {
            let count = waits.members.get(&conn).copied().unwrap_or(usize::MAX);
            let evicted = waits.evicted.values();
            evicted.filter_map(move |(before, entry)| entry.as_ref().filter(|_| *before < count))
        })
    }

    /// Removes the entries of a range. Their cost and their numbers stay until the wait is over.
    pub(in crate::channel) fn delete(&mut self, range: IdRange) {
        if let Some(waits) = &mut self.0 {
            for (_, record) in waits.evicted.values_mut() {
                record.take_if(|it| range.contains(it.id()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// V9.20
    #[test]
    fn an_origin_and_its_padded_id_share_their_numbers() {
        let padded = NodeId(0xa << 80);
        let full = NodeId(padded.0 + 7);
        for (known, arriving) in [(padded, full), (full, padded)] {
            let mut vector = VersionVector::default();
            vector.record(known, 2, 1, 256);
            assert!(vector.contains(arriving, 2, 1));
            assert!(!vector.contains(arriving, 3, 1));
            assert!(!vector.contains(NodeId(0x9 << 80), 2, 1));
        }
    }
}
