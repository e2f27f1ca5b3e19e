//! Limits, keys, HTTP and the shutdown.

use std::future::pending;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_lite::future::block_on;
use mles_endpoint::{Endpoint, Limits, expect_tls};
use mles_sansio::access::{Channels, Rights, Rule, Rules};
use mles_sansio::{Config, Event, Frame, Input, Key};

use crate::host::{Host, LOCALHOST, ROOMY, UPGRADE};
use crate::pipe::{Pipe, pipe};

#[test]
fn the_default_limits_are_those_of_the_server() {
    let arguments = ["mles".into()].into_iter();
    let server = mles_server::settings::Settings::load(arguments, &|_| None).unwrap();
    let limits = Limits::default();
    assert_eq!(limits.max_message, server.max_message);
    assert_eq!(limits.outbox, server.outbox);
    assert_eq!(NonZeroU32::new(limits.per_ip_limit), server.per_ip_limit);
}

#[test]
fn the_endpoint_and_its_future_can_move_to_another_thread() {
    let mut endpoint = Host::usual().endpoint;
    endpoint.input(Event::Shutdown);
    let next = async move { endpoint.next().await };
    let output = std::thread::spawn(|| block_on(next)).join().unwrap();
    assert!(output.is_none());
}

#[test]
fn a_session_that_ends_makes_room() {
    let mut limits = Limits::default();
    limits.max_sessions = 1;
    let mut host = Host::new(Config::default(), limits);
    let alice = host.join("alice");
    assert!(host.request(UPGRADE, ROOMY).1.starts_with("HTTP/1.1 503"));

    drop(alice);
    host.settle();
    assert!(host.request(UPGRADE, ROOMY).1.starts_with("HTTP/1.1 101"));
}

#[test]
fn a_message_above_the_limit_is_refused() {
    let mut limits = Limits::default();
    limits.max_message = 5000;
    let mut host = Host::new(Config::default(), limits);
    let (mut alice, mut bob) = (host.join("alice"), host.join("bob"));
    alice.send(&Frame::binary(vec![1; 5000]));
    alice.send(&Frame::binary(vec![2; 5001]));
    host.settle();

    alice.receive();
    assert_eq!(alice.close_code, Some(1009));
    assert_eq!(bob.receive(), [Frame::binary(vec![1; 5000])]);
}

/// Accepts a connection whose TLS handshake never ends.
fn stalled(host: &mut Host) -> Pipe {
    let (client, server) = pipe(ROOMY);
    let handshake = async {
        pending::<()>().await;
        Ok(server)
    };
    host.endpoint.accept(LOCALHOST, handshake);
    client
}

#[test]
fn a_handshake_has_10_seconds() {
    let start = Instant::now();
    let expire_at_once = move |at: Instant| async move {
        let set_at = at - Duration::from_secs(10);
        assert!((start..=Instant::now()).contains(&set_at));
    };
    let endpoint = Endpoint::new(Config::default(), Limits::default(), expire_at_once);
    let mut host = Host::of(endpoint.unwrap());

    let client = stalled(&mut host);
    assert!(!client.has_ended());
    host.settle();
    assert!(client.has_ended());
}

#[test]
fn stalled_handshakes_are_limited_and_lock_nobody_out() {
    let mut host = Host::usual();
    let clients: Vec<_> = (0..300).map(|_| stalled(&mut host)).collect();
    let open = clients.iter().filter(|client| !client.has_ended());
    assert_eq!(open.count(), 256);
    host.join("alice");
}

/// A4.3, A10.1
#[test]
fn rules_are_announced_and_protect_names_from_look_alikes() {
    let mut host = Host::usual();
    assert!(!host.request(UPGRADE, ROOMY).1.contains("Mles-Query"));

    let rule = |who: &str, key| {
        let channels = vec![Channels::Prefix("".into())];
        Rule::new(who.into(), key, Rights::ReadWrite, channels)
    };
    let mut bound = rule("alice", Key::new(b"a long secret of Alice"));
    bound.name = Some("alice".into());
    let rules = Rules::new(vec![bound, rule("everybody", None)]);
    host.endpoint.input(Input::SetRules(Arc::new(rules)));
    assert!(host.request(UPGRADE, ROOMY).1.contains("Mles-Query"));

    for (uid, is_refused) in [("bob", false), ("ali\u{200b}ce", true)] {
        let mut client = host.join(uid);
        client.receive();
        assert_eq!(client.close_code.is_some(), is_refused, "{uid}");
    }
}

#[test]
fn there_is_a_health_check_but_no_chat_page() {
    let mut host = Host::usual();
    let mut get = |path: &str| {
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n");
        host.request(&request, ROOMY).1
    };
    assert!(get("/").starts_with("HTTP/1.1 404"));
    assert!(get("/mles/worker.js").starts_with("HTTP/1.1 404"));

    let health = get("/healthz");
    assert!(health.ends_with("\r\n\r\nok\n") && !health.contains("Mles-Page"));
}

/// X1.14
#[test]
fn only_plain_http_is_told_about_tls() {
    for (first, is_accepted, response) in [
        (22, true, ""),
        (b'G', false, "HTTP/1.1 400"),
        (0, false, ""),
    ] {
        let (client, server) = pipe(ROOMY);
        client.put(&vec![first; 1 << 20]);
        assert_eq!(block_on(expect_tls(first, server)).is_ok(), is_accepted);

        let received = client.take_all();
        assert_eq!(received[..received.len().min(12)], *response.as_bytes());
    }
}

/// X1.5
#[test]
fn a_shutdown_ends_after_the_last_session() {
    let mut host = Host::usual();
    let mut alice = host.join("alice");
    host.endpoint.input(Event::Shutdown);
    host.settle();

    alice.receive();
    assert_eq!((alice.close_code, host.has_stopped), (Some(1012), false));
    assert!(host.request(UPGRADE, ROOMY).1.starts_with("HTTP/1.1 503"));

    drop(alice);
    host.settle();
    assert!(host.has_stopped);
}
