//! Joining and leaving channels on links (spec: C1, S1).

use super::channel_sync::{ChannelSync, SyncState};
use super::link::{Control, JoinScan};
use super::recheck::Recheck;
use super::{Links, ext};
use crate::channel::Channel;
use crate::context::{Context, Deadline, Work};
use crate::types::limits::BATCH;
use crate::types::{ConnId, GroupId, Name, NodeId, Violation};

/// A join of a channel, or its reply.
pub(crate) struct Join<'a> {
    pub(crate) channel: &'a Name,
    /// The highest sequence number that the sender has of each origin.
    pub(crate) have: &'a [(NodeId, u64)],
    pub(crate) ext: ext::Start,
}

impl Links {
    /// Whether the channel is used here or below, or was lately (C1.1, C1.2).
    pub(super) fn is_wanted(&self, cx: &Context, group: GroupId) -> bool {
        cx.channels.get(group).is_some_and(|channel| {
            channel.is_used_here()
                || channel
                    .wanted_until
                    .is_some_and(|until| until > cx.now.mono)
                || self.is_wanted_below(group, channel)
                || self.ext_is_wanted(cx, group, channel)
        })
    }

    pub(crate) fn is_wanted_below(&self, group: GroupId, channel: &Channel) -> bool {
        channel.links.iter().any(|conn| {
            let link = self.by_conn.get(conn);
            link.is_some_and(|link| link.channels.contains_key(&group) && !link.is_turning())
                && self.upstream != Some(*conn)
        })
    }

    /// Joins a channel on the upstream link, unless it is joined there (C1.1).
    pub(crate) fn join_upstream(&mut self, cx: &mut Context, group: GroupId) {
        self.ext_note_use(group);
        let Some((conn, link)) = self.upstream_mut() else {
            return;
        };
        match link.channels.get_mut(&group) {
            Some(sync) => {
                if let SyncState::Joined { leaving, .. } = &mut sync.state {
                    *leaving = false; // C1.2
                }
            }
            None => {
                link.channels
                    .insert(group, ChannelSync::new(SyncState::JoinPending)); // C1.1
                link.ext_note_losses(cx, group);
                link.queue_channel(group);
                self.pending.insert(conn);
                add_link(cx, conn, group);
            }
        }
    }

    /// Whether the channel has the upstream's history, or can't get it (W1.1).
    pub(crate) fn is_synced(&self, group: GroupId) -> bool {
        let Some(link) = self.upstream_link() else {
            return true;
        };
        let state = link.channels.get(&group).map(|sync| &sync.state);
        matches!(
            state,
            Some(SyncState::Joined { done: true, .. } | SyncState::Refused { .. })
        )
    }

    /// Starts the scan for channels to join on a new upstream link (C1.3).
    pub(crate) fn schedule_joins(&mut self, conn: ConnId) {
        if let Some(link) = self.by_conn.get_mut(&conn) {
            link.scan = Some((JoinScan::Wanted, GroupId(0)));
            self.pending.insert(conn);
        }
    }

    /// Handles a request of the lower end (C1.4).
    pub(crate) fn handle_join_request(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        join: Join<'_>,
    ) -> Result<(), Violation> {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return Ok(());
        };

        // C1.8: refuse a further channel if the link or the budget is full.
        let known = cx.channels.id(join.channel);
        let was_joined = known.is_some_and(|group| link.channels.contains_key(&group));
        let is_full = link.channels.len() >= cx.config.peering.channels
            || known.is_none() && cx.channels.is_full(&cx.config);
        if !was_joined && is_full {
            if link.is_control_queue_full() {
                return Err(Violation::LinkFlood);
            }
            link.queue_control(Control::Refuse(join.channel.clone()));
            self.pending.insert(conn);
            return Ok(());
        }

        // This end now owes a reply, and `done` by a deadline.
        let group = cx.channels.get_or_create(join.channel);
        let deadline = cx.now.mono + cx.config.peering.history_wait;
        let state = SyncState::Serving {
            owed: 0,
            done: false,
            due: deadline,
        };
        let sync = link
            .channels
            .entry(group)
            .or_insert_with(|| ChannelSync::new(state));
        if let SyncState::Serving { owed, done, due } = &mut sync.state {
            *owed = owed.saturating_add(1);
            // Repeated joins do not extend the deadline.
            if core::mem::take(done) {
                *due = deadline;
            }
            self.rechecks.add(*due, Recheck::Channel(group)); // S3.2
        }

        // The link's next batch has the reply, and the messages that the lower end lacks.
        add_link(cx, conn, group);
        set_peer_versions(cx, group, sync, &join);
        if !was_joined {
            link.ext_note_losses(cx, group);
        }
        link.queue_channel(group);
        self.pending.insert(conn);
        self.ext_forget_offer(conn, join.channel);

