//! The upgrade between nodes.

use mles_common::io::address::Address;

use super::*;

const NONCE: u128 = 0x0123_4567_89ab_cdef_0000_0000_0000_00ff;

fn nonce_in(lines: &str) -> Option<u128> {
    let request = UPGRADE.replacen("Upgrade: websocket\r\n", lines, 1);
    let (head, _) = parse_head(request.as_bytes()).unwrap().unwrap();
    nonce(&head)
}

/// The nonce of the other end and the length of the head.
fn parse(asked: &UpgradeRequest, response: &[u8]) -> Result<Option<(Option<u128>, usize)>, String> {
    let upgraded = asked.parse(response).map_err(|error| error.to_string())?;
    Ok(upgraded.map(|it| (it.nonce, it.used)))
}

#[test]
fn a_nonce_has_one_form() {
    let good = "0123456789abcdef00000000000000ff";
    assert_eq!(nonce_in(&format!("Mles-Nonce: {good}\r\n")), Some(NONCE));
    assert_eq!(nonce_in(&format!("MLES-NONCE:{good} \r\n")), Some(NONCE));
    let upper = good.to_uppercase();
    let longer = format!("0{good}");
    for bad in [
        "",
        "0",
        &good[1..],
        &upper,
        &longer,
        "+123456789abcdef00000000000000ff",
    ] {
        assert_eq!(nonce_in(&format!("Mles-Nonce: {bad}\r\n")), None, "{bad}");
    }
    assert_eq!(nonce_in(""), None);
    let twice = format!("Mles-Nonce: {good}\r\nMles-Nonce: {good}\r\n");
    assert_eq!(nonce_in(&twice), None);
}

/// The server accepts the request of the client, and the client accepts its response.
#[test]
fn both_ends_understand_each_other() {
    for url in ["wss://mles.example", "wss://[::1]:8077/a?b=c"] {
        let asked = UpgradeRequest::new(&Address::parse(url).unwrap(), Some(NONCE));
        let (head, used) = parse_head(&asked.request).unwrap().unwrap();
        assert_eq!((used, nonce(&head)), (asked.request.len(), Some(NONCE)));
        let Answer::Upgrade { mut response } =
            respond(&head, Availability::Open, &Health::default())
        else {
            panic!("{url}");
        };
        assert_eq!(parse(&asked, &response), Ok(Some((None, response.len()))));
        add_nonce(&mut response, 7);
        let length = response.len();
        for cut in 0..length {
            assert_eq!(parse(&asked, &response[..cut]), Ok(None), "{cut}");
        }
        response.extend_from_slice(b"\x88\x00");
        assert_eq!(parse(&asked, &response), Ok(Some((Some(7), length))));
    }
}

/// RFC 6455 section 4.1: some servers know only their name.
#[test]
fn default_port_is_omitted() {
    for (url, host) in [
        ("wss://mles.example", "mles.example"),
        ("wss://mles.example:443/x", "mles.example"),
        ("wss://mles.example:8443", "mles.example:8443"),
        ("wss://[::1]:443", "[::1]"),
    ] {
        let asked = UpgradeRequest::new(&Address::parse(url).unwrap(), None);
        let line = format!("\r\nHost: {host}\r\n");
        let request = String::from_utf8(asked.request).unwrap();
        assert!(request.contains(&line), "{request}");
    }
}

/// RFC 9110 section 7.6.1: proxies append tokens.
#[test]
fn connection_is_a_list() {
    let asked = UpgradeRequest::new(&Address::parse("wss://mles.example").unwrap(), None);
    let (head, _) = parse_head(&asked.request).unwrap().unwrap();
    let Answer::Upgrade { response } = respond(&head, Availability::Open, &Health::default())
    else {
        panic!("a good request");
    };
    let good = String::from_utf8(response).unwrap();
    for (lines, expected) in [
        ("Connection: keep-alive, upgrade\r\n", true),
        ("connection: x\r\nConnection: ,Upgrade ,\r\n", true),
        ("Connection: keep-alive\r\n", false),
        ("Connection: no-upgrade\r\n", false),
    ] {
        let answer = good.replacen("Connection: Upgrade\r\n", lines, 1);
        assert_ne!(answer, good);
        let judged = asked.parse(answer.as_bytes());
        assert_eq!(judged.is_ok_and(|it| it.is_some()), expected, "{lines}");
    }
}

#[test]
fn how_long_to_wait() {
    for (line, expected) in [
        ("Retry-After: 120\r\n", Some(120)),
        ("retry-after:0\r\n", Some(0)),
        ("Retry-After: Fri, 31 Dec 1999 23:59:59 GMT\r\n", None),
        ("Retry-After: -1\r\n", None),
        ("Retry-After: 99999999999999999999\r\n", None),
        ("", None),
    ] {
        let answer = format!("HTTP/1.1 429 Too Many Requests\r\n{line}\r\nslowly");
        let expected = expected.map(std::time::Duration::from_secs);
        assert_eq!(retry_after(answer.as_bytes()), expected, "{line}");
    }
}

#[test]
fn who_is_no_mles_server() {
    let asked = UpgradeRequest::new(&Address::parse("wss://mles.example").unwrap(), Some(NONCE));
    let (head, _) = parse_head(&asked.request).unwrap().unwrap();
    let Answer::Upgrade { response } = respond(&head, Availability::Open, &Health::default())
    else {
        panic!("a good request");
    };
    let good = String::from_utf8(response).unwrap();
    let other = |from: &str, to: &str| good.replacen(from, to, 1);
    let long = format!("HTTP/1.1 200 OK\r\nX: {}", "x".repeat(HEAD_MAX));
    for (answer, what) in [
        ("\x15\x03\x01".to_owned(), "does not speak HTTP"),
        (other("101", "404"), "HTTP 404"),
        (other("101", "503"), "unavailable"),
        (
            other("Accept: ", "Accept: x"),
            "not a valid WebSocket upgrade",
        ),
        (
            other("Upgrade: websocket\r\n", ""),
            "not a valid WebSocket upgrade",
        ),
        (other("mles-websocket", "chat"), "did not choose"),
        (
            other("\r\n\r\n", "\r\nSec-WebSocket-Extensions: x\r\n\r\n"),
            "not a valid WebSocket upgrade",
        ),
        (
            other(
                "\r\n\r\n",
                "\r\nSec-WebSocket-Extensions: x\r\nsec-websocket-extensions: y\r\n\r\n",
            ),
            "not a valid WebSocket upgrade",
        ),
        (long, "too long"),
    ] {
        let error = parse(&asked, answer.as_bytes()).unwrap_err();
        assert!(error.contains(what), "{error}: {what}");
    }
    // Servers without peering may send anything.
    let nonce = other("\r\n\r\n", "\r\nMles-Nonce: what?\r\n\r\n");
    assert_eq!(
        parse(&asked, nonce.as_bytes()),
        Ok(Some((None, nonce.len())))
    );
}
