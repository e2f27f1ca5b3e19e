//! Copies the readable rows of every table into a new file.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::ops::Range;

use rusqlite::types::ValueRef::{self, Integer, Null, Text};
use rusqlite::{Connection, ErrorCode, Statement, params_from_iter};

use super::shape::{Shape, quoted};
use super::trees::{Record, Trees, Visit};
use crate::history::file::trouble::Trouble;

/// The damaged file.
pub(super) struct Source<'a> {
    trees: Trees<'a>,
    /// The root page of each table and index.
    roots: BTreeMap<String, u32>,
    definitions: Vec<String>,
    /// Whether all records of the schema are readable. A damaged log may have had further ones.
    is_schema_readable: bool,
    /// Whether archived messages have got new row ids, so that an id no longer identifies a row.
    pub(super) has_new_ids: bool,
}

/// For each table that may lack rows, the range of their ids.
pub(super) type Damage = BTreeMap<String, Range<i64>>;

pub(super) const ALL_ROWS: Range<i64> = 1..i64::MAX;

impl<'a> Source<'a> {
    pub(super) fn open(mut trees: Trees<'a>) -> Result<Self, Trouble> {
        let (mut roots, mut definitions) = (BTreeMap::new(), Vec::new());
        let mut add = |record: Option<Record<'_>>| {
            let [
                Text(b"table" | b"index" | b"view" | b"trigger"),
                name,
                Text(_),
                Integer(root),
                sql,
            ] = record?.values[..]
            else {
                return None;
            };
            roots
                .entry(name.as_str().ok()?.to_owned())
                .or_insert(u32::try_from(root).ok()?);
            match sql.as_str_or_null().ok()? {
                Some(sql) if !sql.starts_with("CREATE ") || sql.contains('\0') => return None,
                sql => definitions.extend(sql.map(str::to_owned)),
            }
            Some(())
        };
        let mut is_schema_readable = true;
        trees.walk(1, &mut |record| {
            is_schema_readable &= add(record).is_some();
            Ok(())
        })?;
        if !is_schema_readable || trees.pages.logged.is_damaged {
            trees.visit_orphans(&trees.pages.free().unwrap_or_default(), &mut |record| {
                add(record);
                Ok(())
            })?;
        }
        Ok(Self {
            trees,
            roots,
            definitions,
            is_schema_readable,
            has_new_ids: false,
        })
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.roots.contains_key(name)
    }

    pub(super) fn may_have(&self, name: &str) -> bool {
        self.has(name) || !self.is_schema_readable
    }

    pub(super) fn has_damaged_log(&self) -> bool {
        self.trees.pages.logged.is_damaged
    }

    /// Visits a table or an index.
    pub(super) fn walk(&mut self, name: &str, visit: Visit<'_>) -> Result<(), Trouble> {
        match self.roots.get(name) {
            Some(root) => self.trees.walk(*root, visit),
            None if self.is_schema_readable && !self.has_damaged_log() => Ok(()),
            None => visit(None),
        }
    }

    /// Copies all tables, even those that this version does not know.
    pub(super) fn copy_to(&mut self, target: &Connection) -> Result<Damage, Trouble> {
        for definition in &self.definitions {
            // Errors in the statement mean that the table exists already, or that its definition is damaged.
            if let Err(error) = target.execute(definition, [])
                && error
                    .sqlite_error_code()
                    .is_some_and(|code| code != ErrorCode::Unknown)
            {
                return Err(error.into());
            }
        }
        let (mut damage, mut incomplete) = (Damage::new(), Vec::new());
        for shape in Shape::all(target)? {
            let mut table = Table::new(target, shape)?;
            if let Some(rows) = self.copy_table(&mut table)? {
                damage.insert(table.shape.table.clone(), rows);
                incomplete.push(table);
            }
        }
        match self.trees.pages.free() {
            _ if incomplete.is_empty() => {}
            Some(free) => self.copy_orphans(&mut incomplete, &free, |_| true)?,
            None => {
                if let Some(rows) = damage.get("archived") {
                    let is_listed = self.listed_messages(rows)?;
                    self.copy_orphans(&mut incomplete, &[], is_listed)?;
                }
            }
        }
        Ok(damage)
    }

    /// A row below a bad inner page belongs to the table whose shape it has. Free pages contain deleted rows.
    fn copy_orphans(
        &self,
        tables: &mut [Table<'_>],
        free: &[u32],
        is_wanted: impl Fn(&Record<'_>) -> bool,
    ) -> Result<(), Trouble> {
        self.trees.visit_orphans(free, &mut |record| {
            let Some(record) = record.filter(&is_wanted) else {
                return Ok(());
            };
            for table in &mut *tables {
                if record.values.len() <= table.shape.columns.len() && table.insert(&record)? {
                    break;
                }
            }
            Ok(())
        })
    }

    /// Without the list of free pages, only an index shows that an archived message was not deleted.
    fn listed_messages(
        &mut self,
        rows: &Range<i64>,
    ) -> Result<impl Fn(&Record<'_>) -> bool + use<>, Trouble> {
        let (hasher, mut listed, reached) = (
            RandomState::new(),
            HashSet::new(),
            self.trees.reached.clone(),
        );
        for index in ["archived_by_time", "archived_by_id"] {
            self.walk(index, &mut |record| {
                if let Some(record) = record
                    && let [
                        Integer(channel),
                        ..,
                        Integer(server),
                        Integer(seq),
                        Integer(rowid),
                    ] = record.values[..]
                    && rows.contains(&rowid)
                {
                    listed.insert(hasher.hash_one((channel, server, seq)));
                }
                Ok(())
            })?;
        }
        self.trees.reached = reached; // The search for holes walks the indexes again.
        Ok(move |record: &Record<'_>| match record.values[..] {
            [_, Integer(channel), _, Integer(server), Integer(seq), ..] => {
                listed.contains(&hasher.hash_one((channel, server, seq)))
            }
            _ => false,
        })
    }

    /// Returns the range of the ids that may be missing.
    fn copy_table(&mut self, table: &mut Table<'_>) -> Result<Option<Range<i64>>, Trouble> {
        let (mut missing, mut next) = (None::<Range<i64>>, ALL_ROWS.start);
        let mut has_new_ids = false;
        self.walk(&table.shape.table.clone(), &mut |record| {
            match record {
                Some(record) if table.insert(&record)? => {
                    let rowid = record.rowid.unwrap_or(next);
                    if rowid < next {
                        missing = Some(ALL_ROWS);
                    } else if let Some(missing) = missing
                        .as_mut()
                        .filter(|missing| missing.end == ALL_ROWS.end)
                    {
                        missing.end = rowid;
                    }
                    next = next.max(rowid.saturating_add(1));
                }
                Some(record) if table.append(&record)? => has_new_ids = true,
                Some(_) | None => missing.get_or_insert(next..next).end = ALL_ROWS.end,
            }
            Ok(())
        })?;
        self.has_new_ids |= has_new_ids && table.shape.table == "archived";
        // An outdated page looks intact, but lacks rows, or the way to other pages.
        let may_be_outdated = self.has_damaged_log() && table.has_messages();
        Ok(if has_new_ids || may_be_outdated {
            Some(ALL_ROWS)
        } else {
            missing
        })
    }
}

