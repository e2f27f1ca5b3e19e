//! The older forms of `step`, with which the runtime has to ask for pings.

use mles_sansio::Frame;
use mles_sansio::client::{ClientAction, ClientEvent};

use super::harness::{Run, config};

fn handle(run: &mut Run, event: ClientEvent) -> Vec<ClientAction> {
    run.client.handle(run.now, event).collect()
}

/// A connected client that watches its connection.
fn watched(marks: bool) -> Run {
    let mut run = Run::new(config());
    run.client.watch_connections();
    run.client.server_marks(marks);
    run.opened();
    match run.mark.clone() {
        Some(frame) => run.receive(frame),
        None => run.wait(5.0),
    }
    run.log();
    run
}

/// A client that wants a ping, because a quarter of its queue is unconfirmed.
fn wanting_a_ping() -> Run {
    let mut run = watched(true);
    let conn = run.conn;
    for _ in 0..=config().queue_messages / 4 {
        let frame = Frame::text("x");
        handle(&mut run, ClientEvent::Send { frame });
        handle(&mut run, ClientEvent::Written { conn });
    }
    run
}

#[test]
fn a_ping_is_taken_once_and_its_pong_confirms_messages() {
    let mut run = wanting_a_ping();
    assert_eq!(run.client.take_ping(run.now), Some(run.conn));
    assert_eq!(run.client.take_ping(run.now), None);
    run.client.ponged(run.now, run.conn).for_each(drop);
    assert_eq!(run.client.unconfirmed(), 0);
}

/// RFC 6455, section 5.5.1: nothing follows the close frame.
#[test]
fn no_ping_follows_a_close_frame() {
    let mut run = wanting_a_ping();
    let close = ClientAction::Close { conn: run.conn };
    assert_eq!(handle(&mut run, ClientEvent::Finish), [close]);
    assert_eq!(run.client.take_ping(run.now), None);
}

#[test]
fn each_setter_has_the_effect_of_its_input() {
    let mut run = Run::new(config());
    run.client.resend_after_crash();
    run.client.server_marks(true);
    run.client.server_has_entries(true);
    run.opened();
    assert!(run.client.options().resend_after_crash);
    assert!(run.header["entries"].is_string());
}

#[test]
fn received_data_postpones_the_ping() {
    let mut run = watched(true);
    run.wait(29.0);
    run.client.received(run.now);
    run.wait(29.9);
    assert_eq!(run.pings.pop(), None);
    run.wait(0.1);
    assert_eq!(run.pings.pop(), Some(run.conn));
}

#[test]
fn a_server_that_stops_its_pings_is_dropped() {
    let mut run = watched(false);
    for _ in 0..2 {
        run.wait(24.0);
        run.client.pinged(run.now);
    }
    run.wait(95.9);
    assert_eq!(run.log(), "");
    run.wait(0.1);
    assert_eq!(run.log(), "drop, waiting");
}

#[test]
fn a_client_that_does_not_read_needs_no_pong() {
    let mut run = watched(true);
    run.send_message("a");
    run.wait(1.0);
    for _ in 0..6 {
        run.client.reading_paused(run.now);
        run.wait(29.0);
    }
    assert_eq!(run.log(), "> a");
    assert_eq!(run.client.unconfirmed(), 0);
}

#[test]
fn a_taken_uid_gets_a_suffix() {
    let mut run = Run::new(config());
    run.client.rename_if_taken();
    run.opened();
    run.closed(4002);
    assert_eq!(&*run.client.config().uid, "alice-2");
}

#[test]
fn the_number_of_a_skipped_message_is_taken_once() {
    let mut run = Run::new(config());
    run.client.leave_out_too_big();
    run.client.server_marks(true);
    run.opened();
    run.replay_and_mark("x");
    run.send_message("a bbbbbb c");
    run.closed(1009);
    run.again();
    let conn = run.conn;
    for frame in [
        Frame::text("x"),
        Frame::text("a"),
        run.mark.clone().unwrap(),
    ] {
        handle(&mut run, ClientEvent::Frame { conn, frame });
    }
    assert_eq!(run.client.take_left_out(), [1]);
    assert!(run.client.take_left_out().is_empty());
}

#[test]
fn a_delivery_comes_with_its_envelope() {
    let mut run = Run::new(config());
    run.client.server_marks(true);
    run.client.server_has_entries(true);
    run.opened();
    let token = run.header["entries"].as_str().unwrap().to_owned();
    run.replay(&token);
    run.receive(Frame::text("{\"accepted\":0}\n"));
    run.replay_and_mark("");
    let conn = run.conn;
    let frame = Frame::text("{\"uid\":\"bob\",\"ts\":7,\"at\":\"4f1c09ab77e2.1\"}\nhi");
    let actions = run
        .client
        .handle(run.now, ClientEvent::Frame { conn, frame });
    let actions: Vec<_> = actions.with_envelopes().collect();
    let [(ClientAction::Deliver(delivery), Some(envelope))] = &actions[..] else {
        panic!("{actions:?}");
    };
    assert_eq!(delivery.frame, Frame::text("hi"));
    assert_eq!((&*envelope.uid, envelope.ts), ("bob", 7));
}
