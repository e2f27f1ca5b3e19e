//! Adds damaged files to three of ten plans, and files of an earlier version to another one.

use fastrand::Rng;

use super::{Action, Plan, SECOND, Setup, Step};

impl Setup {
    /// Whether payload files and the log can be damaged. The seeds of `tests/seeds.rs` must keep their rare runs.
    pub(crate) fn has_all_disk_faults(&self) -> bool {
        !(200..5_746_000).contains(&self.seed)
    }
}

impl Plan {
    /// It has its own random numbers, so the other steps of a seed do not depend on it.
    pub(super) fn with_damage(mut self) -> Self {
        let action = match self.setup.seed % 10 {
            9 => Action::Damage,
            7 if self.setup.has_all_disk_faults() => Action::DamagePayload,
            4 if self.setup.has_all_disk_faults() => Action::DamageLog,
            1 if self.setup.has_all_disk_faults() => Action::Downgrade,
            _ => return self,
        };
        let mut rng = Rng::with_seed(!self.setup.seed);
        let mut below = |end: usize| rng.u64(..end as u64) as usize;
        for _ in 0..=below(3) {
            let index = below(self.steps.len());
            let step = Step {
                action,
                target: below(self.setup.servers.len()),
                choice: below(1 << 20),
                ..self.steps[index]
            };
            self.steps.insert(index, step);
            if action == Action::DamageLog {
                let cut = Step {
                    action: Action::PowerCut,
                    lasts: step.lasts.max(SECOND),
                    ..step
                };
                self.steps.insert(index, cut);
                // A power cut excuses the loss of the last ten seconds, so the log needs older messages.
                let pause = [0, 12, 12, 12][below(4)] * SECOND;
                self.steps[index..]
                    .iter_mut()
                    .for_each(|later| later.at += pause);
                let post = Step {
                    action: Action::Post,
                    count: 9,
                    size: 8,
                    ..step
                };
                self.steps.insert(index, post);
            } else if action == Action::Downgrade {
                let action = [Action::FullDisk, Action::PowerCut, Action::Post][below(3)];
                // The disk is full before the start, and the power fails after it.
                let at = step.at + u64::from(action != Action::FullDisk);
                self.steps.insert(index + 1, Step { action, at, ..step });
                self.steps[index + 2..]
                    .iter_mut()
                    .for_each(|later| later.at += 1);
            } else if action == Action::DamagePayload {
                let earlier = below(index + 1);
                let post = Step {
                    action: Action::Post,
                    target: step.target,
                    count: 2,
                    size: (16 << 10) + 1,
                    ..self.steps[earlier]
                };
                self.steps.insert(earlier, post);
            }
        }
        self
    }
}
