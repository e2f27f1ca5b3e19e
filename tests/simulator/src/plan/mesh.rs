//! Gives every twentieth plan servers that dial each other over slow lines.
//!
//! These servers must form one stable tree (spec: P2).

use fastrand::Rng;

use super::{Action, Plan, SECOND, Step, Time};

/// For this long, the links are slower than new dials, and nothing else happens.
pub(crate) const MESH_TIME: Time = 150 * SECOND;

pub(crate) fn is_mesh(seed: u64) -> bool {
    seed % 20 == 13
}

impl Plan {
    pub(super) fn with_mesh(mut self) -> Self {
        if !is_mesh(self.setup.seed) {
            return self;
        }
        let rng = &mut Rng::with_seed(!self.setup.seed);
        let lists: [&[usize]; 3] = match rng.u8(..3) {
            0 => [&[], &[2], &[1, 0]],
            1 => [&[], &[2, 0], &[1, 0]],
            _ => [&[1, 2], &[2, 0], &[1, 0]],
        };
        for (server, peers) in self.setup.servers.iter_mut().zip(lists) {
            server.peers = peers.into();
        }
        let slow_lines = Step {
            at: 0,
            action: Action::SlowLines,
            target: rng.u8(1..3).into(),
            lasts: MESH_TIME,
            ..self.steps[0]
        };
        self.steps.iter_mut().for_each(|step| step.at += MESH_TIME);
        self.steps.insert(0, slow_lines);
        self
    }
}
