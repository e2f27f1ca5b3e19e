//! What all parts know of the archive and of the trusted time (spec: V4, V8).

use alloc::boxed::Box;
use core::time::Duration;

use super::Context;
use crate::api::{Config, GroupId, Now, Output};
use crate::channel::DateCorrection;
use crate::history::protection::Profile;
use crate::history::repair::RecentHoles;
use crate::history::{self, RepairRole, Retention};

/// What this run has seen that matters to [`history`].
#[derive(Clone, Debug, Default)]
pub(crate) struct ArchiveState {
    /// Whether the runtime takes part in repair, and has an archive of its own.
    pub(crate) repairs: bool,
    pub(crate) is_replica: bool,
    /// `None` until the runtime passes [`history::Input::Describe`].
    pub(crate) profile: Option<Profile>,
    /// Whether this run has accepted an entry from a client or a peer.
    pub(crate) has_accepted_any: bool,
    /// The most that the clock of a peer has been ahead, in microseconds.
    pub(crate) peer_lead: u64,
    /// Whether all links of this run have carried losses (V5.3). `None` before the first link.
    pub(crate) links_report_losses: Option<bool>,
    /// The number of requests that repair has passed to the archive.
    pub(crate) repair_requests: u64,
    pub(crate) recent_holes: RecentHoles,
}

impl ArchiveState {
    pub(super) fn new(config: &Config) -> Self {
        let role = config.archive.as_ref().and_then(|archive| archive.repair);
        let role = role.filter(|_| config.keeps_channels());
        Self {
            repairs: role.is_some(),
            is_replica: role == Some(RepairRole::Replica),
            ..Self::default()
        }
    }
}

impl Context {
    /// A replica without a link protects nothing, so it dials more often than U1.3 says.
    pub(crate) fn dial_wait_max(&self, has_link: bool) -> Duration {
        if self.archive.is_replica && self.archive.profile.is_some() && !has_link {
            return Duration::from_secs(8); // V10.1
        }
        Duration::MAX
    }

    /// The retention of a channel, if it is kept.
    pub(crate) fn retention(&self, group: GroupId) -> Option<Retention> {
        let retentions = self.config.retentions().filter(|it| !it.keeps_nothing())?;
        retentions.kept(&self.channels.get(group)?.name)
    }

    /// The retention of a channel, if it is kept in this server's own archive.
    pub(crate) fn local_retention(&self, group: GroupId) -> Option<Retention> {
        self.config.retentions().filter(|it| !it.is_remote())?;
        self.retention(group)
    }

    /// Whether a server with a history drops a message, because it is too large and its channel is not kept.
    pub(crate) fn is_too_large_to_store(&self, group: GroupId, entry: &crate::Entry) -> bool {
        let is_admitted = |name: &str| self.config.history_admits(name, entry);
        self.config.history_limit > 0
            && self
                .channels
                .get(group)
                .is_some_and(|it| !is_admitted(&it.name))
            && self.retention(group).is_none()
    }

    /// Whether feeds can get the older messages of a channel from the archive.
    pub(crate) fn is_archived_for_feeds(&self, channel: &str) -> bool {
        let retentions = self
            .config
            .retentions()
            .filter(|rules| self.config.serves_feeds() && !rules.is_remote());
        retentions
            .and_then(|rules| rules.kept(channel))
            .is_some_and(Retention::keeps_older)
    }

    /// The time for a new entry.
    #[inline]
    pub(crate) fn time_of_entry(&mut self) -> Now {
        let Some(calendar) = &mut self.calendar else {
            return self.now;
        };
        let unix = calendar.next_date(self.now);
        Now { unix, ..self.now }
    }

    /// The current time, with the trusted time in place of a clock that is far behind it (V8.2).
    pub(crate) fn trusted_now(&self) -> Now {
        let trusted = self.calendar.as_ref().and_then(|it| it.overrides(self.now));
        let unix = trusted.unwrap_or(self.now.unix);
        Now { unix, ..self.now }
    }

    /// Passes the trusted time to the runtime if that is due. `is_writing`: the runtime is about to write anyway.
    #[inline]
    pub(crate) fn store_time(&mut self, is_writing: bool) {
        if let Some(trusted) = self
            .calendar
            .as_mut()
            .and_then(|calendar| calendar.take_unstored(is_writing))
        {
            self.emit_history(history::Output::TrustedTime(Box::new(trusted)));
        }
    }

    /// Adds what the node knows about its clock's error to the correction of one channel (V8.3).
    pub(crate) fn refine_correction(&self, correction: &mut DateCorrection) {
        let Some(calendar) = &self.calendar else {
            return;
        };
        let floor = calendar.floor_of_run(self.now).unwrap_or(0);
        correction.floor = correction.floor.max(floor);
        if let Some(doubt) = calendar.doubt {
            correction.ahead = correction.ahead.max(doubt.lead);
            correction.floor = correction.floor.max(doubt.since);
        }
    }

    #[inline]
    pub(crate) fn doubted_dates(&self) -> Option<history::DoubtedDates> {
        self.calendar.as_ref()?.doubted_dates()
    }

    /// Whether a doubt has raised this *from* time, and ends if the clock is set forward (V8.3).
    pub(crate) fn is_raised_for_now(&self, from: u64) -> bool {
        let until = self.doubted_dates().map(|dates| dates.until);
        until == Some(from) && self.now.unix < from
    }

    /// The operator or a peer confirms the clock (V8.4).
    pub(crate) fn trust_clock(&mut self) {
        if let Some(calendar) = &mut self.calendar {
            calendar.latest = calendar.latest.max(self.channels.latest_date);
            calendar.confirm(self.now);
        }
    }

    /// Whether a client can have this date only from a clock that was wrong (V8.5). Peers differ by ten minutes at most.
    pub(crate) fn is_in_future(&self, date: u64) -> bool {
        self.calendar.is_some()
            && date.saturating_sub(10 * 60 * 1_000_000)
                > self.now.unix.max(self.channels.latest_date)
    }

    /// Emits an output of [`history`], if the runtime has enabled those.
    pub(crate) fn emit_history(&mut self, output: history::Output) {
        if self.config.archive.is_some() {
            self.out.emit(Output::History(output));
        }
    }
}
