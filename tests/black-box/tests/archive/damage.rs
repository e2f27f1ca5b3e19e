//! Overwrites parts of a real history file.

use std::collections::BTreeMap;
use std::ops::Range;
use std::os::unix::fs::FileExt;

use black_box::Random;

use super::replicas::wait_for_comparison;
use super::status::problem_in;
use super::*;
use crate::history::SmallDisk;

black_box::suite!(
    a_few_overwritten_files,
    #[ignore = "takes minutes"]
    two_hundred_overwritten_files,
);

black_box::shared!(
    a_reader_makes_a_running_server_salvage,
    one_salvage_ends_each_kind_of_damage,
    an_interrupted_replacement_is_finished,
    without_room_for_a_copy_the_file_stays_in_use,
);

const OPTIONS: &str = "--keep 1y --limit 20";
const CHANNELS: [&str; 2] = ["open.hall", "open.pump"];
const OVERWRITTEN: usize = 4096;
/// The damage touches five pages of 1 KiB, and each row has at least 100 bytes.
const LOST_MAX: usize = 5 * 1024 / 100;

/// The files of a stopped server, and the pages of each of its channels.
struct Original {
    site: Site,
    pages: [Vec<Value>; 2],
}

impl Original {
    /// Five runs store 2,000 messages. Some of them take several pages, or a payload file.
    fn new(binary: &Binary) -> Self {
        let site = Site::new(binary);
        for run in 0..5 {
            let server = site.start(OPTIONS);
            for channel in CHANNELS {
                let mut sender = server.join("sender", channel);
                sender.send_all((0..200).map(|number| {
                    let width = match number {
                        125 => 17_000,
                        _ if number % 50 == 7 => 2500,
                        _ => 100,
                    };
                    format!("{run} {channel} {number:-<width$}")
                }));
                sender.leave();
            }
            server.stop().assert_code(0);
            // As in a file that has been in use for long, the window's table has no second copy of old messages.
            let trim = "DELETE FROM entry WHERE id NOT IN (SELECT id FROM entry AS newest WHERE channel = entry.channel ORDER BY id DESC LIMIT 20)";
            rusqlite::Connection::open(&site.file)
                .unwrap()
                .execute_batch(trim)
                .unwrap();
        }
        let server = site.start(OPTIONS);
        let pages = CHANNELS.map(|channel| pages(&server, ADMIN, channel, "last=1000"));
        assert!(
            pages
                .iter()
                .all(|lines| lines.len() == 1000 && !lines.iter().any(is_after_gap))
        );
        server.stop().assert_code(0);
        Self { site, pages }
    }

    fn copy(&self) -> Site {
        let site = Site::new(&self.site.binary);
        let mut copy = std::process::Command::new("cp");
        copy.arg("-R")
            .arg(self.site.folder.path().join("."))
            .arg(site.folder.path());
        assert!(copy.status().unwrap().success());
        site
    }

    /// Links an intact replica, after which the server must have every message.
    fn repair(&self, site: &Site, server: &Server) {
        let intact = self.copy();
        let replica = intact
            .launch(OPTIONS)
            .line("--replica")
            .below(&[server])
            .start();
        wait_for_comparison(site, server);
        replica.stop().assert_code(0);
        for (channel, expected) in CHANNELS.iter().zip(&self.pages) {
            let served = pages(server, ADMIN, channel, "last=1000");
            assert!(
                served[..served.len() - 1] == *expected,
                "{} messages, {} gaps",
                served.len() - 1,
                served.iter().filter(|line| is_after_gap(line)).count()
            );
        }
    }

    /// Checks that no message is altered, and that a notice marks each loss. Returns the number of lost messages.
    fn count_losses(&self, server: &Server) -> usize {
        let mut lost = 0;
        for (channel, expected) in CHANNELS.iter().zip(&self.pages) {
            // A page shows a gap only before a message.
            let last = post(server, ADMIN, channel, "the end");
            let served = pages(server, ADMIN, channel, "last=1000");
            let mut places = BTreeMap::from_iter(column(expected, "id").into_iter().zip(0..));
            places.insert(last, expected.len());
            let mut next = 0;
            for (index, line) in served.iter().enumerate() {
                let place = places[line["id"].as_str().unwrap()];
                let mut message = line.clone();
                message.as_object_mut().unwrap().remove("gap");
                assert!(
                    place >= next
                        && expected
                            .get(place)
                            .is_none_or(|original| *original == message),
                    "{line}"
                );
                assert!(
                    place == next || served[index..].iter().any(is_after_gap),
                    "no notice for {line}"
                );
                (lost, next) = (lost + place - next, place + 1);
            }
            assert_eq!(next, expected.len() + 1);
        }
        lost
    }
}

fn is_after_gap(line: &Value) -> bool {
    line["gap"] == true
}

/// Writes zeros or noise, at the start of a block or anywhere. Every fourth seed hits the first pages, which contain the
/// header, the schema and the roots of all tables.
fn overwrite(path: &Path, seed: u64) {
    let (mut random, file) = (
        Random(seed),
        fs::File::options().write(true).open(path).unwrap(),
    );
    let end = if seed.is_multiple_of(4) {
        28 << 10
    } else {
        file.metadata().unwrap().len() - OVERWRITTEN as u64
    };
    let [alignment, values] =
        [OVERWRITTEN as u64, 256].map(|most| if random.below(2) == 0 { 1 } else { most });
    let offset = random.below(end) / alignment * alignment;
    let bytes = Vec::from_iter((0..OVERWRITTEN).map(|_| random.below(values) as u8));
    file.write_all_at(&bytes, offset).unwrap();
    eprintln!("seed {seed}: overwritten from byte {offset}");
}

