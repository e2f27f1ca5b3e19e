//! Which cases and mutants a run tries.

use std::time::Duration;

use mles_conformance::{Case, Isolation};

/// The chosen part, from 0, and how many parts there are: a tenth of the mutants, unless it is said otherwise.
fn part() -> (usize, usize) {
    let Ok(value) = std::env::var("TEST_PART") else {
        return (0, 10);
    };
    let numbers = value.split_once('/');
    let numbers = numbers.and_then(|(part, of)| Some((part.parse().ok()?, of.parse().ok()?)));
    match numbers {
        Some((part, of)) if (1..=of).contains(&part) => (part - 1, of),
        _ => panic!("TEST_PART is '{value}': expected a part such as 3/10"),
    }
}

/// Whether everything is to be tried.
pub(crate) fn is_deep() -> bool {
    part() == (0, 1)
}

/// Those that neither wait nor need a server of their own, and the chosen part of the others.
pub(crate) fn chosen<T>(all: Vec<T>, case: impl Fn(&T) -> (&Case, Duration)) -> Vec<T> {
    let is_cheap = |one: &T| {
        let (case, lasts) = case(one);
        lasts.is_zero() && case.isolation == Isolation::Any && std::env::var_os("ONLY").is_none()
    };
    let (cheap, others): (Vec<_>, _) = all.into_iter().partition(is_cheap);
    slice(others, case).into_iter().chain(cheap).collect()
}

/// The chosen part of those that do not last too long, unless it is said what to try.
pub(crate) fn slice<T>(mut all: Vec<T>, case: impl Fn(&T) -> (&Case, Duration)) -> Vec<T> {
    if let Ok(only) = std::env::var("ONLY") {
        all.retain(|one| only.split(' ').any(|which| case(one).0.is_meant_by(which)));
        return all;
    }
    let seconds = std::env::var_os("TEST_PART").map_or(6, |_| 25);
    all.retain(|one| is_deep() || case(one).1 <= Duration::from_secs(seconds));
    let (part, of) = part();
    all.into_iter().skip(part).step_by(of).collect()
}

/// How to try the current test again, and how to try these cases alone.
pub(crate) fn again(cases: &[&str]) -> String {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or_default();
    let part = std::env::var("TEST_PART").map(|part| format!("TEST_PART={part} "));
    let (part, cases) = (part.unwrap_or_default(), cases.join(" "));
    let test = format!("cargo test -p mles-conformance --test judge -- --exact {test}");
    format!("the same again: {part}{test}\nthese cases alone: ONLY=\"{cases}\" {test}")
}
