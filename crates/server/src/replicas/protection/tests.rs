use std::net::Ipv4Addr;

use super::partners::{Role, State, plain_name, update};
use super::*;

const MINUTE: u64 = 60_000_000;
const NOW: u64 = 1000 * MINUTE;

fn replica(name: &str) -> Partner {
    let mut state = State::default();
    state.there.until = Some(NOW);
    state.here.until = Some(NOW);
    Partner {
        name: name.to_owned(),
        is_duplicate: false,
        role: Role::Replica,
        address: Ipv4Addr::LOCALHOST.into(),
        is_linked: true,
        seen: NOW,
        state: Some(state),
    }
}

fn report(partner: Partner) -> Report {
    Report {
        partners: vec![partner],
        ..Report::default()
    }
}

fn codes(partner: Partner) -> String {
    Vec::from_iter(
        report(partner)
            .warnings()
            .iter()
            .map(|(code, _)| code.name()),
    )
    .join(" ")
}

fn codes_after(change: impl FnOnce(&mut State)) -> String {
    let mut partner = replica("attic");
    change(partner.state.as_mut().unwrap());
    codes(partner)
}

#[test]
fn only_an_old_backlog_counts_as_behind() {
    for (until, backlog, expected) in [
        (NOW - 2 * MINUTE, 1, ""),
        (NOW - 4 * MINUTE, 1, "replica_behind"),
        (NOW + 4 * MINUTE, 1, "replica_behind"),
        (NOW - 900 * MINUTE, 0, ""),
    ] {
        let found = codes_after(|state| {
            state.here.until = Some(until);
            state.here.backlog = backlog;
        });
        assert_eq!(found, expected);
    }
}

#[test]
fn a_copy_without_a_confirmation_causes_a_warning() {
    assert_eq!(
        codes_after(|state| state.there.until = None),
        "replica_unconfirmed"
    );
    assert_eq!(
        codes_after(|state| state.there.is_failing = true),
        "replica_failing"
    );
    let silent = |role| {
        codes(Partner {
            role,
            state: None,
            ..replica("old")
        })
    };
    assert_eq!(silent(Role::Upstream), "replica_unconfirmed");
    assert_eq!(silent(Role::Peer), "");
}

#[test]
fn a_second_link_of_a_replica_is_shown_but_not_remembered() {
    let mut known = Vec::new();
    update(&mut known, vec![replica("attic"), replica("attic")]);
    assert_eq!([&known[0].name, &known[1].name], ["attic", "attic#2"]);
    update(&mut known, Vec::new());
    assert!(known.len() == 1 && !known[0].is_linked);
}

#[test]
fn the_file_is_written_hourly_and_after_a_jump_of_the_clock() {
    let at = |seen| {
        Record::of(&report(Partner {
            seen,
            ..replica("attic")
        }))
    };
    let times = [NOW + 59 * MINUTE, NOW + 60 * MINUTE, NOW - 60 * MINUTE];
    assert_eq!(
        times.map(|seen| at(seen).supersedes(&at(NOW))),
        [false, true, true]
    );
}

#[test]
fn a_name_cannot_escape_from_a_label_or_a_command() {
    assert_eq!(plain_name("a\"\\\n\u{1b};$ '#b"), "a_________b");
}
