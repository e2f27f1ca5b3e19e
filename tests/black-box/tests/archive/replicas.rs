//! Archives that repair each other (`spec/repair.md`).

use black_box::Pair;

use super::*;

black_box::pairs!(either_server_recovers_from_an_empty_disk);

black_box::shared!(
    a_replica_needs_its_settings,
    a_stored_tombstone_outlives_the_log_of_deletions,
    a_stored_skipped_number_refutes_a_hole_after_a_deletion,
    a_replica_of_a_server_without_an_archive_warns,
    a_peer_supplies_missing_payload_files,
    a_raised_size_limit_brings_evicted_photos_back
);

const OPTIONS: &str = "--keep 1y --keep meter=latest --limit 3";
const CHANNELS: [&str; 3] = ["family", "meter", "_0pppppppppppppppppppp"];

fn start_replica(site: &Site, root: &Server, options: &str) -> Server {
    site.launch(OPTIONS)
        .line("--replica")
        .line(options)
        .below(&[root])
        .start()
}

/// Waits until a server has compared all channels with its peer. Returns the number of copied messages.
pub(super) fn wait_for_comparison(site: &Site, server: &Server) -> Value {
    let read = || site.status(server)["archive"]["peers"][0].clone();
    black_box::wait_until("a comparison", read, |peer| peer["compared"].is_string());
    read()["copied"].take()
}

fn contents(server: &Server) -> [Vec<Value>; 3] {
    CHANNELS.map(|channel| pages(server, ADMIN, channel, "last=50"))
}

fn either_server_recovers_from_an_empty_disk(pair: &Pair) {
    let sites = [&pair.0, &pair.1, &pair.0].map(Site::new);
    let root = sites[0].launch(OPTIONS).below(&[]).start();
    post(&root, ALICE, "family", photo("cat", 100_000));
    let secret = post(&root, ALICE, "family", "my PIN is 1234");
    for number in 0..30 {
        post(&root, ALICE, CHANNELS[number % 3], format!("text {number}"));
    }
    assert_eq!(
        ask(&root, ADMIN, &format!("DELETE family/messages/{secret}")).status,
        204
    );
    let expected = contents(&root);
    assert_eq!(expected.each_ref().map(Vec::len), [11, 3, 10]);

    let replica = start_replica(&sites[1], &root, "");
    wait_for_comparison(&sites[1], &replica);
    let _ = (root.stop(), replica.stop());

    let root = sites[2].launch(OPTIONS).below(&[]).start();
    let replica = start_replica(&sites[1], &root, "");
    wait_for_comparison(&sites[2], &root);
    let _ = replica.stop();
    assert_eq!(contents(&root), expected);
    // The first disk may have the deleted bytes in its free pages, but they were never copied.
    assert!(
        !sites[1..]
            .iter()
            .any(|site| is_on_disk(site.folder.path(), "my PIN"))
    );
}

fn a_raised_size_limit_brings_evicted_photos_back(binary: &Binary) {
    let sites = [binary; 2].map(Site::new);
    let root = sites[0].launch(OPTIONS).below(&[]).start();
    (0..4).for_each(|_| drop(post(&root, ALICE, "family", photo("dog", 400_000))));
    (0..3).for_each(|_| drop(post(&root, ALICE, "family", "text")));
    // Each start compares again.
    for (limit, copies, expired) in [("1MiB", 4, 2), ("1MiB", 0, 2), ("2MiB", 2, 0)] {
        let replica = start_replica(&sites[1], &root, &format!("--keep-bytes {limit}"));
        assert_eq!(wait_for_comparison(&sites[1], &replica), copies);
        let lines = pages(&replica, ADMIN, "family", "last=50&stubs=100");
        assert_eq!(
            lines.iter().filter(|line| line["expired"] == true).count(),
            expired
        );
        let _ = replica.stop();
    }
}

fn a_replica_needs_its_settings(binary: &Binary) {
    for (options, advice) in [
        ("--peer wss://a", "--keep"),
        ("--keep 1y", "--peer"),
        ("--keep 1y --peer wss://a --open-peering", "MLES_PEER_KEY"),
    ] {
        let ended = Launch::new(binary).line("--replica").line(options).run();
        ended.assert_code(2);
        assert!(mentions(&ended, advice), "{ended:?}");
    }
}

fn a_replica_of_a_server_without_an_archive_warns(binary: &Binary) {
    let sites = [binary; 2].map(Site::new);
    let root = sites[0].launch("--limit 3").below(&[]).start();
    let replica = start_replica(&sites[1], &root, "");
    assert!(
        sites[1]
            .problem(&replica, "replica_unsupported")
            .contains("--keep")
    );
}

fn a_peer_supplies_missing_payload_files(binary: &Binary) {
    let sites = [binary; 2].map(Site::new);
    let root = sites[0].launch(OPTIONS).below(&[]).start();
    let id = post(&root, ALICE, "family", photo("cat", 100_000));
    (0..3).for_each(|_| drop(post(&root, ALICE, "family", "text")));
    let replica = start_replica(&sites[1], &root, "");
    wait_for_comparison(&sites[1], &replica);
    wait_for_comparison(&sites[0], &root);
    fs::remove_dir_all(sites[0].folder.path().join("history.db-files")).unwrap();
    until("the photo is back", || {
        ask(&root, BOB, &format!("GET family/messages/{id}")).body == photo("cat", 100_000)
    });
    sites[0].wait_for_end_of(&root, "archive_payloads_missing");
}

/// Both samples are of one archive with three orders. In the later one, order 2 is deleted, and the log is empty.
fn a_stored_tombstone_outlives_the_log_of_deletions(binary: &Binary) {
    let sites = [binary; 2].map(Site::new);
    fs::write(&sites[0].file, include_bytes!("version-2-tombstones.db")).unwrap();
    fs::write(&sites[1].file, include_bytes!("version-2-checksums.db")).unwrap();
    let root = sites[0].launch("--keep forever").below(&[]).start();
    let replica = sites[1]
        .launch("--keep forever --replica")
        .below(&[&root])
        .start();
    for (site, server) in sites.iter().zip([&root, &replica]) {
        wait_for_comparison(site, server);
        assert_eq!(
            column(&pages(server, ADMIN, "orders", ""), "payload"),
            ["order 1", "order 3"]
        );
    }
}

/// In the sample, number 1 is a message, 2 was a join, and 3 is deleted. The replica believes that it lacks number 2.
fn a_stored_skipped_number_refutes_a_hole_after_a_deletion(binary: &Binary) {
    for (change, expected_holes) in [("", 0), ("DROP TABLE skipped", 1)] {
        let sites = [binary; 2].map(|binary| Site::from_sample(binary, "version-2-skipped"));
        let open = |site: &Site| rusqlite::Connection::open(&site.file).unwrap();
        open(&sites[0]).execute_batch(change).unwrap();
        let add_hole = "DROP TABLE skipped; \
            INSERT INTO hole SELECT channel, 0, server, 2, ts, ts FROM archived";
        open(&sites[1]).execute_batch(add_hole).unwrap();
        let root = sites[0].launch("--keep forever").below(&[]).start();
        let replica = sites[1]
            .launch("--keep forever --replica")
            .below(&[&root])
            .start();
        for (site, server) in sites.iter().zip([&root, &replica]) {
            wait_for_comparison(site, server);
            let count = "SELECT count(*) FROM hole";
            let holes = open(site).query_row(count, [], |row| row.get::<_, i64>(0));
            assert_eq!(holes, Ok(expected_holes), "{change}");
        }
    }
}
