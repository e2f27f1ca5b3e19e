//! Interest in channels, and the wait for their history (spec: C1, S3, W1).

use alloc::vec::Vec;
use core::time::Duration;

use super::channel_sync::SyncState;
use super::recheck::Recheck;
use super::{Effect, Links};
use crate::context::Context;
use crate::types::limits::BATCH;
use crate::types::{GroupId, Instant};

/// With more channels joined upstream, unused ones are left at once (C1.2).
const LINGERING_MAX: usize = 4096;

impl Links {
    /// If the channel has become unused, it stays joined upstream for a while (C1.2).
    pub(crate) fn check_interest(&mut self, cx: &mut Context, group: GroupId) {
        self.ext_note_use(group);
        let (Some(upstream), Some(channel)) = (self.upstream, cx.channels.get(group)) else {
            return;
        };
        let joined = channel.links.contains(&upstream);
        if !joined || channel.is_used_here() || self.is_wanted_below(group, channel) {
            return;
        }
        // Clients that open many channels, each for a moment, must not exhaust the link or the
        // budget.
        let joined = self.upstream_link().map_or(0, |link| link.channels.len());
        let many = joined > LINGERING_MAX || cx.channels.is_full(&cx.config);
        let linger = if many {
            Duration::ZERO
        } else {
            cx.config.peering.linger
        };
        let until = cx.now.mono + linger;
        cx.channels
            .update(group, |channel| channel.wanted_until = Some(until));
        self.rechecks.add(until, Recheck::Channel(group));
    }

    /// Joins, leaves, retries or completes a channel on the links, whatever is due (C1.2, C1.8,
    /// S3.2).
    pub(super) fn recheck(&mut self, cx: &mut Context, group: GroupId) {
        let wanted = self.is_wanted(cx, group);
        if let Some(conn) = self.upstream {
            if let Some(sync) = self.channel_mut(conn, group) {
                match &mut sync.state {
                    SyncState::Joined { done, leaving } => *leaving = *done && !wanted, // C1.7
                    SyncState::Refused { .. } if !wanted => self.leave_link(cx, conn, group),
                    SyncState::Refused { retry } if *retry <= cx.now.mono => {
                        sync.state = SyncState::JoinPending;
                        if let Some(link) = self.by_conn.get_mut(&conn) {
                            link.ext_note_losses(cx, group);
                        }
                    }
                    SyncState::Refused { .. }
                    | SyncState::JoinPending
                    | SyncState::AwaitJoinReply
                    | SyncState::Serving { .. } => {}
                }
            } else if wanted {
                self.join_upstream(cx, group);
            }
        }
        self.queue_on_links(cx, group, None, |_| ());
    }

    /// Schedules the next recheck of a channel, if it has a deadline.
    pub(super) fn schedule_recheck(&mut self, cx: &Context, group: GroupId) {
        let Some(channel) = cx.channels.get(group) else {
            return;
        };
        let mut due_times: Vec<Instant> = channel.wanted_until.into_iter().collect();
        due_times.extend(self.ext_due_times(cx, group, channel));
        for conn in &channel.links {
            match self.channel_mut(*conn, group).map(|sync| &sync.state) {
                Some(SyncState::Refused { retry }) => due_times.push(*retry),
                Some(SyncState::Serving { done, due, .. }) if !done => due_times.push(*due),
                Some(_) | None => {}
            }
        }
        let next = due_times.into_iter().filter(|at| *at > cx.now.mono).min();
        if let Some(at) = next {
            self.rechecks.add(at, Recheck::Channel(group));
        }
    }

    pub(crate) fn recheck_due_channels(&mut self, cx: &mut Context) {
        self.recheck_armed = None;
        for _ in 0..BATCH {
            match self.rechecks.take_due(cx.now.mono) {
                Some(Recheck::Channel(group)) => {
                    self.recheck(cx, group);
                    self.schedule_recheck(cx, group);
                }
                Some(Recheck::Ext) => self.ext_continue_repairs(cx),
                None => break,
            }
        }
    }

    /// The wait for a channel's history is over, because it is synchronised or can't be (W1.2,
    /// S3.1).
    pub(super) fn channel_synced(&mut self, cx: &mut Context, group: GroupId) {
        self.effects.push_back(Effect::Synced(group));
        self.ext_stop_awaiting(group);
        self.recheck(cx, group);
    }
}
