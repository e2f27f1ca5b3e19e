//! A client with `HistoryOptions`, against servers whose frames the test writes (spec/history.md).

use std::time::Duration;

use mles_sansio::client::{
    Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, Goodbye, HistoryOptions,
    Position, ServerFeatures,
};
use mles_sansio::{ConnId, Frame, HEADER_MAX, Now, Seed};
use serde_json::{Value, json};

use super::harness::config;

/// A client, and a user who takes every output at once.
struct User {
    client: Client,
    now: Now,
    conn: ConnId,
    header: Value,
    log: Vec<String>,
    position: Position,
    /// The position at the time of each delivery.
    before_delivery: Vec<Position>,
}

impl User {
    fn new(config: ClientConfig, choose: impl FnOnce(&mut HistoryOptions)) -> Self {
        let mut options = HistoryOptions::default();
        choose(&mut options);
        let position = options.position.clone();
        Self {
            client: Client::new(
                ClientConfig {
                    history: Some(options),
                    ..config
                },
                &Seed([1; 32]),
            )
            .unwrap(),
            now: Now::default(),
            conn: ConnId(0),
            header: Value::Null,
            log: Vec::new(),
            position: position.unwrap_or_else(|| Position::new("c".into())),
            before_delivery: Vec::new(),
        }
    }

    /// The client has sent its header to a server with entries.
    fn connect(choose: impl FnOnce(&mut HistoryOptions)) -> Self {
        let mut user = Self::new(config(), choose);
        user.open(true);
        user
    }

    /// A new client that starts from the text of this user's position.
    fn restart(&self) -> Self {
        let position = Position::parse(&self.position.to_string());
        assert!(position.is_some());
        Self::connect(|it| (it.position, it.last) = (position, Some(1)))
    }

    fn step(&mut self, input: ClientInput) {
        let mut has_sent = false;
        for output in Vec::from_iter(self.client.step(self.now, input)) {
            let text = |frame: &Frame| String::from_utf8_lossy(&frame.payload).into_owned();
            if let ClientOutput::Dial { conn } = output {
                self.conn = conn;
            } else if let ClientOutput::Send { frame, .. } = &output {
                has_sent = true;
                match serde_json::from_slice(&frame.payload) {
                    Ok(header) => self.header = header,
                    Err(_) => self.log.push(format!("> {}", text(frame))),
                }
            } else if let ClientOutput::Deliver { delivery, .. } = &output {
                self.before_delivery.push(self.position.clone());
                self.log.push(text(&delivery.frame));
            } else if let ClientOutput::Advanced(advance) = &output {
                self.position.advance(advance);
            } else if let ClientOutput::Deleted(range) = output {
                self.log
                    .push(format!("deleted {}-{}", range.low, range.high));
            } else if let ClientOutput::Drop { .. } = output {
                self.log.push("drop".into());
            } else if let ClientOutput::Notice(ClientNotice::CaughtUp { .. }) = output {
                self.log.push("live".into());
            } else if output == ClientOutput::Notice(ClientNotice::Resumed { gap_possible: true }) {
                self.log.push("gap".into());
            }
        }
        if has_sent {
            self.step(ClientInput::Written { conn: self.conn });
        }
    }

    fn open(&mut self, has_entries: bool) {
        self.now.mono = self.client.next_timeout().unwrap();
        self.step(ClientInput::Timeout);
        let (conn, mut features) = (self.conn, ServerFeatures::default());
        (features.marks_live, features.has_entries) = (true, has_entries);
        self.step(ClientInput::Opened {
            conn,
            features: Some(features),
        });
        if has_entries {
            self.echo("entries");
        }
    }

    fn reconnect(&mut self, has_entries: bool) {
        let (conn, how) = (self.conn, Goodbye::Lost);
        self.step(ClientInput::Closed { conn, how });
        self.open(has_entries);
    }

    fn wait(&mut self, seconds: u64) {
        self.now.mono = self.now.mono + Duration::from_secs(seconds);
        self.step(ClientInput::Timeout);
    }

    fn send(&mut self, text: &'static str) {
        let frame = Frame::text(text);
        self.step(ClientInput::Send { frame });
    }

    fn receive(&mut self, text: impl Into<String>) {
        let (conn, frame) = (self.conn, Frame::text(text.into()));
        self.step(ClientInput::Frame { conn, frame });
    }

