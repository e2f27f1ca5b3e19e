//! Damage to chosen pages of a file with 1,000 archived messages.

use std::os::unix::fs::{FileExt, symlink};
use std::sync::Arc;

use mles_sansio::access::Channels;
use mles_sansio::history::{Deletion, IdRange, Retention, Retentions};
use mles_sansio::{Entry, EntryId, Frame, NodeId};

use super::*;
use crate::history::base::changes::{Changes, Stored, Turn};
use crate::history::config::ArchiveSettings;
use crate::history::file::archive::skipped;
use crate::history::file::database::Database;
use crate::history::file::lock::Lock;
use crate::history::file::pool::ReadPool;
use crate::history::file::purge::Purge;
use crate::history::file::tables::deletions;
use crate::history::writer::restore::guess_losses;
use crate::test_dir::TestDir;

const COUNT: &str = "SELECT count(*) FROM archived JOIN kept ON kept.id = channel JOIN origin USING (server) WHERE name = 'room'";

struct Fixture {
    path: PathBuf,
    folder: TestDir,
}

/// Message 500 is in a payload file, and every other hundredth one has overflow pages.
fn message(seq: u64) -> Stored {
    let width = match seq {
        500 => 20_000,
        _ if seq.is_multiple_of(100) => 3000,
        _ => 100,
    };
    let frame = Frame::text(format!("{:width$}", format!("<{seq}>")));
    let entry = Entry {
        origin: NodeId(7 << 80 | 9),
        seq,
        ts: 1000 + seq,
        uid: format!("user{seq}.").into(),
        frame,
    };
    Stored {
        channel: "room".into(),
        record: entry.into(),
        who: None,
    }
}

impl Fixture {
    /// The window's table contains the last message.
    fn new() -> Self {
        let folder = TestDir::new();
        let path = folder.path().join("history.db");
        let rules = vec![(Channels::Prefix("".into()), Retention::Forever)];
        let settings = ArchiveSettings {
            retentions: Arc::new(Retentions::new(rules)),
            ..ArchiveSettings::default()
        };
        let mut database =
            Database::open(&path, Lock::for_test(&path), &Machine::default()).unwrap();
        database
            .open_archive(&settings, &Arc::new(ReadPool::new(&path)))
            .unwrap();
        database.begin().unwrap();
        database.insert(&[message(1000)]).unwrap();
        let turn = Turn {
            messages: (1..=1000).map(message).collect(),
            ..Turn::default()
        };
        database.apply(&turn, &Changes::default()).unwrap();
        database.commit().unwrap();
        database.tidy().unwrap();
        Self { path, folder }
    }

    fn execute(&self, sql: &str) {
        connect(&self.path).unwrap().execute_batch(sql).unwrap();
    }

    fn number(&self, select: &str) -> i64 {
        connect(&self.path)
            .unwrap()
            .query_row(select, [], |row| row.get(0))
            .unwrap()
    }

    fn overwrite(&self, offset: usize, bytes: &[u8]) {
        let file = File::options().write(true).open(&self.path).unwrap();
        file.write_all_at(bytes, offset as u64).unwrap();
    }

    fn destroy_roots(&self, names: &[&str]) {
        for name in names {
            let page = self.number(&format!(
                "SELECT rootpage FROM sqlite_schema WHERE name = '{name}'"
            ));
            self.overwrite((page as usize - 1) * 1024, &[0; 1024]);
        }
    }

    fn alter(&self, text: &str) {
        for offset in memchr::memmem::find_iter(&fs::read(&self.path).unwrap(), text) {
            self.overwrite(offset, b"?");
        }
    }

    /// Checks the file as if it were large.
    fn is_intact(&self) -> bool {
        let readers = Arc::new(ReadPool::new(&self.path));
        let _open = readers.open(&File::open(&self.path).unwrap(), false);
        check::check(&readers, &folder_of(&self.path), false, 0).is_ok()
    }

    /// Returns the number of lost messages, and whether more may be lost.
    fn salvage(&self) -> (u64, bool) {
        assert!(!self.is_intact());
        let mut replacement = Replacement::create(&self.path, &Machine::default()).unwrap();
        replacement
            .fill(&File::open(&self.path).unwrap(), 5000)
            .unwrap();
        let result = replacement.result;
        replacement.install().unwrap();
        assert!(self.is_intact());
        (result.lost, result.may_lack_more)
    }
}

