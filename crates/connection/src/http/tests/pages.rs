//! Responses by path and method.

use super::*;

#[test]
fn serves_the_page() {
    let html = include_str!("../../../../../page/index.html");
    let expected = format!(
        "HTTP/1.1 200 OK\r\n\
         Connection: close\r\n\
         Cache-Control: no-cache\r\n\
         X-Content-Type-Options: nosniff\r\n\
         Referrer-Policy: no-referrer\r\n\
         Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; \
         img-src 'self' blob:; media-src blob:; manifest-src 'self'; connect-src 'self' ws: wss:; \
         base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n\
         Cross-Origin-Opener-Policy: same-origin\r\n\
         Mles-Page: {}\r\n\
         Content-Type: text/html; charset=utf-8\r\n\
         Content-Length: {}\r\n\
         \r\n",
        *page::VERSION,
        html.len()
    );
    let whole = format!("{expected}{html}");
    assert_eq!(text(answer("GET / HTTP/1.1\r\nHost: a\r\n\r\n")), whole);
    assert_eq!(text(answer("GET /?a=/b HTTP/1.1\r\nHost:\r\n\r\n")), whole);
    assert_eq!(text(answer("GET / HTTP/1.0\r\n\r\n")), whole);
    let absolute = "GET HTTPS://a:1?q HTTP/1.1\r\nHost: a:1\r\n\r\n";
    assert_eq!(text(answer(absolute)), whole);
    let head = "HEAD / HTTP/1.1\r\nHost: [::1]:80\r\n\r\n";
    assert_eq!(text(answer(head)), expected);
    // The session limit does not matter.
    let full = answer_at("GET / HTTP/1.1\r\nHost: a\r\n\r\n", Availability::Full);
    assert_eq!(text(full), whole);
}

#[test]
fn only_documents_and_workers_get_the_policies() {
    for (path, expected) in [
        ("/worker.js", true),
        ("/offline-worker.js", true),
        ("/icon.svg", true),
        ("/start.js", false),
    ] {
        let lines = String::from_utf8(page::file(path).unwrap().lines).unwrap();
        assert_eq!(
            lines.contains("Content-Security-Policy"),
            expected,
            "{path}"
        );
        assert!(lines.contains("X-Content-Type-Options: nosniff"), "{path}");
    }
}

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../page");

/// The paths of all files below a folder of the page, relative to the page.
fn files_below(folder: &str) -> Vec<String> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(format!("{PAGE}/{folder}")).unwrap() {
        let entry = entry.unwrap();
        let name = format!("{folder}{}", entry.file_name().to_str().unwrap());
        if entry.path().is_dir() {
            names.extend(files_below(&format!("{name}/")));
        } else {
            names.push(name);
        }
    }
    names
}

fn assert_lacks_only_jsdoc(served: &str, source: &str) {
    assert_eq!(served.lines().count(), source.lines().count());
    for (served, source) in served.lines().zip(source.lines()) {
        let start = source.trim_start();
        let is_jsdoc = start.starts_with("/**") || start.starts_with('*');
        assert!(
            served == source || served.is_empty() && is_jsdoc,
            "{source}"
        );
        assert!(!served.trim_start().starts_with("* @param"), "{served}");
    }
}

/// Each file below the folder is served, except tests and files for developers.
#[test]
fn serves_the_files_of_the_page() {
    for name in files_below("") {
        let path = format!("{PAGE}/{name}");
        let media_type = match name.split_once('.') {
            Some(("package", _)) => None,
            Some((stem, _)) if stem.ends_with("testing") || stem.contains("testing/") => None,
            Some((_, "js")) => Some("text/javascript; charset=utf-8"),
            Some((_, "css")) => Some("text/css; charset=utf-8"),
            Some((_, "svg")) => Some("image/svg+xml; charset=utf-8"),
            Some((_, "png")) => Some("image/png"),
            Some((_, "json")) => Some("application/manifest+json"),
            _ => None,
        };
        let served = page::file(&format!("/{name}"));
        assert_eq!(served.is_some(), media_type.is_some(), "{name}");
        if let (Some(served), Some(media_type)) = (served, media_type) {
            let line = format!("\r\nContent-Type: {media_type}\r\n");
            assert!(served.lines.ends_with(line.as_bytes()), "{name}");
            if name.contains('/') && name.ends_with(".js") {
                let source = std::fs::read_to_string(&path).unwrap();
                assert_lacks_only_jsdoc(str::from_utf8(&served.body).unwrap(), &source);
            } else {
                assert_eq!(served.body, std::fs::read(&path).unwrap(), "{name}");
            }
        }
    }
    let served = text(answer("GET /mles/start.js?v=1 HTTP/1.1\r\nHost: a\r\n\r\n"));
    assert!(served.ends_with(include_str!("../../../../../page/start.js")));
}

