//! Cases in a user's file (`--cases`).

use black_box::{Launch, STD};
use mles_conformance::cases::order::{STEPS, place};

use crate::command::Tester;

/// The example of the manual.
fn example() -> &'static str {
    let manual = include_str!("../../../../spec/vectors/README.md");
    let (_, rest) = manual.split_once("```json\n").unwrap();
    rest.split_once("```").unwrap().0
}

#[test]
fn a_file_is_played_and_a_failure_says_what_is_wrong() {
    let server = Launch::new(&STD).start();
    let tester = Tester::of(server.address());
    let as_on_windows = format!("\u{feff}{}", example().replace('\n', "\r\n"));
    tester.files.file("mine.json", &as_on_windows);
    tester.run("--cases mine.json --json report").exits(0);
    assert_eq!(tester.cases_with("status", "pass"), ["M1.1/my-greetings"]);

    let failing = example().replace(r#""send": "bob""#, r#""send": "bob", "hex": "21""#);
    tester.files.file("mine.json", &failing);
    let said = tester.run("--cases mine.json --json report --html page");
    let wrong = "The server changes a message, or sends it back.";
    said.exits(1)
        .has(wrong)
        .has("\"hi!\"")
        .has("--cases mine.json");
    assert_eq!(tester.cases_with("wrong", wrong).len(), 1);
    assert!(tester.read("page").contains(wrong));
}

#[test]
fn a_case_chooses_its_step() {
    let files = black_box::TempDir::new();
    let late = example().replace("talk", "close");
    files.file("mine.json", &late);
    let cases = mles_conformance::cases::files::read(&files.path().join("mine.json")).unwrap();
    assert_eq!(STEPS[place(&cases[0]).unwrap().0].name, "close");
}

#[test]
fn a_mistake_is_reported_with_its_file_case_and_step() {
    let server = Launch::new(&STD).start();
    let tester = Tester::of(server.address());
    let refuses = |text: &str, why: &str| {
        tester.files.file("mine.json", text);
        tester.refuses("--insecure --cases mine.json", why);
    };
    for (right, wrong, why) in [
        ("\"text\"", "\"txt\"", "step 2: frame: unknown member"),
        ("\"hi\"", "7", "step 2: frame: \"text\" must be a string"),
        ("quiet", "calm", "step 3: expected one of"),
        ("${it}", "${he}", "step 2: unknown variable ${he}"),
        ("${it}", "${it", "step 2: ${ without }"),
        ("${it}", "${1 / 0}", "step 2: cannot compute"),
        ("${it}", "${repeat:x:99999999}", "step 2: the case expands"),
        (", \"bob\"]", "]", "step 2: no event has opened \"bob\""),
        ("M1.2", "M1", "the specification has no clause"),
        ("M1.1 ", "", "the id must begin with M1.2/"),
        ("talk", "chat", "\"first\" must be one of: connect"),
        ("}]}", "}], \"setup\": true}", "the case cannot fail"),
    ] {
        let why = format!("mine.json: case M1.1/my-greetings: {why}");
        refuses(&example().replace(right, wrong), &why);
    }
    refuses("[\n{,", "line 2");
    refuses("[]", "no cases");
    refuses(&" ".repeat((1 << 20) + 1), "is larger than");
}
