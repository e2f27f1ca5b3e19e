//! Deletions and losses between servers on one engine.

use mles_sansio::NodeId;
use mles_sansio::history::{Deletion, IdRange, Loss};
use mles_sansio::unstable::history_frame::HistoryFrame;

use super::peer::{Peer, Received, backbone, room};
use super::process::{Engine, soon};
use crate::backbone::Backbone;
use crate::backbone::greeting::greet;
use crate::backbone::resp::Value;

/// The id of the node whose SERVER is 1.
const ONE: u128 = 1 << 80;

fn deletion(number: u64) -> Deletion {
    Deletion::new(room(), IdRange::new(1, number, number), number)
}

fn deleted(number: u64) -> Received {
    Received::History(HistoryFrame::Deletion(deletion(number)))
}

fn lost(seq: u64) -> HistoryFrame {
    HistoryFrame::Lost(vec![Loss::new(room(), NodeId(ONE), seq, seq)])
}

/// A node with an empty deletion log, and the engine's digest.
fn dial(backbone: &Backbone, id: u128) -> (Peer, u64) {
    let mut peer = Peer::dial_with_history(backbone, id);
    peer.send_history(&HistoryFrame::Digest(0));
    let Received::History(HistoryFrame::Digest(digest)) = peer.next() else {
        panic!("no digest");
    };
    (peer, digest)
}

/// Waits until the engine has executed the requests so far. Nothing may arrive meanwhile.
fn settle(peer: &mut Peer) {
    peer.ping();
    assert_eq!(peer.next(), Received::Pong);
}

fn stored(engine: &Engine) -> u64 {
    engine.command(&["ZCARD", "{mles:room}:log"]).number()
}

/// G2.5.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_deletion_reaches_all_servers_and_newcomers() {
    let engine = Engine::start(&[]);
    let backbone = backbone(&engine);
    let [mut one, mut two] = [ONE, 2].map(|id| dial(&backbone, id).0);
    one.join();
    one.say("secret");
    one.say("public");
    one.send_history(&HistoryFrame::Deletion(deletion(1)));
    assert_eq!(two.next(), deleted(1));
    assert_eq!(stored(&engine), 1);
    let (mut three, digest) = dial(&backbone, 3);
    assert_eq!((digest, three.next()), (deletion(1).digest(), deleted(1)));
    let (have, messages) = three.join();
    assert_eq!(
        (have, messages),
        (vec![(NodeId(ONE), 2)], vec!["public".to_owned()])
    );

    // JSON makes this record so long that it is published in parts.
    let long = Deletion::new("\u{1}".repeat(4000).into(), IdRange::new(1, 1, 1), 1);
    let long = HistoryFrame::Deletion(long);
    one.send_history(&long);
    assert_eq!(two.next(), Received::History(long));
    settle(&mut one);
}

/// G2.6.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_deleted_message_that_is_written_back_is_removed_again() {
    let engine = Engine::start(&[]);
    let mut older = dial_without_permission(&engine, "~mles:backbone ~{mles:* &{mles:*", ONE);
    let (mut two, _) = dial(&backbone(&engine), 2);
    for number in [1, 2] {
        two.send_history(&HistoryFrame::Deletion(deletion(number)));
    }
    settle(&mut two);
    older.join();
    older.say("while no other server has joined");
    settle(&mut older);
    assert_eq!(stored(&engine), 1);
    assert_eq!(two.join().1, [""; 0]);
    settle(&mut two);
    assert_eq!(stored(&engine), 0);

    older.say("while another server has joined");
    older.say("public");
    assert_eq!(two.next(), Received::Message("public".to_owned()));
    settle(&mut two);
    assert_eq!(stored(&engine), 1);
    settle(&mut older);
}

/// G2.7: no channel is joined, so only the count of deletions shows the flush.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_flushed_engine_gets_the_log_back() {
    let engine = Engine::start(&[]);
    let backbone = backbone(&engine);
    for _ in 0..2 {
        let (mut peer, digest) = dial(&backbone, 2);
        assert_eq!(digest, 0);
        peer.send_history(&HistoryFrame::Deletion(deletion(1)));
        settle(&mut peer);
        assert_eq!(dial(&backbone, 3).1, deletion(1).digest());
        engine.command(&["FLUSHALL"]);
        peer.ping();
        assert_eq!(peer.next(), Received::Closed(1012));
    }
}

/// G2.8.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn losses_precede_the_messages() {
    let engine = Engine::start(&[]);
    let mut backbone = backbone(&engine);
    backbone.limits[0] = 2;
    let [mut one, mut two] = [ONE, 2].map(|id| dial(&backbone, id).0);
    let mut older = Peer::dial(&backbone, 4);
    for peer in [&mut one, &mut two, &mut older] {
        peer.join();
    }
    one.seq = 5;
    one.send_history(&lost(5));
    for text in ["six", "seven", "eight"] {
        one.say(text);
    }
    let message = |text: &str| Received::Message(text.to_owned());
    assert_eq!(
        [two.next(), two.next()],
        [Received::History(lost(5)), message("six")]
    );
    assert_eq!(older.next(), message("six"));
    settle(&mut one);

    let (mut three, _) = dial(&backbone, 3);
    three.send_join();
    let expected = [
        Received::Have(vec![(NodeId(ONE), 8)]),
        Received::History(lost(6)),
        message("seven"),
        message("eight"),
        Received::Done,
    ];
    assert_eq!([(); 5].map(|()| three.next()), expected);
    settle(&mut three);
    assert!(engine.command(&["TTL", "{mles:room}:lost"]).number() > 0);
}

/// Dials as a user with these keys and topics, which do not allow deletions.
fn dial_without_permission(engine: &Engine, patterns: &str, id: u128) -> Peer {
    let rule = format!("ACL SETUSER limited reset on >secret +@all {patterns}");
    let rule: Vec<&str> = rule.split(' ').collect();
    assert_eq!(engine.command(&rule), Value::Bytes("OK".into()));
    let mut backbone = backbone(engine);
    backbone.address.user = Some("limited".to_owned());
    backbone.address.password = Some("secret".to_owned());
    let greeting = greet(&mut engine.connect(), &backbone.address, soon());
    let warning = greeting.unwrap().without_history.unwrap();
    assert!(warning.contains("NOPERM"), "{warning}");
    let peer = Peer::dial_with_history(&backbone, id);
    assert!(!peer.has_history, "{patterns}");
    peer
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn messages_cross_if_the_user_may_not_use_the_new_keys_or_topics() {
    let keys = "~mles:* ~*}:state ~*}:log ~*}:uids ~*}:sent &*";
    let topics = "~* &{mles:} &*}:0 &*:sent";
    for patterns in [
        "~mles:backbone %R~mles:deletions ~{mles:* &*",
        keys,
        &format!("{topics} &*:lost"),
        &format!("{topics} &*:deletions"),
    ] {
        let engine = Engine::start(&[]);
        let mut limited = dial_without_permission(&engine, patterns, ONE);
        limited.join();
        limited.say("hello");
        settle(&mut limited);
        let (mut other, _) = dial(&backbone(&engine), 2);
        assert_eq!(other.join().1, ["hello"], "{patterns}");
    }
}
