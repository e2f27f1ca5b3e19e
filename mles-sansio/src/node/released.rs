//! The methods of version 0.1. Each makes one step, and sorts its outputs by kind.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::Node;
use crate::Arc;
use crate::access::{Decision, Denial, Rules};
use crate::api::{
    Action, Actions, CloseReason, ConnId, EntryId, Event, Frame, Input, Name, Notice, Now, Output,
    Record, Sent,
};
use crate::channel::DateCorrection;
use crate::publish::{Caller, Published, Rejection};
use crate::push::{self, Effect, Services, Subscription};

/// The outputs of the last call.
#[derive(Clone, Debug, Default)]
pub(super) struct SortedOutputs {
    actions: VecDeque<Action>,
    sent: Option<(EntryId, Sent)>,
    decisions: Vec<Decision>,
    date_corrections: Vec<DateCorrection>,
    push_effects: Vec<Effect>,
    published: Option<Result<Published, Rejection>>,
}

/// Carries the reason of a refusal for which the node emits no decision. [`Action::Close`] cannot contain that reason.
#[must_use]
pub fn refusal_without_rules(conn: ConnId, denial: Denial) -> Decision {
    Decision {
        conn,
        who: None,
        denial: Some(denial),
        was_member: false,
    }
}

impl SortedOutputs {
    pub(super) fn is_taken(&self) -> bool {
        self.actions.is_empty()
    }

    fn add(&mut self, output: Output) {
        if let Output::Close {
            conn,
            why: CloseReason::Denied(denial),
        } = output
            && !self
                .decisions
                .iter()
                .rev()
                .any(|decision| decision.conn == conn)
        {
            self.decisions.push(refusal_without_rules(conn, denial));
        }
        let other = match Action::try_from(output) {
            Ok(action) => return self.actions.push_back(action),
            Err(other) => other,
        };
        if let Output::Store {
            channel, record, ..
        } = other
        {
            let Record { entry, sent } = record;
            self.sent = sent.map(|sent| (entry.id(), sent)).or(self.sent);
            self.actions
                .push_back(Action::StoreHistory { channel, entry });
        } else if let Output::Decision(decision) = other {
            if let Some(denial) = decision.denial {
                let (conn, violation) = (decision.conn, denial.violation());
                let notice = Notice::Violated { conn, violation };
                self.actions.push_back(Action::Notice(notice));
            }
            self.decisions.push(decision);
        } else if let Output::CorrectDates(correction) = other {
            self.date_corrections.push(correction);
        } else if let Output::Push(output) = other {
            self.push_effects.extend(output.effect());
        } else if let Output::Published(result) = other {
            self.published = Some(result);
        }
    }

    fn actions(&mut self) -> Actions<'_> {
        Actions {
            queue: &mut self.actions,
            sent: self.sent.take(),
            decisions: &mut self.decisions,
        }
    }
}

/// # Older forms of `step`
///
/// These methods keep working. Their [`Actions`] are incomplete: the reason of a refusal, date
/// corrections and notifications each need another call. New programs use [`step`](Self::step).
#[doc(hidden)]
impl Node {
    fn step_and_sort(&mut self, now: Now, input: Input) -> &mut SortedOutputs {
        self.handle_input(now, input);
        let sorted = &mut self.sorted;
        sorted.decisions.clear();
        sorted.date_corrections.clear();
        sorted.push_effects.clear();
        while let Some(output) = self.cx.out.queue.pop_front() {
            sorted.add(output);
        }
        sorted
    }

    /// A step with [`Input::Event`].
    pub fn handle(&mut self, now: Now, event: Event) -> Actions<'_> {
        self.step_and_sort(now, Input::Event(event)).actions()
    }

    /// A step with [`Input::Restore`].
    pub fn restore(&mut self, now: Now, channel: &Name, record: Record) -> Actions<'_> {
        let channel = channel.clone();
        self.step_and_sort(now, Input::Restore { channel, record })
            .actions()
    }

    /// A step with [`Input::SetRules`].
    pub fn set_rules(&mut self, now: Now, rules: Arc<Rules>) -> Actions<'_> {
        self.step_and_sort(now, Input::SetRules(rules)).actions()
    }

    /// A step with [`Input::Publish`].
    pub fn publish(
        &mut self,
        now: Now,
        caller: &Caller,
        frame: Frame,
    ) -> (Result<Published, Rejection>, Actions<'_>) {
        let caller = caller.clone();
        let sorted = self.step_and_sort(now, Input::Publish { caller, frame });
        let result = sorted.published.take().expect("the step has an answer");
        (result, sorted.actions())
    }

    /// A step with [`push::Input::Enable`], for a runtime that stores neither dates nor a server id.
    pub fn enable_push(
        &mut self,
        now: Now,
        services: Services,
        stored: Vec<Arc<Subscription>>,
    ) -> Actions<'_> {
        let input = push::Input::Enable {
            services,
            server_id: self.cx.seed.block("push server", 0),
            stored: stored.into_iter().map(Into::into).collect(),
        };
        self.step_and_sort(now, input.into()).actions()
    }

    /// A step with [`push::Input::Gone`].
    pub fn forget_device(&mut self, now: Now, endpoint: &Name) -> Actions<'_> {
        let input = push::Input::Gone(endpoint.clone());
        self.step_and_sort(now, input.into()).actions()
    }

    /// Each [`Output::CorrectDates`] of the last call of these methods.
    #[must_use]
    pub fn date_corrections(&self) -> &[DateCorrection] {
        &self.sorted.date_corrections
    }

    /// Each [`Output::Push`] of the last call of these methods, without renewals, warnings and the
    /// causes for which subscriptions end.
    #[must_use]
    pub fn push_effects(&self) -> &[Effect] {
        &self.sorted.push_effects
    }
}
