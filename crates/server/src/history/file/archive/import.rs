//! Adds imported messages as repair adds a peer's copies: the window lacks them, and nobody is notified (spec: V9.8).

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use ids::{Content, Ids};
use mles_sansio::header::announces;
use mles_sansio::history::{HoleKind, Retention, Stub};
use mles_sansio::unstable::Reference;
use mles_sansio::{Entry, EntryId, Frame, Name, NodeId, Record, Sent};
use rusqlite::{Connection, OptionalExtension, params};

use super::insert::Apart;
use super::room::{self, cost_of};
use super::upkeep::counted_bytes;
use super::write::Tables;
use super::{Archive, tombstones};
use crate::history::base::changes::Stored;
use crate::history::file::tables::deletions;
use crate::history::file::tables::kept::{ALL_CHANNELS, key};
use crate::history::file::trouble::Trouble;

mod ids;

/// The origin of imported holes: `holes.` in ASCII.
const HOLE_SERVER: u64 = 0x686f_6c65_732e;

/// Limit on each list in memory.
const REMEMBERED_MAX: usize = 50_000;

/// Up to this distance in microseconds, the position also serves as the date (V8.2).
const DATE_TOLERANCE: u64 = 60_000_000;

const ID_IS_TAKEN: &str = "the archive has another message with this id: remove the field id";

const REVEALS: &str = "it is older than the previous id of its server, so a key that hides its time would get it: \
    remove the field id";

pub(crate) struct Imported {
    pub(crate) id: Option<EntryId>,
    pub(crate) position: u64,
    pub(crate) date: u64,
    /// From this position on, a key that hides the date would get the message.
    pub(crate) revealed_at: Option<u64>,
    pub(crate) uid: Name,
    pub(crate) sent: Option<Sent>,
    pub(crate) frame: Frame,
    pub(crate) stub: Option<Stub>,
}

/// What has become of the messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub added: u64,
    pub present: u64,
    pub deleted: u64,
    /// The retention of their channel does not cover them.
    pub not_kept: u64,
    pub without_room: u64,
    /// A running peer may still assign their ids.
    pub ahead: u64,
}

/// A message in the archive that has the same origin as a line.
#[derive(Clone, Copy, Default)]
struct Neighbour {
    seq: u64,
    ts: u64,
    stamp: u64,
}

pub(crate) struct Importer<'a, 't> {
    tables: &'a mut Tables<'t>,
    counts: Counts,
    /// The bytes that the archive can take without removing a message.
    room: i64,
    /// The origins from before the import.
    origins: BTreeMap<u64, NodeId>,
    has_peers: bool,
    ids: Ids,
    losses: BTreeMap<(Name, NodeId), (u64, u64)>,
    /// By channel and server: an added message that no other follows. Lines in order then need no search.
    newest: BTreeMap<(i64, u64), Neighbour>,
    /// The channel and the position of the previous line.
    previous: (i64, u64),
}

impl Archive {
    pub(crate) fn import(
        &mut self,
        connection: &Connection,
        has_peers: bool,
        add_lines: impl FnOnce(&mut Importer<'_, '_>) -> Result<(), Trouble>,
    ) -> Result<Counts, Trouble> {
        let mut select = connection.prepare("SELECT server, node FROM origin")?;
        let origins = select.query_map([], |row| {
            Ok((
                row.get(0).map(i64::cast_unsigned)?,
                NodeId(u128::from_be_bytes(row.get(1)?)),
            ))
        })?;
        let origins = origins.collect::<Result<_, _>>()?;

        self.with_tables(connection, |tables| {
            let mut importer = Importer {
                room: room::target(tables.room.limit, 0) - counted_bytes(tables)?,
                tables,
                counts: Counts::default(),
                origins,
                has_peers,
                ids: Ids::new(connection)?,
                losses: BTreeMap::new(),
                newest: BTreeMap::new(),
                previous: (ALL_CHANNELS, 0),
            };
            add_lines(&mut importer)?;
            deletions::record_losses(connection, &importer.losses)?;
            Ok(importer.counts)
        })
    }
}

impl Importer<'_, '_> {
    /// Returns why the line is invalid.
    pub(crate) fn add(
        &mut self,
        name: &str,
        message: Option<Imported>,
        follows_gap: bool,
    ) -> Result<Option<&'static str>, Trouble> {
        let message = message.filter(|message| !announces(&message.frame, &message.uid, name));
        let now = self.tables.now;
        let is_kept = |retention: &Retention| {
            message
                .as_ref()
                .is_none_or(|message| message.date >= retention.expired_before(now))
        };
        if self.tables.retentions.kept(name).filter(is_kept).is_none() {
            self.counts.not_kept += u64::from(message.is_some());
            return Ok(None);
        }

