//! A client with `await_stored`, against servers whose frames the test writes (V7).

use std::time::Duration;

use mles_sansio::client::{
    Client, ClientConfig, ClientInput, ClientNotice, ClientOutput, Goodbye, ServerFeatures,
};
use mles_sansio::{ConnId, Frame, Now, Seed};
use serde_json::{Value, json};

use super::harness::config;

#[derive(Clone)]
struct Sender {
    client: Client,
    now: Now,
    conn: ConnId,
    header: Value,
    log: Vec<String>,
}

impl Sender {
    /// A client whose server has accepted "a" and "b".
    fn new(config: ClientConfig, has_reports: bool) -> Self {
        let config = ClientConfig {
            await_stored: true,
            resend_after_crash: true,
            skip_too_big: true,
            ..config
        };
        let mut sender = Self {
            client: Client::new(config, &Seed([1; 32])).unwrap(),
            now: Now::default(),
            conn: ConnId(0),
            header: Value::Null,
            log: Vec::new(),
        };
        sender.join(0, has_reports);
        assert_eq!(sender.header["stored"], true);
        sender.send("a");
        sender.send("b");
        sender.receipt(2);
        assert_eq!(sender.log(), "> a, > b");
        sender
    }

    fn step(&mut self, input: ClientInput) {
        for output in Vec::from_iter(self.client.step(self.now, input)) {
            if let ClientOutput::Dial { conn } = output {
                self.conn = conn;
            } else if let ClientOutput::Send { conn, frame } = output {
                match serde_json::from_slice(&frame.payload) {
                    Ok(header) => self.header = header,
                    Err(_) => self.log.push(format!("> {}", char::from(frame.payload[0]))),
                }
                self.step(ClientInput::Written { conn });
            } else if let ClientOutput::Close { .. } = output {
                self.log.push("close".into());
            } else if let ClientOutput::Refused { why, .. } = output {
                self.log.push(format!("{why:?}"));
            } else if let ClientOutput::Notice(ClientNotice::Ended(end)) = output {
                self.log.push(format!("{end:?}"));
            } else if let ClientOutput::Stored(_)
            | ClientOutput::NotStored(_)
            | ClientOutput::Room = output
            {
                self.log.push(format!("{output:?}"));
            }
        }
    }

