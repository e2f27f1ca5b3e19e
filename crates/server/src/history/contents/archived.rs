//! The archive's part in listing and exporting channels.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use mles_sansio::history::{Archived, Position, Rows, Scan};
use mles_sansio::internal::{Found, Queries};
use mles_sansio::{EntryId, NodeId, Record};
use rusqlite::Connection;

use crate::history::base::location::folder_of;
use crate::history::file::archive::read::Channel;
use crate::history::file::tables::kept;
use crate::history::file::trouble::Trouble;

/// A channel in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChannelSummary {
    /// Its name.
    pub name: String,
    /// Its messages, with the announcements of members.
    pub messages: u64,
    /// Bytes of all its payloads.
    pub bytes: u64,
    /// The time of the latest message, in microseconds since 1970.
    pub latest: u64,
}

/// A row of the window's table.
struct WindowRow {
    id: EntryId,
    date: u64,
    bytes: u64,
}

fn for_window_rows(
    connection: &Connection,
    mut visit: impl FnMut(&str, WindowRow) -> Result<(), Trouble>,
) -> Result<(), Trouble> {
    let select = "SELECT name, origin, seq, ifnull(date, ts), octet_length(payload) \
                  FROM entry JOIN channel ON channel.id = entry.channel";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
        if let (Ok(name), Ok(origin), Ok(seq), Ok(date), Ok(bytes)) = (
            row.get_ref(0)?.as_str(),
            row.get(1),
            number(2),
            number(3),
            number(4),
        ) {
            let id = EntryId::new(NodeId(u128::from_be_bytes(origin)), seq);
            visit(name, WindowRow { id, date, bytes })?;
        }
    }
    Ok(())
}

pub(super) fn window_ids(
    connection: &Connection,
    channel: &str,
) -> Result<BTreeSet<EntryId>, Trouble> {
    let mut ids = BTreeSet::new();
    for_window_rows(connection, |name, row| {
        ids.extend((name == channel).then_some(row.id));
        Ok(())
    })?;
    Ok(ids)
}

/// Lists the window's table and the archive. A message that both have counts once.
pub(super) fn list(connection: &Connection, path: &Path) -> Result<Vec<ChannelSummary>, Trouble> {
    let mut all = BTreeMap::new();
    let mut add = |name: String, messages, bytes, latest| {
        let empty = ChannelSummary {
            name: name.clone(),
            messages: 0,
            bytes: 0,
            latest,
        };
        let sum = all.entry(name).or_insert(empty);
        sum.messages += messages;
        sum.bytes += bytes;
        sum.latest = sum.latest.max(latest);
    };
    // To group these rows, SQLite would sort them with their payloads.
    for_window_rows(connection, |name, row| {
        add(name.to_owned(), 1, row.bytes, row.date);
        Ok(())
    })?;
    let select = "SELECT name, count(*), sum(octet_length(payload) + ifnull(size * has_file, 0)), max(ifnull(date, ts)) \
                  FROM archived JOIN kept ON kept.id = archived.channel GROUP BY archived.channel";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let number = |column| row.get::<_, i64>(column).map(|value| value as u64);
        add(row.get(0)?, number(1)?, number(2)?, number(3)?);
    }
    let folder = folder_of(path);
    for_window_rows(connection, |name, row| {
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
    /// Payloads whose files should be intact, but aren't.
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
            channel: kept::channel_id(connection, channel)?.map(|_| channel),
            part: VecDeque::new(),
            next: Position::before_time(0),
            missing: 0,
        })
    }

    /// Shows the messages before an entry of the window, or all that are left. Returns false if `show` does.
    pub(super) fn show_before(
        &mut self,
        entry: Option<&Record>,
        show: &mut impl FnMut(&Record) -> bool,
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
                "the export lacks {missing} messages, whose files in '{}' are missing or damaged",
                self.folder.display()
            ))),
        }
    }
}
