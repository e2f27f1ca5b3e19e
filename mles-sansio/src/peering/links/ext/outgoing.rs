//! What the extensions add to a link's batch (spec: V5, V9, V10.6, Z5).

use alloc::vec::Vec;

use super::history::lost_frame;
use super::names::NameSync;
use super::parts::OutgoingParts;
use crate::channel::ext::Mark;
use crate::context::Context;
use crate::peering::links::Links;
use crate::peering::links::link::Link;
use crate::peering::links::outgoing::Batch;
use crate::types::{ConnId, GroupId, Name, Record};

impl Links {
    /// Adds the frames that precede those of channels.
    #[inline]
    pub(crate) fn ext_write_deletions_and_names(
        &mut self,
        cx: &Context,
        conn: ConnId,
        batch: &mut Batch,
    ) {
        let link = self.by_conn.get_mut(&conn);
        if let Some(sync) = link.and_then(|link| link.ext.deletions.as_mut()) {
            // No frame of a channel overtakes these, because they fill the batch.
            while sync.is_due
                && !batch.is_full()
                && let Some(frame) = sync.next_frame(cx, conn)
            {
                batch.put(frame); // V5.2
            }
        }
        if !batch.is_full() {
            self.write_names(cx, conn, batch);
        }
    }

    /// Adds the frames that follow those of channels.
    #[inline]
    pub(crate) fn ext_write_repair_and_part(
        &mut self,
        cx: &Context,
        conn: ConnId,
        batch: &mut Batch,
    ) {
        self.write_repair(cx, conn, batch);
        if let Some(link) = self.by_conn.get_mut(&conn) {
            link.write_part(cx, batch);
        }
    }

    /// Holds back the frames of a channel, which begin at `start`, if they contain a large payload.
    #[inline]
    pub(crate) fn ext_hold_large_payload(
        &mut self,
        cx: &Context,
        conn: ConnId,
        channel: &Name,
        batch: &mut Batch,
        start: usize,
    ) {
        if let Some(link) = self.by_conn.get_mut(&conn) {
            link.ext.outgoing_parts.divert(cx, channel, batch, start);
        }
    }
}

impl Link {
    #[inline]
    pub(crate) fn ext_has_work(&self) -> bool {
        self.ext.deletions.is_some_and(|sync| sync.is_due)
            || self.ext.names.as_ref().is_some_and(NameSync::has_work)
            || self.ext.outgoing_parts.is_busy()
            || self
                .ext
                .repair
                .as_ref()
                .is_some_and(|repair| repair.has_work)
    }
}

impl OutgoingParts {
    /// Makes a channel wait if its next message needs a transfer of its own. Returns whether it does.
    #[inline]
    pub(crate) fn postpone(&mut self, group: GroupId, next: &Record) -> bool {
        let must_wait = self.delays(next);
        if must_wait {
            self.wait(group);
        }
        must_wait
    }
}

impl Batch {
    #[inline]
    pub(crate) fn put_losses(&mut self, cx: &Context, group: GroupId, losses: Vec<Mark>) {
        if let Some(frame) = lost_frame(cx, group, losses) {
            self.put(frame);
        }
    }
}
