//! Queries of one channel of the archive. Each uses an index, so its time does not depend on the archive's size.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Write};
use std::ops::ControlFlow;
use std::path::Path;

use bytes::{Bytes, BytesMut};
use mles_sansio::history::{Archived, Hole, HoleKind, IdRange, Position, Rows, Scan, Stub};
use mles_sansio::unstable::Tombstone;
use mles_sansio::unstable::{Visitor, Wanted, parse_stored_sent};
use mles_sansio::{Entry, EntryId, Name, NodeId, Record};
use rusqlite::types::ValueRef::{self, Integer};
use rusqlite::{CachedStatement, Connection, OptionalExtension, Row};

use super::notes::{FULL_BYTES, noted};
use super::references;
use crate::history::file::checksum;
use crate::history::file::findings::Findings;
use crate::history::file::payload_file::{Flaw, PayloadFile};
use crate::history::file::payloads::FileId;
use crate::history::file::sql::frame_with;
use crate::history::file::tables::kept::{ALL_CHANNELS, channel_id, key};
use crate::history::file::tables::{deletions, stamps};
use crate::history::file::trouble::Trouble;

/// One channel, which the archive may not have.
pub(crate) struct Channel<'a> {
    connection: &'a Connection,
    folder: &'a Path,
    name: &'a str,
    pub(super) id: i64,
    block: RefCell<BytesMut>,
    origins: RefCell<BTreeMap<u64, NodeId>>,
    /// The uid of the last row, which the next one often shares.
    last_uid: RefCell<Name>,
    repeats: OnceCell<BTreeSet<EntryId>>,
    findings: Option<&'a Findings>,
}

/// What every message needs. Each further column makes a catch-up slower.
const COLUMNS: &str = "ts, server, seq, uid, sent, size, payload, checksum, stamp, date, id";

/// The id of a channel that has no rows.
const MISSING: i64 = -1;

impl<'a> Channel<'a> {
    pub(crate) fn open(
        connection: &'a Connection,
        folder: &'a Path,
        name: &'a str,
    ) -> Result<Self, Trouble> {
        Ok(Self {
            connection,
            folder,
            name,
            block: RefCell::default(),
            id: channel_id(connection, name)?.unwrap_or(MISSING),
            origins: RefCell::default(),
            last_uid: RefCell::default(),
            repeats: OnceCell::new(),
            findings: None,
        })
    }

    /// Makes the channel report flawed payload files.
    pub(crate) fn reporting_to(mut self, findings: &'a Findings) -> Self {
        self.findings = Some(findings);
        self
    }

    fn message(
        &self,
        row: &Row<'_>,
        copy: impl FnOnce(&[u8]) -> Bytes,
    ) -> Result<Archived, Trouble> {
        let damaged = || Trouble::altered("archived");
        // A loop would copy each value, because this crate is optimised for size.
        let (ts, server, seq) = (row.get_ref(0)?, row.get_ref(1)?, row.get_ref(2)?);
        let (uid, sent, size) = (row.get_ref(3)?, row.get_ref(4)?, row.get_ref(5)?);
        let (payload, sum) = (row.get_ref(6)?, row.get_ref(7)?);
        let is_intact = checksum::matches(
            sum,
            &[Integer(self.id), server, seq, uid, sent, size, payload],
        );
        let (true, Integer(ts @ 0..), Integer(server), Integer(seq @ 1..)) =
            (is_intact, ts, server, seq)
        else {
            return Err(damaged());
        };
        let mut last_uid = self.last_uid.borrow_mut();
        if uid != ValueRef::Text(last_uid.as_bytes()) {
            *last_uid = uid.as_str().map_err(|_| damaged())?.into();
        }
        let entry = Entry {
            origin: self.origin(server as u64)?,
            seq: seq as u64,
            ts: ts as u64,
            uid: last_uid.clone(),
            frame: frame_with(payload, copy).ok_or_else(damaged)?,
        };
        let sent = match sent {
            ValueRef::Text(text) => parse_stored_sent(text),
            ValueRef::Null | Integer(_) | ValueRef::Real(_) | ValueRef::Blob(_) => None,
        };
        let stamp = stamps::parse(row.get_ref(8)?, entry.ts).ok_or_else(damaged)?;
        let other_date = stamps::parse_date(row.get_ref(9)?, entry.ts);
        let mut message = Archived::from(Record {
            entry,
            sent,
            stamp,
            other_date,
        });
        message.is_repeat = sent.is_some() && self.is_repeat(message.record.id())?;
        if let Integer(size) = size {
            self.make_stub(&mut message, row.get(10)?, size as u64)?;
        }
        Ok(message)
    }