    fn join(&mut self, accepted: u64, has_reports: bool) {
        self.wait(1);
        let (conn, mut features) = (self.conn, ServerFeatures::default());
        (features.marks_live, features.has_entries) = (true, true);
        self.step(ClientInput::Opened {
            conn,
            features: Some(features),
        });
        self.receive(self.header["entries"].as_str().unwrap().to_owned());
        let promise = if has_reports { r#","stored":true"# } else { "" };
        self.receive(format!("{{\"accepted\":{accepted}{promise}}}\n"));
        self.receive(self.header["live"].as_str().unwrap().to_owned());
    }

    fn receive(&mut self, text: String) {
        let (conn, frame) = (self.conn, Frame::text(text));
        self.step(ClientInput::Frame { conn, frame });
    }

    fn receipt(&mut self, number: u64) {
        let id = format!("{:012x}.{number}", self.conn.0 + 1);
        let receipt = json!({"uid": "alice", "ts": 1, "at": id, "accepted": number});
        self.receive(format!("{receipt}\n"));
    }

    fn report(&mut self, field: &str, number: u64) {
        self.receive(format!("{{\"{field}\":{number}}}\n"));
    }

    fn send(&mut self, text: &str) {
        let frame = Frame::text(text.to_owned());
        self.step(ClientInput::Send { frame });
    }

    fn closed(&mut self, how: Goodbye) {
        let conn = self.conn;
        self.step(ClientInput::Closed { conn, how });
    }

    fn wait(&mut self, seconds: u64) {
        let until = self.now.mono + Duration::from_secs(seconds);
        while let Some(at) = self.client.next_timeout().filter(|at| *at <= until) {
            self.now.mono = self.now.mono.max(at);
            self.step(ClientInput::Timeout);
        }
        self.now.mono = until;
    }

    fn log(&mut self) -> String {
        std::mem::take(&mut self.log).join(", ")
    }
}

/// V7.3
#[test]
fn a_finishing_client_waits_thirty_seconds_for_each_report() {
    let mut sender = Sender::new(config(), true);
    sender.step(ClientInput::Finish);
    sender.wait(29);
    sender.report("unstored", 1);
    sender.wait(29);
    assert_eq!(sender.log(), "NotStored(0..1)");

    let mut in_time = sender.clone();
    in_time.report("stored", 2);
    in_time.closed(Goodbye::Close(1000));
    assert_eq!(in_time.log(), "Stored(1..2), close, Done");

    sender.report("unstored", 1);
    sender.wait(1);
    sender.report("stored", 2);
    sender.closed(Goodbye::Close(1000));
    assert_eq!(sender.log(), "NotStored(1..2), close, Done");
}

/// V7.1
#[test]
fn a_server_without_reports_causes_no_wait_and_no_warning() {
    let mut sender = Sender::new(config(), false);
    sender.step(ClientInput::Finish);
    sender.closed(Goodbye::Close(1000));
    assert_eq!(sender.log(), "close, Done");
}

/// V7.5
#[test]
fn a_receipt_can_say_that_its_message_is_not_stored() {
    let mut sender = Sender::new(config(), false);
    sender.send("large");
    let receipt =
        json!({"uid": "alice", "ts": 1, "at": "000000000001.3", "accepted": 3, "stored": false});
    sender.receive(format!("{receipt}\n"));
    sender.send("d");
    sender.receipt(4);
    assert_eq!(sender.log(), "> l, NotStored(2..3), > d");
}

/// V7.3
#[test]
fn an_unreported_message_is_sent_again_however_the_connection_ends() {
    for how in [Goodbye::Lost, Goodbye::Close(1012)] {
        let mut sender = Sender::new(config(), true);
        sender.wait(60);
        sender.report("stored", 1);
        sender.closed(how);
        let mut without_reports = sender.clone();
        sender.join(1, true);
        assert_eq!(sender.header["sent"], 1);
        sender.report("stored", 2);
        assert_eq!(sender.log(), "Stored(0..1), > b, Stored(1..2)");

        without_reports.join(1, false);
        assert_eq!(without_reports.log(), "Stored(0..1), NotStored(1..2), > b");
    }
}

#[test]
fn a_recent_message_is_sent_again_but_reported_once() {
    let mut sender = Sender::new(config(), true);
    sender.report("stored", 9);
    sender.closed(Goodbye::Lost);
    sender.join(1, true);
    sender.report("stored", 2);
    assert_eq!(sender.log(), "Stored(0..2), > b");
}

#[test]
fn a_client_succeeds_if_its_server_is_gone_after_the_last_receipt() {
    for how in [Goodbye::Lost, Goodbye::Close(1012), Goodbye::Close(4001)] {
        let mut sender = Sender::new(config(), true);
        sender.step(ClientInput::Finish);
        sender.closed(how);
        sender.wait(5);
        assert_eq!(sender.log(), "NotStored(0..2), Done");
        assert_eq!(sender.client.accepted(), 2);
    }
}

#[test]
fn a_message_without_a_receipt_is_no_success() {
    let mut sender = Sender::new(config(), true);
    sender.send("c");
    sender.step(ClientInput::Finish);
    sender.closed(Goodbye::Close(4001));
    assert_eq!(sender.log(), "> c, NotStored(0..2), Refused { code: 4001 }");
}

#[test]
fn a_patient_client_waits_for_its_server() {
    let patient = ClientConfig {
        patient: true,
        ..config()
    };
    let mut sender = Sender::new(patient, true);
    sender.step(ClientInput::Finish);
    sender.closed(Goodbye::Lost);
    sender.wait(15);
    sender.join(1, true);
    sender.receipt(2);
    sender.report("stored", 2);
    assert_eq!(sender.log(), "> b, Stored(0..2), close");
}

#[test]
fn a_patient_client_gives_up_after_a_minute() {
    let mut sender = Sender::new(
        ClientConfig {
            patient: true,
            ..config()
        },
        true,
    );
    sender.step(ClientInput::Finish);
    sender.closed(Goodbye::Lost);
    sender.wait(61);
    assert!(sender.log().contains("NotStored(0..2)"));
}

#[test]
fn a_skipped_message_is_in_no_report() {
    let mut sender = Sender::new(config(), true);
    sender.send("oversized");
    sender.send("c");
    sender.closed(Goodbye::Close(1009));
    sender.log.clear();
    sender.join(2, true);
    sender.receipt(3);
    sender.report("stored", 3);
    sender.send("oversized");
    sender.step(ClientInput::Finish);
    assert_eq!(sender.log(), "> c, Stored(0..2), Stored(3..4), close");
}

#[test]
fn a_backlog_pauses_the_sender_only_while_reports_arrive() {
    let small = ClientConfig {
        queue_bytes: 4 << 20,
        ..config()
    };
    let mut sender = Sender::new(small, true);
    let fill = |sender: &mut Sender, numbers: [u64; 2]| {
        for number in numbers {
            sender.send(&"x".repeat(3 << 20));
            sender.receipt(number);
        }
        sender.send("y");
        sender.log()
    };
    assert_eq!(fill(&mut sender, [3, 4]), "> x, > x, Full");
    sender.report("stored", 4);
    assert_eq!(sender.log(), "Stored(0..4), Room");
    assert_eq!(fill(&mut sender, [5, 6]), "> x, > x, Full");
    sender.wait(30);
    assert_eq!(sender.log(), "NotStored(4..6), Room");
    assert_eq!(fill(&mut sender, [7, 8]), "> x, > x, NotStored(6..8), > y");
}