#[test]
fn the_version_depends_on_every_name_and_byte() {
    let pages: [&[(&str, &[u8])]; 5] = [
        &[("a.js", b"one"), ("b.js", b"two")],
        &[("a.js", b"one"), ("b.js", b"twO")],
        &[("a.js", b"one"), ("c.js", b"two")],
        &[("a.js", b"oneb"), (".js", b"two")],
        &[("a.js", b"one")],
    ];
    let versions = std::collections::HashSet::from(pages.map(page::version_of));
    assert_eq!(versions.len(), pages.len());
}

#[test]
fn lists_the_files_with_their_version() {
    let list = page::file("/version.json").unwrap().body;
    let list: serde_json::Value = serde_json::from_slice(&list).unwrap();
    let mut names = files_below("");
    names.retain(|name| page::file(&format!("/{name}")).is_some());
    names.sort_unstable();
    assert_eq!(list["files"], serde_json::json!(names));
    let bodies: Vec<_> = std::iter::once("")
        .chain(names.iter().map(String::as_str))
        .map(|name| (name, page::file(&format!("/{name}")).unwrap().body))
        .collect();
    let files: Vec<_> = bodies.iter().map(|it| (it.0, &it.1[..])).collect();
    assert_eq!(list["version"], page::version_of(&files));
}

#[test]
fn has_no_icon_of_the_old_kind_and_says_so() {
    let expected = "HTTP/1.1 204 No Content\r\n\
        Connection: close\r\n\
        Cache-Control: max-age=86400\r\n\
        \r\n";
    for method in ["GET", "HEAD"] {
        let request = format!("{method} /favicon.ico HTTP/1.1\r\nHost: a\r\n\r\n");
        assert_eq!(text(answer(&request)), expected);
    }
}

#[test]
fn health_text() {
    let expected = format!(
        "HTTP/1.1 200 OK\r\n\
         Connection: close\r\n\
         Mles-Page: {}\r\n\
         Cache-Control: no-store\r\n\
         X-Content-Type-Options: nosniff\r\n\
         Content-Type: text/plain; charset=utf-8\r\n\
         Content-Length: 3\r\n\
         \r\n",
        *page::VERSION
    );
    let get = "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n";
    let head = get.replace("GET", "HEAD");
    for gate in [Availability::Open, Availability::Full] {
        let whole = format!("{expected}ok\n");
        assert_eq!(text(answer_at(get, gate)), whole);
        assert_eq!(
            text(answer_at("GET /healthz?x HTTP/1.0\r\n\r\n", gate)),
            whole
        );
        assert_eq!(text(answer_at(&head, gate)), expected);
    }
    assert_answered_at(get, Availability::ShuttingDown, Refusal::ShuttingDown);
    let refused = text(answer_at(&head, Availability::ShuttingDown));
    assert!(refused.starts_with("HTTP/1.1 503 ") && refused.ends_with("\r\n\r\n"));
    assert_answered(&get.replace("GET", "POST"), Refusal::Method);
    // An upgrade is possible at any path.
    let upgrade = UPGRADE.replace("/any/path?at=all", "/healthz");
    let upgrade = answer(&upgrade).unwrap();
    assert!(matches!(upgrade, Answer::Upgrade { .. }), "{upgrade:?}");
}

