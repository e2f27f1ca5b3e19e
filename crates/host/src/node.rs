//! The node, and whatever its actions concern beside sessions.

use mles_history::Recorder;
use mles_sansio::{Action, Event, Notice, Now, Record};
use mles_server::Node;
use mles_server::observe::metrics::Meter;
use mles_server::peers::registry::DialTarget;

/// An action that does not concern sessions.
#[derive(Debug)]
pub enum SideEffect {
    /// Connect to this server.
    Dial(DialTarget),
    /// Log this notice.
    Notice(Notice),
}

/// The node with its history file and its metrics.
pub struct NodeHost<'a> {
    /// The protocol.
    pub node: &'a mut Node,
    /// Copies the history to its file.
    pub history: &'a mut Recorder,
    /// Counts.
    pub meter: &'a Meter,
    /// Does the rest.
    pub run_side_effect: &'a dyn Fn(SideEffect),
}

impl NodeHost<'_> {
    /// Handles an event. `execute` gets the actions that concern sessions, in order.
    pub fn handle(&mut self, now: Now, event: Event, mut execute: impl FnMut(Action)) {
        let actions = if let Event::Restored { channel, entry } = event {
            let record = self.history.restored_record(entry);
            self.node.restore(now, &channel, record)
        } else {
            self.node.handle(now, event)
        };
        for (action, sent) in actions.with_sent() {
            if let Action::Close { why, .. } = &action {
                self.meter.count_close(*why);
            }
            if let Action::Notice(notice) = action {
                (self.run_side_effect)(SideEffect::Notice(notice));
            } else if let Some(target) = DialTarget::of(&action) {
                (self.run_side_effect)(SideEffect::Dial(target));
            } else if let Action::StoreHistory { channel, entry } = action {
                self.history.store(channel, Record { entry, sent });
            } else {
                execute(action);
            }
        }
        self.history.correct_dates(self.node.date_corrections());
    }

    /// Ends an iteration in which there were events.
    pub fn finish_iteration(&mut self) {
        self.meter.update(self.node);
        self.history.iterate(self.node);
    }
}
