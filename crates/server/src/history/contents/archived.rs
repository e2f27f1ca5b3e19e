//! The archive's part in listing, exporting, copying and deleting channels.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, DirBuilder, File};
use std::ops::ControlFlow;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use mles_sansio::history::{Archived, Deletion, IdRange, Rows, Scan};
use mles_sansio::internal::Queries;
use mles_sansio::{Entry, EntryId, NodeId};
use rusqlite::Connection;

use super::ChannelSummary;
use crate::history::archive::files::{FileId, locate};
use crate::history::archive::read::{self, Channel};
use crate::history::archive::{exists, folder_of};
use crate::history::database::{Trouble, deletions};
use crate::history::read::open_to_read;
use crate::history::shared::{Found, Position};

/// The id of a channel in the archive, if the file has one.
pub(super) fn channel_id(connection: &Connection, name: &str) -> Result<Option<i64>, Trouble> {
    match exists(connection)? {
        true => read::channel_id(connection, name),
        false => Ok(None),
    }
}

/// A row of the window's table.
struct WindowRow {
    id: EntryId,
    ts: u64,
    bytes: u64,
}

fn for_window_rows(
    connection: &Connection,
    channel: Option<&str>,
    mut visit: impl FnMut(&str, WindowRow) -> Result<(), Trouble>,
) -> Result<(), Trouble> {
    let select = "SELECT name, origin, seq, ts, octet_length(payload) \
                  FROM entry JOIN channel ON channel.id = entry.channel WHERE name = ifnull(?, name)";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([channel])?;
    while let Some(row) = rows.next()? {
        let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
        if let (Ok(name), Ok(origin), Ok(seq), Ok(ts), Ok(bytes)) = (
            row.get_ref(0)?.as_str(),
            row.get(1),
            number(2),
            number(3),
            number(4),
        ) {
            let id = EntryId::new(NodeId(u128::from_be_bytes(origin)), seq);
            visit(name, WindowRow { id, ts, bytes })?;
        }
    }
    Ok(())
}

/// Adds the archive to the list of the window's table. A message that both have counts once.
pub(super) fn add_to_list(
    connection: &Connection,
    path: &Path,
    window: Vec<ChannelSummary>,
) -> Result<Vec<ChannelSummary>, Trouble> {
    if !exists(connection)? {
        return Ok(window);
    }
    let mut all: BTreeMap<_, _> = window.into_iter().map(|it| (it.name.clone(), it)).collect();
    let select = "SELECT name, count(*), sum(octet_length(payload) + ifnull(size * has_file, 0)), max(ts) \
                  FROM archived JOIN kept ON kept.id = archived.channel GROUP BY archived.channel";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
        let name: String = row.get(0)?;
        let (messages, bytes, latest) = (0, 0, 0);
        let sum = all.entry(name.clone()).or_insert(ChannelSummary {
            name,
            messages,
            bytes,
            latest,
        });
        sum.messages += number(1)?;
        sum.bytes += number(2)?;
        sum.latest = sum.latest.max(number(3)?);
    }
    let folder = folder_of(path);
    for_window_rows(connection, None, |name, row| {
        if let Found::Message(message) = Channel::open(connection, &folder, name)?.find(row.id)?
            && let Some(sum) = all.get_mut(name)
        {
            let is_stub = message.stub.is_some_and(|stub| stub.is_expired);
            sum.messages = sum.messages.saturating_sub(1);
            sum.bytes = sum
                .bytes
                .saturating_sub(if is_stub { 0 } else { row.bytes });
        }
        Ok(())
    })?;
    Ok(all.into_values().collect())
}

/// Reads the archived messages of a channel in parts, so that no transaction is open while they are shown.
pub(super) struct Export<'a> {
    connection: &'a Connection,
    folder: PathBuf,
    /// `None` when the last part has been read.
    channel: Option<&'a str>,
    part: VecDeque<Archived>,
    next: Position,
    /// Payloads whose files should exist, but don't.
    missing: u64,
}

impl<'a> Export<'a> {
    pub(super) fn new(
        connection: &'a Connection,
        path: &Path,
        channel: &'a str,
    ) -> Result<Self, Trouble> {
        Ok(Self {
            connection,
            folder: folder_of(path),
            channel: channel_id(connection, channel)?.map(|_| channel),
            part: VecDeque::new(),
            next: Position::before_time(0),
            missing: 0,
        })
    }

    /// Shows the messages before an entry of the window, or all that are left. Returns false if `show` does.
    pub(super) fn show_before(
        &mut self,
        entry: Option<&Entry>,
        show: &mut impl FnMut(&Entry) -> bool,
    ) -> Result<bool, Trouble> {
        let Some(name) = self.channel else {
            return Ok(true);
        };
        let folder = self.folder.clone();
        let channel = Channel::open(self.connection, &folder, name)?;
        loop {
            if self.part.is_empty() {
                self.read_part(&channel)?;
            }
            let is_due =
                |it: &Archived| entry.is_none_or(|entry| it.record.order() <= entry.order());
            if !self.part.front().is_some_and(is_due) {
                return Ok(true);
            }
            let Some(mut message) = self.part.pop_front() else {
                return Ok(true);
            };
            let is_expired = message.stub.is_some_and(|stub| stub.is_expired);
            if is_expired || entry.is_some_and(|entry| entry.id() == message.record.id()) {
                continue;
            }
            channel.load(&mut message)?;
            if message.stub.is_some() {
                // A running server may have removed it just now.
                let found = channel.find(message.record.id())?;
                let is_needed =
                    matches!(found, Found::Message(it) if it.stub.is_some_and(|it| !it.is_expired));
                self.missing += u64::from(is_needed);
            } else if !show(&message.record) {
                return Ok(false);
            }
        }
    }

