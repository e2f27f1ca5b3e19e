//! Known failures: cases that are tried, but neither decide the exit status nor stop a run.

use std::collections::BTreeSet;
use std::path::Path;

use mles_common::io::file::NamedFile;

use crate::cases::needs::needed_by;
use crate::report::Status;
use crate::{Case, Verdict};

/// The letters, groups, clauses and whole names of cases that may fail.
#[derive(Clone, Debug, Default)]
pub struct Known {
    entries: BTreeSet<String>,
    /// Whether an entry that passes fails the run.
    pub is_strict: bool,
}

impl Known {
    /// Adds the names in a list, which are separated by white space or commas.
    ///
    /// # Errors
    /// One of them names none of these cases.
    pub fn add(&mut self, list: &str, cases: &[Case]) -> Result<(), String> {
        for given in list.replace(',', " ").split_whitespace() {
            let mut which = given.to_owned();
            if let Some(letter) = which.get_mut(..1) {
                letter.make_ascii_uppercase();
            }
            if !cases.iter().any(|case| case.is_named_by(&which)) {
                return Err(format!("there is no case {given:?}; --list shows them all"));
            }
            self.entries.insert(which);
        }
        Ok(())
    }

    /// Adds the names in a file, in which `#` begins a comment.
    ///
    /// # Errors
    /// The file cannot be read, or has a name of none of these cases.
    pub fn add_file(&mut self, file: &Path, cases: &[Case]) -> Result<(), String> {
        let text = NamedFile::new("--except-file", file).read_text(1 << 20, "a list of cases")?;
        for (line, number) in text.lines().zip(1..) {
            let added = self.add(line.split('#').next().unwrap_or_default(), cases);
            added.map_err(|error| format!("{}:{number}: {error}", file.display()))?;
        }
        Ok(())
    }

    /// Whether the verdict is a known failure, or is unclear and needs a case that is one.
    #[must_use]
    pub fn excuses(&self, verdict: &Verdict) -> bool {
        let has = |name: &str| {
            self.entries
                .iter()
                .any(|which| crate::case::names(which, name))
        };
        match verdict.status() {
            Status::Pass | Status::Skip => false,
            Status::Fail => has(&verdict.case.name),
            Status::Inconclusive => {
                let was_tried = !verdict.transcript.is_empty();
                has(&verdict.case.name) || !was_tried && needed_by(&verdict.case).any(has)
            }
        }
    }

    /// The entries whose cases pass, as far as they were tried.
    #[must_use]
    pub fn passing(&self, verdicts: &[Verdict]) -> Vec<&str> {
        let entries = self.entries.iter().map(String::as_str);
        entries.filter(|entry| passes(entry, verdicts)).collect()
    }

    /// Whether a verdict fails the run, because it belongs to an entry that has passed.
    pub(crate) fn is_unexpected_pass(&self, verdict: &Verdict, all: &[Verdict]) -> bool {
        let is_outdated = |entry: &String| verdict.case.is_named_by(entry) && passes(entry, all);
        self.is_strict && verdict.status() == Status::Pass && self.entries.iter().any(is_outdated)
    }
}

fn passes(entry: &str, verdicts: &[Verdict]) -> bool {
    let named = verdicts
        .iter()
        .filter(|verdict| verdict.case.is_named_by(entry));
    named.map(Verdict::status).max() == Some(Status::Pass)
}
