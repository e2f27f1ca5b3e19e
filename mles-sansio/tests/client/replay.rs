//! Replays: which frames are known, and where messages may be missing.

use std::time::Duration;

use mles_sansio::client::ClientConfig;

use super::harness::{Run, config};

/// J2.1: the first frames are from the history, until 2 s of silence.
#[test]
fn history_and_live() {
    let mut run = Run::new(config());
    run.opened();
    run.replay("+alice one");
    run.wait(1.9);
    run.replay("two");
    run.wait(2.1);
    run.replay("three");
    assert_eq!(
        run.log(),
        "dial, > header, old alice joined, old one, old two, resent 0, new three"
    );
}

/// J2.1, L2.7: known messages are not delivered again, even if equal ones followed.
#[test]
fn duplicates_after_a_reconnect() {
    let mut run = Run::open(config(), "+bob ok one ok");
    run.send_message("mine");
    run.reconnect();
    run.replay("+bob ok one ok mine +alice");
    assert_eq!(run.log(), "");
    run.replay("ok two +bob");
    assert_eq!(run.log(), "no gap, old ok, old two, old bob joined");
    run.wait(2.0);
    assert_eq!(run.log(), "resent 0");
    run.replay("two");
    assert_eq!(run.log(), "new two");
}

/// M3.3: evicted messages can't be known. The notice precedes the first message after the gap.
#[test]
fn gaps() {
    for (known, replay, expected) in [
        ("one two", "two three", "no gap, old three, resent 0"),
        ("one two", "three", "gap, old three, resent 0"),
        ("one two", "one two", "no gap, resent 0"),
        // The server restarted, or keeps no history.
        ("one two", "", "gap, resent 0"),
        // Only the own announcement: nobody has sent anything.
        ("", "+alice", "no gap, resent 0"),
        ("", "+alice +bob", "old bob joined, no gap, resent 0"),
        ("", "+alice +bob x", "old bob joined, gap, old x, resent 0"),
        ("", "", "gap, resent 0"),
    ] {
        let mut run = Run::open(config(), known);
        run.reconnect();
        run.replay(replay);
        run.wait(7.0);
        assert_eq!(run.log(), expected, "{replay} after {known}");
    }
}

/// J1.2: silence before the first frame does not end a replay, because the server may be pinging
/// the old session.
#[test]
fn the_first_frame_of_a_replay_may_be_late() {
    let mut run = Run::open(config(), "x");
    run.send_message("a");
    run.reconnect();
    run.wait(6.9);
    assert_eq!(run.log(), "");
    run.replay("x a");
    assert_eq!((run.log(), run.client.unconfirmed()), (String::new(), 0));
    // While known frames are missing, silence does not end it for up to 60 s.
    let mut run = Run::open(config(), "x y z");
    run.send_message("a");
    run.reconnect();
    run.replay("x y");
    run.wait(50.0);
    assert_eq!(run.log(), "");
    run.wait(10.0);
    assert_eq!(run.log(), "no gap, resent 1, > a");
    // An announcement alone proves nothing: bob may have joined a server that lost its history.
    let mut run = Run::open(config(), "+bob x y z");
    run.send_message("a");
    run.reconnect();
    run.replay("+bob");
    run.wait(2.0);
    assert_eq!(run.log(), "no gap, resent 1, > a");
}

/// A connection to a server that marks the end of a replay, or not.
fn opened(marks: bool) -> Run {
    opened_with(config(), marks)
}

fn opened_with(config: ClientConfig, marks: bool) -> Run {
    let mut run = Run::new(config);
    run.features().marks_live = marks;
    run.opened();
    assert_eq!(run.mark.is_some(), marks);
    run.log();
    run
}

/// A client that has received this replay and the mark.
fn marked(replay: &str) -> Run {
    let mut run = opened(true);
    run.replay_and_mark(replay);
    run
}

/// The log of a new connection with this replay and the mark.
fn resume(run: &mut Run, replay: &str) -> String {
    run.reconnect();
    run.replay_and_mark(replay)
}

/// J2.7, J2.8: the mark is exact, however late or slowly the history arrives.
#[test]
fn a_mark_ends_the_replay() {
    let mut run = opened(true);
    run.wait(5.0); // The server pings the old session (J1.2).
    run.replay("one");
    run.wait(3.0);
    run.replay("two");
    assert_eq!(run.log(), "old one, old two");
    assert_eq!(run.replay_and_mark(""), "resent 0");
    run.replay("three");
    assert_eq!(run.log(), "new three");
    // An empty history ends at once.
    let mut run = opened(true);
    assert_eq!(run.replay_and_mark(""), "resent 0");
    run.replay("one");
    assert_eq!(run.log(), "new one");
}

