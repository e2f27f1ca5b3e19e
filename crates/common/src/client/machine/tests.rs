use std::time::Duration;

use mles_sansio::client::Goodbye;

use super::explainer::RESTART_TIME;
use super::*;
use crate::client::dial::DialError;

const CONN: ConnId = ConnId(0);

fn machine(adapt: impl FnOnce(&mut ClientConfig), receive: bool) -> Machine {
    let mut config = ClientConfig::new("alice", "c");
    adapt(&mut config);
    Machine::new(config, receive).unwrap()
}

fn next_action(machine: &mut Machine) -> Option<Action> {
    let output = machine.next_output()?;
    let Output::Action(action, _) = output else {
        panic!("{output:?}");
    };
    Some(action)
}

fn actions(machine: &mut Machine, event: ClientEvent) -> Vec<Action> {
    machine.handle(event);
    std::iter::from_fn(|| next_action(machine)).collect()
}

fn open(machine: &mut Machine) {
    let dial = actions(machine, ClientEvent::Timeout);
    assert_eq!(dial, [Action::Dial(CONN)]);
    let opened = actions(machine, ClientEvent::Opened { conn: CONN });
    assert!(opened.contains(&Action::Tell(Event::Connected)));
}

#[test]
fn a_full_queue_holds_back_one_message() {
    let adapt = |config: &mut ClientConfig| {
        config.queue_messages = 2;
        config.backoff_first = Duration::ZERO;
    };
    let mut machine = machine(adapt, true);
    open(&mut machine);
    let send = |text: &str| ClientEvent::Send {
        frame: Frame::text(text.to_owned()),
    };
    for text in ["a", "b"] {
        machine.handle(send(text));
        assert!(machine.takes_messages());
    }
    machine.handle(send("c"));
    assert!(!machine.takes_messages());
    // The replay contains "b", which proves that both were accepted.
    machine.handle(ClientEvent::Written { conn: CONN });
    machine.handle(ClientEvent::Closed {
        conn: CONN,
        how: Goodbye::Lost,
    });
    let again = ConnId(1);
    machine.handle(ClientEvent::Timeout);
    machine.handle(ClientEvent::Opened { conn: again });
    while next_action(&mut machine).is_some() {}
    for text in ["a", "b"] {
        let frame = Frame::text(text);
        machine.handle(ClientEvent::Frame { conn: again, frame });
    }
    assert!(machine.takes_messages());
    assert_eq!(machine.progress().accepted(), 2);
    assert_eq!(
        next_action(&mut machine),
        Some(Action::Send(again, Frame::text("c")))
    );
}

#[test]
fn send_only_clients_get_no_messages() {
    for receive in [true, false] {
        let mut machine = machine(|_| {}, receive);
        open(&mut machine);
        let frame = Frame::text("x");
        let told = actions(&mut machine, ClientEvent::Frame { conn: CONN, frame });
        let received = |action: &Action| matches!(action, Action::Tell(Event::Received(_)));
        assert_eq!(told.iter().any(received), receive);
    }
}

#[track_caller]
fn assert_told(machine: &mut Machine, expected: &str) {
    let told = std::iter::from_fn(|| next_action(machine));
    let why = told.filter_map(|action| match action {
        Action::Tell(Event::Waiting { why } | Event::Ended { why, .. }) => Some(why),
        Action::Tell(_)
        | Action::Dial(_)
        | Action::Send(..)
        | Action::Close(_)
        | Action::Drop(_) => None,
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
        machine.handle(ClientEvent::Closed { conn: CONN, how });
        assert_told(&mut machine, expected);
        assert!(!machine.has_ended());
    }
    for patient in [true, false] {
        let mut machine = machine(|config| config.patient = patient, true);
        machine.handle(ClientEvent::Timeout);
        machine.failed(CONN, passing());
        let later = if patient { "; trying again in 0." } else { "" };
        assert_told(&mut machine, &format!("nobody listens at h:1{later}"));
        assert_eq!(machine.has_ended(), !patient);
    }
}

#[test]
fn a_port_that_has_worked_is_not_blamed() {
    let address = crate::io::address::Address::parse("wss://h:1").unwrap();
    let refused = std::io::ErrorKind::ConnectionRefused.into();
    let down = "nobody listens at h:1: the server is not running; ";
    for (how, is_late, expected) in [
        (Goodbye::Close(1012), false, "the server restarts; "),
        (Goodbye::Close(1012), true, down),
        (Goodbye::Lost, false, down),
    ] {
        let mut machine = machine(|config| config.backoff_first = Duration::ZERO, true);
        open(&mut machine);
        actions(&mut machine, ClientEvent::Closed { conn: CONN, how });
        if is_late {
            machine.explainer.last_closed = Some((how, Instant::now() - RESTART_TIME));
        }
        actions(&mut machine, ClientEvent::Timeout);
        machine.failed(ConnId(1), DialError::from_tcp(&address, &refused));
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
        machine.handle(ClientEvent::Timeout);
        machine.handle(ClientEvent::Opened { conn });
        while next_action(&mut machine).is_some() {}
        let how = Goodbye::Close(1005);
        machine.handle(ClientEvent::Closed { conn, how });
        assert_told(&mut machine, expected);
    }
}

#[test]
fn a_ping_is_cancelled_when_its_connection_closes() {
    let (conn, how) = (CONN, Goodbye::Lost);
    for (event, expected) in [
        (ClientEvent::Timeout, Some(CONN)),
        (ClientEvent::Finish, None),
        (ClientEvent::Closed { conn, how }, None),
    ] {
        // One message fills this queue so far that the client asks for a pong.
        let mut machine = machine(|config| config.queue_messages = 2, true);
        let _heard = machine.watch_connections();
        machine.handle(ClientEvent::Timeout);
        machine.opened(CONN, true);
        let frame = Frame::text("a");
        machine.handle(ClientEvent::Send { frame });
        machine.handle(ClientEvent::Written { conn });
        machine.handle(event);
        assert_eq!(machine.take_ping(), expected);
        assert_eq!(machine.take_ping(), None);
    }
}

fn passing() -> DialError {
    DialError {
        permanent: false,
        text: "nobody listens at h:1".to_owned(),
    }
}
