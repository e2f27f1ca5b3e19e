//! History and its bounds (client.md, section 7).

mod book;
mod bytes;
mod numbers;
mod size;
mod total;

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    [
        numbers::cases(),
        bytes::cases(),
        total::cases(),
        size::cases(),
    ]
    .concat()
}
