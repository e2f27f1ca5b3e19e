//! The inputs and outputs of `Client::step`.

use std::time::Duration;

use mles_sansio::client::{
    ClientConfig, ClientInput, ClientNotice, ClientOutput, Goodbye, ServerFeatures,
};
use mles_sansio::{ConnId, Frame};

use super::harness::{Run, config};

impl Run {
    fn step(&mut self, input: ClientInput) -> Vec<ClientOutput> {
        self.client.step(self.now, input).collect()
    }

    /// Advances the time to the next timeout. Returns the seconds until then, and the outputs.
    fn step_timeout(&mut self) -> (u64, Vec<ClientOutput>) {
        let at = self.client.next_timeout().unwrap();
        let seconds = at.since(self.now.mono).as_secs();
        self.now.mono = at;
        (seconds, self.step(ClientInput::Timeout))
    }

    /// Opens the connection to a server that marks the end of a replay. Returns the header.
    fn step_opened(&mut self, has_entries: bool) -> serde_json::Value {
        let (conn, mut features) = (self.conn, ServerFeatures::default());
        (features.marks_live, features.has_entries) = (true, has_entries);
        let outputs = self.step(ClientInput::Opened {
            conn,
            features: Some(features),
        });
        let ClientOutput::Send { frame, .. } = &outputs[0] else {
            panic!("{outputs:?}");
        };
        serde_json::from_slice(&frame.payload).unwrap()
    }

    fn step_text(&mut self, text: &str) -> Vec<ClientOutput> {
        let (conn, frame) = (self.conn, Frame::text(text.to_owned()));
        self.step(ClientInput::Frame { conn, frame })
    }
}

/// A client with keep-alive that has received an empty replay.
fn with_keep_alive() -> Run {
    let mut run = Run::new(ClientConfig {
        keep_alive: true,
        ..config()
    });
    let header = run.step_opened(false);
    run.step_text(header["live"].as_str().unwrap());
    run
}

#[test]
fn a_ping_is_an_output_and_its_pong_confirms_messages() {
    // M2.4
    let mut run = with_keep_alive();
    let conn = run.conn;
    run.send_message("a");
    assert_eq!(run.step_timeout(), (1, vec![ClientOutput::Ping { conn }]));
    assert_eq!(run.step(ClientInput::Timeout), [], "one ping at a time");
    assert_eq!(run.client.accepted(), 0);
    assert_eq!(run.step(ClientInput::Pong { conn }), []);
    assert_eq!(run.client.accepted(), 1);
}

#[test]
fn each_sign_of_life_delays_the_ping() {
    use ClientInput::{Heard, Pinged, ReadingPaused};
    for input in [Heard, Pinged, ReadingPaused] {
        let mut run = with_keep_alive();
        let conn = run.conn;
        run.wait(20.0);
        assert_eq!(run.step(input), []);
        assert_eq!(run.step_timeout(), (30, vec![ClientOutput::Ping { conn }]));
    }
}

#[test]
fn a_delivery_contains_its_envelope() {
    let mut run = Run::new(config());
    let header = run.step_opened(true);
    run.step_text(header["entries"].as_str().unwrap());
    run.step_text("{\"accepted\":0}\n");
    run.step_text(header["live"].as_str().unwrap());
    let outputs = run.step_text("{\"uid\":\"bob\",\"ts\":5,\"at\":\"000000000001.1\"}\nhello");
    let [ClientOutput::Deliver { delivery, envelope }] = &outputs[..] else {
        panic!("{outputs:?}");
    };
    let envelope = envelope.as_ref().unwrap();
    assert_eq!(delivery.text(), Some("hello"));
    assert_eq!((&*envelope.uid, envelope.ts), ("bob", 5));
}

#[test]
fn a_skipped_message_comes_with_its_number() {
    let mut run = Run::open(
        ClientConfig {
            skip_too_big: true,
            ..config()
        },
        "x",
    );
    run.send_message("a bbbbbb");
    run.closed(1009);
    run.again();
    run.replay("x a");
    let (frame, number) = (Frame::text("bbbbbb"), 1);
    let (_, outputs) = run.step_timeout();
    assert_eq!(
        outputs.last(),
        Some(&ClientOutput::Skipped { frame, number })
    );
    assert!(
        !outputs
            .iter()
            .any(|it| matches!(it, ClientOutput::Refused { .. }))
    );
}

#[test]
fn a_taken_name_is_replaced_if_the_option_is_set() {
    let mut run = Run::new(ClientConfig {
        rename_if_taken: true,
        ..config()
    });
    run.opened();
    let (conn, how) = (run.conn, Goodbye::Close(4002));
    let outputs = run.step(ClientInput::Closed { conn, how });
    assert!(matches!(outputs[..], [ClientOutput::Dial { .. }]));
    assert_eq!(&*run.client.config().uid, "alice-2");
}

#[test]
fn retry_after_counts_only_for_the_current_dial() {
    let failed = |conn, seconds| ClientInput::Failed {
        conn,
        lasting: false,
        retry_after: Some(Duration::from_secs(seconds)),
    };
    for (asked, expected) in [(None, 0), (Some(40), 40), (Some(4000), 300)] {
        let patient = true;
        let mut run = Run::new(ClientConfig {
            patient,
            ..config()
        });
        let (conn, lasting) = (run.conn, false);
        assert_eq!(run.step(failed(ConnId(9), 100)), []);
        let plain = ClientInput::Failed {
            conn,
            lasting,
            retry_after: None,
        };
        let outputs = run.step(asked.map_or(plain, |seconds| failed(conn, seconds)));
        let [ClientOutput::Notice(ClientNotice::Waiting { delay, .. })] = outputs[..] else {
            panic!("{outputs:?}");
        };
        assert_eq!(delay.as_secs(), expected);
    }
}
