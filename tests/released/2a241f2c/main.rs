//! Opens the files that commit 2a241f2c (version 0.4.0) has stored. Their keys protect nothing else.
//!
//! `files/main` is a server from `mles setup`, on which Bob's key is revoked. `files/spare` is its
//! invited replica. The server ran twice, and stopped cleanly each time:
//!
//! 1. `family` got `one`, a long text and `two`. On `alerts`, the alert `disk` was raised from
//!    `high` to `urgent`, and the alert `door` was cleared.
//! 2. It made the daily backup in `files/backups`.

#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

use std::fs;
use std::process::Command;

use black_box::{Binary, Ended, Launch, SMOL, STD, Server, TempDir, Tool, unused_port};
use serde_json::{Value, json};

const ANNA: &str = "ty4s4n354nh23u4dbvyjs2ttf5";
const BOB: &str = "wxddo7mk5tmtgeaabl563afx5h";
const FIRST_RUN: &str = "2ff39913c4d0";
const CURSOR_AFTER_ONE: &str = "8EpfNwBUpFIv";
const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/2a241f2c/files");

struct Machine {
    binary: Binary,
    home: std::sync::Arc<TempDir>,
}

impl Machine {
    fn empty(binary: Binary) -> Self {
        let home = TempDir::new().into();
        Self { binary, home }
    }

    fn with(binary: Binary, sample: &str) -> Self {
        let machine = Self::empty(binary);
        let copied = Command::new("cp")
            .args(["-R", &format!("{FILES}/{sample}"), &machine.path("")])
            .status();
        assert!(copied.unwrap().success());
        machine
    }

    fn path(&self, name: &str) -> String {
        format!("{}/mles/{name}", self.home.path().display())
    }

    fn run(&self, args: &[&str]) -> Ended {
        let variables = [
            ("XDG_DATA_HOME", self.home.path().to_str().unwrap()),
            ("MLES_CONFIG", &self.path("mles.toml")),
        ];
        Tool::start(&self.binary, args, &variables).wait()
    }

    fn start(&self, options: &str) -> Server {
        let [config, backups] = ["mles.toml", "daily"].map(|name| self.path(name));
        let line = format!("--config {config} --backup {backups} {options}");
        Launch::new(&self.binary)
            .home(&self.home)
            .line(&line)
            .start()
    }
}

fn request(server: &Server, line: &str, key: &str, body: &str) -> black_box::Response {
    let headers = format!("Host: localhost\r\nAuthorization: Bearer {key}");
    let length = body.len();
    server.request(format!(
        "{line} HTTP/1.0\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}"
    ))
}

/// One field of each line. A line without the field, such as a gap notice, appears as null.
fn column(server: &Server, path: &str, field: &str) -> Vec<Value> {
    let response = request(server, &format!("GET {path}"), ANNA, "");
    assert_eq!(response.status, 200);
    let parse = |line| serde_json::from_str::<Value>(line).unwrap()[field].take();
    response.text().lines().map(parse).collect()
}

fn assert_whole(server: &Server) {
    let texts = column(server, "/mles/family/messages?before=now", "payload");
    assert_eq!(texts[..3], ["one", &"long ".repeat(4000), "two"]);
    assert_eq!(
        request(server, "GET /mles/family/messages", BOB, "").status,
        401
    );
}

#[test]
fn a_daily_backup_is_restored() {
    for binary in [SMOL, STD] {
        let machine = Machine::empty(binary);
        let settings = format!(
            "backup = '{}'\nport = {}",
            machine.path("daily"),
            unused_port()
        );
        fs::create_dir(machine.path("")).unwrap();
        fs::write(machine.path("mles.toml"), settings).unwrap();
        machine
            .run(&["restore", &format!("{FILES}/backups")])
            .assert_code(0);
        assert_whole(&machine.start(""));
    }
}

#[test]
fn a_replica_brings_its_main_server_back() {
    let spare = Machine::with(SMOL, "spare");
    spare.run(&["backup", &spare.path("rescue")]).assert_code(0);
    let main = Machine::empty(STD);
    main.run(&["restore", &spare.path("rescue")]).assert_code(0);
    assert_whole(&main.start(""));
}

#[test]
fn the_invitation_and_the_receipts_let_the_replica_continue() {
    let main = Machine::with(SMOL, "main");
    let server = main.start("");
    let spare = Machine::with(STD, "spare");
    let replica = spare.start(&format!("--peer {}", server.url()));
    replica.log().wait_for("settings and keys is current");
}

#[test]
fn the_stamps_let_readers_resume_without_a_gap() {
    for binary in [SMOL, STD] {
        let machine = Machine::with(binary, "main");
        fs::write(machine.path("mles.toml"), "keep = 'family=forever'").unwrap();
        let server = machine.start("");
        let feed = format!("/mles/family/feed?cursor={CURSOR_AFTER_ONE}");
        assert_eq!(
            column(&server, &feed, "payload"),
            [&"long ".repeat(4000), "two"]
        );

        // Only the record `intact` shows that the first run has lost nothing on this channel.
        let has_gap = |run: &str| {
            request(&server, &format!("POST /mles/{run}"), ANNA, "known");
            let known = &column(&server, &format!("/mles/{run}/messages"), "id")[0];
            let since = format!("{run}.1 {}", known.as_str().unwrap());
            let header = json!({"uid": run, "channel": run, "entries": "k3v9Qm2xTz8LwPa7", "sent": 0, "since": since});
            let mut client = server.join_with(header.to_string());
            let mut frames = std::iter::repeat_with(|| client.recv().to_string());
            frames
                .find(|frame| frame.contains("accepted"))
                .unwrap()
                .contains("gap")
        };
        assert_eq!([FIRST_RUN, "0123456789ab"].map(has_gap), [false, true]);
    }
}

#[test]
fn a_checksum_reveals_a_changed_payload() {
    let machine = Machine::with(SMOL, "main");
    let check = || machine.run(&["history", &machine.path("history.db"), "--check"]);
    check().assert_code(0);
    let payload = machine.path(&format!("history.db-files/1-{FIRST_RUN}.2"));
    fs::write(payload, "LONG ".repeat(4000)).unwrap();
    check().assert_code(1);
}

#[test]
fn stored_updates_of_alerts_keep_their_meaning() {
    for binary in [SMOL, STD] {
        let machine = Machine::with(binary, "main");
        let server = machine.start("");
        let events = |field| column(&server, "/alerts/json?poll=1&since=all", field);
        assert_eq!(events("priority")[..2], [4, 5]);
        assert_eq!(events("message")[..3], ["90 %", "99 %", "open"]);
        assert_eq!(events("event")[3], "message_clear");

        assert_eq!(
            request(&server, "POST /alerts/disk", ANNA, "50 %").status,
            200
        );
        let texts = column(&server, "/mles/alerts/messages?before=now", "payload");
        let edit = format!("(corrects {FIRST_RUN}.1)");
        assert!(texts[4].as_str().unwrap().ends_with(&edit), "{texts:?}");
    }
}
