//! The host admits its own users, reads, and publishes.

use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;

use mles_endpoint::{Endpoint, Error, Join, Limits, Refusal};
use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::{Config, Frame, Input, Key, Output, header};
use smol::Timer;

use crate::host::{Client, Host, ROOMY, UPGRADE, link, peering, settle_all};

fn deciding<F: Future<Output = Result<Rights, Refusal>> + Send + 'static>(
    config: Config,
    decide: impl FnMut(Join) -> F + Send + 'static,
) -> Host {
    let never = |_| pending::<()>();
    Host::of(Endpoint::with_admission(config, Limits::default(), never, decide).unwrap())
}

/// The uid says what the host answers.
fn by_name(join: Join) -> impl Future<Output = Result<Rights, Refusal>> + Send {
    ready(match &*join.uid {
        "stranger" => Err(Refusal::because("ä".repeat(100))),
        "reader" => Ok(Rights::Read),
        _ => Ok(Rights::ReadWrite),
    })
}

fn send_header(host: &mut Host, request: &str, header: &Frame) -> Client {
    let client = Client::new(host.request(request, ROOMY).0);
    client.send(header);
    host.settle();
    client
}

fn close_code(client: &mut Client) -> Option<u16> {
    client.receive();
    client.close_code
}

/// A7.2
#[test]
fn the_host_admits_refuses_and_revokes() {
    let mut host = deciding(Config::default(), by_name);
    let [mut alice, mut reader, mut stranger] =
        ["alice", "reader", "stranger"].map(|uid| host.join(uid));
    alice.send(&Frame::text("hi"));
    host.settle();
    assert_eq!(reader.receive(), [Frame::text("hi")]);
    assert_eq!(
        (stranger.receive(), stranger.close_code),
        (vec![], Some(4001))
    );
    assert_eq!(
        stranger.close_reason,
        format!("refused: {}", "ä".repeat(57))
    );

    reader.send(&Frame::text("may I?"));
    host.settle();
    assert_eq!(close_code(&mut reader), Some(4001));
    assert!(reader.close_reason.starts_with("this name may only read"));
    assert_eq!((alice.receive(), alice.close_code), (vec![], None));

    host.endpoint
        .revoke(host.conn_of("alice"), "you have logged out");
    host.settle();
    assert_eq!(close_code(&mut alice), Some(4001));
    assert_eq!(alice.close_reason, "refused: you have logged out");
}

#[test]
fn a_client_that_waits_gets_nothing_and_holds_up_nobody() {
    let (answer, answers) = smol::channel::bounded(1);
    let mut host = deciding(Config::default(), move |join| {
        let answers = answers.clone();
        async move {
            match &*join.uid {
                "slow" => answers.recv().await.unwrap(),
                _ => Ok(Rights::ReadWrite),
            }
        }
    });
    let [mut slow, alice, mut bob] = ["slow", "alice", "bob"].map(|uid| host.join(uid));
    slow.send(&Frame::text("early"));
    alice.send(&Frame::text("hi"));
    host.settle();
    assert_eq!(
        (bob.receive(), slow.receive()),
        (vec![Frame::text("hi")], vec![])
    );

    answer.try_send(Ok(Rights::ReadWrite)).unwrap();
    host.settle();
    assert_eq!(slow.receive(), [Frame::text("hi")]);
    assert_eq!(bob.receive(), [Frame::text("early")]);
}

#[test]
fn undecided_joins_stay_within_the_limit_and_end_at_the_deadline() {
    let config = Config {
        header_timeout: Duration::from_secs(1),
        ..Config::default()
    };
    let mut limits = Limits::default();
    limits.max_sessions = 3;
    let lookups = Arc::new(());
    let counted = lookups.clone();
    let decide = move |_| {
        let lookup = counted.clone();
        async move {
            let _lookup = lookup;
            pending().await
        }
    };
    let mut host = Host::of(Endpoint::with_admission(config, limits, Timer::at, decide).unwrap());
    let running = || Arc::strong_count(&lookups) - 2;

    let mut clients = ["a", "b", "c"].map(|uid| host.join(uid));
    for _ in 0..100 {
        let (_, response) = host.request(UPGRADE, ROOMY);
        assert!(response.starts_with("HTTP/1.1 503"), "{response}");
    }
    assert_eq!(running(), 3);

    smol::block_on(std::future::poll_fn(|cx| {
        while std::pin::pin!(host.endpoint.next()).poll(cx).is_ready() {}
        match clients
            .iter_mut()
            .all(|client| close_code(client).is_some())
        {
            true => std::task::Poll::Ready(()),
            false => std::task::Poll::Pending,
        }
    }));
    assert_eq!(clients.map(|client| client.close_code), [Some(4004); 3]);
    assert_eq!(running(), 0);
}