#[test]
fn pages_without_messages_cost_no_message() {
    for roots in [
        &["archived"][..],
        &["archived_by_time"],
        &["archived_by_id"],
        &["archived_files"],
        &["kept"],
        &["kept", "sqlite_autoindex_kept_1", "origin"],
        &["origin", "entry"],
    ] {
        let file = Fixture::new();
        let bytes = file.number("SELECT bytes FROM kept");
        file.destroy_roots(roots);
        assert_eq!(file.salvage().0, 0, "{roots:?}");
        assert_eq!(file.number(COUNT), 1000, "{roots:?}");
        assert_eq!(file.number("SELECT bytes FROM kept"), bytes);
    }
}

#[test]
fn the_archive_names_a_channel_of_the_window_unless_two_channels_match() {
    let twin = "INSERT INTO entry (channel, origin, seq, ts, uid, payload) \
                SELECT 2, origin, seq, ts, uid, payload FROM entry";
    for (has_twin, rows) in [(false, 1), (true, 0)] {
        let file = Fixture::new();
        file.execute("INSERT INTO guard SELECT 'deferred ' || id, 1 FROM kept");
        if has_twin {
            file.execute(twin);
        }
        file.destroy_roots(&["channel", "sqlite_autoindex_channel_1"]);
        assert_eq!(file.salvage(), (0, has_twin));
        let named = "SELECT count(*) FROM message WHERE channel = 'room'";
        assert_eq!(file.number(named), rows);
    }
}

#[test]
fn a_message_with_a_payload_file_names_a_deferred_channel() {
    let file = Fixture::new();
    file.execute("INSERT INTO guard SELECT 'deferred ' || id, 1 FROM kept");
    file.execute(
        "UPDATE entry SET seq = 500, ts = 1500, uid = 'user500.', checksum = NULL, \
         payload = format('%-20000s', '<500>')",
    );
    file.destroy_roots(&["channel", "sqlite_autoindex_channel_1"]);
    file.salvage();
    let named = "SELECT count(*) FROM message WHERE channel = 'room'";
    assert_eq!(file.number(named), 1);
}

#[test]
fn lost_doubts_cover_every_position_that_an_earlier_version_may_have_given() {
    // The highest position is 2000.
    for (upgraded, roots, until) in [
        (1_000_000, &["doubted"][..], 0), // The file was empty at its migration.
        (1_001_500, &["doubted"], 1_001_500),
        (1_001_500, &["doubted", "guard"], 2001),
        (1_001_500, &["doubted", "guard", "kept", "entry"], 2001),
        (0, &["doubted"], 2001),
    ] {
        let file = Fixture::new();
        file.execute(&format!(
            "UPDATE guard SET value = {upgraded} WHERE name = 'upgraded'"
        ));
        file.destroy_roots(roots);
        file.salvage();
        let doubted = "SELECT ifnull(max(until), 0) FROM doubted WHERE since = 0";
        assert_eq!(file.number(doubted), until, "{upgraded}, {roots:?}");
    }
}

#[test]
fn only_a_migrated_file_has_had_doubts_that_its_schema_does_not_show() {
    for (change, is_doubted) in [
        ("UPDATE guard SET value = 1500", true),
        ("DELETE FROM guard", false),
    ] {
        let file = Fixture::new();
        file.execute(&format!("{change} WHERE name = 'upgraded'"));
        let found = schema::doubt_earlier_positions(&connect(&file.path).unwrap(), false);
        assert_eq!(found.unwrap(), is_doubted);
    }
}

#[test]
fn the_positions_of_a_file_with_dates_do_not_count_as_running_time() {
    let file = Fixture::new();
    file.execute("UPDATE archived SET date = 5, checksum = NULL WHERE seq = 1");
    file.destroy_roots(&["guard", "running"]);
    file.salvage();
    assert_eq!(file.number("SELECT ifnull(max(micros), 0) FROM running"), 0);
}

