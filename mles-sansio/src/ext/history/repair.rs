//! Two linked archives compare their rows, and each copies what it lacks (`spec/repair.md`).
//!
//! | module | job |
//! |---|---|
//! | `inventory` | describes a span of the own archive |
//! | `doubts` | knows where an archive may lack messages |
//! | `supply` | finds what a peer's inventory lacks |
//! | `merge` | decides what a peer's answer changes in the own archive |
//!
//! These are functions of [`Rows`]. `peering::links::ext::repair` sends the frames, and
//! `recent_holes` keeps comparisons from starting each other without end.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::{Archived, Fetch, FetchId, Fetched, IdRange, Position, Progress, Retentions, Rows};
use crate::Arc;
use crate::types::limits::{AHEAD_MAX, NUMBER_MAX};
use crate::types::{EntryId, Name, NodeId, Source};

mod doubts;
mod inventory;
mod merge;
mod recent_holes;
mod supply;

pub(crate) use inventory::Inventory;
pub use merge::Merge;
pub(crate) use recent_holes::RecentHoles;

/// Limit on the rows that one request examines.
const SPAN_ROWS: usize = 4096;
/// Limit on the items of each list in a frame. All lists and the longest channel name then fit into it.
const LIST_MAX: usize = 160;
/// A frame with names is full at this many bytes. Escapes can make it six times as long.
pub(crate) const NAMES_BYTES: usize = 6 << 10;

/// The ids above `after`, up to and including `last`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Span {
    pub(crate) after: EntryId,
    pub(crate) last: EntryId,
}

impl Span {
    pub(crate) const ALL: Self = Self {
        after: EntryId {
            server: 0,
            number: 0,
        },
        last: EntryId {
            server: (1 << 48) - 1,
            number: NUMBER_MAX - 1,
        },
    };

    pub(crate) fn of(range: IdRange) -> Self {
        Self {
            after: EntryId {
                server: range.server,
                number: range.low.saturating_sub(1),
            },
            last: range.last(),
        }
    }

    pub(crate) fn contains(self, id: EntryId) -> bool {
        self.after < id && id <= self.last
    }

    fn first(self) -> EntryId {
        EntryId {
            number: self.after.number + 1,
            ..self.after
        }
    }

    /// Ends the span before this id, if it contains the id.
    fn end_before(&mut self, id: EntryId) {
        self.last = self.last.min(EntryId {
            number: id.number.saturating_sub(1),
            ..id
        });
    }
}

/// Deleted ids. An archive keeps them forever, so that no peer can bring their messages back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct Tombstone {
    /// The ids.
    pub range: IdRange,
    /// No deleted message is later. In microseconds since 1970.
    pub newest: u64,
}

impl Tombstone {
    /// A tombstone with these fields.
    #[must_use]
    pub fn new(range: IdRange, newest: u64) -> Self {
        Self { range, newest }
    }
}

/// Which messages an archive wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Wanted {
    pub(crate) span: Span,
    /// No earlier message.
    pub(crate) start: u64,
    /// No larger payload.
    pub(crate) max: u64,
    pub(crate) only_latest: bool,
}

/// What a span of one archive contains, and another archive lacks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Supply {
    /// The end of the part of the span that is answered.
    pub(crate) last: EntryId,
    /// In the order of their ids.
    pub(crate) messages: Vec<Archived>,
    pub(crate) deleted: Vec<Tombstone>,
    /// The ends of what this archive cannot supply.
    pub(crate) holes: Vec<Position>,
    /// The id and the size of each payload that is too large for the other archive.
    pub(crate) withheld: Vec<(EntryId, u64)>,
    /// Whether a payload was unusable, although the archive still counts it as stored.
    pub(crate) has_new_damage: bool,
}

impl Supply {
    /// Turns the messages that are far ahead of the counter into holes, until the counter has reached them (F1.6).
    /// Returns whether there are any.
    pub(crate) fn postpone_future(&mut self, asked: &[Position], now: u64) -> bool {
        let latest = now.saturating_add(AHEAD_MAX);
        let future = self
            .messages
            .extract_if(.., |message| message.record.ts > latest);
        let ends = BTreeMap::from_iter(
            future.map(|Archived { record, .. }| (record.id().server, Position::of(&record))),
        );
        self.holes.extend(
            asked
                .iter()
                .filter(|end| ends.contains_key(&end.id.server))
                .chain(ends.values()),
        );
        for end in self.holes.iter_mut().filter(|end| end.ts > latest) {
            end.ts = now;
        }
        !ends.is_empty()
    }
}

