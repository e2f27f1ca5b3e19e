//! The write-ahead log: its length, and failed syncs.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::atomic::{AtomicBool, Ordering};

use rustix::io::Errno;

use super::*;
use crate::history::base::location::{folder_of, identity, log_of};
use crate::history::file::connection::{connect, connect_to_locked};
use crate::history::file::wal;

#[derive(Debug, Default)]
struct FlakyDisk {
    fails_next_sync: AtomicBool,
}

impl Platform for FlakyDisk {
    fn sync(&self, _: &File, _: &Path) -> io::Result<()> {
        match self.fails_next_sync.swap(false, Ordering::Relaxed) {
            true => Err(Errno::DQUOT.into()),
            false => Ok(()),
        }
    }

    fn free_space(&self, _: &Path) -> io::Result<u64> {
        Ok(u64::MAX)
    }
}

fn store_one(database: &mut Database) -> Result<(), Trouble> {
    database.begin()?;
    database.insert(&turn([1]).messages)?;
    database.commit()?;
    database.sync()
}

/// The log has two messages, and the sync of the second one has failed.
fn after_failed_sync(folder: &TestDir) -> Database {
    let disk = Arc::new(FlakyDisk::default());
    let mut database = open_on(folder, disk.clone());
    store_one(&mut database).unwrap();

    disk.fails_next_sync.store(true, Ordering::Relaxed);
    let error = store_one(&mut database).unwrap_err().to_string();
    assert!(
        error.ends_with("raise the quota, or free some space"),
        "{error}"
    );
    database
}

#[test]
fn after_a_failed_sync_nothing_succeeds_until_the_log_is_copied() {
    let folder = TestDir::new();
    let mut database = after_failed_sync(&folder);
    assert!(matches!(database.sync(), Err(Trouble::Unsynced(_))));
    assert!(matches!(
        store_one(&mut database),
        Err(Trouble::Unsynced(_))
    ));
    database.verify_log().unwrap();

    // The next run knows of the failure too.
    let (path, salt) = (
        database.path.clone(),
        wal::salt_of(&database.flusher.log.file),
    );
    drop(database);
    let mut database = Database::open(&path, Lock::for_test(&path), &Machine::default()).unwrap();
    assert_eq!(database.sizes()[1], 0);

    store_one(&mut database).unwrap();
    assert_ne!(wal::salt_of(&database.flusher.log.file), salt);
    assert_eq!(
        number(&database.connection, "SELECT count(*) FROM entry").unwrap(),
        3
    );
}

#[test]
fn after_a_failed_sync_only_a_recovered_log_is_copied_at_the_close() {
    let folder = TestDir::new();
    let path = after_failed_sync(&folder).path.clone();
    let (log, before) = (log_of(&path), std::fs::read(&path).unwrap());

    let connection = connect_to_locked(&path, identity(path.metadata())).unwrap();
    assert_eq!(
        number(&connection, "SELECT count(*) FROM entry").unwrap(),
        2
    );
    drop(connection);
    assert!(log.exists() && std::fs::read(&path).unwrap() == before);

    Database::open(&path, Lock::for_test(&path), &Machine::default()).unwrap();
    assert!(!log.exists());
}

#[test]
fn after_a_failed_sync_a_command_needs_a_stopped_server_and_leaves_no_log() {
    let folder = TestDir::new();
    let database = after_failed_sync(&folder);
    let path = database.path.clone();
    let refusal = crate::history::contents::forget(&path, "room").unwrap_err();
    assert!(refusal.contains("the server can't sync it"), "{refusal}");

    drop(database);
    drop(connect(&path).unwrap());
    assert!(!log_of(&path).exists());
    let count = number(&connect(&path).unwrap(), "SELECT count(*) FROM entry");
    assert_eq!(count.unwrap(), 2);
}

