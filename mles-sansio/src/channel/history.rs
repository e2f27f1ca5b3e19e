//! The history of one channel (spec: M3, J3, L3).
//!
//! A replay pins the entries that it sends: they count in the budget until it ends, even if they
//! are evicted before.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};

use crate::types::{Entry, Name, NodeId, Position, Record};

pub(crate) mod ext;
mod replay_content;
mod replays;

use replays::{Pinned, Replay};

pub(crate) use replay_content::ReplayContent;

/// Limits on the history of one channel (M3.3, M3.6).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    /// Number of messages, and of announcements.
    pub(crate) limit: usize,
    /// Cost of all entries, in bytes.
    pub(crate) bytes: u64,
    /// Cost of a single entry, in bytes. A more expensive one is not stored.
    pub(crate) largest: u64,
}

impl Bounds {
    /// Whether an entry can be stored at all.
    pub(crate) fn admits(&self, entry: &Entry) -> bool {
        self.limit > 0 && entry.cost() <= self.largest
    }

    /// Cost above which an entry leaves before those that cost less, in bytes (M3.12).
    pub(super) fn share(&self) -> u64 {
        self.bytes / (self.limit as u64).saturating_mul(2)
    }
}

/// Entries that were evicted or not stored. Mostly there is just one, which needs no allocation.
#[derive(Debug, Default)]
pub(crate) struct Dropped {
    first: Option<Record>,
    more: Vec<Record>,
}

impl Dropped {
    fn push(&mut self, entry: Record) {
        match self.first {
            None => self.first = Some(entry),
            Some(_) => self.more.push(entry),
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Record> {
        self.first.iter().chain(&self.more)
    }
}

impl From<Record> for Dropped {
    fn from(entry: Record) -> Self {
        let (first, more) = (Some(entry), Vec::new());
        Self { first, more }
    }
}

/// The newest messages, and separately the newest announcement of each uid. Reconnecting clients
/// thus never evict messages (J3.6, J3.7).
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// Each in history order. Large entries have lists of their own, because they are evicted first.
    lists: [VecDeque<Stored>; 4],
    /// Cost of the stored entries, in bytes.
    stored_cost: u64,
    /// The part of it that large entries take.
    large_cost: u64,

    /// A logical clock that orders insertions, evictions and replays. All channels share it.
    pub(super) changes: u64,
    /// Unfinished replays by the `changes` at their start, which is also their id.
    replays: BTreeMap<u64, Replay>,
    /// Replays that pin evicted entries.
    pinning: BTreeSet<u64>,
    /// Cost of pinned entries and of the lists of unfinished replays, in bytes.
    pinned_cost: u64,
    pub(crate) ext: ext::State,
}

/// Indexes of lists.
type Pair = [usize; 2];
const MESSAGES: Pair = [0, 1];
const ANNOUNCEMENTS: Pair = [2, 3];
const SMALL: Pair = [0, 2];
const LARGE: Pair = [1, 3];

#[derive(Clone, Debug)]
struct Stored {
    record: Record,

