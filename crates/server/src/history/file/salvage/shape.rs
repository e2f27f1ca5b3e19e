//! Which rows a table can contain. The check and the salvage share these rules, so a salvaged file passes the check.

use mles_sansio::history::Retention;
use rusqlite::Connection;
use rusqlite::types::ValueRef::{self, Blob, Integer, Null, Real, Text};

use crate::history::file::checksum;
use crate::history::file::tables::{deletions, stamps};
use crate::history::file::trouble::Trouble;

pub(super) struct Shape {
    pub(super) table: String,
    /// In the order of a stored record.
    pub(super) columns: Vec<Column>,
    pub(super) has_rowid: bool,
}

pub(super) struct Column {
    pub(super) name: String,
    kind: String,
    is_required: bool,
    /// A record contains NULL for such a column.
    pub(super) is_rowid: bool,
}

impl Shape {
    /// All tables of a file, except SQLite's own.
    pub(super) fn all(connection: &Connection) -> Result<Vec<Self>, Trouble> {
        let mut tables = connection.prepare(
            "SELECT name, NOT wr FROM pragma_table_list WHERE type = 'table' AND name NOT LIKE 'sqlite%' ORDER BY name",
        )?;
        let mut columns = connection.prepare(
            "SELECT name, type, \"notnull\", ?2 AND pk AND type = 'INTEGER' AND (SELECT max(pk) FROM pragma_table_info(?1)) = 1 \
             FROM pragma_table_info(?1) ORDER BY iif(?2 OR pk = 0, NULL, pk) NULLS LAST, cid",
        )?;
        let shapes = tables.query_map([], |row| {
            let (table, has_rowid): (String, bool) = row.try_into()?;
            let columns = columns.query_map((&table, has_rowid), |row| {
                let (name, kind, is_required, is_rowid) = row.try_into()?;
                Ok(Column {
                    name,
                    kind,
                    is_required,
                    is_rowid,
                })
            })?;
            Ok(Self {
                columns: columns.collect::<Result<_, _>>()?,
                table,
                has_rowid,
            })
        })?;
        Ok(shapes.collect::<Result<_, _>>()?)
    }

    pub(super) fn column_list(&self) -> String {
        Vec::from_iter(self.columns.iter().map(|column| quoted(&column.name))).join(", ")
    }

    fn admits_stamp(&self, values: &[ValueRef<'_>]) -> bool {
        let value =
            |name: &str| values.get(self.columns.iter().position(|column| column.name == name)?);
        let ts = value("ts").and_then(|ts| ts.as_i64().ok()).unwrap_or(0);
        value("stamp").is_none_or(|stamp| stamps::parse(*stamp, ts as u64).is_some())
    }

    /// Whether a server can have written this row.
    pub(super) fn admits(&self, values: &[ValueRef<'_>]) -> bool {
        let has_types = self
            .columns
            .iter()
            .zip(values)
            .all(|(column, value)| column.admits(*value));
        has_types
            && self.admits_stamp(values)
            && match (&*self.table, values) {
                (
                    "archived",
                    &[
                        _,
                        channel,
                        ts,
                        server,
                        seq,
                        uid,
                        sent,
                        _,
                        size,
                        has_file,
                        payload,
                        sum,
                        ..,
                    ],
                ) => {
                    matches!((ts, seq), (Integer(0..), Integer(1..)))
                        && matches!(server, Integer(0..=0xffff_ffff_ffff))
                        && matches!(
                            (size, has_file),
                            (Null, Null) | (Integer(0..), Null | Integer(0 | 1))
                        )
                        && checksum::matches(sum, &[channel, server, seq, uid, sent, size, payload])
                }
                ("entry", &[_, channel, origin, seq, ts, uid, payload, sent, _, sum, ..]) => {
                    is_message_id(origin, seq, ts)
                        && checksum::matches(sum, &[channel, origin, seq, uid, sent, payload])
                }
                ("tombstone", &[channel, server, high, low, newest, sum, ..]) => {
                    checksum::matches(sum, &[channel, server, low, high, newest])
                }
                ("deletion", &[channel, server, low, high, _, record, ..]) => {
                    deletions::parse([channel, server, low, high, record]).is_some()
                }
                ("lost", &[_, origin, seq, ts, ..]) => is_message_id(origin, seq, ts),
                ("origin", &[Integer(server), node, ..]) => {
                    matches!(node, Blob(node) if node.len() == 16 && node[..6] == server.to_be_bytes()[2..])
                }
                ("kept", &[_, _, _, retention, ..]) => {
                    retention.as_str().ok().and_then(Retention::parse).is_some()
                }
                _ => true,
            }
    }
}

impl Column {
    fn admits(&self, value: ValueRef<'_>) -> bool {
        match (&*self.kind, value) {
            (_, Null) => !self.is_required,
            ("TEXT" | "BLOB", Text(text)) => str::from_utf8(text).is_ok(),
            ("INTEGER", Real(_) | Text(_) | Blob(_))
            | ("TEXT" | "BLOB", Integer(_) | Real(_))
            | ("TEXT", Blob(_)) => false,
            _ => true,
        }
    }
}

fn is_message_id(origin: ValueRef<'_>, seq: ValueRef<'_>, ts: ValueRef<'_>) -> bool {
    matches!((origin, seq, ts), (Blob(origin), Integer(0..), Integer(0..)) if origin.len() == 16)
}

pub(super) fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}
