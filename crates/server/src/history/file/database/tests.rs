//! A disk with little free space, one transaction at a time.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use mles_sansio::access::Channels;
use mles_sansio::history::{Deletion, IdRange, Retention, Retentions};
use mles_sansio::{Entry, Frame, NodeId};

use super::Database;
use crate::history::base::changes::{Changes, Stored, Turn};
use crate::history::base::platform::{Machine, Platform};
use crate::history::base::selection::{Filter, Selection};
use crate::history::base::unavailable::Unavailable;
use crate::history::config::ArchiveSettings;
use crate::history::contents::export;
use crate::history::file::connection::connect;
use crate::history::file::lock::Lock;
use crate::history::file::pool::ReadPool;
use crate::history::file::purge::window_index;
use crate::history::file::select::select;
use crate::history::file::sql::number;
use crate::history::file::trouble::Trouble;
use crate::test_dir::TestDir;

mod log;

const FREE: u64 = 400_000;
const ROWS: &str = "SELECT (SELECT count(*) FROM entry) + (SELECT count(*) FROM archived)";

#[derive(Debug)]
struct TightDisk(u64);

impl Platform for TightDisk {
    fn free_space(&self, _: &Path) -> io::Result<u64> {
        Ok(self.0)
    }
}

fn open(folder: &TestDir) -> Database {
    open_on(folder, Arc::new(TightDisk(FREE)))
}

fn open_on(folder: &TestDir, disk: Arc<dyn Platform>) -> Database {
    let (path, machine) = (folder.path().join("history.db"), Machine(disk));
    let rules = vec![(Channels::Prefix("".into()), Retention::Forever)];
    let settings = ArchiveSettings {
        retentions: Arc::new(Retentions::new(rules)),
        ..ArchiveSettings::default()
    };
    let mut database = Database::open(&path, Lock::for_test(&path), &machine).unwrap();
    database
        .open_archive(&settings, &Arc::new(ReadPool::new(&path)))
        .unwrap();
    database
}

/// A message of 2,000 bytes for each date, numbered from 1.
fn turn(dates: impl IntoIterator<Item = u64>) -> Turn {
    let message = |(seq, ts)| {
        let (origin, uid, frame) = (
            NodeId(1 << 80),
            "alice".into(),
            Frame::binary(vec![7; 2000]),
        );
        Stored {
            channel: "room".into(),
            record: Entry {
                origin,
                seq,
                ts,
                uid,
                frame,
            }
            .into(),
            who: None,
        }
    };
    Turn {
        messages: (1..).zip(dates).map(message).collect(),
        ..Turn::default()
    }
}

/// Both tables get the messages of [`turn`], before the disk becomes tight.
fn filled(folder: &TestDir, dates: impl IntoIterator<Item = u64>) -> Database {
    let turn = turn(dates);
    let mut database = open_on(folder, Arc::new(TightDisk(u64::MAX)));
    database.begin().unwrap();
    database.insert(&turn.messages).unwrap();
    database.apply(&turn, &Changes::default()).unwrap();
    database.commit().unwrap();
    drop(database);

    let database = open(folder);
    database.flusher.log.empty(&database.connection).unwrap();
    database
}

fn prepare(database: &mut Database, range: Option<(u64, u64)>) {
    let deletion = |(low, high)| Deletion::new("room".into(), IdRange::new(1, low, high), high);
    let changes = Changes {
        deletions: Vec::from_iter(range.map(deletion)),
        ..Changes::default()
    };
    database.begin().unwrap();
    database.apply(&Turn::default(), &changes).unwrap();
}

fn commit(database: &mut Database, range: Option<(u64, u64)>) {
    prepare(database, range);
    database.commit().unwrap();
    let [_, log] = database.sizes();
    assert!(log < FREE, "the log has {log} bytes");
    database.tidy().unwrap();
}

/// Commits for as long as the database asks for it. Returns the number of rows that are left.
fn finish(database: &mut Database) -> i64 {
    for _ in 0..1000 {
        let now = Instant::now();
        if database.next_upkeep(now) > Some(now) {
            return number(&database.connection, ROWS).unwrap();
        }
        commit(database, None);
    }
    panic!("the deletion does not end");
}

#[test]
fn an_interrupted_deletion_hides_its_messages_and_continues() {
    let folder = TestDir::new();
    let mut database = filled(&folder, 1..=300);
    commit(&mut database, Some((2, 299)));
    assert!(number(&database.connection, ROWS).unwrap() > 500);
    let mut exported = Vec::new();
    let show = |entry: &Entry| {
        exported.push(entry.seq);
        true
    };
    export(&database.path, "room", show).unwrap();
    assert_eq!(exported, [1, 300]);
    drop(database);
    let mut database = open(&folder);
    assert_eq!(finish(&mut database), 4);
    let bytes = number(&database.connection, "SELECT bytes FROM kept").unwrap();
    assert_eq!(bytes, 2 * (2000 + 5 + 100));
}