/// A table of the new file.
struct Table<'a> {
    shape: Shape,
    insert: Statement<'a>,
}

impl<'a> Table<'a> {
    fn new(target: &'a Connection, shape: Shape) -> Result<Self, Trouble> {
        let (name, columns) = (quoted(&shape.table), shape.column_list());
        let values = vec!["?"; shape.columns.len()].join(", ");
        let insert = target.prepare(&format!(
            "INSERT OR IGNORE INTO {name} ({columns}) VALUES ({values})"
        ))?;
        Ok(Self { shape, insert })
    }

    fn has_messages(&self) -> bool {
        matches!(&*self.shape.table, "archived" | "entry")
    }

    /// Returns whether the record is a valid, new row of this table.
    fn insert(&mut self, record: &Record<'_>) -> Result<bool, Trouble> {
        self.insert_as(record, Integer)
    }

    /// Adds a message with a new row id. If a table's last row is damaged, SQLite gives later rows ids that are in use.
    fn append(&mut self, record: &Record<'_>) -> Result<bool, Trouble> {
        Ok(self.has_messages() && self.insert_as(record, |_| Null)?)
    }

    fn insert_as<'v>(
        &mut self,
        record: &Record<'v>,
        id_for: fn(i64) -> ValueRef<'v>,
    ) -> Result<bool, Trouble> {
        let mut values: Vec<ValueRef<'_>> = record.values.clone();
        // A row lacks the columns that were added after it.
        values.resize(self.shape.columns.len(), Null);
        let mut is_trusted = !record.is_doubtful;
        for (column, value) in self.shape.columns.iter().zip(&mut values) {
            is_trusted |= column.name == "checksum" && *value != Null;
            match (column.is_rowid, *value, record.rowid) {
                (true, Null, Some(rowid)) => *value = id_for(rowid),
                (true, ..) => return Ok(false),
                (false, ..) => {}
            }
        }
        if !is_trusted
            || record.rowid.is_some() != self.shape.has_rowid
            || !self.shape.admits(&values)
        {
            return Ok(false);
        }
        Ok(self.insert.execute(params_from_iter(values))? == 1)
    }
}