    /// The value of `changes` at its insertion. Later replays contain the entry.
    inserted_at: u64,
    ext: ext::Enveloped,
}

impl History {
    /// Inserts an entry in history order and evicts what exceeds the limits. `announces` says
    /// whether the entry announces its sender. Returns evicted entries, and `entry` itself if it is
    /// not stored.
    pub(crate) fn insert(
        &mut self,
        entry: Record,
        announces: bool,
        bounds: Bounds,
        ext: ext::Arrival<'_>,
    ) -> Dropped {
        let mut dropped = Dropped::default();
        if !bounds.admits(&entry) {
            if !announces {
                self.ext_note_loss(&entry, ext);
            }
            dropped.push(entry); // M3.4, M3.8: distributed, but not stored.
            return dropped;
        }

        self.changes += 1;
        let alike = if announces {
            // J3.6: only the latest announcement of a uid is kept.
            if let Some((list, at)) = self.find_announcement(&entry.uid) {
                if self.lists[list][at].record.order() >= entry.order() {
                    return entry.into();
                }
                if let Some(old) = self.lists[list].remove(at) {
                    dropped.push(self.remove(list, old));
                }
            }
            ANNOUNCEMENTS
        } else {
            MESSAGES
        };

        let share = bounds.share();
        let is_large = entry.cost() > share; // M3.12
        let list = &mut self.lists[alike[usize::from(is_large)]];
        // New entries belong at the end. Only restored and merged ones need a search.
        let at = match list.back() {
            Some(last) if last.record.order() >= entry.order() => {
                let found = list.binary_search_by(|s| s.record.order().cmp(&entry.order()));
                match found {
                    Ok(_) => return dropped, // A duplicate.
                    Err(at) => at,
                }
            }
            Some(_) | None => list.len(),
        };

        self.stored_cost += entry.cost();
        if is_large {
            self.large_cost += entry.cost();
        }
        let inserted_at = self.changes;
        if list.is_empty() {
            list.reserve_exact(1); // Many channels never have more.
        }
        list.insert(
            at,
            Stored {
                record: entry,
                ext: None,
                inserted_at,
            },
        );
        self.ext_note_insertion(inserted_at, ext);

        let exceeds = self.count(alike) > bounds.limit; // M3.3
        if exceeds && let Some(oldest) = self.evict_oldest(alike, ext) {
            dropped.push(oldest);
        }
        while self.stored_cost > bounds.bytes {
            let Some(evicted) = self.evict(ext) else {
                break; // M3.6
            };
            dropped.push(evicted);
        }
        dropped
    }

    /// Evicts the oldest large entry, or the oldest of all if none is large (M3.12).
    pub(crate) fn evict(&mut self, ext: ext::Arrival<'_>) -> Option<Record> {
        self.evict_oldest(LARGE, ext)
            .or_else(|| self.evict_oldest(SMALL, ext))
    }

    fn evict_oldest(&mut self, [one, other]: Pair, ext: ext::Arrival<'_>) -> Option<Record> {
        let first = |list: usize| self.lists[list].front().map(|it| it.record.order());
        let from = match (first(one), first(other)) {
            (Some(first), Some(second)) if second < first => other,
            (None, _) => other,
            (Some(_), _) => one,
        };
        let oldest = self.lists[from].pop_front()?;
        self.changes += 1;
        if MESSAGES.contains(&from) {
            self.ext_note_loss(&oldest.record, ext);
        }
        Some(self.remove(from, oldest))
    }

    fn count(&self, [one, other]: Pair) -> usize {
        self.lists[one].len() + self.lists[other].len()
    }

    /// The list and the index of a uid's announcement.
    fn find_announcement(&self, uid: &str) -> Option<(usize, usize)> {
        ANNOUNCEMENTS.into_iter().find_map(|list| {
            let at = self.lists[list]
                .iter()
                .position(|it| *it.record.uid == *uid);
            Some((list, at?))
        })
    }

    /// The announcements of uids that have neither a session nor a stored message, if at least half of
    /// `limit` messages follow them (J2.9).
    pub(crate) fn obsolete_announcements(
        &self,
        limit: usize,
        may_be_member: impl Fn(&Name) -> bool,
    ) -> BTreeMap<Name, Position> {
        let [small, large] = MESSAGES.map(|list| &self.lists[list]);
        let is_outlived = |stored: &Stored| {
            let order = stored.record.order();
            let later = |list: &VecDeque<Stored>| {
                list.len() - list.partition_point(|it| it.record.order() < order)
            };
            2 * (later(small) + later(large)) >= limit // J2.9
        };
        let mut obsolete = BTreeMap::new();
        for list in ANNOUNCEMENTS.map(|list| &self.lists[list]) {
            let outlived = list.range(..list.partition_point(is_outlived));
            for entry in outlived.map(|stored| &stored.record) {
                // J2.9
                if !may_be_member(&entry.uid) {
                    obsolete.insert(entry.uid.clone(), entry.order());
                }
            }
        }
        for message in small.iter().chain(large) {
            if obsolete.is_empty() {
                break;
            }
            if ext::ext_is_bridged(&message.record.uid) {
                obsolete.clear(); // J2.9
            }
            obsolete.remove(&message.record.uid);
        }
        obsolete
    }

