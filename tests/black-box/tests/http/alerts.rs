//! Alerts from `curl`, `mles pub`, webhooks and the clients of ntfy.

use std::io::{ErrorKind, Read};

use black_box::{Binary, Message, Server, Signal, TempDir, Tool, suite};
use serde_json::{Value, json};

use super::{Lines, ask, messages, payloads};

suite! {
    a_subscriber_of_ntfy_reads_several_topics,
    a_stop_ends_a_websocket_of_ntfy_without_a_close_frame,
}

black_box::shared! {
    every_sender_writes_the_same_alert,
    the_command_sends_a_file_with_a_caption,
    an_attachment_of_ntfy_comes_back_unchanged,
    ntfy_refuses_what_it_would_drop,
    a_subscriber_of_ntfy_can_name_64_topics_of_64_characters,
    an_attachment_has_its_type_and_its_public_address,
    a_shared_key_is_not_anonymous,
}

const ALERT: &str = "**Smoke**\nCellar (link https://h/cam) (tags fire) (priority urgent)";

pub(super) fn ntfy(server: &Server, request: &str, lines: &str, body: &[u8]) -> (u16, Value) {
    let response = ask(&mut server.tls(), request, lines, body);
    let answer = serde_json::from_str(response.text()).unwrap();
    (response.status, answer)
}

fn start_pub(binary: &Binary, server: &Server, options: &str) -> Tool {
    let line = format!("pub {} -c c --insecure {options}", server.url());
    let args = Vec::from_iter(line.split(' '));
    Tool::start(binary, &args, &[])
}

fn run_pub(binary: &Binary, server: &Server, options: &str) {
    start_pub(binary, server, options).wait().assert_code(0);
}

/// Q3.11, Q3.12
fn every_sender_writes_the_same_alert(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    let headers = "Title: Smoke\r\nPriority: 5\r\nTags: fire\r\nClick: https://h/cam\r\n";
    let hook =
        "POST /mles/c/webhook?title=/what&message=/where&priority=urgent&tags=fire&click=/url";
    let document = r#"{"what":"Smoke","where":"Cellar","url":"https://h/cam"}"#;
    let of_ntfy = json!({"topic": "c", "title": "Smoke", "message": "Cellar", "priority": 5,
        "tags": ["fire"], "click": "https://h/cam"});
    for (request, lines, body) in [
        ("POST /mles/c", headers, "Cellar"),
        (hook, "", document),
        ("POST /c", headers, "Cellar"),
        ("POST /", "", &of_ntfy.to_string()),
    ] {
        let (status, answer) = ntfy(&server, request, lines, body.as_bytes());
        assert_eq!((status, answer.get("warning")), (200, None), "{request}");
    }
    let options = "--title Smoke --priority urgent --tags fire --click https://h/cam -m Cellar";
    run_pub(binary, &server, options);
    assert_eq!(payloads(&server, "/mles/c/messages"), [ALERT; 5]);
}

fn the_command_sends_a_file_with_a_caption(binary: &Binary) {
    let (server, dir) = (Server::start(binary, ""), TempDir::new());
    let mut alice = server.join("alice", "c");
    let file = dir.file("scan.pdf", b"%PDF\xff");
    let options = format!("--uid NAS --file {file} --title Scan --caption page1");
    run_pub(binary, &server, &options);
    let expected = &b"%PDF\xff\0scan.pdf\0NAS\0**Scan**\npage1\0note"[..];
    alice.recv_until(Message::binary(expected));

    // A title above 200 characters is cut, and the text repeats all of it.
    let title = "t".repeat(199);
    let options = format!("--uid N --filename f -m x --title {title}tt --caption page2");
    run_pub(binary, &server, &options);
    alice.recv_until(Message::binary(format!(
        "x\0f\0N\0**{title}…**\n{title}tt\npage2\0note"
    )));
    run_pub(binary, &server, &format!("--title {title}tt -m text"));
    alice.recv_until(Message::text(format!("**{title}…**\n{title}tt\ntext")));

    let caption = "c".repeat(4096);
    let options = format!("--uid N --filename f -m x --title \x1b[32m{title} --caption {caption}");
    run_pub(binary, &server, &options);
    alice.recv_until(Message::binary(format!(
        "x\0f\0N\0**{title}**\n{caption}\0note"
    )));

    // The repeated title counts towards the limit of the caption.
    let options = format!("--uid N --filename f -m x --title {title}tt --caption {caption}");
    let refused = start_pub(binary, &server, &options).wait();
    refused.assert_code(1);
    refused.assert_error("the title and the caption have more than 4,096 bytes");
}

