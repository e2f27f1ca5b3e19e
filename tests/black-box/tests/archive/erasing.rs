//! `mles erase` and `mles history --forget` on an archive.

use black_box::Tool;

use super::backups::history;
use super::*;
use crate::history::SmallDisk;

black_box::suite!(
    a_channel_larger_than_the_free_space_is_erased,
    an_archive_that_has_filled_its_disk_is_erased,
);

black_box::shared!(
    a_channel_larger_than_the_free_space_is_forgotten,
    an_archive_that_has_filled_its_disk_is_erased_after_a_start,
    an_archive_that_has_filled_its_disk_is_forgotten,
    the_check_removes_payload_files_without_a_row,
    before_deletes_only_older_messages,
    forget_fails_while_a_reader_keeps_the_text_and_can_be_repeated,
    forget_waits_for_a_busy_server,
);

pub(super) fn erase(site: &Site, server: &Server, options: &str) -> Ended {
    let line = format!("erase --yes --port {} {options}", server.address().port());
    let home = server.home().path().to_str().unwrap();
    Tool::start(
        &site.binary,
        &Vec::from_iter(line.split(' ')),
        &[("XDG_DATA_HOME", home)],
    )
    .wait()
}

fn texts(server: &Server, channel: &str) -> Vec<String> {
    column(&pages(server, ALICE, channel, "last=100"), "payload")
}

fn free_bytes(disk: &SmallDisk) -> u64 {
    let space = rustix::fs::statvfs(disk.0.path()).unwrap();
    space.f_bavail * space.f_frsize
}

/// A stopped server has stored 2 MB on `open.sensor`, and 1 MB is free.
fn tight(binary: &Binary) -> Option<(Site, SmallDisk)> {
    let Some(disk) = SmallDisk::new("16m") else {
        SmallDisk::report_skip();
        return None;
    };
    let site = Site {
        file: disk.0.path().join("history.db"),
        ..Site::new(binary)
    };
    let server = site.start("--keep 1y");
    let mut sensor = server.join("sensor", "open.sensor");
    sensor.send_all((0..200).map(|_| "humidity. ".repeat(1000)));
    sensor.leave();
    post(&server, ALICE, "family", "before");
    post(&server, ALICE, "family", "mistake");
    server.stop().assert_code(0);
    disk.0
        .file("ballast", vec![1; free_bytes(&disk) as usize - 1_000_000]);
    Some((site, disk))
}

fn a_channel_larger_than_the_free_space_is_erased(binary: &Binary) {
    let Some((site, disk)) = tight(binary) else {
        return;
    };
    let server = site.start("--keep 1y");
    // The other messages leave no room for a rewrite.
    let id = column(&pages(&server, ALICE, "family", ""), "id").remove(1);
    let one = format!("--channel family --id {id}");
    erase(&site, &server, &format!("{one} --no-rewrite")).assert_code(0);
    let refused = erase(&site, &server, &one);
    refused.assert_code(1);
    assert!(mentions(&refused, "of free disk space"), "{refused:?}");

    erase(&site, &server, "--channel open.sensor").assert_code(0);
    assert!(free_bytes(&disk) > 3_000_000);
    post(&server, ALICE, "family", "after");
    assert_eq!(server.log().count("can't write"), 0);
    server.stop().assert_code(0);
    assert!(!is_on_disk(&site.file, "humidity"));
    assert_eq!(
        texts(&site.start("--keep 1y"), "family"),
        ["before", "after"]
    );
}

fn a_channel_larger_than_the_free_space_is_forgotten(binary: &Binary) {
    let Some((site, disk)) = tight(binary) else {
        return;
    };
    history(&site, &["--forget", "open.sensor"]).assert_code(0);
    assert!(free_bytes(&disk) > 3_000_000 && !is_on_disk(&site.file, "humidity"));
    assert_eq!(
        texts(&site.start("--keep 1y"), "family"),
        ["before", "mistake"]
    );
}

/// A logger has sent more than the disk can take, so that messages wait in memory.
fn filled(binary: &Binary) -> Option<(Site, SmallDisk, Server)> {
    let Some(disk) = SmallDisk::new("8m") else {
        SmallDisk::report_skip();
        return None;
    };
    let site = Site {
        file: disk.0.path().join("history.db"),
        ..Site::new(binary)
    };
    let server = site.start("--keep 1y --limit 20");
    post(&server, ALICE, "family", "before");

    let text = "humidity. ".repeat(1500);
    let store = || server.request(request(ALICE, "POST open.sensor", text.as_bytes()));
    until("the server stops storing", || store().status == 202);
    (0..100).for_each(|_| assert_eq!(store().status, 202));
    assert!(free_bytes(&disk) > 2_000_000);
    Some((site, disk, server))
}

