//! The start of a replay, gaps, deletion and the archive (history.md).

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    Vec::new()
}
