//! Lagging sessions: members that read too slowly (spec: L2, L3).

use super::{DeliveryState, Sessions};
use crate::api::{Action, ConnId, LagCause, Notice};
use crate::context::Context;

impl Sessions {
    pub(super) fn is_lagging(&self, conn: ConnId) -> bool {
        self.session(conn)
            .is_some_and(|session| matches!(session.delivery, DeliveryState::Lagging))
    }

    /// Marks a session as lagging. It gets nothing more (L2.4).
    pub(crate) fn mark_lagging(&mut self, cx: &mut Context, conn: ConnId, cause: LagCause) {
        self.stop_waiting(cx, conn);
        self.end_replay(cx, conn);
        let Some(session) = self.session_mut(conn) else {
            return;
        };
        if let DeliveryState::Lagging = session.delivery {
            return;
        }
        session.delivery = DeliveryState::Lagging;
        let group = session.group;
        cx.out.stats.lagging += 1;
        cx.out.stats.lagged += 1;
        cx.out.emit(Action::Leave { conn, group });
        cx.out.emit(Action::Discard { conn });
        cx.out.notice(Notice::Lagging { conn, cause });
    }
}