        // The channel is now in use below this node, so it joins its own upstream too.
        self.join_upstream(cx, group); // C1.1
        Ok(())
    }

    /// Handles the reply of the upper end (C1.5).
    pub(crate) fn handle_join_reply(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        reply: Join<'_>,
    ) -> Result<(), Violation> {
        let (Some(link), Some(group)) =
            (self.by_conn.get_mut(&conn), cx.channels.id(reply.channel))
        else {
            return Err(Violation::LinkFrame);
        };

        // C1.5: a reply needs a request.
        let sync = link.channels.get_mut(&group);
        let Some(sync) = sync.filter(|sync| sync.state == SyncState::AwaitJoinReply) else {
            return Err(Violation::LinkFrame);
        };
        sync.state = SyncState::Joined {
            done: false,
            leaving: false,
        };

        // The link's next batch has the messages that the upper end lacks.
        link.ext.ext_note_reply(cx, group, reply.have);
        set_peer_versions(cx, group, sync, &reply);
        link.queue_channel(group);
        self.pending.insert(conn);
        Ok(())
    }

    /// The upper end has sent what it can. It may still be waiting for its own upstream (S3.1, S3.2).
    pub(crate) fn handle_done(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        name: &Name,
    ) -> Result<(), Violation> {
        if self.upstream != Some(conn) {
            return Err(Violation::LinkFrame);
        }
        let group = cx.channels.id(name);
        let Some(group) = group else { return Ok(()) };
        let sync = self.channel_mut(conn, group);
        let Some(SyncState::Joined { done, .. }) = sync.map(|sync| &mut sync.state) else {
            return Ok(()); // The channel was left meanwhile.
        };
        cx.out.stats.link_resyncs += u64::from(!*done);
        *done = true;
        self.channel_synced(cx, group);
        Ok(())
    }

    /// The lower end leaves a channel, or the upper end refuses a join.
    pub(crate) fn handle_leave(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        name: &Name,
    ) -> Result<(), Violation> {
        let Some(group) = cx.channels.id(name) else {
            return Ok(());
        };
        if self.upstream != Some(conn) {
            self.leave_link(cx, conn, group);
            self.ext_offer_on(cx, conn, name);
        } else if let Some(sync) = self.channel_mut(conn, group) {
            if sync.state != SyncState::AwaitJoinReply {
                return Err(Violation::LinkFrame);
            }
            let retry = cx.now.mono + cx.config.peering.backoff_max;
            sync.state = SyncState::Refused { retry }; // C1.8
            cx.out.stats.link_refusals += 1;
            self.ext_note_refusal(name);
            self.ext_offer_on(cx, conn, name);
            self.rechecks.add(retry, Recheck::Channel(group));
            self.channel_synced(cx, group);
        }
        Ok(())
    }

    pub(super) fn leave_link(&mut self, cx: &mut Context, conn: ConnId, group: GroupId) {
        let link = self.by_conn.get_mut(&conn);
        if link.is_some_and(|link| link.remove_channel(group)) {
            if self.upstream == Some(conn) {
                self.ext_stop_awaiting(group);
            }
            self.remove_link_from_channel(cx, conn, group);
        }
    }

    fn remove_link_from_channel(&mut self, cx: &mut Context, conn: ConnId, group: GroupId) {
        cx.channels.update(group, |channel| {
            channel.links.retain(|link| *link != conn);
        });
        self.check_interest(cx, group);
        cx.arm_expiry(); // L1.3, S2.1
    }

    /// Removes all channels from a link, a limited number per event.
    pub(crate) fn remove_channels(&mut self, cx: &mut Context, conn: ConnId) {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return;
        };
        let channels = core::mem::take(&mut link.channels);
        link.ready_channels.clear();
        link.scan = None;
        link.retained_bytes = 0;
        self.ext_note_channels_removed(cx, conn);
        if !channels.is_empty() {
            self.stale_channels.push((conn, channels));
            cx.out
                .timers
                .arm(cx.now.mono, Deadline::Work(Work::Unfinished));
        }
    }

    /// Removes some channels of links that were closed or turned.
    #[inline]
    pub(crate) fn detach_stale_channels(&mut self, cx: &mut Context) {
        if !self.stale_channels.is_empty() {
            self.detach_batch(cx);
        }
    }

    fn detach_batch(&mut self, cx: &mut Context) {
        let mut left = BATCH;
        while let Some((conn, channels)) = self.stale_channels.last_mut() {
            let Some((group, _)) = channels.pop_first() else {
                self.stale_channels.pop();
                continue;
            };
            let conn = *conn;
            let again = self.channel_mut(conn, group).is_some();
            if !again {
                self.remove_link_from_channel(cx, conn, group);
            }
            left -= 1;
            if left == 0 {
                return cx
                    .out
                    .timers
                    .arm(cx.now.mono, Deadline::Work(Work::Unfinished));
            }
        }
    }
}

fn add_link(cx: &mut Context, conn: ConnId, group: GroupId) {
    cx.channels.update(group, |channel| {
        if !channel.links.contains(&conn) {
            channel.links.push(conn);
        }
    });
}

/// The other end stated what it has of a channel. It gets everything newer (S1.5).
fn set_peer_versions(cx: &mut Context, id: GroupId, sync: &mut ChannelSync, join: &Join<'_>) {
    let have = join.have;
    let own = cx.node_id;
    let most = cx.config.peering.origins + 1;
    sync.ext_note_start(join.ext);
    let keeps_all = sync.ext_needs_unknown_origins(cx, id);
    cx.channels.update(id, |channel| {
        // The history has no entries of an origin that the channel does not know.
        let known = |(origin, _): &&(NodeId, u64)| {
            keeps_all || *origin == own || channel.versions.highest(*origin).is_some()
        };
        sync.reset_peer_versions(have.iter().filter(known).take(most).copied());
        // If the other end knows a higher sequence number of this node, numbering continues above it.
        if let Some((_, seq)) = have.iter().find(|(origin, _)| *origin == own) {
            channel.seq = channel.seq.max(*seq); // S1.4
        }
    });
}
