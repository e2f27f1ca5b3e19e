//! Adds failing syncs to one of ten plans, and a disk without room to another one.

use fastrand::Rng;

use super::generate::{below, pick};
use super::{Action, MILLISECOND, Plan, SECOND, Step};

/// The size of a payload that gets a file of its own.
const PHOTO: usize = (16 << 10) + 1;

impl Plan {
    /// It has its own random numbers, so the other steps of a seed do not depend on it.
    pub(super) fn with_failing_disk(mut self) -> Self {
        use Action::{
            Crash, Delete, Erase, FailedSync, FullDisk, NoRoom, Post, PowerCut, Restart, SlowDisk,
            StalledDisk,
        };
        let seed = self.setup.seed;
        let fault = match seed % 10 {
            // The seeds of `tests/seeds.rs` must keep their rare runs.
            _ if (200..1_799_420_000_000).contains(&seed) => return self,
            2 => FailedSync,
            8 => NoRoom,
            _ => return self,
        };
        if fault == NoRoom {
            self.steps
                .retain(|step| !matches!(step.action, FullDisk | SlowDisk | StalledDisk));
        }

        let rng = &mut Rng::with_seed(!seed);
        for _ in 0..=below(rng, 3) {
            let removal = pick(rng, &[Delete, Erase]);
            let (actions, lasts): (&[Action], _) = match (fault, below(rng, 4)) {
                (NoRoom, 0) => (&[Post, NoRoom, Post, Restart, removal], 25 * SECOND),
                (NoRoom, 1) => (&[Post, NoRoom, Post, removal, PowerCut], 25 * SECOND),
                (NoRoom, _) => (&[Post, NoRoom, Post, removal, Post], 70 * SECOND),
                (_, 0) => (&[FailedSync, Post, Crash, Post, PowerCut], SECOND),
                (_, 1) => (&[Post, removal, PowerCut, FailedSync], 25 * SECOND),
                (_, _) => (&[FailedSync, Post, Post, Post, PowerCut], SECOND),
            };
            let index = below(rng, self.steps.len());
            let mut step = self.steps[index];
            let start = step.at;
            step.target = below(rng, self.setup.servers.len());

            let inserted = Vec::from_iter(actions.iter().map(|&action| {
                step.at += pick(rng, &[MILLISECOND, 300 * MILLISECOND, 3 * SECOND]);
                Step {
                    action,
                    count: pick(rng, &[1, 2, 9]),
                    size: pick(rng, &[8, 200, PHOTO]),
                    lasts: if action == fault { lasts } else { SECOND / 10 },
                    choice: below(rng, 3600),
                    ..step
                }
            }));
            for later in &mut self.steps[index..] {
                later.at += step.at - start;
            }
            self.steps.splice(index..index, inserted);
        }
        self
    }
}
