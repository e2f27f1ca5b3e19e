//! Decides whether the archive has room for a message that it would keep forever (spec: V4.8).
//!
//! Nothing removes such *permanent* messages, so a full archive refuses new ones. Other messages
//! always find room, because [`upkeep`](super::upkeep) removes older ones for them.
//!
//! | share of the limit | permanent messages |
//! |---|---|
//! | up to 95 % | are all stored |
//! | up to 99 %, the *reserve* | are stored if they are new texts, and their sender has a share left |
//! | the rest | belongs to the other channels |

use std::sync::atomic::Ordering;

use mles_common::io::thread::lock;
use mles_sansio::history::{Loss, Retention, Retentions};
use mles_sansio::{EntryId, Record, envelope};
use rusqlite::{Connection, params};

use super::notes::{REFUSED_AT, REFUSED_ROOM, note, noted};
use super::refused;
use super::write::{ROW_COST, Tables};
use crate::history::base::changes::Stored;
use crate::history::file::payloads::INLINE_MAX;
use crate::history::file::tables::kept::{channel_id, key};
use crate::history::file::trouble::Trouble;

/// What a transaction knows of the archive's size, in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Room {
    pub(super) limit: i64,
    /// The size of the permanent messages is at most this, even with those that are yet to be added.
    pub(super) permanent: Option<i64>,
    /// Whether the transaction has replaced that estimate with the true size.
    pub(super) is_measured: bool,
}

/// The size of the permanent messages at which the reserve begins.
pub(super) fn reserve_start(limit: i64) -> i64 {
    limit - limit / 20
}

/// The room that other channels have even in a full archive.
pub(super) fn spared(limit: i64) -> i64 {
    limit / 100
}

/// Protected messages can exceed a limit that was lowered. The other channels still have room then,
/// and under a small limit enough for their newest texts.
pub(super) fn ceiling(limit: i64, protected: i64) -> i64 {
    let for_texts = (limit / 4).min(2 * INLINE_MAX as i64);
    limit.max(protected + spared(limit).max(for_texts))
}

/// The size to which a full archive shrinks. It is below the limit, so that not every commit has to choose channels.
pub(super) fn target(limit: i64, protected: i64) -> i64 {
    ceiling(limit, protected) - limit / 256
}

/// Whether the size limit leaves room for a file, even if older messages have to go for it.
/// `estimate` is the size of the permanent messages that the writer knows.
pub(crate) fn fits(
    connection: &Connection,
    retentions: &Retentions,
    estimate: Option<i64>,
    channel: &str,
    cost: i64,
    may_use_reserve: bool,
) -> Result<bool, Trouble> {
    let Some(limit) = noted(connection, "bytes")? else {
        return Ok(true);
    };
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let fits_beside = |permanent: i64| {
        let most = match is_permanent(retentions, channel) {
            true if may_use_reserve => limit - spared(limit),
            true => reserve_start(limit),
            false => target(limit, permanent),
        };
        permanent + cost <= most
    };

    // Only the file can justify a refusal, because another program may have made room.
    Ok(
        estimate.is_some_and(fits_beside)
            || fits_beside(measure_permanent(connection, retentions)?),
    )
}

fn is_permanent(retentions: &Retentions, channel: &str) -> bool {
    retentions.kept(channel) == Some(Retention::Forever)
}

/// The size of the permanent messages. It reads the row of every channel.
fn measure_permanent(connection: &Connection, retentions: &Retentions) -> Result<i64, Trouble> {
    let mut select = connection.prepare_cached("SELECT name, bytes FROM kept WHERE bytes > 0")?;
    let mut permanent = 0;
    for row in select.query_map([], |row| <(String, i64)>::try_from(row))? {
        let (name, bytes) = row?;
        if is_permanent(retentions, &name) {
            permanent += bytes;
        }
    }
    Ok(permanent)
}

pub(super) fn cost_of(record: &Record) -> i64 {
    ROW_COST + (record.uid.len() + record.frame.payload.len()) as i64
}