#[test]
fn a_refused_transaction_gives_its_space_back() {
    let folder = TestDir::new();
    let mut database = filled(&folder, 1..=10);

    // A reader of an earlier state prevents the ordinary way to empty the log.
    let reader = connect(&database.path).unwrap();
    reader.execute_batch("BEGIN").unwrap();
    number(&reader, ROWS).unwrap();
    let change = "INSERT INTO forgotten VALUES ('other', 0)";
    database.connection.execute_batch(change).unwrap();
    let committed = database.sizes();

    database.begin().unwrap();
    let refused = database.insert(&turn(1..=2000).messages);
    assert!(matches!(refused, Err(Trouble::Full)), "{refused:?}");
    database.roll_back();
    assert!(database.sizes()[1] > FREE);

    database.release_log().unwrap();
    assert_eq!(database.sizes(), committed);
}

#[test]
fn a_step_that_is_rolled_back_is_repeated() {
    let folder = TestDir::new();
    let mut database = filled(&folder, 1..=12);
    commit(&mut database, Some((1, 12)));
    assert!(database.purge.has_work());
    prepare(&mut database, None);
    assert!(!database.purge.has_work());
    database.roll_back();
    assert_eq!(finish(&mut database), 0);
}

#[test]
fn a_reader_pauses_a_long_deletion_but_not_that_of_one_message() {
    let folder = TestDir::new();
    let mut database = filled(&folder, 1..=300);
    let reader = connect(&database.path).unwrap();
    reader.execute_batch("BEGIN").unwrap();
    number(&reader, ROWS).unwrap();
    commit(&mut database, Some((1, 299)));
    let rows = number(&database.connection, ROWS).unwrap();
    commit(&mut database, None);
    assert_eq!(finish(&mut database), rows);
    commit(&mut database, Some((300, 300)));
    assert_eq!(
        number(&database.connection, "SELECT max(seq) FROM archived").unwrap(),
        299
    );
    drop(reader);
    database.empty_log_at.as_mut().unwrap().0 = Instant::now();
    assert_eq!(finish(&mut database), 0);
}

#[test]
fn the_ranges_of_old_messages_leave_out_a_newer_one_among_them() {
    let folder = TestDir::new();
    let database = filled(&folder, [10, 20, 90, 30, 40]);
    database
        .connection
        .execute("DELETE FROM entry", [])
        .unwrap();
    let filter = Filter {
        before: Some(40),
        ..Filter::default()
    };
    let mut selection = Selection::default();
    select(&database.connection, &filter, &mut |message| {
        selection.add(&filter, &message)
    })
    .unwrap();
    let deletions = selection.into_deletions(&filter);
    let ranges = deletions
        .iter()
        .map(|deletion| deletion.range.low..=deletion.range.high);
    assert_eq!(Vec::from_iter(ranges), [1..=2, 4..=4]);
}

#[test]
fn a_series_of_deletions_reads_the_window_once() {
    let folder = TestDir::new();
    let mut database = filled(&folder, 1..=300);
    let [first, second] = [10, 20].map(|number| {
        commit(&mut database, Some((number, number)));
        let scan = database
            .connection
            .prepare_cached(window_index::SCAN)
            .unwrap();
        scan.reset_status(rusqlite::StatementStatus::VmStep)
    });
    assert!(first > 300 && second < 30, "{first}, {second}");
    assert_eq!(finish(&mut database), 2 * 298);
}

/// Both files would use one log and one `-shm`, which SQLite would cut short under the writer.
#[test]
fn readers_do_not_open_a_file_that_has_replaced_the_writers() {
    let (folder, elsewhere) = (TestDir::new(), TestDir::new());
    let path = folder.path().join("history.db");
    let backup = filled(&elsewhere, 1..=3).path.clone();
    let content = std::fs::read(&backup).unwrap();
    let readers = Arc::new(ReadPool::new(&path));
    let mut database = Database::open(&path, Lock::for_test(&path), &Machine::default()).unwrap();
    database
        .open_archive(&ArchiveSettings::default(), &readers)
        .unwrap();

    std::fs::rename(backup, &path).unwrap();
    let read = readers.read(true, |connection| {
        number(connection, "SELECT count(*) FROM entry")
    });
    assert!(
        matches!(&read, Err(Unavailable::Failed(why)) if why.contains("replaced")),
        "{read:?}"
    );
    database.leave();
    assert!(std::fs::read(&path).unwrap() == content);
}

fn text(seq: u64) -> Stored {
    let padding = |modulus| "x".repeat((seq * seq % modulus) as usize);
    let entry = Entry {
        origin: NodeId(1 << 80),
        seq,
        ts: seq,
        uid: "alice".into(),
        frame: Frame::text(format!("{}secret-{seq:05}{}", padding(31), padding(293))),
    };
    Stored {
        channel: "room".into(),
        record: entry.into(),
        who: None,
    }
}