    fn echo(&mut self, field: &str) {
        self.receive(self.header[field].as_str().unwrap().to_owned());
    }

    /// An answer or a notice.
    fn envelope(&mut self, envelope: Value) {
        self.receive(format!("{envelope}\n"));
    }

    /// A message whose text is `SERVER.NUMBER`.
    fn message(&mut self, server: u64, number: u64, ts: u64) {
        let envelope = json!({"uid": "bob", "ts": ts, "at": id(server, number)});
        self.receive(format!("{envelope}\n{server}.{number}"));
    }

    /// Ends the replay, and takes the log.
    fn mark(&mut self) -> String {
        self.echo("live");
        self.log()
    }

    fn log(&mut self) -> String {
        std::mem::take(&mut self.log).join(", ")
    }

    /// The fields of the header that select the replay.
    fn request(&self) -> Value {
        let mut fields = self.header.as_object().unwrap().clone();
        fields.retain(|name, _| ["last", "start", "since", "notices"].contains(&&**name));
        fields.into()
    }

    fn stored(&self) -> Value {
        serde_json::from_str(&self.position.to_string()).unwrap()
    }
}

fn id(server: u64, number: u64) -> String {
    format!("{server:012x}.{number}")
}

/// V1.1, E4.2
#[test]
fn a_sender_never_asks_for_history() {
    let mut user = User::connect(|it| it.send_only = true);
    assert_eq!(user.request(), json!({"last": 0}));
    user.envelope(json!({"accepted": 0, "start": 50, "keep": "1y"}));
    user.send("a");
    user.send("b");
    assert_eq!(user.mark(), "> a, > b, live");
    user.reconnect(true);
    assert_eq!(user.request(), json!({"last": 0, "since": ""}));
    user.envelope(json!({"accepted": 1, "start": 90, "keep": "1y"}));
    assert_eq!(user.mark(), "> b, live");
}

/// The client has not seen the history, so it can't tell an old message from its own.
#[test]
fn a_skipped_history_confirms_no_message() {
    let mut user = User::connect(|it| it.send_only = true);
    user.envelope(json!({"accepted": 0, "start": 50}));
    user.send("motion");
    user.mark();
    user.reconnect(false);
    assert_eq!(user.request(), json!({}));
    user.receive("motion");
    assert!(user.mark().ends_with("live, > motion"));
    // The comparison needs the whole replay.
    user.reconnect(true);
    assert_eq!(user.request(), json!({}));
}

/// V1.1, V1.5
#[test]
fn a_reconnect_sends_the_first_start_and_the_latest_id_first() {
    for last in [None, Some(2)] {
        let mut user = User::connect(|it| it.last = last);
        // Without an answer, the request stays the same.
        user.reconnect(true);
        assert_eq!(user.header["last"], json!(last));
        user.envelope(json!({"accepted": 0, "start": 50}));
        user.message(1, 7, 80);
        user.message(2, 3, 60);
        let since = format!("{} {}", id(1, 7), id(2, 3));
        for _ in 0..2 {
            user.reconnect(true);
            let expected = json!({"notices": "", "start": 50, "since": since});
            assert_eq!(user.request(), expected);
            user.envelope(json!({"accepted": 0, "start": 70}));
        }
        assert_eq!(user.mark(), "1.7, 2.3, live");
    }
}

/// V1.2, V2.2
#[test]
fn a_gap_in_the_first_replay_is_reported_at_once() {
    let mut user = User::connect(|it| it.start = Some(10));
    assert_eq!(user.request(), json!({"notices": "", "start": 10}));
    user.envelope(json!({"accepted": 0, "start": 50, "gap": true}));
    assert_eq!(user.log(), "gap");
    user.message(1, 1, 20);
    assert_eq!(user.mark(), "1.1, live");
    assert_eq!(user.stored()["start"], 10);
}

/// V1.2
#[test]
fn a_chosen_start_is_a_date_on_every_connection() {
    let mut user = User::connect(|it| it.start = Some(10));
    assert_eq!(user.header["date"], 10);
    user.envelope(json!({"accepted": 0, "start": 10}));
    user.message(1, 1, 20);
    user.mark();
    assert_eq!(user.restart().header["date"], 10);
}

