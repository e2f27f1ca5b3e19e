//! Changes to the tables of the archive, within one transaction.

use std::collections::{BTreeMap, BTreeSet};

use mles_common::io::thread::lock;
use mles_sansio::history::{Deletion, HoleKind, Loss, Retention, Retentions};
use mles_sansio::{EntryId, Name, NodeId};
use rusqlite::{Connection, OptionalExtension, Params, params};

use super::repeats::Suspects;
use super::room::Room;
use super::senders::Runs;
use crate::history::file::payloads::{FileId, Files};
use crate::history::file::tables::deletions;
use crate::history::file::tables::kept::{ALL_CHANNELS, channel_id, key, latest_archived};
use crate::history::file::trouble::Trouble;

/// What a row and its index entries count towards `--keep-bytes`, besides payload and uid. In bytes.
pub(crate) const ROW_COST: i64 = 100;

/// Limit on the older messages of a `latest` channel that one transaction removes. A turn has fewer.
const REPLACED_MAX: i64 = 20_000;

pub(crate) struct Tables<'a> {
    pub(super) connection: &'a Connection,
    pub(super) files: &'a mut Files,
    pub(super) retentions: &'a Retentions,
    /// In microseconds since 1970.
    pub(super) now: u64,
    /// Ids of the channels that the transaction has added to.
    channels: BTreeMap<Name, i64>,
    pub(super) last_origin: Option<NodeId>,
    /// By how many bytes each channel has grown.
    pub(super) growth: BTreeMap<i64, i64>,
    /// The sum of the growth that the table `kept` already shows.
    stored_growth: i64,
    pub(super) room: Room,
    pub(super) runs: Runs,
    pub(super) suspects: Suspects,
    pub(super) omissions: Omissions,
    /// The files that new rows lack.
    pub(super) stubs: Vec<FileId>,
}

/// What the archive has left out since the node was last told.
#[derive(Debug, Default)]
pub(crate) struct Omissions {
    /// Deletions that the node does not know: tombstones that have refused a message, and those of copies and edits.
    pub(crate) refused: Vec<Deletion>,
    /// Whether a payload or a message was left out for lack of space.
    pub(crate) lacks_room: bool,
    /// Whether such messages, or losses of the window's table, have become holes.
    pub(crate) has_new_holes: bool,
    /// The channels that have got such payloads from the window's table after all.
    pub(crate) restored: BTreeSet<Name>,
}

/// What a removal needs to know of a row.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    pub(crate) rowid: i64,
    pub(crate) id: EntryId,
    ts: i64,
    /// Bytes without the file.
    pub(crate) bytes: i64,
    pub(crate) file_bytes: i64,
    /// The operator may have copied a missing file back.
    pub(crate) may_have_file: bool,
}

impl<'a> Tables<'a> {
    pub(crate) fn new(
        connection: &'a Connection,
        files: &'a mut Files,
        rules: &'a Retentions,
    ) -> Self {
        Self {
            connection,
            now: files.machine.unix(),
            files,
            retentions: rules,
            channels: BTreeMap::new(),
            last_origin: None,
            stored_growth: 0,
            room: Room::default(),
            runs: Runs::default(),
            suspects: Suspects::default(),
            omissions: Omissions::default(),
            stubs: Vec::new(),
            growth: BTreeMap::new(),
        }
    }

    /// Updates the sizes of the channels. Returns by how many bytes the archive has grown.
    pub(crate) fn finish(mut self) -> Result<i64, Trouble> {
        let latest = "SELECT 1 FROM kept WHERE id = ? AND retention = 'latest'";
        for (name, channel) in self.channels.clone() {
            let is_latest = self.retentions.kept(&name) == Some(Retention::Latest);
            if is_latest && self.connection.prepare_cached(latest)?.exists([channel])? {
                self.expire_all_but_newest(channel, REPLACED_MAX)?;
            }
        }
        std::mem::take(&mut self.suspects).store(self.connection)?;
        std::mem::take(&mut self.runs).store(self.connection, self.now)?;
        self.files.sync()?;
        self.store_growth()?;
        Ok(self.stored_growth)
    }

