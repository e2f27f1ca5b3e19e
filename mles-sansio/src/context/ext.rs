//! What the extensions share between the parts of a node.

use core::time::Duration;

use super::Context;
use crate::access::Upgrade;
use crate::api::{Config, Ending, Output};
use crate::channel::channels::Channels;
use crate::channel::ext::accept::Counters;
use crate::context::ConnEvent;
use crate::control::blocks::Blocks;
use crate::control::buckets::Buckets;
use crate::ext::clock::{self, Clock};
use crate::history::log::DeletionLog;
use crate::history::protection::Profile;
use crate::history::repair::RecentHoles;
use crate::history::stamps::{SKEW_MAX, Stamps};
use crate::history::{self, RepairRole, Retention};
use crate::types::limits::AHEAD_MAX;
use crate::types::{GroupId, Now, Record, micros};

#[derive(Clone, Debug)]
pub(crate) struct State {
    pub(crate) clock: Clock,
    /// Whether the counter has jumped in this step.
    pub(crate) has_jumped: bool,
    /// Whether the clock was set back in this step, so that expired messages may have returned.
    pub(crate) was_set_back: bool,
    pub(crate) archive: ArchiveState,
    pub(crate) upgrade: Upgrade,
    pub(crate) deletions: DeletionLog,
    pub(crate) stamps: Stamps,
    pub(crate) buckets: Buckets,
    pub(crate) blocks: Blocks,
}

pub(super) fn ext_state(config: &mut Config, channels: &mut Channels) -> State {
    config.store_history |= config.keeps_channels();
    channels.ext.forgotten.is_inherited = config.archive.is_some();

    State {
        clock: Clock::default(),
        has_jumped: false,
        was_set_back: false,
        archive: ArchiveState::new(config),
        upgrade: Upgrade::default(),
        deletions: DeletionLog::default(),
        stamps: Stamps::default(),
        buckets: Buckets::new(config.send_rate),
        blocks: Blocks::default(),
    }
}

impl State {
    /// What a channel needs to give a new entry its position and its stamp.
    #[inline]
    pub(crate) fn ext_counters(&mut self, date: u64) -> Counters<'_> {
        Counters {
            clock: &mut self.clock,
            stamps: &mut self.stamps,
            date,
        }
    }

    #[inline]
    pub(crate) fn ext_is_deleted(&self, channel: &str, record: &Record) -> bool {
        self.deletions.find(channel, record.id()).is_some() // V3.1
    }
}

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
    /// Lets time pass, and returns the time with its date.
    #[inline]
    pub(super) fn ext_observe(&mut self, now: Now) -> Now {
        let jump = self.ext.clock.observe(now);
        self.note_jump(jump);
        let now = self.dated(now);
        self.ext.was_set_back |= now.unix < self.now.unix.saturating_sub(SKEW_MAX);
        now
    }

    /// The time with the date that keys and labels use (V8.3).
    #[inline]
    pub(crate) fn dated(&self, now: Now) -> Now {
        match self.config.archive {
            Some(_) => Now {
                unix: self.ext.clock.date_at(now),
                ..now
            },
            None => now,
        }
    }

    /// Call it for each position that comes from outside (V8.1).
    #[inline]
    pub(crate) fn ext_raise_counter(&mut self, position: u64) {
        let jump = self.ext.clock.raise(position);
        self.note_jump(jump);
    }

    #[inline]
    fn note_jump(&mut self, jump: u64) {
        self.ext.has_jumped |= jump > clock::TOLERANCE;
        self.ext.stamps.has_jumped |= jump >= AHEAD_MAX;
    }

    /// The running time until a channel expires. `by_date` is that time by the wall clock.
    pub(super) fn ext_time_left(&self, position: u64, by_date: u64) -> u64 {
        let expiry = micros(self.config.history_expiry);
        // Without the history extension, positions follow the clock, even backwards.
        let by_position = match self.config.archive {
            Some(_) => position
                .saturating_add(expiry)
                .saturating_sub(self.ext.clock.counter()),
            None => by_date,
        };
        by_position.max(expiry.saturating_sub(self.ext.clock.age_of(position)))
    }

    /// If an expired channel has to stay, counts its expiry from now on, and returns that position.
    pub(super) fn ext_renew(&mut self, group: GroupId) -> Option<u64> {
        let now = self
            .needs_renewal(group)
            .then(|| self.ext.clock.counter())?;
        self.channels
            .update(group, |channel| channel.ext.archive.renewed_at = now);
        Some(now)
    }

    fn needs_renewal(&self, group: GroupId) -> bool {
        let Some(channel) = self.channels.get(group) else {
            return false;
        };
        // Y3.4: the counter may have jumped over the extra time of a personal channel.
        let lifetime = micros(self.config.history_expiry).saturating_add(channel.extra_time());
        let is_young = self.ext.clock.age_of(channel.last_ts) < lifetime;

        // V5.5: only a channel with a window is joined when a partition ends.
        let keep = self.local_retention(group);
        let is_kept = keep.is_some() && channel.last_ts >= self.expired_before(keep);
        is_young || self.config.peering.key.is_some() && is_kept
    }

    /// A replica without a link protects nothing, so it dials more often than U1.3 says.
    pub(crate) fn ext_dial_wait_max(&self, has_link: bool) -> Option<Duration> {
        let is_replica = self.ext.archive.is_replica && self.ext.archive.profile.is_some();
        (is_replica && !has_link).then_some(Duration::from_secs(8)) // V10.1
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
        keep.map_or(0, |keep| self.ext.clock.expired_before(keep, self.now))
    }

    /// Whether this node cannot have given out a position (V8.4). Peers that share no counter differ by ten minutes at most.
    pub(crate) fn is_void(&self, position: u64) -> bool {
        position.saturating_sub(SKEW_MAX) > self.ext.clock.counter()
    }

    /// Emits an output of [`history`], if the runtime has enabled those.
    pub(crate) fn emit_history(&mut self, output: history::Output) {
        if self.config.archive.is_some() {
            self.out.emit(Output::History(output));
        }
    }
}

impl ConnEvent {
    /// Whether the other end has sent something.
    pub(crate) fn is_sign_of_life(&self) -> bool {
        matches!(
            self,
            Self::Frame(_) | Self::Heard | Self::Pong | Self::Closed(Ending::CloseFrame(_))
        )
    }
}
