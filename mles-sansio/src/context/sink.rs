//! Everything that the runtime gets from the node.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::timers::Timers;
use crate::access::Decision;
use crate::api::{Action, Closing, ConnId, EntryId, Notice, Sent, Stats, Violation};
use crate::channel::DateCorrection;

#[derive(Clone, Debug, Default)]
pub(crate) struct Sink {
    pub(crate) actions: VecDeque<Action>,
    pub(crate) timers: Timers,
    pub(crate) stats: Stats,
    /// Corrections by the current event.
    pub(crate) date_corrections: Vec<DateCorrection>,
    /// The entry with a [`Sent`] that the current event stores.
    pub(crate) stored_sent: Option<(EntryId, Sent)>,
    /// Of the current event.
    pub(crate) decisions: Vec<Decision>,
}

impl Sink {
    pub(crate) fn emit(&mut self, action: Action) {
        self.actions.push_back(action);
    }

    pub(crate) fn notice(&mut self, notice: Notice) {
        self.emit(Action::Notice(notice));
    }

    pub(crate) fn close(&mut self, conn: ConnId, why: Closing) {
        self.emit(Action::Close { conn, why });
    }

    pub(crate) fn report_violation(&mut self, conn: ConnId, violation: Violation) {
        self.stats.violations += 1;
        self.notice(Notice::Violated { conn, violation });
    }

    pub(crate) fn close_for_violation(&mut self, conn: ConnId, violation: Violation) {
        self.report_violation(conn, violation);
        self.close(conn, Closing::Violation(violation));
    }

    /// The runtime broke the contract: a panic with debug assertions, otherwise a notice.
    pub(crate) fn report_breach(&mut self, rule: &'static str) {
        debug_assert!(false, "contract: {rule}");
        self.stats.breaches += 1;
        self.notice(Notice::Breach { rule });
    }
}
