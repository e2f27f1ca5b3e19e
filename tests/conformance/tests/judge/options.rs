//! The options for keys, the verdict *original*, JUnit and the list of clauses, as a user runs them.

use std::process::Command;

use black_box::{Binary, Launch, SMOL, STD, Server, TempDir};
use serde_json::json;

use crate::command::Tester;

fn printed(option: &str) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_mles-conformance"));
    let output = command.arg(option).output().unwrap();
    assert!(output.status.success());
    String::from_utf8(output.stdout).unwrap()
}

fn with_rules(binary: &Binary, rules: &str) -> (Tester, (Server, TempDir)) {
    let files = TempDir::new();
    files.file("keys", rules);
    let keys = format!("--keys={}", files.path().join("keys").display());
    let server = Launch::new(binary).args(&[keys]).start();
    (Tester::of(server.address()), (server, files))
}

#[test]
fn both_servers_pass_with_the_printed_rules_and_again() {
    for binary in [SMOL, STD] {
        let (tester, _server) = with_rules(&binary, &printed("--print-rules"));
        tester
            .run("--rules")
            .exits(0)
            .has("8 cases")
            .lacks("not tried:");
        let said = tester.run("--rules --first=access");
        said.exits(0).has("extensions found: access");
    }
}

#[test]
fn a_server_with_other_rules_fails_and_one_without_is_not_judged() {
    let rules = printed("--print-rules").replace(" name=alice", "");
    let (tester, _server) = with_rules(&STD, &rules);
    let said = tester.run("--rules --only A4.3 --patience 1");
    said.exits(1).has("✗ A4.3/names");

    let server = Launch::new(&STD).start();
    let said = Tester::of(server.address()).run("--rules");
    said.exits(3).has("--print-rules");
}

#[test]
fn a_selection_of_cases_for_another_subject_names_the_option() {
    let server = Launch::new(&STD).start();
    let tester = Tester::of(server.address());
    for (args, why) in [
        ("--first=access", "need --rules or --dialer"),
        ("--first=22", "need --rules or --dialer"),
        ("--only A4", "need --rules or --dialer"),
        ("--only A6", "need --dialer"),
        ("--rules --only A6", "need --dialer"),
        ("--only T2.1", "need --client"),
        ("--only A99", "there is no such case"),
        ("--first=99", "steps"),
    ] {
        tester.refuses(&format!("--insecure {args}"), why);
    }
}

#[test]
fn a_server_without_a_history_is_original() {
    let server = Launch::new(&STD).args(&["--limit=0"]).start();
    let tester = Tester::of(server.address());
    let said = tester.run("--goal original --json report --junit report.xml");
    said.exits(0).has("✓ original");
    assert_eq!(tester.report()["original"], "pass");
    let counts = r#"tests="8" failures="0" errors="0" skipped="0""#;
    assert!(tester.read("report.xml").contains(counts));
    let said = tester.run("--goal original --only M1.1");
    said.has("not judged whether original");
}

#[test]
fn the_report_names_the_extensions_that_it_has_looked_for() {
    let server = Launch::new(&STD).start();
    let tester = Tester::of(server.address());
    tester.run("--only E1.2 --only T2.3 --json report").exits(0);
    assert_eq!(tester.report()["extensions"], json!({"entries": true}));
}

#[test]
fn the_list_contains_every_clause_without_markdown_links() {
    let list = printed("--list");
    for clause in mles_conformance::clause::all() {
        assert!(list.contains(&format!("{:<6} {}", clause.id, clause.level)));
    }
    assert!(!list.contains("]("));
}

#[test]
fn a_server_without_tls_gets_a_verdict_that_says_so() {
    let plain = format!("127.0.0.1:{}", black_box::unused_port());
    let _server = Launch::new(&STD)
        .args(&[format!("--listen-plain={plain}")])
        .start();
    let tester = Tester::without_tls(plain);
    let said = tester.run("--goal original --json report");
    said.exits(0).has("original without TLS");
    assert_eq!(tester.report()["not_tested"][0], "TLS");

    tester.run("--only T1.1 --only T2.3 --json report").exits(0);
    let skipped = tester.cases_with("status", "skip");
    assert!(
        skipped.iter().any(|case| case.starts_with("T1.1")),
        "{skipped:?}"
    );
}