/// Messages from a peer's archive. See [`Output::Copy`](super::Output::Copy).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Copies {
    /// For the answer.
    pub id: FetchId,
    /// The channel of the messages.
    pub channel: Name,
    pub(crate) wanted: Wanted,
    /// The holes that the peer was asked about.
    pub(crate) asked: Vec<Position>,
    pub(crate) supply: Supply,
}

/// How far the archive is compared with that of a linked peer. See [`Internals::repairs`](crate::unstable::Internals::repairs).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct RepairStatus {
    /// The peer.
    pub node: NodeId,
    /// The address of the peer.
    pub source: Source,
    /// Whether the peer is the upstream.
    pub is_upstream: bool,
    /// When the last complete comparison of all channels ended, in microseconds since 1970.
    pub compared_at: Option<u64>,
    /// Whether a comparison is running.
    pub is_running: bool,
    /// Whether one of the two archives has failed to take part since `compared_at`.
    pub is_incomplete: bool,
    /// The number of messages that were copied from the peer.
    pub copied: u64,
}

/// The part of a [`Fetch`] that belongs to repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Query {
    Names(Arc<Retentions>),
    /// `is_listed`: the inventory itself has to fit into a frame.
    Inventory {
        wanted: Wanted,
        is_listed: bool,
    },
    Compare(Wanted, u128),
    Supply(Wanted, Inventory),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    Names(Vec<Name>),
    /// `is_archived`: the archive has a message or a hole of the channel.
    Inventory {
        wanted: Wanted,
        inventory: Inventory,
        is_archived: bool,
    },
    IsSame(bool),
    Supply(Supply),
}

pub(super) fn answer<R: Rows>(
    rows: &R,
    fetch: &Fetch,
    query: &Query,
) -> Result<Option<Reply>, R::Error> {
    Ok(Some(match *query {
        Query::Names(_) => return Ok(None),
        Query::Inventory {
            mut wanted,
            is_listed,
        } => {
            let newest = supply::newest_time(rows)?;
            if wanted.only_latest {
                wanted.start = newest.unwrap_or(0);
            }
            wanted.max = wanted.max.min(fetch.stubs.unwrap_or(u64::MAX));
            let inventory = Inventory::read(rows, &mut wanted, is_listed)?;
            let is_archived =
                newest.is_some() || rows.holes()?.iter().any(|hole| hole.id.is_some());
            Reply::Inventory {
                wanted,
                inventory,
                is_archived,
            }
        }
        Query::Compare(wanted, digest) => {
            let mut read = wanted;
            let inventory = Inventory::read(rows, &mut read, false)?;
            Reply::IsSame(read == wanted && inventory.digest() == digest)
        }
        Query::Supply(wanted, ref inventory) => {
            Reply::Supply(supply::supply(rows, fetch, wanted, inventory)?)
        }
    }))
}

impl Fetch {
    /// Whether the request is for [`answer_names`].
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn is_for_names(&self) -> bool {
        matches!(self.repair.as_deref(), Some(Query::Names(_)))
    }

    /// Whether the node is about to ask a peer for copies. A runtime that has no room for large payloads sets `stubs`.
    ///
    /// [Unstable](crate::unstable).
    #[must_use]
    pub fn precedes_copies(&self) -> bool {
        matches!(self.repair.as_deref(), Some(Query::Inventory { .. }))
    }
}

/// Answers a request [for names](Fetch::is_for_names). `names` yields each channel with a message, a hole or a tombstone
/// whose name follows the request's `channel`, in the order of their bytes.
///
/// # Errors
///
/// The archive cannot be read.
pub fn answer_names<E>(
    names: impl Iterator<Item = Result<Name, E>>,
    fetch: &Fetch,
    end: Progress,
) -> Result<Fetched, E> {
    let Some(Query::Names(retentions)) = fetch.repair.as_deref() else {
        return Ok(Fetched::failed(fetch.id));
    };
    let (mut kept, mut bytes) = (Vec::new(), 0);
    for name in names {
        let name = name?;
        if retentions.kept(&name).is_some() {
            bytes += name.len() + 3;
            kept.push(name);
        }
        if bytes >= NAMES_BYTES {
            break;
        }
    }
    Ok(Fetched {
        repair: Some(Box::new(Reply::Names(kept))),
        ..Fetched::new(fetch, end)
    })
}