fn a_subscriber_of_ntfy_reads_several_topics(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    let (_, first) = ntfy(&server, "POST /a", "", b"before");
    let mut events = Lines::open(server.tls(), "/a,b/json");
    assert_eq!(events.message().unwrap()["event"], "open");
    server.join("alice", "b").send_and_settle(ALERT);
    let mut event = events.message().unwrap();
    let since = format!("/a,b/json?poll=1&since={}", first["id"].as_str().unwrap());
    assert_eq!(messages(&server, &since), [event.clone()]);
    let fields = event.as_object_mut().unwrap();
    assert!(fields.remove("id").is_some() && fields.remove("time").is_some());
    assert!(fields.remove("sequence_id").is_some());
    let expected = json!({"event": "message", "topic": "b", "title": "Smoke", "message": "Cellar",
        "priority": 5, "tags": ["fire"], "click": "https://h/cam"});
    assert_eq!(event, expected);
}

fn a_subscriber_of_ntfy_can_name_64_topics_of_64_characters(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    let topics = Vec::from_iter((0..64).map(|number| format!("{number:064}")));
    ntfy(&server, &format!("POST /{}", topics[63]), "", b"last");

    let events = messages(&server, &format!("/{}/json?poll=1", topics.join(",")));
    assert_eq!(events.len(), 1);
    assert_eq!(events[0]["topic"], topics[63]);
}

/// The first file is in memory, and the second one only in the archive.
fn an_attachment_of_ntfy_comes_back_unchanged(binary: &Binary) {
    let dir = TempDir::new();
    let file = dir.path().join("history.db");
    let options = format!(
        "--ntfy --limit 2 --keep c=forever --history-file {}",
        file.display()
    );
    let server = Server::start(binary, &options);
    for (size, later_messages) in [(100, 0), (300_000, 3)] {
        let content = Vec::from_iter((0..size).map(|it: u32| (it % 251) as u8));
        let (_, event) = ntfy(&server, "PUT /c", "Filename: a.bin\r\n", &content);
        assert_eq!(event["attachment"]["size"], size);
        (0..later_messages).for_each(|_| _ = ntfy(&server, "POST /c", "", b"later"));
        let url = event["attachment"]["url"].as_str().unwrap();
        let path = url.strip_prefix("https://localhost").unwrap();
        let response = ask(&mut server.tls(), &format!("GET {path}"), "", b"");
        assert!(response.status == 200 && response.body == content, "{size}");
    }
}

fn ntfy_refuses_what_it_would_drop(binary: &Binary) {
    let server = Server::start(binary, "--ntfy MLES_KEY=k");
    let key = "Authorization: Bearer k\r\n";
    for (request, lines, expected) in [
        ("POST /c", "Authorization: Bearer wrong\r\n".to_owned(), 401),
        ("POST /c", format!("{key}Delay: 1h\r\n"), 400),
        ("POST /c", format!("{key}Template: yes\r\n"), 400),
        ("POST /c", format!("{key}Priority: 9\r\n"), 400),
    ] {
        let (status, error) = ntfy(&server, request, &lines, b"x");
        assert_eq!(
            (status, &error["http"]),
            (expected, &json!(expected)),
            "{lines}"
        );
    }
    assert_eq!(payloads(&server, "/mles/c/messages?key=k"), [""; 0]);
    let without = Server::start(binary, "");
    assert!(ask(&mut without.tls(), "POST /c", "", b"x").status >= 400);
}

fn an_attachment_has_its_type_and_its_public_address(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    let proxy = "X-Forwarded-Host: example.org:8443\r\nX-Forwarded-Prefix: /chat/\r\n";
    let inert = "application/octet-stream";
    for (name, expected) in [
        ("scan.PDF", "application/pdf"),
        ("clip.mp4", "video/mp4"),
        ("page.html", inert),
        ("image.svg", inert),
        ("worker.js", inert),
    ] {
        let (_, event) = ntfy(&server, &format!("PUT /c?filename={name}"), proxy, b"x");
        let url = event["attachment"]["url"].as_str().unwrap();
        let path = url.strip_prefix("https://example.org:8443/chat").unwrap();
        let download = ask(&mut server.tls(), &format!("GET {path}"), "", b"");
        assert_eq!(download.field("Content-Type"), Some(expected), "{name}");
        assert!(
            download
                .field("Content-Disposition")
                .unwrap()
                .starts_with("attachment;")
        );
    }
}

fn a_shared_key_is_not_anonymous(binary: &Binary) {
    let server = Server::start(binary, "--ntfy MLES_KEY=k");
    for (lines, is_anonymous) in [("Authorization: Bearer k\r\n", false), ("", true)] {
        let (status, account) = ntfy(&server, "GET /v1/account", lines, b"");
        assert_eq!((status, account["username"] == "*"), (200, is_anonymous));
    }
}

fn a_stop_ends_a_websocket_of_ntfy_without_a_close_frame(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    let upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
        Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    let (mut socket, mut frames) = (server.tls(), vec![0]);
    assert_eq!(ask(&mut socket, "GET /c/ws", upgrade, b"").status, 101);
    socket.read_exact(&mut frames).unwrap();
    server.signal(Signal::TERM);
    if let Err(error) = socket.read_to_end(&mut frames) {
        assert_eq!(error.kind(), ErrorKind::UnexpectedEof);
    }
    // Only the text frame with the event `open` has arrived.
    assert_eq!(
        (frames[0], usize::from(frames[1])),
        (0x81, frames.len() - 2)
    );
}
