//! Servers and clients that are wrong in one thing: mostly a proxy in front of one that is right.

mod access;
mod announcement;
mod archive;
mod auth;
mod bridges;
mod channels;
pub(crate) mod clients;
mod closing;
mod devices;
pub(crate) mod dialers;
mod entries;
mod feeds;
mod framing;
mod general;
mod header;
mod history;
mod keep_alive;
mod leaving;
mod link_messages;
mod links;
pub(crate) mod messages;
mod original;
mod pair;
mod pitfalls;
mod plain_http;
mod push;
mod repair;
mod replay;
mod slow;
pub(crate) mod transport;
mod waiting;

use std::collections::{BTreeSet, HashMap, HashSet};
use std::mem::take;
use std::time::{Duration, Instant};

use mles_conformance::wire::{Frame, Opcode, Response};
use mles_conformance::{Case, MINUTE, clock, random_uid};
use serde_json::{Value, json};

use crate::hooks::Direction::{Down, Up};
use crate::hooks::link::{Passing, done, join, number, say};
use crate::hooks::*;
use crate::proxy::{Entry, Wires};

/// Somebody who is wrong in one thing.
#[derive(Clone, Copy)]
pub(crate) struct Mutant {
    /// What it does.
    pub(crate) what: &'static str,
    /// The cases that have to notice. See [`Self::noticed_by`].
    cases: &'static str,
    pub(crate) entry: fn() -> Entry,
    /// What the server behind the proxy is set to, unlike what the tester is told.
    pub(crate) started: &'static str,
    /// What runs it, if that is what is wrong; `RIGHT` stands for the command that is right.
    pub(crate) command: &'static str,
    pub(crate) hooks: fn() -> Hooks,
}

/// Somebody who does this wrong. The hooks are made for each connection.
pub(crate) fn mutant(what: &'static str, hooks: fn() -> Hooks) -> Mutant {
    Mutant {
        what,
        cases: "",
        entry: Entry::default,
        started: "",
        command: "RIGHT",
        hooks,
    }
}

/// A server that is set to something else than the tester is told.
fn set_wrong(what: &'static str, settings: &'static str) -> Mutant {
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

/// A server that is wrong in how it accepts connections.
fn enters(what: &'static str, entry: fn() -> Entry) -> Mutant {
    Mutant {
        entry,
        ..mutant(what, Hooks::default)
    }
}

impl Mutant {
    /// The same, which these cases have to notice: whole names, or letters, groups and clauses for all of their cases but
    /// those that another mutant names more precisely.
    fn noticed_by(mut self, cases: &'static str) -> Self {
        self.cases = cases;
        self
    }
}

/// The wrong servers, for the cases about servers that run already.
pub(crate) fn servers() -> Vec<Mutant> {
    let parts = [
        general::mutants,
        transport::mutants,
        framing::mutants,
        header::mutants,
        auth::mutants,
        pair::mutants,
        replay::mutants,
        announcement::mutants,
        messages::mutants,
        history::mutants,
        leaving::mutants,
        slow::mutants,
        keep_alive::mutants,
        closing::mutants,
        links::mutants,
        channels::mutants,
        link_messages::mutants,
        waiting::mutants,
        entries::mutants,
        plain_http::mutants,
        archive::mutants,
        original::mutants,
        push::mutants,
        devices::mutants,
        feeds::mutants,
        pitfalls::mutants,
        repair::mutants,
    ];
    parts.iter().flat_map(|part| part()).collect()
}

/// Each case with those mutants that name it most precisely.
pub(crate) fn paired(cases: Vec<Case>, mutants: &[Mutant]) -> Vec<(Case, Mutant)> {
    let mut naming = HashMap::<_, BTreeSet<_>>::new();
    for (nth, mutant) in mutants.iter().enumerate() {
        for which in mutant.cases.split_whitespace() {
            naming.entry(which).or_default().insert(nth);
        }
    }
    let (mut pairs, mut tried) = (Vec::new(), HashSet::new());
    for case in cases {
        let beginnings = (1..=case.name.len()).rev().map(|end| &case.name[..end]);
        let mut names = beginnings.filter(|which| case.is_named_by(which));
        let best = names.find_map(|which| naming.get(which));
        for nth in best.into_iter().flatten() {
            tried.insert(*nth);
            pairs.push((case.clone(), mutants[*nth]));
        }
    }
    for (nth, Mutant { what, cases, .. }) in mutants.iter().enumerate() {
        assert!(tried.contains(&nth), "no case for who {what}: {cases}");
    }
    pairs
}

/// Holds a frame of the client for [`releases_after`].
fn hold(frame: Frame, wires: &mut Wires) {
    wires.notes.since.get_or_insert_with(Instant::now);
    wires.notes.frames.push(frame);
}

/// The server gets the frames that are held once the first of them has waited for this time.
fn releases_after(time: Duration) -> Hooks {
    tick(move |wires| {
        if wires
            .notes
            .since
            .take_if(|it| it.elapsed() > time)
            .is_some()
        {
            let held = take(&mut wires.notes.frames);
            wires.send_all(Up, held);
        }
    })
}

/// The client gets the frames that other connections have noted for it.
fn deliver(wires: &mut Wires) {
    let noted = take(&mut wires.shared().frames);
    wires.send_all(Down, noted);
}

/// Neither a close frame nor the end of the stream passes.
fn never_closes(to: Direction) -> Hooks {
    loses_all(to, Opcode::CLOSE).and(never_ends(to))
}
