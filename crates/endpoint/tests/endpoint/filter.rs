//! The host refuses messages, and sends to one session.

use mles_endpoint::{Config, Error, Event, Frame, Limits, Message, Refusal};

use crate::host::{Client, Host, UPGRADE, link, peering, settle_all};

const TOKEN: &str = "0123456789abcdef";
const NUMBERED: &str = r#""entries":"0123456789abcdef","sent":0"#;

fn filtering(config: Config) -> Host {
    let mut host = Host::new(config, Limits::default());
    host.endpoint.filter(|message: &Message<'_>| {
        assert_eq!(message.channel, "lobby");
        match &message.frame.payload[..] {
            b"spam" => Err(Refusal::because(format!("not \"you\", {}", message.uid))),
            b"later" => Ok("x".parse::<u8>().map(drop)?),
            _ => Ok(()),
        }
    });
    host
}

/// E5.1, E5.2
#[test]
fn a_refused_message_reaches_no_member_peer_or_history() {
    let (mut host, mut peer) = (
        filtering(peering()),
        Host::new(peering(), Limits::default()),
    );
    link(&mut peer, &mut host);
    let (mut near, mut far) = (host.join("near"), peer.join("far"));
    let mut alice = host.join_with("alice", &format!(r#"{NUMBERED},"refusals":"skip""#));
    settle_all(&mut [&mut host, &mut peer]);
    alice.receive();

    for text in ["one", "spam", "dropped", "spam", "skip", "three"] {
        alice.send(&Frame::text(text));
    }
    settle_all(&mut [&mut host, &mut peer]);

    let [first, notice, last] = &alice.texts()[..] else {
        panic!("not three frames");
    };
    assert!(first.ends_with("\"accepted\":1}\n"), "{first}");
    assert_eq!(
        notice,
        "{\"refused\":2,\"reason\":\"not \\\"you\\\", alice\"}\n"
    );
    assert!(last.ends_with("\"accepted\":3}\n"), "{last}");

    let (mut late, mut late_far) = (host.join("late"), peer.join("late far"));
    settle_all(&mut [&mut host, &mut peer]);
    for member in [&mut near, &mut far, &mut late, &mut late_far] {
        assert_eq!(member.texts(), ["one", "three"]);
    }
}

/// E5.1
#[test]
fn a_client_that_does_not_ask_for_the_notice_is_closed() {
    for fields in [
        r#""live":"mark""#,
        NUMBERED,
        r#""entries":"x","refusals":"skip""#,
    ] {
        let mut host = filtering(Config::default());
        let (mut bob, mut alice) = (host.join("bob"), host.join_with("alice", fields));
        alice.send(&Frame::text("spam"));
        alice.send(&Frame::text("more"));
        host.settle();

        alice.receive();
        assert_eq!(alice.close_code, Some(4001), "{fields}");
        assert_eq!(alice.close_reason, "refused: not \"you\", alice");
        assert_eq!(bob.receive(), []);
    }
}

#[test]
fn after_an_error_of_the_filter_the_answer_does_not_count_the_message() {
    let mut host = filtering(Config::default());
    let mut alice = host.join_with("alice", NUMBERED);
    for text in ["one", "later", "three"] {
        alice.send(&Frame::text(text));
    }
    host.settle();
    alice.receive();
    assert_eq!(alice.close_code, Some(4004));
    assert!(
        !alice.close_reason.contains("digit"),
        "{}",
        alice.close_reason
    );

    assert_eq!(
        host.join_with("alice", NUMBERED).texts()[1],
        "{\"accepted\":1}\n"
    );
}

/// E5.4
#[test]
fn a_direct_message_follows_the_replay_and_reaches_nobody_else() {
    let (mut host, mut upstream) = (
        filtering(peering()),
        Host::new(peering(), Limits::default()),
    );
    link(&mut host, &mut upstream);
    upstream
        .endpoint
        .publish("lobby", "bot", "old".into())
        .unwrap();

    // Both wait for the upstream's history when the host sends.
    let (mut alice, mut bob) = (host.join("alice"), host.join_with("bob", NUMBERED));
    for uid in ["alice", "bob"] {
        let greeting = Frame::text(format!("for {uid}"));
        host.endpoint
            .send(host.conn_of(uid), "shop", greeting)
            .unwrap();
    }
    settle_all(&mut [&mut host, &mut upstream]);

    assert_eq!(alice.texts(), ["old", "for alice"]);
    let texts = bob.texts();
    let direct = texts.last().unwrap();
    assert_eq!(texts[0], TOKEN);
    assert!(
        direct.starts_with(r#"{"uid":"shop","#) && direct.ends_with("}\nfor bob"),
        "{direct}"
    );
    assert_eq!(host.join("carol").texts(), ["old"]);
    assert_eq!(upstream.join("dave").texts(), ["old"]);

    host.endpoint.revoke(host.conn_of("alice"), "goodbye");
    let late = host
        .endpoint
        .send(host.conn_of("alice"), "shop", "late".into());
    assert!(matches!(late, Err(Error::NoSession)));
}

/// E5.4
#[test]
fn the_id_of_a_direct_message_causes_no_gap_after_a_restart() {
    let mut host = Host::usual();
    let old = host.endpoint.publish("lobby", "bot", "old".into()).unwrap();
    let mut bob = host.join_with("bob", NUMBERED);
    host.endpoint
        .send(host.conn_of("bob"), "shop", "hi".into())
        .unwrap();
    host.settle();
    let direct = bob.texts().pop().unwrap();
    let id = direct.split('"').nth(9).unwrap();
    assert!(id.starts_with("dddddd"), "{direct}");

    host.endpoint.input(Event::Shutdown);
    drop(bob);
    host.settle();
    let mut next = Host::usual();
    next.endpoint.restore(&host.endpoint.save()).unwrap();

    let mut bob = next.join_with("bob", &format!(r#"{NUMBERED},"since":"{id} {old}""#));
    assert_eq!(bob.texts()[1], "{\"accepted\":0}\n");
}

/// E5.1
#[test]
fn a_lagging_client_that_asks_for_the_notice_tries_again() {
    let mut host = filtering(Config::default());
    let mut alice = Client::new(host.request(UPGRADE, 4096).0);
    alice.send(&Frame::text(format!(
        r#"{{"uid":"alice","channel":"lobby",{NUMBERED},"refusals":"skip"}}"#
    )));
    while host.endpoint.node().stats().lagging == 0 {
        host.endpoint
            .publish("lobby", "bot", Frame::binary(vec![0; 100_000]))
            .unwrap();
        host.settle();
    }

    alice.send(&Frame::text("spam"));
    while alice.close_code.is_none() {
        host.settle();
        alice.receive();
    }
    assert_eq!(alice.close_code, Some(4004));
}
