//! Peering (peering.md): the tester plays a peer. The simple cases are in `spec/vectors/cases/links-*.json`.

mod bridges;
mod channels;
mod dialed;
mod frames;
mod messages;
mod opening;
mod pings;
mod waiting;

use std::time::Duration;

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    [
        opening::cases(),
        frames::cases(),
        channels::cases(),
        messages::cases(),
        waiting::cases(),
        pings::cases(),
        dialed::cases(),
        bridges::cases(),
    ]
    .concat()
}

/// How long a joining client waits for an upstream at most (W1.1).
const WAIT: Duration = Duration::from_secs(2);