    /// Completes a message whose payload is stored apart. It uses no index, because an export must
    /// get past a damaged one.
    fn make_stub(&self, message: &mut Archived, rowid: i64, size: u64) -> Result<(), Trouble> {
        let select = "SELECT has_file, role, target_server, target_seq FROM archived WHERE id = ?";
        let mut select = self.connection.prepare_cached(select)?;
        let mut rows = select.query([rowid])?;
        let row = rows.next()?.ok_or_else(|| Trouble::altered("archived"))?;

        let has_file: Option<bool> = row.get(0)?;
        message.reference = references::parse(row, 1);
        message.stub = Some(match has_file {
            Some(false) => Stub::lost(size),
            Some(true) | None => Stub::new(size, has_file.is_none()),
        });
        Ok(())
    }

    fn is_repeat(&self, id: EntryId) -> Result<bool, Trouble> {
        if let Some(repeats) = self.repeats.get() {
            return Ok(repeats.contains(&id));
        }
        let repeats = super::repeats::read(self.connection, self.id)?;
        Ok(self.repeats.get_or_init(|| repeats).contains(&id))
    }

    /// The file of a payload that is stored apart, if it is intact.
    pub(crate) fn open_payload(&self, id: EntryId) -> Result<Option<File>, Trouble> {
        self.read_payload(id, &mut io::sink())
    }

    /// Whether a payload's file exists, but is altered or unreadable.
    pub(crate) fn has_damaged_file(&self, id: EntryId) -> bool {
        let payload = PayloadFile::find_even_if_lost(self.connection, FileId(self.id, id));
        let verdict = payload
            .ok()
            .flatten()
            .map(|payload| payload.verify(self.folder));
        matches!(verdict, Some(Ok(Err(Flaw::Altered | Flaw::Unreadable(_)))))
    }

    fn read_payload(&self, id: EntryId, to: &mut impl Write) -> Result<Option<File>, Trouble> {
        let Some(payload) = PayloadFile::find(self.connection, FileId(self.id, id))? else {
            return Ok(None);
        };
        let read = payload.read(self.folder, to)?;
        if let (Err(flaw), Some(findings)) = (&read, self.findings) {
            findings.note_payload(payload, Err(*flaw));
        }
        Ok(read.ok().map(|(file, _)| file))
    }

    /// Visits the messages that refer to a range, newest first. A break skips the older ones with the same target
    /// and role.
    pub(super) fn scan_references(
        &self,
        range: IdRange,
        visit: Visitor<'_>,
    ) -> Result<(), Trouble> {
        let mut select = self.connection.prepare_cached(&format!(
            "SELECT {COLUMNS}, role, target_server, target_seq FROM archived \
             WHERE channel = ? AND target_server = ? AND role NOT NULL \
             AND target_seq >= ? AND (target_seq, role) < (?, ?) ORDER BY target_seq DESC, role DESC, ts DESC"
        ))?;
        let [server, low, high] = [range.server, range.low, range.high].map(u64::cast_signed);
        let mut end = (high, i64::MAX);
        'groups: loop {
            let mut rows = select.query([self.id, server, low, end.0, end.1])?;
            while let Some(row) = rows.next()? {
                // The checksum covers the payload, but not the columns of the index.
                let message = self.message(row, Bytes::copy_from_slice)?;
                if message.reference == references::parse(row, 11) && visit(message).is_break() {
                    end = (row.get("target_seq")?, row.get("role")?);
                    continue 'groups;
                }
            }
            return Ok(());
        }
    }

    /// A statement that reads these columns in the order of a scan. `rest` ends it.
    fn select(
        &self,
        columns: &str,
        scan: Scan,
        rest: &str,
    ) -> Result<CachedStatement<'_>, Trouble> {
        let order = match (scan.is_by_id, scan.is_backward) {
            (true, false) => "(server, seq) >= (?3, ?4) ORDER BY server, seq",
            (true, true) => "(server, seq) <= (?3, ?4) ORDER BY server DESC, seq DESC",
            (false, false) => "(ts, server, seq) >= (?2, ?3, ?4) ORDER BY ts, server, seq",
            (false, true) => {
                "(ts, server, seq) <= (?2, ?3, ?4) ORDER BY ts DESC, server DESC, seq DESC"
            }
        };
        let select =
            format!("SELECT {columns} FROM archived WHERE channel = ?1 AND {order} {rest}");
        let mut select = self.connection.prepare_cached(&select)?;
        let [channel, server, seq] = key(self.id, scan.from.id);
        for (index, value) in (1_usize..).zip([channel, scan.from.ts as i64, server, seq]) {
            select.raw_bind_parameter(index, value)?;
        }
        Ok(select)
    }
}

