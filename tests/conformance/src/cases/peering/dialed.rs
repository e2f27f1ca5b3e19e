//! What a server does that dials its peers: the tester is these.

mod choosing;
mod merging;
mod opening;
mod runtime;

use crate::case::{Case, Judged, holds};
use crate::link::{Heard, Link};

pub(super) fn cases() -> Vec<Case> {
    [
        opening::cases(),
        choosing::cases(),
        merging::cases(),
        runtime::cases(),
    ]
    .concat()
}

/// Whether a handshake asks for the reply only.
fn is_probe(handshake: &Heard) -> bool {
    handshake.head["probe"] == true
}

/// The handshake is a probe.
fn probes(handshake: &Heard) -> Judged {
    holds(is_probe(handshake), "a probe", handshake.to_string())
}

/// Replies to a probe as a node below this root.
fn answer(mut probe: Link, root: &str) -> Judged {
    probe.path = vec![root.to_owned()];
    probe.welcome()?;
    probe.closed(1000).map(drop)
}
