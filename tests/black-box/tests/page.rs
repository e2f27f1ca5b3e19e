//! Requests at the port of the channels: the health check, and frames right behind an upgrade.

use black_box::wire::{TEXT, frame};
use black_box::{Binary, Client, Server, header, session_request, suite, upgrade};

suite! {
    health,
    a_client_that_sends_all_at_once,
}

/// The server is well, also with as many sessions as it takes; nobody keeps the answer. A place that is left is free.
fn health(binary: &Binary) {
    let server = Server::start(binary, "--max-sessions 1");
    let member = server.join("alice", "small");
    let response = server.get("/healthz");
    assert_eq!((response.status, response.text()), (200, "ok\n"));
    assert_eq!(response.field("Cache-Control"), Some("no-store"));
    let response = server.request(session_request(&[]));
    assert_eq!(response.status, 503);
    let again = response.field("Retry-After").unwrap().parse::<u32>();
    assert!(again.unwrap() > 0);
    member.leave();
    server.wait_for_number("sessions", 0, "after she left");
    server
        .join("bob", "small")
        .expect([header("alice", "small")]);
}

/// H2.3: header and messages may come in one piece with the request; none is lost.
pub(crate) fn a_client_that_sends_all_at_once(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "eager");
    let messages = || (0..100).map(|number| format!("message {number}"));
    let mut all = session_request(&[]);
    all.extend(frame(TEXT, header("alice", "eager").as_bytes()));
    all.extend(messages().flat_map(|text| frame(TEXT, text.as_bytes())));
    let mut stream = server.tls();
    assert_eq!(upgrade(&mut stream, &all).status, 101);
    bob.expect([header("alice", "eager")]);
    bob.expect(messages());
    Client::on(stream).expect([header("bob", "eager")]);
}
