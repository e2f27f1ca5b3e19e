//! Which verdict a run aims at, and why a selection finds no case.

use mles_conformance::Case;
use mles_conformance::cases::order::Goal;
use mles_conformance::cases::{self, original};

/// The values of `--goal`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Aim {
    /// What the published description of Mles v2 requires
    Original,
    /// Every MUST that matters in ordinary use; an ordinary WebSocket library is enough
    Interoperable,
    /// Every MUST, including exact limits, timers and the refusal of invalid input
    Complete,
}

impl Aim {
    pub(crate) fn needs(self, case: &Case) -> bool {
        match self {
            Self::Original => original::includes(case),
            Self::Interoperable => Goal::of(case) == Goal::Interoperable,
            Self::Complete => true,
        }
    }

    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Original => "original",
            Self::Interoperable => Goal::Interoperable.word(),
            Self::Complete => Goal::Complete.word(),
        }
    }
}

/// What the command line needs so that a run includes this case.
fn needed_for(case: &Case) -> &'static str {
    if case.is_about_clients() {
        "--client COMMAND"
    } else if !case.is_about_dialers() {
        "the URL of a running server"
    } else if cases::with_rules().iter().any(|it| it.name == case.name) {
        "--rules or --dialer COMMAND"
    } else {
        "--dialer COMMAND"
    }
}

/// The error for an option that selects none of the cases of this run. `meant` are the built-in
/// cases that it selects.
pub(crate) fn no_such_case(option: &str, selection: &str, meant: &[Case]) -> String {
    let why = match meant.first() {
        Some(case) => format!("these cases need {}", needed_for(case)),
        None => "there is no such case; --list shows them all".to_owned(),
    };
    format!("{option}{selection}: {why}")
}
