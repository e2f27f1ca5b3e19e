//! Peering (peering.md): the tester plays a peer. The simple cases are in `spec/vectors/cases/links-*.json`.

mod bridges;
mod channels;
mod dialed;
mod frames;
mod messages;
mod opening;
mod timeouts;
mod waiting;

use std::time::Duration;

use crate::case::{Case, Judged, Stop};
use crate::server_test::ServerTest;

pub(super) fn cases() -> Vec<Case> {
    [
        opening::cases(),
        frames::cases(),
        channels::cases(),
        messages::cases(),
        waiting::cases(),
        timeouts::cases(),
        dialed::cases(),
        bridges::cases(),
    ]
    .concat()
}

/// How long a joining client waits for an upstream at most (W1.1).
const WAIT: Duration = Duration::from_secs(2);

/// Goes on only if the server keeps what a case says on a channel.
fn keeps_history(test: &ServerTest) -> Judged {
    match test.limits().limit {
        0..=3 => Err(Stop::Skip("the server keeps no history".into())),
        _ => test.keeps(4, 2048),
    }
}

/// How long so many bytes may take, there and back again.
fn time_for(bytes: usize, patience: Duration) -> Duration {
    patience + Duration::from_millis(u64::try_from(bytes / 1000).unwrap_or(u64::MAX))
}
