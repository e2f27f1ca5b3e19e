//! Messages that arrive on links, and their way to other links (spec: F1, S1).

use super::Links;
use super::channel_sync::Source;
use super::ext::history::locate_hole;
use crate::api::limits::AHEAD_MAX;
use crate::api::{Closing, ConnId, Entry, Frame, GroupId, Record, Sent, Violation};
use crate::channel::accept::Accepted;
use crate::channel::{Dropped, ENTRY_COST, Mark, Noticed};
use crate::context::Context;
use crate::wire::header::announces;
use crate::wire::link_frame::Label;

impl Links {
    /// Handles a message whose payload has arrived. Returns it if it is new (S1.1).
    pub(crate) fn handle_message(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        (label, sent): (Label, Option<Sent>),
        mut frame: Frame,
    ) -> Result<Option<(GroupId, Accepted)>, Closing> {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return Ok(None);
        };
        link.incoming_parts
            .complete(&mut frame)
            .map_err(Closing::Violation)?;
        if frame.payload.len() as u64 > cx.config.peering.max_payload {
            return Err(Closing::Violation(Violation::LinkPayloadTooBig)); // F1.5
        }
        if link
            .repair
            .as_ref()
            .is_some_and(|repair| repair.is_receiving())
        {
            let Label {
                uid,
                channel,
                origin,
                seq,
                ts,
            } = label;
            let entry = Entry {
                origin,
                seq,
                ts,
                uid,
                frame,
            };
            let result = self.handle_copy(cx, conn, &channel, Record { entry, sent }); // V9.5
            return result.map(|()| None).map_err(Closing::Violation);
        }
        let elapsed = cx.now.mono.micros_since(link.opened_at);
        let peer_now = link.peer_clock.saturating_add(elapsed);
        // F1.6: a database passes on what any server gave it.
        if label.ts > peer_now.saturating_add(2 * AHEAD_MAX) && !link.node_id.is_backbone() {
            return Err(Closing::Violation(Violation::LinkTime)); // F1.6
        }
        let group = cx.channels.id(&label.channel);
        let sync = group.and_then(|group| Some((group, link.channels.get(&group)?)));
        // Messages before the reply are ignored (C1.5).
        let Some((group, sync)) = sync.filter(|(_, sync)| sync.accepts_messages()) else {
            cx.out.stats.link_ignored += 1;
            return Ok(None);
        };
        let recovering = sync.is_recovering();
        cx.out.stats.link_messages += 1;
        if label.ts > cx.now.unix.saturating_add(AHEAD_MAX) {
            // O1.7: this node's clock is the wrong one. The message comes again on the next link.
            if link.was_clock_set(cx.now) {
                return Err(Closing::Restarting);
            }
            cx.out.stats.link_ahead += 1;
            return Ok(None); // F1.6
        }
        let own = cx.node_id;
        let most = cx.channels.origin_limit(group, &cx.config);
        if let Some(sync) = link.channels.get_mut(&group)
            && let Some(channel) = cx.channels.get(group)
        {
            sync.trim_peer_versions(&channel.versions, &channel.history, own);
            sync.record_peer_version(label.origin, label.seq); // S1.5
            link.received += 1;
            if sync.peer_start.is_some() {
                let cost = ENTRY_COST + (label.uid.len() + frame.payload.len()) as u64;
                link.pause.count(cx, (conn, group), self.backlog, cost);
            }
        }
        let reports_losses = link.deletions.is_some();
        let mut entry = Entry {
            origin: label.origin,
            seq: label.seq,
            ts: label.ts,
            uid: label.uid,
            frame,
        };
        match reports_losses {
            true => locate_hole(cx, group, &entry),
            false => _ = self.check_skip(cx, (conn, group), entry.order()), // V5.4
        }
        let was_lost = cx.archive.repairs
            && cx
                .channels
                .get(group)
                .is_some_and(|channel| channel.history.losses.reach(&entry));
        let is_deleted = cx.deletions.find(&label.channel, entry.id()).is_some();
        let accepted = cx.channels.update(group, |channel| {
            // V3.1
            if is_deleted {
                if !channel.has_accepted(own, &entry) {
                    channel.count_as_accepted(own, &mut entry, most);
                }
                return None;
            }
            channel.accept_numbered(
                cx.now,
                own,
                Record { entry, sent },
                most,
                &mut cx.stamps,
                &cx.config,
            )
        });
        let Some(accepted) = accepted.flatten() else {
            cx.out.stats.link_duplicates += 1;
            return Ok(None);
        };
        // V9.11: the hole may be filled now, and the sender's own archive may lack the message.
        if was_lost {
            self.schedule_repair(cx, Some(&label.channel));
            self.offer_on(cx, conn, &label.channel);
        }
        cx.out.stats.link_accepted += 1;
        cx.out.stats.link_recovered += u64::from(recovering);
        Ok(Some((group, accepted)))
    }

    /// Queues an accepted message on all links on which its channel is joined, except the one that
    /// it came from.
    pub(crate) fn send(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        entry: &Record,
        from: Option<ConnId>,
        dropped: &Dropped,
    ) {
        self.queue_on_links(cx, group, from, |sync| sync.add_accepted(entry));
        self.retain(cx, group, dropped);
    }

    /// Retains evicted entries for the links that still have to send them, within their limits
    /// (S1.6).
    pub(crate) fn retain(&mut self, cx: &mut Context, group: GroupId, dropped: &Dropped) {
        let Some(channel) = cx.channels.get(group) else {
            return;
        };
        for entry in dropped.iter() {
            for conn in &channel.links {
                let Some(link) = self.by_conn.get_mut(conn) else {
                    continue;
                };
                let sync = link.channels.get_mut(&group);
                let Some(sync) = sync.filter(|sync| sync.needs(entry)) else {
                    continue;
                };
                // A catch-up may take long, and must leave room for the other channels.
                let bound = match sync.source {
                    Source::Archive => cx.config.peering.link_bytes / 2,
                    Source::Window | Source::FailedArchive => cx.config.peering.link_bytes,
                };
                // S1.6: the bytes retained for a link are limited.
                if link.retained_bytes > 0 && link.retained_bytes + entry.cost() > bound {
                    let is_archived = sync.peer_start.is_some() && channel.archive.survey.is_done();
                    cx.out.stats.link_dropped += u64::from(!is_archived);
                    if !announces(&entry.frame, &entry.uid, &channel.name) {
                        sync.add_loss(Mark::of_entry(entry, Noticed::Earlier), false); // V5.3
                    }
                } else {
                    // A refilled window can evict the same entry again.
                    link.retained_bytes -= sync.retained();
                    sync.retain(entry.clone());
                    link.retained_bytes += sync.retained();
                }
            }
        }
    }
}
