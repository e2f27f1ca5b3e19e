//! Looking into a file, and copying it.

use super::*;

/// A pager may wait for hours. SQLite can't begin its log again while something is being read.
#[test]
fn nothing_is_being_read_while_messages_are_shown() {
    let folder = Folder::new("shown");
    let mut host = Host::start(&folder.file(), Config::default());
    host.send("alice", "room", texts(0..3));
    host.run_until("it is written", || count(&folder.file()) == Some(4));
    let mut shown = Vec::new();
    let show = |entry: &Entry| {
        let is_busy = number(&folder.file(), "PRAGMA wal_checkpoint(TRUNCATE)");
        assert_eq!(is_busy, Some(0));
        shown.push(entry.clone());
        true
    };
    export(&folder.file(), "room", show).unwrap();
    assert_eq!(shown, host.history("room"));
}

#[test]
fn a_backup_has_everything_and_is_private() {
    let folder = Folder::new("backup");
    let mut host = Host::start(&folder.file(), Config::default());
    host.send("alice", "room", texts(0..3));
    host.run_until("it is written", || count(&folder.file()) == Some(4));
    let copy = folder.0.join("copy.db");
    back_up(&folder.file(), &copy).unwrap();
    let mode = std::fs::metadata(&copy).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    // It is not replaced.
    let bytes = std::fs::read(&copy).unwrap();
    back_up(&folder.file(), &copy).unwrap_err();
    assert_eq!(std::fs::read(&copy).unwrap(), bytes);
    let other = Host::start(&copy, Config::default());
    assert_eq!(other.history("room"), host.history("room"));
}

/// A read-only folder is one reason why SQLite can't create the file `-shm`.
#[test]
fn the_log_is_read_although_its_index_cannot_be_created() {
    let (folder, copies) = (Folder::new("logged"), Folder::new("logged-copies"));
    let mut host = Host::start(&folder.file(), Config::default());
    host.send("alice", "room", texts(0..3));
    host.run_until("it is written", || count(&folder.file()) == Some(4));
    let (copy, named) = (copies.file(), mles_common::io::file::with_suffix);
    for end in ["", "-wal"] {
        std::fs::copy(named(&folder.file(), end), named(&copy, end)).unwrap();
    }
    std::os::unix::fs::symlink("missing/index", named(&copy, "-shm")).unwrap();
    let read = || ["", "-wal"].map(|end| std::fs::read(named(&copy, end)).unwrap());
    let (before, mut shown) = (read(), Vec::new());
    let show = |entry: &Entry| {
        shown.push(entry.clone());
        true
    };
    export(&copy, "room", show).unwrap();
    assert_eq!(shown, host.history("room"));
    assert!(read() == before, "the files have changed");
    let other = Host::start(&copy, Config::default());
    assert_eq!(other.history("room"), host.history("room"));
}

/// A salvage may still find messages in the log.
#[test]
fn an_export_leaves_a_log_that_it_cannot_use() {
    for is_emptied in [false, true] {
        let (folder, named) = (Folder::new("unusable"), mles_common::io::file::with_suffix);
        let mut host = Host::start(&folder.file(), Config::default());
        host.send("alice", "hall", texts(0..3));
        host.stop();
        let copy = folder.0.join("copy.db");
        std::fs::copy(folder.file(), &copy).unwrap();
        if is_emptied {
            std::fs::write(&copy, "").unwrap();
        }
        std::fs::write(named(&copy, "-wal"), [0xaa; 2000]).unwrap();
        std::os::unix::fs::symlink("missing/index", named(&copy, "-shm")).unwrap();
        let error = export(&copy, "room", |_| true).unwrap_err();
        let expected = if is_emptied {
            "it is empty"
        } else {
            "has no channel"
        };
        assert!(error.contains(expected), "{error}");
        assert!(named(&copy, "-wal").exists());
    }
}

/// The index may belong to a server that is writing. SQLite refuses to follow a link to it.
#[test]
fn an_index_that_cannot_be_opened_fails_an_export_but_not_a_start() {
    let (folder, copies) = (Folder::new("indexed"), Folder::new("indexed-copies"));
    let mut host = Host::start(&folder.file(), Config::default());
    host.send("alice", "room", texts(0..3));
    let older = host.history("room");
    host.stop();
    let mut host = Host::start(&folder.file(), Config::default());
    host.send("bob", "room", texts(3..4));
    host.run_until("it is written", || count(&folder.file()) == Some(6));
    let (copy, named) = (copies.file(), mles_common::io::file::with_suffix);
    for end in ["", "-wal"] {
        std::fs::copy(named(&folder.file(), end), named(&copy, end)).unwrap();
    }
    std::fs::write(copies.0.join("index"), "").unwrap();
    std::os::unix::fs::symlink("index", named(&copy, "-shm")).unwrap();
    let error = export(&copy, "room", |_| true).unwrap_err();
    assert!(error.contains("can't read the latest messages"), "{error}");
    let other = Host::start(&copy, Config::default());
    assert!(other.history("room").starts_with(&older));
}
