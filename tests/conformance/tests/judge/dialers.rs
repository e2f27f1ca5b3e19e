//! Servers that dial: ours, wrong ones, and such as do nothing. What the server says goes up here, to the tester.

mod bridges;
mod links;

use std::sync::{Arc, LazyLock};

use black_box::{Binary, TempDir};
use mles_conformance::{Case, Subject};

use crate::mutant::Mutant;
use crate::program::Kind;

pub(crate) const DIALERS: Kind = Kind {
    is_about: Case::is_about_dialers,
    right,
    mutants,
    silent: &[
        "(unset MLES_PEER MLES_BRIDGE; RIGHT) & wait",
        "(unset MLES_PEER MLES_BRIDGE; RIGHT) & exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_PEER##*:}; cat <&3'",
    ],
    subject: |program| Subject::Dialer(Arc::new(program)),
};

#[test]
fn verdicts_on_dialers_are_right() {
    DIALERS.judge();
}

/// The certificates that servers make for themselves.
static FILES: LazyLock<TempDir> = LazyLock::new(TempDir::new);

/// The server that is right.
fn right(binary: &Binary) -> String {
    let files = FILES.path().display();
    format!(
        r#"XDG_DATA_HOME="{files}/$$"; export XDG_DATA_HOME; exec {}"#,
        binary.path().display()
    )
}

fn mutants() -> Vec<Mutant> {
    let mut all = links::mutants();
    all.extend(bridges::mutants());
    all
}
