//! A read that ends by itself leaves its connection open.

use std::io::{Read, Write};

use black_box::{Binary, Server, suite};

use super::{Lines, ask, publish, response};

suite! {
    one_connection_serves_many_polls,
    a_request_during_a_response_is_answered_after_it,
    a_client_can_ask_for_the_end_of_the_connection,
    idle_connections_leave_room_for_new_ones,
}

/// Reads the rest of a response, and returns its number of lines.
fn count<S: Read + Write>(lines: &mut Lines<S>) -> usize {
    std::iter::from_fn(|| lines.message()).count()
}

fn one_connection_serves_many_polls(binary: &Binary) {
    // A poll that kept its place among the sessions would cause the next one to be refused.
    let server = Server::start(binary, "--ntfy --max-sessions 1");
    let mut stream = server.tls();
    let paths = ["/mles/c/messages", "/mles/c/feed", "/c/json?poll=1"];

    for (earlier, path) in paths.iter().cycle().take(9).enumerate() {
        assert_eq!(ask(&mut stream, "POST /mles/c", "", b"hello").status, 200);
        assert_eq!(count(&mut Lines::open(&mut stream, path)), earlier + 1);
    }
}

fn a_request_during_a_response_is_answered_after_it(binary: &Binary) {
    let server = Server::start(binary, "");
    // The response is larger than the buffers of both sockets.
    for _ in 0..8 {
        publish(&server, "/mles/c", "x".repeat(900_000));
    }
    let mut lines = Lines::open(server.tls(), "/mles/c/messages");

    let request = b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n";
    lines.stream.get_mut().write_all(request).unwrap();
    assert_eq!(count(&mut lines), 8);
    assert_eq!(response(&mut lines.stream).unwrap().status, 200);
}

fn a_client_can_ask_for_the_end_of_the_connection(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut stream = server.tls();

    let head = ask(
        &mut stream,
        "GET /mles/c/messages",
        "Connection: close\r\n",
        b"",
    );
    assert_eq!(head.field("Connection"), Some("close"));
    let mut body = String::new();
    stream.read_to_string(&mut body).unwrap();
    assert_eq!(body, "0\r\n\r\n");
}

fn idle_connections_leave_room_for_new_ones(binary: &Binary) {
    let server = Server::start(binary, "--max-pending-connections 8");
    let mut idle = Vec::from_iter((0..5).map(|_| server.tls()));
    for stream in &mut idle {
        assert_eq!(ask(stream, "POST /mles/c", "", b"hello").status, 200);
    }

    let head = ask(&mut server.tls(), "GET /mles/c/messages", "", b"");
    assert_eq!(head.field("Connection"), Some("close"));
}
