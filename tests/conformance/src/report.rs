//! What a run has come to: for a terminal, for programs, for a browser.

mod causes;
mod extensions;
pub mod html;
pub mod json;
pub mod junit;
mod library;
mod outcome;
pub mod terminal;

use std::collections::HashSet;

use crate::case::{Case, Stop, Verdict};
use crate::cases::basics::{BASICS, Basic};
use crate::cases::order::Goal;
use crate::clause::{self, Clause, Level};
use crate::throttle::ABOVE_THE_RATE;
use crate::{Known, Subject, cases};

use causes::Cause;

/// All verdicts of a run.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// What was judged, for a person.
    pub subject: String,
    /// The command that repeats it, without a selection.
    pub command: String,
    /// The verdicts, in the order of the clauses.
    pub verdicts: Vec<Verdict>,
    /// How long it took.
    pub took: std::time::Duration,
    /// The failures that do not decide the exit status.
    pub known: Known,
    /// The lowest goal of which the run has left out a case.
    left_out: Option<Goal>,
    /// Whether the run has left out a case of the verdict *original*.
    is_original_incomplete: bool,
    /// Whether the subject is a running server without a key.
    is_key_untested: bool,
    /// Whether the subject is a running server without TLS.
    is_tls_untested: bool,
}

/// Why `--first` has not tried a case.
pub const NOT_REACHED: &str = "--first began after this case, or stopped before it";

/// Why a case has no result after a signal.
pub const STOPPED: &str = "the run was stopped before this case had a result";

/// What a verdict says in a word.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Status {
    /// It does not apply, or was not tried.
    Skip,
    /// As the clause says.
    Pass,
    /// It cannot be said.
    Inconclusive,
    /// Not as the clause says.
    Fail,
}

impl Status {
    /// All of them, in the order of tables.
    pub const ALL: [Self; 4] = [Self::Pass, Self::Fail, Self::Inconclusive, Self::Skip];

    /// The word for it in JSON, and in counts.
    fn word(self) -> &'static str {
        match self {
            Self::Skip => "skip",
            Self::Pass => "pass",
            Self::Inconclusive => "inconclusive",
            Self::Fail => "fail",
        }
    }
}

/// What was found of one clause.
#[derive(Clone, Copy)]
struct Found<'a> {
    clause: &'static Clause,
    /// The worst of its verdicts.
    status: Status,
    verdicts: &'a [Verdict],
}

/// What was found of one section.
struct Section<'a> {
    /// The document that it stands in, in `spec/`.
    document: &'static str,
    title: &'static str,
    clauses: Vec<Found<'a>>,
}

impl Section<'_> {
    fn is_tried(&self) -> bool {
        self.clauses.iter().any(|it| it.status != Status::Skip)
    }

    /// How many of its cases have come to this.
    fn count(&self, status: Status) -> usize {
        count(self.clauses.iter().flat_map(|it| it.verdicts), status)
    }
}

impl Verdict {
    /// What it means for the goals if this case has not passed.
    fn effect(&self) -> &'static str {
        match (self.case.level(), Goal::of(&self.case)) {
            _ if cases::original::includes(&self.case) => {
                "blocks original, interoperable and complete"
            }
            (Level::Must, Goal::Interoperable) => "blocks interoperable and complete",
            (Level::Must, Goal::Complete) => "blocks only complete",
            (Level::Should | Level::May, _) => "blocks no verdict",
        }
    }

    /// What it says in a word.
    #[must_use]
    pub fn status(&self) -> Status {
        match self.result {
            Ok(()) => Status::Pass,
            Err(Stop::Fail { .. }) => Status::Fail,
            Err(Stop::Skip(_)) => Status::Skip,
            Err(Stop::Inconclusive(_)) => Status::Inconclusive,
        }
    }
}

/// How many of these verdicts have this status.
fn count<'a>(verdicts: impl IntoIterator<Item = &'a Verdict>, status: Status) -> usize {
    let statuses = verdicts.into_iter().map(Verdict::status);
    statuses.filter(|found| *found == status).count()
}

