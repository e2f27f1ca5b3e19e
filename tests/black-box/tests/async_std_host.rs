//! The connection driver of the server on smol on another executor, async-std: `examples/async-std-host`. That it is the
//! same driver is why these are few: they go through each part of it, and through what is the host's.

use std::sync::Arc;

use black_box::wire::{TEXT, frame};
use black_box::{Binary, Launch, Server, request, tests_of, tls, unused_port};
use rustls::version::{TLS12, TLS13};

use super::hostile::{a_flood_of_pings, half_open_handshakes, resets_everywhere};
use super::page::a_client_that_sends_all_at_once;
use super::shutdown::{clients_that_do_not_answer, everybody_is_told};
use super::stall::a_replay_that_nobody_takes;

tests_of! {
    async_std: &black_box::ASYNC_STD;
    #![ignore = "builds a workspace of its own with async-std: run by .ci/run deep"]
    a_client_that_sends_all_at_once,
    a_replay_that_nobody_takes,
    a_flood_of_pings,
    half_open_handshakes,
    resets_everywhere,
    everybody_is_told,
    clients_that_do_not_answer,
    violations,
    a_refused_handshake,
    what_it_has_not_is_refused,
}

/// M4.2, M4.4, M4.5, X1.7: each gets its code and its end, and the others notice nothing of it.
fn violations(binary: &Binary) {
    let server = Server::start(binary, "--max-message 4KiB");
    for (code, bad) in [
        (1002, frame(0x83, b"")),
        (1007, frame(TEXT, b"\xff")),
        (1009, frame(TEXT, &[b'x'; 5000])),
    ] {
        let (mut alice, mut bob) = server.join_two(&code.to_string());
        alice.send("a good one");
        alice.send_bytes(&bad);
        alice.expect_close(code);
        bob.expect(["a good one"]);
        assert!(bob.leave().is_empty());
    }
    server.assert_serves();
}

/// T1.1, T1.3, X1.14: a client that is refused in the handshake learns why from the alert.
fn a_refused_handshake(binary: &Binary) {
    let server = Server::start(binary, "");
    for version in [&TLS12, &TLS13] {
        let config = Arc::new(tls::config_of(&[version], &["h2"]));
        let error = tls::connect(server.tcp(), &config).expect_err("no handshake");
        let error = error.to_string();
        assert!(error.contains("NoApplicationProtocol"), "{error}");
    }
    let answer = request(server.tcp(), b"GET / HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_eq!(answer.status, 400);
    server.assert_serves();
}

/// Settings that would do nothing here, and the clients, get one line.
fn what_it_has_not_is_refused(binary: &Binary) {
    let nobody = format!("wss://localhost:{}", unused_port());
    for line in [
        &*format!("sub {nobody} --channel c"),
        &format!("--port 0 --peer {nobody}"),
        &format!("--port 0 --bridge {nobody}"),
        "--port 0 --metrics 0",
        "--port 0 --threads 2",
    ] {
        let launch = Launch::new(binary).line("MLES_PEER_KEY=secret");
        launch.line(line).run().assert_error("");
    }
}
