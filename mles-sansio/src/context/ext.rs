//! What all parts know of the archive (spec: V4).

use core::time::Duration;

use super::Context;
use crate::api::{Config, GroupId, Output};
use crate::history::protection::Profile;
use crate::history::repair::RecentHoles;
use crate::history::stamps::SKEW_MAX;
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
    /// The most that the counter of a peer has been ahead, in microseconds.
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

    /// The position before which a retention hides messages (V4.2).
    pub(crate) fn expired_before(&self, keep: Option<Retention>) -> u64 {
        keep.map_or(0, |keep| self.clock.expired_before(keep, self.now))
    }

    /// Whether this node cannot have given out a position (V8.4). Peers that share no counter differ by ten minutes at most.
    pub(crate) fn is_void(&self, position: u64) -> bool {
        position.saturating_sub(SKEW_MAX) > self.clock.counter()
    }

    /// Emits an output of [`history`], if the runtime has enabled those.
    pub(crate) fn emit_history(&mut self, output: history::Output) {
        if self.config.archive.is_some() {
            self.out.emit(Output::History(output));
        }
    }
}
