//! A damaged or deleted write-ahead log.

use super::backups::history;
use super::*;

black_box::shared!(
    messages_after_a_bad_sector_are_salvaged,
    a_deleted_log_that_cannot_be_copied_causes_a_gap_notice,
);

/// The sample's log is synced, and contains "order 0" to "order 5".
fn messages_after_a_bad_sector_are_salvaged(binary: &Binary) {
    let site = Site::from_sample(binary, "version-2-log");
    history(&site, &["--check"]).assert_code(0);
    let path = site.folder.path().join("history.db-wal");
    let mut log = fs::read(&path).unwrap();

    // Only the record in the lock file shows that this is no power cut.
    fs::write(&path, &log[..log.len() - 1]).unwrap();
    history(&site, &["--check"]).assert_code(1);

    let offset = log.windows(7).position(|text| text == b"order 2").unwrap();
    log[offset / 512 * 512..][..512].fill(0);
    fs::write(&path, log).unwrap();
    // No command takes the rest for the whole, or hides the damage from the server.
    for options in [
        &[][..],
        &["--check"],
        &["--export", "orders"],
        &["--forget", "orders"],
    ] {
        let ended = history(&site, options);
        ended.assert_code(1);
        assert!(mentions(&ended, "write-ahead log"), "{ended:?}");
    }
    let server = site.start("--keep forever --limit 1");
    server.log().wait_for("it is complete again");
    site.problem(&server, "history_file_salvaged");
    post(&server, ALICE, "orders", "order 6");
    let served = pages(&server, ALICE, "orders", "");
    let orders = Vec::from_iter((0..7).map(|number| format!("order {number}")));
    assert_eq!(column(&served, "payload"), orders);
    assert!(served.iter().any(|line| line["gap"] == true));

    // The sample has no table for wrong clocks, so the salvage has not lost one.
    let file = rusqlite::Connection::open(&site.file).unwrap();
    let mut doubted = file.prepare("SELECT * FROM doubted").unwrap();
    assert!(!doubted.exists([]).unwrap());
}

fn a_deleted_log_that_cannot_be_copied_causes_a_gap_notice(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--keep forever");
    post(&server, ALICE, "orders", "order 0");
    // The file can't get later pages while a program reads its earlier state.
    let reader = rusqlite::Connection::open(&site.file).unwrap();
    reader
        .execute_batch("BEGIN; CREATE TEMP TABLE seen AS SELECT id FROM archived")
        .unwrap();
    post(&server, ALICE, "orders", "order 1");

    fs::remove_file(site.folder.path().join("history.db-wal")).unwrap();
    upload(&server, "orders", b"order 2");
    until("the server has closed the file", || {
        ask(&server, ALICE, "GET orders/messages?before=now").status == 503
    });
    drop(reader);
    server.wait_for_warning(&["the archive lacks some messages", "gap notice"]);
}
