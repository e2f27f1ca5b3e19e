use super::*;

fn problem(kind: &str, detail: &str) -> Problem {
    let json =
        format!(r#"{{ "type": "urn:ietf:params:acme:error:{kind}", "detail": "{detail}" }}"#);
    serde_json::from_str(&json).unwrap()
}

#[test]
fn a_failed_validation_names_the_likely_cause() {
    use Method::{Http01, TlsAlpn01};
    for (method, kind, detail, hint) in [
        (
            TlsAlpn01,
            "connection",
            "192.0.2.1: Connection refused",
            "port 443 is open",
        ),
        (
            Http01,
            "connection",
            "192.0.2.1: Fetching http://a/: Timeout during connect",
            "port 80 is open",
        ),
        (
            Http01,
            "connection",
            "2001:db8::1: Fetching http://a/: Timeout during connect",
            "AAAA record",
        ),
        (
            Http01,
            "unauthorized",
            "2001:db8::1: Invalid response from http://a/: 404",
            "AAAA record",
        ),
        (
            Http01,
            "unauthorized",
            "192.0.2.1: Invalid response from http://a/: 404",
            "another web server",
        ),
        (
            TlsAlpn01,
            "unauthorized",
            "Cannot negotiate ALPN protocol",
            "a CDN",
        ),
        (
            TlsAlpn01,
            "tls",
            "remote error: tls: no application protocol",
            "a CDN",
        ),
        (
            TlsAlpn01,
            "dns",
            "NXDOMAIN looking up A for a",
            "make a DNS record",
        ),
    ] {
        let failure = Failure::invalid(method, Some(&problem(kind, detail)), true);
        assert_eq!(failure.cause, Cause::Validation(1));
        let text = failure.to_string();
        assert!(text.contains(detail) && text.contains(hint), "{text}");
        assert!(text.starts_with(method.name()));
    }
    let refused = problem("connection", "2001:db8::1: Connection refused");
    let closed = Failure::invalid(Http01, Some(&refused), false).to_string();
    assert!(closed.contains("give --redirect"), "{closed}");
}

#[test]
fn what_fails_for_all_names() {
    for (kind, cause) in [
        ("accountDoesNotExist", Cause::Account),
        ("externalAccountRequired", Cause::Authority),
        ("serverInternal", Cause::Authority),
        ("rateLimited", Cause::Refused),
        ("rejectedIdentifier", Cause::Refused),
    ] {
        let failure = Failure::from(Error::Api(problem(kind, "so it is.")));
        assert_eq!(failure.cause, cause, "{kind}");
        assert!(failure.to_string().starts_with("so it is"));
    }
    let page = serde_json::from_str::<Problem>("<html>").unwrap_err();
    assert_eq!(Failure::from(Error::Json(page)).cause, Cause::Authority);
}

#[test]
fn one_line_whatever_the_authority_says() {
    let long = "x".repeat(10_000);
    let failure = Failure::from(Error::Api(problem(
        "malformed",
        &format!(r"a\nb\u001b[1m{long}"),
    )));
    let text = failure.to_string();
    assert!(text.starts_with("a b [1m") && text.len() < 600, "{text}");
    let nothing: Problem = serde_json::from_str("{}").unwrap();
    assert_eq!(
        Failure::from(Error::Api(nothing)).to_string(),
        "the CA gives no reason"
    );
}
