//! Gap notices for resumed watchers when a message is older than their id (spec: V6.6).

use crate::access::Sight;
use crate::api::Output;
use crate::channel::Channel;
use crate::channel::ext::Delivery;
use crate::context::Context;
use crate::ext::wire::replay::GAP_NOTICE;
use crate::session::{Conn, Sessions};
use crate::types::{ConnId, Frame, GroupId, Record};
use crate::wire::header::announces;

impl Sessions {
    /// Call it before the broadcast of a new message, which sessions in a catch-up do not get.
    #[inline]
    pub(crate) fn note_arrival(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        record: &Record,
        delivery: &Delivery,
    ) {
        if !self.ext.catch_ups.resumed_watchers.is_empty()
            && let Some(channel) = cx.channels.get(group)
            && !announces(&record.frame, &record.uid, &channel.name)
        {
            self.note_overtaken(group, record.ts);
            let is_late = record.stamp > record.ts || delivery.is_recovered;
            if is_late && delivery.repeat.is_none() {
                for conn in self.watchers_past(group, channel, record) {
                    let frames = Frame::text(GAP_NOTICE).into();
                    cx.out.emit(Output::Send { conn, frames });
                }
            }
        }
    }

    /// The live watchers that get a late message although their id is newer. The id does not show
    /// whether a watcher had the message before this server lost it.
    fn watchers_past(
        &self,
        group: GroupId,
        channel: &Channel,
        record: &Record,
    ) -> impl Iterator<Item = ConnId> {
        let of_channel = (group, ConnId(0))..=(group, ConnId(u64::MAX));
        let watchers = self.ext.catch_ups.resumed_watchers.range(of_channel);
        let originals = channel.originals();
        watchers.map(|(_, conn)| *conn).filter(move |conn| {
            self.session(*conn).is_some_and(|session| {
                session.is_live()
                    && session.notices_from() > Some(record.ts)
                    && session.floor().admits(record)
                    && originals.sight(session.floor(), record) == Sight::Visible
            })
        })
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
