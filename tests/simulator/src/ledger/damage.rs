//! What a damaged file excuses. It can destroy stored messages and deletions, but readers are still owed a notice.

use super::{Ledger, Receipt};
use crate::plan::{Action, SECOND, Time};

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

    /// Whether damage can affect what a server writes or reads between two times. Damage to the file can stay
    /// unnoticed. The next start finds damage to the log, and salvages the file if the disk allows it.
    pub(super) fn is_damaged_during(&self, server: usize, from: Time, until: Time) -> bool {
        use Action::{
            Crash, Damage, DamageLog, FullDisk, LowSpace, PowerCut, Restart, SlowDisk, StalledDisk,
        };
        let mut damaged_until = None;
        for step in self
            .steps
            .iter()
            .filter(|step| step.target == server && step.at <= until)
        {
            let end = step.at + step.lasts + 3 * SECOND;
            let delays_salvage =
                matches!(step.action, Crash | PowerCut | Restart) && Some(step.at) <= damaged_until;
            if step.action == Damage || delays_salvage {
                damaged_until = damaged_until.max(Some(end));
            }
        }
        let may_last = !self.has_step_at(server, DamageLog)
            || [FullDisk, LowSpace, SlowDisk, StalledDisk]
                .into_iter()
                .any(|fault| self.has_step_at(server, fault));
        damaged_until.is_some_and(|end| may_last || from <= end)
    }

    pub(crate) fn has_damage(&self) -> bool {
        self.has_step(|action| action == Action::Damage)
    }
}
