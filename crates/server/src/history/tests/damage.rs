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
    let (middle, end) = (bytes.len() / 2, bytes.len() / 2 + 2048);
    bytes[middle..end].fill(0x5a);
    std::fs::write(folder.file(), &bytes).unwrap();

    let mut host = Host::start(&folder.file(), Config::default());
    let left = host.history("room");
    assert!((50..150).contains(&left.len()), "{}", left.len());
    assert_eq!(left.last().unwrap().frame, Frame::text("message 149"));
    assert_eq!(
        std::fs::read(folder.0.join("history.db.damaged")).unwrap(),
        bytes
    );
    host.run_until("the new file has it", || {
        count(&folder.file()) == Some(left.len() as i64)
    });
    host.stop();

    // Nothing of it is left.
    std::fs::write(folder.file(), "no database").unwrap();
    let host = Host::start(&folder.file(), Config::default());
    assert_eq!(host.history("room"), []);
    assert!(folder.names().contains(&"history.db.damaged-2".to_owned()));
}

#[test]
fn files_of_others_stay_as_they_are() {
    let folder = Folder::new("others");
    for tables in [
        "PRAGMA application_id = 0x4d6c6573; PRAGMA user_version = 3; CREATE TABLE entry (new)",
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
