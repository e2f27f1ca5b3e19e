//! A bad line ends the program with an error that says where it is.

use std::io::Write as _;
use std::process::{Command, Stdio};

use crate::PROGRAM;

/// Checks that the last line of the input fails, after all earlier lines were answered.
fn assert_fails(input: impl AsRef<[u8]>, expected: &str) {
    let (input, pipe) = (input.as_ref(), Stdio::piped);
    let mut command = Command::new(PROGRAM);
    let mut child = command
        .stdin(pipe())
        .stdout(pipe())
        .stderr(pipe())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    let output = std::thread::scope(|scope| {
        scope.spawn(move || stdin.write_all(input));
        child.wait_with_output().unwrap()
    });
    let count = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'\n').count();
    let error = String::from_utf8(output.stderr).unwrap();
    let expected = format!("mles-oracle: line {}: {expected}", count(input) + 1);
    assert!(
        error.starts_with(&expected),
        "{error} instead of {expected}"
    );
    assert_eq!(
        (output.status.code(), count(&output.stdout)),
        (Some(2), count(input))
    );
}

#[test]
fn bad_settings_are_errors() {
    assert_fails("[]", "expected a JSON object");
    assert_fails(r#"{"opened":"A"}"#, r#"field "opened": not allowed here"#);
    assert_fails(
        r#"{"limit":-1}"#,
        r#"field "limit": expected a whole number from 0 to"#,
    );
    assert_fails(r#"{"key":""}"#, r#"field "key": a key must not be empty"#);
    assert_fails(
        format!(r#"{{"uid":"{:032}"}}"#, 1),
        r#"field "uid": the seed determines"#,
    );
}

#[test]
fn bad_events_are_errors() {
    for (event, expected) in [
        ("{", "not JSON"),
        (
            r#"{"hello":1}"#,
            "expected one of the fields opened, frame,",
        ),
        (
            r#"{"pong":"B"}"#,
            r#"field "pong": no connection with this name"#,
        ),
        (
            r#"{"opened":"A"}"#,
            r#"field "opened": a connection with this name is still open"#,
        ),
        (
            r#"{"pong":"A","lost":"A"}"#,
            r#"field "lost": not allowed here"#,
        ),
        (
            r#"{"pong":"A","\u001b":1}"#,
            r#"field "\u{1b}": not allowed here"#,
        ),
        (r#"{"frame":"A"}"#, r#"field "text": missing"#),
        (r#"{"frame":"A","hex":"ff"}"#, r#"field "hex": not UTF-8"#),
        (
            r#"{"frame":"A","length":99999999}"#,
            r#"field "length": expected a whole number"#,
        ),
        (
            r#"{"rules":[{"rights":["all"]}]}"#,
            r#"field "rules[0].rights[0]": expected one of"#,
        ),
        (r#"{"fails":"up"}"#, r#"field "fails": no such request"#),
        (
            r#"{"pong":"A","at":4}"#,
            r#"field "at": the time is already 5"#,
        ),
        (
            r#"{"passes":9007199254740991}"#,
            r#"field "passes": a clock would reach"#,
        ),
        (
            r#"{"clock":-1700000001}"#,
            r#"field "clock": the clock must stay"#,
        ),
    ] {
        assert_fails(
            format!("{{}}\n{{\"opened\":\"A\",\"at\":5}}\n{event}"),
            expected,
        );
    }
    assert_fails(b"{}\n\xff", "not UTF-8");
    assert_fails("[".repeat(10_000), "not JSON");
}

#[test]
fn limits_are_errors() {
    assert_fails(" ".repeat((4 << 20) + 1), "longer than 4194304 bytes");
    let join = |name: &str, answers: bool| {
        let header = r#""{\"uid\":\"a\",\"channel\":\"c\"}""#;
        let opened = format!(r#"{{"opened":"{name}","answers":{answers}}}"#);
        format!("\n{opened}\n{{\"frame\":\"{name}\",\"text\":{header}}}")
    };
    let unread = "\n{\"frame\":\"B\",\"text\":\"\"}".repeat(1025);
    let (first, second) = (join("A", false), join("B", false));
    assert_fails(
        format!("{{}}{first}{second}{unread}"),
        r#"field "frame": more than 1024 frames"#,
    );
    let year = format!("{{}}{}\n{{\"passes\":31536000000}}", join("A", true));
    assert_fails(year, r#"field "passes": needs more than 100000 steps"#);
}
