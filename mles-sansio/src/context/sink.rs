//! Everything that the runtime gets from the node.

use alloc::collections::VecDeque;

use super::timers::Timers;
use crate::api::{CloseReason, Notice, Output, Stats};
use crate::types::{ConnId, Violation};

#[derive(Clone, Debug, Default)]
pub(crate) struct Sink {
    pub(crate) queue: VecDeque<Output>,
    pub(crate) timers: Timers,
    pub(crate) stats: Stats,
}

impl Sink {
    /// Queues an output, which [`Node::step`](crate::Node::step) returns to the runtime.
    pub(crate) fn emit(&mut self, output: Output) {
        self.queue.push_back(output);
    }

    pub(crate) fn notice(&mut self, notice: Notice) {
        self.emit(Output::Notice(notice));
    }

    pub(crate) fn close(&mut self, conn: ConnId, why: CloseReason) {
        self.emit(Output::Close { conn, why });
    }

    pub(crate) fn report_violation(&mut self, conn: ConnId, violation: Violation) {
        self.stats.violations += 1;
        self.notice(Notice::Violated { conn, violation });
    }

    pub(crate) fn close_for_violation(&mut self, conn: ConnId, violation: Violation) {
        self.report_violation(conn, violation);
        self.close(conn, CloseReason::Violation(violation));
    }

    /// The runtime broke the contract: a panic with debug assertions, otherwise a notice.
    pub(crate) fn report_breach(&mut self, rule: &'static str) {
        debug_assert!(false, "contract: {rule}");
        self.stats.breaches += 1;
        self.notice(Notice::Breach { rule });
    }
}
