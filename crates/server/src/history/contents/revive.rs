//! Gives new ids to the messages of a backup that were deleted after it was made.
//!
//! A deleted id stays deleted, on peers and in clients (V9.7). A revived message keeps its number and its time, and
//! moves to an origin that is derived from its own. A repeated restore keeps the ids that the server still has.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fs;
use std::path::{Path, PathBuf};

use mles_common::io::file::sync_folder;
use mles_sansio::history::{Deletion, HoleKind};
use mles_sansio::{EntryId, Name, NodeId};
use ring::digest::{SHA256, digest};
use rusqlite::types::ValueRef::{self, Blob, Integer, Null, Text};
use rusqlite::{Connection, Row, params};

use super::redelete;
use super::source::open;
use crate::history::base::location::folder_of;
use crate::history::base::platform::Machine;
use crate::history::file::archive::notes::HAS_REFERENCES;
use crate::history::file::checksum;
use crate::history::file::connection::connect;
use crate::history::file::payloads::{FileId, INLINE_MAX, locate};
use crate::history::file::schema;
use crate::history::file::sql::payload_value;
use crate::history::file::tables::deletions;
use crate::history::file::tables::window::stored;
use crate::history::file::trouble::Trouble;

/// A text can end with one of these, an id and a bracket (`spec/chat.md`).
const REFERENCES: [&str; 4] = ["(replies to", "(corrects", "(takes back", "(reacts to"];

/// Moves messages out of the reach of `deletions`, in a verified file that no server uses. Returns their number.
/// After an error, the file must be discarded.
pub fn apply(path: &Path, deletions: &[Deletion], mut used: UsedIds) -> Result<u64, Trouble> {
    used.read(path, deletions)?;
    let mut own = Vec::new();
    redelete::read(path, &mut own)?;
    let connection = connect(path)?;
    connection.execute_batch("PRAGMA synchronous = FULL; PRAGMA temp_store = MEMORY")?;
    schema::migrate(&connection, Machine::default().unix())?;
    let transaction = connection.unchecked_transaction()?;
    let mut revival = Revival {
        connection: &connection,
        folder: folder_of(path),
        deleted_in_backup: DeletedIds::new(&own),
        deleted_now: DeletedIds::new(deletions),
        used,
        in_window: HashSet::new(),
        count: 0,
    };
    revival.move_window()?;
    revival.move_archive()?;
    if revival.count > 0 {
        connection.execute("DELETE FROM guard WHERE name = ?", [HAS_REFERENCES])?;
        // A feed's cursor may be past the revived messages, so the feed needs a gap notice (Z3.6).
        connection.execute(
            "INSERT INTO arrival (id) VALUES (1) ON CONFLICT DO UPDATE SET last_entry = NULL",
            [],
        )?;
    }
    if revival.folder.exists() {
        sync_folder(&revival.folder)?;
    }
    transaction.commit()?;
    Ok(revival.count)
}

struct Revival<'a> {
    connection: &'a Connection,
    folder: PathBuf,
    deleted_in_backup: DeletedIds,
    deleted_now: DeletedIds,
    used: UsedIds,
    /// The former ids of the revived messages in the window's table.
    in_window: HashSet<(Name, EntryId)>,
    count: u64,
}

