//! Version 0.6.0.
//!
//! - `closed`: a server with a shared key got `private` on `family`. The shared key has no label,
//!   so only the mark shows that the history is closed.
//! - `problems`: the daily backup failed, and the server announced that. The key file had an error
//!   for 50 of the 60 seconds that cause an alert, and was fixed after the stop.
//! - `pin`: `mles setup` wrote `keys` and `local.pem`, and printed `link`.
//! - `endpoint`: see [`an_endpoint_restores_messages_deletions_and_losses`].
//!
//! # Wrong clocks
//!
//! A server with `--keep forever --limit 2` wrote `doubted` and `corrected`. Anna sent all messages,
//! on `family`. Her key has no `from=`. libfaketime held the clock still at each step. All times are
//! in UTC, and on 1 March 2026 unless they have a date.
//!
//! | run | true time | clock | step |
//! |---|---|---|---|
//! | | 09:50 | right | `invite carol --from 2026-03-01T10:25:00Z` |
//! | 1 | 09:55 | right | start |
//! | 1 | 10:00 | right | `one` |
//! | 1 | 10:05:00.25 | right | `invite bob --from now` |
//! | 1 | 10:10 | right | `two`, stop |
//! | 2 | 10:15 | 31 March, 10:15 | start |
//! | 2 | 10:20 | 31 March, 10:20 | `three` |
//! | 2 | 10:22 | 31 March, 10:22 | `invite erin --from now` |
//! | 2 | 10:24 | 31 March, 10:24 | `four`, stop |
//! | 3 | 10:30 | right | start, with a warning about the clock |
//! | 3 | 10:35 | right | `five`, stop: **this is `doubted`** |
//! | 4 | 10:40 | right | start, `trust-clock`, stop |
//! | 5 | 10:44 | right | start |
//! | 5 | 10:45 | right | `six` |
//! | 5 | 10:50 | right | `invite dave --from now` |
//! | 5 | 10:55 | right | `seven`, stop: **this is `corrected`** |
//!
//! `ahead` was made like `doubted`, but the clock of run 2 showed 1 March 2126. Its wrong dates are
//! therefore still in the future. The ids are those that the sender got.
//!
//! No key may read a message from before the true time of its `from=`. Version 0.6.0 also hides
//! some later messages, because it can't tell their true time:
//!
//! | key | must never read | is also hidden |
//! |---|---|---|
//! | Bob | `one` | |
//! | Erin | `one` to `three` | all other stored messages |
//! | Carol | `one` to `four` | `five` |
//! | Dave | `one` to `six` | |

use std::time::{Duration, Instant};
use std::{fs, thread};

use black_box::{Binary, Server};
use mles_endpoint::{Endpoint, Limits};
use mles_sansio::history::Loss;
use mles_sansio::{Config, EntryId, Frame};
use serde_json::Value;

use crate::http::{status, texts};
use crate::machine::{Machine, read_sample, sample};

black_box::suite! {
    a_closed_history_is_served_only_with_keys,
    an_open_alert_is_not_announced_again,
    #[ignore = "takes ten minutes"]
    an_open_alert_is_resolved_when_its_subject_is_good,
    a_link_with_a_pin_accepts_only_the_stored_key,
    doubted_messages_keep_their_ids_dates_and_order,
    doubted_messages_stay_hidden_from_later_keys,
    corrected_messages_keep_their_ids_dates_and_order,
    corrected_messages_stay_hidden_from_later_keys,
    messages_from_the_future_keep_their_ids_dates_and_order,
    messages_from_the_future_stay_hidden_from_later_keys,
    a_key_from_now_reads_only_new_messages,
}

const HISTORY: &str = "--history-file $DATA/history.db --keep forever";
const PAGE: &str = "/mles/family/messages?before=now";
const REPLAY: &str = "/mles/family/messages?since=2026-01-01T00:00:00Z";

/// The alert about the backup.
const OPEN_ALERT: &str = "dfa53329e1fe.1";

