//! Subjects that a command runs: clients, and servers that dial.

use std::cmp::Reverse;
use std::sync::Mutex;
use std::time::Duration;

use black_box::{Binary, SMOL, STD};
use mles_conformance::{Case, Limits, Program, Subject, Via, run_one};

use crate::choice::{chosen, slice};
use crate::mutant::{Mutant, mutant, paired, run_wrong};
use crate::proxy::{Entry, Hooks, Proxy};
use crate::turn::turn;
use crate::{
    Wrong, assert_none, at_a_time, cases_that, not_failed, not_passed, passed, until_right,
    until_said,
};

/// A kind of subject, and the cases about it.
pub(crate) struct Kind {
    pub(crate) is_about: fn(&Case) -> bool,
    /// The command that runs a right one.
    pub(crate) right: fn(&Binary) -> String,
    pub(crate) mutants: fn() -> Vec<Mutant>,
    /// Commands that do nothing, or connect and say nothing; `RIGHT` stands for the command that is right.
    pub(crate) silent: &'static [&'static str],
    pub(crate) subject: fn(Program) -> Subject,
}

/// Whom a case is tried on.
#[derive(Clone, Copy)]
enum Whom {
    Right(Binary),
    Mutant(usize),
    Silent(&'static str),
}

impl Kind {
    /// The cases, each with its mutants.
    pub(crate) fn pairs(&self) -> Vec<(Case, usize)> {
        paired(cases_that(self.is_about), &(self.mutants)())
    }

    /// Our programs pass every case through a proxy that changes nothing; the mutants fail; silent subjects do not pass.
    pub(crate) fn judge(&self) {
        const TOGETHER: usize = 40;
        let mut trials = Vec::new();
        for case in chosen(cases_that(self.is_about), |case| (case, lasts(case))) {
            trials.extend([SMOL, STD].map(|binary| (case.clone(), Whom::Right(binary))));
        }
        for case in slice(cases_that(self.is_about), |case| (case, lasts(case))) {
            trials.extend(
                self.silent
                    .iter()
                    .map(|it| (case.clone(), Whom::Silent(it))),
            );
        }
        for (case, nth) in slice(self.pairs(), |(case, _)| (case, lasts(case))) {
            trials.push((case, Whom::Mutant(nth)));
        }
        // What lasts longest begins first.
        trials.sort_by_cached_key(|(case, _)| Reverse(lasts(case)));
        let _turn = turn();
        let wrong = at_a_time(TOGETHER, &trials, |(case, whom)| self.wrong(case, *whom));
        assert_none(&wrong);
    }

    fn wrong(&self, case: &Case, whom: Whom) -> Option<Wrong> {
        let run = |binary, mutant, patience| {
            run_one(
                &self.subject(&(self.right)(&binary), &mutant, patience),
                case,
            )
        };
        match whom {
            Whom::Right(binary) => {
                let verdict = until_right(|| run(binary, mutant("is right", Hooks::default), CALM));
                not_passed(&verdict, binary.name)
            }
            Whom::Mutant(nth) => {
                let mutant = || (self.mutants)().swap_remove(nth);
                let verdict = until_said(|| run(STD, mutant(), BRISK));
                not_failed(&verdict, &format!("who {}", mutant().what))
            }
            Whom::Silent(command) => {
                let silent = run_wrong("does nothing", command);
                passed(&run(STD, silent, Duration::from_millis(500)), command)
            }
        }
    }

    /// What this command runs, with the mutant's proxy between it and the tester.
    fn subject(&self, command: &str, mutant: &Mutant, patience: Duration) -> Subject {
        let proxies = Mutex::new(Vec::new());
        let hooks = mutant.hooks.clone();
        let via: Via = Box::new(move |judge| {
            let hooks = hooks.clone();
            let proxy = Proxy::start(judge, Entry::default(), move || hooks());
            let address = proxy.address;
            proxies.lock().unwrap().push(proxy);
            address
        });
        let mut program = Program::new(&mutant.command.replace("RIGHT", command));
        program.patience = patience;
        program.via = Some(via);
        (self.subject)(program)
    }
}

/// How long a case takes at least.
fn lasts(case: &Case) -> Duration {
    (case.lasts)(&Limits::default())
}

/// How long what has to happen at once may take: if it has to come, on a machine that may be busy, and if it is missed.
const CALM: Duration = Duration::from_secs(20);
const BRISK: Duration = Duration::from_secs(4);
