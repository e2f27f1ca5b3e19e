//! Own messages: which are confirmed, sent again, or held back.

use mles_sansio::client::{Client, ClientConfig, ClientInput, ClientOutput, Refusal};
use mles_sansio::{ConnId, Frame, Instant, Now, Seed};

use super::harness::{Run, config};

/// Unconfirmed messages wait for the end of the replay, and so do later ones. Messages in the
/// replay are not sent again, nor are earlier ones.
#[test]
fn own_messages_after_a_reconnect() {
    let mut run = Run::open(config(), "");
    run.send_message("a b c d e f");
    run.lost();
    assert_eq!(run.client.unconfirmed(), 6);
    run.send_message("g");
    run.again();
    assert_eq!(
        run.log(),
        "> a, > b, > c, > d, > e, > f, waiting, dial, > header"
    );
    let mut all = run.clone();
    // The history has evicted another client's message, and a and b.
    run.replay("c d");
    run.wait(1.0);
    assert_eq!((run.log(), run.client.unconfirmed()), (String::new(), 7));
    run.wait(1.0);
    assert_eq!(
        run.log(),
        "gap, resent 6, > a, > b, > c, > d, > e, > f, > g",
        "two may be another's"
    );
    // The replay has the last unconfirmed message, so nothing waits for its end.
    all.replay("c d e f");
    assert_eq!(all.log(), "> g");
    assert_eq!(all.client.unconfirmed(), 1);
}

#[test]
fn replayed_messages_confirm_earlier_ones() {
    let mut run = Run::open(config(), "x");
    run.send_message("a b c d e f");
    run.reconnect();
    run.replay("x a y b");
    run.wait(2.0);
    assert_eq!(run.log(), "no gap, old y, resent 4, > c, > d, > e, > f");
}

/// A message counts as accepted when its connection has lasted for 30 s after it was written.
#[test]
fn settled() {
    let mut run = Run::open(config(), "");
    run.send_message("a");
    run.wait(20.0);
    run.send_message("b");
    run.wait(10.0);
    assert_eq!((run.client.accepted(), run.client.unconfirmed()), (1, 1));
    run.lost();
    run.again();
    run.wait(7.0);
    assert_eq!(
        run.log(),
        "> a, > b, waiting, dial, > header, gap, resent 1, > b"
    );
}

/// A message that is too big for the server ends the client, or is skipped and reported.
#[test]
fn too_big_for_the_server() {
    let mut run = Run::open(
        ClientConfig {
            skip_too_big: true,
            ..config()
        },
        "x",
    );
    let mut strict = Run::open(config(), "x");
    for run in [&mut run, &mut strict] {
        run.send_message("a bbbbbb c dddd e");
        run.closed(1009);
    }
    assert!(strict.log().ends_with("Refused { code: 1009 }"));
    run.again();
    run.log();
    run.replay("x a");
    run.wait(2.0);
    assert_eq!(run.log(), "no gap, resent 4, TooBig, > c, > dddd, > e");
    assert_eq!(std::mem::take(&mut run.skipped), [1]);
    run.closed(1009);
    run.again();
    run.log();
    run.replay("x a c");
    run.wait(2.0);
    assert_eq!(run.log(), "no gap, resent 2, TooBig, > e");
    assert_eq!(std::mem::take(&mut run.skipped), [3]);
}

/// Messages that count as accepted are confirmed by a later replay, or reported at the end.
#[test]
fn assumptions() {
    let mut run = Run::open(config(), "");
    run.send_message("a b");
    run.wait(30.0);
    assert_eq!(run.client.unconfirmed(), 0);
    let mut answered = run.clone();
    answered.event(ClientInput::Finish);
    answered.closed(1000);
    assert_eq!(answered.log(), "> a, > b, close, Done");
    run.lost();
    run.event(ClientInput::Finish);
    run.again();
    assert_eq!(
        run.log(),
        "> a, > b, waiting, dial, > header",
        "it waits for the replay"
    );
    let mut forgotten = run.clone();
    run.replay("b");
    run.wait(2.0);
    run.closed(1000);
    assert_eq!(run.log(), "gap, resent 0, close, Done");
    forgotten.replay("x");
    forgotten.wait(2.0);
    forgotten.closed(1000);
    assert_eq!(
        forgotten.log(),
        "gap, old x, resent 0, close, Assumed { messages: 2 }"
    );
}

