//! Messages that arrive on links, and their way to other links (spec: F1, S1).

use super::Links;
use crate::api::CloseReason;
use crate::channel::Dropped;
use crate::channel::accept::Accepted;
use crate::context::Context;
use crate::types::limits::AHEAD_MAX;
use crate::types::{ConnId, Entry, Frame, GroupId, Record, Violation};
use crate::wire::link_frame::Label;

impl Links {
    /// Handles a message whose payload has arrived. Returns it if it is new (S1.1).
    pub(crate) fn handle_message(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        label: Label,
        mut frame: Frame,
    ) -> Result<Option<(GroupId, Accepted)>, CloseReason> {
        let Some(link) = self.by_conn.get_mut(&conn) else {
            return Ok(None);
        };
        link.ext_complete_payload(&mut frame)
            .map_err(CloseReason::Violation)?;
        if frame.payload.len() as u64 > cx.config.peering.max_payload {
            return Err(CloseReason::Violation(Violation::LinkPayloadTooBig)); // F1.5
        }

        let name = label.channel;
        let entry = Entry {
            origin: label.origin,
            seq: label.seq,
            ts: label.ts,
            uid: label.uid,
            frame,
        };
        let record = label.ext.ext_record(entry);

        let is_ahead = label.ts > link.ts_max(cx);
        if !is_ahead {
            cx.ext_raise_counter(label.ts);
        }
        if link.ext_is_receiving_copies() {
            let result = self.ext_handle_copy(cx, conn, &name, record);
            return result.map(|()| None).map_err(CloseReason::Violation);
        }

        // F1.6: a time stamp far ahead of the other end's own clock is a violation.
        let elapsed = cx.now.mono.micros_since(link.opened_at);
        let peer_now = link.peer_clock.saturating_add(elapsed);
        if !link.ext_has_foreign_dates() && label.ts > peer_now.saturating_add(2 * AHEAD_MAX) {
            return Err(CloseReason::Violation(Violation::LinkTime)); // F1.6
        }

        // C1.5: messages before the reply to the join are ignored.
        let was_clock_set = link.was_clock_set(cx.now);
        let group = cx.channels.id(&name);
        let sync = group.and_then(|group| Some((group, link.channels.get_mut(&group)?)));
        let Some((group, sync)) = sync.filter(|(_, sync)| sync.accepts_messages()) else {
            cx.out.stats.link_ignored += 1;
            return Ok(None);
        };
        let recovering = sync.is_recovering();
        cx.out.stats.link_messages += 1;

        // A message that is far ahead of this node's clock is dropped.
        if is_ahead {
            // O1.7: this node's clock is the wrong one. The message comes again on the next link.
            if was_clock_set {
                return Err(CloseReason::Restarting);
            }
            cx.out.stats.link_ahead += 1;
            return Ok(None); // F1.6
        }

        // The other end has this message, so the link never sends it back.
        if let Some(channel) = cx.channels.get(group) {
            sync.trim_peer_versions(&channel.versions, &channel.history, cx.node_id);
            sync.record_peer_version(label.origin, label.seq); // S1.5
            link.received += 1;
            link.ext
                .ext_count_message(cx, (conn, group), sync, &self.ext, &record);
        }

        let reports_losses = link.ext_reports_losses();
        let was_lost = self.ext_check_losses(cx, conn, group, &record, reports_losses);
        let Some(accepted) = accept_from_link(cx, group, record) else {
            cx.out.stats.link_duplicates += 1;
            return Ok(None);
        };
        self.ext_after_accepting(cx, conn, &name, was_lost);

        cx.out.stats.link_accepted += 1;
        cx.out.stats.link_recovered += u64::from(recovering);
        Ok(Some((group, accepted)))
    }

    /// Marks the channel of an accepted message as ready on each of its links, except the link that
    /// the message came from. Each link's next batch takes the message from the history.
    pub(crate) fn mark_ready(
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
                let bound = sync.ext_share_of(cx.config.peering.link_bytes);
                // S1.6: the bytes retained for a link are limited.
                if link.retained_bytes > 0 && link.retained_bytes + entry.cost() > bound {
                    cx.out.stats.link_dropped += u64::from(!sync.ext_is_archived(channel));
                    sync.ext_note_dropped(channel, entry);
                } else {
                    // The entry may already be retained.
                    link.retained_bytes -= sync.retained_cost();
                    sync.retain(entry.clone());
                    link.retained_bytes += sync.retained_cost();
                }
            }
        }
    }
}

/// Adds a message to its channel, unless it is a duplicate.
#[inline]
fn accept_from_link(cx: &mut Context, group: GroupId, mut record: Record) -> Option<Accepted> {
    let own = cx.node_id;
    let origins = cx.channels.origin_limit(group, &cx.config);
    cx.channels.update(group, |channel| {
        if cx.ext.ext_is_deleted(&channel.name, &record) {
            channel.ext_skip_deleted(own, &mut record.entry, origins);
            return None;
        }
        let ext = cx.ext.ext_counters(cx.now.unix);
        channel.accept_numbered(record, own, origins, &cx.config, ext)
    })?
}
