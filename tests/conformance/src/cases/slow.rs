//! Slow readers (client.md, section 9).

mod lagging;
mod load;
mod outbox;
mod replay;
pub(super) mod stall;

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    [
        lagging::cases(),
        outbox::cases(),
        replay::cases(),
        load::cases(),
    ]
    .concat()
}
