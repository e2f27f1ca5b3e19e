//! Version 0.2.0.
//!
//! Anna has sent `Grüße`, a message that she has deleted, a long text, `later` and `last`. The state
//! file was saved after the first message, and the guest was invited after the long text.

use std::fs;
use std::time::UNIX_EPOCH;

use black_box::{Binary, Server};
use serde_json::Value;

use crate::http::{status, texts};
use crate::machine::{Machine, read_sample};
use crate::push_service::PushService;

black_box::suite! {
    the_archive_opens_with_its_payload_file_and_its_deletion,
    the_newer_fields_of_keys_apply,
    a_state_file_and_a_cursor_continue_after_their_messages,
    a_subscription_is_notified_and_keeps_its_newer_fields,
}

const FILES: &str = "66c5ef0b/files";

const ANNA: &str = "3bbguiqxo4skwirveblck6la4g";
const SENSOR: &str = "o5k4ni6exqclbkxt3c6myzu2rb";
const GUEST: &str = "tkzlktkzp4go6grgt6nytei4fy";

const CURSOR_AFTER_LAST: &str = "8Ehz5paAlIaH";
const FAMILY: &str = "/mles/family/messages?before=now";

fn serve(binary: &Binary) -> (Machine, Server) {
    let names = ["history.db", "history.db-files", "keys", "state"];
    let machine = Machine::with_only(binary, FILES, &names);
    let server =
        machine.start("--keys $DATA/keys --keep forever --limit 2 --history-file $DATA/history.db");
    (machine, server)
}

fn the_archive_opens_with_its_payload_file_and_its_deletion(binary: &Binary) {
    let (_machine, server) = serve(binary);
    let expected = ["Grüße", &"long ".repeat(4000), "later", "last"];
    assert_eq!(texts(&server, FAMILY, ANNA, "payload"), expected);

    let deleted = "GET /mles/family/messages/21ecae4a08e4.3";
    assert_eq!(status(&server, deleted, ANNA, ""), 410);
}

fn the_newer_fields_of_keys_apply(binary: &Binary) {
    let (_machine, server) = serve(binary);
    let visible = texts(&server, FAMILY, GUEST, "payload");
    assert_eq!(visible, ["later", "last"], "from=");

    let reading = || status(&server, "POST /mles/house.hall", SENSOR, "21");
    assert_eq!([reading(), reading()], [200, 429], "rate=");

    let feed = texts(&server, "/mles/house.*/feed?last=1", ANNA, "payload");
    assert_eq!(feed, ["21"], "list");

    let ids = texts(&server, "/mles/house.hall/messages", ANNA, "id");
    let deletion = format!("DELETE /mles/house.hall/messages/{}", ids[0]);
    assert_eq!(status(&server, &deletion, ANNA, ""), 204, "moderate");
}

fn a_state_file_and_a_cursor_continue_after_their_messages(binary: &Binary) {
    let (machine, server) = serve(binary);
    let options = "--insecure --name Anna -c family --history --state-file $DATA/state";
    let lines = machine.output(&format!("MLES_KEY={ANNA} sub {} {options}", server.url()));
    assert_eq!(lines, [&"long ".repeat(4000), "later", "last"]);

    assert_eq!(status(&server, "POST /mles/family", ANNA, "new"), 200);
    let feed = format!("/mles/family/feed?cursor={CURSOR_AFTER_LAST}");
    assert_eq!(texts(&server, &feed, ANNA, "payload"), ["new"]);
}

fn a_subscription_is_notified_and_keeps_its_newer_fields(binary: &Binary) {
    let machine = Machine::with_only(binary, FILES, &["push.key"]);
    let service = PushService::start();
    // The date is recent, but old enough to be renewed in the file.
    let date = UNIX_EPOCH.elapsed().unwrap().as_secs() - 2 * 24 * 3600;
    let stored = read_sample("66c5ef0b/files/push.json").replace("1798521829", &date.to_string());
    machine.write("push.json", service.adopt(&stored));

    let server = machine.start(&service.options());
    assert_eq!(status(&server, "POST /mles/news", "", "hello @erin"), 200);
    assert!(service.accept().starts_with("POST /phone "));
    server.stop().assert_code(0);

    let rewritten = fs::read_to_string(machine.path("push.json")).unwrap();
    let [before, after] = [stored, rewritten].map(|text| text.parse::<Value>().unwrap());
    assert_eq!(after["server_id"], before["server_id"]);
    for field in ["only", "person_hash", "joined_micros"] {
        let [before, after] = [&before, &after].map(|file| &file["subscriptions"][0][field]);
        assert_eq!(after, before, "{field}");
    }
}
