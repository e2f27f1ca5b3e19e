//! What a node is made of, besides its stored state.

use mles_sansio::history::{Restored, StoredState, StoredTime};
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
        mut stored: StoredState,
        read_messages: impl FnOnce(&mut dyn FnMut(Name, Record)),
    ) -> (Node, Restored) {
        let now = start_time(machine);
        stored.time.get_or_insert_default();
        Node::restore(self.config.clone(), &self.seed, now, stored, read_messages)
    }

    /// A node for a server without a history file.
    pub(crate) fn without_file(&self) -> Node {
        // Without stored messages, nothing speaks against the clock.
        let time = StoredTime {
            trusted: Some(mles_sansio::history::TrustedTime::at(0)),
            newest: 0,
        };
        let stored = StoredState {
            time: Some(time),
            ..StoredState::default()
        };
        self.restore(&Machine::default(), stored, |_| ()).0
    }
}

/// The time of the inputs before the node's loop, whose monotonic clock starts later.
pub(crate) fn start_time(machine: &Machine) -> Now {
    Now {
        unix: machine.unix(),
        ..Now::default()
    }
}
