//! Version 0.3.0.
//!
//! `mles setup`, `invite` and `grant` wrote `mles.toml` and `keys`. A server with a window of four
//! entries ran three times:
//!
//! 1. `family` got `one`, `two`, a message that was deleted, and a long text. `house` got `door`.
//!    `orders` got an upload, and twelve texts after it.
//! 2. `family` got `three` to `eight`, and `house` got `window` after `four`. `meter` got the
//!    numbers 0 to 41. The server was killed before it had archived the last numbers, and SQLite
//!    merged the write-ahead log into `history.db`.
//! 3. The disk failed, and `family` lost a message. The sample contains only the mark of this run.
//!
//! Each cursor, ntfy id and state file is named after the last message that its reader has received.

use std::fs;

use black_box::{Binary, Ended, Server};
use serde_json::Value;

use crate::http::{status, texts};
use crate::machine::{Machine, read_sample};

black_box::suite! {
    the_files_of_setup_start_a_closed_server_with_its_archive,
    the_checksums_match_and_reveal_a_changed_message,
    cursors_and_ntfy_ids_continue_after_their_messages,
    state_files_and_positions_continue_after_their_messages_without_a_gap,
    the_mark_of_a_loss_causes_a_gap_notice,
}

const FILES: &str = "19bd7851/files";

const ANNA: &str = "ucm4hnxvv7t6yqrlnk3inweogj";
const SHOP: &str = "zubnw2d4eng6fyo6drljyqbmgb";
const UPLOAD_TOKEN: &str = "k3v9Qm2xTz8LwPa7";
const DELETED: &str = "076a037f90cc.8";

const AFTER_TWO: &str = "LONG three four five six seven eight";
const AFTER_THREE: &str = "four five six seven eight";

/// The server's files before the disk failed.
fn intact_machine(binary: &Binary) -> Machine {
    let names = ["mles.toml", "keys", "history.db", "history.db-files"];
    Machine::with_only(binary, FILES, &names)
}

/// The stored retention would hide the messages after a year.
fn serve(machine: &Machine) -> Server {
    machine.start("--config $DATA/mles.toml --keep forever --limit 4 --ntfy")
}

/// Joins texts with spaces, and abbreviates the long one.
fn summary(texts: &[String]) -> String {
    let trimmed = Vec::from_iter(texts.iter().map(|text| text.trim()));
    trimmed
        .join(" ")
        .replace("long ".repeat(4000).trim(), "LONG")
}

fn resume(machine: &Machine, server: &Server, position: &str) -> Ended {
    machine.copy(position, "state");
    let options = "--insecure -c family --history --state-file $DATA/state";
    let ended = machine.run(&format!("MLES_KEY={ANNA} sub {} {options}", server.url()));
    ended.assert_code(if reports_a_gap(&ended) { 3 } else { 0 });
    ended
}

fn reports_a_gap(ended: &Ended) -> bool {
    ended.stderr.iter().any(|line| line.contains("missing"))
}

fn the_files_of_setup_start_a_closed_server_with_its_archive(binary: &Binary) {
    let machine = intact_machine(binary);
    let server = serve(&machine);
    let page = |channel| {
        let path = format!("/mles/{channel}/messages?before=now");
        texts(&server, &path, ANNA, "payload")
    };
    assert_eq!(summary(&page("family")), format!("one two {AFTER_TWO}"));
    let readings = Vec::from_iter((0..42).map(|number| number.to_string()));
    assert_eq!(page("meter"), readings, "deferred messages");

    let upload = server.request(format!(
        "GET /mles/orders/upload?uid=Anna&key={ANNA} HTTP/1.0\r\n\
         Host: localhost\r\nMles-Token: {UPLOAD_TOKEN}\r\n\r\n"
    ));
    assert_eq!(upload.text().parse::<Value>().unwrap()["state"], "accepted");

    for (path, key, expected) in [
        (&*format!("family/messages/{DELETED}"), ANNA, 410),
        ("meter/messages", SHOP, 200),
        ("family/messages", SHOP, 403),
        ("family/messages", "", 401),
    ] {
        let line = format!("GET /mles/{path}");
        assert_eq!(status(&server, &line, key, ""), expected, "{path}");
    }
}

fn the_checksums_match_and_reveal_a_changed_message(binary: &Binary) {
    let machine = intact_machine(binary);
    let check = || machine.run("history $DATA/history.db --check");
    check().assert_code(0);

    let mut bytes = fs::read(machine.path("history.db")).unwrap();
    while let Some(start) = bytes.windows(7).position(|text| text == b"order 3") {
        bytes[start] = b'O';
    }
    machine.write("history.db", bytes);
    check().assert_code(1);
}

fn cursors_and_ntfy_ids_continue_after_their_messages(binary: &Binary) {
    let machine = intact_machine(binary);
    let server = serve(&machine);
    for (last, in_family, in_both) in [
        (
            "two",
            AFTER_TWO,
            "LONG door three four window five six seven eight",
        ),
        ("three", AFTER_THREE, "four window five six seven eight"),
        ("six", "seven eight", "seven eight"),
    ] {
        let cursor = read_sample(&format!("{FILES}/cursor-{last}"));
        let feed = format!("/mles/family,house/feed?cursor={cursor}");
        assert_eq!(summary(&texts(&server, &feed, ANNA, "payload")), in_both);

        let id = read_sample(&format!("{FILES}/ntfy-id-{last}"));
        let poll = format!("/family/json?poll=1&since={id}");
        assert_eq!(summary(&texts(&server, &poll, ANNA, "message")), in_family);
    }
}

fn state_files_and_positions_continue_after_their_messages_without_a_gap(binary: &Binary) {
    let machine = intact_machine(binary);
    let server = serve(&machine);
    for (position, expected) in [
        ("19bd7851/files/state-two", AFTER_TWO),
        ("19bd7851/files/state-three", AFTER_THREE),
        ("19bd7851/files/state-eight", ""),
        ("libraries/19bd7851/position.json", AFTER_TWO),
        ("libraries/19bd7851/position-python.json", AFTER_TWO),
    ] {
        let ended = resume(&machine, &server, position);
        assert_eq!(summary(&ended.stdout), expected, "{position}");
        assert!(!reports_a_gap(&ended), "{position}: {:?}", ended.stderr);
    }
}

fn the_mark_of_a_loss_causes_a_gap_notice(binary: &Binary) {
    let machine = Machine::with(binary, FILES);
    let ended = resume(&machine, &serve(&machine), "19bd7851/files/state-eight");
    assert!(reports_a_gap(&ended), "{ended:?}");
}
