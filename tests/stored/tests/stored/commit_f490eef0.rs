//! Version 0.5.0.
//!
//! The folders `backups`, `main`, `spare` and `rescue` come from these steps:
//!
//! 1. The first server, from `mles setup`, got `one` on `family`, and made a daily backup.
//! 2. The server `main` was restored from that backup, and made a daily backup.
//! 3. `main` got `two`, and made a manual backup while its clock was a week behind. So the newest
//!    backup in `backups` has the oldest date.
//! 4. The invited replica `spare` copied `main`, and made the backup in `rescue`.
//!
//! `problems` contains the history of another server, whose daily backup failed, succeeded, and
//! failed again after a restart. `endpoint-history` comes from `Endpoint::save`.

use std::fs;
use std::time::Duration;

use black_box::{Binary, Pair, Server};
use mles_endpoint::{Endpoint, Limits};
use mles_sansio::{Config, Frame};
use serde_json::Value;

use crate::http::{column, status, texts};
use crate::machine::{Machine, sample};

black_box::suite! {
    a_restore_chooses_the_newest_backup_by_its_lineage,
    the_backup_of_a_replica_is_restored,
    a_server_continues_to_count_its_backups,
    a_replica_remembers_the_lineage_of_its_main_server,
    an_open_problem_alert_is_repeated_instead_of_raised_again,
}

black_box::pairs!(a_replica_continues_to_copy_its_main_server);

const MAIN: &str = "f490eef0/files/main";
const SPARE: &str = "f490eef0/files/spare";

const ANNA: &str = "u2mbru2mnyc74vxo5kj6py3weg";

/// The ids of the servers in the lineage.
const FIRST_ID: &str = "b0cf7e67b3dd302f1e4be0bb1cf3a692";
const MAIN_ID: &str = "fa41c5fe43845367fd75eb5ef969908c";
const SPARE_ID: &str = "ef1171b67c8c8f36b593694a83614032";

/// The first message of the problem alert that is still open.
const OPEN_ALERT: &str = "af25a7342153.1";

fn assert_whole(server: &Server) {
    let path = "/mles/family/messages?before=now";
    assert_eq!(texts(server, path, ANNA, "payload"), ["one", "two"]);
    assert_eq!(status(server, &format!("GET {path}"), "", ""), 401);
}

/// Makes a backup. Returns its counts for the first server, `main` and `spare`.
fn counts_of_next_backup(machine: &Machine) -> [Option<u64>; 3] {
    let folder = &machine.output("MLES_CONFIG=$DATA/mles.toml backup $DATA/next")[0];
    let manifest = fs::read_to_string(format!("{folder}/backup.json")).unwrap();
    let manifest: Value = manifest.parse().unwrap();
    [FIRST_ID, MAIN_ID, SPARE_ID].map(|id| manifest["lineage"][id].as_u64())
}

fn a_restore_chooses_the_newest_backup_by_its_lineage(binary: &Binary) {
    let machine = Machine::restored(binary, &sample("f490eef0/files/backups"));
    assert_whole(&machine.start_configured(""));
}

fn the_backup_of_a_replica_is_restored(binary: &Binary) {
    let machine = Machine::restored(binary, &sample("f490eef0/files/rescue"));
    assert_whole(&machine.start_configured(""));
}

fn a_server_continues_to_count_its_backups(binary: &Binary) {
    let main = Machine::with(binary, MAIN);
    assert_eq!(counts_of_next_backup(&main), [Some(1), Some(3), None]);
}

fn a_replica_remembers_the_lineage_of_its_main_server(binary: &Binary) {
    let spare = Machine::with(binary, SPARE);
    assert_eq!(counts_of_next_backup(&spare), [Some(1), Some(2), Some(2)]);
}

fn a_replica_continues_to_copy_its_main_server(pair: &Pair) {
    let main = Machine::with(&pair.0, MAIN);
    let server = main.start_configured("");
    assert_whole(&server);

    let spare = Machine::with(&pair.1, SPARE);
    let replica = spare.start_configured(&format!("--peer {}", server.url()));
    replica.log().wait_for("settings and keys is current");
}

/// The server repeats an alert after a week, and the stored alert is older than that.
fn an_open_problem_alert_is_repeated_instead_of_raised_again(binary: &Binary) {
    let machine = Machine::with(binary, "f490eef0/files/problems");
    machine.write("disk", "This is no directory.");
    let server = machine.start(
        "--keep forever --history-file $DATA/history.db --ntfy \
         --problem-channel server --backup $DATA/disk/backups",
    );
    let events = |field| column(&server, "/server/json?poll=1&since=all", "", field);
    assert_eq!(events("priority")[..3], [4, 2, 4]);
    assert_eq!(events("message")[1], "This problem has ended.");

    let options = "--channel server --count 4 --json --insecure";
    let lines = machine.output(&format!("sub {} {options}", server.url()));
    let repeat: Value = lines.last().unwrap().parse().unwrap();
    let text = repeat["payload"].as_str().unwrap();
    let end = format!("(priority high) (corrects {OPEN_ALERT})");
    assert!(text.ends_with(&end), "{text}");
}

/// The ids and times are those that a reader got before the history was saved.
#[test]
fn an_endpoint_restores_its_saved_history() {
    let config = Config {
        history_expiry: Duration::from_secs(1000 * 365 * 86_400),
        ..Config::default()
    };
    let timer = |_| std::future::pending::<()>();
    let mut endpoint = Endpoint::new(config, Limits::default(), timer).unwrap();
    let saved = fs::read(sample("f490eef0/files/endpoint-history")).unwrap();
    endpoint.restore(&saved).unwrap();

    let records = Vec::from_iter(endpoint.node().records_after(None));
    let bytes = Frame::binary(vec![0, 1, 254, 255]);
    for (channel, uid, number, frame, time, sent) in [
        (
            "garden",
            "bob",
            2,
            Frame::text("Grüße"),
            1_799_144_415_846_003,
            Some("2382f52bdb718d10.1"),
        ),
        (
            "garden",
            "bob",
            3,
            bytes,
            1_799_144_415_846_004,
            Some("2382f52bdb718d10.2"),
        ),
        (
            "book club",
            "carol",
            2,
            Frame::text("chapter 2"),
            1_799_144_415_891_410,
            None,
        ),
    ] {
        let found = records.iter().find(|(_, _, record)| record.frame == frame);
        let (_, name, record) = found.unwrap();
        assert_eq!((&***name, &*record.uid, record.ts), (channel, uid, time));
        assert_eq!(record.id().to_string(), format!("f3535b01b773.{number}"));
        assert_eq!(record.sent.map(|sent| sent.to_string()).as_deref(), sent);
    }
}
