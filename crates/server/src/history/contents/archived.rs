//! The archive's part in listing and exporting channels.

use std::collections::{BTreeMap, VecDeque};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use mles_sansio::header::announces;
use mles_sansio::history::{Archived, Position, Rows, Scan};
use mles_sansio::unstable::{Found, Queries};
use mles_sansio::{EntryId, NodeId, Record};
use rusqlite::Connection;

use crate::history::base::location::folder_of;
use crate::history::file::archive::read::Channel;
use crate::history::file::payloads::INLINE_MAX;
use crate::history::file::sql::frame_of;
use crate::history::file::tables::kept;
use crate::history::file::trouble::Trouble;

/// A channel in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChannelSummary {
    /// Its name.
    pub name: String,
    /// Its messages, without the announcements of members.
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
    is_join: bool,
}

fn for_window_rows(
    connection: &Connection,
    mut visit: impl FnMut(&str, WindowRow) -> Result<(), Trouble>,
) -> Result<(), Trouble> {
    let select = "SELECT name, origin, seq, ifnull(date, ts), octet_length(payload), uid, \
                  iif(octet_length(payload) <= ?, payload, '') FROM entry JOIN channel ON channel.id = entry.channel";
    let mut select = connection.prepare(select)?;
    let mut rows = select.query([INLINE_MAX as i64])?;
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
            let uid = row.get_ref(5)?.as_str().unwrap_or_default();
            let is_join =
                frame_of(row.get_ref(6)?).is_some_and(|frame| announces(&frame, uid, name));
            visit(
                name,
                WindowRow {
                    id,
                    date,
                    bytes,
                    is_join,
                },
            )?;
        }
    }
    Ok(())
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
        add(
            name.to_owned(),
            u64::from(!row.is_join),
            row.bytes,
            row.date,
        );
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
        show: &mut impl FnMut(&Archived) -> bool,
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
            if entry.is_some_and(|entry| entry.id() == message.record.id()) {
                continue;
            }

            let had_payload = message.stub.is_none_or(|stub| !stub.is_expired);
            channel.load(&mut message)?;
            if had_payload && message.stub.is_some() {
                // A running server may have removed it just now.
                let Found::Message(found) = channel.find(message.record.id())? else {
                    continue;
                };
                self.missing += u64::from(found.stub.is_some_and(|stub| !stub.is_expired));
            }
            if !show(&message) {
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
