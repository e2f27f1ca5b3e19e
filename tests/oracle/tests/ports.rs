//! The tester's random runs, with `mles-oracle` as the reference and the Python model as a port.
#![cfg(test)]

use std::collections::BTreeSet;

use clap::Parser;
use mles_conformance::runs::{Feature, Options, generate};
use mles_oracle::{Detail, Oracle};
use serde_json::Value;

const ORACLE: &str = env!("CARGO_BIN_EXE_mles-oracle");
const VECTORS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/vectors");

#[derive(Parser)]
struct Tester {
    #[command(flatten)]
    options: Options,
}

fn tester(words: &[&str]) -> Result<(u8, String), String> {
    let tester = Tester::try_parse_from([&["tester"], words].concat());
    let mut text = Vec::new();
    let status = tester.unwrap().options.execute(&mut text)?;
    Ok((status, String::from_utf8(text).unwrap()))
}

fn compare(port: &str, options: &str) -> (u8, String) {
    let words = ["--compare", port, "--oracle", ORACLE].into_iter();
    tester(&Vec::from_iter(words.chain(options.split_whitespace()))).unwrap()
}

/// The command that runs the model, with one text in `models/node.py` replaced.
fn changed_model(old: &str, new: &str) -> String {
    let script = format!(
        r#"
import models.node, port
source = open("models/node.py", encoding="utf-8").read()
assert source.count({old:?}) == 1
exec(source.replace({old:?}, {new:?}), vars(models.node))
port.Node = models.node.Node
port.main()"#
    );
    format!("cd '{VECTORS}' && python3 -c '{script}'")
}

#[test]
#[ignore = "needs Python: run by .ci/run"]
fn the_python_model_agrees_with_the_core() {
    let port = format!("python3 '{VECTORS}/port.py'");
    let levels = [
        "recommended",
        "entries",
        "links",
        "upstream",
        "upstream,entries",
    ];
    for with in levels
        .map(|it| format!("--with {it}"))
        .into_iter()
        .chain([String::new()])
    {
        let (status, report) = compare(&port, &format!("--runs 2 --steps 600 {with}"));
        assert_eq!(status, 0, "{report}");
    }
}

/// The model without J2.9 and M3.12 is a correct port, unless the run asks for them.
#[test]
#[ignore = "needs Python: run by .ci/run"]
fn a_base_run_needs_only_what_is_required() {
    for port in [
        changed_model(">= self.limit]", "< 0]"),
        changed_model("e.cost > share", "False"),
    ] {
        let (status, report) = compare(&port, "--runs 2 --steps 1000");
        assert_eq!(status, 0, "{report}");
        let (status, report) = compare(&port, "--steps 2000 --with recommended");
        assert!(
            status == 1 && report.contains("Actions of the port"),
            "{report}"
        );
    }
}

#[test]
#[ignore = "needs Python: run by .ci/run"]
fn a_port_that_is_wrong_in_one_point_is_caught() {
    for (old, new, options, clause) in [
        (
            "len(alike) > self.limit:",
            "len(alike) > self.limit + 1:",
            "",
            "M3.3",
        ),
        (
            "self.time + 5 * SECOND",
            "self.time + 5 * SECOND + 1000",
            "",
            "J1.4",
        ),
        ("if newcomer.alive:", "if False:", "", "J1.4"),
        ("member.pings == 3", "member.pings == 4", "", "K1.2"),
        (" and not member.lagging", "", "", "L2.4"),
        (
            "connection.unread.append((kind, payload))",
            "pass",
            "",
            "H2.3",
        ),
        ("30 * 24 * HOUR", "32 * 24 * HOUR", "", "L1.3"),
        (
            "reader and reader.has(entry)",
            "False",
            "--with entries",
            "E2.1",
        ),
        (
            "[] if member.reader else again",
            "[]",
            "--with links",
            "J3.10",
        ),
        (
            "max(self.now, last + 1)",
            "self.now",
            "--with entries",
            "M3.1",
        ),
        ("self.wake(channel)", "pass", "--with links", "S1.2"),
        (
            "self.time + 2 * SECOND",
            "self.time + 3 * SECOND",
            "--with upstream",
            "W1.1",
        ),
    ] {
        let (status, report) = compare(
            &changed_model(old, new),
            &format!("--steps 2000 --runs 10 {options}"),
        );
        assert!(
            status == 1
                && report.contains("Actions of the port")
                && report.contains(&format!("\n  {clause} ")),
            "{old}: {report}"
        );
    }
}

