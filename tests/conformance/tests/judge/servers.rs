//! The servers of this repository are right.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use black_box::{Launch, PEER_KEY, SMOL, STD, TempDir};
use mles_conformance::Case;
use mles_conformance::cases::basics::BASICS;

use crate::choice::{chosen, is_deep};
use crate::command::Tester;
use crate::right::{CALM, Right, tried};
use crate::{assert_none, at_a_time, not_passed, server_cases, until_right};

/// Every case passes, on servers with the settings that it needs: with keys, and without where it is about that.
#[test]
fn both_servers_pass() {
    let wrong = at_a_time(2, &[SMOL, STD], |binary| {
        let cases = chosen(server_cases(), |case| (case, CALM.lasts(case)));
        let judge = |right: &Right, case: &Case| {
            let verdict = until_right(|| right.judge(case, "", |_| None));
            not_passed(&verdict, binary.name)
        };
        Some(tried(binary, CALM, cases, |case| case, judge))
    });
    assert_none(&wrong.concat());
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
        match is_deep() {
            true => is_right(
                &tester,
                &format!("{keys} --slow --disruptive"),
                "",
                "✓ complete",
            ),
            false => is_right(&tester, keys, "--only A1 --only J1.1 --only O1.4", "0 fail"),
        }
        None::<()>
    });
}

/// Runs the program: no case fails, of whatever level, and none is unclear. A busy machine may upset a few, which then
/// have to pass twice in a row.
fn is_right(tester: &Tester, args: &str, only: &str, verdict: &str) {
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
        let mut python =
            Command::new(std::env::var_os("PYTHON").unwrap_or_else(|| "python3".into()));
        python.args([
            "-B",
            &format!("{examples}/{script}"),
            args,
            "--cert=cert",
            "--key=key",
        ]);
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
#[ignore = "needs Python's websockets: run by .ci/run"]
fn the_example_is_right() {
    let (_server, tester) = Example::start("server.py", "--listen=127.0.0.1:0");
    is_right(&tester, "", "", "✓ complete");
}

/// The lower goal needs nothing that an ordinary library cannot do.
#[test]
#[ignore = "needs Python's websockets: run by .ci/run"]
fn the_example_is_right_on_a_stock_library() {
    let (_server, tester) = Example::start("interoperable.py", "--port=0");
    is_right(&tester, "--goal interoperable", "", "✓ interoperable");
}

/// The one to begin with has all that its README says, and goes as far.
#[test]
#[ignore = "needs Python's websockets: run by .ci/run"]
fn the_example_is_right_to_begin_with() {
    let (_server, tester) = Example::start("first.py", "--port=0");
    let basics = BASICS.iter().map(|basic| basic.case);
    let basics: Vec<_> = basics.filter(|case| !case.contains("/client")).collect();
    let only = format!("--only {}", basics.join(" --only "));
    is_right(&tester, "", &only, "10 pass");
    let said = tester.run("--first");
    said.has("✓ Keep a history").has("✗ J3.6/one-for-each-uid");
}
