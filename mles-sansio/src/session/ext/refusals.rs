//! Messages that the runtime refuses (spec: E5.1, E5.2).
//!
//! A later receipt or K would confirm a refused message to a client that has missed the notice. The
//! node therefore accepts nothing more from the session until the client has answered. If the
//! connection ends before that, the node has nothing to remember.

use super::host::shortened;
use crate::context::Context;
use crate::envelope;
use crate::session::{Conn, Effect, Sessions};
use crate::types::{ConnId, Frame, GroupId, Name};

impl Sessions {
    /// The uid and the channel of a member whose next frame would be accepted as a message.
    pub(crate) fn sender(&self, conn: ConnId) -> Option<(&Name, GroupId)> {
        let session = self.session(conn)?;
        (!session.ext_may_not_send()).then_some((&session.uid, session.group))
    }

    /// Tells the [`sender`](Self::sender) of a message that it is refused.
    pub(crate) fn refuse_message(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        frame: &Frame,
        reason: &str,
    ) -> Option<Effect> {
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return None;
        };
        session.record_activity(cx.now.mono);
        session.count_usage(cx, conn, &mut self.ext.held, frame.payload.len());

        // A storage report would cover the refused number, so such a session is closed too.
        let numbering = session.ext.numbering.as_ref();
        let numbering =
            numbering.filter(|numbering| numbering.wants_refusals && numbering.reports.is_none());
        let sent = numbering.and_then(|numbering| numbering.next_sent());
        let Some(sent) = sent.filter(|_| session.is_live()) else {
            return self.host_refuses(cx, conn, Some(reason));
        };

        session.ext.is_rewinding = true;
        let line = session.gets_live_stubs().then_some(session.group);
        let notice = envelope::refusal(sent.number.get(), shortened(reason));
        self.send_in_order(cx, line, conn, notice); // E5.1
        None
    }

    /// Drops a frame that follows a refused message. The client's token ends that, and uses up the
    /// number of the refused message.
    pub(crate) fn discard_until_token(&mut self, cx: &mut Context, conn: ConnId, frame: &Frame) {
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return;
        };
        session.record_activity(cx.now.mono);
        session.skip_charge(cx, conn);

        let own = session
            .ext
            .numbering
            .as_ref()
            .and_then(|numbering| numbering.next_sent());
        let hash = core::str::from_utf8(&frame.payload)
            .ok()
            .map(envelope::sender);
        if hash == own.map(|sent| sent.sender) {
            session.ext.is_rewinding = false;
            session.next_sent(cx, &self.ext.ended_senders); // E5.2
        }
    }
}
