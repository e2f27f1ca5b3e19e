//! The changes of the own archive that a peer has not confirmed (spec: V10.2). This outlives a link.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::ops::Bound;

use crate::ext::wire::repair_frame::replica::{Changed, ListId, SupplierReport};
use crate::history::IdRange;
use crate::history::repair::NAMES_BYTES;
use crate::types::{Name, Now};

/// Limit on the memory of a set of changes. Beyond it, the peer compares all channels.
const BYTES_MAX: usize = 4 << 20;
/// The memory for a channel, without its name.
const CHANNEL_BYTES: usize = 128;
/// With the ids of more servers, the whole channel counts as changed.
const RANGES_MAX: usize = 8;
/// The longest text of a range.
const RANGE_BYTES: usize = 48;

#[derive(Clone, Debug, Default)]
pub(super) struct Changes {
    /// The last list. Without one, nothing is recorded, and any channel may have changed.
    list: Option<ListId>,
    /// The content of that list, until the peer confirms it.
    listed: Option<ChangeSet>,
    /// The changes after that list.
    recent: ChangeSet,
    /// When the first of them occurred.
    recent_since: Option<Now>,
    confirmed: Confirmed,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Confirmed {
    #[default]
    Nothing,
    Before(Now),
    Everything,
}

#[derive(Clone, Debug, Default, Hash)]
struct ChangeSet {
    /// One range for each server, in their order. A channel without ranges may have changed anywhere.
    channels: BTreeMap<Name, Vec<IdRange>>,
    bytes: usize,
}

impl Changes {
    /// Records a change of these ids, or of the whole channel. Returns whether everything was confirmed before.
    pub(super) fn add(&mut self, channel: &Name, ids: Option<IdRange>, now: Now) -> bool {
        if self.list.is_some() {
            self.recent.add(channel, ids.as_slice());
            self.recent_since.get_or_insert(now);
        }
        if self.recent.bytes > BYTES_MAX {
            self.forget(now);
        }
        self.begin_backlog(now)
    }

    fn begin_backlog(&mut self, now: Now) -> bool {
        let is_first = self.confirmed == Confirmed::Everything;
        if is_first {
            self.confirmed = Confirmed::Before(now);
        }
        is_first
    }

    /// Stops recording, so that the peer has to compare all channels.
    pub(super) fn forget(&mut self, now: Now) {
        self.begin_backlog(now);
        *self = Self {
            confirmed: self.confirmed,
            ..Self::default()
        };
    }

    /// Begins a list of all unconfirmed changes. No earlier list may have had this number.
    pub(super) fn begin_list(&mut self, number: u64, now: Now) {
        if self
            .listed
            .as_ref()
            .is_some_and(|listed| listed.bytes + self.recent.bytes > BYTES_MAX)
        {
            self.forget(now);
        }
        let listed = self.listed.get_or_insert_default();
        for (channel, ranges) in core::mem::take(&mut self.recent).channels {
            listed.add(&channel, &ranges);
        }
        self.recent_since = None;
        let since = self.list.map_or(number, |list| list.since);
        self.list = Some(ListId { number, since });
    }

    /// The next channels of the list. `None` if the list is forgotten.
    pub(super) fn list_after(&self, after: &str) -> Option<Changed> {
        let listed = &self.listed.as_ref()?.channels;
        let mut channels = Vec::new();
        let mut bytes = 0;
        for (name, ranges) in listed.range::<str, _>((Bound::Excluded(after), Bound::Unbounded)) {
            channels.push((name.clone(), ranges.clone()));
            bytes += name.len() + 3 + ranges.len() * RANGE_BYTES;
            if bytes >= NAMES_BYTES {
                break;
            }
        }
        Some(Changed {
            list: self.list?,
            channels,
        })
    }

    /// The peer has stored the changes of a list. Returns whether that is news.
    pub(super) fn confirm(&mut self, number: u64) -> bool {
        let is_current = self.list.is_some_and(|list| list.number == number);
        let is_news = is_current && self.listed.take().is_some();
        if is_news {
            self.confirmed = self
                .recent_since
                .map_or(Confirmed::Everything, Confirmed::Before);
        }
        is_news
    }

    pub(super) fn report(&self, now: Now) -> SupplierReport {
        let listed = self
            .listed
            .as_ref()
            .map_or(0, |listed| listed.channels.len());
        let backlog = listed.max(self.recent.channels.len()).max(1) as u64;
        match self.confirmed {
            Confirmed::Nothing => SupplierReport {
                until: None,
                backlog,
            },
            // The wall clock may have been set in either direction since the change.
            Confirmed::Before(change) => SupplierReport {
                until: now
                    .unix
                    .checked_sub(now.mono.micros_since(change.mono))
                    .min(Some(change.unix)),
                backlog,
            },
            Confirmed::Everything => SupplierReport {
                until: Some(now.unix),
                backlog: 0,
            },
        }
    }

    pub(super) fn hash<H: Hasher>(&self, state: &mut H) {
        (
            self.list,
            &self.listed,
            &self.recent,
            core::mem::discriminant(&self.confirmed),
        )
            .hash(state);
    }
}

impl ChangeSet {
    fn add(&mut self, channel: &Name, added: &[IdRange]) {
        let Some(ranges) = self.channels.get_mut(channel) else {
            self.bytes += channel.len() + CHANNEL_BYTES;
            self.channels.insert(channel.clone(), added.into());
            return;
        };
        if ranges.is_empty() {
            return;
        }
        for new in added {
            match ranges.binary_search_by_key(&new.server, |range| range.server) {
                Ok(index) => {
                    ranges[index].low = ranges[index].low.min(new.low);
                    ranges[index].high = ranges[index].high.max(new.high);
                }
                Err(index) => ranges.insert(index, *new),
            }
        }
        if added.is_empty() || ranges.len() > RANGES_MAX {
            *ranges = Vec::new();
        }
    }
}
