//! The node, and whatever its actions concern beside sessions.

use std::sync::Arc;
use std::sync::mpsc::Receiver;

use crate::Node;
use crate::history::Recorder;
use crate::keys::WatchedKeys;
use crate::observe::metrics::Meter;
use crate::peers::registry::DialTarget;
use crate::web::channels::Call;
use mles_connection::connections::Command;
use mles_sansio::access::Rules;
use mles_sansio::publish::{Caller, Identity, Published, Rejection};
use mles_sansio::{Action, Event, Frame, Notice, Now, Record, push};

use crate::host::Push;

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
    /// What clients of plain HTTP ask.
    pub calls: Option<&'a Receiver<Call>>,
    /// Notifies devices, if the server does that.
    pub push: Option<&'a Push>,
    /// Counts.
    pub meter: &'a Meter,
    /// Does the rest.
    pub run_side_effect: &'a dyn Fn(SideEffect),
}

/// A call of the node.
enum Step<'a> {
    Event(Event),
    Rules(Arc<Rules>),
    /// With the place for the result.
    Publish(&'a Caller, Frame, &'a mut Result<Published, Rejection>),
    Push(push::Input),
}

impl NodeHost<'_> {
    /// Handles an event. `execute` gets what concerns sessions, in order. [`Event::Timeout`] also gives the node the
    /// rules of a file of keys that has changed, what the threads of push have for it, and a call that waits.
    pub fn handle(&mut self, now: Now, event: Event, mut execute: impl FnMut(Command)) {
        if matches!(event, Event::Timeout) {
            if let Some(rules) = self.meter.keys().and_then(WatchedKeys::take_changed) {
                self.step(now, Step::Rules(rules), &mut execute);
            }
            for input in self.push.into_iter().flat_map(Push::take_inputs) {
                self.step(now, Step::Push(input), &mut execute);
            }
            // Each call comes with such an event.
            if let Some(call) = self.calls.and_then(|calls| calls.try_recv().ok()) {
                self.answer(now, call, &mut execute);
            }
        }
        let is_shutdown = matches!(event, Event::Shutdown);
        self.step(now, Step::Event(event), &mut execute);
        if is_shutdown {
            self.history.close();
            if let Some(push) = self.push {
                push.begin_shutdown();
            }
        }
    }

    /// Sending fails only if the caller's thread has ended.
    fn answer(&mut self, now: Now, call: Call, execute: &mut impl FnMut(Command)) {
        match call {
            Call::Identify(caller, needs, reply) => {
                let result = self.node.identify(now, &caller, needs);
                if let Err(rejection) = &result {
                    self.count_use(Err(rejection));
                }
                let _ = reply.try_send(result);
            }
            Call::Publish(caller, frame, reply) => {
                let mut result = Err(Rejection::ShuttingDown);
                self.step(now, Step::Publish(&caller, frame, &mut result), execute);
                self.count_use(result.as_ref().map(|it| &it.sender));
                let _ = reply.try_send(result.map(|published| (published, self.history.commit())));
            }
        }
    }

    fn count_use(&self, result: Result<&Identity, &Rejection>) {
        match (self.meter.keys(), result) {
            (Some(keys), Ok(identity)) => keys.count(identity.who.as_ref(), false),
            (Some(keys), Err(Rejection::Denied(refusal))) => keys.count(refusal.who.as_ref(), true),
            (None, _) | (_, Err(Rejection::ShuttingDown)) => {}
        }
    }

    fn step(&mut self, now: Now, step: Step<'_>, execute: &mut impl FnMut(Command)) {
        let mut actions = match step {
            Step::Event(Event::Restored { channel, entry }) => {
                let record = self.history.restored_record(entry);
                self.node.restore(now, &channel, record)
            }
            Step::Event(event) => self.node.handle(now, event),
            Step::Rules(rules) => self.node.set_rules(now, rules),
            Step::Publish(caller, frame, result) => {
                let actions;
                (*result, actions) = self.node.publish(now, caller, frame);
                actions
            }
            Step::Push(input) => self.node.handle_push(now, input),
        };
        if let Some(keys) = self.meter.keys() {
            for decision in actions.take_decisions() {
                keys.count(decision.who.as_ref(), decision.denial.is_some());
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
        if let Some(push) = self.push {
            push.apply(self.node.push_outputs());
        }
    }

    /// Whether the loop may end once the server is stopping and has no sessions. The node must first handle
    /// [`Event::Shutdown`], which makes it send the notifications that wait.
    #[must_use]
    pub fn may_stop(&self) -> bool {
        self.push.is_none_or(Push::is_shutting_down)
    }

    /// Ends an iteration in which there were events.
    pub fn finish_iteration(&mut self) {
        self.meter.update(self.node);
        self.history.iterate(self.node);
    }
}
