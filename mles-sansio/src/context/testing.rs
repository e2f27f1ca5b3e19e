//! What tests of a part need in place of a node.

use alloc::vec::Vec;

use super::{Context, Deadline, Sink};
use crate::api::{Config, Output};
use crate::channel::ext::MemberKind;
use crate::types::{GroupId, NodeId, Seed};

impl Context {
    /// The context of node 1, in which alice is a member of the channel `room`.
    pub(crate) fn with_member(config: Config) -> (Self, GroupId) {
        let mut cx = Self::new(config, &Seed([1; 32]));
        cx.node_id = NodeId(1);
        cx.now.unix = 1_700_000_000_000_000;
        let room = cx.channels.get_or_create(&"room".into());
        cx.channels.update(room, |channel| {
            channel
                .members
                .add("alice", MemberKind::Sole, crate::ConnId(100))
        });
        (cx, room)
    }

    /// Lets time pass until the next timer is due.
    pub(crate) fn wait(&mut self) -> Deadline {
        self.now.mono = self.out.timers.next().unwrap().0;
        self.out.timers.due(self.now.mono).unwrap()
    }
}

impl Sink {
    /// The outputs since the last call, without notices.
    pub(crate) fn take(&mut self) -> Vec<Output> {
        let outputs = self.queue.drain(..);
        outputs
            .filter(|it| !matches!(it, Output::Notice(_)))
            .collect()
    }
}