impl Tables<'_> {
    pub(super) fn is_permanent(&self, channel: &str) -> bool {
        is_permanent(self.retentions, channel)
    }

    /// The size of the permanent messages, as the table `kept` shows it. After one measurement,
    /// [`store_growth`](Self::store_growth) keeps it current.
    pub(super) fn permanent_bytes(&self) -> Result<i64, Trouble> {
        let remembered = &self.files.shortage.permanent_bytes;
        if let Some(bytes) = *lock(remembered) {
            return Ok(bytes);
        }
        let bytes = measure_permanent(self.connection, self.retentions)?;
        *lock(remembered) = Some(bytes);
        Ok(bytes)
    }

    /// Counts these bytes as permanent, unless they would reach into the reserve.
    pub(super) fn take_room(&mut self, cost: i64) -> Result<bool, Trouble> {
        let fits = |room: Room| {
            let size = room.permanent.map(|bytes| bytes + cost);
            size.filter(|size| *size <= reserve_start(room.limit))
        };
        if fits(self.room).is_none() && !self.room.is_measured {
            self.store_growth()?;
            self.room = Room {
                // A lower limit applies only after the guard's delay.
                limit: (self.room.limit).max(noted(self.connection, "bytes")?.unwrap_or(0) as i64),
                permanent: Some(self.permanent_bytes()?),
                is_measured: true,
            };
        }
        let size = fits(self.room);
        self.room.permanent = size.or(self.room.permanent);
        Ok(size.is_some())
    }

    /// The same for all permanent messages of a list.
    pub(super) fn take_room_for(&mut self, messages: &[&Stored]) -> Result<bool, Trouble> {
        let runs = messages.chunk_by(|one, other| one.channel == other.channel);
        let permanent = runs.filter(|run| self.is_permanent(&run[0].channel));
        let cost: i64 = permanent.flatten().map(|it| cost_of(&it.record)).sum();
        Ok(cost == 0 || self.take_room(cost)?)
    }

    /// Adds new messages, and records those without room as holes.
    pub(super) fn insert_or_refuse(&mut self, messages: &[&Stored]) -> Result<(), Trouble> {
        if self.take_room_for(messages)? {
            return self.insert_all(messages);
        }
        for stored in messages {
            let channel = self.channel(&stored.channel)?;
            if self.has_row(channel, stored.record.id())?
                || self.take_room_for(&[stored])?
                || self.take_reserve(stored)?
            {
                self.insert(stored)?;
            } else {
                self.refuse(channel, stored)?;
            }
        }
        Ok(())
    }

    /// A sender may use as much of the reserve as it leaves free, so it never takes the last room.
    fn take_reserve(&mut self, stored: &Stored) -> Result<bool, Trouble> {
        let (cost, sender) = (cost_of(&stored.record), stored.who.as_ref());
        let sender = envelope::sender(sender.unwrap_or(&stored.record.uid));
        let name = format!("reserve {sender}");
        let taken = noted(self.connection, &name)?.unwrap_or(0) as i64 + cost;
        let left = self.free_room() - spared(self.room.limit) - cost;
        if stored.record.frame.payload.len() > INLINE_MAX || taken > left {
            return Ok(false);
        }
        self.room.permanent = self.room.permanent.map(|bytes| bytes + cost);
        note(self.connection, &name, taken as u64)?;
        Ok(true)
    }

    /// Gives every sender its whole share again.
    pub(super) fn reset_reserve(&self) -> Result<(), Trouble> {
        let delete = "DELETE FROM guard WHERE name GLOB 'reserve *'";
        self.execute(delete, []).map(drop)
    }

    fn free_room(&self) -> i64 {
        self.room.limit - self.room.permanent.unwrap_or(0)
    }

    /// Consecutive refusals share a hole, so that they take no room.
    pub(super) fn refuse(&mut self, channel: i64, stored: &Stored) -> Result<(), Trouble> {
        let record = &stored.record;
        // A hole that ends at a known sender must not swallow one with unknown senders.
        let is_known = refused::add(self.connection, stored)?;
        let join = "DELETE FROM hole WHERE channel = ?1 AND kind = 0 AND server = ?2 AND seq < ?3 AND seq > \
            ifnull((SELECT max(seq) FROM archived WHERE channel = ?1 AND server = ?2 AND seq < ?3), 0) \
            AND (NOT ?4 OR EXISTS (SELECT 1 FROM refused WHERE channel = ?5 AND server = ?2 AND seq = hole.seq))";
        let [_, server, seq] = key(channel, record.id());
        self.execute(
            join,
            params![channel, server, seq, is_known, &*stored.channel],
        )?;
        let loss = Loss::new(stored.channel.clone(), record.origin, record.seq, record.ts);
        self.insert_missed(channel, &loss)?;
        if let Some(sent) = record.sent {
            self.runs.add(channel, sent, false);
        }
        self.omissions.has_new_holes = true;
        self.note_refusal()
    }

    /// Adds a refused message from the window's table. The hole then ends at `loss`, the newest message of the same
    /// origin that the window has lost.
    pub(super) fn readmit(
        &mut self,
        channel: i64,
        stored: &Stored,
        loss: Option<&Loss>,
    ) -> Result<(), Trouble> {
        if let Some(loss) = loss
            && is_missed(self.connection, &stored.channel, loss.id())?
        {
            self.insert_missed(channel, loss)?;
        }
        let delete = "DELETE FROM hole WHERE channel = ? AND kind = 0 AND server = ? AND seq = ?";
        self.execute(delete, key(channel, stored.record.id()))?;
        self.insert(stored)
    }

    /// Call it after [`take_room`](Self::take_room) has returned false.
    pub(super) fn note_refusal(&mut self) -> Result<(), Trouble> {
        self.omissions.lacks_room = true;
        self.files
            .shortage
            .has_refused
            .store(true, Ordering::Relaxed);
        if !self.files.shortage.is_full.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                "--keep-bytes: the archive is full, so the server refuses new files, or delivers messages without storing them; \
                 raise --keep-bytes, or delete messages with 'mles erase'"
            );
        }
        note(self.connection, REFUSED_AT, self.now)?;
        note(
            self.connection,
            REFUSED_ROOM,
            self.free_room().max(0) as u64,
        )
    }
}

/// Whether a message lies in a hole.
pub(crate) fn is_missed(connection: &Connection, name: &str, id: EntryId) -> Result<bool, Trouble> {
    let select = "SELECT 1 FROM hole WHERE channel = ?1 AND kind = 0 AND server = ?2 AND seq >= ?3 \
        AND seq < ifnull((SELECT min(seq) FROM archived WHERE channel = ?1 AND server = ?2 AND seq >= ?3), 1 << 62)";
    Ok(match channel_id(connection, name)? {
        Some(channel) => connection
            .prepare_cached(select)?
            .exists(key(channel, id))?,
        None => false,
    })
}
