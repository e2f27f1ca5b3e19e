//! Messages over bridges, in both directions (spec: B1.4 to B1.9).

use alloc::vec::Vec;
use core::time::Duration;

use super::channel::{BridgedChannel, Deferral};
use super::{Bridges, Message};
use crate::api::{BridgeTrouble, CloseReason, Output};
use crate::client::{Age, ClientInput, ClientNotice, ClientOutput, Delivery, End, Goodbye, digest};
use crate::context::Context;
use crate::ext::ids::BridgedChannelId;
use crate::types::{BridgeId, Entry, Frame, GroupId, Violation};
use crate::wire::header;

impl Bridges {
    /// Passes an input to the client of a bridged channel and executes its outputs.
    pub(super) fn drive_client(
        &mut self,
        cx: &mut Context,
        key: BridgedChannelId,
        input: ClientInput,
    ) {
        if let Some(bridged) = self.channel_mut(key) {
            let outputs: Vec<_> = bridged.client.step(cx.now, input).collect();
            self.execute_client_outputs(cx, key, outputs);
        }
    }

    pub(super) fn execute_client_outputs(
        &mut self,
        cx: &mut Context,
        key: BridgedChannelId,
        outputs: impl IntoIterator<Item = ClientOutput>,
    ) {
        let (mut frames, mut pings) = (Vec::new(), false);
        for output in outputs {
            match output {
                ClientOutput::Dial { conn } => self.dial(cx, key, conn),
                ClientOutput::Send { frame, .. } => frames.push(frame),
                ClientOutput::Ping { .. } => pings = true,
                ClientOutput::Deliver { delivery, .. } => self.receive(cx, key, delivery),
                ClientOutput::Refused { .. }
                | ClientOutput::Skipped { .. }
                | ClientOutput::Rejected { .. } => cx.out.stats.bridge_dropped += 1,
                ClientOutput::Notice(notice) => self.handle_client_notice(cx, key, notice),
                ClientOutput::Drop { conn } => {
                    let open = self.channel_mut(key).and_then(|it| it.conn);
                    match open.filter(|(_, client_conn)| *client_conn == conn) {
                        Some((conn, _)) => {
                            cx.out
                                .close(conn, CloseReason::Violation(Violation::NoAnswer));
                            self.handle_closed(cx, conn, Goodbye::Lost);
                        }
                        // The connection has no id at the node yet, as it is being dialed.
                        None => self.abandon_dial(cx, key),
                    }
                }
                // This client is never asked to finish.
                ClientOutput::Close { .. } | ClientOutput::Room => {}
                // A bridge does not enable these outputs.
                ClientOutput::Deleted(_)
                | ClientOutput::Advanced(_)
                | ClientOutput::Stored(_)
                | ClientOutput::NotStored(_) => {}
            }
        }
        let Some(bridged) = self.channel_mut(key) else {
            return;
        };
        if let Some((conn, _)) = bridged.conn.filter(|_| !frames.is_empty()) {
            cx.out.stats.bridge_sent += frames.len() as u64;
            let frames = frames.into();
            cx.out.emit(Output::Replay { conn, frames });
        }
        if let Some((conn, _)) = bridged.conn.filter(|_| pings) {
            cx.out.emit(Output::Ping { conn });
        }
        bridged.arm_timer(cx, key);
    }

    pub(super) fn handle_client_notice(
        &mut self,
        cx: &mut Context,
        key: BridgedChannelId,
        notice: ClientNotice,
    ) {
        match notice {
            ClientNotice::CaughtUp { .. } => {
                let frames = self.channel_mut(key).map(BridgedChannel::end_catch_up);
                for frame in frames.into_iter().flatten() {
                    let channel = cx.channels.get(key.1).map_or("", |it| &it.name);
                    // V3.5
                    if !cx.ext.deletions.has_payload(channel, &frame) {
                        self.queue_frame(cx, key, frame);
                    }
                }
            }
            ClientNotice::Ended(end) => {
                let bridge = self.bridge_mut(key);
                if let Some(bridged) = bridge.channels.get_mut(&key.1) {
                    let longest = bridged.client.longest_unconfirmed().filter(|it| *it > 0);
                    if let (End::Refused { code: 1009 }, Some(longest)) = (end, longest) {
                        bridge.rejected_length = bridge.rejected_length.min(longest); // B1.10
                    }
                    let at = cx.now.mono + REFUSED_RETRY;
                    bridged.client.retry_at(at, bridge.rejected_length);
                }
                if let End::Refused { code } = end {
                    self.report(cx, key, BridgeTrouble::Refused(code));
                }
            }
            ClientNotice::Connected
            | ClientNotice::Waiting { .. }
            | ClientNotice::Resumed { .. } => {}
        }
    }

