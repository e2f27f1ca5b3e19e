//! Queries of one channel of the archive. Each uses an index, so its time does not depend on the archive's size.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use bytes::Bytes;
use mles_sansio::history::{Archived, Deletion, Stub};
use mles_sansio::{Entry, EntryId, Name, NodeId, Record, Sent};
use rusqlite::types::ValueRef;
use rusqlite::{Connection, OptionalExtension, Params, Row, params};

use super::files::{FileId, locate};
use super::write::{ALL_CHANNELS, HoleKind, key};
use crate::history::database::Trouble;
use crate::history::read::frame_with;
use crate::history::shared::{Found, Position};

pub(crate) fn channel_id(connection: &Connection, name: &str) -> Result<Option<i64>, Trouble> {
    let mut select = connection.prepare_cached("SELECT id FROM kept WHERE name = ?")?;
    Ok(select.query_row([name], |row| row.get(0)).optional()?)
}

/// A row of the table `hole`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hole {
    pub(crate) kind: HoleKind,
    /// The newest missing message. `None` if messages of any server may be missing.
    pub(crate) id: Option<EntryId>,
    pub(crate) ts: u64,
    pub(crate) found: u64,
}

/// One channel, which the archive may not have.
pub(crate) struct Channel<'a> {
    pub(super) connection: &'a Connection,
    folder: &'a Path,
    pub(crate) id: i64,
    origins: RefCell<BTreeMap<i64, NodeId>>,
    /// The uid of the last row, which the next one often shares.
    last_uid: RefCell<Name>,
}

/// The id of a channel that has no rows.
const MISSING: i64 = -1;

impl<'a> Channel<'a> {
    pub(crate) fn open(
        connection: &'a Connection,
        folder: &'a Path,
        name: &str,
    ) -> Result<Self, Trouble> {
        Ok(Self {
            connection,
            folder,
            id: channel_id(connection, name)?.unwrap_or(MISSING),
            origins: RefCell::default(),
            last_uid: RefCell::default(),
        })
    }

    /// Passes the messages that fit the rest of a query to `visit`, until it returns false. The first value is the
    /// channel. A payload that is stored apart is replaced by a stub.
    pub(crate) fn scan(
        &self,
        rest: &str,
        values: impl Params,
        visit: impl FnMut(Archived) -> Result<bool, Trouble>,
    ) -> Result<(), Trouble> {
        self.scan_with(rest, values, Bytes::copy_from_slice, visit)
    }

    /// Like [`scan`](Self::scan), but `copy` provides the memory for each payload.
    pub(super) fn scan_with(
        &self,
        rest: &str,
        values: impl Params,
        mut copy: impl FnMut(&[u8]) -> Bytes,
        mut visit: impl FnMut(Archived) -> Result<bool, Trouble>,
    ) -> Result<(), Trouble> {
        let select = format!(
            "SELECT ts, server, seq, uid, sent, size, has_file, payload FROM archived WHERE channel = ? {rest}"
        );
        let mut select = self.connection.prepare_cached(&select)?;
        let mut rows = select.query(values)?;
        while let Some(row) = rows.next()? {
            if !visit(self.message(row, &mut copy)?)? {
                break;
            }
        }
        Ok(())
    }

    /// Passes the messages before a position and from `floor` on to `visit`, newest first.
    pub(crate) fn scan_back(
        &self,
        (before, floor): (Position, u64),
        mut visit: impl FnMut(Archived) -> Result<bool, Trouble>,
    ) -> Result<(), Trouble> {
        let rest =
            "AND ts >= ? AND (ts, server, seq) < (?, ?, ?) ORDER BY ts DESC, server DESC, seq DESC";
        let [channel, server, seq] = key(self.id, before.id);
        self.scan(
            rest,
            [channel, floor as i64, before.ts as i64, server, seq],
            &mut visit,
        )
    }

    fn message(
        &self,
        row: &Row<'_>,
        copy: impl FnOnce(&[u8]) -> Bytes,
    ) -> Result<Archived, Trouble> {
        let damaged = || Trouble::Passing("the archive has an invalid row".to_owned());
        let (uid, mut last_uid) = (row.get_ref(3)?, self.last_uid.borrow_mut());
        if uid != ValueRef::Text(last_uid.as_bytes()) {
            *last_uid = uid.as_str().map_err(|_| damaged())?.into();
        }
        let entry = Entry {
            origin: self.origin(row.get(1)?)?,
            seq: row.get::<_, i64>(2)? as u64,
            ts: row.get::<_, i64>(0)? as u64,
            uid: last_uid.clone(),
            frame: frame_with(row.get_ref(7)?, copy).ok_or_else(damaged)?,
        };
        let sent = row.get_ref(4)?.as_str().ok().and_then(Sent::parse);
        let mut message = Archived::from(Record { entry, sent });
        if let Some(size) = row.get::<_, Option<i64>>(5)? {
            let has_file: Option<bool> = row.get(6)?;
            message.stub = Some(Stub::new(size as u64, has_file != Some(true)));
        }
        Ok(message)
    }

