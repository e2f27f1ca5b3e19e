//! Gap notices for resumed watchers whose catch-up omits a message by its date (spec: V6.6).

use crate::context::Context;
use crate::session::{Conn, Sessions};
use crate::types::{ConnId, GroupId, Record};
use crate::wire::header::announces;

impl Sessions {
    /// Applies `note_overtaken` to a new message, of which sessions in a catch-up get no broadcast.
    #[inline]
    pub(crate) fn note_arrival(&mut self, cx: &Context, group: GroupId, record: &Record) {
        if !self.ext.catch_ups.resumed_watchers.is_empty()
            && let Some(channel) = cx.channels.get(group)
            && !announces(&record.frame, &record.uid, &channel.name)
        {
            self.note_overtaken(group, record.ts);
        }
    }

    /// A message or a loss with this date is new. A resumed watcher gets a notice before its next
    /// batch if the date is before the start of its replay, and is not hidden from it.
    pub(crate) fn note_overtaken(&mut self, group: GroupId, ts: u64) {
        let of_channel = (group, ConnId(0))..=(group, ConnId(u64::MAX));
        for (_, conn) in self.ext.catch_ups.resumed_watchers.range(of_channel) {
            if let Some(Conn::Joined(session)) = self.conns.get_mut(conn)
                && session.hidden_before() <= ts
                && let Some(catch_up) = session.catch_up_mut()
            {
                catch_up.has_new_gap |= ts < catch_up.plan.floor;
            }
        }
    }
}
