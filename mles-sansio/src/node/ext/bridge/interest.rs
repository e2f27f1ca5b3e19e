//! Which channels are bridged, and for how long (spec: B1.2).

use super::channel::BridgedChannel;
use super::{Bridges, Demand};
use crate::api::{BridgeTrouble, CloseReason};
use crate::channel::Channel;
use crate::context::{Context, Deadline, Work};
use crate::ext::ids::BridgedChannelId;
use crate::types::limits::BATCH;
use crate::types::{BridgeId, GroupId, Seed};

impl Bridges {
    /// Opens and closes bridged channels as their use requires, within the limit on work per event
    /// (B1.2).
    pub(crate) fn recheck_channels(
        &mut self,
        cx: &mut Context,
        demand: impl Fn(GroupId, Option<&Channel>) -> Demand,
    ) {
        if cx.shutting_down {
            return;
        }
        for _ in 0..BATCH {
            if let Some(group) = self.rechecks.pop_first() {
                self.recheck_channel(cx, group, demand(group, cx.channels.get(group)));
            } else if let Some(from) = self.scan {
                let next = cx.channels.iter_from(from).next().map(|(group, _)| group);
                self.scan = next.map(|group| GroupId(group.0 + 1));
                self.rechecks.extend(next);
            } else {
                return;
            }
        }
        cx.out
            .timers
            .arm(cx.now.mono, Deadline::Work(Work::Unfinished));
    }

    pub(super) fn recheck_channel(&mut self, cx: &mut Context, group: GroupId, demand: Demand) {
        let channel = cx.channels.get(group);
        let once = self.wanted_once.contains(&group);
        if once && (demand.synced || channel.is_none()) {
            self.wanted_once.remove(&group);
            self.rechecks.insert(group); // That one starts the time until the channel is closed.
        }
        let wanted = channel.is_some_and(|it| it.is_used_here() || demand.below || once);
        let linger = cx.config.peering.linger;
        let most = cx.config.bridge_channels;
        for id in self.ids() {
            let key = (id, group);
            let bridge = self.bridge_mut(key);
            let full = bridge.channels.len() >= most;
            match bridge.channels.get_mut(&group) {
                Some(bridged) if wanted => bridged.close_at = None,
                Some(bridged) => {
                    let until = cx.now.mono + linger;
                    bridged.close_at.get_or_insert(until);
                    bridged.arm_timer(cx, key);
                }
                None if !wanted => {
                    bridge.over_limit.remove(&group);
                }
                None if !demand.synced => {} // B1.2
                None if full => {
                    let first = bridge.over_limit.is_empty();
                    bridge.over_limit.insert(group);
                    if first {
                        self.report(cx, key, BridgeTrouble::Channels);
                    }
                }
                None => self.open_channel(cx, key, demand.below),
            }
            self.recheck_over_limit(cx, key.0);
        }
    }

    pub(super) fn open_channel(&mut self, cx: &mut Context, key: BridgedChannelId, below: bool) {
        let name = cx.channels.update(key.1, |channel| {
            channel.ext.bridges += 1;
            channel.name.clone()
        });
        let Some(channel) = name else { return };
        let seed = Seed(cx.seed.bytes("bridge", 4 * self.channels_created));
        self.channels_created += 1;
        let wait = cx.config.peering.history_wait;
        let (config, digest_key) = (&cx.config, self.digest_key);
        let keeps_history =
            config.history_limit > 0 && config.history_channel_bytes.min(config.history_bytes) > 0;
        let bridged = BridgedChannel::new(cx, &channel, &seed);
        let bridge = self.bridge_mut(key);
        match bridged {
            Ok(mut bridged) => {
                if !keeps_history {
                    bridged.begin_catch_up([].into_iter(), &bridge.name, &digest_key);
                }
                if below {
                    // Nodes below may have messages on the way here that the other server has
                    // already.
                    bridged.client.retry_at(cx.now.mono + wait, usize::MAX);
                }
                bridge.channels.insert(key.1, bridged);
                self.handle_timer(cx, key); // A client starts with a timeout.
            }
            Err(violation) => {
                // Uid and channel name are too long for a header at that server.
                cx.channels
                    .update(key.1, |channel| channel.ext.bridges -= 1);
                self.report(cx, key, BridgeTrouble::Violated(violation));
            }
        }
    }

    pub(super) fn close_channel(&mut self, cx: &mut Context, key: BridgedChannelId) {
        let bridge = self.bridge_mut(key);
        let Some(bridged) = bridge.channels.remove(&key.1) else {
            return;
        };
        if let Some(at) = bridged.timer_at {
            cx.out.timers.disarm(at, Deadline::Bridge(key.0, key.1));
        }
        if let Some((conn, _)) = bridged.conn {
            bridge.connections -= 1;
            self.conns.remove(&conn);
            cx.out.close(conn, CloseReason::Unneeded);
        }
        self.dials.retain(|_, (dialing, _)| *dialing != key);
        cx.channels
            .update(key.1, |channel| channel.ext.bridges -= 1);
        cx.arm_expiry();
        self.recheck_over_limit(cx, key.0);
        self.start_queued_dial(cx, key);
    }

    /// If the bridge has room, rechecks the next channel that waits for it.
    pub(super) fn recheck_over_limit(&mut self, cx: &Context, bridge: BridgeId) {
        let bridge = &mut self.bridges[bridge.0 as usize];
        if bridge.channels.len() < cx.config.bridge_channels {
            self.rechecks.extend(bridge.over_limit.pop_first()); // B1.2
        }
    }

    pub(crate) fn close_all(&mut self, cx: &mut Context) {
        for bridge in self.ids() {
            while let Some(first) = self.bridges[bridge.0 as usize].channels.keys().next() {
                self.close_channel(cx, (bridge, *first));
            }
        }
    }
}