    pub(super) fn origin(&self, server: i64) -> Result<NodeId, Trouble> {
        if let Some(known) = self.origins.borrow().get(&server) {
            return Ok(*known);
        }
        let mut select = self
            .connection
            .prepare_cached("SELECT node FROM origin WHERE server = ?")?;
        let node = NodeId(u128::from_be_bytes(
            select.query_row([server], |row| row.get(0))?,
        ));
        self.origins.borrow_mut().insert(server, node);
        Ok(node)
    }

    pub(crate) fn find(&self, id: EntryId) -> Result<Found, Trouble> {
        let mut found = None;
        self.scan("AND server = ? AND seq = ?", key(self.id, id), |message| {
            found = Some(message);
            Ok(false)
        })?;
        if let Some(message) = found {
            return Ok(Found::Message(Box::new(message)));
        }
        let covers = |it: EntryId| it.server == id.server && it.number >= id.number;
        let mut holes = self.holes()?.into_iter();
        let expired = holes.find(|it| it.kind == HoleKind::Expired && it.id.is_some_and(covers));
        Ok(expired.map_or(Found::Unknown, |hole| Found::Gone { ts: hole.ts }))
    }

    /// If the file records the deletion of a message: a time that is not before the message. `name` is the channel's.
    pub(crate) fn deleted_at(&self, name: &str, id: EntryId) -> Result<Option<u64>, Trouble> {
        let select = "SELECT record FROM deletion WHERE channel = ?1 AND server = ?2 AND low <= ?3 AND high >= ?3";
        let mut select = self.connection.prepare_cached(select)?;
        let values = params![name, id.server as i64, id.number as i64];
        let record: Option<String> = select.query_row(values, |row| row.get(0)).optional()?;
        Ok(record
            .and_then(|it| Deletion::parse(&it))
            .map(|it| it.newest))
    }

    /// The file of a payload that is stored apart, if it still exists.
    pub(crate) fn open_payload(&self, id: EntryId) -> Result<Option<File>, Trouble> {
        Ok(locate(self.folder, FileId(self.id, id), |path| {
            File::open(path)
        })?)
    }

    /// Replaces a stub by its payload. If the file is gone or damaged, the stub becomes an expired one.
    pub(crate) fn load(&self, message: &mut Archived) -> Result<(), Trouble> {
        let Some(stub) = message.stub.as_mut().filter(|stub| !stub.is_expired) else {
            return Ok(());
        };
        let mut payload = Vec::new();
        if let Some(file) = self.open_payload(message.record.id())? {
            payload.reserve_exact(stub.size as usize);
            file.take(stub.size).read_to_end(&mut payload)?;
        }
        let frame = &mut message.record.entry.frame;
        // What is not UTF-8 would break the connections of those who get it as text.
        let is_valid = frame.kind == mles_sansio::Kind::Binary || str::from_utf8(&payload).is_ok();
        match payload.len() as u64 == stub.size && is_valid {
            true => (frame.payload, message.stub) = (payload.into(), None),
            false => stub.is_expired = true,
        }
        Ok(())
    }

    pub(crate) fn holes(&self) -> Result<Vec<Hole>, Trouble> {
        let select =
            "SELECT channel, kind, server, seq, ts, found FROM hole WHERE channel IN (?, ?)";
        let mut select = self.connection.prepare_cached(select)?;
        let rows = select.query_map([self.id, ALL_CHANNELS], |row| {
            let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
            let (server, seq) = (number(2)?, number(3)?);
            Ok(Hole {
                kind: match number(1)? {
                    1 => HoleKind::Expired,
                    2 => HoleKind::PayloadExpired,
                    _ => HoleKind::Missed,
                },
                id: (row.get::<_, i64>(0)? != ALL_CHANNELS).then_some(EntryId {
                    server,
                    number: seq,
                }),
                ts: number(4)?,
                found: number(5)?,
            })
        })?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    /// The number and the time of the first row that fits the rest of a query.
    pub(super) fn first(
        &self,
        rest: &str,
        values: impl Params,
    ) -> Result<Option<Position>, Trouble> {
        let select = format!("SELECT ts, server, seq FROM archived WHERE channel = ? {rest}");
        let mut select = self.connection.prepare_cached(&select)?;
        let position = select.query_row(values, |row| {
            let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
            let (ts, server, number) = (number(0)?, number(1)?, number(2)?);
            let id = EntryId { server, number };
            Ok(Position { ts, id })
        });
        Ok(position.optional()?)
    }
}
