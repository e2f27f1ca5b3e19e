//! Tests of the conformance tester. Each of its cases fails with a *mutant*, which is wrong in what the case is about:
//! a server, or a client, that is right behind a proxy that is not. And each case passes with whoever is right.
//!
//! `TEST_PART` and `ONLY` choose what a run tries: see the README of this crate.

#![expect(
    clippy::unwrap_used,
    reason = "this is test code: what is not expected is a panic, and that is how it says so"
)]

mod choice;
mod command;
mod coverage;
mod files;
mod harmless;
mod hooks;
mod job;
mod listener;
mod mutants;
mod options;
mod peering_example;
mod program;
mod proxy;
mod right;
mod servers;
mod settings;
mod silent;
mod turn;
mod tutor;
mod way;

use std::sync::Mutex;
use std::thread;

use choice::again;
use mles_conformance::report::Status;
use mles_conformance::{Case, Verdict, cases};

/// What is wrong with the verdict on a case.
struct Wrong {
    case: String,
    status: Status,
    text: String,
}

/// Fails if there is anything wrong, and says how to try those cases again.
fn assert_none(wrong: &[Wrong]) {
    if wrong.is_empty() {
        return;
    }
    let texts: Vec<_> = wrong.iter().map(|one| &*one.text).collect();
    let mut cases: Vec<_> = wrong.iter().map(|one| &*one.case).collect();
    cases.sort_unstable();
    cases.dedup();
    panic!("{}\n{}", texts.join("\n"), again(&cases));
}

/// What a case says. A machine that is busy may keep it from saying anything: then it is asked again.
fn until_said(judge: impl Fn() -> Verdict) -> Verdict {
    const TRIES: usize = 3;
    let mut verdict = judge();
    for _ in 1..TRIES {
        match verdict.status() {
            Status::Pass | Status::Fail => break,
            Status::Skip | Status::Inconclusive => verdict = judge(),
        }
    }
    verdict
}

/// What a case says of somebody who is right. On a busy machine even a right server may find that a connection has taken
/// too long, and close it: then it has to pass twice in a row.
fn until_right(judge: impl Fn() -> Verdict) -> Verdict {
    const IN_A_ROW: usize = 2;
    let mut verdict = until_said(&judge);
    if verdict.status() == Status::Fail {
        eprintln!("tried again: {:?}: {:?}", verdict.case, verdict.result);
        for _ in 0..IN_A_ROW {
            verdict = until_said(&judge);
            if verdict.status() != Status::Pass {
                break;
            }
        }
    }
    verdict
}

/// What is wrong if somebody who is right does not pass.
fn not_passed(verdict: &Verdict, whom: &str) -> Option<Wrong> {
    unless(Status::Pass, verdict, whom)
}

/// What is wrong if somebody who is not right does not fail.
fn not_failed(verdict: &Verdict, whom: &str) -> Option<Wrong> {
    unless(Status::Fail, verdict, whom)
}

/// What is wrong if a case comes to something else than this, on a machine that has what it needs.
fn unless(expected: Status, verdict: &Verdict, whom: &str) -> Option<Wrong> {
    let status = verdict.status();
    let is_left_out = status == Status::Skip && !can_be_tried(&verdict.case);
    (status != expected && !is_left_out).then(|| wrong(verdict, whom))
}

/// What is wrong if somebody passes who does nothing.
fn passed(verdict: &Verdict, whom: &str) -> Option<Wrong> {
    verdict.result.is_ok().then(|| wrong(verdict, whom))
}

/// The verdict on a case as a test shows it.
fn wrong(verdict: &Verdict, whom: &str) -> Wrong {
    let (case, result) = (&verdict.case, &verdict.result);
    let lines = verdict.transcript.iter();
    let lines: String = lines.map(|line| format!("    {line}\n")).collect();
    Wrong {
        case: case.name.clone(),
        status: verdict.status(),
        text: format!("{case:?} with {whom}: {result:?}\n{lines}"),
    }
}

/// Whether this machine has what the case needs.
fn can_be_tried(case: &Case) -> bool {
    case.clause_id() != "T3.1" || std::net::TcpListener::bind("[::1]:0").is_ok()
}

/// The cases for which this holds.
fn cases_that(are: impl Fn(&Case) -> bool) -> Vec<Case> {
    let mut cases = cases::all();
    cases.retain(are);
    cases
}

/// The cases about servers that run already.
fn server_cases() -> Vec<Case> {
    cases_that(|case| !case.is_about_clients() && !case.is_about_dialers())
}

/// As [`at_a_time`], for dozens at a time. On a busy machine, such a crowd can keep a trial from saying anything, or a
/// mutant from doing its harm in time. A few of those are repeated after the others.
fn in_a_crowd<T: Sync>(
    count: usize,
    all: &[T],
    work: impl Fn(&T) -> Option<Wrong> + Sync,
) -> Vec<Wrong> {
    const REPEATED_MAX: usize = 16;
    let repeated = Mutex::new(Vec::new());
    let all: Vec<&T> = all.iter().collect();
    let mut wrong = at_a_time(count, &all, |one| {
        let wrong = work(one)?;
        let mut repeated = repeated.lock().unwrap();
        if wrong.status == Status::Fail || repeated.len() == REPEATED_MAX {
            return Some(wrong);
        }
        eprintln!("tried again: {}: {:?}", wrong.case, wrong.status);
        repeated.push(*one);
        None
    });
    let repeated = repeated.into_inner().unwrap();
    wrong.extend(at_a_time(2, &repeated, |one| work(one)));
    wrong
}

/// Does this to all of them, so many at a time, and gives what is wrong.
fn at_a_time<T: Sync, W: IntoIterator<Item = Wrong>>(
    count: usize,
    all: &[T],
    work: impl Fn(&T) -> W + Sync,
) -> Vec<Wrong> {
    let waiting = Mutex::new(all.iter());
    let next = || waiting.lock().unwrap().next();
    let worker = || Vec::from_iter(std::iter::from_fn(next).flat_map(&work));
    thread::scope(|scope| {
        let workers: Vec<_> = (0..count).map(|_| scope.spawn(worker)).collect();
        let wrong = workers.into_iter().flat_map(|it| it.join().unwrap());
        wrong.collect()
    })
}
