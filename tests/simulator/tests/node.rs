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
fn a_bad_line_is_reported() {
    for (line, problem) in [
        ("ready", "not one JSON array"),
        ("[1]", "is not an object"),
        (r#"[{"send":"c1"}]"#, "has no valid text"),
        (r#"[{"close":"c1"}]"#, "has no valid code"),
        (r#"[{"ping":"c99"}]"#, "has no connection c99"),
        (r#"[{"dial":"s9"}]"#, "dialed s9"),
    ] {
        check(
            &at_peers(&format!("echo '{line}'")),
            "--scene link",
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
        &["1 of 1 runs failed"],
    );
}

#[test]
#[ignore = "needs Python"]
fn the_model_passes() {
    check(
        "python3 port.py",
        "--seeds 0..4",
        0,
        &["use entries", "0 of 4 runs failed"],
    );
}

#[test]
#[ignore = "needs Python"]
fn an_empty_replay_can_end_a_wait() {
    // In this drill, J2.9 empties a delayed replay, and an omitted uid then joins again.
    check("python3 port.py", "--seeds 332..333", 0, &["0 of 1 runs"]);
}

#[test]
#[ignore = "needs Python"]
fn a_port_without_extensions_passes() {
    let port = changed_model("node", "mark(payload)", "None");
    check(&port, "--seeds 0..2", 0, &["neither entries nor"]);
}

#[test]
#[ignore = "needs Python"]
fn a_port_that_uses_every_freedom_passes() {
    check(
        "python3 ../../tests/simulator/tests/free_port.py",
        "--seeds 0..4",
        0,
        &["0 of 4 runs failed"],
    );
}

#[test]
#[ignore = "needs Python"]
fn the_report_of_each_bug_names_its_clause() {
    for line in include_str!("bugs.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
    {
        let [seed, clause, module, old, new] = Vec::from_iter(line.split(" | "))[..] else {
            panic!("{line} does not have five fields")
        };
        let arguments = format!(
            "--seeds {seed}..{} --keep-going",
            seed.parse::<u64>().unwrap() + 1
        );
        check(&changed_model(module, old, new), &arguments, 1, &[clause]);
    }
}

#[test]
#[ignore = "needs Python"]
fn a_known_missed_deadline_does_not_hide_its_effect_on_the_network() {
    let port = changed_model("tree", " or channel.entries:", ":");
    check(
        &port,
        "--seeds 55..56 --keep-going --except C1.3",
        1,
        &["(P6)", "Known failure in 1 runs"],
    );
}

#[test]
fn junit_tells_new_failures_from_known_ones() {
    let file = |name| {
        std::env::temp_dir()
            .join(format!("mles-{}-{name}", std::process::id()))
            .display()
            .to_string()
    };
    let [report, known] = ["report.xml", "known.txt"].map(file);
    std::fs::write(
        &known,
        "\u{feff}# Nothing works.\r\nR\r\nO1 # handshakes\r\nU1.1\r\nX1.8\r\nG1.7\r\n",
    )
    .unwrap();
    let idle = at_peers("echo []");
    let except = format!(" --except-file {known}");
    for (port, options, status, part) in [
        (
            &*idle,
            "",
            1,
            r#"tests="2" failures="2" errors="0" skipped="0""#,
        ),
        (
            &idle,
            &except,
            0,
            r#"tests="2" failures="0" errors="0" skipped="2""#,
        ),
        (
            &idle,
            &format!("{except} --strict-except"),
            1,
            "G1.7</failure>",
        ),
        ("read -r line; echo '<&'", "", 1, "&lt; &lt;&amp;"),
    ] {
        check(
            port,
            &format!("--seeds 0..2 --junit {report}{options}"),
            status,
            &[],
        );
        let xml = std::fs::read_to_string(&report).unwrap();
        assert!(xml.contains(part), "no {part} in {xml}");
    }
    check(
        &idle,
        &format!("--seeds 0..2 --junit {report} --except ping"),
        2,
        &["matches no clause"],
    );
    assert_eq!(std::fs::read_to_string(&report).unwrap(), "");
    std::fs::remove_file(report)
        .and(std::fs::remove_file(known))
        .unwrap();
}

#[test]
#[ignore = "needs Python"]
fn an_interoperable_port_needs_no_strict_event_but_all_of_the_network() {
    let lenient = changed_model("node", "def on_shutdown", "def on_nothing");
    check(&lenient, "--seeds 0..1 --keep-going", 1, &["1 of 1"]);
    check(
        &lenient,
        "--seeds 0..2 --goal interoperable",
        0,
        &["0 of 2"],
    );

    let deaf = changed_model("links", "{origin: seq for", "{origin: seq + 1 for");
    check(
        &deaf,
        "--seeds 0..3 --keep-going --goal interoperable",
        1,
        &["S1.3"],
    );
}
