//! Version 0.4.0.
//!
//! `files/main` is a server from `mles setup`, on which Bob's key is revoked. `files/spare` is its
//! invited replica. The server ran twice, and stopped cleanly each time:
//!
//! 1. `family` got `one`, a long text and `two`. On `alerts`, the alert `disk` was raised from
//!    `high` to `urgent`, and the alert `door` was cleared.
//! 2. It made the daily backup in `files/backups`.

use black_box::{Binary, Pair, Server};
use serde_json::json;

use crate::http::{column, request, status, texts};
use crate::machine::{Machine, sample};

black_box::suite! {
    a_daily_backup_is_restored,
    the_stamps_let_readers_resume_without_a_gap,
    a_checksum_reveals_a_changed_payload,
    updates_of_alerts_keep_their_meaning,
}

black_box::pairs! {
    a_replica_brings_its_main_server_back,
    the_invitation_and_the_receipts_let_the_replica_continue,
}

const MAIN: &str = "2a241f2c/files/main";
const SPARE: &str = "2a241f2c/files/spare";

const ANNA: &str = "ty4s4n354nh23u4dbvyjs2ttf5";
const BOB: &str = "wxddo7mk5tmtgeaabl563afx5h";
const FIRST_RUN: &str = "2ff39913c4d0";
const CURSOR_AFTER_ONE: &str = "8EpfNwBUpFIv";

fn assert_whole(server: &Server) {
    let payloads = column(server, "/mles/family/messages?before=now", ANNA, "payload");
    assert_eq!(payloads[..3], ["one", &"long ".repeat(4000), "two"]);
    assert_eq!(status(server, "GET /mles/family/messages", BOB, ""), 401);
}

fn a_daily_backup_is_restored(binary: &Binary) {
    let machine = Machine::restored(binary, &sample("2a241f2c/files/backups"));
    assert_whole(&machine.start_configured(""));
}

fn a_replica_brings_its_main_server_back(pair: &Pair) {
    let spare = Machine::with(&pair.0, SPARE);
    spare.output("MLES_CONFIG=$DATA/mles.toml backup $DATA/rescue");

    let main = Machine::restored(&pair.1, &spare.path("rescue"));
    assert_whole(&main.start_configured(""));
}

fn the_invitation_and_the_receipts_let_the_replica_continue(pair: &Pair) {
    let main = Machine::with(&pair.0, MAIN);
    let server = main.start_configured("");
    let spare = Machine::with(&pair.1, SPARE);
    let replica = spare.start_configured(&format!("--peer {}", server.url()));
    replica.log().wait_for("settings and keys is current");
}

fn the_stamps_let_readers_resume_without_a_gap(binary: &Binary) {
    let machine = Machine::with(binary, MAIN);
    machine.write("mles.toml", "keep = 'family=forever'\nkeys = 'keys'");
    let keys = format!("anna {ANNA} read+write *\npublic - read+write *\n");
    machine.write("keys", keys);
    let server = machine.start_configured("");
    let feed = format!("/mles/family/feed?cursor={CURSOR_AFTER_ONE}");
    let payloads = column(&server, &feed, ANNA, "payload");
    assert_eq!(payloads, [&"long ".repeat(4000), "two"]);

    // Only the record `intact` shows that the first run has lost nothing on this channel.
    let has_gap = |run: &str| {
        request(&server, &format!("POST /mles/{run}"), ANNA, "known");
        let known = &texts(&server, &format!("/mles/{run}/messages"), ANNA, "id")[0];
        let header = json!({
            "uid": run,
            "channel": run,
            "entries": "k3v9Qm2xTz8LwPa7",
            "sent": 0,
            "since": format!("{run}.1 {known}"),
        });

        let mut client = server.join_with(header.to_string());
        let mut frames = std::iter::repeat_with(|| client.recv().to_string());
        let receipt = frames.find(|frame| frame.contains("accepted"));
        receipt.unwrap().contains("gap")
    };
    assert_eq!([FIRST_RUN, "0123456789ab"].map(has_gap), [false, true]);
}

fn a_checksum_reveals_a_changed_payload(binary: &Binary) {
    let machine = Machine::with(binary, MAIN);
    let check = || machine.run("history $DATA/history.db --check");
    check().assert_code(0);

    let payload = format!("history.db-files/1-{FIRST_RUN}.2");
    machine.write(&payload, "LONG ".repeat(4000));
    check().assert_code(1);
}

fn updates_of_alerts_keep_their_meaning(binary: &Binary) {
    let machine = Machine::with(binary, MAIN);
    let server = machine.start_configured("");
    let events = |field| column(&server, "/alerts/json?poll=1&since=all", ANNA, field);
    assert_eq!(events("priority")[..2], [4, 5]);
    assert_eq!(events("message")[..3], ["90 %", "99 %", "open"]);
    assert_eq!(events("event")[3], "message_clear");

    assert_eq!(status(&server, "POST /alerts/disk", ANNA, "50 %"), 200);
    let payloads = texts(&server, "/mles/alerts/messages?before=now", ANNA, "payload");
    let edit = format!("(corrects {FIRST_RUN}.1)");
    assert!(payloads[4].ends_with(&edit), "{payloads:?}");
}