/// V1.5, E4.5, H2.1
#[test]
fn start_rises_above_the_servers_that_since_leaves_out() {
    let named = |user: &User| user.header["since"].as_str().unwrap().split(' ').count() as u64;
    let mut user = User::connect(|_| {});
    user.envelope(json!({"accepted": 0, "start": 1}));
    (1..=400).for_each(|server| user.message(server, 1, 10 * server));
    user.mark();
    let mut restarted = user.restart();
    user.reconnect(true);
    assert!(user.header.to_string().len() <= HEADER_MAX);
    assert_eq!(user.header["start"], 10 * (400 - named(&user)) + 1);

    // A stored position has no times. The client learns them from the repeated entries.
    assert_eq!(restarted.header["start"], 1);
    let left_out = 400 - named(&restarted);
    restarted.envelope(json!({"accepted": 0, "start": 1}));
    (1..=left_out).for_each(|server| restarted.message(server, 1, 10 * server));
    assert_eq!(restarted.mark(), "live");
    assert_eq!(restarted.stored()["start"], 10 * left_out + 1);
}

/// V1.5
#[test]
fn start_rises_above_a_forgotten_server() {
    let mut user = User::connect(|_| {});
    user.envelope(json!({"accepted": 0, "start": 1}));
    for server in 1..=1026 {
        user.message(server, 1, 10 * server);
        user.before_delivery.clear();
    }
    assert_eq!(user.stored()["start"], 21);
}

#[test]
fn an_older_server_seems_to_support_last() {
    for has_entries in [true, false] {
        for (last, expected) in [
            (0, "live"),
            (2, "1.2, 1.3, live"),
            (9, "1.1, 1.2, 1.3, live"),
        ] {
            let mut user = User::new(config(), |it| it.last = Some(last));
            user.open(has_entries);
            if has_entries {
                user.envelope(json!({"accepted": 0}));
                (1..=2).for_each(|number| user.message(1, number, number));
                user.reconnect(true);
                assert_eq!(user.stored()["since"], "", "nothing is delivered yet");
                user.envelope(json!({"accepted": 0}));
                user.message(1, 3, 3);
            } else {
                (1..=3).for_each(|number| user.receive(format!("1.{number}")));
            }
            assert_eq!(user.mark(), expected);
            if has_entries {
                user.reconnect(true);
                assert_eq!(user.request(), json!({"notices": "", "since": id(1, 3)}));
                assert_eq!(user.stored()["since"], id(1, 3));
            }
        }
    }
}

#[test]
fn an_older_server_seems_to_support_start() {
    for (start, expected) in [(15, "1.2, live"), (10, "gap, 1.1, 1.2, live")] {
        let mut user = User::connect(|it| it.start = Some(start));
        user.envelope(json!({"accepted": 0}));
        (1..=2).for_each(|number| user.message(1, number, 10 * number));
        assert_eq!(user.mark(), expected);
    }
    let mut user = User::new(config(), |it| it.start = Some(15));
    user.open(false);
    user.receive("undated");
    assert_eq!(user.mark(), "gap, undated, live");
}

/// V4.3
#[test]
fn a_catch_up_may_take_hours() {
    let mut user = User::connect(|it| it.start = Some(1));
    user.wait(70);
    user.envelope(json!({"accepted": 0, "start": 1, "keep": "1y"}));
    for number in 1..=2 {
        user.wait(3600);
        user.message(1, number, number);
    }
    assert!(user.client.is_catching_up());
    assert_eq!(user.mark(), "1.1, 1.2, live");
    assert!(!user.client.is_catching_up());
}

/// L3.7
#[test]
fn any_other_replay_ends_after_a_minute() {
    let mut without_entries = User::new(config(), |_| {});
    without_entries.open(false);
    let mut without_options = User::new(config(), |_| {});
    without_options.client = Client::new(config(), &Seed([1; 32])).unwrap();
    without_options.open(true);
    assert_eq!(without_options.request(), json!({}));
    for mut user in [without_entries, without_options] {
        user.wait(60);
        assert_eq!(user.log(), "live");
    }
}

