//! Publishing and reading with plain HTTP (http.md).

use crate::case::Case;

pub(super) fn cases() -> Vec<Case> {
    Vec::new()
}