fn assert_is_freed(site: &Site, server: Server) {
    until("the server stores again", || {
        server
            .request(request(ALICE, "POST other", b"after"))
            .status
            == 200
    });
    server.stop().assert_code(0);
    assert!(!is_on_disk(site.file.parent().unwrap(), "humidity"));

    let server = site.start("--keep 1y");
    assert_eq!(texts(&server, "family")[0], "before");
}

fn an_archive_that_has_filled_its_disk_is_erased(binary: &Binary) {
    let Some((site, _disk, server)) = filled(binary) else {
        return;
    };
    // These messages have never reached the disk, and the first one has left the history.
    for number in 0..30 {
        post_with(
            &server,
            ALICE,
            "waiting",
            format!("humidity {number}").as_bytes(),
            202,
        );
    }
    let erased = erase(&site, &server, "--channel waiting --no-rewrite");
    erased.assert_code(0);
    assert!(
        erased.stdout[1].starts_with("Deleted 30 messages"),
        "{erased:?}"
    );

    erase(&site, &server, "--channel open.sensor").assert_code(0);
    assert_is_freed(&site, server);
}

fn an_archive_that_has_filled_its_disk_is_erased_after_a_start(binary: &Binary) {
    let Some((site, _disk, server)) = filled(binary) else {
        return;
    };
    server.stop();
    let server = site.start("--keep 1y --limit 20");
    assert_eq!(texts(&server, "family")[0], "before");

    erase(&site, &server, "--channel open.sensor").assert_code(0);
    assert_is_freed(&site, server);
}

fn an_archive_that_has_filled_its_disk_is_forgotten(binary: &Binary) {
    let Some((site, _disk, server)) = filled(binary) else {
        return;
    };
    server.stop();

    history(&site, &["--forget", "open.sensor"]).assert_code(0);
    assert_is_freed(&site, site.start("--keep 1y"));
}

fn the_check_removes_payload_files_without_a_row(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep 1y");
    let folder = site.file.with_extension("db-files");
    let [deleted, kept] = ["first", "second"].map(|name| {
        let answer = post_with(&server, ALICE, "family", &photo(name, 20_000), 200);
        answer["id"].as_str().unwrap().to_owned()
    });
    let file = |id: &str| folder.join(format!("1-{id}"));
    erase(&site, &server, &format!("--channel family --id {deleted}")).assert_code(0);
    server.stop().assert_code(0);

    // If the database is an older copy, a newer one may need the second file.
    let unknown = file(&format!("{kept}0"));
    for path in [&file(&deleted), &unknown] {
        fs::write(path, photo("first", 20_000)).unwrap();
    }
    let server = site.start("--keep 1y");
    until("the file is removed", || !file(&deleted).exists());
    server.stop().assert_code(0);
    assert!(file(&kept).exists() && unknown.exists());
}

fn before_deletes_only_older_messages(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep 1y --limit 1");
    post(&server, ALICE, "other", "stays");
    for text in ["one", "two", "three", "four"] {
        post(&server, ALICE, "family", text);
    }
    let times = column(&pages(&server, ALICE, "family", "last=9"), "time");
    for (channel, deleted) in [
        ("fam*", "Deleted 0 messages"),
        ("family", "Deleted 2 messages"),
    ] {
        let ended = erase(
            &site,
            &server,
            &format!("--channel {channel} --before {}", times[2]),
        );
        ended.assert_code(0);
        assert!(
            ended.stdout[1].starts_with(deleted) && mentions(&ended, "Before: "),
            "{ended:?}"
        );
    }
    assert_eq!(texts(&server, "family"), ["three", "four"]);
    assert_eq!(texts(&server, "other"), ["stays"]);
}

fn forget_fails_while_a_reader_keeps_the_text_and_can_be_repeated(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep 1y");
    post(&server, ALICE, "family", "door code");
    server.stop().assert_code(0);
    let reader = rusqlite::Connection::open(&site.file).unwrap();
    reader.execute_batch("BEGIN").unwrap();
    reader
        .query_row("SELECT count(*) FROM entry", [], |_| Ok(()))
        .unwrap();
    history(&site, &["--forget", "family"]).assert_error("another program is reading it");
    reader.execute_batch("COMMIT").unwrap();
    history(&site, &["--forget", "family"]).assert_code(0);
    assert!(!is_on_disk(site.folder.path(), "door code"));
}

fn forget_waits_for_a_busy_server(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep 1y");
    let mut posted = Vec::new();
    for round in 0..15 {
        let channel = format!("room{round}");
        post(&server, ALICE, &channel, "door code");
        texts(&server, &channel);
        std::thread::scope(|scope| {
            let command = scope.spawn(|| history(&site, &["--forget", &channel]));
            while !command.is_finished() {
                posted.push(post(&server, ALICE, "busy", "reading"));
            }
            command.join().unwrap().assert_code(0);
        });
    }
    server.stop().assert_code(0);
    assert!(!is_on_disk(site.folder.path(), "door code"));
    assert_eq!(
        history(&site, &["--export", "busy"]).stdout.len(),
        posted.len()
    );
}
