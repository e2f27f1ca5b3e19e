//! The servers of this repository and the examples are right, and their mutants are not.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use black_box::{Launch, PEER_KEY, SMOL, STD, TempDir};
use mles_conformance::cases::basics::BASICS;
use mles_conformance::cases::needs::needed_by;
use mles_conformance::{Case, Verdict};

use crate::choice::{chosen, is_deep, slice};
use crate::command::Tester;
use crate::mutants::{self, Mutant, paired};
use crate::proxy::Proxy;
use crate::right::{BRISK, CALM, Right, tried};
use crate::{
    Wrong, assert_none, at_a_time, not_failed, not_passed, passed, server_cases, until_right,
    until_said,
};

/// Every case passes, on servers with the settings that it needs: with keys, and without where it is about that.
#[test]
fn both_servers_pass() {
    let wrong = at_a_time(2, &[SMOL, STD], |binary| {
        let cases = chosen(server_cases(), |case| (case, CALM.lasts(case)));
        let judge = |right: &Right, case: &Case| {
            let verdict = until_right(|| right.judge(case, "", |_| None));
            not_passed(&verdict, binary.name)
        };
        tried(binary, CALM, cases, |case| case, judge)
    });
    assert_none(&wrong);
}

/// Tries the chosen part of these cases, each on its mutant, and checks the verdicts.
fn judge(pairs: Vec<(Case, Mutant)>, check: fn(&Verdict, &str) -> Option<Wrong>) {
    let pairs = slice(pairs, |(case, _)| (case, BRISK.lasts(case)));
    let judge = |right: &Right, (case, mutant): &(Case, Mutant)| {
        let proxy = |server| Some(Proxy::start(server, (mutant.entry)(), mutant.hooks));
        let verdict = until_said(|| right.judge(case, mutant.started, proxy));
        check(&verdict, &format!("a server that {}", mutant.what))
    };
    assert_none(&tried(&STD, BRISK, pairs, |(case, _)| case, judge));
}

/// Each case fails, and is not merely inconclusive, with each of its mutants.
#[test]
fn every_wrong_server_is_noticed() {
    judge(paired(server_cases(), &mutants::servers()), not_failed);
}

/// A case is not tried if one fails that it needs. It would not pass if it were: nothing is lost.
#[test]
fn what_needs_a_case_does_not_pass_if_that_fails() {
    let mut mutants = paired(server_cases(), &mutants::servers());
    // The proxy passes long frames as they are, so that its server delays nobody with the longest.
    mutants.retain(|(case, _)| !case.name.starts_with("L2.2"));
    let mut pairs = Vec::new();
    for case in server_cases() {
        for needed in needed_by(&case) {
            let wrong = mutants.iter().filter(|(other, _)| other.name == needed);
            pairs.extend(wrong.map(|(_, mutant)| (case.clone(), *mutant)));
        }
    }
    judge(pairs, passed);
}

/// The program says so too, as anybody would run it, with keys and without: of some cases, or of all that it tries on a
/// server with the usual settings.
#[test]
fn both_servers_pass_with_the_program() {
    let runs = [(SMOL, false), (SMOL, true), (STD, false), (STD, true)];
    at_a_time(runs.len(), &runs, |(binary, has_keys)| {
        let (mut launch, mut keys) = (Launch::new(binary), "");
        if *has_keys {
            launch = launch.env("MLES_KEY", "hush").env(PEER_KEY.0, PEER_KEY.1);
            keys = "--key-file key --peer-key-file peer-key";
        }
        let server = launch.start();
        let tester = Tester::of(server.address());
        // As Windows saves it.
        tester.files.file("key", "\u{feff}hush\r\n");
        tester.files.file("peer-key", PEER_KEY.1);
        let everything = format!("{keys} --slow --disruptive");
        match is_deep() {
            true => is_right(&tester, &everything, "", "✓ complete"),
            false => is_right(&tester, keys, "--only A1 --only J1.1 --only O1.4", "0 fail"),
        }
        None
    });
}

/// Runs the program: no case fails, of whatever level, and none is unclear. A busy machine may upset a few, which then
/// have to pass twice in a row.
pub(crate) fn is_right(tester: &Tester, args: &str, only: &str, verdict: &str) {
    const FEW: usize = 10;
    let run = |only: &str| {
        let said = tester.run(&format!("{args} {only} --json report"));
        let wrong = ["fail", "inconclusive"].map(|status| tester.cases_with("status", status));
        (said, wrong.concat())
    };
    let (said, wrong) = run(only);
    if wrong.is_empty() {
        said.exits(0).has(verdict);
        return;
    }
    assert!(wrong.len() <= FEW, "{}", said.out);
    eprintln!("tried again: {wrong:?}");
    for _ in 0..2 {
        let (said, wrong) = run(&format!("--only {}", wrong.join(" --only ")));
        assert!(wrong.is_empty(), "{}", said.out);
    }
}

/// A server of `spec/examples`, until it is dropped. `PYTHON` names a Python that has `websockets`.
struct Example(Child);

impl Example {
    fn start(script: &str, args: &str) -> (Self, Tester) {
        let files = TempDir::new();
        let pair = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        files.file("cert", pair.cert.pem());
        files.file("key", pair.signing_key.serialize_pem());
        let examples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/examples");
        let mut python = Command::new(std::env::var_os("PYTHON").unwrap_or("python3".into()));
        let script = format!("{examples}/{script}");
        python.args(["-B", &script, args, "--cert=cert", "--key=key"]);
        python.current_dir(files.path()).stdout(Stdio::piped());
        let mut example = Self(python.spawn().unwrap());
        let mut lines = BufReader::new(example.0.stdout.take().unwrap()).lines();
        let told = lines.next().unwrap().unwrap();
        (example, Tester::of(told.split_once("wss://").unwrap().1))
    }
}

impl Drop for Example {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

/// The server that was written from the specification alone.
#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right() {
    let (_server, tester) = Example::start("server.py", "--listen=127.0.0.1:0");
    is_right(&tester, "", "", "✓ complete");
}

/// The lower goal, entries included, needs nothing that an ordinary library cannot do.
#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_on_a_stock_library() {
    let (_server, tester) = Example::start("interoperable.py", "--port=0");
    is_right(&tester, "--goal interoperable", "", "✓ interoperable");
    is_right(&tester, "", "--only E3.2", "4 pass");
}

/// The one to begin with has all that its README says, and goes as far.
#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_to_begin_with() {
    let (_server, tester) = Example::start("first.py", "--port=0");
    let basics = BASICS.iter().map(|basic| basic.case);
    let basics: Vec<_> = basics.filter(|case| !case.contains("/client")).collect();
    let only = format!("--only {}", basics.join(" --only "));
    is_right(&tester, "", &only, "10 pass");
    let said = tester.run("--first");
    said.has("✓ Keep a history").has("✗ J3.6/one-for-each-uid");
}
