//! What can be said of the cases without running any: each clause of the specification has a case, or a reason why it can't
//! be judged from outside, and each case somebody who is wrong.

use std::collections::BTreeSet;

use mles_conformance::Case;
use mles_conformance::cases::order::Goal;
use mles_conformance::clause::Level;
use mles_conformance::{cases, clause};

use crate::mutants::{self, paired};
use crate::program::{CLIENTS, DIALERS};
use crate::server_cases;

#[test]
fn every_clause_has_a_case_or_a_reason() {
    let all = cases::all();
    let judged: BTreeSet<_> = all.iter().map(|case| case.clause_id()).collect();
    let mut reasons = BTreeSet::new();
    for (id, why) in cases::UNJUDGED {
        assert!(clause::find(id).is_some(), "{id} is no clause");
        assert!(reasons.insert(*id), "{id} has two reasons");
        assert!(!judged.contains(id), "{id} has a case and a reason");
        assert!(why.len() > 20 && !why.ends_with('.'), "{id}: {why:?}");
    }
    let clauses = clause::all().iter().map(|clause| clause.id);
    let is_neither = |id: &&str| !judged.contains(id) && !reasons.contains(id);
    let neither: Vec<_> = clauses.filter(is_neither).collect();
    assert!(neither.is_empty(), "no case and no reason: {neither:?}");
}

#[test]
fn cases_have_titles_and_names_of_their_own() {
    let mut names = BTreeSet::new();
    for case in cases::all() {
        assert!(!case.clause().id.is_empty());
        assert!(!case.title.is_empty(), "{case:?} has no title");
        assert!(names.insert(case.name.clone()), "{case:?} twice");
    }
}

#[test]
fn every_case_has_a_mutant() {
    let servers = paired(server_cases(), &mutants::servers());
    let pairs = [servers, CLIENTS.pairs(), DIALERS.pairs()].concat();
    let mut without = cases::all();
    without.retain(|case| pairs.iter().all(|(tried, _)| tried.name != case.name));
    assert!(without.is_empty(), "no mutant: {without:?}");
}

const GOALS_INTRODUCTION: &str = "# What each verdict needs

These tables show whether the [conformance tester](../tests/conformance/README.md) demands a clause
for the verdict *interoperable*. They are generated from its cases, and are not normative. The
clauses of an optional part count only if your implementation has that part.

A clause is *partly* needed if its ordinary cases count, but its strict ones, such as invalid input,
count only for *complete*. `mles-conformance --list --goal interoperable --only CLAUSE` lists the
ordinary cases. *Neither* verdict depends on a SHOULD, a MAY, or a clause without a case. If a clause
has cases for both servers and clients, the tables describe servers.
";

/// The column of a clause in `spec/goals.md`, which the simulator reads too.
fn column(id: &str, all: &[Case]) -> usize {
    let mut musts = Vec::from_iter(
        all.iter()
            .filter(|case| case.clause_id() == id && case.level() == Level::Must),
    );
    if musts.iter().any(|case| !case.is_about_clients()) {
        musts.retain(|case| !case.is_about_clients());
    }
    match Goal::ALL.map(|goal| musts.iter().any(|case| Goal::of(case) == goal)) {
        [true, false] => 0,
        [true, true] => 1,
        [false, true] => 2,
        [false, false] => 3,
    }
}

#[test]
fn the_specification_shows_what_each_verdict_needs() {
    let all = cases::all();
    let mut page = GOALS_INTRODUCTION.to_owned();
    for clauses in clause::all().chunk_by(|one, next| one.document == next.document) {
        page += &format!("\n## [{0}]({0})\n\n", clauses[0].document);
        page += "| section | needed | partly | only for *complete* | neither |\n|---|---|---|---|---|\n";
        for section in clauses.chunk_by(|one, next| one.section == next.section) {
            let mut cells = [const { Vec::new() }; 4];
            section
                .iter()
                .for_each(|clause| cells[column(clause.id, &all)].push(clause.id));
            page += &format!(
                "| {} | {} |\n",
                section[0].section,
                cells.map(|ids| ids.join(", ")).join(" | ")
            );
        }
    }

    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/goals.md");
    if std::env::var_os("WRITE_PAGES").is_some() {
        std::fs::write(path, &page).unwrap();
    }
    assert!(
        std::fs::read_to_string(path).unwrap() == page,
        "run this test with WRITE_PAGES=1"
    );
}