fn add(database: &mut Database, messages: Vec<Stored>) {
    let turn = Turn {
        messages,
        ..Turn::default()
    };
    database.begin().unwrap();
    database.insert(&turn.messages).unwrap();
    database.apply(&turn, &Changes::default()).unwrap();
    database.commit().unwrap();
}

/// Copies a text into the unused middle of each page with rows, as SQLite 3.53 did when it rebuilt
/// a page. The layout is described at <https://sqlite.org/fileformat.html#b_tree_pages>.
fn plant_traces(folder: &TestDir, seq: u64) {
    let path = folder.path().join("history.db");
    let mut bytes = std::fs::read(&path).unwrap();
    let text = format!("secret-{seq:05}");
    for page in bytes.chunks_exact_mut(1024).filter(|page| page[0] == 13) {
        let cells = usize::from(u16::from_be_bytes([page[3], page[4]]));
        let content = usize::from(u16::from_be_bytes([page[5], page[6]]));
        if let Some(gap) = page[8 + 2 * cells..content].get_mut(..text.len()) {
            gap.copy_from_slice(text.as_bytes());
        }
    }
    std::fs::write(path, bytes).unwrap();
}

/// The numbers of the texts that the bytes of the closed file contain.
fn secrets_in(folder: &TestDir) -> BTreeSet<u64> {
    let bytes = std::fs::read(folder.path().join("history.db")).unwrap();
    let texts = bytes
        .windows(12)
        .filter_map(|text| text.strip_prefix(b"secret-"));
    texts
        .filter_map(|digits| str::from_utf8(digits).ok()?.parse().ok())
        .collect()
}

#[test]
fn a_scrub_leaves_only_the_texts_that_are_not_deleted() {
    const COUNT: u64 = 6000;
    let folder = TestDir::new();
    let mut database = open_on(&folder, Arc::new(TightDisk(u64::MAX)));
    add(&mut database, (1..=COUNT).map(text).collect());
    drop(database);
    let mut database = open(&folder);
    database.flusher.log.empty(&database.connection).unwrap();

    // In this order, SQLite has to rebuild many pages.
    let mut numbers = Vec::from_iter(1..=COUNT);
    numbers.sort_by_key(|seq| crc32fast::hash(&seq.to_le_bytes()));
    let (kept, deleted) = numbers.split_at(500);
    let deletion = |seq: &u64| Deletion::new("room".into(), IdRange::new(1, *seq, *seq), *seq);
    let changes = Changes {
        deletions: deleted.iter().map(deletion).collect(),
        ..Changes::default()
    };
    database.begin().unwrap();
    database.apply(&Turn::default(), &changes).unwrap();
    database.commit().unwrap();
    database.tidy().unwrap();
    assert_eq!(finish(&mut database), 2 * 500);
    drop(database);
    plant_traces(&folder, deleted[0]);
    assert!(secrets_in(&folder).contains(&deleted[0]));

    let mut database = open(&folder);
    let (start, mut next) = (Instant::now(), Some(Instant::now()));
    while let Some(now) = next {
        assert!(now < start + Duration::from_secs(15 * 60));
        next = database.scrub(now).unwrap();
    }
    let check = |row: &rusqlite::Row<'_>| row.get::<_, String>(0);
    assert_eq!(
        database
            .connection
            .query_row("PRAGMA integrity_check", [], check)
            .unwrap(),
        "ok"
    );
    drop(database);
    assert_eq!(secrets_in(&folder), kept.iter().copied().collect());
}

/// V3.4
#[test]
fn a_deletion_removes_every_copy_even_from_an_archive_without_the_table_of_repeats() {
    let copy = |server: u128, seq| {
        let mut stored = text(1);
        (stored.record.entry.origin, stored.record.entry.seq) = (NodeId(server << 80), seq);
        stored.record.sent = mles_sansio::Sent::parse("00000000000000aa.1");
        stored
    };
    for (servers, is_older) in [([1, 2, 3], false), ([2, 1, 3], false), ([3, 2, 1], true)] {
        let folder = TestDir::new();
        let mut database = open(&folder);
        for server in servers {
            add(
                &mut database,
                vec![copy(server, 1), text(10 + server as u64)],
            );
        }
        if is_older {
            let forget = "DROP TABLE repeat; DELETE FROM guard WHERE name = 'has_repeats'; PRAGMA user_version = 2";
            database.connection.execute_batch(forget).unwrap();
            drop(database);
            database = open(&folder);
        }

        commit(&mut database, Some((1, 1)));
        assert_eq!(finish(&mut database), 2 * 3);
        let told = database.take_omissions().refused;
        let told = Vec::from_iter(told.iter().map(|deletion| deletion.range));
        assert_eq!(told, [2, 3].map(|server| IdRange::new(server, 1, 1)));
    }
}
