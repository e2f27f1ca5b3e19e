//! A sender that makes a common mistake gets a readable message, a warning or an error (`spec/http.md`).

use std::sync::Arc;

use black_box::{Binary, Message, Server, TempDir, Tool, header, suite, tls};
use rustls::crypto::{CryptoProvider, ring};
use rustls::{ClientConfig, RootCertStore};
use serde_json::Value;

use super::{ask, messages, publish};

suite! {
    incomplete_requests_get_the_real_cause,
    an_incompatible_tls_client_is_logged,
}

black_box::shared! {
    the_answer_says_what_members_get,
    a_get_request_is_no_successful_publish,
    damaged_links_lead_to_the_page,
    a_pattern_as_the_channel_gets_a_hint,
    the_shared_key_is_not_a_sender,
}

/// Q3.5, Q3.6, Q3.7, Q3.8, Q3.9
fn the_answer_says_what_members_get(binary: &Binary) {
    let server = Server::start(binary, "");
    let (mut alice, mut curl) = (server.join("alice", "c"), server.tls());
    let latin1 = "Content-Type: text/plain; charset=ISO-8859-1\r\n";
    let form = "Content-Type: multipart/form-data; boundary=secret\r\nTitle: secret\r\n";
    for (target, lines, body, kind, advice) in [
        ("c?name=NAS", latin1, &b"T\xfcr"[..], "text", &[][..]),
        ("c?name=NAS&filename=a.pdf", "", b"%PDF", "binary", &[]),
        ("c", "", b"T\xfcr", "binary", &["UTF-8"]),
        ("c", form, b"--secret", "text", &["curl -T", "were ignored"]),
        ("%23channel=c&key=secret", "", b"hi", "text", &["link"]),
    ] {
        let response = ask(&mut curl, &format!("POST /mles/{target}"), lines, body);
        let answer: Value = serde_json::from_str(response.text()).unwrap();
        assert_eq!(
            (response.status, answer["kind"].as_str()),
            (200, Some(kind))
        );
        assert_eq!(
            answer.get("warning").is_none(),
            advice.is_empty(),
            "{answer}"
        );
        let warning = answer["warning"].as_str().unwrap_or_default();
        assert!(advice.iter().all(|part| warning.contains(part)), "{answer}");
        assert!(!warning.contains("secret"), "{answer}");
    }
    alice.expect([
        Message::text(header("NAS", "c")),
        Message::text("NAS: Tür"),
        Message::binary(&b"%PDF\0a.pdf\0NAS\0file"[..]),
        Message::binary(&b"T\xfcr"[..]),
        Message::text("--secret"),
    ]);
}

fn a_pattern_as_the_channel_gets_a_hint(binary: &Binary) {
    let server = Server::start(binary, "");
    for (channel, is_pattern) in [("house.*", true), ("house.hall", false)] {
        let target = format!("HEAD /mles/{channel}/messages");
        let response = ask(&mut server.tls(), &target, "", b"");
        assert_eq!(response.status, 200);
        assert_eq!(response.field("Mles-Warning").is_some(), is_pattern);

        let args = [
            "sub",
            &server.url(),
            "-c",
            channel,
            "--insecure",
            "--history",
        ];
        let ended = Tool::start(binary, &args, &[]).wait();
        ended.assert_code(0);
        let has_hint = ended.stderr.concat().contains("use --feed");
        assert_eq!(has_hint, is_pattern, "{:?}", ended.stderr);
    }
}