#[test]
fn credentials_count_only_from_the_own_origin_or_an_allowed_one() {
    let mut host = deciding(Config::default(), |join| {
        assert_eq!(join.request.uri(), "/chat?room=7");
        ready(Err(Refusal::because(
            join.cookie("session").unwrap_or("no cookie"),
        )))
    });
    host.endpoint
        .allow_origins(|origin| origin == "http://localhost:5173");

    let cookie = "Cookie: my-session=1; session=b5=f1";
    let foreign = "the origin of this page is not allowed to use the user's login";
    for (server, origin, credentials, expected) in [
        ("x", "", cookie, "b5=f1"),
        ("x", "Origin: https://X\r\n", cookie, "b5=f1"),
        ("x", "Origin: http://localhost:5173\r\n", cookie, "b5=f1"),
        ("x", "Origin: https://x.evil.example\r\n", cookie, foreign),
        ("x", "Origin: https://x:8443\r\n", cookie, foreign),
        ("x", "Origin: http://x\r\n", cookie, foreign),
        ("x", "Origin: null\r\n", cookie, foreign),
        (
            "x",
            "Origin: https://y\r\n",
            "Authorization: Basic eDp5",
            foreign,
        ),
        ("x", "Origin: https://y\r\n", "Accept: */*", "no cookie"),
        ("[::1]:80", "Origin: http://[::1]:80\r\n", cookie, "b5=f1"),
        (
            "localhost:80",
            "Origin: http://localhost:81\r\n",
            cookie,
            foreign,
        ),
    ] {
        let fields = format!("{credentials}\r\n{origin}Host: {server}");
        let request = UPGRADE
            .replace("Host: x", &fields)
            .replace("GET / ", "GET /chat?room=7 ");
        let mut client = send_header(
            &mut host,
            &request,
            &header::compose("alice", "lobby", None),
        );

        assert_eq!(close_code(&mut client), Some(4001));
        assert_eq!(
            client.close_reason,
            format!("refused: {expected}"),
            "{origin}"
        );
    }
}

#[test]
fn open_peering_would_bypass_the_host() {
    let mut config = Config::default();
    config.peering.open = true;
    let result = Endpoint::with_admission(config, Limits::default(), Timer::at, by_name);
    assert!(matches!(result, Err(mles_endpoint::Error::OpenPeering)));
}

#[test]
fn the_host_does_not_replace_a_key() {
    let key = Key::new(b"of all clients");
    let config = Config {
        key: key.clone(),
        ..Config::default()
    };
    let mut host = deciding(config, by_name);
    for (uid, key, expected) in [
        ("alice", None, Some(4001)),
        ("stranger", key.as_ref(), Some(4001)),
        ("alice", key.as_ref(), None),
    ] {
        let mut client = send_header(&mut host, UPGRADE, &header::compose(uid, "lobby", key));
        assert_eq!(close_code(&mut client), expected, "{uid}");
    }
}

#[test]
fn neither_the_host_nor_the_rules_raise_what_the_other_allows() {
    let open = |rights| {
        let rule = Rule::new(
            "all".into(),
            None,
            rights,
            vec![Channels::One("lobby".into())],
        );
        Input::SetRules(Arc::new(Rules::new(vec![rule])))
    };
    // The rules come before the join, after it, or both.
    for (uid, rights) in [("reader", Rights::ReadWrite), ("alice", Rights::Read)] {
        for (is_before, is_after) in [(true, false), (false, true), (true, true)] {
            let mut host = deciding(Config::default(), by_name);
            is_before.then(|| host.endpoint.input(open(rights)));
            let mut client = host.join(uid);
            is_after.then(|| host.endpoint.input(open(rights)));
            host.settle();
            assert_eq!(close_code(&mut client), None);

            client.send(&Frame::text("hi"));
            host.settle();
            assert_eq!(close_code(&mut client), Some(4001), "{uid}");
        }
    }
}