#[test]
fn a_repeated_row_id_costs_no_message_and_hides_no_loss() {
    let file = Fixture::new();
    file.alter("<997>");
    let bytes = fs::read(&file.path).unwrap();
    for name in memchr::memmem::find_iter(&bytes, "user998.") {
        // The row id precedes the record, and 998 is 7 * 128 + 0x66.
        let id = memchr::memmem::rfind(&bytes[..name], &[0x87, 0x66]).unwrap();
        file.overwrite(id, &[0x87, 0x64]);
    }
    assert_eq!(file.salvage(), (1, false));
    assert_eq!(file.number(COUNT), 999);
    assert_eq!(file.number("SELECT seq FROM hole"), 997);
}

#[test]
fn an_altered_deletion_removes_no_further_messages() {
    let file = Fixture::new();
    let deletions =
        [300, 400].map(|seq| Deletion::new("room".into(), IdRange::new(7, seq, seq), 1000 + seq));
    deletions::record(&connect(&file.path).unwrap(), &deletions).unwrap();
    file.execute("UPDATE deletion SET high = 900 WHERE low = 400");
    file.salvage();
    assert_eq!(file.number("SELECT max(high) FROM deleting"), 300);
}

#[test]
fn a_lost_header_costs_no_message() {
    let file = Fixture::new();
    file.overwrite(0, &[b'x'; 1024]);
    assert_eq!(file.salvage(), (0, false));
    assert_eq!(file.number(COUNT), 1000);
}

#[test]
fn each_run_of_altered_messages_becomes_a_hole() {
    let file = Fixture::new();
    for text in ["<41>", "<42>", "user500."] {
        file.alter(text);
    }
    assert_eq!(file.salvage(), (3, false));
    assert_eq!(file.number(COUNT), 997);
    assert_eq!(
        file.number(
            "SELECT group_concat(seq || ' at ' || ts) = '42 at 1042,500 at 1500' FROM hole"
        ),
        1
    );
    assert!(
        file.folder
            .path()
            .join("history.db.damaged-files/1-000000000007.500")
            .exists()
    );
}

#[test]
fn without_indexes_a_skipped_number_becomes_a_hole() {
    let file = Fixture::new();
    file.alter("<42>");
    file.destroy_roots(&["archived_by_time", "archived_by_id"]);
    assert_eq!(file.salvage(), (0, true));
    assert_eq!(file.number("SELECT sum(seq) FROM hole"), 42);
}

/// V4.6: the window's table contains the messages 1000 and 1002, and the record of its losses is destroyed.
#[test]
fn a_guessed_loss_ends_before_deleted_messages() {
    let file = Fixture::new();
    file.execute(
        "INSERT INTO entry (channel, origin, seq, ts, uid, payload) \
         SELECT channel, origin, 1002, 2002, uid, payload FROM entry",
    );
    let deletions = [990, 998, 999, 1001]
        .map(|seq| Deletion::new("room".into(), IdRange::new(7, seq, seq), 1000 + seq));
    deletions::record(&connect(&file.path).unwrap(), &deletions).unwrap();
    file.destroy_roots(&["lost"]);
    let guessed = guess_losses(&connect(&file.path).unwrap(), &deletions);
    assert_eq!(Vec::from_iter(guessed.iter().map(|loss| loss.seq)), [997]);
    assert_eq!(file.salvage(), (0, true));
    assert_eq!(file.number("SELECT seq FROM lost"), 997);
}

#[test]
fn the_window_replaces_an_unreadable_message_of_a_channel_that_is_no_longer_kept() {
    let file = Fixture::new();
    file.execute(
        "UPDATE archived SET uid = 'altered' WHERE seq = 1000; \
         INSERT INTO entry (channel, origin, seq, ts, uid, payload) SELECT channel, origin, 1001, 2001, uid, 'not kept' FROM entry",
    );
    assert_eq!(file.salvage(), (0, false));
    assert_eq!(file.number(COUNT), 999);
    let mut database =
        Database::open(&file.path, Lock::for_test(&file.path), &Machine::default()).unwrap();
    let readers = Arc::new(ReadPool::new(&file.path));
    database
        .open_archive(&ArchiveSettings::default(), &readers)
        .unwrap();
    assert_eq!(file.number(COUNT), 1000);
    assert_eq!(file.number("SELECT max(seq) FROM archived"), 1000);
}