    pub(super) fn store_growth(&mut self) -> Result<i64, Trouble> {
        let growth = std::mem::take(&mut self.growth);
        for (channel, bytes) in &growth {
            self.execute(
                "UPDATE kept SET bytes = bytes + ? WHERE id = ?",
                [bytes, channel],
            )?;
        }

        // Other changes of permanent channels call `forget_permanent_bytes`.
        if let Some(permanent) = &mut *lock(&self.files.shortage.permanent_bytes) {
            let channels = (self.channels.iter()).filter(|(name, _)| self.is_permanent(name));
            *permanent += channels.filter_map(|(_, id)| growth.get(id)).sum::<i64>();
        }

        let sum = growth.values().sum();
        self.stored_growth += sum;
        Ok(sum)
    }

    pub(super) fn execute(&self, sql: &str, values: impl Params) -> Result<usize, Trouble> {
        Ok(self.connection.prepare_cached(sql)?.execute(values)?)
    }

    pub(super) fn exists(&self, sql: &str, values: impl Params) -> Result<bool, Trouble> {
        Ok(self.connection.prepare_cached(sql)?.exists(values)?)
    }

    /// The id of a kept channel, which is added if it is new.
    pub(super) fn channel(&mut self, name: &Name) -> Result<i64, Trouble> {
        if let Some(id) = self.channels.get(name) {
            return Ok(*id);
        }
        let id = match channel_id(self.connection, name)? {
            Some(id) => id,
            None => {
                let retention = self.retentions.kept(name).unwrap_or(Retention::Forever);
                let insert = "INSERT INTO kept (name, retention) VALUES (?, ?)";
                self.execute(insert, params![&**name, retention.to_string()])?;
                self.connection.last_insert_rowid()
            }
        };
        self.channels.insert(name.clone(), id);
        Ok(id)
    }

    pub(super) fn has_row(&self, channel: i64, id: EntryId) -> Result<bool, Trouble> {
        let select = "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq = ?";
        self.exists(select, key(channel, id))
    }

    /// Whether the archive has a message, or has removed it on purpose.
    pub(super) fn accounts_for(
        &self,
        channel: i64,
        name: &str,
        id: EntryId,
    ) -> Result<bool, Trouble> {
        Ok(self.has_row(channel, id)?
            || self.has_expired(channel, id)?
            || super::tombstones::find(self.connection, name, id)?.is_some())
    }

    pub(super) fn has_expired(&self, channel: i64, id: EntryId) -> Result<bool, Trouble> {
        let expired =
            "SELECT 1 FROM hole WHERE channel = ? AND kind = 1 AND server = ? AND seq >= ?";
        self.exists(expired, key(channel, id))
    }

    /// Records a loss that the node has just learned of, unless the archive is already past it.
    pub(super) fn add_new_hole(&mut self, loss: &Loss) -> Result<(), Trouble> {
        let (channel, end) = (self.channel(&loss.channel)?, self.last_undeleted(loss)?);
        let later = "SELECT 1 FROM archived WHERE channel = ?1 AND server = ?2 AND seq >= ?3 \
            UNION ALL SELECT 1 FROM hole WHERE channel = ?1 AND kind = 1 AND server = ?2 AND seq >= ?3";
        let is_past = self.exists(later, key(channel, end))?
            || super::skipped::find(self.connection, &loss.channel, end)?.is_some();
        // A predecessor may have recorded a wider hole, which the node's next message divides.
        match end.number == 0 || is_past && !self.is_within_hole(channel, end)? {
            true => Ok(()),
            false => self.insert_missed(channel, loss),
        }
    }

    /// Whether a hole ends after this id, and before the next row.
    pub(super) fn is_within_hole(&self, channel: i64, id: EntryId) -> Result<bool, Trouble> {
        let select = "SELECT 1 FROM hole WHERE channel = ?1 AND kind = 0 AND server = ?2 AND seq > ?3 \
            AND seq < ifnull((SELECT min(seq) FROM archived WHERE channel = ?1 AND server = ?2 AND seq >= ?3), 1 << 62)";
        self.exists(select, key(channel, id))
    }

    /// The end of a loss. If its last messages are deleted anyway, the message before them decides.
    pub(super) fn last_undeleted(&self, loss: &Loss) -> Result<EntryId, Trouble> {
        let deletion = deletions::find(self.connection, &loss.channel, loss.id())?;
        let number = deletion.map_or(loss.seq, |it| it.range.low.saturating_sub(1));
        Ok(EntryId::new(loss.origin, number))
    }

