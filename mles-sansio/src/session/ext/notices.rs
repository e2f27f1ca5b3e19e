//! Frames for single members of a channel: notices, and messages that some may not read (spec: V2.4,
//! V3.3, V4.5).

use alloc::vec::Vec;

use super::feed::send_to_feeds;
use super::feed_catch_up::FeedProgress;
use super::live_stubs::Item;
use crate::access::Sight;
use crate::api::Output;
use crate::context::Context;
use crate::envelope;
use crate::ext::wire::replay::{self, GAP_NOTICE};
use crate::history::IdRange;
use crate::session::{DeliveryState, Session, Sessions};
use crate::types::{ConnId, Frame, Frames, GroupId, Record};

impl Sessions {
    /// Tells the members that a link has lost messages up to this time. The link would have
    /// delivered them live whatever their dates (S1.2), so the start of a replay does not matter.
    pub(crate) fn report_live_gap(&mut self, cx: &mut Context, group: GroupId, ts: u64) {
        self.report_gap(cx, group, ts, |session| {
            session.notices_from().map(|_| session.hidden_before())
        });
    }

    /// Tells the members that the store lacks messages up to this time.
    pub(crate) fn report_restored_gap(&mut self, cx: &mut Context, group: GroupId, ts: u64) {
        self.report_gap(cx, group, ts, Session::gaps_from);
    }

    /// `concerns_from` returns the earliest date of a loss that concerns a session.
    fn report_gap(
        &mut self,
        cx: &mut Context,
        group: GroupId,
        ts: u64,
        concerns_from: fn(&Session) -> Option<u64>,
    ) {
        let channel = cx.channels.get(group).into_iter();
        for conn in channel.flat_map(|it| it.members.iter()) {
            self.note_gap_in_catch_up(conn, ts);
        }
        self.note_overtaken(group, ts);
        send_to_feeds(cx, group, (ts, ts), None, |_, _| Frame::text(GAP_NOTICE)); // Z2.4
        self.send_to_members(cx, group, |_, session| {
            let is_concerned = session.is_live() && concerns_from(session)? <= ts; // V2.4
            is_concerned.then(|| Frame::text(GAP_NOTICE).into())
        });
    }

    pub(crate) fn report_deletion_in_catch_up(
        &self,
        cx: &mut Context,
        channel: &str,
        range: IdRange,
    ) {
        for &conn in &self.ext.feeds.catching_up {
            if let Some(feed) = self.feed(conn)
                && feed.scope.hidden_before(channel).is_some()
                && let Some(catch_up) = self.session(conn).and_then(Session::catch_up)
                && catch_up
                    .feed
                    .as_ref()
                    .is_some_and(FeedProgress::is_confirmed)
            {
                let frames = crate::feed::deletion(channel, range).into();
                cx.out.emit(Output::Send { conn, frames });
            }
        }
    }

    pub(crate) fn report_deletion(&self, cx: &mut Context, group: GroupId, range: IdRange) {
        let channel = cx.channels.get(group).map_or("", |it| &it.name);
        let state = replay::state(cx.ext.deletions.digest_of(channel));
        let notice = replay::deletion_notices(&[range], &state).pop();
        self.send_to_members(cx, group, |_, session| {
            session.notices_from().filter(|_| !session.is_lagging())?;
            notice.clone().map(Into::into)
        });
    }

    /// Sends a message to the members that may read it, in place of a broadcast. `bare` is its form
    /// for members without a token.
    pub(crate) fn send_to_permitted(
        &mut self,
        cx: &mut Context,
        (group, except): (GroupId, Option<ConnId>),
        record: &Record,
        bare: &Frames,
    ) {
        let enveloped = envelope::entry(record);
        let channel = cx.channels.get(group);
        let original = channel.and_then(|channel| channel.originals().of(record));
        let mut in_line = Vec::new();
        self.send_to_members(cx, group, |conn, session| {
            let may_read = session.rights().may_read() && session.floor().admits(record); // V4.5
            let is_recipient = session.is_live() && !session.ext.is_report && Some(conn) != except;
            let sight = session.floor().sight(original); // V11.3
            if may_read && is_recipient && sight == Sight::Unknown {
                return session
                    .notices_from()
                    .map(|_| Frame::text(GAP_NOTICE).into());
            }
            let receives = may_read && is_recipient && sight == Sight::Visible;
            if receives && session.gets_live_stubs() {
                in_line.push(conn);
                return None;
            }
            receives.then(|| match session.ext.numbering {
                Some(_) => enveloped.clone().into(),
                None => bare.clone(),
            })
        });
        for conn in in_line {
            self.send_in_line(cx, group, Item::Entry(conn, record.clone()));
        }
    }

    fn send_to_members(
        &self,
        cx: &mut Context,
        group: GroupId,
        mut frames_for: impl FnMut(ConnId, &Session) -> Option<Frames>,
    ) {
        let channel = cx.channels.get(group).into_iter();
        for conn in channel.flat_map(|it| it.members.iter()) {
            if let Some(frames) = self.session(conn).and_then(|it| frames_for(conn, it)) {
                cx.out.emit(Output::Send { conn, frames });
            }
        }
    }
}

impl Session {
    /// If the session gets notices, the time from which losses concern it.
    pub(super) fn notices_from(&self) -> Option<u64> {
        self.ext.numbering.as_ref()?.notices_from
    }

    /// The earliest date for which a restored loss or message concerns the session.
    fn gaps_from(&self) -> Option<u64> {
        let from = self.notices_from()?;
        Some(if self.ext.numbering.as_ref()?.is_resumed_watcher {
            self.hidden_before()
        } else {
            from
        })
    }

    /// Whether it receives new messages.
    pub(super) fn is_live(&self) -> bool {
        use DeliveryState::{Live, Replaying};
        matches!(self.delivery, Live | Replaying { .. })
    }
}
