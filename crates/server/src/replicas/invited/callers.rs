//! Notices when two machines use one invitation.

use std::net::IpAddr;
use std::time::{Duration, Instant};

/// A run that has not polled for this long has ended. A refused replica polls every 30 seconds.
const SILENCE_MAX: Duration = Duration::from_secs(90);

const RUNS_MAX: usize = 8;

pub(super) const REUSED: &str = "two machines use its invitation, and only one of them gets changes: give the \
                                 other machine an invitation of its own, with 'mles replica add'";

/// What the main server knows of the machines that use one invitation.
#[derive(Default)]
pub(super) struct Callers {
    /// In the order of their first polls.
    runs: Vec<Run>,
    /// Why the last admitted poll has failed.
    pub(super) failure: Option<String>,
    /// Where the last copy went.
    pub(super) address: Option<IpAddr>,
}

struct Run {
    id: Option<u64>,
    first: Instant,
    last: Instant,
}

impl Callers {
    /// Records a poll. Of two machines, only the one that came first is admitted.
    pub(super) fn admit(&mut self, id: Option<u64>, now: Instant) -> bool {
        self.runs.retain(|run| run.is_recent(now));
        let index = self
            .runs
            .iter()
            .position(|run| run.id == id)
            .unwrap_or_else(|| {
                self.runs.truncate(RUNS_MAX - 1);
                self.runs.push(Run {
                    id,
                    first: now,
                    last: now,
                });
                self.runs.len() - 1
            });
        self.runs[index].last = now;
        !self.is_second(index, now)
    }

    pub(super) fn is_reused(&self, now: Instant) -> bool {
        (0..self.runs.len()).any(|index| self.is_second(index, now))
    }

    /// The runs of one machine follow each other, whereas those of two machines overlap.
    fn is_second(&self, index: usize, now: Instant) -> bool {
        let run = &self.runs[index];
        let overlaps = |earlier: &Run| earlier.is_recent(now) && earlier.last > run.first;
        run.is_recent(now) && self.runs[..index].iter().any(overlaps)
    }
}

impl Run {
    fn is_recent(&self, now: Instant) -> bool {
        now - self.last < SILENCE_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_runs_are_two_machines_until_one_falls_silent() {
        let start = Instant::now();
        let mut callers = Callers::default();
        for (second, run, is_admitted, is_reused) in [
            (0, 1, true, false),
            (2, 2, true, false), // This may be a restart.
            (4, 1, true, true),
            (60, 2, false, true),
            (100, 2, true, false),
        ] {
            let now = start + Duration::from_secs(second);
            assert_eq!(callers.admit(Some(run), now), is_admitted, "{second}");
            assert_eq!(callers.is_reused(now), is_reused, "{second}");
        }
    }
}