/// Follows the warning about a log that was set aside.
fn return_log(folder: &TestDir, moved: &Path) {
    let mut files = folder
        .path()
        .read_dir()
        .unwrap()
        .map(|it| it.unwrap().path());
    let aside = files.find(|file| file.to_string_lossy().contains("-wal."));
    std::fs::rename(aside.unwrap(), log_of(moved)).unwrap();
}

#[test]
fn after_a_failed_sync_the_log_of_a_moved_file_is_set_aside() {
    let folder = TestDir::new();
    let database = after_failed_sync(&folder);
    let (path, moved) = (database.path.clone(), folder.path().join("moved.db"));
    std::fs::rename(&path, &moved).unwrap();
    database.leave();

    return_log(&folder, &moved);
    let count = number(&connect(&moved).unwrap(), "SELECT count(*) FROM entry");
    assert_eq!(count.unwrap(), 2);
}

#[test]
fn a_reader_of_a_moved_file_does_not_pass_its_log_to_the_next_file() {
    let folder = TestDir::new();
    let mut database = open_on(&folder, Arc::new(FlakyDisk::default()));
    store_one(&mut database).unwrap();
    let path = database.path.clone();
    let reader = connect(&path).unwrap();
    reader
        .execute_batch("BEGIN; SELECT count(*) FROM entry")
        .unwrap();
    store_one(&mut database).unwrap();

    let moved = folder.path().join("moved.db");
    std::fs::rename(&path, &moved).unwrap();
    database.connection.busy_timeout(Duration::ZERO).unwrap();
    database.leave();
    assert!(!log_of(&path).exists());
    std::fs::remove_dir_all(folder_of(&path)).unwrap();
    let mut next = open_on(&folder, Arc::new(FlakyDisk::default()));
    assert!(next.was_empty);
    store_one(&mut next).unwrap();

    drop(reader);
    return_log(&folder, &moved);
    let count = number(&connect(&moved).unwrap(), "SELECT count(*) FROM entry");
    assert_eq!(count.unwrap(), 2);
}

#[test]
fn frames_that_the_system_has_dropped_after_a_failed_sync_are_damage() {
    let folder = TestDir::new();
    let database = after_failed_sync(&folder);
    let last_frame = 32 + (database.flusher.frames().unwrap() as u64 - 1) * 1048;
    let log = &database.flusher.log.file;
    log.write_all_at(&[0; 1048], last_frame).unwrap();
    assert!(
        wal::check(&database.path).is_ok(),
        "it looks like a power cut"
    );

    assert!(matches!(database.verify_log(), Err(Trouble::Damaged(_))));
    let path = database.path.clone();
    drop(database);
    assert!(matches!(wal::check(&path), Err(Trouble::Damaged(_))));
}

#[test]
fn a_deleted_log_is_copied_unless_it_lacks_frames() {
    for lacks_frame in [false, true] {
        let folder = TestDir::new();
        let database = after_failed_sync(&folder);
        let path = database.path.clone();
        if lacks_frame {
            let last_frame = 32 + (database.flusher.frames().unwrap() as u64 - 1) * 1048;
            let log = &database.flusher.log.file;
            log.write_all_at(&[0; 1048], last_frame).unwrap();
        }
        std::fs::remove_file(log_of(&path)).unwrap();

        assert_eq!(database.leave(), !lacks_frame);
        let count = number(&connect(&path).unwrap(), "SELECT count(*) FROM entry");
        assert_eq!(count.is_ok_and(|count| count == 2), !lacks_frame);
    }
}

#[test]
fn small_commits_rarely_change_the_length_of_an_emptied_log() {
    let folder = TestDir::new();
    let mut database = open_on(&folder, Arc::new(FlakyDisk::default()));
    database.flusher.log.empty(&database.connection).unwrap();

    let mut lengths = BTreeSet::new();
    for _ in 0..200 {
        store_one(&mut database).unwrap();
        lengths.insert(database.sizes()[1]);
        wal::check(&database.path).unwrap();
    }
    assert!(lengths.len() <= 8, "{lengths:?}");
}