/// V4.3: receipts wait behind the catch-up.
#[test]
fn a_reconnect_confirms_messages_during_a_catch_up() {
    for (keep, queue_messages, seconds, expected) in [
        ("1y", 1, 5, "drop"),
        ("1y", 9, 60, "drop"),
        ("off", 1, 60, ""),
    ] {
        let config = ClientConfig {
            queue_messages,
            ..config()
        };
        let mut user = User::new(config, |it| it.start = Some(1));
        user.open(true);
        user.envelope(json!({"accepted": 0, "start": 1, "keep": keep}));
        user.send("a");
        user.send("b");
        user.log();
        user.wait(seconds - 1);
        assert_eq!(user.log(), "");
        user.wait(1);
        assert_eq!(user.log(), expected);
    }
}

#[test]
fn a_reconnect_for_confirmation_waits_for_the_first_download() {
    let mut user = User::connect(|it| it.start = Some(1));
    user.envelope(json!({"accepted": 0, "start": 1, "keep": "1y"}));
    user.send("a");
    user.log();
    let download = |user: &mut User, seconds| {
        for _ in 0..seconds {
            user.step(ClientInput::Heard);
            user.wait(1);
        }
    };
    download(&mut user, 200);
    user.message(1, 7, 80);
    assert_eq!(user.log(), "1.7");
    download(&mut user, 4);
    assert_eq!(user.log(), "drop");
}

/// V2.4, V3.3
#[test]
fn notices_reach_the_user() {
    let range = |low, high| json!({"server": "000000000001", "low": low, "high": high});
    let mut user = User::connect(|_| {});
    user.envelope(json!({"accepted": 0, "start": 1}));
    user.mark();
    user.envelope(json!({"gap": true}));
    user.envelope(json!({"deleted": [range(2, 3), range(9, 1), range(5, 5)], "state": "5be1"}));
    user.envelope(json!({"later": 1, "state": "\",\"watch\":\""}));
    assert_eq!(user.log(), "gap, deleted 2-3, deleted 5-5");
    user.reconnect(true);
    assert_eq!(user.header["notices"], "5be1");
    assert_eq!(user.restart().header["notices"], "5be1");
}

/// V1.5, E3.1
#[test]
fn a_position_covers_delivered_and_own_messages() {
    let mut user = User::connect(|_| {});
    user.envelope(json!({"accepted": 0, "start": 5}));
    (1..=2).for_each(|number| user.message(1, number, 10 * number));
    user.mark();
    let before_second = user.before_delivery[1].to_string();
    assert!(before_second.contains(&id(1, 1)), "{before_second}");
    user.send("a");
    user.envelope(json!({"uid": "alice", "ts": 30, "at": id(1, 3), "accepted": 1}));

    let mut next = user.restart();
    let expected = json!({"notices": "", "start": 5, "since": id(1, 3)});
    assert_eq!(next.request(), expected);
    next.envelope(json!({"accepted": 0, "start": 5}));
    (3..=4).for_each(|number| next.message(1, number, 10 * number));
    assert_eq!(next.mark(), "1.4, live");
}

impl User {
    /// A message with this `sent`, whose text is `SENDER.NUMBER`.
    fn numbered(&mut self, at: &str, sender: u64, number: u64) {
        let sent = format!("{sender:016x}.{number}");
        let envelope = json!({"uid": "bob", "ts": 9, "at": at, "sent": sent});
        self.receive(format!("{envelope}\n{sender}.{number}"));
    }
}

/// E4.1, V1.5
#[test]
fn a_later_run_drops_only_the_copies_of_taken_messages() {
    let mut user = User::connect(|_| {});
    user.envelope(json!({"accepted": 0, "start": 5}));
    user.mark();
    for (at, (sender, number)) in (1..).zip([(7, 1), (8, 4), (7, 2), (7, 3)]) {
        user.numbered(&id(1, at), sender, number);
    }
    user.position = user.before_delivery.pop().unwrap();
    assert_eq!(
        user.stored()["sent"],
        "0000000000000007.1-2 0000000000000008.4-4"
    );

    let mut user = user.restart();
    user.envelope(json!({"accepted": 0, "start": 5}));
    for (at, (sender, number)) in (1..).zip([(7, 2), (7, 3), (8, 3), (8, 4)]) {
        user.numbered(&id(2, at), sender, number);
    }
    assert_eq!(user.mark(), "7.3, 8.3, live");
    assert_eq!(
        user.stored()["sent"],
        "0000000000000008.3-4 0000000000000007.1-3"
    );
}