/// J2.6, M3.12: the history has lost an image, and still has older texts.
#[test]
fn old_images_are_gone() {
    let [old, recent] = ["x", "y"].map(|byte| byte.repeat(1000));
    let mut run = marked(&format!("ok {old} hi ok {recent} hi"));
    assert_eq!(
        resume(&mut run, &format!("ok hi ok {recent} hi ok")),
        "no gap, old ok, resent 0"
    );
}

/// J2.6, J2.7: lost messages are sent again as soon as the mark shows that the history lacks them.
#[test]
fn unconfirmed_messages_are_resent_at_the_mark() {
    let mut run = marked("one");
    run.send_message("mine");
    assert_eq!(
        resume(&mut run, "one two"),
        "no gap, old two, resent 1, > mine"
    );
}

/// P4: in a network, a server may have received messages late that are older than known ones.
#[test]
fn late_messages_are_new_among_known_ones() {
    let mut run = marked("");
    run.replay("a b c d");
    run.send_message("mine");
    run.reconnect();
    run.replay("x a b y mine c d z");
    assert_eq!(run.log(), "");
    assert_eq!(
        run.replay_and_mark(""),
        "no gap, old x, old y, old z, resent 0"
    );
    // Their order has changed since they were delivered.
    assert_eq!(resume(&mut run, "x a b y mine c d z"), "no gap, resent 0");
}

/// P4: in a network, own messages may be missing in a replay or have changed places. The others are neither
/// delivered nor sent again.
#[test]
fn own_messages_in_the_history_of_a_network() {
    for (replay, expected) in [
        ("x a d b c e f", "no gap, resent 0"),
        ("x a b d e f y", "no gap, old y, resent 0"),
        // The last ones have not arrived.
        ("x a c b d", "no gap, resent 2, > e, > f"),
        // Those that count as accepted are not sent again.
        ("x", "no gap, resent 3, > d, > e, > f"),
        // Another one has said the same.
        ("x a b c d e f c", "no gap, old c, resent 0"),
    ] {
        let mut run = marked("x");
        run.send_message("a b c");
        run.wait(30.0);
        run.send_message("d e f");
        assert_eq!(run.client.unconfirmed(), 3);
        assert_eq!(resume(&mut run, replay), expected, "{replay}");
    }
}

/// J2.6: equal messages of others are neither lost nor taken for own ones, and own ones are not sent again.
#[test]
fn equal_messages_of_others() {
    let mut run = marked("x");
    run.send_message("0 1 0 1");
    assert!(resume(&mut run, "x 1 1 0 0").ends_with("resent 4, > 0, > 1, > 0, > 1"));

    // The history has evicted the own one.
    let mut run = marked("x");
    run.send_message("ok");
    run.replay("y");
    run.send_message("hello");
    run.wait(30.0);
    assert_eq!(resume(&mut run, "y hello ok"), "no gap, old ok, resent 0");

    let mut run = marked("x");
    run.send_message("hi b c");
    run.wait(30.0);
    run.replay("y");
    run.send_message("hi e f");
    assert_eq!(resume(&mut run, "y hi e f"), "no gap, resent 0");

    // An announcement is not a place in the history.
    let mut run = marked("x");
    run.send_message("a b");
    assert_eq!(resume(&mut run, "a b"), "gap, resent 0");
    run.replay("+bob");
    let log = resume(&mut run, "a b +bob");
    assert_eq!(log, "old bob joined, gap, resent 0");

    // The own one is sent on the new connection.
    let mut run = marked("x");
    run.send_message("a");
    run.wait(30.0);
    run.lost();
    run.send_message("hi");
    run.again();
    run.log();
    assert_eq!(run.replay_and_mark("x a hi"), "no gap, old hi, resent 0");
    assert_eq!(run.client.unconfirmed(), 1);

    // Where the history begins is not certain.
    let mut run = marked("x");
    run.send_message("ok no hi");
    run.replay("y");
    run.send_message("ok");
    run.wait(30.0);
    assert_eq!(resume(&mut run, "y ok hi"), "no gap, old hi, resent 0");

    // The own ones are lost.
    let mut run = marked("x");
    run.send_message("a");
    run.wait(30.0);
    run.send_message("hello ok");
    let log = resume(&mut run, "x a ok");
    assert_eq!(log, "no gap, old ok, resent 2, > hello, > ok");
}

/// J2.6: messages that are too big for the server are no gap between those that arrived.
#[test]
fn a_message_that_was_too_big() {
    let mut run = opened_with(
        ClientConfig {
            skip_too_big: true,
            ..config()
        },
        true,
    );
    run.replay_and_mark("x");
    run.send_message("a bbbbbb c dddd e");
    for (replay, expected) in [
        ("x a", "no gap, resent 4, TooBig, > c, > dddd, > e"),
        ("x a c", "no gap, resent 2, TooBig, > e"),
    ] {
        run.closed(1009);
        run.again();
        run.log();
        assert_eq!(run.replay_and_mark(replay), expected);
    }
}