    /// Records a loss, unless the archive accounts for its message (V4.6).
    pub(super) fn add_hole(&mut self, loss: &Loss) -> Result<(), Trouble> {
        let (channel, id) = (
            self.channel(&loss.channel)?,
            EntryId::new(loss.origin, loss.seq),
        );
        if !self.accounts_for(channel, &loss.channel, id)? {
            self.insert_missed(channel, loss)?;
        }
        Ok(())
    }

    pub(super) fn insert_missed(&self, channel: i64, loss: &Loss) -> Result<(), Trouble> {
        let id = EntryId::new(loss.origin, loss.seq);
        self.insert_hole(channel, HoleKind::Missed, id, loss.ts as i64)
    }

    /// Records that any channel may lack messages from before now, or up to `latest` if that is later.
    pub(super) fn add_unknown_hole(&self, latest: Option<u64>) -> Result<(), Trouble> {
        // The lost messages follow the stored ones. A damaged archive gets the hole
        // all the same.
        let stored = latest_archived(self.connection, i64::MAX).unwrap_or(0);
        let (server, number) = (0, self.now.max(stored).max(latest.unwrap_or(0)));
        self.insert_hole(
            ALL_CHANNELS,
            HoleKind::Missed,
            EntryId { server, number },
            number as i64,
        )
    }

    pub(super) fn insert_hole(
        &self,
        channel: i64,
        kind: HoleKind,
        id: EntryId,
        ts: i64,
    ) -> Result<(), Trouble> {
        let [channel, server, seq] = key(channel, id);
        // A client with a message from after this time has been told. The clock of a peer may be ahead.
        let newest = "SELECT ifnull(max(ts), 0) FROM archived WHERE channel = ?";
        let newest: i64 = self
            .connection
            .prepare_cached(newest)?
            .query_row([channel], |row| row.get(0))?;
        let values = [
            channel,
            kind as i64,
            server,
            seq,
            ts,
            newest.max(ts).max(self.now as i64),
        ];
        self.execute(
            "INSERT OR IGNORE INTO hole VALUES (?, ?, ?, ?, ?, ?)",
            values,
        )
        .map(drop)
    }

    /// Records a hole that includes all earlier holes of its server that have this kind or a lesser one.
    pub(super) fn raise_hole(
        &self,
        channel: i64,
        kind: HoleKind,
        id: EntryId,
        ts: i64,
    ) -> Result<(), Trouble> {
        let kinds = match kind {
            HoleKind::Expired => "0, 1, 2",
            HoleKind::Missed | HoleKind::PayloadExpired | _ => "2",
        };
        let delete = format!(
            "DELETE FROM hole WHERE channel = ? AND kind IN ({kinds}) AND server = ? AND seq < ?"
        );
        self.execute(&delete, key(channel, id))?;
        self.insert_hole(channel, kind, id, ts)
    }

    pub(super) fn rows(&self, rest: &str, values: impl Params) -> Result<Vec<Row>, Trouble> {
        select_rows(self.connection, rest, values)
    }

    /// The oldest rows before a time.
    pub(super) fn oldest(&self, channel: i64, before: i64, most: i64) -> Result<Vec<Row>, Trouble> {
        self.rows(
            "AND ts < ? ORDER BY ts, server, seq LIMIT ?",
            [channel, before, most],
        )
    }

    /// The last message of each server among the rows up to a position and an id.
    pub(super) fn newest_ids(
        &self,
        channel: i64,
        position: i64,
        id: i64,
    ) -> Result<Vec<EntryId>, Trouble> {
        let select = "SELECT server, max(seq) FROM archived INDEXED BY archived_by_time \
            WHERE channel = ? AND ts <= ? AND id <= ? GROUP BY server";
        let mut select = self.connection.prepare_cached(select)?;
        let ids = select.query_map([channel, position, id], |row| {
            let (server, number) = (row.get::<_, i64>(0)? as u64, row.get::<_, i64>(1)? as u64);
            Ok(EntryId { server, number })
        })?;
        Ok(ids.collect::<Result<_, _>>()?)
    }

