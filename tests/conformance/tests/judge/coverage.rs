//! What can be said of the cases without running any: each clause of the specification has a case, or a reason why it can't
//! be judged from outside, and each case somebody who is wrong.

use std::collections::BTreeSet;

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