#[test]
fn an_admission_opens_neither_a_feed_nor_a_link() {
    let mut host = deciding(Config::default(), by_name);
    for (header, code) in [
        (
            r#"{"uid":"alice","channel":"lobby,other","feed":true,"entries":"0123456789abcdef","watch":0}"#,
            4001,
        ),
        (r#"{"uid":"alice","channel":"lobby","peer":true}"#, 4011),
    ] {
        let mut client = send_header(&mut host, UPGRADE, &Frame::text(header));
        assert_eq!(close_code(&mut client), Some(code), "{header}");
    }
}

#[test]
fn the_host_reads_the_messages_of_members_and_peers_but_no_joins() {
    let config = Config {
        report_messages: true,
        ..peering()
    };
    let (mut host, mut peer) = (
        deciding(config, by_name),
        Host::new(peering(), Limits::default()),
    );
    link(&mut peer, &mut host);
    let (alice, bob) = (host.join("alice"), peer.join("bob"));
    alice.send(&Frame::text("near"));
    settle_all(&mut [&mut host, &mut peer]);
    bob.send(&Frame::binary("far"));
    host.endpoint
        .publish("lobby", "bot", Frame::text("own"))
        .unwrap();
    settle_all(&mut [&mut host, &mut peer]);

    let messages = host.outputs.iter().map(|output| {
        let Output::Message { channel, entry } = output else {
            panic!("{output:?}");
        };
        (&**channel, &*entry.uid, entry.frame.clone())
    });
    let expected = [
        ("lobby", "alice", Frame::text("near")),
        ("lobby", "bob", Frame::binary("far")),
    ];
    assert_eq!(Vec::from_iter(messages), expected);
}

#[test]
fn the_host_publishes_without_a_key_but_nothing_invalid() {
    let mut host = Host::usual();
    let key = Key::new(b"of the reader");
    let rule = Rule::new(
        "bob".into(),
        key.clone(),
        Rights::Read,
        vec![Channels::One("lobby".into())],
    );
    host.endpoint
        .input(Input::SetRules(Arc::new(Rules::new(vec![rule]))));
    let mut bob = send_header(
        &mut host,
        UPGRADE,
        &header::compose("bob", "lobby", key.as_ref()),
    );

    let endpoint = &mut host.endpoint;
    let id = endpoint.publish("lobby", "bot", Frame::text("hi")).unwrap();
    let last = endpoint.node().history("lobby").last().unwrap();
    assert_eq!((last.id(), &*last.uid), (id, "bot"));
    for (channel, uid) in [("", "bot"), ("lobby", "a\0b"), ("lobby", &"x".repeat(4096))] {
        let result = endpoint.publish(channel, uid, Frame::text("no"));
        assert!(matches!(result, Err(Error::InvalidName)));
    }
    for frame in [
        Frame::text(vec![0xff]),
        Frame::binary(vec![0; (16 << 20) + 1]),
    ] {
        let result = endpoint.publish("lobby", "bot", frame);
        assert!(matches!(result, Err(Error::InvalidMessage)));
    }
    host.settle();
    assert_eq!(bob.receive(), [Frame::text("hi")]);

    host.endpoint.input(mles_sansio::Event::Shutdown);
    let result = host.endpoint.publish("lobby", "bot", Frame::text("late"));
    assert!(matches!(result, Err(Error::ShuttingDown)));
}

#[test]
fn a_logout_ends_the_sessions_of_a_uid_and_its_undecided_joins() {
    let mut is_first = true;
    let mut host = deciding(Config::default(), move |join| {
        let waits = &*join.uid == "alice" && !std::mem::take(&mut is_first);
        async move {
            if waits {
                pending().await
            } else {
                Ok(Rights::ReadWrite)
            }
        }
    });
    let mut clients = ["alice", "alice", "bob"].map(|uid| host.join(uid));

    host.endpoint.revoke_uid("alice", "goodbye");
    host.settle();
    assert_eq!(
        clients.each_mut().map(close_code),
        [Some(4001), Some(4001), None]
    );
}
