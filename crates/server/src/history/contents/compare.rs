//! Finds the messages that one history file has, and another one lacks.

use std::collections::HashSet;
use std::path::Path;

use super::redelete;
use super::revive::DeletedIds;
use super::source::open;
use crate::history::base::selection::{Candidate, Filter};
use crate::history::file::select::{select_from_archive, select_from_window};
use crate::history::file::trouble::Trouble;

const FIND_ARCHIVED: &str = "SELECT 1 FROM archived \
    WHERE channel = (SELECT id FROM kept WHERE name = ?) AND server = ? AND seq = ?";

/// The number of messages in `old` that `new` neither contains nor has deleted. An archive can be
/// larger than the memory, so only the deletions and the ids of the windows are loaded.
pub fn count_lacking(old: &Path, new: &Path) -> Result<u64, Trouble> {
    let old_file = open(old)?;
    let mut deletions = Vec::new();
    redelete::read(new, &mut deletions)?;
    let deleted = DeletedIds::new(&deletions);

    let new_file = open(new)?;
    let _transaction = new_file.unchecked_transaction()?;
    let mut find = new_file.prepare(FIND_ARCHIVED)?;
    // A message that can't be looked up counts as lacking, so that the operator keeps `old`.
    let mut is_lacking = |Candidate { channel, id, .. }: Candidate<'_>| {
        let key = (&**channel, id.server as i64, id.number as i64);
        find.exists(key) != Ok(true) && !deleted.contains(channel, id)
    };

    let all = Filter::default();
    let mut in_windows = HashSet::new();
    select_from_window(&new_file, &all, &mut |message| {
        in_windows.insert((message.channel.clone(), message.id));
    })?;

    let mut count = 0;
    select_from_window(&old_file, &all, &mut |message| {
        let is_unseen = in_windows.insert((message.channel.clone(), message.id));
        count += u64::from(is_unseen && is_lacking(message));
    })?;

    select_from_archive(&old_file, &all, &mut |message| {
        let is_unseen = !in_windows.contains(&(message.channel.clone(), message.id));
        count += u64::from(is_unseen && is_lacking(message));
    })?;
    Ok(count)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use black_box::TempDir;
    use mles_sansio::history::{Deletion, IdRange};
    use rusqlite::Connection;

    use super::*;
    use crate::history::file::schema;

    struct HistoryFile {
        path: PathBuf,
        connection: Connection,
    }

    impl HistoryFile {
        /// The channels get their ids in this order.
        fn new(path: PathBuf, channels: [&str; 2]) -> Self {
            let connection = Connection::open(&path).unwrap();
            schema::migrate(&connection, 0).unwrap();
            for name in channels {
                let add = "INSERT INTO channel (name) VALUES (?)";
                connection.execute(add, [name]).unwrap();
                let keep = "INSERT INTO kept (name, retention) VALUES (?, 'forever')";
                connection.execute(keep, [name]).unwrap();
            }
            Self { path, connection }
        }

        fn add_to_archive(&self, channel: &str, server: i64, numbers: &[i64]) {
            let insert = "INSERT INTO archived (channel, ts, server, seq, uid, payload) \
                SELECT id, 1, ?, ?, 'alice', 'hello' FROM kept WHERE name = ?";
            for number in numbers {
                let values = (server, number, channel);
                assert_eq!(self.connection.execute(insert, values), Ok(1));
            }
        }

        fn add_to_window(&self, channel: &str, server: u128, numbers: &[i64]) {
            let insert = "INSERT INTO entry (channel, ts, origin, seq, uid, payload) \
                SELECT id, 1, ?, ?, 'alice', 'hello' FROM channel WHERE name = ?";
            // A message's id contains the first 48 bits of its origin.
            let origin = (server << 80).to_be_bytes();
            for number in numbers {
                let values = (origin, number, channel);
                assert_eq!(self.connection.execute(insert, values), Ok(1));
            }
        }
    }

    fn old_and_new(folder: &TempDir) -> (HistoryFile, HistoryFile) {
        let old = HistoryFile::new(folder.path().join("old.db"), ["club", "home"]);
        let new = HistoryFile::new(folder.path().join("new.db"), ["home", "club"]);
        (old, new)
    }

    #[test]
    fn archives_are_compared_by_channel_name_and_message_id() {
        let folder = TempDir::new();
        let (old, new) = old_and_new(&folder);
        old.add_to_archive("club", 1, &[1, 3, 5, 7]);
        new.add_to_archive("club", 1, &[1, 5]);
        new.add_to_archive("home", 1, &[3]);
        new.add_to_archive("club", 2, &[7, 8]);

        assert_eq!(count_lacking(&old.path, &new.path).unwrap(), 2);
        assert_eq!(count_lacking(&new.path, &old.path).unwrap(), 3);
    }

    #[test]
    fn a_message_in_both_the_window_and_the_archive_counts_once() {
        let folder = TempDir::new();
        let (old, new) = old_and_new(&folder);
        old.add_to_archive("club", 1, &[1, 2]);
        old.add_to_window("club", 1, &[2, 3]);

        assert_eq!(count_lacking(&old.path, &new.path).unwrap(), 3);
    }

    #[test]
    fn a_message_can_move_between_the_window_and_the_archive() {
        let folder = TempDir::new();
        let (old, new) = old_and_new(&folder);
        old.add_to_archive("club", 1, &[1]);
        old.add_to_window("club", 1, &[2]);
        new.add_to_window("club", 1, &[1]);
        new.add_to_archive("club", 1, &[2]);

        assert_eq!(count_lacking(&old.path, &new.path).unwrap(), 0);
    }

    #[test]
    fn a_deletion_excuses_only_the_messages_of_its_channel() {
        let folder = TempDir::new();
        let (old, new) = old_and_new(&folder);
        old.add_to_archive("club", 1, &[1, 2]);
        old.add_to_window("club", 1, &[3]);
        old.add_to_archive("home", 1, &[2, 3]);
        let deletion = Deletion::new("club".into(), IdRange::new(1, 2, 3), 1);
        crate::history::file::tables::deletions::record(&new.connection, &[deletion]).unwrap();

        // Message 1 of `club`, and both messages of `home`.
        assert_eq!(count_lacking(&old.path, &new.path).unwrap(), 3);
    }
}
