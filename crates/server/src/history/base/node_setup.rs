//! What a node is made of, besides its stored state.

use mles_sansio::history::{Restored, StoredState};
use mles_sansio::{Config, Name, Now, Record, Seed};

use super::platform::Machine;
use crate::Node;

#[derive(Clone, Debug)]
pub(crate) struct NodeSetup {
    pub(crate) config: Config,
    pub(crate) seed: Seed,
}

impl NodeSetup {
    /// See [`Node::restore`].
    pub(crate) fn restore(
        &self,
        machine: &Machine,
        stored: StoredState,
        read_messages: impl FnOnce(&mut dyn FnMut(Name, Record)),
    ) -> (Node, Restored) {
        let now = start_time(machine);
        Node::restore(self.config.clone(), &self.seed, now, stored, read_messages)
    }

    /// A node for a server without a history file.
    pub(crate) fn without_file(&self) -> Node {
        self.restore(&Machine::default(), StoredState::default(), |_| ())
            .0
    }
}

/// The time of the inputs before the node's loop, whose monotonic clock starts later.
pub(crate) fn start_time(machine: &Machine) -> Now {
    Now {
        unix: machine.unix(),
        ..Now::default()
    }
}