        let name = Name::from(name);
        let channel = self.tables.channel(&name)?;
        let previous = if self.previous.0 == channel {
            self.previous.1
        } else {
            0
        };
        let position = message
            .as_ref()
            .map_or(previous + 2, |message| message.position);
        self.previous = (channel, position);
        if follows_gap {
            self.add_hole(channel, previous, position, message.is_none())?;
        }

        message.map_or(Ok(None), |message| self.add_message(channel, name, message))
    }

    fn add_message(
        &mut self,
        channel: i64,
        name: Name,
        mut message: Imported,
    ) -> Result<Option<&'static str>, Trouble> {
        let (connection, content) = (self.tables.connection, Content::of(&message));
        let id = match message.id {
            Some(id) => id,
            None => {
                let id =
                    self.ids
                        .assign(connection, (channel, &name), message.position, &content)?;
                message.position = id.number;
                id
            }
        };

        let is_latest = self.tables.retentions.kept(&name) == Some(Retention::Latest);
        let newest = self.newest.get(&(channel, id.server)).copied();
        let newest = newest.filter(|newest| newest.seq < id.number);
        let existing = match newest {
            Some(_) => None,
            None => ids::row(connection, channel, id)?,
        };
        match &existing {
            _ if self.is_deleted(&name, id, &message)? => self.counts.deleted += 1,
            Some(row) if !row.content.matches(&content) => return Ok(Some(ID_IS_TAKEN)),
            Some(row) if !row.lacks_payload || message.stub.is_some() => self.counts.present += 1,
            None if is_latest && self.tables.has_expired(channel, id)? => self.counts.not_kept += 1,
            None if self.may_be_live(channel, id)? => self.counts.ahead += 1,
            _ => {
                let (stub, revealed_at) = (message.stub, message.revealed_at);
                let (earlier, later) = match newest {
                    Some(newest) => (newest, None),
                    None => self.neighbours(channel, id)?,
                };
                let record = self.place(id, message, earlier, later);
                if revealed_at.is_some_and(|floor| record.ts >= floor) {
                    return Ok(Some(REVEALS));
                }
                let stored = Stored {
                    channel: name,
                    record,
                    who: None,
                };
                let is_added = self.store(channel, &stored, stub, existing.is_some())?;
                if is_added && existing.is_none() && later.is_none() {
                    self.note_newest(channel, &stored.record);
                }
            }
        }
        Ok(None)
    }

    /// The edits of a deleted message count as deleted too (V11.2).
    fn is_deleted(&self, name: &str, id: EntryId, message: &Imported) -> Result<bool, Trouble> {
        let version =
            Reference::of(&message.uid, &message.frame).filter(|claim| claim.is_version());
        for id in [id].into_iter().chain(version.map(|claim| claim.target)) {
            if tombstones::find(self.tables.connection, name, id)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// A server that is still running would lose its own message with this id, as a duplicate.
    fn may_be_live(&self, channel: i64, id: EntryId) -> Result<bool, Trouble> {
        let later = "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq > ?";
        let is_known = self.origins.contains_key(&id.server) && id.server != ids::SERVER;
        Ok(self.has_peers && is_known && !self.tables.exists(later, key(channel, id))?)
    }

    /// The previous message of an id's origin, and the position of the next one.
    fn neighbours(&self, channel: i64, id: EntryId) -> Result<(Neighbour, Option<u64>), Trouble> {
        let before = "SELECT seq, ts, ifnull(stamp, 0) FROM archived \
            WHERE channel = ? AND server = ? AND seq < ? ORDER BY seq DESC LIMIT 1";
        let after = "SELECT seq, ts, 0 FROM archived \
            WHERE channel = ? AND server = ? AND seq > ? ORDER BY seq LIMIT 1";
        let find = |select| {
            let mut select = self.tables.connection.prepare_cached(select)?;
            let found = select.query_row(key(channel, id), |row| {
                let number = |at| row.get(at).map(i64::cast_unsigned);
                Ok(Neighbour {
                    seq: number(0)?,
                    ts: number(1)?,
                    stamp: number(2)?,
                })
            });
            found.optional()
        };
        Ok((
            find(before)?.unwrap_or_default(),
            find(after)?.map(|next| next.ts),
        ))
    }

    fn note_newest(&mut self, channel: i64, record: &Record) {
        if self.newest.len() == REMEMBERED_MAX {
            self.newest.clear();
        }
        let newest = Neighbour {
            seq: record.seq,
            ts: record.ts,
            stamp: record.stamp,
        };
        self.newest.insert((channel, record.id().server), newest);
    }

    /// The positions and the stamps of an origin must not fall (V9.18, Z3.5).
    fn place(
        &self,
        id: EntryId,
        message: Imported,
        earlier: Neighbour,
        later: Option<u64>,
    ) -> Record {
        let ts = message
            .position
            .max(earlier.ts)
            .min(later.unwrap_or(u64::MAX));

        let padded = NodeId(u128::from(id.server) << 80); // V9.20
        Record {
            entry: Entry {
                origin: self.origins.get(&id.server).copied().unwrap_or(padded),
                seq: id.number,
                ts,
                uid: message.uid,
                frame: message.frame,
            },
            sent: message.sent,
            stamp: earlier.stamp,
            other_date: NonZeroU64::new(message.date)
                .filter(|date| date.get() + DATE_TOLERANCE < ts),
        }
    }

    /// Returns whether the archive had room.
    fn store(
        &mut self,
        channel: i64,
        stored: &Stored,
        stub: Option<Stub>,
        has_row: bool,
    ) -> Result<bool, Trouble> {
        let (tables, record) = (&mut *self.tables, &stored.record);
        let cost = cost_of(record);
        if cost > self.room || tables.is_permanent(&stored.channel) && !tables.take_room(cost)? {
            self.counts.without_room += 1;
            return Ok(false);
        }

        if has_row {
            tables.restore_payload(channel, &stored.channel, record)?;
        } else if let Some(stub) = stub {
            tables.insert_row(
                stored,
                Some(Apart {
                    size: stub.size,
                    has_file: false,
                    checksum: None,
                }),
            )?;
            let expire =
                "UPDATE archived SET has_file = NULL WHERE channel = ? AND server = ? AND seq = ?";
            tables.execute(expire, key(channel, record.id()))?;
            tables.stubs.clear();
        } else {
            tables.insert(stored)?;
        }
        if tables.omissions.lacks_room {
            return Err(Trouble::Passing(
                "its disk has less than 256 MiB free".to_owned(),
            ));
        }
        self.room -= cost;
        self.counts.added += 1;

        if tables.retentions.kept(&stored.channel) == Some(Retention::Latest) {
            self.counts.not_kept += tables.expire_all_but_newest(channel, 1)? as u64;
        }
        self.note_loss(stored)?;
        Ok(true)
    }

    /// A replay reads the archive only if the window knows what it lacks (V4.3).
    fn note_loss(
        &mut self,
        Stored {
            channel, record, ..
        }: &Stored,
    ) -> Result<(), Trouble> {
        if self.losses.len() == REMEMBERED_MAX {
            deletions::record_losses(self.tables.connection, &std::mem::take(&mut self.losses))?;
        }
        let newest = self
            .losses
            .entry((channel.clone(), record.origin))
            .or_default();
        *newest = (record.seq, record.ts).max(*newest);
        Ok(())
    }

    /// Records a hole before a position, unless the archive has one since the previous line.
    fn add_hole(
        &self,
        channel: i64,
        previous: u64,
        position: u64,
        is_last: bool,
    ) -> Result<(), Trouble> {
        // The two ranges skip the imported holes, which can be many. Their ids keep them from being added twice.
        let known = "SELECT 1 FROM hole WHERE channel IN (?1, ?2) AND kind IN (0, 1) AND server < ?3 AND ts BETWEEN ?4 AND ?5 \
            UNION ALL SELECT 1 FROM hole WHERE channel = ?1 AND kind IN (0, 1) AND server > ?3 AND ts BETWEEN ?4 AND ?5";
        let end = if is_last { i64::MAX } else { position as i64 };
        if self.tables.exists(
            known,
            params![
                channel,
                ALL_CHANNELS,
                HOLE_SERVER as i64,
                previous as i64,
                end
            ],
        )? {
            return Ok(());
        }
        let id = EntryId {
            server: HOLE_SERVER,
            number: position,
        };
        self.tables
            .insert_hole(channel, HoleKind::Missed, id, position as i64 - 1)
    }
}
