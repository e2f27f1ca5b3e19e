//! The cases. Most are data ([`files`]); those that need code have a module for each part of the specification.

pub(crate) mod access;
pub mod admission;
pub(crate) mod archive;
mod auth;
pub mod basics;
mod certificates;
mod clients;
mod closing;
pub mod connection_limit;
mod devices;
pub mod files;
mod framing;
mod header;
mod history;
mod join;
mod keep_alive;
pub(crate) mod life;
mod messages;
pub mod needs;
mod operator;
pub mod order;
pub mod original;
mod peering;
pub(crate) mod plain_http;
mod push;
pub mod send_rate;
mod slow;
mod transport;
mod unjudged;
mod values;

pub use access::{rules_to_configure, with_rules};
pub(crate) use closing::{has_code_and_reason, sentence};
pub(crate) use header::is_accepted;
pub(crate) use transport::lives;
pub use unjudged::UNJUDGED;

use crate::case::Case;

/// All cases, in the order of the text.
#[must_use]
pub fn all() -> Vec<Case> {
    let mut cases = [
        files::cases(),
        transport::cases(),
        framing::cases(),
        header::cases(),
        auth::cases(),
        join::cases(),
        life::cases(),
        messages::cases(),
        history::cases(),
        slow::cases(),
        keep_alive::cases(),
        closing::cases(),
        peering::cases(),
        clients::cases(),
        certificates::cases(),
        access::cases(),
        plain_http::cases(),
        archive::cases(),
        push::cases(),
        devices::cases(),
        operator::cases(),
        original::cases(),
    ]
    .concat();
    cases.sort_by_cached_key(|case| crate::clause::rank(case.clause_id()));
    cases
}

/// Those of these cases that a selection means: the one with this name, or else all whose names begin so.
#[must_use]
pub fn meant_by(cases: &[Case], selection: &str) -> Vec<Case> {
    let mut selection = selection.to_owned();
    if let Some(letter) = selection.get_mut(..1) {
        letter.make_ascii_uppercase();
    }
    let selection = &*selection;
    let is_whole = cases.iter().any(|case| case.name == selection);
    let is_meant = |case: &&Case| match is_whole {
        true => case.name == selection,
        false => case.is_meant_by(selection),
    };
    cases.iter().filter(is_meant).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_name_means_that_case_alone() {
        let cases = all();
        let names = |selection: &str| {
            let meant = meant_by(&cases, selection).into_iter();
            meant.map(|case| case.name).collect::<Vec<_>>()
        };
        // It is the beginning of others.
        let longer = names("H1.5/auth-");
        assert!(!longer.is_empty());
        assert_eq!(names("H1.5/auth"), ["H1.5/auth"]);
        assert!(names("H1.5").len() > longer.len());
        assert_eq!(names("h1.5"), names("H1.5"));
        assert!(names("H1.5/nothing").is_empty());
    }
}
