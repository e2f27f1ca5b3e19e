//! Opens the files in `files/`, which the programs of commit 66c5ef0b (version 0.2.0) have written.
//!
//! The keys in these files protect nothing else. Anna has sent `Grüße`, a message that she has deleted, a long text,
//! `later` and `last`. The state file was saved after the first message, and the guest was invited after the long text.

#![expect(
    clippy::unwrap_used,
    reason = "these are tests: what is not expected is a panic"
)]

use std::time::UNIX_EPOCH;

use released::{Folder, PROGRAMS, Program, PushService, Server};
use serde_json::Value;

const ANNA: &str = "3bbguiqxo4skwirveblck6la4g";
const SENSOR: &str = "o5k4ni6exqclbkxt3c6myzu2rb";
const GUEST: &str = "tkzlktkzp4go6grgt6nytei4fy";

/// A feed's cursor for the message `last`.
const CURSOR: &str = "8Ehz5paAlIaH";

fn serve(program: Program, folder: &Folder) -> Server {
    let history = folder.path().join("history.db");
    std::fs::write(&history, include_bytes!("files/history.db")).unwrap();
    let payload = include_str!("files/history.db-files/1-21ecae4a08e4.4");
    folder.private_file("history.db-files/1-21ecae4a08e4.4", payload);
    let (history, keys) = (
        history.display(),
        folder.private_file("keys", include_str!("files/keys")),
    );
    program.serve(&format!(
        "--keys {keys} --keep forever --limit 2 --history-file {history}"
    ))
}

/// Sends a request such as `POST /mles/news`, and returns the status.
fn send(server: &Server, request: &str, body: &str) -> u16 {
    let length = body.len();
    let head = format!(
        "{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}"
    );
    let response = server.exchange(format!("{head}\r\n\r\n{body}").as_bytes());
    str::from_utf8(&response[9..12]).unwrap().parse().unwrap()
}

/// The response to HTTP/1.0 has no chunks, which could split a line.
fn payloads(server: &Server, path: &str) -> Vec<String> {
    let response =
        server.exchange(format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes());
    let lines = str::from_utf8(&response)
        .unwrap()
        .lines()
        .filter(|line| line.starts_with('{'));
    let objects = lines.map(|line| serde_json::from_str::<Value>(line).unwrap());
    objects
        .filter_map(|object| Some(object["payload"].as_str()?.to_owned()))
        .collect()
}

#[test]
fn the_archive_opens_with_its_payload_file_and_its_deletion() {
    for program in PROGRAMS {
        let folder = Folder::new();
        let server = serve(program, &folder);
        let page = payloads(
            &server,
            &format!("/mles/family/messages?before=now&key={ANNA}"),
        );
        assert_eq!(page, ["Grüße", &"long ".repeat(4000), "later", "last"]);
        assert_eq!(
            send(
                &server,
                &format!("GET /mles/family/messages/21ecae4a08e4.3?key={ANNA}"),
                ""
            ),
            410
        );
    }
}

#[test]
fn the_newer_fields_of_keys_apply() {
    for program in PROGRAMS {
        let folder = Folder::new();
        let server = serve(program, &folder);
        let page = payloads(
            &server,
            &format!("/mles/family/messages?before=now&key={GUEST}"),
        );
        assert_eq!(page, ["later", "last"], "from=");
        let reading = || {
            send(
                &server,
                &format!("POST /mles/house.hall?key={SENSOR}"),
                "21",
            )
        };
        assert_eq!([reading(), reading()], [200, 429], "rate=");
        assert_eq!(
            payloads(&server, &format!("/mles/house.*/feed?last=1&key={ANNA}")),
            ["21"],
            "list"
        );
        let (_, lines) = server.get(&format!("/mles/house.hall/messages?key={ANNA}"));
        let line: Value = lines
            .lines()
            .find_map(|line| serde_json::from_str(line).ok().filter(Value::is_object))
            .unwrap();
        let request = format!(
            "DELETE /mles/house.hall/messages/{}?key={ANNA}",
            line["id"].as_str().unwrap()
        );
        assert_eq!(send(&server, &request, ""), 204, "moderate");
    }
}

#[test]
fn a_state_file_and_a_cursor_continue_after_their_messages() {
    for program in PROGRAMS {
        let folder = Folder::new();
        let server = serve(program, &folder);
        let (url, state) = (
            &server.url,
            folder.file("state", include_str!("files/state")),
        );
        let line = format!(
            "MLES_KEY={ANNA} sub {url} --insecure --name Anna -c family --history --state-file {state}"
        );
        assert_eq!(
            program.run(&line, "").stdout,
            "long ".repeat(4000) + "\nlater\nlast"
        );
        assert_eq!(
            send(&server, &format!("POST /mles/family?key={ANNA}"), "new"),
            200
        );
        assert_eq!(
            payloads(
                &server,
                &format!("/mles/family/feed?cursor={CURSOR}&key={ANNA}")
            ),
            ["new"]
        );
    }
}

#[test]
fn a_subscription_is_notified_and_keeps_its_newer_fields() {
    for program in PROGRAMS {
        let (folder, service) = (Folder::new(), PushService::start());
        // The service has another port in each run. The date is recent, but old enough to be renewed in the file.
        let date = UNIX_EPOCH.elapsed().unwrap().as_secs() - 2 * 24 * 3600;
        let stored = include_str!("files/push.json")
            .replace("localhost:1/", &format!("{}/", service.host()))
            .replace("1798521829", &date.to_string());
        let file = folder.private_file("mles/push.json", &stored);
        folder.private_file("mles/push.key", include_str!("files/push.key"));
        let server = program.serve(&format!(
            "XDG_DATA_HOME={} {}",
            folder.path().display(),
            service.options()
        ));
        assert_eq!(send(&server, "POST /mles/news", "hello @erin"), 200);
        assert!(service.accept().starts_with("POST /phone "));
        assert_eq!(server.stop(), Some(0));
        let rewritten = std::fs::read_to_string(file).unwrap();
        let [before, after] =
            [stored, rewritten].map(|text| serde_json::from_str::<Value>(&text).unwrap());
        assert_eq!(after["server_id"], before["server_id"]);
        for field in ["only", "person_hash", "joined_micros"] {
            assert_eq!(
                after["subscriptions"][0][field], before["subscriptions"][0][field],
                "{field}"
            );
        }
    }
}
