//! Join (client.md, section 5).

mod canonical;
mod keys;
mod pair;
mod replay;
mod same_pair;

use crate::case::Case;
use crate::server_test::ServerTest;
use crate::session::Session;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    [
        same_pair::cases(),
        keys::cases(),
        pair::cases(),
        replay::cases(),
        canonical::cases(),
    ]
    .concat()
}

/// Leaves small messages in a history that large ones were in. What comes of it is of no interest.
fn tidy(test: &ServerTest, speaker: &mut Session) {
    let limit = usize::try_from(test.limits().limit).unwrap_or(usize::MAX);
    let _ = speaker.send_together(&vec![Frame::text(""); limit.min(1000)]);
}
