use std::time::Duration;

use mles_common::dial::DialError;
use mles_sansio::client::{ClientConfig, Goodbye, ServerFeatures};

use super::explainer::RESTART_TIME;
use super::*;
use crate::Event;

const CONN: ConnId = ConnId(0);

fn machine(adapt: impl FnOnce(&mut ClientConfig), receive: bool) -> Machine {
    let mut options = Options::new("alice", "c").receive(receive);
    adapt(&mut options.config);
    Machine::new(&options, None).unwrap()
}

/// Takes the updates so far, and drops the outputs for the socket.
fn updates(machine: &mut Machine) -> Vec<Update> {
    machine.for_socket.clear();
    let update = |report| match report {
        Report::Update(update) => Some(update),
        Report::Advanced(_) => None,
    };
    machine.for_user.drain(..).filter_map(update).collect()
}

fn opened(conn: ConnId) -> ClientInput {
    ClientInput::Opened {
        conn,
        features: None,
    }
}

fn open(machine: &mut Machine) {
    machine.step(ClientInput::Timeout);
    assert_eq!(machine.for_socket, [ClientOutput::Dial { conn: CONN }]);
    machine.step(opened(CONN));
    assert!(updates(machine).contains(&Update::Status(Event::Connected)));
}

#[test]
fn a_full_queue_holds_back_one_message() {
    let adapt = |config: &mut ClientConfig| {
        config.queue_messages = 2;
        config.backoff_first = Duration::ZERO;
    };
    let mut machine = machine(adapt, true);
    open(&mut machine);
    let send = |text: &str| ClientInput::Send {
        frame: Frame::text(text.to_owned()),
    };
    for text in ["a", "b"] {
        machine.step(send(text));
        assert!(machine.takes_messages());
    }
    machine.step(send("c"));
    assert!(!machine.takes_messages());
    // The replay contains "b", which proves that both were accepted.
    machine.step(ClientInput::Written { conn: CONN });
    machine.step(ClientInput::Closed {
        conn: CONN,
        how: Goodbye::Lost,
    });
    let again = ConnId(1);
    machine.step(ClientInput::Timeout);
    machine.step(opened(again));
    updates(&mut machine);
    for text in ["a", "b"] {
        let frame = Frame::text(text);
        machine.step(ClientInput::Frame { conn: again, frame });
    }
    assert!(machine.takes_messages());
    assert_eq!(lock(&machine.progress).accepted, 2);
    let frame = Frame::text("c");
    assert_eq!(
        machine.for_socket.front(),
        Some(&ClientOutput::Send { conn: again, frame })
    );
}

#[test]
fn send_only_clients_get_no_messages() {
    for receive in [true, false] {
        let mut machine = machine(|_| {}, receive);
        open(&mut machine);
        let frame = Frame::text("x");
        machine.step(ClientInput::Frame { conn: CONN, frame });
        let received = |update: &Update| matches!(update, Update::Message(_));
        assert_eq!(updates(&mut machine).iter().any(received), receive);
    }
}

#[track_caller]
fn assert_told(machine: &mut Machine, expected: &str) {
    let why = updates(machine)
        .into_iter()
        .filter_map(|update| match update.status()? {
            Event::Waiting { why } => Some(why.to_string()),
            Event::Ended { why, .. } => Some(why.to_string()),
            Event::Connected | Event::Resumed { .. } | Event::CaughtUp { .. } => None,
        });
    let why: Vec<_> = why.collect();
    assert!(why.len() == 1 && why[0].starts_with(expected), "{why:?}");
}

#[test]
fn waiting_and_ended_texts() {
    for (how, expected) in [
        (Goodbye::Lost, "the connection is lost; trying again in 0."),
        (Goodbye::Close(1012), "the server restarts; "),
        (Goodbye::Close(4008), "messages were read too slowly; "),
        (
            Goodbye::Close(1001),
            "the server has closed the connection (1001); ",
        ),
    ] {
        let mut machine = machine(|_| {}, true);
        open(&mut machine);
        machine.step(ClientInput::Closed { conn: CONN, how });
        assert_told(&mut machine, expected);
        assert!(!machine.has_ended);
    }
    for patient in [true, false] {
        let mut machine = machine(|config| config.patient = patient, true);
        machine.step(ClientInput::Timeout);
        machine.dial_failed(CONN, passing());
        let later = if patient { "; trying again in 0." } else { "" };
        assert_told(&mut machine, &format!("nobody listens at h:1{later}"));
        assert_eq!(machine.has_ended, !patient);
    }
}

#[test]
fn a_port_that_has_worked_is_not_blamed() {
    let address = mles_common::io::address::Address::parse("wss://h:1").unwrap();
    let refused = std::io::ErrorKind::ConnectionRefused.into();
    let down = "nobody listens at h:1: the server is not running; ";
    for (how, is_late, expected) in [
        (Goodbye::Close(1012), false, "the server restarts; "),
        (Goodbye::Close(1012), true, down),
        (Goodbye::Lost, false, down),
    ] {
        let mut machine = machine(|config| config.backoff_first = Duration::ZERO, true);
        open(&mut machine);
        machine.step(ClientInput::Closed { conn: CONN, how });
        updates(&mut machine);
        if is_late {
            machine.explainer.last_closed = Some((how, Instant::now() - RESTART_TIME));
        }
        machine.step(ClientInput::Timeout);
        machine.dial_failed(ConnId(1), DialError::from_tcp(&address, &refused));
        assert_told(&mut machine, expected);
    }
}

/// The public server rejects clients like this.
#[test]
fn repeated_closes_without_a_code() {
    let at_once = |config: &mut ClientConfig| config.backoff_first = Duration::ZERO;
    let mut machine = machine(at_once, true);
    for (conn, expected) in [
        (0, "the server has closed the connection (1005); "),
        (1, "the server closes the connection again and again"),
    ] {
        let conn = ConnId(conn);
        machine.step(ClientInput::Timeout);
        machine.step(opened(conn));
        updates(&mut machine);
        let how = Goodbye::Close(1005);
        machine.step(ClientInput::Closed { conn, how });
        assert_told(&mut machine, expected);
    }
}

#[test]
fn a_ping_is_cancelled_when_its_connection_closes() {
    let (conn, how) = (CONN, Goodbye::Lost);
    for (event, expected) in [
        (ClientInput::Timeout, true),
        (ClientInput::Finish, false),
        (ClientInput::Closed { conn, how }, false),
    ] {
        // One message fills this queue so far that the client asks for a pong.
        let mut machine = machine(|config| config.queue_messages = 2, true);
        machine.step(ClientInput::Timeout);
        let mut features = ServerFeatures::default();
        features.marks_live = true;
        machine.step(ClientInput::Opened {
            conn,
            features: Some(features),
        });
        let frame = Frame::text("a");
        machine.step(ClientInput::Send { frame });
        machine.step(ClientInput::Written { conn });
        machine.step(event);
        assert_eq!(machine.needs_ping, expected);
    }
}

fn passing() -> DialError {
    DialError::temporary("nobody listens at h:1".to_owned())
}
