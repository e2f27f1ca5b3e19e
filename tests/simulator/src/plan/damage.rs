//! Adds damaged files to every tenth plan.

use fastrand::Rng;

use super::{Action, Plan, Step};

impl Plan {
    /// It has its own random numbers, so the other steps of a seed do not depend on it.
    pub(super) fn with_damage(mut self) -> Self {
        if self.setup.seed % 10 != 9 {
            return self;
        }
        let mut rng = Rng::with_seed(!self.setup.seed);
        let mut below = |end: usize| rng.u64(..end as u64) as usize;
        for _ in 0..=below(3) {
            let index = below(self.steps.len());
            let step = Step {
                action: Action::Damage,
                target: below(self.setup.servers.len()),
                choice: below(1 << 20),
                ..self.steps[index]
            };
            self.steps.insert(index, step);
        }
        self
    }
}
