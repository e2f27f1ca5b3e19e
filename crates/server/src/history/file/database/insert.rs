//! Adds entries to the window's table, and identifies those that it contains.

use std::collections::HashMap;
use std::hash::BuildHasher;
use std::sync::LazyLock;

use mles_sansio::Name;
use rusqlite::OptionalExtension;
use rusqlite::types::ValueRef;

use super::Database;
use crate::history::base::changes::Stored;
use crate::history::file::checksum;
use crate::history::file::sql::{bind_row, payload_value};
use crate::history::file::tables::stamps;
use crate::history::file::trouble::Trouble;

/// SQLite refuses rows above 1 GB, with the same error as for a damaged row.
const ROW_MAX: u64 = 999_000_000;

/// Entries that one statement adds.
const ROWS: usize = 16;

static INSERT_ONE: LazyLock<String> = LazyLock::new(|| insert_statement(1));

static INSERT_MANY: LazyLock<String> = LazyLock::new(|| insert_statement(ROWS));

impl Database {
    /// Adds entries, in this order. One statement for many rows costs less than one for each.
    pub(crate) fn insert(&mut self, entries: &[Stored]) -> Result<(), Trouble> {
        let (many, rest) = entries.split_at(entries.len() - entries.len() % ROWS);
        for entries in many.chunks(ROWS).chain(rest.chunks(1)) {
            let channels = entries.iter().map(|it| self.channel(&it.channel));
            let channels: Vec<i64> = channels.collect::<Result<_, _>>()?;
            let insert = match entries.len() {
                1 => &INSERT_ONE,
                _ => &INSERT_MANY,
            };
            let mut insert = self.connection.prepare_cached(insert)?;
            for (row, (stored, channel)) in entries.iter().zip(channels).enumerate() {
                if stored.record.cost() > ROW_MAX {
                    return Err(Trouble::Passing(
                        "a message is too large for SQLite".to_owned(),
                    ));
                }
                self.last_id += 1;
                self.running.highest = self.running.highest.max(stored.record.ts);
                self.window_bytes += stored.record.cost();
                let entry = &stored.record;
                let payload = payload_value(entry.frame.kind, &entry.frame.payload);
                let (origin, sent) = (
                    entry.origin.0.to_be_bytes(),
                    entry.sent.map(|sent| sent.to_string()),
                );
                let mut values = [
                    ValueRef::Integer(channel),
                    ValueRef::Blob(&origin),
                    ValueRef::Integer(entry.seq as i64),
                    ValueRef::Text(entry.uid.as_bytes()),
                    sent.as_deref().into(),
                    payload,
                    ValueRef::Null,
                    ValueRef::Integer(self.last_id),
                    ValueRef::Integer(entry.ts as i64),
                    stored.who.as_deref().into(),
                    stamps::value(stored),
                    stamps::date_value(stored),
                ];
                values[6] = ValueRef::Integer(checksum::of(&values[..6]));
                bind_row(&mut insert, row, &values)?;
            }
            insert.raw_execute()?;
        }
        match entries.is_empty() {
            true => Ok(()),
            false => self.require_room(),
        }
    }

    /// Identifies an entry: a hash of the id of its channel, its origin and its sequence number.
    pub(crate) fn key(&mut self, stored: &Stored) -> Result<u64, Trouble> {
        let key = (
            self.channel(&stored.channel)?,
            stored.record.origin.0,
            stored.record.seq,
        );
        Ok(self.hasher.hash_one(key))
    }

    /// The number of each entry, by its key.
    pub(crate) fn numbers(&self) -> Result<HashMap<u64, i64>, Trouble> {
        let select = "SELECT id, channel, origin, seq FROM entry";
        let mut select = self.connection.prepare_cached(select)?;
        let rows = select.query_map([], |row| {
            let (channel, origin, seq): (i64, [u8; 16], i64) =
                (row.get(1)?, row.get(2)?, row.get(3)?);
            let key = (channel, u128::from_be_bytes(origin), seq as u64);
            Ok((self.hasher.hash_one(key), row.get(0)?))
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// The id of a channel, which is added if it is new.
    fn channel(&mut self, name: &Name) -> Result<i64, Trouble> {
        if let Some(id) = self.channels.get(name) {
            return Ok(*id);
        }
        let connection = &self.connection;
        let mut select = connection.prepare_cached("SELECT id FROM channel WHERE name = ?")?;
        let id = match select.query_row([&**name], |row| row.get(0)).optional()? {
            Some(id) => id,
            None => {
                let insert = "INSERT INTO channel (name) VALUES (?)";
                connection.prepare_cached(insert)?.insert([&**name])?
            }
        };
        self.channels.insert(name.clone(), id);
        Ok(id)
    }
}

fn insert_statement(rows: usize) -> String {
    let values = vec!["(?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"; rows].join(", ");
    format!(
        "INSERT OR ROLLBACK INTO entry (channel, origin, seq, uid, sent, payload, checksum, id, ts, who, stamp, date) VALUES {values}"
    )
}