// Both tables drop `sent`, because a server deletes each message that shares it with a deleted one (V3.4).
impl Revival<'_> {
    fn move_window(&mut self) -> Result<(), Trouble> {
        let connection = self.connection;
        let mut select = connection.prepare("SELECT entry.id, channel.id, name FROM entry JOIN channel ON channel.id = entry.channel")?;
        let mut update = connection.prepare("UPDATE entry SET origin = ?, sent = NULL, payload = ifnull(?, payload), checksum = ? WHERE id = ?")?;
        let mut uids = HashSet::new();
        for row in select.query_map([], |row| row.try_into())? {
            let (rowid, channel, name): (i64, i64, String) = row?;
            let name = Name::from(name);
            let message = stored(connection, rowid, &name, &mut uids)?;
            let Some(message) = message.filter(|message| !message.is_announcement()) else {
                continue;
            };
            let record = message.record;
            let Some(origin) = self.new_origin(&name, record.id()) else {
                continue;
            };
            let origin = origin.0.to_be_bytes();
            let payload = payload_value(record.frame.kind, &record.frame.payload);
            let text = self.with_new_reference(&name, payload);
            let sum = checksum::of(&[
                Integer(channel),
                Blob(&origin),
                Integer(record.seq as i64),
                Text(record.uid.as_bytes()),
                Null,
                text.as_deref().map_or(payload, ValueRef::from),
            ]);
            update.execute(params![origin, text, sum, rowid])?;
            self.count += u64::from(self.in_window.insert((name, record.id())));
        }
        Ok(())
    }

    fn move_archive(&mut self) -> Result<(), Trouble> {
        let mut select = self.connection.prepare(
            "SELECT channel, uid, size, payload, server, seq, ts, id, size NOT NULL AND has_file IS NOT 1 AS is_stub \
             FROM archived WHERE channel = (SELECT id FROM kept WHERE name = ?) AND server = ? ORDER BY seq",
        )?;
        let mut losses = BTreeMap::new();
        for (name, server) in self.deleted_now.0.keys() {
            let mut rows = select.query(params![&**name, *server as i64])?;
            while let Some(row) = rows.next()? {
                let number = |column| row.get(column).map(i64::cast_unsigned);
                let id = EntryId {
                    server: number("server")?,
                    number: number("seq")?,
                };
                let Some(origin) = self.new_origin(name, id) else {
                    continue;
                };
                self.move_archived(row, name, id, origin)?;
                if !self.in_window.contains(&(name.clone(), id)) {
                    // A replay reads the archive only if the window knows what it lacks (V4.3).
                    let newest: &mut (u64, u64) = losses.entry((name.clone(), origin)).or_default();
                    *newest = (id.number, number("ts")?).max(*newest);
                    self.count += 1;
                }
            }
        }
        deletions::record_losses(self.connection, &losses)
    }

    fn move_archived(
        &self,
        row: &Row<'_>,
        name: &Name,
        old: EntryId,
        origin: NodeId,
    ) -> Result<(), Trouble> {
        let new = EntryId::new(origin, old.number);
        let [server, seq] = [new.server, new.number].map(u64::cast_signed);
        let [channel, uid, size, payload] = checksum::values(row)?;
        let text = self.with_new_reference(name, payload);
        let payload = text.as_deref().map_or(payload, ValueRef::from);
        let sum = checksum::of(&[
            channel,
            Integer(server),
            Integer(seq),
            uid,
            Null,
            size,
            payload,
        ]);
        let channel: i64 = row.get("channel")?;
        let rowid: i64 = row.get("id")?;
        let statement = |sql| self.connection.prepare_cached(sql);
        if size != Null {
            let moved = self.folder.join(FileId(channel, new).name());
            locate(&self.folder, FileId(channel, old), |file| {
                fs::rename(file, &moved)
            })?;
        }
        if row.get("is_stub")? {
            // The hole for payloads ends at the newest stub of a server.
            let kind = HoleKind::PayloadExpired as i64;
            statement(
                "DELETE FROM hole WHERE channel = ? AND kind = ? AND server = ? AND seq < ?",
            )?
            .execute([channel, kind, server, seq])?;
            statement("INSERT OR IGNORE INTO hole VALUES (?1, ?2, ?3, ?4, ?5, ?5)")?.execute([
                channel,
                kind,
                server,
                seq,
                row.get("ts")?,
            ])?;
        }
        statement("INSERT OR IGNORE INTO origin VALUES (?, ?)")?
            .execute(params![server, origin.0.to_be_bytes()])?;
        statement("UPDATE archived SET server = ?, sent = NULL, payload = ifnull(?, payload), checksum = ? WHERE id = ?")?
            .execute(params![server, text, sum, rowid])?;
        Ok(())
    }

    /// `None` unless the id was deleted after the backup. A message may have been revived and deleted several times.
    fn new_origin(&self, channel: &Name, mut id: EntryId) -> Option<NodeId> {
        if self.deleted_in_backup.contains(channel, id) || !self.deleted_now.contains(channel, id) {
            return None;
        }
        loop {
            let origin = successor(id.server);
            id = EntryId::new(origin, id.number);
            if self.is_available(channel, id) {
                return Some(origin);
            }
        }
    }

    /// A client that has an id ignores all lower numbers of its origin (E4.1). A message therefore needs an id that it
    /// already has, or one that its origin has not passed.
    fn is_available(&self, channel: &Name, id: EntryId) -> bool {
        match self.used.first_from(channel, id) {
            Some(used) => used == id && !self.deleted_now.contains(channel, id),
            None => !self.deleted_now.reaches(channel, id),
        }
    }

    /// The new text of a reply, an edit or a reaction whose target is revived too. Its length stays the same.
    fn with_new_reference(&self, channel: &Name, payload: ValueRef<'_>) -> Option<String> {
        // The window must agree with the archive, whose payload files stay as they are.
        let text = payload
            .as_str()
            .ok()
            .filter(|text| text.len() <= INLINE_MAX)?;
        let (before, target) = text.strip_suffix(')')?.rsplit_once(' ')?;
        REFERENCES
            .iter()
            .find(|marker| before.ends_with(**marker))?;
        let target = EntryId::parse(target)?;
        let target = EntryId::new(self.new_origin(channel, target)?, target.number);
        Some(format!("{before} {target})"))
    }
}