    fn remove(&mut self, channel: i64, row: &Row) -> Result<(), Trouble> {
        if row.may_have_file {
            self.files.retire(FileId(channel, row.id))?;
        }
        self.execute("DELETE FROM archived WHERE id = ?", [row.rowid])?;
        *self.growth.entry(channel).or_default() -= row.bytes + row.file_bytes;
        Ok(())
    }

    /// Removes the oldest rows of a channel, and leaves a hole in their place.
    pub(super) fn expire(&mut self, channel: i64, rows: &[Row]) -> Result<(), Trouble> {
        let mut newest = BTreeMap::new();
        let raise = "UPDATE kept SET stamp = archived.stamp FROM archived \
                     WHERE kept.id = ? AND archived.id = ? AND archived.stamp > ifnull(kept.stamp, 0)";
        for row in rows {
            self.execute(raise, [channel, row.rowid])?;
            self.remove(channel, row)?;
            newest.insert(row.id.server, row);
        }
        let mut newest = newest.into_values();
        newest.try_for_each(|row| self.raise_hole(channel, HoleKind::Expired, row.id, row.ts))
    }

    /// Removes up to this many messages, but not the newest. Returns their number.
    pub(super) fn expire_all_but_newest(
        &mut self,
        channel: i64,
        most: i64,
    ) -> Result<usize, Trouble> {
        let mut rows = self.oldest(channel, i64::MAX, most.saturating_add(1))?;
        rows.pop();
        self.expire(channel, &rows)?;
        Ok(rows.len())
    }

    /// Removes the channel's oldest file above a size, and keeps its row as a stub. Returns the file's size.
    pub(super) fn expire_oldest_file(
        &mut self,
        channel: i64,
        larger_than: i64,
    ) -> Result<Option<i64>, Trouble> {
        let Some(row) = self
            .rows(
                "AND has_file = 1 AND size > ? ORDER BY ts LIMIT 1",
                [channel, larger_than],
            )?
            .pop()
        else {
            return Ok(None);
        };
        self.files.retire(FileId(channel, row.id))?;
        self.execute(
            "UPDATE archived SET has_file = NULL WHERE id = ?",
            [row.rowid],
        )?;
        *self.growth.entry(channel).or_default() -= row.file_bytes;
        super::senders::exclude(self.connection, channel, row.rowid)?;
        self.raise_hole(channel, HoleKind::PayloadExpired, row.id, row.ts)?;
        Ok(Some(row.file_bytes))
    }

    /// The retention by which a channel's messages are deleted.
    pub(super) fn set_retention(&self, channel: i64, retention: Retention) -> Result<(), Trouble> {
        let update = "UPDATE kept SET retention = ? WHERE id = ?";
        self.execute(update, params![retention.to_string(), channel])
            .map(drop)
    }

    /// The time of a channel's oldest message.
    pub(super) fn oldest_time(&self, channel: i64) -> Result<Option<u64>, Trouble> {
        let select = "SELECT ifnull(date, ts) FROM archived WHERE channel = ? ORDER BY ts LIMIT 1";
        let mut select = self.connection.prepare_cached(select)?;
        let date: Option<i64> = select.query_row([channel], |row| row.get(0)).optional()?;
        Ok(date.map(|date| date as u64))
    }
}

/// The rows of a channel that fit the rest of a query. The first value is the channel.
pub(crate) fn select_rows(
    connection: &Connection,
    rest: &str,
    values: impl Params,
) -> Result<Vec<Row>, Trouble> {
    let select = format!(
        "SELECT id, server, seq, ts, octet_length(uid) + octet_length(payload), ifnull(size * has_file, 0), \
         has_file NOT NULL \
         FROM archived WHERE channel = ? {rest}"
    );
    let mut select = connection.prepare_cached(&select)?;
    let rows = select.query_map(values, |row| {
        let (server, number) = (row.get::<_, i64>(1)? as u64, row.get::<_, i64>(2)? as u64);
        Ok(Row {
            rowid: row.get(0)?,
            id: EntryId { server, number },
            ts: row.get(3)?,
            bytes: ROW_COST + row.get::<_, i64>(4)?,
            file_bytes: row.get(5)?,
            may_have_file: row.get(6)?,
        })
    })?;
    Ok(rows.collect::<Result<_, _>>()?)
}