/// Q1.2
fn a_get_request_is_no_successful_publish(binary: &Binary) {
    let server = Server::start(binary, "");
    let browser = "Accept: text/html,*/*;q=0.8\r\n";
    let (basic, bearer) = (
        "Authorization: Basic YTpi\r\n",
        "Authorization: Bearer k\r\n",
    );
    for (query, lines, body, status) in [
        ("key=k", "", "", 405),
        ("message=ring", browser, "", 405),
        ("name=door", "", "", 405),
        ("", "", "ring", 405),
        ("", basic, "", 405),
        ("", &format!("{browser}{bearer}"), "", 405),
        ("", &format!("{browser}{basic}"), "", 303),
        ("utm_source=mail", "", "", 303),
    ] {
        let request = format!("GET /mles/door?{query}");
        let response = ask(&mut server.tls(), &request, lines, body.as_bytes());
        assert_eq!(response.status, status, "{request} {lines}");
        assert_eq!(
            response.text().starts_with("Publish with POST"),
            status == 405
        );
    }
    assert_eq!(server.number("messages"), 0);
}

/// Q3.1, X1.9
fn incomplete_requests_get_the_real_cause(binary: &Binary) {
    let server = Server::start(binary, "");
    for (target, rest, status, advice) in [
        ("c", "\r\nhello", 411, "Content-Length"),
        ("c?name=My NAS", "Content-Length: 2\r\n\r\nhi", 400, "%20"),
    ] {
        let response = server.request(format!("POST /mles/{target} HTTP/1.1\r\nHost: h\r\n{rest}"));
        assert_eq!(response.status, status, "{target}");
        assert!(response.text().contains(advice), "{response:?}");
    }
}

/// Q1.5, Q1.6
fn damaged_links_lead_to_the_page(binary: &Binary) {
    let site = TempDir::new();
    site.file("index.html", "the site");
    for options in [
        String::new(),
        format!("--wwwroot {}", site.path().display()),
    ] {
        let server = Server::start(binary, &format!("RUST_LOG=trace {options}"));
        for (path, status, location) in [
            ("/mles", 308, "./mles/"),
            ("/mles?lang=de", 308, "./mles/?lang=de"),
            (
                "/mles/%23channel=c&key=p3vu7kq2",
                303,
                "./#channel=c&key=p3vu7kq2",
            ),
            ("/%23key%3Dp3vu7kq2", 303, "./#key=p3vu7kq2"),
            ("/mles/?lang=de%23channel=c", 303, "./?lang=de#channel=c"),
            ("/mles/%23garden", 303, "./#channel=%23garden"),
        ] {
            let response = ask(&mut server.tls(), &format!("GET {path}"), "", b"");
            assert_eq!(
                (response.status, response.field("Location")),
                (status, Some(location))
            );
        }
        let log = server.log().clone();
        server.stop();
        log.wait_for_end();
        assert_eq!(log.count("p3vu7kq2"), 0);
    }
}

/// Q2.3
fn the_shared_key_is_not_a_sender(binary: &Binary) {
    let dir = TempDir::new();
    let keys = dir.file("keys", "hall m5ram5ram5ram5ram5ra read c\n");
    let server = Server::start(binary, &format!("MLES_KEY=sesame --keys {keys}"));
    publish(&server, "/mles/c?key=sesame", "hi");
    assert_eq!(
        messages(&server, "/mles/c/messages?key=sesame")[0]["uid"],
        "http"
    );
}

/// The server's own certificate has an ECDSA key.
fn an_incompatible_tls_client_is_logged(binary: &Binary) {
    let server = Server::start(binary, "RUST_LOG=info");
    let provider = CryptoProvider {
        cipher_suites: vec![ring::cipher_suite::TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256],
        ..tls::classical_provider()
    };
    let only_rsa = ClientConfig::builder_with_provider(Arc::new(provider))
        .with_protocol_versions(&[&rustls::version::TLS12])
        .unwrap()
        .with_root_certificates(RootCertStore::empty())
        .with_no_client_auth();
    let only_http2 = tls::config_of(rustls::ALL_VERSIONS, &["h2"]);
    for (config, advice) in [(only_rsa, "RSA certificate"), (only_http2, "http/1.1")] {
        tls::connect(server.tcp(), &Arc::new(config)).expect_err("no handshake");
        server
            .log()
            .wait_for_all(&["INFO refused ", ": TLS handshake: ", advice]);
    }
}
