//! The clauses that a port is known to break.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Mutex;

use crate::goal::Goal;
use crate::machine::lock;
use crate::trace::clauses;

#[derive(Debug, Default)]
pub(crate) struct KnownFailures {
    /// Each is a letter, a group or a clause.
    pub(crate) entries: Vec<String>,
    /// A clause that the goal does not need counts as known too.
    pub(crate) goal: Goal,
    /// The violated properties that the entries have excused.
    pub(crate) excused: Mutex<BTreeSet<&'static str>>,
}

impl PartialEq for KnownFailures {
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries && self.goal == other.goal
    }
}

fn covers(entry: &str, clause: &str) -> bool {
    clause
        .strip_prefix(entry)
        .is_some_and(|rest| entry.len() == 1 || rest.is_empty() || rest.starts_with('.'))
}

fn excuses(entry: &str, property: &str) -> bool {
    clauses::named_in(property).any(|clause| covers(entry, clause))
}

impl KnownFailures {
    pub(crate) fn read(
        mut entries: Vec<String>,
        files: &[PathBuf],
        goal: Goal,
    ) -> Result<Self, String> {
        for file in files {
            let text = std::fs::read_to_string(file)
                .map_err(|error| format!("cannot read {}: {error}", file.display()))?;
            let lines = text
                .trim_start_matches('\u{feff}')
                .lines()
                .filter_map(|line| line.split('#').next());
            entries.extend(lines.flat_map(str::split_whitespace).map(str::to_owned));
        }
        let words = entries
            .iter()
            .flat_map(|entry| entry.split(','))
            .filter(|word| !word.is_empty());
        let entries = Vec::from_iter(words.map(str::to_uppercase));
        if let Some(entry) = entries
            .iter()
            .find(|entry| !clauses::ids().any(|clause| covers(entry, clause)))
        {
            return Err(format!(
                "the known failure {entry:?} matches no clause; give a letter (U), a group (U1) or a clause (U1.6)"
            ));
        }
        Ok(Self {
            entries,
            goal,
            ..Self::default()
        })
    }

    /// Returns whether the violation of a property is known, and records it if so.
    pub(crate) fn excuse(&self, property: &'static str) -> bool {
        let is_known =
            !self.goal.needs(property) || self.entries.iter().any(|entry| excuses(entry, property));
        lock(&self.excused).extend(is_known.then_some(property));
        is_known
    }

    /// The entries that match none of these violated properties.
    pub(crate) fn unused(&self, properties: &[&str]) -> Vec<&str> {
        let entries = self.entries.iter().map(String::as_str);
        entries
            .filter(|entry| !properties.iter().any(|property| excuses(entry, property)))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::KnownFailures;

    #[test]
    fn entries_may_have_commas_and_lower_case() {
        let known =
            KnownFailures::read(vec!["u1.6,R1,".into()], &[], super::Goal::Complete).unwrap();
        assert_eq!(known.entries, ["U1.6", "R1"]);
    }
}