#[test]
fn deleted_rows_do_not_return_from_free_pages() {
    // The header contains the start of the list of free pages.
    for lost_header in [0, 100] {
        let file = Fixture::new();
        file.execute("DELETE FROM archived WHERE seq <= 400");
        file.destroy_roots(&["archived"]);
        file.overwrite(0, &vec![0; lost_header]);
        file.salvage();
        assert_eq!(file.number(COUNT), 600);
    }
}

#[test]
fn only_an_intact_file_remembers_what_a_deleted_row_skipped() {
    let file = Fixture::new();
    file.execute(
        "DELETE FROM archived WHERE seq IN (9, 18, 19, 29, 30, 39); \
         INSERT INTO hole SELECT id, 0, 7, 9, 1009, 1009 FROM kept",
    );
    let connection = connect(&file.path).unwrap();
    let deletions = [10, 20, 30, 40, 50]
        .map(|seq| Deletion::new("room".into(), IdRange::new(7, seq, seq), 1000 + seq));
    Purge::open(&connection, &file.path, &Machine::default())
        .and_then(|mut purge| purge.begin(&connection, &deletions, &Retentions::default()))
        .unwrap();
    drop(connection);
    let remembered = || {
        let connection = connect(&file.path).unwrap();
        Vec::from_iter((1..60).filter_map(|number| {
            let next = skipped::find(&connection, "room", EntryId { server: 7, number });
            next.unwrap().map(|ts| (number, ts))
        }))
    };
    // Message 10 followed a hole, the archive never had message 30, and message 50 skipped nothing.
    assert_eq!(remembered(), [(18, 1020), (19, 1020), (39, 1040)]);
    file.execute("UPDATE skipped SET low = 1 WHERE high = 19");
    assert_eq!(remembered(), [(39, 1040)]);
    file.alter("<700>");
    file.salvage();
    assert_eq!(remembered(), []);
}

#[test]
fn changed_dates_and_rows_without_checksums_are_no_damage() {
    let file = Fixture::new();
    file.execute("UPDATE archived SET ts = ts + 1, who = 'bob', has_file = NULL, checksum = iif(seq < 9, NULL, checksum)");
    assert!(file.is_intact());
    file.execute(
        "ALTER TABLE archived DROP COLUMN file_checksum; ALTER TABLE archived DROP COLUMN checksum",
    );
    file.destroy_roots(&["archived"]);
    assert_eq!(file.salvage(), (0, false));
    assert_eq!(file.number(COUNT), 1000);
}

#[test]
fn unknown_tables_and_the_log_are_copied() {
    let file = Fixture::new();
    file.alter("<42>");
    // An open connection keeps its transactions in the log.
    let other = connect(&file.path).unwrap();
    other.execute_batch(
        "CREATE TABLE later (value INTEGER, name TEXT, low INTEGER, PRIMARY KEY (low, name)) WITHOUT ROWID; \
         INSERT INTO later SELECT -seq, uid, ts FROM archived",
    ).unwrap();
    file.salvage();
    assert_eq!(
        file.number("SELECT count(*) FROM later WHERE low + value = 1000 AND name LIKE 'user%'"),
        1000
    );
}

#[test]
fn a_symbolic_link_stays() {
    let (file, disk) = (Fixture::new(), TestDir::new());
    fs::rename(&file.path, disk.path().join("real.db")).unwrap();
    symlink(disk.path().join("real.db"), &file.path).unwrap();
    file.alter("<42>");
    file.salvage();
    assert!(file.path.is_symlink() && disk.path().join("real.db.damaged").exists());
}

#[test]
fn a_file_that_is_cut_short_has_lost_an_unknown_number() {
    let fixture = Fixture::new();
    let file = File::options().write(true).open(&fixture.path).unwrap();
    file.set_len(file.metadata().unwrap().len() / 4).unwrap();
    fixture.alter("<2>");
    let (lost, may_lack_more) = fixture.salvage();
    assert!(lost > 0 && lost as i64 + fixture.number(COUNT) < 900);
    let text = Salvaged {
        lost,
        may_lack_more,
    }
    .to_string();
    assert!(text.contains("unknown number"), "{text}");
}
