//! Publishing and reading with plain HTTP (http.md).

use super::Mutant;

pub(super) fn mutants() -> Vec<Mutant> {
    Vec::new()
}
