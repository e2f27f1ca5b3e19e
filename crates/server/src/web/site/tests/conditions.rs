//! Conditional requests and ranges. Expected values come from RFC 9110.

use std::fs::File;
use std::time::{Duration, UNIX_EPOCH};

use super::*;

const DATE: &str = "Sun, 06 Nov 1994 08:49:37 GMT";
const BEFORE: &str = "Sun, 06 Nov 1994 08:49:36 GMT";
const AFTER: &str = "Sunday, 06-Nov-94 08:49:38 GMT";

/// Ten bytes that were changed at [`DATE`], and half a second.
fn sites() -> (TestDir, Sites) {
    let dir = TestDir::new();
    let path = dir.file("example.org/a.bin", "0123456789");
    let time = UNIX_EPOCH + Duration::from_millis(784_111_777_500);
    let file = File::options().write(true).open(path).unwrap();
    file.set_modified(time).unwrap();
    dir.file("example.org/empty.bin", "");
    dir.file("example.org/large.bin", vec![b'x'; 100_000]);
    let sites = dir.sites();
    (dir, sites)
}

/// Sections 13.1.1 to 13.1.4 and 13.2.2.
#[test]
fn conditions_are_evaluated_in_order() {
    let (_dir, sites) = sites();
    let whole = ask(&sites, "GET /a.bin");
    let tag = whole.header("ETag").unwrap();
    assert!(tag.starts_with('"') && tag.ends_with('"') && tag.len() > 2);
    assert_eq!(whole.header("Last-Modified"), Some(DATE));
    let table = [
        (format!("If-None-Match: {tag}"), 304),
        (format!("If-None-Match: W/{tag}"), 304),
        (format!("If-None-Match: \"a,b\", W/\"\" ,,{tag}"), 304),
        (format!("If-None-Match: \"x\"\nIf-None-Match: {tag}"), 304),
        ("If-None-Match: *".into(), 304),
        (format!("If-None-Match: \"a, {}", &tag[1..]), 200),
        (format!("If-None-Match: {}", tag.trim_matches('"')), 200),
        (
            format!("If-None-Match: \"x\"\nIf-Modified-Since: {DATE}"),
            200,
        ),
        (format!("If-Modified-Since: {DATE}"), 304),
        (format!("If-Modified-Since: {AFTER}"), 304),
        (format!("If-Modified-Since: {BEFORE}"), 200),
        ("If-Modified-Since: yesterday".into(), 200),
        (format!("If-Match: {tag}"), 200),
        ("If-Match: *".into(), 200),
        (format!("If-Match: W/{tag}"), 412),
        ("If-Match: \"x\"".into(), 412),
        (format!("If-Match: \"x\"\nIf-None-Match: {tag}"), 412),
        (format!("If-Match: {tag}\nIf-None-Match: {tag}"), 304),
        (format!("If-Unmodified-Since: {DATE}"), 200),
        (format!("If-Unmodified-Since: {BEFORE}"), 412),
        (
            format!("If-Match: {tag}\nIf-Unmodified-Since: {BEFORE}"),
            200,
        ),
        ("If-Unmodified-Since: tomorrow".into(), 200),
    ];
    for (fields, status) in table {
        for method in ["GET", "HEAD"] {
            let answer = ask(&sites, &format!("{method} /a.bin\n{fields}"));
            assert_eq!(answer.status, status, "{fields}");
            if status == 304 {
                // Section 15.4.5: what a 200 would have had.
                for name in ["ETag", "Cache-Control", "Vary"] {
                    assert_eq!(answer.header(name), whole.header(name));
                }
                assert!(answer.body.is_empty());
                assert_eq!(answer.header("Content-Type"), None);
            }
        }
    }
}

/// Section 14.1.2, with its examples scaled to ten bytes.
#[test]
fn one_range_is_sent_alone() {
    let (_dir, sites) = sites();
    let table = [
        ("bytes=0-4", "bytes 0-4/10", "01234"),
        ("bytes=5-9", "bytes 5-9/10", "56789"),
        ("bytes=-5", "bytes 5-9/10", "56789"),
        ("bytes=9-", "bytes 9-9/10", "9"),
        ("bytes=0-", "bytes 0-9/10", "0123456789"),
        (
            "bytes=-99999999999999999999999",
            "bytes 0-9/10",
            "0123456789",
        ),
        ("bytes=8-99999999999999999999999", "bytes 8-9/10", "89"),
        ("BYTES= 1-1 ,", "bytes 1-1/10", "1"),
    ];
    for (range, shown, content) in table {
        let answer = ask(&sites, &format!("GET /a.bin\nRange: {range}"));
        assert_eq!(answer.status, 206, "{range}");
        assert_eq!(answer.header("Content-Range"), Some(shown));
        assert_eq!(answer.body, content.as_bytes());
    }
    let answer = ask(&sites, "GET /large.bin\nRange: bytes=99990-");
    assert_eq!(
        answer.header("Content-Range"),
        Some("bytes 99990-99999/100000")
    );
    assert_eq!(answer.body, b"xxxxxxxxxx");
}

#[test]
fn other_ranges_are_ignored_or_refused() {
    let (_dir, sites) = sites();
    let invalid = [
        "bytes=",
        "bytes",
        "bytes=-",
        "bytes=5-4",
        "bytes=a-b",
        "bytes=+1-2",
        "bytes=1-2-3",
        "items=0-1",
        "bytes=0-0,2-3",
        "bytes=0-0\nRange: bytes=1-1",
    ];
    for range in invalid {
        let answer = ask(&sites, &format!("GET /a.bin\nRange: {range}"));
        assert_eq!((answer.status, answer.body.len()), (200, 10), "{range}");
    }
    for (file, range, shown) in [
        ("a", "bytes=10-", "bytes */10"),
        ("a", "bytes=99999999999999999999999-", "bytes */10"),
        ("a", "bytes=-0", "bytes */10"),
        ("empty", "bytes=0-", "bytes */0"),
    ] {
        let answer = ask(&sites, &format!("GET /{file}.bin\nRange: {range}"));
        assert_eq!(
            (answer.status, answer.header("Content-Range")),
            (416, Some(shown)),
            "{range}"
        );
    }
    assert_eq!(ask(&sites, "GET /empty.bin\nRange: bytes=-5").status, 200);
    assert_eq!(ask(&sites, "HEAD /a.bin\nRange: bytes=0-1").status, 200);
}

/// Section 13.1.5: the whole file, if it is another one now.
#[test]
fn a_download_continues_only_with_the_same_file() {
    let (_dir, sites) = sites();
    let tag = ask(&sites, "GET /a.bin").header("ETag").unwrap().to_owned();
    let table = [
        (tag.clone(), 206),
        (DATE.into(), 206),
        (format!("W/{tag}"), 200),
        ("\"x\"".into(), 200),
        (BEFORE.into(), 200),
        (AFTER.into(), 200),
        ("*".into(), 200),
        (String::new(), 200),
    ];
    for (condition, status) in table {
        let answer = ask(
            &sites,
            &format!("GET /a.bin\nRange: bytes=1-\nIf-Range: {condition}"),
        );
        assert_eq!(answer.status, status, "{condition}");
    }
}
