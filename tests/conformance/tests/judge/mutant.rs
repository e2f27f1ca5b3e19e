//! Servers that are wrong in one thing: a proxy in front of one that is right.

use std::collections::{BTreeSet, HashMap};
use std::net::SocketAddr;
use std::sync::Arc;

use black_box::STD;
use mles_conformance::wire::{Frame, Opcode};
use mles_conformance::{Case, Verdict};

use crate::choice::slice;
use crate::proxy::{Entry, Hooks, Proxy};
use crate::right::{BRISK, Right, tried};
use crate::{Wrong, assert_none, not_failed, server_cases, until_said};

/// Somebody who is wrong in one thing.
pub(crate) struct Mutant {
    /// What it does.
    pub(crate) what: &'static str,
    /// The cases that have to notice. See [`Self::noticed_by`].
    cases: &'static str,
    entry: fn() -> Entry,
    /// What the server behind the proxy is set to, unlike what the tester is told.
    started: &'static str,
    /// What runs it, if that is what is wrong; `RIGHT` stands for the command that is right.
    pub(crate) command: &'static str,
    pub(crate) hooks: Arc<dyn Fn() -> Hooks + Send + Sync>,
}

/// Somebody who does this wrong. The hooks are made for each connection.
pub(crate) fn mutant(
    what: &'static str,
    hooks: impl Fn() -> Hooks + Send + Sync + 'static,
) -> Mutant {
    Mutant {
        what,
        cases: "",
        entry: Entry::default,
        started: "",
        command: "RIGHT",
        hooks: Arc::new(hooks),
    }
}

/// A server that is set to something else than the tester is told.
pub(crate) fn set_wrong(what: &'static str, settings: &'static str) -> Mutant {
    Mutant {
        started: settings,
        ..mutant(what, Hooks::default)
    }
}

/// A program that is run by this command.
pub(crate) fn run_wrong(what: &'static str, command: &'static str) -> Mutant {
    Mutant {
        command,
        ..mutant(what, Hooks::default)
    }
}

impl Mutant {
    /// The same, which these cases have to notice: whole names, or letters, groups and clauses for all of their cases but
    /// those that another mutant names more precisely.
    pub(crate) fn noticed_by(mut self, cases: &'static str) -> Self {
        self.cases = cases;
        self
    }

    /// The same, which accepts connections in this way.
    pub(crate) fn entered(mut self, entry: fn() -> Entry) -> Self {
        self.entry = entry;
        self
    }

    fn proxy(&self, server: SocketAddr) -> Proxy {
        let hooks = self.hooks.clone();
        Proxy::start(server, (self.entry)(), move || hooks())
    }
}

/// Whether a frame is a message, or a part of one.
pub(crate) fn is_data(frame: &Frame) -> bool {
    !frame.opcode.is_control()
}

/// Whether a frame is a close frame.
pub(crate) fn is_close(frame: &Frame) -> bool {
    frame.opcode == Opcode::CLOSE
}

/// Each case with the numbers of those mutants that name it most precisely.
pub(crate) fn paired(cases: Vec<Case>, mutants: &[Mutant]) -> Vec<(Case, usize)> {
    let mut naming = HashMap::<_, BTreeSet<_>>::new();
    for (nth, mutant) in mutants.iter().enumerate() {
        for which in mutant.cases.split_whitespace() {
            naming.entry(which).or_default().insert(nth);
        }
    }
    let mut pairs = Vec::new();
    for case in cases {
        let beginnings = (1..=case.name.len()).rev().map(|end| &case.name[..end]);
        let mut names = beginnings.filter(|which| case.is_named_by(which));
        let best = names.find_map(|which| naming.get(which));
        pairs.extend(best.into_iter().flatten().map(|nth| (case.clone(), *nth)));
    }
    for (nth, mutant) in mutants.iter().enumerate() {
        let is_tried = pairs.iter().any(|(_, other)| *other == nth);
        assert!(
            is_tried,
            "no case for who {}: {}",
            mutant.what, mutant.cases
        );
    }
    pairs
}

fn mutants() -> Vec<Mutant> {
    [
        crate::general::mutants(),
        crate::transport::mutants(),
        crate::header::mutants(),
        crate::auth::mutants(),
        crate::join::mutants(),
        crate::messages::mutants(),
        crate::history::mutants(),
        crate::leaving::mutants(),
        crate::slow::mutants(),
        crate::keep_alive::mutants(),
        crate::closing::mutants(),
        crate::peering::mutants(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// The cases about servers, each with its mutants.
pub(crate) fn pairs() -> Vec<(Case, usize)> {
    paired(server_cases(), &mutants())
}

/// Tries the chosen part of these cases, each on the mutant with its number, and checks the verdicts.
pub(crate) fn judge(pairs: Vec<(Case, usize)>, check: fn(&Verdict, &str) -> Option<Wrong>) {
    let pairs = slice(pairs, |(case, _)| (case, BRISK.lasts(case)));
    let judge = |right: &Right, (case, nth): &(Case, usize)| {
        let verdict = until_said(|| {
            // Many remember what they have done already: each try has one of its own.
            let mutant = mutants().swap_remove(*nth);
            right.judge(case, mutant.started, |server| Some(mutant.proxy(server)))
        });
        check(&verdict, &format!("a server that {}", mutants()[*nth].what))
    };
    assert_none(&tried(&STD, BRISK, pairs, |(case, _)| case, judge));
}

/// Each case fails, and is not merely inconclusive, with each of its mutants.
#[test]
fn every_wrong_server_is_noticed() {
    judge(pairs(), not_failed);
}