/// J2.7: messages to a server that lost its history are new, even if they equal old ones.
#[test]
fn a_server_lost_its_history() {
    let mut run = marked("");
    run.replay("a b ok");
    assert_eq!(
        resume(&mut run, "hello ok"),
        "gap, old hello, old ok, resent 0"
    );
}

/// J2.7: a uid that joined again does not show that the history is complete.
#[test]
fn a_gap_behind_a_known_announcement() {
    let gap = |known: &str, replay: &str| {
        let mut run = marked("");
        run.replay(known);
        resume(&mut run, replay)
    };
    assert_eq!(gap("+bob a", "+bob b"), "gap, old b, resent 0");
    assert_eq!(gap("+bob", "+bob b"), "no gap, old b, resent 0");
}

/// J2.7: in a network, a connection that ends before the mark neither repeats nor loses a message.
#[test]
fn an_incomplete_replay_of_a_network() {
    let mut run = marked("");
    run.replay("a b c d e");
    run.reconnect();
    run.replay("x a b c");
    run.lost();
    assert_eq!(run.log(), "no gap, old x, waiting");
    // The server has lost its history, and somebody repeats a message.
    run.again();
    run.log();
    run.replay("y e");
    run.lost();
    assert_eq!(run.log(), "no gap, old y, waiting");
    run.again();
    run.log();
    assert_eq!(run.replay_and_mark("y e"), "no gap, old e, resent 0");
}

/// J2.7: if the connection ends before the mark, or the history is long, its frames are delivered
/// without it.
#[test]
fn an_incomplete_replay_is_delivered() {
    let mut run = marked("");
    run.replay("a b");
    run.reconnect();
    run.replay("a b c");
    run.lost();
    assert_eq!(run.log(), "no gap, old c, waiting");
    run.again();
    run.log();
    run.replay("a b c");
    run.replay(&"d".repeat(1 << 20));
    run.replay("e");
    assert!(run.log().ends_with("d, old e"));
}

/// J2.8: without a mark, a steady stream counts as live after the first pause, or after 2 s.
#[test]
fn a_pause_ends_the_replay_of_older_servers() {
    let mut run = opened(false);
    run.replay("one two");
    run.wait(0.3);
    run.replay("three");
    assert_eq!(run.log(), "old one, old two, resent 0, new three");
    let mut run = opened(false);
    for _ in 0..21 {
        run.replay("x");
        run.wait(0.1);
    }
    let log = run.log();
    assert!(log.ends_with("old x, resent 0, new x"), "{log}");
    // A few round trips may take longer.
    let mut run = Run::new(config());
    run.features().marks_live = false;
    run.now.mono = run.now.mono + Duration::from_secs(1);
    run.opened();
    run.replay("one");
    run.wait(0.9);
    run.replay("two");
    run.wait(1.0);
    run.replay("three");
    let expected = "dial, > header, old one, old two, resent 0, new three";
    assert_eq!(run.log(), expected);
}

/// H2.1: if the header has no room for a mark, it is left out.
#[test]
fn long_names_leave_no_room_for_a_mark() {
    let mut run = Run::new(ClientConfig::new("a".repeat(4060), "c"));
    run.features().marks_live = true;
    run.opened();
    assert_eq!((run.log().as_str(), run.mark), ("dial, > header", None));
}

/// A publisher on a busy channel, whose connection is cut again and again: it sends again what was lost, and nothing else.
#[test]
fn a_long_history_after_each_cut() {
    let mut seed = 7_u64;
    let mut random = |below: u64| {
        seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (seed >> 33) % below
    };
    let mut run = marked("");
    let mut history: Vec<String> = Vec::new();
    let (mut next_cut, mut lost) = (5, 0);
    // Others are on another server, which is away at times.
    let (mut away, mut late) = (0, Vec::new());
    for number in 1..5000_u64 {
        late.extend(["b", "c"].map(|others| format!("{others}:{number}")));
        if away == 0 {
            late.iter().for_each(|message| run.replay(message));
            history.append(&mut late);
            away = if random(100) == 0 { 80 } else { 0 };
        } else {
            away -= 1;
        }
        let own = format!("a:{number}");
        run.send_message(&own);
        match lost {
            0 => history.push(own),
            _ => lost += 1,
        }
        run.wait(0.1 * random(12) as f64);
        run.log.clear();
        if number + 3 >= next_cut && lost == 0 && random(4) == 0 {
            lost = 1;
        }
        if number == next_cut {
            next_cut += 1 + random(200);
            let from = history.len().saturating_sub(4000);
            let log = resume(&mut run, &history[from..].join(" "));
            let again = lost.max(1) - 1;
            assert!(
                log.contains(&format!("resent {again}")) && !log.contains("old "),
                "after {number}, {again}: {log}"
            );
            for at in number - again..number {
                history.push(format!("a:{}", at + 1));
            }
            lost = 0;
        }
    }
}
