//! Finds the messages that one history file has, and another one lacks.

use std::collections::HashSet;
use std::path::Path;

use super::redelete;
use super::revive::DeletedIds;
use super::source::open;
use crate::history::base::location::folder_of;
use crate::history::base::selection::{Candidate, Filter};
use crate::history::file::select::{select_from_archive, select_from_window};
use crate::history::file::tables::kept::has_archive;
use crate::history::file::trouble::Trouble;

const FIND_ARCHIVED: &str = "SELECT 1 FROM archived \
    WHERE channel = (SELECT id FROM kept WHERE name = ?) AND server = ? AND seq = ?";

/// The number of messages in `old` that `new` neither contains nor has deleted. An archive can be
/// larger than the memory, so only the deletions and the ids of the windows are loaded.
pub(crate) fn count_lacking(old: &Path, new: &Path) -> Result<u64, Trouble> {
    let old_file = open(old)?;
    let mut deletions = Vec::new();
    redelete::read(new, &mut deletions)?;
    let deleted = DeletedIds::new(&deletions);

    let new_file = open(new)?;
    let _transaction = new_file.unchecked_transaction()?;
    let find = has_archive(&new_file)?.then(|| new_file.prepare(FIND_ARCHIVED));
    let mut find = find.transpose()?;
    // A message that can't be looked up counts as lacking, so that the operator keeps `old`.
    let mut is_lacking = |Candidate { channel, id, .. }: Candidate<'_>| {
        let key = (&**channel, id.server as i64, id.number as i64);
        let found = find.as_mut().map(|find| find.exists(key));
        !matches!(found, Some(Ok(true))) && !deleted.contains(channel, id)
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
    if has_archive(&old_file)? {
        select_from_archive(&old_file, &folder_of(old), &all, &mut |message| {
            let is_unseen = !in_windows.contains(&(message.channel.clone(), message.id));
            count += u64::from(is_unseen && is_lacking(message));
        })?;
    }
    Ok(count)
}

#[cfg(test)]
mod tests {
    use black_box::TempDir;
    use rusqlite::Connection;

    use super::*;
    use crate::history::file::{archive, tables};

    fn write_archive(path: &Path, channel_id: i64, numbers: &[i64]) {
        let file = Connection::open(path).unwrap();
        tables::create_tables(&file).unwrap();
        archive::create_tables(&file).unwrap();
        let keep = "INSERT INTO kept (id, name, retention) VALUES (?, 'club', 'forever')";
        file.execute(keep, [channel_id]).unwrap();
        for number in numbers {
            let insert = "INSERT INTO archived (channel, ts, server, seq, uid, payload) \
                VALUES (?, 1, 1, ?, 'alice', 'hello')";
            file.execute(insert, [channel_id, *number]).unwrap();
        }
    }

    #[test]
    fn archives_are_compared_by_channel_name_and_message_id() {
        let folder = TempDir::new();
        let [old, new] = ["old.db", "new.db"].map(|name| folder.path().join(name));
        write_archive(&old, 1, &[1, 3, 5, 7]);
        write_archive(&new, 2, &[1, 4, 5]);

        assert_eq!(count_lacking(&old, &new).unwrap(), 2);
        assert_eq!(count_lacking(&new, &old).unwrap(), 1);
    }
}
