//! Adds messages to the archive.

use std::sync::LazyLock;

use mles_sansio::history::HoleKind;
use rusqlite::types::ValueRef::{Integer, Null, Text};
use rusqlite::{Statement, params};

use super::references;
use super::write::{ROW_COST, Tables};
use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::payloads::{FileId, INLINE_MAX};
use crate::history::file::sql::{bind_row, payload_value};
use crate::history::file::tables::{running, stamps};
use crate::history::file::trouble::Trouble;

/// The messages that one statement adds. Each statement has to open the table and its indexes.
const ROWS: usize = 32;

static INSERT_ONE: LazyLock<String> = LazyLock::new(|| statement(1));
static INSERT_MANY: LazyLock<String> = LazyLock::new(|| statement(ROWS));

/// A payload that is not in its row.
#[derive(Clone, Copy)]
pub(super) struct Apart {
    pub(super) size: u64,
    pub(super) has_file: bool,
    pub(super) checksum: Option<u32>,
}

impl Tables<'_> {
    /// Adds the messages that the archive does not have.
    pub(super) fn insert_all(&mut self, messages: &[&Stored]) -> Result<(), Trouble> {
        for part in messages.chunks(ROWS) {
            let is_inline = |it: &&Stored| it.record.frame.payload.len() <= INLINE_MAX;
            match part.len() == ROWS && part.iter().all(is_inline) {
                true => self.insert_many(part)?,
                false => part.iter().try_for_each(|it| self.insert(it))?,
            }
        }
        Ok(())
    }

    fn insert_many(&mut self, messages: &[&Stored]) -> Result<(), Trouble> {
        let mut insert = self.connection.prepare_cached(&INSERT_MANY)?;
        let mut sizes = Vec::with_capacity(ROWS);
        for (row, stored) in messages.iter().enumerate() {
            let (record, channel) = (&stored.record, self.prepare(stored)?);
            bind(&mut insert, row, (channel, stored), None)?;
            self.suspects.note(self.connection, channel, record)?;
            if let Some(sent) = record.sent {
                self.runs.add(channel, sent, true);
            }
            sizes.push((
                channel,
                (record.uid.len() + record.frame.payload.len()) as i64,
            ));
        }
        let added = insert.raw_execute()?;
        for (stored, (channel, _)) in messages.iter().zip(&sizes) {
            self.note_reference(*channel, stored)?;
        }
        if added < ROWS {
            // The archive had some of the messages. New rows have the highest ids.
            let select = "SELECT channel, octet_length(uid) + octet_length(payload) FROM archived ORDER BY id DESC LIMIT ?";
            let mut select = self.connection.prepare_cached(select)?;
            let rows = select.query_map([added as i64], |row| Ok((row.get(0)?, row.get(1)?)))?;
            sizes = rows.collect::<Result<_, _>>()?;
        }
        for (channel, bytes) in sizes {
            *self.growth.entry(channel).or_default() += ROW_COST + bytes;
        }
        Ok(())
    }

    /// Adds a message, unless the archive has it.
    pub(super) fn insert(&mut self, stored: &Stored) -> Result<(), Trouble> {
        let (record, channel) = (&stored.record, self.prepare(stored)?);
        let (id, payload) = (record.id(), &record.frame.payload);
        let is_apart = payload.len() > INLINE_MAX;
        if is_apart && self.has_row(channel, id)? {
            return Ok(());
        }
        let has_file = is_apart && self.files.write(FileId(channel, id), payload)?;
        self.omissions.lacks_room |= is_apart && !has_file;
        let apart = is_apart.then(|| Apart {
            size: payload.len() as u64,
            has_file,
            checksum: Some(crc32fast::hash(payload)),
        });
        self.insert_row(stored, apart)
    }

    /// Adds the row of a message, but no file.
    pub(super) fn insert_row(
        &mut self,
        stored: &Stored,
        apart: Option<Apart>,
    ) -> Result<(), Trouble> {
        let (record, channel) = (&stored.record, self.prepare(stored)?);
        let (id, payload) = (record.id(), &record.frame.payload);
        let mut insert = self.connection.prepare_cached(&INSERT_ONE)?;
        bind(&mut insert, 0, (channel, stored), apart)?;
        if insert.raw_execute()? == 0 {
            return Ok(());
        }
        self.note_reference(channel, stored)?;
        self.suspects.note(self.connection, channel, record)?;
        let is_stub = apart.is_some_and(|apart| !apart.has_file);
        if let Some(sent) = record.sent {
            self.runs.add(channel, sent, !is_stub);
        }
        let bytes = record.uid.len() + if is_stub { 0 } else { payload.len() };
        *self.growth.entry(channel).or_default() += ROW_COST + bytes as i64;
        if is_stub {
            self.stubs.push(FileId(channel, id));
            self.raise_hole(channel, HoleKind::PayloadExpired, id, record.ts as i64)?;
        }
        Ok(())
    }

    fn note_reference(&mut self, channel: i64, stored: &Stored) -> Result<(), Trouble> {
        if let Some(late_edit) = references::add(self.connection, channel, stored)? {
            self.omissions.refused.push(late_edit); // V11.2
        }
        Ok(())
    }

    /// Adds the channel and the origin of a message if they are new. Returns the id of the channel.
    fn prepare(&mut self, stored: &Stored) -> Result<i64, Trouble> {
        let record = &stored.record;
        if self.last_origin.is_none() {
            running::release_ids(self.connection)?;
        }
        if self.last_origin.replace(record.origin) != Some(record.origin) {
            let origin = params![record.id().server as i64, record.origin.0.to_be_bytes()];
            // A salvage pads an id that it can't recover with zeros.
            let insert = "INSERT INTO origin VALUES (?1, ?2) ON CONFLICT DO UPDATE SET node = ?2 \
                          WHERE node != ?2 AND substr(node, 7) = zeroblob(10)";
            self.execute(insert, origin)?;
        }
        self.channel(&stored.channel)
    }
}

fn statement(rows: usize) -> String {
    let values = vec!["(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"; rows].join(", ");
    format!(
        "INSERT OR IGNORE INTO archived (channel, server, seq, uid, sent, size, payload, checksum, ts, who, has_file, file_checksum, stamp, date) VALUES {values}"
    )
}

/// Sets the values of one row.
fn bind(
    insert: &mut Statement<'_>,
    row: usize,
    (channel, stored): (i64, &Stored),
    apart: Option<Apart>,
) -> Result<(), Trouble> {
    let record = &stored.record;
    let (id, payload) = (record.id(), &record.frame.payload);
    let inline: &[u8] = if apart.is_some() { &[] } else { payload };
    let sent = record.sent.map(|sent| sent.to_string());
    let mut values = [
        Integer(channel),
        Integer(id.server as i64),
        Integer(id.number as i64),
        Text(record.uid.as_bytes()),
        sent.as_deref().into(),
        apart.map_or(Null, |apart| Integer(apart.size as i64)),
        payload_value(record.frame.kind, inline),
        Null,
        Integer(record.ts as i64),
        stored.who.as_deref().into(),
        apart.map_or(Null, |apart| Integer(apart.has_file.into())),
        apart
            .and_then(|apart| apart.checksum)
            .map_or(Null, |checksum| Integer(checksum.into())),
        stamps::value(stored),
        stamps::date_value(stored),
    ];
    values[7] = Integer(checksum::of(&values[..7]));
    bind_row(insert, row, &values)
}
