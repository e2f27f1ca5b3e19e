//! What the archive adds to the joins and messages that arrive on a link (spec: V2.3, V5, V9).

use super::history::locate_hole;
use crate::channel::Channel;
use crate::channel::ext::{Mark, Noticed};
use crate::context::Context;
use crate::peering::links::Links;
use crate::peering::links::channel_sync::ChannelSync;
use crate::peering::links::ext::Source;
use crate::peering::links::link::Link;
use crate::types::{ConnId, EntryId, GroupId, Name, NodeId, Record};
use crate::wire::header::announces;

impl Link {
    /// Whether the next message is a copy for the archive (V9.5).
    #[inline]
    pub(crate) fn ext_is_receiving_copies(&self) -> bool {
        self.ext
            .repair
            .as_ref()
            .is_some_and(|repair| repair.is_receiving())
    }
}

impl Links {
    /// Notes the numbers that a message skips. Returns whether repair counts the message itself as lost.
    #[inline]
    pub(crate) fn ext_check_losses(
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
        let has_lost = |channel: &Channel| channel.history.ext.losses.reach(entry);
        cx.ext.archive.repairs && cx.channels.get(group).is_some_and(has_lost)
    }

    /// Lets both ends of a link compare their archives of a channel.
    pub(crate) fn compare_again(&mut self, cx: &Context, conn: ConnId, channel: &Name) {
        self.schedule_repair(cx, Some(channel));
        self.ext_offer_on(cx, conn, channel);
    }
}

impl ChannelSync {
    /// How much of a link's limit on retained bytes the channel may fill. A catch-up may take long, and must leave room
    /// for the other channels.
    pub(crate) fn ext_share_of(&self, link_bytes: u64) -> u64 {
        match self.ext.source {
            Source::Archive => link_bytes / 2,
            Source::Window | Source::FailedArchive => link_bytes,
        }
    }

    /// The link has no room for an evicted entry. The other end gets it from the archive, or learns of the loss.
    pub(crate) fn ext_note_dropped(&mut self, channel: &Channel, entry: &Record) {
        if !announces(&entry.frame, &entry.uid, &channel.name) {
            self.add_loss(Mark::of_entry(entry, Noticed::Earlier), false); // V5.3
        }
    }
}

pub(crate) fn note_upstream_numbers(cx: &mut Context, group: GroupId, have: &[(NodeId, u64)]) {
    let ids = have.iter().map(|(origin, seq)| EntryId::new(*origin, *seq));
    let ids = ids.take(cx.config.peering.origins + 1).collect();
    cx.channels
        .update(group, |it| it.ext.archive.upstream_numbers = ids);
}
