//! The recent values of `sent` that a position covers (spec: E4.1, V1.5).

use alloc::vec::Vec;
use core::fmt;

use crate::types::Sent;
use crate::types::limits::NUMBER_MAX;

/// Runs that neither overlap nor touch. The most recently extended run is the last one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct SentRuns(Vec<Run>);

/// Consecutive message numbers of one sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Run {
    pub(super) first: Sent,
    pub(super) last: u64,
}

impl Run {
    /// Parses `SENDER.FIRST-LAST`.
    fn parse(word: &str) -> Option<Self> {
        let (first, last) = word.split_once('-').filter(|_| !word.contains('+'))?;
        let (first, last) = (Sent::parse(first)?, last.parse().ok()?);
        let is_valid = (first.number.get()..NUMBER_MAX).contains(&last);
        is_valid.then_some(Self { first, last })
    }

    fn touches(self, other: Self) -> bool {
        self.first.sender == other.first.sender
            && self.first.number.get() <= other.last + 1
            && other.first.number.get() <= self.last + 1
    }
}

impl SentRuns {
    /// Covers one entry.
    pub(super) fn of(sent: Option<Sent>) -> Self {
        let run = sent.map(|first| Run {
            first,
            last: first.number.get(),
        });
        Self(run.into_iter().collect())
    }

    /// Reads what [`Display`](fmt::Display) writes, and ignores invalid words.
    pub(super) fn parse(text: &str) -> Self {
        let mut runs = Self::default();
        for run in text.split_ascii_whitespace().rev().filter_map(Run::parse) {
            runs.add(run);
        }
        runs
    }

    pub(super) fn runs(&self) -> &[Run] {
        &self.0
    }

    pub(super) fn merge(&mut self, later: &Self) {
        for run in &later.0 {
            self.add(*run);
        }
    }

    fn add(&mut self, mut run: Run) {
        while let Some(at) = self.0.iter().rposition(|known| known.touches(run)) {
            let known = self.0[at];
            run.first = run.first.min(known.first);
            run.last = run.last.max(known.last);
            if run == known {
                return;
            }
            self.0.remove(at);
        }
        if self.0.len() == RUNS_MAX {
            self.0.remove(0);
        }
        self.0.push(run);
    }
}

impl fmt::Display for SentRuns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut separator = "";
        for Run { first, last } in self.0.iter().rev() {
            write!(f, "{separator}{first}-{last}")?;
            separator = " ";
        }
        Ok(())
    }
}

/// Limit on the runs of a position.
const RUNS_MAX: usize = 200;
