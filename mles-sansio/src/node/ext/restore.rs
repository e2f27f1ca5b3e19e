//! Builds a node from the state of its earlier runs (spec: V2.6).

use crate::api::{Config, Input, Notice, Output};
use crate::context::{Deadline, Work};
use crate::ext::clock::Clock;
use crate::history::{self, Restored, StoredState};
use crate::node::Node;
use crate::node::ext::bridge::Bridges;
use crate::types::{Name, Now, Record, Seed};

impl Node {
    /// A node with the state of its earlier runs, and without connections.
    ///
    /// `read_messages` passes each stored message and its channel to the function that it gets, in
    /// the order in which they were stored. The store can therefore be larger than the memory.
    #[must_use]
    pub fn restore(
        config: Config,
        seed: &Seed,
        now: Now,
        stored: StoredState,
        read_messages: impl FnOnce(&mut dyn FnMut(Name, Record)),
    ) -> (Self, Restored) {
        let mut node = Self::new(config, seed);
        let mut restored = Restored::default();
        // A bridge would dial for a watched channel, and nobody executes the outputs yet.
        let bridges = core::mem::replace(&mut node.ext.bridges, Bridges::new(seed, &[]));

        // This run's positions follow all stored ones.
        let stamped = stored.stamps.as_ref().map_or(0, |stamps| stamps.highest);
        node.cx.ext.clock = Clock::new(stored.time.notes, stored.time.highest.max(stamped));
        node.cx.ext.upgrade = stored.time.upgrade;
        node.begin_step(now);

        // Deletions come first, so that no deleted message evicts another one.
        for deletion in stored.deletions {
            node.restore_input(history::Input::RestoreDeletion(deletion), &mut restored);
        }
        read_messages(&mut |channel, record| {
            restored.read += 1;
            node.restore_input(Input::Restore { channel, record }, &mut restored);
        });
        for loss in stored.losses {
            node.restore_input(history::Input::RestoreLoss(loss), &mut restored);
        }
        for &loss in &stored.general_losses {
            node.record_general_loss(loss);
        }

        for (channel, sent) in stored.senders {
            node.sessions.remember_sent(&node.cx, &channel, sent); // V7.4
        }
        node.restore_watches(stored.watches);

        let cx = &mut node.cx;
        if let Some(stamps) = stored.stamps.filter(|_| cx.config.archive.is_some()) {
            cx.ext.stamps.restore(
                &stamps,
                &mut cx.channels,
                cx.node_id,
                cx.ext.clock.counter(),
            );
            cx.ext.clock.raise(cx.ext.stamps.head());
        }
        cx.ext.clock.started = cx.ext.clock.counter();
        cx.ext.stamps.has_jumped = false;

        node.finish_step(now);
        node.take_restore_outputs(&mut restored);

        node.ext.bridges = bridges;
        if !node.cx.config.bridges.is_empty() {
            node.ext.bridges.recheck_all();
            let work = Deadline::Work(Work::Unfinished);
            node.cx.out.timers.arm(now.mono, work);
        }
        (node, restored)
    }

    fn restore_input(&mut self, input: impl Into<Input>, restored: &mut Restored) {
        self.take_restore_outputs(restored);
        self.handle_input(self.cx.now, input.into());
    }

    /// Without connections, no output needs an action.
    fn take_restore_outputs(&mut self, restored: &mut Restored) {
        for output in self.cx.out.queue.drain(..) {
            let is_invalid = matches!(output, Output::Notice(Notice::NotRestored { .. }));
            restored.invalid += u64::from(is_invalid);
            restored.has_evicted |= matches!(output, Output::History(history::Output::Evicted(_)));
        }
    }
}