#[test]
fn the_report_shows_the_difference_and_how_to_repeat_it() {
    let port = format!("\"{ORACLE}\" | sed s/:4002/:4003/");
    let (status, report) = compare(&port, "--with entries");
    assert_eq!(status, 1);
    let marked = Vec::from_iter(report.lines().filter(|line| line.starts_with("  > ")));
    assert!(
        marked[0].contains(":4002") && marked[1].contains(":4003"),
        "{report}"
    );
    let command = format!("  mles-conformance --compare '{port}' ");
    let options = report
        .lines()
        .find_map(|line| line.strip_prefix(&command))
        .unwrap();
    let options = options.split(" --oracle").next().unwrap();
    assert_eq!(compare(&port, options), (1, report.clone()));
}

#[test]
fn a_port_without_valid_answers_is_reported() {
    let (status, report) = compare(r"echo []; printf 'broken\033[2J' >&2", "");
    assert_eq!(status, 1);
    for part in [
        "That happened at line 2",
        "The port ended its output without an answer",
        r"broken\u{1b}[2J",
    ] {
        assert!(report.contains(part), "{report}");
    }
    let (status, report) = compare("echo hello", "");
    assert!(
        status == 1 && report.contains("a JSON array of objects: hello"),
        "{report}"
    );
}

#[test]
fn a_reference_that_fails_is_an_error() {
    let error = |oracle| tester(&["--compare", "true", "--oracle", oracle]).unwrap_err();
    assert!(error("/no/such/file").starts_with("cannot start /no/such/file"));
    assert!(error("false").starts_with("false ended its output"));
}

#[test]
fn a_run_depends_only_on_its_arguments() {
    let run = |seed, steps| tester(&["--generate", seed, "--steps", steps]).unwrap().1;
    assert_eq!(run("7", "50").lines().count(), 51);
    assert!(run("7", "200").starts_with(&run("7", "50")));
    assert_ne!(run("7", "50"), run("8", "50"));
}

/// What kind of action this is, for the coverage of runs.
fn kind(action: &Value) -> Option<String> {
    let (frame, text) = (
        &action["frame"],
        action["text"].as_str().unwrap_or_default(),
    );
    let first = |it: &Value, fields: &[&str]| {
        fields
            .iter()
            .find(|name| it.get(name).is_some())
            .map(ToString::to_string)
    };
    if let Some(notice) = action["notice"].as_str() {
        return ["expired", "lags"]
            .into_iter()
            .find(|it| notice.contains(it))
            .map(String::from);
    }
    if action["close"].is_string() {
        return Some(action["code"].to_string());
    }
    if frame.is_object() {
        let fields = [
            "sent", "node", "have", "done", "auth", "turn", "path", "peer",
        ];
        return first(frame, &fields).map(|field| format!("link-{field}"));
    }
    let envelope = text
        .split_once('\n')
        .and_then(|(head, _)| serde_json::from_str(head).ok());
    match envelope.and_then(|it: Value| first(&it, &["gap", "sent", "accepted", "at"])) {
        Some(field) => Some(format!("envelope-{field}")),
        None => first(
            action,
            &["ping", "ping_answered", "replay", "hex", "length", "text"],
        ),
    }
}

#[test]
fn runs_reach_every_action_of_their_level() {
    let base = "text hex length replay ping ping_answered lags 1000 1002 1007 1009 1012 4000 4001 4002 4003 4005 4008";
    let links = "link-auth link-have link-done link-node 4010 4011 4012";
    for (features, more) in [
        (&[][..], "expired".to_owned()),
        (
            &[Feature::Entries],
            "envelope-at envelope-sent envelope-accepted envelope-gap".to_owned(),
        ),
        (&[Feature::Links], links.to_owned()),
        (
            &[Feature::Upstream],
            format!("{links} link-turn link-path link-peer"),
        ),
    ] {
        let mut reached = BTreeSet::new();
        for seed in 1..=12 {
            let mut oracle = Oracle::new(Detail::All);
            for line in generate(seed, 300, features) {
                let actions: Vec<Value> =
                    serde_json::from_str(&oracle.answer(&line).unwrap()).unwrap();
                reached.extend(actions.iter().filter_map(kind));
            }
        }
        let expected = base.split(' ').chain(more.split(' ')).map(String::from);
        assert_eq!(reached, BTreeSet::from_iter(expected), "{features:?}");
    }
}
