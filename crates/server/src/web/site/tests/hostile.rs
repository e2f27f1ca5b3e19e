//! Any path and any header: the response is a refusal, or a file of the site.

use std::os::unix::fs::symlink;

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestCaseError, TestRunner};

use super::*;

/// Every file inside has this content, and no file outside.
const INSIDE: &[u8] = b"inside 0123456789 inside 0123456789";

/// A site in a folder that has files outside of it, with links in all directions.
fn serve() -> (TestDir, Sites) {
    let dir = TestDir::new();
    let text = INSIDE.repeat(100);
    for name in [
        "index.html",
        "a.txt",
        "a/index.html",
        "a/b.html",
        "a/a",
        ".well-known/a",
        "a b",
        "ü.txt",
        "u\u{308}/index.htm",
    ] {
        dir.file(&format!("sites/example.org/{name}"), &text);
    }
    for name in [
        "secret",
        "a.txt",
        "index.html",
        "sites/example.org/.secret",
        "sites/example.org/a/.secret",
        "sites/example.org/a/a.php",
    ] {
        dir.file(name, "outside");
    }
    let site = dir.0.join("sites/example.org");
    symlink("../..", site.join("up")).unwrap();
    symlink("../../../secret", site.join("a/secret")).unwrap();
    symlink(dir.0.join("secret"), site.join("secret")).unwrap();
    symlink(&dir.0, site.join("top")).unwrap();
    symlink(".", site.join("same")).unwrap();
    symlink("a", site.join("link")).unwrap();
    let sites = Sites::new(&dir.0.join("sites"), &settings()).unwrap();
    (dir, sites)
}

fn path() -> impl Strategy<Value = String> {
    let names: &[&str] = &[
        "a",
        "a.txt",
        "b",
        "index.html",
        "secret",
        ".secret",
        "up",
        "top",
        "same",
        "link",
        ".well-known",
        "a%20b",
        "%C3%BC.txt",
        "%C3%BC",
        "u%CC%88",
        "a.php",
        "sites",
        "example.org",
        "..",
        ".",
        "%2e%2e",
        "%2E.",
        ".%2e",
        "%252e%252e",
        "%00",
        "%0a",
        "%",
        "%c0%ae%c0%ae",
        "%ff",
        "..;",
        "...",
        "~",
    ];
    let separators: &[&str] = &[
        "/", "/", "/", "/", "//", "%2f", "%2F", "\\", "%5c", "", "/./", "/../", "%252f", "?", ";",
    ];
    let piece = (
        prop::sample::select(names),
        prop::sample::select(separators),
    );
    let start = prop_oneof![
        8 => Just("/"),
        1 => Just("http://example.org/"),
        1 => Just("https://other.org"),
        1 => Just("//"),
        1 => Just("file:///"),
        1 => Just("http://example.org/http://example.org/../"),
    ];
    (start, vec(piece, 0..7)).prop_map(|(start, pieces)| {
        let pieces = pieces
            .iter()
            .flat_map(|(name, separator)| [*name, *separator]);
        start.to_owned() + &pieces.collect::<String>()
    })
}

/// A header line that is valid, or nearly so.
fn field() -> impl Strategy<Value = String> {
    let number = prop_oneof![
        4 => (0..4000_u32).prop_map(|number| number.to_string()),
        1 => prop::sample::select(&["", "", "3499", "3500", "99999999999999999999999", "-1", "x"][..]).prop_map(str::to_owned),
    ];
    let range = (
        number.clone(),
        number,
        prop::sample::select(&["", "", "", ",", ",0-0", "-"][..]),
    );
    let range = range.prop_map(|(first, last, rest)| format!("Range: bytes={first}-{last}{rest}"));
    let coding = prop::sample::select(
        &[
            "br", "BR", "gzip", "zstd", "identity", "*", "", "\"", "br;x",
        ][..],
    );
    let weight = prop::sample::select(
        &[
            "",
            "",
            ";q=0",
            ";q=0.5",
            "; Q=1.000",
            ";q=",
            ";q=-0",
            ";q=nan",
        ][..],
    );
    let codings = vec((coding, weight), 0..4).prop_map(|codings| {
        let codings: Vec<_> = codings
            .iter()
            .map(|(coding, weight)| format!("{coding}{weight}"))
            .collect();
        format!("Accept-Encoding: {}", codings.join(", "))
    });
    let names = [
        "If-Range",
        "If-None-Match",
        "If-Match",
        "If-Modified-Since",
        "If-Unmodified-Since",
    ];
    let values = [
        "*",
        "\"a\"",
        "W/\"a\", \"b,c\"",
        "\"",
        "W/",
        "Sun, 06 Nov 1994 08:49:37 GMT",
        "Fri, 31 Dec 9999 23:59:59 GMT",
        "0",
    ];
    let condition = (0..names.len(), 0..values.len());
    let condition =
        condition.prop_map(move |(name, value)| format!("{}: {}", names[name], values[value]));
    let noise = (0..names.len(), "[ -~]{0,9}")
        .prop_map(move |(name, value)| format!("{}: {value}", names[name]));
    prop_oneof![4 => range, 4 => codings, 1 => condition, 1 => noise]
        .prop_map(|field| field + "\r\n")
}

#[test]
fn nothing_outside_is_sent() {
    let (_dir, sites) = serve();
    // The property is worth something only if it meets files.
    assert_eq!(ask(&sites, "GET /same/link/b").body, INSIDE.repeat(100));
    let config = ProptestConfig {
        cases: 4000,
        rng_seed: RngSeed::Fixed(9110),
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let request = (
        prop::sample::select(&["GET", "GET", "GET", "HEAD", "OPTIONS", "POST"][..]),
        prop_oneof![3 => path(), 1 => Just("/a.txt".to_owned())],
        vec(field(), 0..4),
    );
    TestRunner::new(config)
        .run(&request, |(method, path, fields)| {
            let start = format!("{method} {path} HTTP/1.1\r\nHost: example.org\r\n");
            check(&sites, &format!("{start}{}\r\n", fields.concat()))
        })
        .unwrap();
}

fn check(sites: &Sites, head: &str) -> Result<(), TestCaseError> {
    let Ok(Some((head, _))) = parse_head(head.as_bytes()) else {
        return Ok(()); // The connection refuses it.
    };
    let Some(response) = with_request(&head, false, |request| sites.respond(request)) else {
        return Ok(());
    };
    let answer = Answer::of(response);
    let text = INSIDE.repeat(100);
    match answer.status {
        200 => {
            let body = match answer.header("Content-Encoding") {
                Some(_) => super::compression::unpack(&answer.body),
                None => answer.body,
            };
            prop_assert_eq!(body, text);
        }
        206 => {
            let range = answer.header("Content-Range").unwrap();
            let (range, length) = range["bytes ".len()..].split_once('/').unwrap();
            let (first, last) = range.split_once('-').unwrap();
            let (first, last): (usize, usize) = (first.parse().unwrap(), last.parse().unwrap());
            prop_assert_eq!(length, text.len().to_string());
            prop_assert_eq!(&answer.body[..], &text[first..=last]);
        }
        204 | 304 => prop_assert!(answer.body.is_empty()),
        308 => prop_assert!(answer.header("Location").unwrap().starts_with("./")),
        400 | 405 | 412 | 416 => {}
        status => prop_assert!(false, "{}", status),
    }
    Ok(())
}
