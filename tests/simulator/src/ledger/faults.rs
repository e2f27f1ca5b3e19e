//! What the faults of a run may have destroyed, and thus which exceptions apply.

use super::{Amnesia, Deleted, Ledger, Message, Receipt};
use crate::plan::{Action, SECOND, Time};

impl Ledger<'_> {
    /// The earliest time from which a server may not have saved what it has received. It needs `span` with a good disk.
    pub(crate) fn unsaved_since(
        &self,
        server: usize,
        now: Time,
        span: Time,
        amnesia: Amnesia,
    ) -> Time {
        let mut since = now.saturating_sub(span);
        for step in self.steps.iter().rev().filter(|step| step.target == server) {
            let delay = match (step.action, amnesia) {
                (Action::SlowDisk | Action::StalledDisk, _)
                | (Action::Crash | Action::Restart, Amnesia::Cache | Amnesia::Disk) => SECOND,
                // A server with a full disk can still leave a mark, but neither sync it nor put it into a backup.
                (Action::FullDisk, Amnesia::Cache | Amnesia::Disk) => 61 * SECOND,
                _ => continue,
            };
            if step.at + step.lasts + delay >= since {
                since = since.min(step.at.saturating_sub(span));
            }
        }
        since
    }

    /// A server may have lost everything that it has learned from a time on.
    pub(crate) fn forget(&mut self, server: usize, since: Time, amnesia: Amnesia) {
        let now = self.steps.last().map_or(0, |step| step.at);
        for copy in self
            .messages
            .iter_mut()
            .flat_map(|message| &mut message.copies)
        {
            for receipt in copy
                .receipts
                .iter_mut()
                .filter(|receipt| receipt.server == server && receipt.at >= since)
            {
                if amnesia == Amnesia::Disk || !receipt.is_promised {
                    receipt.forgotten_at.get_or_insert(now);
                }
            }
            if let Some(deleted) = &mut copy.deleted {
                deleted.is_forgotten |=
                    amnesia == Amnesia::Disk && deleted.server == server && deleted.at >= since;
            }
        }
    }

    /// Whether neither a fault nor a limit can have made an archive lose messages up to a time.
    pub(super) fn is_calm_until(&self, time: Time) -> bool {
        self.bytes < self.backlog_limit()
            && self.setup.limits.archive_bytes.is_none()
            && !self
                .steps
                .iter()
                .any(|step| step.at <= time && step.action.causes_doubt())
    }

    pub(super) fn backlog_limit(&self) -> usize {
        (32 << 20) >> self.setup.limits.scale
    }

    /// Whether more was sent since the last commit than may wait for the archive.
    pub(crate) fn may_overflow_backlog(&self, now: Time) -> bool {
        let steps = self.steps.iter();
        let recent =
            steps.filter(|step| step.action <= Action::Finish && now < step.at + 2 * SECOND);
        recent
            .map(|step| step.count * (step.size + 150))
            .sum::<usize>()
            >= self.backlog_limit()
    }

    /// Whether nothing so far gives a sender a reason to warn its user.
    pub(crate) fn is_undisturbed(&self) -> bool {
        let limits = self.setup.limits;
        let may_lag = limits.outbox < self.bytes || limits.history_bytes < 1 << 20;
        let is_too_large = |message: &Message| message.bytes as u64 > limits.channel_bytes; // V7.5
        self.is_calm_until(Time::MAX)
            && !may_lag
            && !self.messages.iter().any(is_too_large)
            && !self.has_step(|action| action >= Action::Quit)
    }

    /// Whether a server could write and read its archive between two times. A writer needs a minute to recover.
    pub(super) fn is_healthy(&self, server: usize, from: Time, until: Time) -> bool {
        use Action::{FullDisk, SlowDisk, StalledDisk, ToggleKeep};
        let mut earlier = self
            .steps
            .iter()
            .filter(|step| step.target == server && step.at <= until);
        let is_keep_off = earlier
            .clone()
            .filter(|step| step.action == ToggleKeep)
            .count()
            % 2
            == 1;
        let has_fault = earlier.any(|step| {
            step.action == ToggleKeep && from <= step.at
                || matches!(step.action, FullDisk | SlowDisk | StalledDisk)
                    && from <= step.at + step.lasts + 61 * SECOND
        });
        !has_fault && !is_keep_off && !self.is_damaged_during(server, from, until)
    }

    /// Whether one process has served all clients of a server between two times.
    pub(super) fn has_kept_running(&self, server: usize, from: Time, until: Time) -> bool {
        use Action::{Crash, Downgrade, PowerCut, Restart, Restore, ToggleKeep, Wipe};
        let mut earlier = self
            .steps
            .iter()
            .filter(|step| step.target == server && step.at <= until);
        !self.is_damaged_during(server, from, until)
            && !earlier.any(|step| {
                matches!(
                    step.action,
                    Crash | Downgrade | PowerCut | Restart | Restore | ToggleKeep | Wipe
                ) && from <= step.at
            })
    }

    /// Whether a deletion has had a working link to a server that has never lost anything.
    pub(super) fn has_spread(&self, deleted: Deleted) -> bool {
        let mut faults = self.steps.iter().filter(|step| {
            step.action.causes_doubt() || (Action::Cut..=Action::Restart).contains(&step.action)
        });
        self.setup.servers.len() > 1
            && faults.all(|step| {
                let is_near = step.at < deleted.at + 5 * SECOND
                    && deleted.at < step.at + step.lasts + 60 * SECOND;
                !is_near && (step.target == deleted.server || !step.action.causes_doubt())
            })
    }

    pub(super) fn has_step(&self, matches: impl Fn(Action) -> bool) -> bool {
        self.steps.iter().any(|step| matches(step.action))
    }

    pub(super) fn has_step_at(&self, server: usize, action: Action) -> bool {
        let mut steps = self.steps.iter();
        steps.any(|step| step.action == action && step.target == server)
    }

    /// Whether a server may have lost a message, and have copied it from a peer later.
    pub(super) fn may_be_repaired(&self, receipt: &Receipt) -> bool {
        self.setup.servers.len() > 1
            && self.steps.iter().any(|step| {
                step.action.causes_doubt()
                    && step.target == receipt.server
                    && receipt.at <= step.at + step.lasts + 61 * SECOND
            })
    }

    pub(super) fn has_copies(&self, server: usize, time: Time) -> bool {
        self.first_copies.get(&server).is_some_and(|at| *at <= time)
    }

    /// Whether all messages pass through one server.
    pub(crate) fn is_single(&self) -> bool {
        self.setup.servers.len() == 1
    }

    /// Whether a server's settings let nothing of a channel expire in a run.
    pub(super) fn keeps_all(&self, server: usize, channel: usize) -> bool {
        let keep = self.setup.servers[server].keep[channel];
        (keep == "forever"
            || keep == "1y" && !self.may_expire_early(server, channel, 0..=Time::MAX))
            && self.setup.limits.archive_bytes.is_none()
    }
}