    /// Sends an accepted message over all bridges, except the one that it came from (B1.4).
    pub(crate) fn send(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        entry: &Entry,
        from: Option<BridgeId>,
    ) {
        for id in self.ids() {
            let key = (id, group);
            let bridge = self.bridge_mut(key);
            // B1.4, B1.5: nothing is sent back to the server that it came from.
            if from == Some(key.0) || bridge.name == entry.uid {
                continue;
            }
            let Some(bridged) = bridge.channels.get_mut(&group) else {
                continue;
            };
            match bridged.defer(&entry.frame) {
                Deferral::SendNow => self.queue_frame(cx, key, entry.frame.clone()),
                Deferral::Deferred => {}
                Deferral::Dropped => cx.out.stats.bridge_dropped += 1,
            }
        }
    }

    /// Queues a message, unless it is too long for the server.
    pub(super) fn queue_frame(&mut self, cx: &mut Context, key: BridgedChannelId, frame: Frame) {
        match frame.payload.len() < self.bridge_mut(key).rejected_length {
            true => self.drive_client(cx, key, ClientInput::Send { frame }),
            false => cx.out.stats.bridge_dropped += 1,
        }
    }

    /// Keeps a message that is new to the client for the node, unless the node had it before (B1.5).
    fn receive(&mut self, cx: &mut Context, from: BridgedChannelId, delivery: Delivery) {
        let digest_key = self.digest_key;
        let bridge = self.bridge_mut(from);
        let Some(bridged) = bridge.channels.get_mut(&from.1) else {
            return;
        };
        let channel = &bridged.client.config().channel;
        let (uid, frame) = match &delivery.joined {
            Some(uid) => (uid.clone(), header::announcement(uid, channel)), // A3, J3.1
            None => (bridge.name.clone(), delivery.frame),
        };
        cx.out.stats.bridge_messages += 1;
        let digest = digest(&digest_key, &frame);
        let is_deleted = delivery.age != Age::Live && cx.ext.deletions.has_payload(channel, &frame); // V3.5
        // B1.6: what both histories had at the first connection is not new.
        if bridged.is_in_both_histories(digest) || bridged.is_own(&uid) || is_deleted {
            cx.out.stats.bridge_known += 1;
            return;
        }
        self.arrived.push_back(Message {
            from,
            uid,
            frame,
            digest,
            is_announcement: delivery.joined.is_some(),
            is_live: delivery.age == Age::Live,
        });
    }

    /// The next message to accept. The one before it has to be in the history by now, so that
    /// repeated announcements are noticed.
    pub(crate) fn next_message(&mut self, cx: &mut Context) -> Option<Message> {
        loop {
            let message = self.arrived.pop_front()?;
            let history = &cx.channels.get(message.from.1)?.history;
            let loop_guard = &mut self.channel_mut(message.from)?.loop_guard;
            // B1.6: the channel knows this member already.
            if message.is_announcement && history.has_announcement(&message.uid) {
                cx.out.stats.bridge_known += 1;
            } else if message.is_live && loop_guard.is_loop(cx.now.mono, message.digest) {
                cx.out.stats.bridge_repeats += 1;
                self.report(cx, message.from, BridgeTrouble::Loop); // B1.9
            } else {
                return Some(message);
            }
        }
    }
}

/// Delay before a retry when the server refused the client for good (B1.10).
const REFUSED_RETRY: Duration = Duration::from_secs(5 * 60);