/// "1 case", "2 cases".
fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Each item once, in their order, with how often it occurs.
fn tally<'a>(items: impl Iterator<Item = &'a str>) -> Vec<(&'a str, usize)> {
    let mut counts = Vec::new();
    for item in items {
        match counts.iter_mut().find(|(known, _)| *known == item) {
            Some((_, count)) => *count += 1,
            None => counts.push((item, 1)),
        }
    }
    counts
}

impl Report {
    /// A report of these verdicts, whatever their order.
    #[must_use]
    pub fn new(subject: &Subject, mut verdicts: Vec<Verdict>, took: std::time::Duration) -> Self {
        verdicts.sort_by_key(|verdict| {
            let case = &verdict.case;
            (clause::rank(case.clause_id()), case.name.clone())
        });
        let omitted = [NOT_REACHED, ABOVE_THE_RATE].map(|why| Err(Stop::Skip(why.into())));
        let reached = verdicts.iter().filter(|it| !omitted.contains(&it.result));
        let reached: HashSet<_> = reached.map(|verdict| &verdict.case.name).collect();
        let mut left_out = cases::all();
        left_out.retain(|case| subject.is_judged_by(case) && !reached.contains(&case.name));
        Self {
            left_out: left_out.iter().map(Goal::of).min(),
            is_original_incomplete: left_out.iter().any(cases::original::includes),
            is_key_untested: matches!(subject, Subject::Server(target) if target.key.is_none()),
            is_tls_untested: matches!(subject, Subject::Server(target) if target.is_plain()),
            subject: subject.name().to_owned(),
            verdicts,
            took,
            ..Self::default()
        }
    }

    /// The cases that have failed or are unclear, in the format of `--except-file`.
    #[must_use]
    pub fn known_failures(&self) -> String {
        let verdicts = self.verdicts.iter().filter(|it| it.status() > Status::Pass);
        let line = |it: &Verdict| {
            let title = it.case.title.replace(char::is_control, " ");
            format!("{}  # {title}\n", it.case.name)
        };
        verdicts.map(line).collect()
    }

    /// The command line that repeats one case.
    fn command_for(&self, case: &Case) -> String {
        format!("{} --only {}", self.command, case.name)
    }

    /// The clauses that were judged, with what was found.
    fn clauses(&self) -> Vec<Found<'_>> {
        let clauses = self
            .verdicts
            .chunk_by(|one, next| one.case.clause_id() == next.case.clause_id());
        let found = clauses.map(|verdicts| Found {
            clause: verdicts[0].case.clause(),
            status: verdicts
                .iter()
                .map(Verdict::status)
                .fold(Status::Skip, Ord::max),
            verdicts,
        });
        found.collect()
    }

    /// The same by section of the specification.
    fn sections(&self) -> Vec<Section<'_>> {
        let section = |found: &Found<'_>| (found.clause.document, found.clause.section);
        let clauses = self.clauses();
        let sections = clauses.chunk_by(|one, next| section(one) == section(next));
        let sections = sections.map(|clauses| Section {
            document: clauses[0].clause.document,
            title: clauses[0].clause.section,
            clauses: clauses.to_vec(),
        });
        sections.collect()
    }

    /// How many cases of this level have come to this.
    fn count(&self, level: Level, status: Status) -> usize {
        let is_of_level = |verdict: &&Verdict| verdict.case.level() == level;
        count(self.verdicts.iter().filter(is_of_level), status)
    }

    /// The basics that the run has, each with its verdict.
    fn basics(&self) -> Vec<(&'static Basic, &Verdict)> {
        let verdict = |name| self.verdicts.iter().find(|it| it.case.name == name);
        let found = |basic: &'static Basic| Some((basic, verdict(basic.case)?));
        BASICS.iter().filter_map(found).collect()
    }
}

/// Why a clause has no case, if it has none.
#[must_use]
pub fn why_unjudged(id: &str) -> Option<&'static str> {
    let found = cases::UNJUDGED.iter().find(|(clause, _)| *clause == id);
    found.map(|(_, why)| *why)
}
