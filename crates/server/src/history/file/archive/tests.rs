//! The archive in a file, without a node and without the writer's thread.

use mles_sansio::history::{self, Fetched, Loss, Position, Progress, Rows};
use mles_sansio::unstable::Queries;

use self::fixture::{Fixture, message, origin};
use super::*;
use crate::history::base::changes::Stored;
use crate::history::file::connection::connect;

mod fixture;

const DAY: u64 = 24 * 60 * 60 * 1_000_000;

fn ids(fetched: &Fetched) -> Vec<(u64, u64)> {
    let ids = fetched.messages.iter().map(|it| it.record.id());
    ids.map(|id| (id.server, id.number)).collect()
}

/// V4.1, V4.2
#[test]
fn old_messages_expire_in_small_transactions() {
    let rules = [("", "7d"), ("config", "latest"), ("log", "forever")];
    let mut archive = Fixture::new(&rules, 1 << 30);
    archive.add(Vec::new(), Vec::new());
    let (old, recent) = (archive.now - 8 * DAY, archive.now - 6 * DAY);
    let mut messages: Vec<_> = (1..=2500)
        .map(|seq| message("room", (1, seq), old + seq, 10))
        .collect();
    messages.push(message("room", (1, 2501), old + 2501, 20_000));
    messages.push(message("room", (1, 2502), recent, 20_000));
    for channel in ["config", "log"] {
        messages.extend([1, 2].map(|seq| message(channel, (1, seq), old + seq, 10)));
    }
    archive.add(messages, Vec::new());
    let hidden = archive.fetch(r#""start":0"#, &[]);
    assert_eq!((ids(&hidden), hidden.has_hole), (vec![(1, 2502)], true));

    let mut archive = archive.after_running(7 * DAY, old + 2501);
    assert_eq!(archive.add(Vec::new(), Vec::new()), 3);
    let left = ["room", "config", "log"].map(|channel| archive.numbers(channel));
    assert_eq!(left, [vec![2502], vec![2], vec![1, 2]]);
    assert_eq!((archive.files(""), archive.files("pending")), (1, 0));
    assert!(archive.fetch(r#""start":0"#, &[(1, 2500)]).has_hole);
    assert!(!archive.fetch(r#""start":0"#, &[(1, 2501)]).has_hole);
    assert!(!archive.fetch(r#""last":50"#, &[]).has_hole);
}

/// V8.6
#[test]
fn only_running_time_deletes_a_message() {
    let mut archive = Fixture::new(&[("", "7d")], 1 << 30);
    let old = archive.now - 400 * DAY;
    archive.add(vec![message("room", (1, 1), old, 10)], Vec::new());
    for (days, left) in [(6, vec![1]), (7, vec![])] {
        archive = archive.after_running(days * DAY, old);
        archive.add(Vec::new(), Vec::new());
        assert_eq!(archive.numbers("room"), left);
    }
}

/// V8.6
#[test]
fn a_new_row_does_not_inherit_the_age_of_a_removed_one() {
    let mut archive = Fixture::new(&[("", "7d")], 1 << 30);
    let old = archive.now - 400 * DAY;
    archive.add(vec![message("room", (1, 1), old, 10)], Vec::new());
    archive = archive.after_running(7 * DAY, old);
    archive.add(Vec::new(), Vec::new());
    archive.add(vec![message("room", (2, 1), old, 10)], Vec::new());

    archive = archive.restart();
    archive.add(Vec::new(), Vec::new());
    assert_eq!(archive.numbers("room"), [1]);
}

/// Each camera is smaller than the family's channel, but together they are larger.
#[test]
fn the_largest_group_loses_its_oldest_files() {
    let mut archive = Fixture::new(&[("", "1y"), ("config", "latest")], 1_000_000);
    let now = archive.now;
    let photos =
        |channel, count| (1..=count).map(move |seq| message(channel, (1, seq), now + seq, 100_000));
    let cameras = ["cam.a", "cam.b", "cam.c"]
        .into_iter()
        .flat_map(|it| photos(it, 2));
    archive.add(
        photos("family", 3)
            .chain(photos("config", 1))
            .chain(cameras)
            .collect(),
        Vec::new(),
    );
    let left = ["family", "config", "cam.a", "cam.b", "cam.c"].map(|it| archive.numbers(it));
    assert_eq!(left[..2], [vec![1, 2, 3], vec![1]]);
    let mut of_cameras = left[2..].to_vec();
    of_cameras.sort();
    assert_eq!(of_cameras, [vec![1, 2], vec![1, 2], vec![2]]);
    assert_eq!(archive.files(""), 9);
}

/// V4.8
#[test]
fn a_full_archive_refuses_files_first_and_leaves_room_for_other_senders() {
    let mut archive = Fixture::new(&[("", "forever"), ("sensor", "1y")], 1_000_000);
    let now = archive.now;
    let from = |who: &str, seq, bytes| Stored {
        who: Some(who.into()),
        ..message("room", (1, seq), now + seq, bytes)
    };
    // Each message costs 105 bytes more than its payload. The reserve is from 950,000 to 990,000.
    archive.add(
        vec![from("alice", 1, 939_895), from("alice", 2, 19_895)],
        Vec::new(),
    );
    assert_eq!(archive.numbers("room"), [1]);
    archive.add(
        (3..=200).map(|seq| from("script", seq, 895)).collect(),
        Vec::new(),
    );
    // 10 texts fit below the reserve, and the script gets half of the reserve.
    let mut expected = Vec::from_iter([1].into_iter().chain(3..=32));
    assert_eq!(archive.numbers("room"), expected);

    let mut archive = archive.restart();
    archive.add(
        vec![from("script", 201, 895), from("alice", 202, 895)],
        Vec::new(),
    );
    expected.push(202);
    let holes = archive.read("room", |channel| channel.holes());
    assert_eq!(Vec::from_iter(holes.iter().map(|it| it.ts - now)), [2, 201]);

    let readings = (1..=100).map(|seq| message("sensor", (1, seq), now + seq, 895));
    archive.add(readings.collect(), Vec::new());
    let readings = archive.numbers("sensor");
    assert!((28..=32).contains(&readings.len()) && readings.ends_with(&[100]));
    assert_eq!(archive.numbers("room"), expected);
}

/// V4.8: the writer remembers the size of the permanent messages between its transactions.
#[test]
fn a_full_archive_uses_the_room_that_a_deletion_has_made() {
    for is_by_another_program in [false, true] {
        let mut archive = Fixture::new(&[("", "forever")], 100_000);
        let now = archive.now;
        let photo = |channel, seq| vec![message(channel, (1, seq), now + seq, 40_000)];
        archive.add(photo("old", 1), Vec::new());
        archive.add(photo("room", 1), Vec::new());
        archive.add(photo("room", 2), Vec::new());
        assert_eq!(archive.numbers("room"), [1]);

        if is_by_another_program {
            let forget =
                "DELETE FROM archived WHERE id = 1; UPDATE kept SET bytes = 0 WHERE name = 'old'";
            connect(&archive.path)
                .unwrap()
                .execute_batch(forget)
                .unwrap();
        } else {
            let changes = Changes {
                deletions: vec![history::Deletion::new(
                    "old".into(),
                    history::IdRange::new(1, 1, 1),
                    now + 1,
                )],
                ..Changes::default()
            };
            archive.database.begin().unwrap();
            archive.database.apply(&Turn::default(), &changes).unwrap();
            archive.database.commit().unwrap();
        }

        archive.add(photo("room", 3), Vec::new());
        archive.add(photo("room", 4), Vec::new());
        assert_eq!(archive.numbers("room"), [1, 3]);
    }
}

/// V4.8: the window has lost the first two photos, or none.
#[test]
fn a_refused_message_is_archived_from_the_window_when_there_is_room() {
    for (lost, numbers, holes) in [(0, vec![1, 2, 3, 4], vec![]), (2, vec![1, 3, 4], vec![2])] {
        let mut archive = Fixture::new(&[("", "forever")], 50_000);
        let photos = Vec::from_iter((1..=4).map(|seq| message("room", (1, seq), seq, 40_000)));
        let mut changes = Changes::default();
        if lost > 0 {
            changes.add_loss("room".into(), origin(1), (lost, lost));
        }
        archive.database.begin().unwrap();
        archive.database.insert(&photos[lost as usize..]).unwrap();
        archive.database.apply(&Turn::default(), &changes).unwrap();
        archive.database.commit().unwrap();
        archive.add(photos, Vec::new());
        let state = |archive: &mut Fixture| {
            let figures = archive.database.measure_archive().unwrap().unwrap();
            let holes = archive.read("room", |channel| channel.holes());
            let holes = Vec::from_iter(holes.iter().map(|it| it.ts));
            (archive.numbers("room"), holes, figures.is_refusing)
        };
        let mut archive = archive.restart();
        let (stored, _, is_refusing) = state(&mut archive);
        assert_eq!((stored, is_refusing), (vec![1], true));
        archive.settings.bytes = 200_000;
        assert_eq!(state(&mut archive.restart()), (numbers, holes, false));
    }
}

/// V7.6
#[test]
fn the_later_copy_of_a_message_is_a_repeat_while_the_first_exists() {
    let mut archive = Fixture::new(&[("", "forever"), ("config", "latest")], 1 << 30);
    let now = archive.now;
    let copy = |channel, id: (u64, u64), number: u64, bytes| {
        let mut copy = message(channel, id, now + 10 * id.0 + id.1, bytes);
        copy.record.sent = mles_sansio::Sent::parse(&format!("00000000000000aa.{number}"));
        copy
    };
    let first = vec![
        copy("room", (2, 1), 1, 10),
        copy("room", (2, 2), 2, 10),
        copy("config", (1, 1), 1, 10),
    ];
    archive.add(first, Vec::new());
    // The second message has another payload, so it is no copy.
    let later = vec![
        copy("room", (1, 1), 1, 10),
        copy("room", (1, 2), 2, 11),
        copy("config", (2, 1), 1, 10),
    ];
    archive.add(later, Vec::new());
    let repeats = |channel| {
        let mut marks = Vec::new();
        archive.read(channel, |rows| {
            rows.scan_back(Position::END, 0, &mut |it| {
                marks.insert(0, it.is_repeat);
                std::ops::ControlFlow::Continue(())
            })
        });
        marks
    };
    assert_eq!(repeats("room"), [true, false, false, false]);
    assert_eq!(repeats("config"), [false]);
}

#[test]
fn a_crash_leaves_no_file_without_a_row_and_no_row_without_its_file() {
    let mut archive = Fixture::new(&[("", "1y")], 1 << 30);
    let photo = |archive: &Fixture, seq| vec![message("room", (1, seq), archive.now + seq, 20_000)];
    archive.prepare(photo(&archive, 1), Vec::new());
    archive.database.commit().unwrap();
    archive.prepare(photo(&archive, 2), Vec::new());
    assert_eq!((archive.files(""), archive.files("pending")), (0, 2));
    assert_eq!(archive.numbers("room"), [1]);
    let archive = archive.restart();
    assert_eq!((archive.files(""), archive.files("pending")), (1, 0));
    assert_eq!(archive.numbers("room"), [1]);
}

/// V1.1, V1.2, V4.3, V4.6
#[test]
fn a_fetch_merges_servers_from_each_position() {
    let mut archive = Fixture::new(&[("", "forever")], 1 << 30);
    // Server 1 has the even times and skips numbers. Server 2 has the odd times, and lacks its number 3.
    let first = (1..=5).map(|n| message("room", (1, 10 * n), 2 * n, 10));
    let second = [1, 2, 4, 5].map(|n| message("room", (2, n), 2 * n + 1, 10));
    archive.add(
        first.chain(second).collect(),
        vec![Loss::new("room".into(), origin(2), 3, 7)],
    );
    let fetched = archive.fetch(r#""start":5"#, &[(1, 30)]);
    assert_eq!(ids(&fetched), [(2, 2), (1, 40), (2, 4), (1, 50), (2, 5)]);
    let marks: Vec<_> = fetched.messages.iter().map(|it| it.follows_hole).collect();
    assert_eq!(
        (fetched.has_hole, marks),
        (true, vec![false, true, false, false, false])
    );
    let fetched = archive.fetch(r#""last":3"#, &[]);
    assert_eq!(
        (ids(&fetched), fetched.start),
        (vec![(2, 4), (1, 50), (2, 5)], 9)
    );
    assert_eq!((fetched.has_hole, fetched.progress), (false, Progress::End));

    let photos = [60, 70].map(|seq| message("room", (1, seq), seq, 200_000));
    archive.add(photos.into(), Vec::new());
    let fetched = archive.fetch(r#""start":12"#, &[]);
    assert_eq!(
        (ids(&fetched), fetched.progress),
        (vec![(1, 60)], Progress::More)
    );
    assert_eq!(fetched.messages[0].record.frame.payload.len(), 200_000);
    let fetched = archive.fetch(r#""start":12,"stubs":100"#, &[]);
    assert_eq!(
        (ids(&fetched), fetched.progress),
        (vec![(1, 60), (1, 70)], Progress::End)
    );
}

/// V4.6: the window's table has the numbers 4 and 5 of those that the backlog has missed, or all of them.
#[test]
fn a_hole_shrinks_to_what_the_window_lacks_too() {
    for (lost, expected) in [(3, vec![3]), (1, vec![])] {
        let mut archive = Fixture::new(&[("", "forever")], 1 << 30);
        let numbered = |seq| message("room", (1, seq), seq, 10);
        let last = Loss::new("room".into(), origin(1), 5, 5);
        archive.add(vec![numbered(1)], vec![last.clone()]);
        let (database, mut changes) = (&mut archive.database, Changes::default());
        changes.add_loss("room".into(), origin(1), (lost, lost));
        database.begin().unwrap();
        database
            .insert(&Vec::from_iter((lost + 1..=5).map(numbered)))
            .unwrap();
        database.apply(&Turn::default(), &changes).unwrap();
        database.fill_holes(&[Missed { first: 2, last }]).unwrap();
        database.commit().unwrap();
        let holes = archive.read("room", |channel| channel.holes());
        assert_eq!(Vec::from_iter(holes.iter().map(|it| it.ts)), expected);
        assert_eq!(archive.numbers("room").len() as u64, 6 - lost);
    }
}

#[test]
fn a_repeated_message_counts_once() {
    let mut fixture = Fixture::new(&[("", "forever")], 1 << 30);
    let now = fixture.now;
    let numbered = |seq: u64| message("room", (1, seq), now + seq, seq as usize);
    fixture.add((10..=20).map(numbered).collect(), Vec::new());
    fixture.add((1..=100).map(numbered).collect(), Vec::new());
    assert_eq!(fixture.numbers("room"), Vec::from_iter(1..=100));
    let connection = connect(&fixture.path).unwrap();
    let bytes = connection.query_row("SELECT bytes FROM kept", [], |row| row.get(0));
    // Each message has 100 bytes of overhead, a uid of 5 bytes, and a payload as long as its number.
    assert_eq!(bytes, Ok(100 * 105 + 5050));
}
