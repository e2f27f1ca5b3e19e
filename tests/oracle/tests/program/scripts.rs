//! Plays `scripts.txt`, as it is and with changes.

use mles_oracle::{Detail, Oracle};
use serde_json::{Value, json};

use crate::converse;

/// An input, and what its answer must contain.
type Step = (String, Vec<&'static str>);

fn runs() -> Vec<Vec<Step>> {
    let runs = include_str!("scripts.txt").split("\n\n").map(|run| {
        let mut steps: Vec<Step> = Vec::new();
        for line in run.lines().filter(|line| !line.starts_with('#')) {
            match line.strip_prefix("< ") {
                Some(expected) => steps.last_mut().unwrap().1.push(expected),
                None => steps.push((line.to_owned(), Vec::new())),
            }
        }
        steps
    });
    Vec::from_iter(runs.filter(|steps| !steps.is_empty()))
}

fn inputs(run: &[Step]) -> Vec<String> {
    Vec::from_iter(run.iter().map(|(input, _)| input.clone()))
}

fn includes(whole: &Value, part: &Value) -> bool {
    match part.as_object() {
        Some(fields) => fields.iter().all(|(name, it)| includes(&whole[name], it)),
        None => whole == part,
    }
}

#[test]
fn optional_features_have_events_and_actions() {
    let mut wrong = Vec::new();
    for run in runs() {
        for ((input, expected), answer) in run.iter().zip(converse(&["--all"], &inputs(&run))) {
            let has = |verb: &&str| answer.iter().any(|action| action.get(verb).is_some());
            let is_met = |expected: &str| match expected {
                "nothing" => !["send", "ping", "close"].iter().any(has),
                _ => answer
                    .iter()
                    .any(|it| includes(it, &serde_json::from_str(expected).unwrap())),
            };
            let missing = expected.iter().filter(|it| !is_met(it));
            wrong
                .extend(missing.map(|it| format!("{input}\n  lacks {it}\n  in {}", json!(answer))));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn only_all_shows_the_choices_of_this_implementation() {
    let lines = ["{}", r#"{"opened":"A"}"#, r#"{"frame":"A","text":"?"}"#].map(String::from);
    assert_eq!(
        converse(&[], &lines)[2],
        [json!({"close": "A", "code": 4000})]
    );
    let all = converse(&["--all"], &lines).remove(2);
    assert!(all.iter().any(|it| it["notice"].is_string()));
    assert!(all.iter().any(|it| it["reason"].is_string()));
}

/// Returns how many lines were answered. With debug assertions, the core panics if its contract or
/// an invariant is broken.
fn play_despite_errors(lines: &[String]) -> usize {
    let mut oracle = Oracle::new(Detail::All);
    lines
        .iter()
        .filter(|line| oracle.answer(line).is_ok())
        .count()
}

/// The JSON pointers of everything within a value.
fn pointers(value: &Value, own: &str) -> Vec<String> {
    let fields = value
        .as_object()
        .into_iter()
        .flatten()
        .map(|(name, it)| (name.clone(), it));
    let items = value.as_array().into_iter().flatten().enumerate();
    let parts = fields.chain(items.map(|(index, it)| (index.to_string(), it)));
    let within = parts.flat_map(|(name, it)| pointers(it, &format!("{own}/{name}")));
    Vec::from_iter(within.chain([own.to_owned()]))
}

#[test]
fn no_value_causes_a_panic() {
    let numbers = [
        json!(0),
        json!(-1),
        json!((1_u64 << 53) - 1),
        json!(i64::MIN),
        json!(""),
    ];
    let others = [json!(""), json!("é"), json!([]), Value::Null, json!(true)];
    for run in runs().iter().map(|run| inputs(run)) {
        for (index, line) in run.iter().enumerate() {
            let original: Value = serde_json::from_str(line).unwrap();
            for pointer in pointers(&original, "") {
                let is_number = original.pointer(&pointer).unwrap().is_number();
                for value in if is_number { &numbers } else { &others } {
                    let (mut changed, mut lines) = (original.clone(), run.clone());
                    *changed.pointer_mut(&pointer).unwrap() = value.clone();
                    lines[index] = changed.to_string();
                    play_despite_errors(&lines);
                }
            }
        }
    }
}

#[test]
fn no_order_of_events_causes_a_panic() {
    let runs = Vec::from_iter(runs().iter().map(|run| inputs(run)));
    let events = Vec::from_iter(runs.iter().flat_map(|run| &run[1..]));
    let mut state = 1_u64;
    let mut below = |bound: usize| {
        state = state
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (state >> 33) as usize % bound
    };
    let mut answered = 0;
    for run in runs.iter().cycle().take(300) {
        let mut lines = run.clone();
        for _ in 0..30 {
            lines.insert(1 + below(lines.len()), events[below(events.len())].clone());
        }
        answered += play_despite_errors(&lines);
    }
    assert!(answered > 300 * 15, "only {answered} lines were valid");
}
