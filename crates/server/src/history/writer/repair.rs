//! The writer's part in repair between peers (spec: V9).

use mles_sansio::history::Input;

use super::care::RESTORE_INTERVAL;
use super::{Writer, opened};
use crate::history::file::trouble::Trouble;

impl Writer {
    /// Stores each answer of a peer in a transaction of its own.
    pub(super) fn store_copies(&mut self) -> Result<(), Trouble> {
        while let Some((copies, mut report)) = self.pending.copies.pop() {
            let database = opened(&mut self.database)?;
            database.begin()?;
            let merge = database.merge(*copies)?;
            database.commit()?;
            report.stored = merge.map(Box::new);
            self.care.has_changed = true;
            self.policy.committed(self.queue.machine.now());
            self.report_omissions(false);
        }
        Ok(())
    }

    /// The file may have lost messages (Z3.6).
    pub(super) fn report_failure(&mut self) {
        self.has_failed = true;
        self.queue.inbox.send(Input::StoreFailed);
    }

    /// Tells the node what a commit has left out.
    pub(super) fn report_omissions(&mut self, has_hole: bool) {
        let omissions = self
            .database
            .as_mut()
            .map(|database| database.take_omissions())
            .unwrap_or_default();
        if has_hole || omissions.has_new_holes {
            self.report_failure();
        }
        if has_hole {
            self.queue.inbox.send(Input::Repair); // V9.3
        } else if omissions.lacks_room {
            self.queue.inbox.send(Input::RepairLater);
        }
        if omissions.lacks_room {
            self.care
                .next_restore
                .get_or_insert(self.queue.machine.now() + RESTORE_INTERVAL);
        }
        for channel in omissions.restored {
            self.queue.inbox.send(Input::Offer(channel)); // V9.3
        }
        for deletion in omissions.refused {
            self.queue.inbox.send(Input::Erase(deletion)); // V9.7
        }
    }
}
