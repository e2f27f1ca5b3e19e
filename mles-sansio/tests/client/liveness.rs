//! Keep-alive: silence closes a connection, and pongs confirm messages.

use mles_sansio::client::{ClientConfig, ClientInput};

use super::harness::{Run, config};

/// A client with keep-alive, on a server that marks the end of a replay or not.
fn watched(marks: bool) -> Run {
    let mut run = Run::new(ClientConfig {
        keep_alive: true,
        ..config()
    });
    run.features().marks_live = marks;
    run.opened();
    match run.mark.clone() {
        Some(frame) => run.receive(frame),
        None => run.wait(5.0),
    }
    run.log();
    run
}

/// Sends the ping that is due.
#[track_caller]
fn ping(run: &mut Run) {
    assert_eq!(run.pings.pop(), Some(run.conn));
    assert_eq!(run.pings.pop(), None, "one at a time");
}

fn pong(run: &mut Run) {
    let outputs = run
        .client
        .step(run.now, ClientInput::Pong { conn: run.conn });
    assert_eq!(outputs.count(), 0);
}

/// M2.4: a pong confirms all messages written before its ping.
#[test]
fn a_pong_confirms_messages() {
    let mut run = watched(true);
    run.send_message("a b");
    run.wait(0.9);
    assert_eq!(run.pings.pop(), None);
    run.wait(0.1);
    ping(&mut run);
    run.send_message("c");
    assert_eq!(run.client.unconfirmed(), 3);
    pong(&mut run);
    assert_eq!((run.client.accepted(), run.client.unconfirmed()), (2, 1));
    // However long the connection lasts, nothing else confirms them.
    run.wait(1.0);
    ping(&mut run);
    run.wait(29.0);
    assert_eq!(run.client.unconfirmed(), 1);
    run.lost();
    run.event(ClientInput::Finish);
    run.again();
    assert_eq!(run.log(), "> a, > b, > c, waiting, dial, > header");
}

/// A sender that waits for room gets it with the next pong.
#[test]
fn a_full_queue_is_confirmed_early() {
    let mut run = watched(true);
    let messages = ClientConfig::new("", "").queue_messages / 4 + 1;
    let words = vec!["x"; messages].join(" ");
    run.send_message(&words);
    ping(&mut run);
    pong(&mut run);
    assert_eq!(run.client.unconfirmed(), 0);
}

/// The TCP stack of a hanging server acknowledges data, but the server sends nothing.
#[test]
fn silence_closes_a_connection() {
    let mut run = watched(true);
    run.wait(29.0);
    run.event(ClientInput::Heard);
    run.wait(29.9);
    assert_eq!(run.pings.pop(), None, "it was heard");
    run.wait(0.1);
    ping(&mut run);
    run.wait(20.0);
    // A part of a large message. A pong can't overtake it.
    run.event(ClientInput::Heard);
    run.wait(29.9);
    assert_eq!(run.log(), "");
    run.wait(0.1);
    assert_eq!(run.log(), "drop, waiting");
}

/// Other servers get no pings. Their own pings show the interval, and what was written during their
/// silence does not count as accepted.
#[test]
fn servers_that_get_no_pings() {
    let mut run = watched(false);
    run.send_message("a");
    run.wait(600.0);
    assert_eq!(run.pings.pop(), None);
    assert_eq!(run.client.unconfirmed(), 1, "it has said nothing since");
    run.event(ClientInput::Heard);
    run.wait(0.0);
    assert_eq!(run.client.unconfirmed(), 0);
    for _ in 0..2 {
        run.wait(24.0);
        run.event(ClientInput::Pinged);
    }
    run.log();
    run.wait(95.9);
    assert_eq!(run.log(), "");
    run.wait(0.1);
    assert_eq!(run.log(), "drop, waiting");
}

/// A user who sends and receives nothing still gets room in the queue.
#[test]
fn a_user_who_does_not_receive_can_still_send() {
    let mut run = watched(true);
    run.send_message("a");
    run.wait(1.0);
    ping(&mut run);
    for _ in 0..6 {
        run.event(ClientInput::ReadingPaused);
        run.wait(29.0);
    }
    assert_eq!(run.log(), "> a");
    assert_eq!(run.client.unconfirmed(), 0);
}
