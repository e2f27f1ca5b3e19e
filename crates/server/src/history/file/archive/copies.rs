//! Stores what the core has chosen from a peer's answer (spec: V9.6, V9.7).

use mles_sansio::history::HoleKind;
use mles_sansio::unstable::{Copies, Merge};
use mles_sansio::{EntryId, Name, Record};
use rusqlite::{Connection, OptionalExtension};

use super::Archive;
use super::insert::Apart;
use super::read::Channel;
use super::room::cost_of;
use super::write::{ROW_COST, Tables};
use crate::history::base::changes::Stored;
use crate::history::file::payload_file::PayloadFile;
use crate::history::file::payloads::{FileId, unless_missing};
use crate::history::file::tables::kept::key;
use crate::history::file::trouble::Trouble;

impl Archive {
    /// `None` if the archive has no room for the copies.
    pub(crate) fn merge(
        &mut self,
        connection: &Connection,
        copies: Copies,
    ) -> Result<Option<Merge>, Trouble> {
        let name = copies.channel.clone();
        let mut merge = copies.merge(&Channel::open(connection, &self.files.folder, &name)?)?;
        if merge.is_empty() {
            return Ok(Some(merge));
        }
        self.with_tables(connection, |tables| {
            let messages = merge.messages.iter().map(|message| &message.record);
            let cost: i64 = messages.chain(&merge.payloads).map(cost_of).sum();
            if cost > 0 && tables.is_permanent(&name) && !tables.take_room(cost)? {
                return tables.note_refusal().map(|()| None);
            }
            tables.merge(&mut merge).map(|()| Some(merge))
        })
    }
}

impl Tables<'_> {
    fn merge(&mut self, merge: &mut Merge) -> Result<(), Trouble> {
        let channel = self.channel(&merge.channel)?;
        let mut whole = Vec::with_capacity(merge.messages.len());
        let mut previous = None;
        for message in &merge.messages {
            let stamp = self.stamp_for(channel, message.record.id(), previous)?;
            previous = Some((message.record.id(), stamp));
            let stored = Stored {
                channel: merge.channel.clone(),
                record: Record {
                    stamp,
                    ..message.record.clone()
                },
                who: None,
            };
            match message.stub {
                Some(stub) => self.insert_row(
                    &stored,
                    Some(Apart {
                        size: stub.size,
                        has_file: false,
                        checksum: None,
                    }),
                )?,
                None => whole.push(stored),
            }
        }
        self.insert_all(&Vec::from_iter(&whole))?;
        for record in std::mem::take(&mut merge.payloads) {
            if self.make_way_for(channel, &record)? {
                self.restore_payload(channel, &merge.channel, &record)?;
                merge.payloads.push(record);
            }
        }
        for &id in &merge.filled {
            self.execute(
                "DELETE FROM hole WHERE channel = ? AND kind IN (0, 1) AND server = ? AND seq = ?",
                key(channel, id),
            )?;
        }
        merge
            .holes
            .iter()
            .try_for_each(|(kind, end)| self.insert_hole(channel, *kind, end.id, end.ts as i64))
    }

    /// A copy is no new arrival, but the stamps of a server must not fall (Z3.5). `previous` is the copy before it.
    fn stamp_for(
        &self,
        channel: i64,
        id: EntryId,
        previous: Option<(EntryId, u64)>,
    ) -> Result<u64, Trouble> {
        let select = "SELECT (SELECT stamp FROM archived WHERE channel = ?1 AND server = ?2 AND seq < ?3 ORDER BY seq DESC LIMIT 1), \
            (SELECT ifnull(stamp, ts) FROM archived WHERE channel = ?1 AND server = ?2 AND seq > ?3 ORDER BY seq LIMIT 1)";
        let mut select = self.connection.prepare_cached(select)?;
        let (earlier, later): (Option<i64>, Option<i64>) =
            select.query_row(key(channel, id), |row| row.try_into())?;
        let copied = previous
            .filter(|(other, _)| other.server == id.server)
            .map_or(0, |(_, stamp)| stamp);
        let earlier = copied.max(earlier.map_or(0, i64::unsigned_abs));
        Ok((earlier + 1).min(later.map_or(u64::MAX, i64::unsigned_abs)))
    }

    /// Removes the flawed file that a peer's copy replaces. Returns false if the copy is altered too, or if the file stays.
    fn make_way_for(&self, channel: i64, copy: &Record) -> Result<bool, Trouble> {
        let id = FileId(channel, copy.id());
        let folder = &self.files.folder;
        let file = PayloadFile::find_even_if_lost(self.connection, id)?;
        Ok(file.is_none_or(|file| {
            file.is_matched_by(&copy.frame.payload, folder)
                && unless_missing(std::fs::remove_file(folder.join(id.name()))).is_ok()
        }))
    }

    pub(super) fn restore_payload(
        &mut self,
        channel: i64,
        name: &Name,
        record: &Record,
    ) -> Result<(), Trouble> {
        let (id, row) = (record.id(), key(channel, record.id()));
        let delete = "DELETE FROM archived WHERE channel = ? AND server = ? AND seq = ? RETURNING ts, ifnull(stamp, 0), who";
        let (ts, stamp, who): (i64, i64, Option<String>) = self
            .connection
            .prepare_cached(delete)?
            .query_row(row, |row| row.try_into())?;
        *self.growth.entry(channel).or_default() -= ROW_COST + record.uid.len() as i64;
        let mut stored = Stored {
            channel: name.clone(),
            record: record.clone(),
            who: who.map(Name::from),
        };
        stored.record.stamp = stamp as u64;
        stored.record.entry.ts = ts as u64;
        self.insert(&stored)?;
        // The hole for payloads ends at the newest stub of a server.
        if self.execute(
            "DELETE FROM hole WHERE channel = ? AND kind = 2 AND server = ? AND seq = ?",
            row,
        )? == 0
        {
            return Ok(());
        }
        let select = "SELECT seq, ts FROM archived WHERE channel = ? AND server = ? AND seq <= ? \
            AND size IS NOT NULL AND has_file IS NOT 1 ORDER BY seq DESC LIMIT 1";
        let earlier = self.connection.query_row(select, row, |row| {
            Ok((row.get(0).map(i64::unsigned_abs)?, row.get(1)?))
        });
        earlier.optional()?.map_or(Ok(()), |(number, ts)| {
            self.insert_hole(
                channel,
                HoleKind::PayloadExpired,
                EntryId { number, ..id },
                ts,
            )
        })
    }
}
