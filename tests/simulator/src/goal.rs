//! Which verdict a port aims at.

use crate::duties::CLOSE_SILENT_CONNECTIONS;
use crate::trace::clauses;

/// The conformance tester generates this table from its cases.
const GOALS: &str = include_str!("../../../spec/goals.md");

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Goal {
    /// What matters in ordinary use: neighbours send only well-formed frames, and no clock jumps
    Interoperable,
    /// Every clause, including exact limits and the refusal of invalid input
    #[default]
    Complete,
}

impl Goal {
    pub(crate) fn needs(self, property: &str) -> bool {
        let mut named = clauses::named_in(property).peekable();
        let is_strict = named.peek().is_some() && named.all(is_only_for_complete);
        self == Self::Complete || !is_strict && !CLOSE_SILENT_CONNECTIONS.contains(&property)
    }
}

fn is_only_for_complete(clause: &str) -> bool {
    let mut cells = GOALS.lines().filter_map(|row| row.split('|').nth(4));
    cells.any(|cell| cell.split([' ', ',']).any(|id| id == clause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lower_goal_excuses_only_strict_clauses() {
        let properties = [
            "shutdown (X1.8)",
            "both (X1.8, S1.1)",
            "the port keeps running",
        ];
        assert_eq!(
            properties.map(|property| Goal::Interoperable.needs(property)),
            [false, true, true]
        );
    }
}
