//! Messages that the runtime refuses (spec: E5.1, E5.2).
//!
//! A later receipt or K would confirm a refused message to a client that has missed the notice. The
//! node therefore accepts nothing more from the session until the client has answered with its
//! placeholder. If the connection ends before that, the node has nothing to remember.

use super::host::shortened;
use crate::context::Context;
use crate::envelope;
use crate::session::{Conn, Effect, Session, Sessions};
use crate::types::{ConnId, Frame, GroupId, Name};

impl Session {
    #[inline]
    pub(super) fn is_placeholder(&self, frame: &Frame) -> bool {
        let placeholder = self
            .ext
            .numbering
            .as_ref()
            .and_then(|numbering| numbering.placeholder.as_ref());
        placeholder.is_some_and(|text| frame.payload == text.as_bytes())
    }
}

impl Sessions {
    /// The uid and the channel of a member, if this frame would be accepted as its message.
    pub(crate) fn sender(&self, conn: ConnId, frame: &Frame) -> Option<(&Name, GroupId)> {
        let session = self
            .session(conn)
            .filter(|session| !session.ext_rejects(frame))?;
        Some((&session.uid, session.group))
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
        let numbering = numbering
            .filter(|numbering| numbering.placeholder.is_some() && numbering.reports.is_none());
        let Some(number) = numbering.map(|numbering| numbering.next_number()) else {
            return self.host_refuses(cx, conn, Some(reason));
        };

        // A lagging session gets no frames. Its client sends the message again on its next connection.
        if !session.is_live() {
            return self.host_refuses(cx, conn, None);
        }

        session.ext.is_rewinding = true;
        let line = session.gets_live_stubs().then_some(session.group);
        self.send_in_order(cx, line, conn, envelope::refusal(number, shortened(reason))); // E5.1
        None
    }

    /// Drops a frame that follows a refused message. The placeholder ends that, and uses up the
    /// number of the refused message.
    pub(crate) fn drop_until_placeholder(&mut self, cx: &mut Context, conn: ConnId, frame: &Frame) {
        let Some(Conn::Joined(session)) = self.conns.get_mut(&conn) else {
            return;
        };
        session.record_activity(cx.now.mono);
        session.skip_charge(cx, conn);

        if session.is_placeholder(frame) {
            session.ext.is_rewinding = false;
            session.next_sent(cx, &self.ext.ended_senders); // E5.2
        }
    }
}
