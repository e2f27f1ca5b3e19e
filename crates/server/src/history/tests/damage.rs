//! Files that a server cannot use.

use super::*;

#[test]
fn a_damaged_file_is_set_aside_and_gives_what_it_has() {
    let folder = Folder::new("damaged");
    let mut host = Host::start(&folder.file(), Config::default());
    host.send("alice", "room", texts(0..150));
    host.stop();
    // The middle of the file is lost.
    let mut bytes = std::fs::read(folder.file()).unwrap();
    let middle = memchr::memmem::rfind(&bytes, b"message 75").unwrap() / 1024 * 1024;
    bytes[middle..middle + 2048].fill(0x5a);
    std::fs::write(folder.file(), &bytes).unwrap();

    let mut host = Host::start(&folder.file(), Config::default());
    let left = host.history("room");
    assert!((50..150).contains(&left.len()), "{}", left.len());
    assert_eq!(left.last().unwrap().frame, Frame::text("message 149"));
    let aside = folder.0.join("history.db.damaged");
    host.run_until("it is set aside", || aside.exists());
    assert_eq!(std::fs::read(&aside).unwrap(), bytes);
    host.stop();
    assert_eq!(count(&folder.file()), Some(left.len() as i64));

    // Nothing of it is left.
    std::fs::write(folder.file(), "no database").unwrap();
    let mut host = Host::start(&folder.file(), Config::default());
    assert_eq!(host.history("room"), []);
    host.run_until("it is set aside too", || {
        folder.0.join("history.db.damaged-2").exists()
    });
    host.stop();
}

#[test]
fn files_of_others_stay_as_they_are() {
    let folder = Folder::new("others");
    for tables in [
        "PRAGMA application_id = 0x4d6c6573; PRAGMA user_version = 4; CREATE TABLE entry (new)",
        "CREATE TABLE letters (id)",
    ] {
        let _ = std::fs::remove_file(folder.file());
        Connection::open(folder.file())
            .unwrap()
            .execute_batch(tables)
            .unwrap();
        let bytes = std::fs::read(folder.file()).unwrap();
        let mut host = Host::start(&folder.file(), Config::default());
        host.send("alice", "room", texts(0..3));
        host.stop();
        assert_eq!(std::fs::read(folder.file()).unwrap(), bytes);
        assert_eq!(folder.names(), ["history.db", "history.db-lock"]);
    }
}