/// X1.4: the answer to the close frame confirms all messages.
#[test]
fn finished() {
    let mut run = Run::new(config());
    run.send_message("a");
    run.event(ClientInput::Finish);
    run.opened();
    assert_eq!(run.log(), "dial, > header, > a, close");
    assert_eq!(run.client.unconfirmed(), 1);
    run.replay("late");
    run.closed(1000);
    assert_eq!(run.log(), "old late, Done");
    // Nothing to send, and no connection yet.
    let mut run = Run::new(config());
    run.event(ClientInput::Finish);
    assert_eq!(run.log(), "dial, drop, Done");
}

/// If the server drops the connection instead of answering, its history may confirm the messages.
#[test]
fn finishing_without_a_close_reply() {
    let mut run = Run::new(config());
    run.send_message("a");
    run.event(ClientInput::Finish);
    run.opened();
    run.lost();
    run.again();
    let mut never = run.clone();
    run.log();
    run.replay("a");
    assert_eq!(run.log(), "close");
    run.lost();
    assert_eq!(run.log(), "waiting, Done");
    never.log();
    never.wait(7.0 + 15.0);
    assert_eq!(never.log(), "resent 1, > a, close, drop, waiting");
    never.again();
    never.wait(7.0);
    never.lost();
    assert!(never.log().ends_with("close, Unproved { messages: 1 }"));
}

/// With a full queue, messages are refused, and `Room` reports when there is room.
#[test]
fn a_full_queue_refuses_messages() {
    let small = ClientConfig {
        queue_messages: 2,
        queue_bytes: 1000,
        ..config()
    };
    let mut run = Run::open(small.clone(), "");
    let frame = Frame::text("x".repeat(1000));
    assert_eq!(run.client.accepts(&frame), Err(Refusal::TooBig));
    run.send_message("a b c");
    assert_eq!(run.log(), "> a, > b, Full");
    run.wait(29.0);
    assert_eq!(run.log(), "");
    run.wait(1.0);
    assert_eq!(run.log(), "room");
    let frame = Frame::text("x".repeat(500));
    run.event(ClientInput::Send {
        frame: frame.clone(),
    });
    assert_eq!(run.client.accepts(&frame), Err(Refusal::Full), "by bytes");

    let checkpoint = ClientConfig {
        checkpoint: true,
        ..small
    };
    let mut run = Run::open(checkpoint, "");
    run.send_message("a b c");
    assert_eq!(run.log(), "> a, > b, Full, close");
    run.closed(1000);
    assert_eq!(run.log(), "dial, room");
    run.send_message("c");
    run.opened();
    assert_eq!(run.log(), "> header, > c", "nothing is in doubt");
}

/// The next batch follows when the last one is written.
#[test]
fn messages_are_written_in_batches() {
    let mut client = Client::new(config(), &Seed([1; 32])).unwrap();
    let (now, conn) = (Now::default(), ConnId(0));
    for _ in 0..1000 {
        let frame = Frame::text("x");
        let _ = client.step(now, ClientInput::Send { frame }).count();
    }
    let _ = client.step(now, ClientInput::Timeout).count();
    let mut handed = Vec::new();
    for event in std::iter::once(ClientInput::Opened {
        conn,
        features: None,
    })
    .chain(vec![ClientInput::Written { conn }; 4])
    {
        let sent = client
            .step(now, event)
            .filter(|a| matches!(a, ClientOutput::Send { .. }));
        handed.push(sent.count());
    }
    assert_eq!(handed, [257, 256, 256, 232, 0]);
    assert_eq!(client.next_timeout(), Some(Instant::from_micros(2_000_000)));
}
