//! Lagging sessions: members that read too slowly (spec: L2, L3).

use super::{DeliveryState, Sessions};
use crate::api::{LagCause, Notice, Output};
use crate::context::Context;
use crate::types::ConnId;

impl Sessions {
    /// Marks a session as lagging. It gets nothing more (L2.4).
    pub(crate) fn mark_lagging(&mut self, cx: &mut Context, conn: ConnId, cause: LagCause) {
        self.ext_end_catch_up(cx, conn);
        let Some(session) = self.session_mut(conn).filter(|it| !it.is_lagging()) else {
            return;
        };
        session.stop_waiting(cx, conn);
        session.end_replay(cx, conn);
        session.delivery = DeliveryState::Lagging;
        let group = session.delivery_group();
        cx.out.stats.lagging += 1;
        cx.out.stats.lagged += 1;
        cx.out.emit(Output::Leave { conn, group });
        cx.out.emit(Output::Discard { conn });
        cx.out.notice(Notice::Lagging { conn, cause });
    }
}
