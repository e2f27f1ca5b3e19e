//! What the faults of a run may have destroyed, and thus which exceptions apply.

use super::{Amnesia, Deleted, Ledger, Message, Receipt};
use crate::plan::{Action, HOUR, SECOND, Time};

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

    pub(super) fn has_wrong_clock_before(&self, time: Time) -> bool {
        let mut earlier = self.steps.iter().filter(|step| step.at <= time);
        earlier.any(|step| matches!(step.action, Action::ClockAhead | Action::ClockBehind))
    }

    pub(super) fn has_clock_error_above(&self, error: Time) -> bool {
        self.steps.iter().any(|step| {
            matches!(step.action, Action::ClockAhead | Action::ClockBehind)
                && step.clock_error() > error
        })
    }

    pub(super) fn has_wrong_clock_at(&self, time: Time) -> bool {
        let mut faults = self
            .steps
            .iter()
            .filter(|step| matches!(step.action, Action::ClockAhead | Action::ClockBehind));
        faults.any(|step| (step.at..=step.at + step.lasts).contains(&time))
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

    pub(crate) fn has_wrong_clock(&self) -> bool {
        self.has_step(|action| matches!(action, Action::ClockAhead | Action::ClockBehind))
    }

    /// Exception 3: a run does not correct dates that its own clock has never shown (V8.3).
    pub(crate) fn note_start(&mut self, server: usize, now: Time) {
        self.has_unshown_dates |= self.steps.iter().any(|step| {
            (step.action, step.target) == (Action::ClockAhead, server)
                && step.at + step.lasts <= now
        });
    }

    pub(crate) fn may_keep_wrong_dates(&self) -> bool {
        self.may_trust_wrong_clock || self.has_unshown_dates
    }

    pub(crate) fn note_start_with_wrong_clock(&mut self, server: usize, now: Time) {
        let may_lose_time = self.has_step(|action| {
            matches!(
                action,
                Action::Wipe
                    | Action::Damage
                    | Action::Restore
                    | Action::PowerCut
                    | Action::FullDisk
                    | Action::StalledDisk
                    | Action::SlowDisk
            )
        });
        let lasting = self
            .messages
            .iter()
            .filter(|message| !message.may_be_deleted() && self.keeps_all(server, message.channel));
        let has_message = lasting
            .flat_map(|message| &message.copies)
            .flat_map(|copy| &copy.receipts)
            .any(|receipt| {
                receipt.server == server
                    && receipt.is_kept
                    && !receipt.is_forgotten()
                    && receipt.at + 2 * SECOND < now
            });
        self.may_trust_wrong_clock |= may_lose_time || !has_message;
    }

    /// Exception 3: to a server, the age of a backup is downtime, after which it can't tell that stored dates are wrong.
    pub(crate) fn note_restore(&mut self, server: usize, now: Time) {
        let mut steps = self.steps.iter();
        let backup = steps.rfind(|step| step.action == Action::Backup && step.target == server);
        self.may_trust_wrong_clock |= backup
            .is_some_and(|backup| backup.at + HOUR < now && self.has_wrong_clock_at(backup.at));
    }

    /// Exception 3: an idle server stores its time only when it stops. Without that record, idle time looks like downtime.
    pub(crate) fn note_lost_time(&mut self, server: usize, now: Time) {
        let copies = self.messages.iter().flat_map(|message| &message.copies);
        let mut receipts = copies.flat_map(|copy| &copy.receipts);
        let is_recent = |receipt: &Receipt| {
            receipt.server == server && !receipt.is_forgotten() && now < receipt.at + HOUR
        };
        if HOUR < now && !receipts.any(is_recent) {
            self.long_downtimes.push(server);
        }
    }

    /// Exception 3: whether a clock that was ahead may have made recent messages expire.
    pub(crate) fn may_expire_early(&self, server: usize, channel: usize) -> bool {
        self.setup.servers[server].keep[channel] == "1h"
            && self.has_step_at(server, Action::ClockAhead)
    }

    /// Whether a server's settings let nothing of a channel expire in a run.
    pub(super) fn keeps_all(&self, server: usize, channel: usize) -> bool {
        let keep = self.setup.servers[server].keep[channel];
        (keep == "forever" || keep == "1y" && !self.may_keep_wrong_dates())
            && self.setup.limits.archive_bytes.is_none()
    }
}
