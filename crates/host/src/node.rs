//! The node, and whatever its actions concern beside sessions.

use std::sync::Arc;

use mles_connection::connections::Command;
use mles_history::Recorder;
use mles_sansio::access::Rules;
use mles_sansio::{Action, Event, Notice, Now, Record};
use mles_server::Node;
use mles_server::keys::WatchedKeys;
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

/// A call of the node.
enum Step {
    Event(Event),
    Rules(Arc<Rules>),
}

impl NodeHost<'_> {
    /// Handles an event. `execute` gets what concerns sessions, in order. [`Event::Timeout`] also gives the node the
    /// rules of a file of keys that has changed.
    pub fn handle(&mut self, now: Now, event: Event, mut execute: impl FnMut(Command)) {
        if matches!(event, Event::Timeout)
            && let Some(rules) = self.meter.keys().and_then(WatchedKeys::take_changed)
        {
            self.step(now, Step::Rules(rules), &mut execute);
        }
        self.step(now, Step::Event(event), &mut execute);
    }

    fn step(&mut self, now: Now, step: Step, execute: &mut impl FnMut(Command)) {
        let mut actions = match step {
            Step::Event(Event::Restored { channel, entry }) => {
                let record = self.history.restored_record(entry);
                self.node.restore(now, &channel, record)
            }
            Step::Event(event) => self.node.handle(now, event),
            Step::Rules(rules) => self.node.set_rules(now, rules),
        };
        if let Some(keys) = self.meter.keys() {
            for decision in actions.take_decisions() {
                keys.count(&decision);
                execute(Command::Decision(decision));
            }
        }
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
                execute(action.into());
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
