//! What the archive adds to the joins and messages that arrive on a link (spec: V2.3, V5, V9).

use super::history::locate_hole;
use crate::api::{ConnId, EntryId, GroupId, Name, NodeId, Record, Stats};
use crate::channel::{Channel, Mark, Noticed};
use crate::context::Context;
use crate::peering::links::Links;
use crate::peering::links::channel_sync::{ChannelSync, Source};
use crate::peering::links::link::Link;
use crate::wire::header::announces;

impl Link {
    /// Whether the next message is a copy for the archive (V9.5).
    #[inline]
    pub(crate) fn is_receiving_copies(&self) -> bool {
        self.repair
            .as_ref()
            .is_some_and(|repair| repair.is_receiving())
    }
}

impl Links {
    /// Notes the numbers that a message skips. Returns whether repair counts the message itself as lost.
    #[inline]
    pub(crate) fn check_losses(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        group: GroupId,
        entry: &Record,
        reports_losses: bool,
    ) -> bool {
        if reports_losses {
            locate_hole(cx, group, entry);
        } else {
            self.check_skip(cx, (conn, group), entry.order()); // V5.4
        }
        let has_lost = |channel: &Channel| channel.history.losses.reach(entry);
        cx.archive.repairs && cx.channels.get(group).is_some_and(has_lost)
    }

    /// Lets both ends of a link compare their archives of a channel.
    pub(crate) fn compare_again(&mut self, cx: &Context, conn: ConnId, channel: &Name) {
        self.schedule_repair(cx, Some(channel));
        self.offer_on(cx, conn, channel);
    }
}

impl ChannelSync {
    /// How much of a link's limit on retained bytes the channel may fill. A catch-up may take long, and must leave room
    /// for the other channels.
    pub(crate) fn share_of(&self, link_bytes: u64) -> u64 {
        match self.source {
            Source::Archive => link_bytes / 2,
            Source::Window | Source::FailedArchive => link_bytes,
        }
    }

    /// The link has no room for an evicted entry. The other end gets it from the archive, or learns of the loss.
    pub(crate) fn note_dropped(&mut self, stats: &mut Stats, channel: &Channel, entry: &Record) {
        let is_archived = self.peer_start.is_some() && channel.archive.survey.is_done();
        stats.link_dropped += u64::from(!is_archived);
        if !announces(&entry.frame, &entry.uid, &channel.name) {
            self.add_loss(Mark::of_entry(entry, Noticed::Earlier), false); // V5.3
        }
    }
}

pub(crate) fn note_upstream_numbers(cx: &mut Context, group: GroupId, have: &[(NodeId, u64)]) {
    let ids = have.iter().map(|(origin, seq)| EntryId::new(*origin, *seq));
    let ids = ids.take(cx.config.peering.origins + 1).collect();
    cx.channels
        .update(group, |it| it.archive.upstream_numbers = ids);
}
