//! Turns every twentieth new plan into a server with a replica that is too small for it.
//!
//! Their link joins only one channel, and carries no large payload. Readers then miss messages, so such a run is
//! judged only by what the servers report about their protection.

use mles_sansio::Config;

use super::Plan;

const PAYLOAD_MAX: usize = 20_000;

pub(crate) fn has_small_replica(seed: u64) -> bool {
    seed >= 6_000_000 && seed % 20 == 16
}

pub(crate) fn limit(config: &mut Config, is_replica: bool) {
    config.peering.channels = 1;
    if is_replica {
        config.peering.max_payload = PAYLOAD_MAX as u64;
    }
}

impl Plan {
    pub(super) fn with_small_replica(mut self) -> Self {
        if !has_small_replica(self.setup.seed) {
            return self;
        }
        for (index, server) in self.setup.servers.iter_mut().enumerate() {
            server.is_replica = index == 1;
        }
        for step in &mut self.steps {
            if step.action == super::Action::Post && step.choice % 3 == 0 {
                step.count = 1;
                step.size = PAYLOAD_MAX + step.choice % 2;
            }
        }
        self
    }
}
