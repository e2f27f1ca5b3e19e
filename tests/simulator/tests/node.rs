//! `--node`, with the Python model and with programs that misbehave.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};

const VECTORS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/vectors");

/// Checks the exit status, and that the report contains each of the texts.
#[track_caller]
fn check(node: &str, arguments: &str, status: i32, texts: &[&str]) {
    let output = Command::new(env!("CARGO_BIN_EXE_mles-simulator"))
        .args(["--node", node])
        .args(arguments.split(' '))
        .current_dir(VECTORS)
        .output()
        .expect("the simulator starts");
    let report = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert_eq!(output.status.code(), Some(status), "{report}");
    for text in texts {
        assert!(report.contains(text), "no {text:?} in: {report}");
    }
}

/// The command that runs the model, with a text in one of its modules replaced.
fn changed_model(module: &str, old: &str, new: &str) -> String {
    format!(
        r#"python3 -c '
import models.{module}
source = open("models/{module}.py", encoding="utf-8").read()
assert {old:?} in source
exec(source.replace({old:?}, {new:?}), vars(models.{module}))
import port
port.main()'"#
    )
}

/// A port that does nothing, except for running a command when it learns its peers.
fn at_peers(command: &str) -> String {
    format!(
        r#"while read -r line; do case $line in '{{"peers"'*) {command};; *) echo [];; esac; done"#
    )
}

#[test]
fn a_crash_is_reported_with_its_line_status_and_error_output() {
    let texts = [
        "the port keeps running",
        r#"> {"peers":"#,
        "exit status: 3",
        "Repeat it with",
        "--patience 20 --seed 1",
        "standard error:\n  oops",
    ];
    check(
        &at_peers("echo oops >&2; exit 3"),
        "--seed 1 --patience 20",
        1,
        &texts,
    );
    check("./no-such-port", "--seed 1", 1, &["exit status: 127"]);
}

#[test]
fn a_hang_is_reported() {
    check(
        "sleep 600",
        "--seed 1 --patience 1",
        1,
        &["did not answer within 1s", "flush"],
    );
}

#[test]
fn a_hanging_port_ends_with_the_simulator() {
    // The port and its child inherit descriptor 3, so the output ends only when both have ended.
    let port = "read -r line; (echo started; sleep 20; echo survived) >&3 & wait";
    let mut simulator = Command::new("sh")
        .args(["-c", r#"exec "$0" --seed 1 --patience 60 --node "$1" 3>&1"#])
        .args([env!("CARGO_BIN_EXE_mles-simulator"), port])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut output = BufReader::new(simulator.stdout.take().unwrap());
    let mut text = String::new();
    output.read_line(&mut text).unwrap();
    simulator.kill().unwrap();
    simulator.wait().unwrap();
    output.read_to_string(&mut text).unwrap();
    assert_eq!(text, "started\n");
}

#[test]
fn a_frame_without_its_envelope_is_reported() {
    let port = r#"while read -r line; do case $line in
        *alice*) echo '[{"send":"c0","text":"token"},{"send":"c0","text":"mark"}]';;
        *entries*) name=${line#*:}; echo '[{"send":'${name%%,*}',"text":"bare"}]';;
        *) echo [];;
    esac; done"#;
    check(
        port,
        "--seeds 0..3 --keep-going",
        1,
        &["(E1.3)", "frame: bare"],
    );
}

#[test]
fn a_bad_line_is_reported() {
    for (line, problem) in [
        ("ready", "not one JSON array"),
        ("[1]", "is not an object"),
        (r#"[{"send":"c1"}]"#, "has no valid text"),
        (r#"[{"close":"c1"}]"#, "has no valid code"),
        (r#"[{"ping":"c99"}]"#, "has no connection c99"),
        (r#"[{"dial":"s9"}]"#, "has no peer s9"),
    ] {
        check(
            &at_peers(&format!("echo '{line}'")),
            "--seed 1",
            1,
            &[problem, &format!("< {line}")],
        );
    }
    check("cat /dev/zero", "--seed 1", 1, &["longer than 4 MiB"]);
}

#[test]
fn a_port_that_does_nothing_fails() {
    check(
        &at_peers("echo []"),
        "--seeds 1..2 --keep-going",
        1,
        &["(P2)"],
    );
}

#[test]
#[ignore = "needs Python"]
fn the_model_passes() {
    check(
        "python3 port.py",
        "--seeds 0..8",
        0,
        &["use entries", "0 of 8 runs failed"],
    );
}

#[test]
#[ignore = "needs Python"]
fn a_port_without_extensions_passes() {
    let port = changed_model("node", "mark(payload)", "None");
    check(&port, "--seeds 0..4", 0, &["neither entries nor"]);
}

#[test]
#[ignore = "needs Python"]
fn a_resync_that_skips_a_message_fails() {
    let port = changed_model("links", "{origin: seq for", "{origin: seq + 1 for");
    check(&port, "--seeds 0..6 --keep-going", 1, &["lacks m"]);
}

#[test]
#[ignore = "needs Python"]
fn each_property_notices_its_bug() {
    for (module, old, new, property) in [
        (
            "node",
            "(member is not source or has_receipt)",
            "member is not source",
            "(E3.1)",
        ),
        (
            "node",
            "for entry in entries:",
            "for entry in entries + entries:",
            "(P1)",
        ),
        (
            "node",
            "for entry in entries:",
            "for entry in entries[::-1]:",
            "(P5)",
        ),
        (
            "state",
            "self.ts, self.origin, self.seq",
            "self.origin, self.seq",
            "(P4)",
        ),
        (
            "receipts",
            "{entry.origin[:12]}",
            "{entry.origin[1:13]}",
            "(E1.5)",
        ),
        (
            "links",
            "entry.kind, entry.payload,",
            "entry.kind, entry.payload[:-1],",
            "(M1.1)",
        ),
        (
            "links",
            "entry.kind, entry.payload,",
            r#""binary", entry.payload,"#,
            "keeps its type (M1.1)",
        ),
        (
            "links",
            "entry.kind, entry.payload,",
            r#""text" if entry.payload.isascii() else "binary", entry.payload,"#,
            "as a text frame",
        ),
        (
            "links",
            "entry.kind, entry.payload,",
            r#"entry.kind, entry.payload.decode(errors="replace").encode(),"#,
            "keeps its channel and payload (M1.1)",
        ),
        (
            "links",
            "uid + channel + ",
            "channel + uid + ",
            "(O1.11, F1.4)",
        ),
    ] {
        check(
            &changed_model(module, old, new),
            "--seeds 0..3 --keep-going",
            1,
            &[property],
        );
    }
}

#[test]
#[ignore = "needs Python"]
fn a_port_that_keeps_an_unused_history_from_the_root_fails() {
    let port = changed_model("tree", " or channel.entries:", ":");
    check(&port, "--seeds 55..56 --keep-going", 1, &["(P6)"]);
}
