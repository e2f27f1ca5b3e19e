//! The host's router upgrades connections, and other tasks use the endpoint.

use std::future::{pending, ready};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use futures_lite::future::poll_once;
use http::{Request, Response};
use mles_endpoint::{Config, Endpoint, Error, Frame, Handle, Join, Limits, Refusal, Rights};
use mles_sansio::client::{Client as Core, ClientConfig, ClientInput, ClientOutput, Goodbye};
use mles_sansio::{Now, Seed};

use crate::host::{Client, Host, LOCALHOST, ROOMY, header, peering};
use crate::pipe::{Pipe, pipe};

/// The key is that of RFC 6455, section 1.3.
fn request() -> http::request::Builder {
    Request::get("/chat")
        .header("host", "shop.example")
        .header("connection", "keep-alive, Upgrade")
        .header("upgrade", "websocket")
        .header("sec-websocket-version", "13")
        .header("sec-websocket-key", "dGhlIHNhbXBsZSBub25jZQ==")
        .header("sec-websocket-protocol", "mles-websocket")
}

fn upgrade(handle: &Handle, request: http::request::Builder) -> (Response<String>, Client) {
    let (client, server) = pipe(ROOMY);
    let upgraded = ready(io::Result::Ok(server));
    (
        handle.upgrade(LOCALHOST, request.body(()).unwrap(), upgraded),
        Client::new(client),
    )
}

#[test]
fn an_upgraded_connection_joins_with_what_the_middleware_has_found() {
    #[derive(Clone)]
    struct User(&'static str);

    let decide = |join: Join| {
        let user = join.request.extensions().get::<User>();
        let is_user = user.is_some_and(|user| *user.0 == *join.uid);
        ready(
            is_user
                .then_some(Rights::ReadWrite)
                .ok_or(Refusal::because("log in")),
        )
    };
    let endpoint = Endpoint::with_admission(
        Config::default(),
        Limits::default(),
        |_| pending::<()>(),
        decide,
    );
    let mut host = Host::of(endpoint.unwrap());
    host.endpoint.publish("lobby", "bot", "hi".into()).unwrap();

    let (response, mut alice) =
        upgrade(&host.endpoint.handle(), request().extension(User("alice")));
    alice.send(&header("alice"));
    host.settle();

    assert_eq!(response.status(), 101);
    for (name, value) in [
        ("connection", "Upgrade"),
        ("sec-websocket-accept", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="),
        ("sec-websocket-protocol", "mles-websocket"),
        ("mles-entries", "1"),
    ] {
        assert_eq!(response.headers()[name], value);
    }
    assert_eq!(alice.texts(), ["hi"]);
}

#[test]
fn a_peer_gets_a_nonce() {
    let host = Host::new(peering(), Limits::default());
    let nonce = format!("{:032x}", 7);
    let (response, _) = upgrade(
        &host.endpoint.handle(),
        request().header("mles-nonce", nonce),
    );
    assert_eq!(response.headers()["mles-nonce"].len(), 32);
}

#[test]
fn a_refused_or_failed_upgrade_takes_no_place() {
    let mut limits = Limits::default();
    limits.max_sessions = 1;
    let mut host = Host::new(Config::default(), limits);
    let handle = host.endpoint.handle();

    let (response, _) = upgrade(&handle, request().header("sec-websocket-version", "8"));
    assert_eq!(response.status(), 426);
    assert!(response.body().contains("13"), "{}", response.body());

    let lost = ready(Err::<Pipe, _>("the client has left"));
    assert_eq!(
        handle
            .upgrade(LOCALHOST, request().body(()).unwrap(), lost)
            .status(),
        101
    );
    host.settle();

    let (response, _client) = upgrade(&handle, request());
    assert_eq!(response.status(), 101);
    assert_eq!(upgrade(&handle, request()).0.status(), 503);
}

#[test]
fn a_call_runs_on_the_endpoint_and_fails_without_one() {
    let mut host = Host::usual();
    let handle = host.endpoint.handle();
    let publish = |endpoint: &mut Endpoint| endpoint.publish("lobby", "bot", Frame::text("hi"));

    let mut call = Box::pin(handle.call(publish));
    assert!(smol::block_on(poll_once(&mut call)).is_none());
    host.settle();
    smol::block_on(call).unwrap().unwrap();
    assert_eq!(host.join("bob").texts(), ["hi"]);

    let mut call = Box::pin(handle.call(publish));
    assert!(smol::block_on(poll_once(&mut call)).is_none());
    drop(host);
    assert!(matches!(smol::block_on(call), Err(Error::ShuttingDown)));
    assert_eq!(upgrade(&handle, request()).0.status(), 503);
}

/// A7.2
#[test]
fn a_client_returns_after_an_outage_of_the_login() {
    let is_away = Arc::new(AtomicBool::new(true));
    let outage = is_away.clone();
    let decide = move |_| {
        let is_away = outage.load(Ordering::Relaxed);
        let lookup = if is_away {
            Err(io::Error::other("secret address"))
        } else {
            Ok(Rights::ReadWrite)
        };
        async { Ok(lookup?) }
    };
    let endpoint = Endpoint::with_admission(
        Config::default(),
        Limits::default(),
        |_| pending::<()>(),
        decide,
    );
    let mut host = Host::of(endpoint.unwrap());
    let mut core = Core::new(ClientConfig::new("alice", "lobby"), &Seed([1; 32])).unwrap();

    for attempt in 0..4 {
        is_away.store(attempt < 3, Ordering::Relaxed);
        let now = Now {
            mono: core.next_timeout().unwrap(),
            ..Now::default()
        };
        let Some(ClientOutput::Dial { conn }) = core.step(now, ClientInput::Timeout).last() else {
            panic!("no dial in attempt {attempt}");
        };

        let (_, mut socket) = upgrade(&host.endpoint.handle(), request());
        for output in core.step(
            now,
            ClientInput::Opened {
                conn,
                features: None,
            },
        ) {
            if let ClientOutput::Send { frame, .. } = output {
                socket.send(&frame);
            }
        }
        host.settle();
        socket.receive();

        assert_eq!(socket.close_code, (attempt < 3).then_some(4004));
        assert!(!socket.close_reason.contains("secret"));
        if let Some(how) = socket.close_code.map(Goodbye::Close) {
            core.step(now, ClientInput::Closed { conn, how })
                .for_each(drop);
        }
    }
    assert_eq!(host.endpoint.node().stats().joins, 1);
}
