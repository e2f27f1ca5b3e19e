//! Explores every run of the real client, with its stored position, against one node with an archive.

use std::collections::{BTreeSet, VecDeque};

use world::World;

mod world;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Step {
    ClientSends,
    OtherSends,
    Cut,
    /// The client's process ends, and a new one starts from the stored position.
    Kill,
    /// The node restarts with what its archive has committed.
    Crash,
    NodeReads,
    ClientReads,
    NodeNoticesLoss,
    /// The archive commits without a request, or before it answers.
    ArchiveCommits,
    ArchiveAnswers,
    ClientDials,
}

/// Each of the `events` may occur once, at any point. Returns the number of states.
pub(crate) fn explore(events: &[Step], state_limit: usize) -> Result<usize, String> {
    let start = World::new(events);
    let mut known = BTreeSet::from([start.digest()]);
    let mut open = VecDeque::from([(start.digest(), start, Vec::new())]);
    let mut steps = Vec::new();
    while let Some((from, world, path)) = open.pop_front() {
        for step in world.steps() {
            let (mut next, path) = (world.clone(), [&path[..], &[step]].concat());
            if known.len() > state_limit {
                return Err(format!("The search has more than {state_limit} states."));
            }
            next.apply(step).map_err(|violation| {
                format!(
                    "The client fails after {} steps: {violation}\n{path:?}",
                    path.len()
                )
            })?;
            let to = next.digest();
            steps.push((from, to));
            if known.insert(to) {
                open.push_back((to, next, path));
            }
        }
    }
    match crate::cycles::has_cycle(steps) {
        true => Err("The client fails: a run never ends.".to_owned()),
        false => Ok(known.len()),
    }
}

#[expect(clippy::print_stdout, reason = "the row is the result")]
fn run(name: &str, faults: &[Step]) {
    let messages = [Step::ClientSends, Step::OtherSends, Step::OtherSends];
    let states = explore(&[&messages, faults].concat(), 2_000_000)
        .unwrap_or_else(|report| panic!("{report}"));
    let faults = format!("{faults:?}").to_lowercase().replace(['[', ']'], "");
    println!("| `client::{name}` | client | `[[]]` | 3, window 1 | {faults} | any | {states} |");
}

#[test]
fn cut() {
    run("cut", &[Step::Cut]);
}

#[test]
fn kill() {
    run("kill", &[Step::Kill]);
}

#[test]
fn crash() {
    run("crash", &[Step::Crash]);
}

#[test]
#[ignore = "has over 100,000 states"]
fn kill_and_crash() {
    run("kill_and_crash", &[Step::Kill, Step::Crash]);
}

#[test]
#[ignore = "has over 100,000 states"]
fn cut_and_crash() {
    run("cut_and_crash", &[Step::Cut, Step::Crash]);
}

#[test]
fn a_lower_limit_fails_the_search() {
    let events = [Step::ClientSends, Step::Cut];
    let states = explore(&events, usize::MAX).unwrap();
    assert!(
        explore(&events, states / 2)
            .unwrap_err()
            .contains("has more than")
    );
}
