//! Fuzzing of the responses of an upstream.

use mles_connection::http::parse_head;

use super::Proxy;
use super::headers::ResponseHead;

/// The client gets whole header lines, and none that describes the upstream's connection.
pub fn upstream_response(received: &[u8]) -> bool {
    let rule = "/api=http://127.0.0.1:3000/v1".parse().expect("a rule");
    let proxy = Proxy::new(&rule).expect("no certificate is needed");
    let request = parse_head(b"GET /api HTTP/1.1\r\nHost: localhost\r\n\r\n");
    let (request, _) = request.ok().flatten().expect("a request");
    let Ok(Some(head)) = ResponseHead::parse(&proxy, &request, received) else {
        return false;
    };
    let shorter = ResponseHead::parse(&proxy, &request, &received[..head.size - 1]);
    assert!(
        matches!(shorter, Ok(None)),
        "a part of a head is incomplete"
    );
    let lines = String::from_utf8_lossy(&head.response.lines).to_ascii_lowercase();
    for line in lines.split_terminator("\r\n") {
        let (name, _) = line.split_once(':').expect("a header");
        assert!(
            !["connection", "content-length", "transfer-encoding"].contains(&name),
            "{line:?}"
        );
        assert!(!line.contains(['\r', '\n', '\0']), "{line:?}");
    }
    true
}
