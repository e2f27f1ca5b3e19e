//! Opens the files in `files/`, which the programs of this release have written. Their keys protect nothing else.
//!
//! `mles setup`, `invite` and `grant` wrote `mles.toml` and `keys`. A server with a window of four entries ran three times:
//!
//! 1. `family` got `one`, `two`, a message that was deleted, and a long text. `house` got `door`. `orders` got an upload,
//!    and twelve texts after it.
//! 2. `family` got `three` to `eight`, and `house` got `window` after `four`. `meter` got the numbers 0 to 41. The server
//!    was killed before it had archived the last numbers, and SQLite merged the write-ahead log into `history.db`.
//! 3. The disk failed, and `family` lost a message. The sample contains only the mark of this run.
//!
//! Each cursor, ntfy id and state file is named after the last message that its reader has received.

use std::fs;
use std::path::{Path, PathBuf};

use released::{Ended, Folder, PROGRAMS, Program, Server};
use serde_json::Value;

const ANNA: &str = "ucm4hnxvv7t6yqrlnk3inweogj";
const SHOP: &str = "zubnw2d4eng6fyo6drljyqbmgb";
const DELETED: &str = "076a037f90cc.8";
const PAYLOAD_FILE: &str = "history.db-files/1-076a037f90cc.9";
const LOSS_MARK: &str = "history.db-incomplete-95f66cb9d33fdba58838f1d8e2443950";

const AFTER_TWO: &str = "LONG three four five six seven eight";
const AFTER_THREE: &str = "four five six seven eight";

fn sample(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("19bd7851/files")
        .join(name)
}

fn read(name: &str) -> String {
    fs::read_to_string(sample(name)).unwrap()
}

fn copy_samples(further: &[&str]) -> Folder {
    let folder = Folder::new();
    fs::copy(sample("history.db"), folder.path().join("history.db")).unwrap();
    for name in ["mles.toml", "keys", PAYLOAD_FILE].iter().chain(further) {
        folder.private_file(name, &read(name));
    }
    folder
}

/// The retention of `mles setup` would hide the messages after a year.
fn serve(program: Program, folder: &Folder) -> Server {
    let folder = folder.path().display();
    program.serve(&format!(
        "--config {folder}/mles.toml --keep forever --limit 4 --ntfy"
    ))
}

/// Joins texts with spaces, and abbreviates the long one.
fn summary<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    let long = "long ".repeat(4000);
    let abbreviate = |text: &'a str| {
        if text.trim() == long.trim() {
            "LONG"
        } else {
            text
        }
    };
    Vec::from_iter(texts.map(abbreviate)).join(" ")
}

/// One field of each line of a response. The response to HTTP/1.0 has no chunks, which could split a line.
fn column(server: &Server, path: &str, field: &str) -> String {
    let headers =
        format!("Host: localhost\r\nAuthorization: Bearer {ANNA}\r\nMles-Token: k3v9Qm2xTz8LwPa7");
    let response = server.exchange(format!("GET {path} HTTP/1.0\r\n{headers}\r\n\r\n").as_bytes());
    let lines = str::from_utf8(&response)
        .unwrap()
        .lines()
        .filter(|line| line.starts_with('{'));
    let objects = Vec::from_iter(lines.map(|line| serde_json::from_str::<Value>(line).unwrap()));
    summary(objects.iter().filter_map(|object| object[field].as_str()))
}

fn resume(program: Program, server: &Server, position: &str) -> Ended {
    let folder = Folder::new();
    let state = folder.file("state", &read(position));
    let url = &server.url;
    let ended = program.run(
        &format!("MLES_KEY={ANNA} sub {url} --insecure -c family --history --state-file {state}"),
        "",
    );
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended
}

#[test]
fn the_files_of_setup_start_a_closed_server_with_its_archive() {
    for program in PROGRAMS {
        let folder = copy_samples(&[]);
        let server = serve(program, &folder);
        let page = |channel| {
            column(
                &server,
                &format!("/mles/{channel}/messages?before=now"),
                "payload",
            )
        };
        assert_eq!(page("family"), format!("one two {AFTER_TWO}"));
        let readings = Vec::from_iter((0..42).map(|number| number.to_string()));
        assert_eq!(page("meter"), readings.join(" "), "deferred messages");
        assert_eq!(
            column(&server, "/mles/orders/upload?uid=Anna", "state"),
            "accepted"
        );
        for (path, status) in [
            (format!("family/messages/{DELETED}?key={ANNA}"), 410),
            (format!("meter/messages?key={SHOP}"), 200),
            (format!("family/messages?key={SHOP}"), 403),
            ("family/messages".to_owned(), 401),
        ] {
            let response = server.exchange(
                format!("GET /mles/{path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes(),
            );
            assert_eq!(
                str::from_utf8(&response[9..12]).unwrap().parse(),
                Ok(status),
                "{path}"
            );
        }
    }
}

#[test]
fn the_checksums_match_and_reveal_a_changed_message() {
    let folder = copy_samples(&[]);
    let path = folder.path().join("history.db");
    let check = || PROGRAMS[0].run(&format!("history {} --check", path.display()), "");
    let intact = check();
    assert_eq!(intact.code, Some(0), "{intact:?}");
    let mut bytes = fs::read(&path).unwrap();
    while let Some(start) = bytes.windows(7).position(|text| text == b"order 3") {
        bytes[start] = b'O';
    }
    fs::write(&path, bytes).unwrap();
    assert_eq!(check().code, Some(1));
}

#[test]
fn cursors_and_ntfy_ids_continue_after_their_messages() {
    for program in PROGRAMS {
        let folder = copy_samples(&[]);
        let server = serve(program, &folder);
        for (last, in_family, in_both) in [
            (
                "two",
                AFTER_TWO,
                "LONG door three four window five six seven eight",
            ),
            ("three", AFTER_THREE, "four window five six seven eight"),
            ("six", "seven eight", "seven eight"),
        ] {
            let cursor = read(&format!("cursor-{last}"));
            assert_eq!(
                column(
                    &server,
                    &format!("/mles/family,house/feed?cursor={cursor}"),
                    "payload"
                ),
                in_both
            );
            let id = read(&format!("ntfy-id-{last}"));
            assert_eq!(
                column(
                    &server,
                    &format!("/family/json?poll=1&since={id}"),
                    "message"
                ),
                in_family
            );
        }
    }
}

#[test]
fn state_files_and_positions_continue_after_their_messages_without_a_gap() {
    for program in PROGRAMS {
        let folder = copy_samples(&[]);
        let server = serve(program, &folder);
        for (position, expected) in [
            ("state-two", AFTER_TWO),
            ("state-three", AFTER_THREE),
            ("state-eight", ""),
            ("../../libraries/19bd7851/position.json", AFTER_TWO),
            ("../../libraries/19bd7851/position-python.json", AFTER_TWO),
        ] {
            let ended = resume(program, &server, position);
            assert_eq!(summary(ended.stdout.lines()), expected, "{position}");
            assert!(
                !ended.stderr.contains("missing"),
                "{position}: {}",
                ended.stderr
            );
        }
    }
}

#[test]
fn the_mark_of_a_loss_causes_a_gap_notice() {
    for program in PROGRAMS {
        let folder = copy_samples(&[LOSS_MARK]);
        let ended = resume(program, &serve(program, &folder), "state-eight");
        assert!(ended.stderr.contains("missing"), "{ended:?}");
    }
}
