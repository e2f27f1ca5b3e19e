//! Methods, headers for all files, and the page for errors.

use super::*;

fn sites(change: impl FnOnce(&mut WebConfig)) -> (TestDir, Sites) {
    let dir = TestDir::new();
    dir.file("example.org/a.txt", "a");
    let mut settings = settings();
    change(&mut settings);
    let sites = Sites::new(&dir.0, &settings).unwrap();
    (dir, sites)
}

#[test]
fn files_are_only_read() {
    let (_dir, sites) = sites(|_| {});
    for method in ["POST", "PUT", "DELETE", "PATCH", "get"] {
        let answer = ask(&sites, &format!("{method} /a.txt"));
        assert_eq!(
            (answer.status, answer.header("Allow")),
            (405, Some("GET, HEAD, OPTIONS"))
        );
        assert!(try_ask(&sites, &format!("{method} /b.txt")).is_none());
    }
    let answer = ask(&sites, "OPTIONS /a.txt");
    assert_eq!(
        (answer.status, answer.header("Allow")),
        (204, Some("GET, HEAD, OPTIONS"))
    );
    assert_eq!(answer.header("Access-Control-Allow-Methods"), None);
}

#[test]
fn security_headers_are_sent_and_can_be_changed() {
    let (_dir, plain) = sites(|_| {});
    let answer = ask(&plain, "GET /a.txt");
    assert_eq!(answer.header("X-Content-Type-Options"), Some("nosniff"));
    assert_eq!(answer.header("X-Frame-Options"), Some("DENY"));
    assert_eq!(
        answer.header("Referrer-Policy"),
        Some("strict-origin-when-cross-origin")
    );
    assert_eq!(answer.header("Cache-Control"), Some("no-cache"));
    assert_eq!(answer.header("Strict-Transport-Security"), None);
    assert_eq!(answer.header("Access-Control-Allow-Origin"), None);

    let (_dir, changed) = sites(|settings| {
        let headers = [
            ("x-frame-options", ""),
            ("referrer-policy", "no-referrer"),
            ("Cache-Control", "max-age=60"),
            ("Link", "</a.css>; rel=preload"),
            ("Link", "</b.css>; rel=preload"),
        ];
        settings.headers = headers
            .map(|(name, value)| (name.into(), value.into()))
            .into();
    });
    let answer = ask(&changed, "GET /a.txt");
    assert_eq!(answer.header("X-Frame-Options"), None);
    assert_eq!(answer.header("Referrer-Policy"), Some("no-referrer"));
    assert_eq!(answer.header("Cache-Control"), Some("max-age=60"));
    assert_eq!(
        answer
            .headers
            .iter()
            .filter(|line| line.0 == "Link")
            .count(),
        2
    );
    assert_eq!(answer.header("X-Content-Type-Options"), Some("nosniff"));
    // An error must not stay in caches.
    assert_eq!(
        ask(&changed, "POST /a.txt").header("Cache-Control"),
        Some("no-store")
    );
}

#[test]
fn https_is_demanded_over_tls_only() {
    let (_dir, sites) = sites(|_| {});
    let head = b"GET /a.txt HTTP/1.1\r\nHost: example.org\r\n\r\n";
    let (head, _) = parse_head(head).unwrap().unwrap();
    let answer = with_request(&head, true, |request| sites.respond(request)).map(Answer::of);
    let answer = answer.unwrap();
    assert_eq!(
        answer.header("Strict-Transport-Security"),
        Some("max-age=31536000")
    );
}

#[test]
fn other_sites_may_read_files_if_wanted() {
    let (_dir, sites) = sites(|settings| settings.cors = true);
    let answer = ask(&sites, "GET /a.txt");
    assert_eq!(answer.header("Access-Control-Allow-Origin"), Some("*"));
    assert_eq!(
        answer.header("Cross-Origin-Opener-Policy"),
        Some("same-origin")
    );
    assert_eq!(
        answer.header("Cross-Origin-Embedder-Policy"),
        Some("require-corp")
    );
    assert_eq!(
        answer.header("Cross-Origin-Resource-Policy"),
        Some("same-origin")
    );
    let preflight = "OPTIONS /a.txt\nOrigin: https://b.org\nAccess-Control-Request-Method: GET\n\
                     Access-Control-Request-Headers: range, x-a";
    let answer = ask(&sites, preflight);
    assert_eq!(answer.status, 204);
    assert_eq!(answer.header("Access-Control-Allow-Origin"), Some("*"));
    assert_eq!(answer.header("Access-Control-Allow-Headers"), Some("*"));
    assert!(
        answer
            .header("Access-Control-Allow-Methods")
            .unwrap()
            .contains("GET")
    );
}

#[test]
fn a_site_has_its_own_error_page() {
    let (dir, sites) = sites(|_| {});
    let not_found = |start: &str| {
        let head = format!("{start} HTTP/1.1\r\nHost: example.org\r\n\r\n");
        let (head, _) = parse_head(head.as_bytes()).unwrap().unwrap();
        Answer::of(with_request(&head, false, |request| {
            sites.not_found(request)
        }))
    };
    let sentence = not_found("GET /b");
    assert_eq!(
        (sentence.status, sentence.header("Content-Type")),
        (404, Some("text/plain; charset=utf-8"))
    );
    dir.file("example.org/404.html", "<p>gone");
    let page = not_found("GET /b");
    assert_eq!((page.status, &page.body[..]), (404, &b"<p>gone"[..]));
    assert_eq!(
        page.header("Content-Type"),
        Some("text/html; charset=utf-8")
    );
    assert_eq!(page.header("X-Frame-Options"), Some("DENY"));
    assert_ne!(not_found("POST /b").body, page.body);
}

/// What the server says about the encoding wins over what a page says itself.
#[test]
fn only_utf8_is_called_so() {
    let dir = TestDir::new();
    let umlauts = "ü".repeat(600_000);
    let cases: [(&str, &[u8], &str); 8] = [
        ("a.html", "Grüße".as_bytes(), "text/html; charset=utf-8"),
        (
            "b.html",
            b"<meta charset=iso-8859-1>Gr\xfc\xdfe",
            "text/html",
        ),
        ("c.txt", b"caf\xe9", "text/plain"),
        ("d.css", b"\xff\xfea\0", "text/css"),
        // Japanese in ISO-2022-JP.
        ("e.html", b"\x1b$B$\"\x1b(B", "text/html"),
        (
            "f.log",
            "\x1b[1mü\x1b$".as_bytes(),
            "text/plain; charset=utf-8",
        ),
        // Its first megabyte ends within a character.
        (
            "g.txt",
            &[b"a", umlauts.as_bytes()].concat(),
            "text/plain; charset=utf-8",
        ),
        ("h.json", b"\xfc", "application/json"),
    ];
    for (name, content, _) in cases {
        dir.file(&format!("example.org/{name}"), content);
    }
    dir.file("example.org/404.html", b"\xfc");
    let sites = dir.sites();
    for (name, _, expected) in cases {
        for coding in ["identity", "br", "br"] {
            let answer = ask(&sites, &format!("GET /{name}\nAccept-Encoding: {coding}"));
            assert_eq!(answer.header("Content-Type"), Some(expected), "{name}");
        }
    }
    let head = b"GET /none HTTP/1.1\r\nHost: example.org\r\n\r\n";
    let (head, _) = parse_head(head).unwrap().unwrap();
    let answer = Answer::of(with_request(&head, false, |request| {
        sites.not_found(request)
    }));
    assert_eq!(answer.header("Content-Type"), Some("text/html"));
}