    /// All entries in history order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Record> {
        self.iter_from((0, NodeId(0), 0))
    }

    /// The entries that are not announcements, in no particular order.
    pub(crate) fn messages(&self) -> impl Iterator<Item = &Record> {
        let lists = MESSAGES.into_iter().flat_map(|list| &self.lists[list]);
        lists.map(|stored| &stored.record)
    }

    pub(crate) fn has_announcement(&self, uid: &str) -> bool {
        self.find_announcement(uid).is_some()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.lists.iter().all(VecDeque::is_empty)
    }

    /// The cost of the history and of its unfinished replays, in bytes.
    pub(crate) fn cost(&self) -> u64 {
        self.stored_cost + self.pinned_cost
    }

    /// The cost of large entries, and of all that replays hold if they hold evicted entries (M3.7).
    pub(crate) fn bulk(&self) -> u64 {
        match self.pinning.is_empty() {
            true => self.large_cost,
            false => self.large_cost + self.pinned_cost,
        }
    }

    pub(crate) fn get(&self, order: Position) -> Option<&Record> {
        Some(&self.find(order)?.record)
    }

    fn find(&self, order: Position) -> Option<&Stored> {
        self.lists.iter().find_map(|list| {
            let found = list.binary_search_by(|s| s.record.order().cmp(&order));
            Some(&list[found.ok()?])
        })
    }

    /// The entries from a position on, in history order.
    pub(crate) fn iter_from(&self, from: Position) -> impl Iterator<Item = &Record> {
        merged(self.lists.each_ref().map(|list| {
            let begin = list.partition_point(|s| s.record.order() < from);
            list.range(begin..).map(|stored| &stored.record)
        }))
    }

    /// Whether the latest entries of each list are in history order. To look at all would take too long after each event.
    #[cfg(debug_assertions)]
    pub(crate) fn is_sorted(&self) -> bool {
        self.lists.iter().all(|list| {
            let latest = list.range(list.len().saturating_sub(100)..);
            latest.is_sorted_by_key(|it| it.record.order())
        })
    }

    /// Accounts for an entry that leaves the history, and pins it if a replay contains it.
    fn remove(&mut self, list: usize, old: Stored) -> Record {
        let cost = old.record.cost();
        self.stored_cost -= cost;
        if LARGE.contains(&list) {
            self.large_cost -= cost;
        }
        self.ext_note_removal(&old.record);
        let removed_at = self.changes;
        self.pin(old.inserted_at, Pinned { removed_at, cost });
        old.record
    }
}

/// Merges lists in history order.
fn merged<'a>(
    mut lists: [impl Iterator<Item = &'a Record>; 4],
) -> impl Iterator<Item = &'a Record> {
    let mut heads = lists.each_mut().map(Iterator::next);
    core::iter::from_fn(move || {
        let mut first: Option<(usize, &Record)> = None;
        for (list, head) in heads.iter().enumerate() {
            if let Some(head) = *head
                && first.is_none_or(|(_, first)| head.order() < first.order())
            {
                first = Some((list, head));
            }
        }
        let (list, entry) = first?;
        heads[list] = lists[list].next();
        Some(entry)
    })
}

impl Hash for History {
    /// Only the order of changes matters, not their absolute numbers.
    fn hash<H: Hasher>(&self, state: &mut H) {
        let rank = |started_at: u64| self.replays.range(..=started_at).count();
        for list in &self.lists {
            list.len().hash(state);
            for stored in list {
                stored.record.entry.hash(state);
                stored.ext_hash(state);
                rank(stored.inserted_at).hash(state);
            }
        }
        (&self.ext, self.replays.len()).hash(state);
        for replay in self.replays.values() {
            (replay.conn, replay.cost, replay.pinned.len()).hash(state);
            for pinned in &replay.pinned {
                (pinned.cost, rank(pinned.removed_at)).hash(state);
            }
        }
    }
}