/// The origin of a server's revived messages. Another formula would duplicate them in a repeated restore.
fn successor(server: u64) -> NodeId {
    let hash = digest(&SHA256, format!("revived {server:012x}").as_bytes());
    let start = hash.as_ref().first_chunk().expect("a hash has 32 bytes");
    NodeId(u128::from_be_bytes(*start))
}

/// Ids of messages, among them all that earlier restores have revived.
#[derive(Default)]
pub struct UsedIds(HashMap<(Name, u64), BTreeSet<u64>>);

impl UsedIds {
    /// Adds the ids of a file. In the archive, it reads only the origins that deleted messages can move to.
    pub fn read(&mut self, path: &Path, deletions: &[Deletion]) -> Result<(), Trouble> {
        let connection = open(path)?;
        let mut select = connection.prepare(
            "SELECT name, origin, seq FROM entry JOIN channel ON channel.id = entry.channel",
        )?;
        for row in select.query_map([], |row| row.try_into())? {
            let (name, origin, seq): (String, [u8; 16], i64) = row?;
            let origin = NodeId(u128::from_be_bytes(origin));
            self.insert(&name.into(), EntryId::new(origin, seq.cast_unsigned()));
        }
        for loss in deletions::read_losses(&connection)? {
            self.insert(&loss.channel, loss.id());
        }
        let mut select = connection.prepare("SELECT seq FROM archived WHERE channel = (SELECT id FROM kept WHERE name = ?) AND server = ?")?;
        for (name, mut server) in DeletedIds::new(deletions).0.into_keys() {
            loop {
                server = EntryId::new(successor(server), 0).server;
                for seq in
                    select.query_map(params![&*name, server.cast_signed()], |row| row.get(0))?
                {
                    let number = i64::cast_unsigned(seq?);
                    self.insert(&name, EntryId { server, number });
                }
                if !self.0.contains_key(&(name.clone(), server)) {
                    break;
                }
            }
        }
        Ok(())
    }

    fn insert(&mut self, channel: &Name, id: EntryId) {
        let numbers = self.0.entry((channel.clone(), id.server)).or_default();
        numbers.insert(id.number);
    }

    /// This id, or the next higher one of its origin.
    fn first_from(&self, channel: &Name, id: EntryId) -> Option<EntryId> {
        let numbers = self.0.get(&(channel.clone(), id.server))?;
        let number = *numbers.range(id.number..).next()?;
        Some(EntryId { number, ..id })
    }
}

/// For each channel and server, the first number of each range, and the highest number of the ranges up to that one.
pub(super) struct DeletedIds(HashMap<(Name, u64), Vec<(u64, u64)>>);

impl DeletedIds {
    pub(super) fn new(deletions: &[Deletion]) -> Self {
        let mut sorted = Vec::from_iter(deletions);
        sorted.sort_unstable_by_key(|deletion| deletion.range);
        let mut ids = Self(HashMap::new());
        for Deletion { channel, range, .. } in sorted {
            let ranges = ids.0.entry((channel.clone(), range.server)).or_default();
            let earlier = ranges.last().map_or(0, |(_, high)| *high);
            ranges.push((range.low, range.high.max(earlier)));
        }
        ids
    }

    /// Whether this id or a higher one of its origin is deleted.
    fn reaches(&self, channel: &Name, id: EntryId) -> bool {
        let ranges = self.0.get(&(channel.clone(), id.server));
        ranges
            .and_then(|ranges| ranges.last())
            .is_some_and(|(_, high)| id.number <= *high)
    }

    pub(super) fn contains(&self, channel: &Name, id: EntryId) -> bool {
        self.0
            .get(&(channel.clone(), id.server))
            .is_some_and(|ranges| {
                let begun = ranges.partition_point(|(low, _)| *low <= id.number);
                ranges[..begun]
                    .last()
                    .is_some_and(|(_, high)| id.number <= *high)
            })
    }
}

#[cfg(test)]
mod tests {
    use mles_sansio::history::IdRange;

    use super::*;

    /// The value is from `printf 'revived 4f1c09ab77e2' | sha256sum`.
    #[test]
    fn the_new_origin_is_stable() {
        assert_eq!(
            format!("{:032x}", successor(0x4f1c_09ab_77e2).0),
            "f3a09bda82133e0917c4c8840749ded0"
        );
    }

    #[test]
    fn deleted_ranges_may_contain_each_other() {
        let club = Name::from("club");
        let deletion = |(low, high)| Deletion::new(club.clone(), IdRange::new(1, low, high), 0);
        let ids = DeletedIds::new(&[(7, 7), (3, 3), (2, 5)].map(deletion));
        let deleted = (1..9).filter(|&number| ids.contains(&club, EntryId { server: 1, number }));
        assert_eq!(Vec::from_iter(deleted), [2, 3, 4, 5, 7]);
    }
}
