//! Requests at the port of the channels: the health check, the size of the page, and frames right behind an upgrade.

use black_box::wire::{TEXT, frame};
use black_box::{Binary, Client, Server, header, session_request, suite, upgrade};

suite! {
    health,
    the_page_is_small,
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

/// What a browser downloads at most, if it gets every file. The modules that only private channels load are counted apart.
#[expect(clippy::print_stdout, reason = "the figures are for the manual")]
fn the_page_is_small(binary: &Binary) {
    let server = Server::start(binary, "");
    let (mut page, mut private) = (0, 0);
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../page")).unwrap() {
        let name = entry.unwrap().file_name().into_string().unwrap();
        if name.ends_with(".test.js") || ["README.md", "package.json"].contains(&&*name) {
            continue;
        }
        let path = name.replace("index.html", "");
        let response = server.request(format!(
            "GET /{path} HTTP/1.1\r\nHost: a\r\nAccept-Encoding: br\r\nConnection: close\r\n\r\n"
        ));
        assert_eq!(response.status, 200, "{name}");
        let is_private = name.starts_with("private") || name == "qr.js";
        *(if is_private { &mut private } else { &mut page }) += response.body.len();
    }
    println!("the page has {page} bytes, and {private} more for private channels");
    assert!(page <= 60_000, "{page} bytes");
    assert!(private <= 12_000, "{private} bytes");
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
