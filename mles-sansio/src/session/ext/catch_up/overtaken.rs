//! Gap notices for resumed watchers when a message is older than their id (spec: V6.6).

use crate::access::{Original, Sight};
use crate::api::Output;
use crate::context::Context;
use crate::ext::wire::replay::GAP_NOTICE;
use crate::session::{Conn, Sessions};
use crate::types::{ConnId, Frame, GroupId, Record};
use crate::wire::header::announces;

impl Sessions {
    /// Call it before the broadcast of a new message, which sessions in a catch-up do not get.
    #[inline]
    pub(crate) fn note_arrival(&mut self, cx: &mut Context, group: GroupId, record: &Record) {
        if !self.ext.catch_ups.resumed_watchers.is_empty()
            && let Some(channel) = cx.channels.get(group)
            && !announces(&record.frame, &record.uid, &channel.name)
        {
            self.note_overtaken(group, record.ts);
            if record.stamp > record.ts && !channel.history.is_repeat(record) {
                let original = channel.originals().of(record);
                self.warn_of_late(cx, group, record, original);
            }
        }
    }

    /// A watcher's id does not show whether it had a late message before this server lost it.
    fn warn_of_late(
        &self,
        cx: &mut Context,
        group: GroupId,
        record: &Record,
        original: Option<Original>,
    ) {
        let of_channel = (group, ConnId(0))..=(group, ConnId(u64::MAX));
        for &(_, conn) in self.ext.catch_ups.resumed_watchers.range(of_channel) {
            if let Some(session) = self.session(conn)
                && session.is_live()
                && session.notices_from() > Some(record.ts)
                && session.floor().admits(record)
                && session.floor().sight(original) == Sight::Visible
            {
                let frames = Frame::text(GAP_NOTICE).into();
                cx.out.emit(Output::Send { conn, frames });
            }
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
