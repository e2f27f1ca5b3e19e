//! Damage to the write-ahead log of a server that was killed.

use super::backups::history;
use super::*;

black_box::shared!(messages_after_a_bad_sector_are_salvaged);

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
}