    fn read_part(&mut self, channel: &Channel<'_>) -> Result<(), Trouble> {
        channel.scan(Scan::from_position(self.next), &mut |message| {
            self.next = Position::of(&message.record);
            self.next.id.number += 1;
            self.part.push_back(message);
            match self.part.len() < 1000 {
                true => ControlFlow::Continue(()),
                false => ControlFlow::Break(()),
            }
        })
    }

    /// Fails if the export is incomplete.
    pub(super) fn finish(self) -> Result<(), Trouble> {
        match self.missing {
            0 => Ok(()),
            missing => Err(Trouble::Passing(format!(
                "the export lacks {missing} messages, whose files are missing from '{}'",
                self.folder.display()
            ))),
        }
    }
}

/// Links or copies the files that the rows of a new copy need.
pub(super) fn copy_files(path: &Path, copy: &Path) -> Result<(), Trouble> {
    let connection = open_to_read(copy)?;
    if !exists(&connection)? {
        return Ok(());
    }
    let (from, to) = (folder_of(path), folder_of(copy));
    DirBuilder::new().mode(0o700).create(&to)?;
    let original = open_to_read(path)?;
    let is_needed =
        "SELECT 1 FROM archived WHERE channel = ? AND server = ? AND seq = ? AND has_file = 1";
    let mut select =
        connection.prepare("SELECT channel, server, seq FROM archived WHERE has_file = 1")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let key: [i64; 3] = [row.get(0)?, row.get(1)?, row.get(2)?];
        let id = FileId(
            key[0],
            EntryId {
                server: key[1] as u64,
                number: key[2] as u64,
            },
        );
        let target = to.join(id.name());
        // A file never changes, so a link is as good as a copy on the same disk.
        let link_or_copy = |source: &Path| {
            fs::hard_link(source, &target).or_else(|_| {
                fs::copy(source, &target)?;
                File::open(&target)?.sync_all()
            })
        };
        // A running server may have removed it since the copy was made.
        if locate(&from, id, link_or_copy)?.is_none()
            && original.prepare_cached(is_needed)?.exists(key)?
        {
            return Err(Trouble::Passing(format!(
                "the payload '{}' is missing; copy the history file together with its folder",
                from.join(id.name()).display()
            )));
        }
    }
    Ok(File::open(&to)?.sync_all()?)
}

/// What [`forget`] has removed from the archive.
pub(super) struct Removed {
    /// The channel's id there.
    pub(super) channel: Option<i64>,
    /// Messages that the window's table does not have too.
    pub(super) only_archived: u64,
}

/// Records the deletion of a whole channel, and removes it from the archive. The window's table must still have it.
pub(super) fn forget(
    connection: &Connection,
    path: &Path,
    name: &str,
    now: u64,
) -> Result<Removed, Trouble> {
    let (kept, folder) = (channel_id(connection, name)?, folder_of(path));
    // The highest number and time of each server.
    let mut newest: BTreeMap<u64, (u64, u64)> = BTreeMap::new();
    let mut note = |server, seen: (u64, u64)| {
        let known = newest.entry(server).or_default();
        *known = seen.max(*known);
    };
    let mut in_both = 0;
    for_window_rows(connection, Some(name), |_, row| {
        note(row.id.server, (row.id.number, row.ts));
        if kept.is_some() {
            let found = Channel::open(connection, &folder, name)?.find(row.id)?;
            in_both += u64::from(matches!(found, Found::Message(_)));
        }
        Ok(())
    })?;
    let mut archived = 0;
    if let Some(kept) = kept {
        let select =
            "SELECT server, max(seq), max(ts) FROM archived WHERE channel = ? GROUP BY server";
        let mut select = connection.prepare(select)?;
        let mut rows = select.query([kept])?;
        while let Some(row) = rows.next()? {
            let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
            note(number(0)?, (number(1)?, number(2)?));
        }
        archived = connection.execute("DELETE FROM archived WHERE channel = ?", [kept])? as u64;
        connection.execute("DELETE FROM hole WHERE channel = ?", [kept])?;
        connection.execute("DELETE FROM kept WHERE id = ?", [kept])?;
    }
    let record = |(server, (high, ts))| {
        let mut deletion = Deletion::new(name.into(), IdRange::new(server, 1, high), ts);
        deletion.ts = now;
        deletion
    };
    let records: Vec<_> = newest.into_iter().map(record).collect();
    deletions::add_tables(connection)?;
    deletions::record(connection, &records)?;
    connection.execute("DELETE FROM lost WHERE channel = ?", [name])?;
    Ok(Removed {
        channel: kept,
        only_archived: archived - in_both,
    })
}
