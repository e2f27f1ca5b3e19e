//! How many cases the searches try. These are the tests with random networks and runs, and those
//! that explore all states.
//!
//! By default a search tries a few cases, always the same ones, within seconds. With
//! `TEST_PART=3/10` it tries the third tenth of all cases, and with `TEST_PART=1/1` all of them,
//! which takes minutes. A search that fails prints the command that repeats it.

use std::hash::Hasher;

use proptest::prelude::{ProptestConfig, Strategy};
use proptest::test_runner::{RngSeed, TestCaseResult, TestRunner};
use siphasher::sip::SipHasher;

const VARIABLE: &str = "TEST_PART";

/// The chosen part, from 0, and the number of parts.
fn part() -> Option<(usize, usize)> {
    let value = std::env::var(VARIABLE).ok()?;
    let numbers = value.split_once('/');
    let numbers = numbers.and_then(|(part, of)| Some((part.parse().ok()?, of.parse().ok()?)));
    match numbers {
        Some((part, of)) if (1..=of).contains(&part) => Some((part - 1, of)),
        _ => panic!("{VARIABLE} is '{value}': expected a part such as 3/10"),
    }
}

/// Checks `quick` random values, or the chosen part of `all`. Reports the simplest value that
/// fails.
pub(crate) fn random<S: Strategy>(
    (quick, all): (u32, u32),
    values: S,
    check: impl Fn(S::Value) -> TestCaseResult,
) {
    let _repeat = Repeat;
    let (part, cases) = part().map_or((0, quick), |(part, of)| (part, all.div_ceil(of as u32)));
    let mut runner = TestRunner::new(ProptestConfig {
        cases,
        rng_seed: RngSeed::Fixed(part as u64),
        failure_persistence: None,
        ..ProptestConfig::default()
    });
    if let Err(failure) = runner.run(&values, check) {
        panic!("{failure}");
    }
}

/// Checks `quick` random runs, or the chosen part of `all`. Each gets its own seed.
pub(crate) fn lives((quick, all): (usize, u64), check: impl Fn(u64)) {
    some_of(quick, (0..all).collect(), check);
}

/// Checks `quick` of the cases, or the chosen part of all.
pub(crate) fn some_of<T>(quick: usize, cases: Vec<T>, check: impl Fn(T)) {
    let _repeat = Repeat;
    // Neighbouring cases are similar, so they are shuffled to give each part all kinds.
    let mut cases: Vec<_> = cases.into_iter().enumerate().collect();
    cases.sort_by_key(|(number, _)| {
        let mut hasher = SipHasher::new();
        hasher.write_usize(*number);
        hasher.finish()
    });
    let (first, step, most) = part().map_or((0, 1, quick), |(part, of)| (part, of, usize::MAX));
    let chosen = cases.into_iter().skip(first).step_by(step).take(most);
    chosen.for_each(|(_, case)| check(case));
}

/// Prints the command that repeats a search if it fails.
struct Repeat;

impl Drop for Repeat {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let part = std::env::var(VARIABLE);
            let part = part.map_or(String::new(), |part| format!("{VARIABLE}={part} "));
            let thread = std::thread::current();
            // With a single test thread, its name is not the test's.
            let test = thread.name().filter(|name| *name != "main");
            eprintln!(
                "repeat it with: {part}cargo test -p core-tests --test core -- {}",
                test.unwrap_or_default()
            );
        }
    }
}
