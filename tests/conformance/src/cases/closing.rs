//! Closing (client.md, section 11).

mod causes;
mod connections;
mod ends;
mod sentences;
mod shutdown;

pub(crate) use sentences::{has_code_and_reason, sentence};

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    [
        causes::cases(),
        ends::cases(),
        connections::cases(),
        shutdown::cases(),
    ]
    .concat()
}