/// Starts a server on a damaged copy, and waits until its file is intact.
fn start_damaged(original: &Original, seed: u64) -> (Site, Server) {
    let site = original.copy();
    overwrite(&site.file, seed);
    let server = site.launch(OPTIONS).below(&[]).start();
    server.log().wait_for("found no damage");
    (site, server)
}

fn run_trials(binary: &Binary, seeds: Range<u64>) {
    let (original, mut losses) = (Original::new(binary), Vec::new());
    for seed in seeds {
        let (site, server) = start_damaged(&original, seed);
        let (lost, status) = (original.count_losses(&server), site.status(&server));
        assert!(
            lost <= LOST_MAX && status["state"] != "error",
            "{lost} lost: {status}"
        );
        if lost > 0 {
            let text = problem_in(&status, "history_file_salvaged").unwrap();
            let reports = [&format!("; {lost} message"), "an unknown number"];
            assert!(
                reports.iter().any(|report| text.contains(report)),
                "{lost} lost: {text}"
            );
            assert_ne!(status["archive"]["holes"], 0);
        }
        original.repair(&site, &server);
        server.stop().assert_code(0);
        losses.push(lost);
    }
    losses.sort_unstable();
    eprintln!("lost messages: {losses:?}");
    assert!(losses.last() > Some(&0));
}

fn a_few_overwritten_files(binary: &Binary) {
    run_trials(binary, 0..4);
}

fn two_hundred_overwritten_files(binary: &Binary) {
    run_trials(binary, 0..200);
}

/// Stores three messages, of which only the archive has the first two.
fn store_three(site: &Site) {
    let server = site.start("--keep 1y");
    for text in ["first", "pay 100", "third"] {
        post(&server, ALICE, "family", text);
    }
    server.stop();
    let database = rusqlite::Connection::open(&site.file).unwrap();
    database
        .execute_batch("DELETE FROM entry WHERE payload != 'third'")
        .unwrap();
}

fn alter_second(site: &Site) {
    let database = rusqlite::Connection::open(&site.file).unwrap();
    database
        .execute_batch("UPDATE archived SET payload = 'pay 900' WHERE payload = 'pay 100'")
        .unwrap();
}

fn a_reader_makes_a_running_server_salvage(binary: &Binary) {
    let site = Site::new(binary);
    store_three(&site);
    let server = site.start(OPTIONS);
    server.log().wait_for("found no damage");
    alter_second(&site);
    assert_eq!(
        ask(&server, ALICE, "GET family/messages?before=now").status,
        503
    );
    post(&server, ALICE, "family", "meanwhile");
    server.log().wait_for("it is complete again");
    let served = pages(&server, ALICE, "family", "");
    assert_eq!(column(&served, "payload"), ["first", "third", "meanwhile"]);
    assert_eq!(
        Vec::from_iter(served.iter().map(is_after_gap)),
        [false, true, false]
    );
    assert!(
        site.problem(&server, "history_file_salvaged")
            .contains("; 1 message was")
    );
}

fn without_room_for_a_copy_the_file_stays_in_use(binary: &Binary) {
    let Some(disk) = SmallDisk::new("2m") else {
        SmallDisk::report_skip();
        return;
    };
    let mut site = Site::new(binary);
    site.file = disk.0.path().join("history.db");
    store_three(&site);
    alter_second(&site);
    let grow = "CREATE TABLE large AS SELECT zeroblob(600000) AS bytes";
    rusqlite::Connection::open(&site.file)
        .unwrap()
        .execute_batch(grow)
        .unwrap();
    // A process that another test is starting can keep the deleted log open for a moment.
    let ballast = disk.0.path().join("ballast");
    until("room for the ballast", || {
        fs::write(&ballast, "x".repeat(900_000)).is_ok()
    });
    let server = site.start("--keep 1y");
    server.wait_for_warning(&["is damaged", "keeps trying"]);
    assert!(
        site.problem(&server, "history_file_damaged")
            .contains("free disk space")
    );
    site.problem(&server, "archive_disk_low");
    post_with(&server, ALICE, "orders", b"still stored", 200);
    assert_eq!(pages(&server, ALICE, "orders", "").len(), 1);
    fs::remove_file(ballast).unwrap();
    server.log().wait_for("it is complete again");
    assert_eq!(
        column(&pages(&server, ALICE, "family", ""), "payload"),
        ["first", "third"]
    );
}

fn one_salvage_ends_each_kind_of_damage(binary: &Binary) {
    for (damage, expected) in [
        (
            "UPDATE archived SET has_file = 0 WHERE seq = 2",
            "first third",
        ),
        (
            "UPDATE archived SET server = 1 << 50, checksum = NULL WHERE seq = 2",
            "first third",
        ),
        (
            "INSERT INTO tombstone SELECT 'family', server, 3, 1, 1, 0 FROM origin",
            "first pay 100 third",
        ),
    ] {
        let site = Site::new(binary);
        store_three(&site);
        rusqlite::Connection::open(&site.file)
            .unwrap()
            .execute_batch(damage)
            .unwrap();
        let server = site.start(OPTIONS);
        server.log().wait_for("found no damage");
        assert_eq!(server.log().count("renamed it to"), 1, "{damage}");
        assert_eq!(
            column(&pages(&server, ALICE, "family", ""), "payload").join(" "),
            expected
        );
    }
}

fn an_interrupted_replacement_is_finished(binary: &Binary) {
    let site = Site::new(binary);
    store_three(&site);
    fs::rename(&site.file, site.folder.path().join("history.db-salvaged")).unwrap();
    fs::hard_link(
        site.folder.file("history.db.damaged", "unreadable"),
        &site.file,
    )
    .unwrap();
    assert_eq!(pages(&site.start(OPTIONS), ALICE, "family", "").len(), 3);
}