/// The text, id and date of a message.
type Message = (&'static str, &'static str, &'static str);

/// `five` has the first date after that of `four`, because dates never fall (M3.1).
const DOUBTED: [Message; 5] = [
    ("one", "23e6032b4ece.1", "2026-03-01T10:00:00.000000Z"),
    ("two", "23e6032b4ece.2", "2026-03-01T10:10:00.000000Z"),
    ("three", "865c85aa5a88.1", "2026-03-31T10:20:00.000000Z"),
    ("four", "865c85aa5a88.2", "2026-03-31T10:24:00.000000Z"),
    ("five", "ef1872aa406e.1", "2026-03-31T10:24:00.000001Z"),
];

/// The correction has moved `five` to 10:40, and `three` and `four` by the same amount.
const CORRECTED: [Message; 7] = [
    DOUBTED[0],
    DOUBTED[1],
    ("three", "865c85aa5a88.1", "2026-03-01T10:35:59.999999Z"),
    ("four", "865c85aa5a88.2", "2026-03-01T10:39:59.999999Z"),
    ("five", "ef1872aa406e.1", "2026-03-01T10:40:00.000000Z"),
    ("six", "59c9cfc2beef.1", "2026-03-01T10:45:00.000000Z"),
    ("seven", "59c9cfc2beef.2", "2026-03-01T10:55:00.000000Z"),
];

const AHEAD: [Message; 5] = [
    ("one", "a238dc86ec75.1", "2026-03-01T10:00:00.000000Z"),
    ("two", "a238dc86ec75.2", "2026-03-01T10:10:00.000000Z"),
    ("three", "a48b1869a910.1", "2126-03-01T10:20:00.000000Z"),
    ("four", "a48b1869a910.2", "2126-03-01T10:24:00.000000Z"),
    ("five", "11494e64d399.1", "2126-03-01T10:24:00.000001Z"),
];

fn machine_with(binary: &Binary, folder: &str) -> Machine {
    Machine::with(binary, &format!("342bb58e/files/{folder}"))
}

fn key_of(machine: &Machine, who: &str) -> String {
    let keys = fs::read_to_string(machine.path("keys")).unwrap();
    let line = keys.lines().find(|line| line.starts_with(who)).unwrap();
    line.split_whitespace().nth(1).unwrap().to_owned()
}

fn a_closed_history_is_served_only_with_keys(binary: &Binary) {
    let machine = machine_with(binary, "closed");
    let refused = machine.launch(&format!("{HISTORY} --port 0")).run();
    assert!(!refused.status.success(), "{refused:?}");
    let error = refused.stderr.concat();
    assert!(error.contains("stored behind keys"), "{error}");

    let server = machine.start(&format!("{HISTORY} --shared-key-file $DATA/shared.key"));
    let messages = texts(&server, PAGE, "the shared secret", "payload");
    assert_eq!(messages, ["private"]);
    assert_eq!(status(&server, &format!("GET {PAGE}"), "", ""), 401);
}

fn options_for_alerts() -> String {
    format!("{HISTORY} --keys $DATA/keys --problem-channel server --backup $DATA/disk/backups")
}

/// Waits for the message that follows the stored alert.
fn next_alert(machine: &Machine, server: &Server, key: &str) -> String {
    let options = "--channel server --count 2 --json --insecure";
    let lines = machine.output(&format!("MLES_KEY={key} sub {} {options}", server.url()));
    let [stored, next] = [0, 1].map(|index| lines[index].parse::<Value>().unwrap());
    assert_eq!(stored["id"], OPEN_ALERT);
    next["payload"].as_str().unwrap().to_owned()
}

/// The server checks the backup before the keys, so a repeated alert would come first. Without the
/// file of alerts, the server would announce the failed backup again, because the alert is old.
fn an_open_alert_is_not_announced_again(binary: &Binary) {
    let machine = machine_with(binary, "problems");
    machine.write("disk", "This is no directory.");
    let server = machine.start(&options_for_alerts());
    let anna = key_of(&machine, "anna");
    machine.write("keys", format!("anna {anna} read+write *\nbob\n"));

    let text = next_alert(&machine, &server, &anna);
    assert!(text.contains("The key file has an error"), "{text}");
}

/// After a start, a subject must be good for ten minutes of running time.
fn an_open_alert_is_resolved_when_its_subject_is_good(binary: &Binary) {
    let machine = machine_with(binary, "problems");
    fs::create_dir(machine.path("disk")).unwrap();
    let server = machine.start(&options_for_alerts());
    server.log().wait_for("saved the daily backup");

    // The waits of `black_box` end after a minute.
    let anna = key_of(&machine, "anna");
    let deadline = Instant::now() + Duration::from_secs(15 * 60);
    while texts(&server, "/mles/server/messages?before=now", &anna, "id").len() < 2 {
        assert!(Instant::now() < deadline, "the alert is still open");
        thread::sleep(Duration::from_secs(5));
    }

    let text = next_alert(&machine, &server, &anna);
    assert!(text.contains("This problem has ended."), "{text}");
    assert!(text.contains(&format!("(corrects {OPEN_ALERT})")), "{text}");
}

/// From February 2027 on, the server renews the certificate, which must not change the pin.
fn a_link_with_a_pin_accepts_only_the_stored_key(binary: &Binary) {
    let publish = |server: &Server| {
        let port = format!(":{}/", server.address().port());
        let link = read_sample("342bb58e/files/pin/link").replace(":18733/", &port);
        // On the server's own machine, the command would trust `local.pem` without a pin.
        Machine::empty(binary).run(&format!("pub {} hello", link.trim()))
    };

    let machine = machine_with(binary, "pin");
    let server = machine.start("--keys $DATA/keys");
    publish(&server).assert_code(0);
    let anna = key_of(&machine, "anna");
    assert_eq!(texts(&server, PAGE, &anna, "payload"), ["hello"]);

    let other = Machine::with_only(binary, "342bb58e/files/pin", &["keys"]);
    let refused = publish(&other.start("--keys $DATA/keys"));
    refused.assert_code(1);
    let error = refused.stderr.concat();
    assert!(error.contains("another fingerprint or key"), "{error}");
}

/// A server on a sample with a wrong clock.
struct Family {
    server: Server,
    machine: Machine,
}

impl Family {
    fn start(binary: &Binary, folder: &str) -> Self {
        Self::on(machine_with(binary, folder))
    }

    fn on(machine: Machine) -> Self {
        let server = machine.start(&format!("{HISTORY} --limit 2 --keys $DATA/keys"));
        Self { server, machine }
    }

    fn restart(self) -> Self {
        self.server.stop().assert_code(0);
        Self::on(self.machine)
    }

    fn send(&self, text: &str) {
        let anna = key_of(&self.machine, "anna");
        assert_eq!(status(&self.server, "POST /mles/family", &anna, text), 200);
    }

    #[track_caller]
    fn read(&self, who: &str, path: &str, field: &str) -> Vec<String> {
        texts(&self.server, path, &key_of(&self.machine, who), field)
    }

    /// Checks the stored messages, and that a reader can resume after each of them.
    fn assert_messages(&self, messages: &[Message]) {
        let [payloads, ids, dates] =
            ["payload", "id", "time"].map(|field| self.read("anna", PAGE, field));
        let lines = payloads.iter().zip(&ids).zip(&dates);
        let found = Vec::from_iter(lines.map(|((text, id), date)| (&**text, &**id, &**date)));
        assert_eq!(found, messages);

        self.send("new");
        let all = Vec::from_iter(messages.iter().map(|message| message.0).chain(["new"]));
        assert_eq!(self.read("anna", PAGE, "payload"), all);
        for (index, (text, id, _)) in messages.iter().enumerate() {
            let [older, newer] = ["before", "since"].map(|side| {
                let path = format!("/mles/family/messages?{side}={id}");
                self.read("anna", &path, "payload")
            });
            assert_eq!(older, all[..index], "before {text}");
            assert_eq!(newer, all[index + 1..], "after {text}");
        }
    }

    /// Checks the page of each key, and its replay from the beginning.
    #[track_caller]
    fn assert_readers(&self, readers: &[(&str, &str)]) {
        for (who, expected) in readers {
            for path in [PAGE, REPLAY] {
                let found = self.read(who, path, "payload").join(" ");
                assert_eq!(found, *expected, "{who}: {path}");
            }
        }
    }
}

fn doubted_messages_keep_their_ids_dates_and_order(binary: &Binary) {
    Family::start(binary, "doubted").assert_messages(&DOUBTED);
}

fn doubted_messages_stay_hidden_from_later_keys(binary: &Binary) {
    let readers = [
        ("bob", "two three four five new"),
        ("carol", "new"),
        ("erin", "new"),
    ];
    let family = Family::start(binary, "doubted");
    family.send("new");
    family.assert_readers(&readers);
    family.restart().assert_readers(&readers);
}

fn corrected_messages_keep_their_ids_dates_and_order(binary: &Binary) {
    Family::start(binary, "corrected").assert_messages(&CORRECTED);
}

fn corrected_messages_stay_hidden_from_later_keys(binary: &Binary) {
    let readers = [
        ("bob", "two three four five six seven new"),
        ("carol", "six seven new"),
        ("dave", "seven new"),
        ("erin", "new"),
    ];
    let family = Family::start(binary, "corrected");
    family.send("new");
    family.assert_readers(&readers);
    family.restart().assert_readers(&readers);
}

fn messages_from_the_future_keep_their_ids_dates_and_order(binary: &Binary) {
    Family::start(binary, "ahead").assert_messages(&AHEAD);
}

/// The clock of run 2 has also written the `from=` of Erin.
fn messages_from_the_future_stay_hidden_from_later_keys(binary: &Binary) {
    let readers = [
        ("bob", "two three four five new"),
        ("carol", "new"),
        ("erin", ""),
    ];
    let family = Family::start(binary, "ahead");
    family.send("new");
    family.assert_readers(&readers);
    family.restart().assert_readers(&readers);
}

fn a_key_from_now_reads_only_new_messages(binary: &Binary) {
    for folder in ["doubted", "corrected", "ahead"] {
        let machine = machine_with(binary, folder);
        let options = "-c family --from now --keys $DATA/keys --url example.org";
        machine.output(&format!("invite fred {options}"));
        let family = Family::on(machine);
        family.send("new");
        family.assert_readers(&[("fred", "new")]);

        family.machine.output(&format!("invite gina {options}"));
        family.send("later");
        family.assert_readers(&[("gina", "later")]);
    }
}

/// An endpoint with a window of three messages ran twice on 1 March 2026:
///
/// 1. Bob sent `Grüße`, `oops` and four bytes on `garden`, at 10:01, 10:02 and 10:03. The endpoint
///    saved `before-deletion`, deleted `oops`, saved again, and was killed.
/// 2. The endpoint restored its last history at 10:10. Carol sent four chapters on `book club`,
///    from 10:11 to 10:14. The endpoint shut down, and saved `after-deletion`.
///
/// The ids are those that `Endpoint::publish` returned.
#[test]
fn an_endpoint_restores_messages_deletions_and_losses() {
    let endpoint = restored_endpoint(&["after-deletion"]);
    let node = endpoint.node();
    let ten_o_clock = 1_772_359_200;
    let bytes = Frame::binary(vec![0, 1, 254, 255]);
    let chapter = |number: u8| Frame::text(format!("chapter {number}"));
    for (channel, uid, expected) in [
        (
            "garden",
            "bob",
            vec![
                ("ee5e76877331.2", 1, Frame::text("Grüße")),
                ("ee5e76877331.4", 3, bytes),
            ],
        ),
        (
            "book club",
            "carol",
            vec![
                ("77700fa69386.3", 12, chapter(2)),
                ("77700fa69386.4", 13, chapter(3)),
                ("77700fa69386.5", 14, chapter(4)),
            ],
        ),
    ] {
        // The first entry is the sender's header.
        let records = Vec::from_iter(node.history(channel).skip(1));
        assert_eq!(records.len(), expected.len(), "{records:?}");
        for (record, (id, minute, frame)) in records.into_iter().zip(expected) {
            assert_eq!(record.id().to_string(), id);
            assert_eq!((&*record.uid, &record.frame), (uid, &frame));
            assert_eq!(record.ts / 1_000_000, ten_o_clock + minute * 60);
        }
    }

    let losses = Vec::from_iter(node.losses());
    let first_chapter = "77700fa69386.2";
    let is_first_chapter = |loss: &Loss| loss.id().to_string() == first_chapter;
    assert!(losses.iter().any(is_first_chapter), "{losses:?}");
    let kill = losses.iter().find(|loss| &*loss.channel == "garden");
    assert_eq!(kill.unwrap().ts / 1_000_000, ten_o_clock + 10 * 60);
}

#[test]
fn the_saved_deletion_of_an_endpoint_rejects_its_message() {
    let has_message = |names| {
        let endpoint = restored_endpoint(names);
        let mut history = endpoint.node().history("garden");
        history.any(|record| record.frame == Frame::text("oops"))
    };
    assert!(has_message(&["before-deletion"]));
    assert!(!has_message(&["after-deletion", "before-deletion"]));

    let endpoint = restored_endpoint(&["after-deletion"]);
    let id = EntryId::parse("ee5e76877331.3").unwrap();
    assert!(endpoint.node().deletion_of("garden", id).is_some());
}

fn restored_endpoint(names: &[&str]) -> Endpoint {
    let config = Config {
        history_expiry: Duration::from_secs(1000 * 365 * 86_400),
        ..Config::default()
    };
    let timer = |_| std::future::pending::<()>();
    let mut endpoint = Endpoint::new(config, Limits::default(), timer).unwrap();
    for name in names {
        let saved = fs::read(sample(&format!("342bb58e/files/endpoint/{name}"))).unwrap();
        endpoint.restore(&saved).unwrap();
    }
    endpoint
}
