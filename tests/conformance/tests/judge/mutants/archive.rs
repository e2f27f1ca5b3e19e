//! The start of a replay, gaps, deletion and the archive (history.md).

use super::Mutant;

pub(super) fn mutants() -> Vec<Mutant> {
    Vec::new()
}