impl Rows for Channel<'_> {
    type Error = Trouble;

    fn scan(&self, scan: Scan, visit: Visitor<'_>) -> Result<(), Trouble> {
        let mut select = self.select(COLUMNS, scan, "")?;
        let mut rows = select.raw_query();
        // Only a catch-up reads many messages of one channel, and drops them soon.
        let copy = |payload: &[u8]| match scan.is_backward || !scan.is_by_id {
            true => Bytes::copy_from_slice(payload),
            false => copy_to_block(payload, &mut self.block.borrow_mut()),
        };
        while let Some(row) = rows.next()?
            && visit(self.message(row, copy)?).is_continue()
        {}
        Ok(())
    }

    fn scan_late(&self, scan: Scan, floor: u64, visit: Visitor<'_>) -> Result<(), Trouble> {
        let (compare, order) = if scan.is_backward {
            ("<=", "DESC")
        } else {
            (">=", "")
        };
        let mut select = self.connection.prepare_cached(&format!(
            "SELECT {COLUMNS} FROM archived \
             WHERE channel = ? AND stamp NOT NULL AND (stamp, server, seq) {compare} (?, ?, ?) AND +ts >= ? AND stamp > +ts \
             ORDER BY stamp {order}, server {order}, seq {order}"
        ))?;
        let [channel, server, seq] = key(self.id, scan.from.id);
        let mut rows = select.query([channel, scan.from.ts as i64, server, seq, floor as i64])?;
        while let Some(row) = rows.next()?
            && visit(self.message(row, Bytes::copy_from_slice)?).is_continue()
        {}
        Ok(())
    }

    fn scan_wanted(&self, wanted: Wanted<'_>, visit: Visitor<'_>) -> Result<(), Trouble> {
        let key = match wanted {
            Wanted::Sequence(key) => key.cast_signed(),
            Wanted::References(targets) => {
                let mut targets = targets.iter();
                return targets.try_for_each(|id| self.scan_references((*id).into(), visit));
            }
        };
        let mut select = self.connection.prepare_cached(&format!(
            "SELECT {COLUMNS} FROM archived WHERE channel = ? AND sequence = ? ORDER BY ts DESC"
        ))?;
        let mut rows = select.query([self.id, key])?;
        while let Some(row) = rows.next()?
            && visit(self.message(row, Bytes::copy_from_slice)?).is_continue()
        {}
        Ok(())
    }

    fn removed_stamp(&self) -> Result<u64, Trouble> {
        let select = "SELECT ifnull(max(stamp), 0) FROM kept WHERE id = ?";
        let mut select = self.connection.prepare_cached(select)?;
        Ok(select.query_row([self.id], |row| number(row, 0))?)
    }

    fn position(&self, scan: Scan, skipped: u64) -> Result<Option<Position>, Trouble> {
        let mut select = self.select("ts, server, seq", scan, "LIMIT 1 OFFSET ?5")?;
        select.raw_bind_parameter(5, skipped as i64)?;
        let mut rows = select.raw_query();
        let Some(row) = rows.next()? else {
            return Ok(None);
        };
        Ok(Some(Position::new(number(row, 0)?, id_in(row)?)))
    }

    fn holes(&self) -> Result<Vec<Hole>, Trouble> {
        // A search silently skips a row whose key is no longer a number. A peer would then drop its own hole (V9.6).
        for neighbour in [
            "SELECT channel FROM hole WHERE channel < ? ORDER BY channel DESC LIMIT 1",
            "SELECT channel FROM hole WHERE channel > ? ORDER BY channel LIMIT 1",
        ] {
            let mut select = self.connection.prepare_cached(neighbour)?;
            for channel in [self.id, ALL_CHANNELS] {
                select
                    .query_row([channel], |row| row.get::<_, i64>(0))
                    .optional()?;
            }
        }
        let select =
            "SELECT ts, server, seq, kind, found, channel FROM hole WHERE channel IN (?, ?)";
        let mut select = self.connection.prepare_cached(select)?;
        let rows = select.query_map([self.id, ALL_CHANNELS], |row| {
            let kind = match number(row, 3)? {
                1 => HoleKind::Expired,
                2 => HoleKind::PayloadExpired,
                _ => HoleKind::Missed,
            };
            let id = (row.get::<_, i64>(5)? != ALL_CHANNELS).then_some(id_in(row)?);
            Ok(Hole::new(kind, id, number(row, 0)?, number(row, 4)?))
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn created(&self) -> Result<u64, Trouble> {
        let mut select = self
            .connection
            .prepare_cached("SELECT value FROM guard WHERE name = 'created'")?;
        Ok(select
            .query_row([], |row| number(row, 0))
            .optional()?
            .unwrap_or(Position::END.ts))
    }

    fn origin(&self, server: u64) -> Result<NodeId, Trouble> {
        if let Some(known) = self.origins.borrow().get(&server) {
            return Ok(*known);
        }
        let mut select = self
            .connection
            .prepare_cached("SELECT node FROM origin WHERE server = ?")?;
        let node = select
            .query_row([server as i64], |row| row.get(0))
            .optional()?;
        let node = node
            .map(|node| NodeId(u128::from_be_bytes(node)))
            .filter(|node| EntryId::new(*node, 0).server == server)
            .ok_or_else(|| Trouble::altered("origin"))?;
        self.origins.borrow_mut().insert(server, node);
        Ok(node)
    }

    fn load(&self, message: &mut Archived) -> Result<(), Trouble> {
        let Some(stub) = message.stub.as_mut().filter(|stub| !stub.is_expired) else {
            return Ok(());
        };
        let mut payload = Vec::new();
        // A row without a checksum may have a damaged size, which its file then contradicts.
        let _ = payload.try_reserve_exact(stub.size as usize);
        if self
            .read_payload(message.record.id(), &mut payload)?
            .is_some()
        {
            message.record.entry.frame.payload = payload.into();
            message.stub = None;
        } else {
            stub.is_expired = true;
        }
        Ok(())
    }

    fn tombstones(
        &self,
        from: EntryId,
        visit: &mut dyn FnMut(Tombstone) -> ControlFlow<()>,
    ) -> Result<(), Trouble> {
        super::tombstones::scan(self.connection, self.name, from, visit)
    }

    fn deleted_after(&self, id: EntryId) -> Result<Option<u64>, Trouble> {
        super::skipped::find(self.connection, self.name, id)
    }

    fn has_been_full(&self) -> Result<bool, Trouble> {
        Ok(noted(self.connection, FULL_BYTES)?.is_some())
    }

    fn deleted_at(&self, id: EntryId) -> Result<Option<u64>, Trouble> {
        let deletion = deletions::find(self.connection, self.name, id)?;
        Ok(deletion.map(|it| it.newest))
    }
}

fn number(row: &Row<'_>, column: usize) -> rusqlite::Result<u64> {
    Ok(row.get::<_, i64>(column)? as u64)
}

/// The id in the second and third column.
fn id_in(row: &Row<'_>) -> rusqlite::Result<EntryId> {
    Ok(EntryId {
        server: number(row, 1)?,
        number: number(row, 2)?,
    })
}

/// Lets small payloads share an allocation. Each of them keeps the whole block alive.
fn copy_to_block(payload: &[u8], block: &mut BytesMut) -> Bytes {
    const BLOCK: usize = 16 << 10;
    if payload.len() > BLOCK / 16 {
        return Bytes::copy_from_slice(payload);
    }
    if block.capacity() < payload.len() {
        *block = BytesMut::with_capacity(BLOCK);
    }
    block.extend_from_slice(payload);
    block.split().freeze()
}