/// The first line is stable, for checks that read only that.
#[test]
fn health_text_with_links() {
    let (head, _) = parse_head(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
        .unwrap()
        .unwrap();
    let health = Health::new(true);
    let says = |lines: &str| {
        let answer = text(Ok(respond(&head, Availability::Open, &health)));
        assert!(answer.ends_with(&format!("\r\n\r\n{lines}")), "{answer}");
    };
    says("ok\nlinks=0 upstream=0 hops=0\n");
    health.update(&mles_sansio::Stats {
        links: 3,
        upstreams: 1,
        hops: 2,
        ..mles_sansio::Stats::default()
    });
    says("ok\nlinks=3 upstream=1 hops=2\n");
}

/// Clients learn from the header what they need to know before they join.
#[test]
fn health_describes_the_server() {
    let (head, _) = parse_head(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
        .unwrap()
        .unwrap();
    let says = |settings: &mles_sansio::Config, lines: &str| {
        let health = Health::new(false).describing(settings);
        let answer = text(Ok(respond(&head, Availability::Open, &health)));
        assert!(
            answer.contains(&format!("\r\n{lines}Cache-Control: ")),
            "{answer}"
        );
        assert!(answer.ends_with("\r\n\r\nok\n"), "{answer}");
    };
    let mut settings = mles_sansio::Config::default();
    says(
        &settings,
        "Mles-Key: none\r\nMles-History-Messages: 200\r\nMles-History-Bytes: 8388608\r\n",
    );
    settings.key = mles_sansio::Key::new(b"secret");
    settings.history_bytes = 1000;
    says(
        &settings,
        "Mles-Key: required\r\nMles-History-Messages: 200\r\nMles-History-Bytes: 1000\r\n",
    );
}

#[test]
fn serves_metrics_and_nothing_else_on_their_port() {
    let at = |request: &str| {
        let (head, _) = parse_head(request.as_bytes()).unwrap().unwrap();
        text(Ok(respond_with_metrics(&head, || "a 1\n".to_owned())))
    };
    let expected = "HTTP/1.1 200 OK\r\n\
        Connection: close\r\n\
        Cache-Control: no-store\r\n\
        X-Content-Type-Options: nosniff\r\n\
        Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n\
        Content-Length: 4\r\n\
        \r\n";
    let get = "GET /metrics?a=b HTTP/1.1\r\nHost: a\r\n\r\n";
    assert_eq!(at(get), format!("{expected}a 1\n"));
    assert_eq!(at(&get.replace("GET", "HEAD")), expected);
    let refused = |refusal: Refusal| String::from_utf8(refusal.response()).unwrap();
    assert_eq!(at(&get.replace("GET", "POST")), refused(Refusal::Method));
    for path in ["/", "/healthz", "/metrics/", "/start.js"] {
        let other = get.replace("/metrics", path);
        assert_eq!(at(&other), refused(Refusal::OnlyMetrics), "{path}");
    }
    let upgrade = UPGRADE.replace("/any/path", "/");
    assert_eq!(at(&upgrade), refused(Refusal::OnlyMetrics));
    // The metrics have no other path.
    assert_answered(get, Refusal::NotFound);
}

#[test]
fn rejects_other_methods() {
    for request in [
        "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n",
        "OPTIONS * HTTP/1.1\r\nHost: a\r\n\r\n",
        "CONNECT a:443 HTTP/1.1\r\nHost: a\r\n\r\n",
        "get / HTTP/1.1\r\nHost: a\r\n\r\n",
        "DELETE /nothing HTTP/1.1\r\nHost: a\r\n\r\n",
        "TRACE / HTTP/1.0\r\n\r\n",
    ] {
        assert_answered(request, Refusal::Method);
    }
    assert_answered(&UPGRADE.replace("GET", "POST"), Refusal::Method);
}

#[test]
fn rejects_unknown_paths() {
    for path in [
        "/nothing",
        "/index.html",
        "//",
        "/../start.js",
        "/%61pp.js",
        "/APP.JS",
        "/start.js/",
        "/healthz/",
        "/Healthz",
        "https://a/x",
    ] {
        let request = format!("GET {path} HTTP/1.1\r\nHost: a\r\n\r\n");
        assert_answered(&request, Refusal::NotFound);
        let head = text(answer(&request.replace("GET", "HEAD")));
        let whole = String::from_utf8(Refusal::NotFound.response()).unwrap();
        assert!(whole.starts_with(&head) && head.ends_with("\r\n\r\n"));
    }
    // Other upgrades, and HEAD with an upgrade, are ordinary requests.
    let other = altered("Upgrade: websocket", "Upgrade: h2c\r\n");
    assert_answered(&other, Refusal::NotFound);
}
