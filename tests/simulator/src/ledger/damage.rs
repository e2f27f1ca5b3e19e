//! What a damaged file excuses. It can destroy stored messages and deletions, but readers are still owed a notice.

use super::{Ledger, Receipt};
use crate::plan::{Action, SECOND};

impl Ledger<'_> {
    pub(crate) fn damage(&mut self, server: usize) {
        for copy in self
            .messages
            .iter_mut()
            .flat_map(|message| &mut message.copies)
        {
            if let Some(deleted) = &mut copy.deleted {
                deleted.is_forgotten |= deleted.server == server;
            }
        }
    }

    /// Whether a server had a message before its file was damaged, or has lost the payload of just this message.
    pub(super) fn may_be_destroyed(&self, message: usize, receipt: &Receipt) -> bool {
        self.damaged_payloads.contains(&(receipt.server, message))
            || self.steps.iter().any(|step| {
                step.action == Action::Damage
                    && step.target == receipt.server
                    && receipt.at < step.at + SECOND
            })
    }

    pub(crate) fn has_damage(&self) -> bool {
        self.has_step(|action| action == Action::Damage)
    }
}
