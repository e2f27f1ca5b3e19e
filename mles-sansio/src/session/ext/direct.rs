//! Messages of the runtime to one member, outside the history (spec: E5.4).

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::api::Output;
use crate::context::Context;
use crate::envelope::{self, DIRECT_RUN_MASK, DIRECT_SERVER};
use crate::session::Sessions;
use crate::types::{ConnId, Entry, EntryId, Frame, Name, NodeId, Record};

/// The direct messages of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct DirectMessages {
    count: u64,
    /// The frames for members whose replay has not begun, because no frame may precede the token (E1.1).
    held: BTreeMap<ConnId, Vec<Frame>>,
}

impl Sessions {
    /// Returns whether the message is on its way.
    pub(crate) fn send_direct(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        uid: Name,
        frame: Frame,
    ) -> bool {
        let member = self.session(conn);
        let Some(session) =
            member.filter(|session| session.ext.feed.is_none() && !session.is_lagging())
        else {
            return false;
        };
        let is_live = session.is_live();
        let frame = match session.ext.numbering {
            Some(_) => envelope::entry(&self.ext.direct.record(cx, uid, frame)),
            None => frame,
        };

        self.ext.direct.held.entry(conn).or_default().push(frame);
        if is_live {
            self.ext.direct.release(cx, conn);
        }
        true
    }
}

impl DirectMessages {
    /// Sends a member the frames that have waited for its replay.
    #[inline]
    pub(crate) fn release(&mut self, cx: &mut Context, conn: ConnId) {
        for frame in self.held.remove(&conn).into_iter().flatten() {
            let frames = frame.into();
            cx.out.emit(Output::Send { conn, frames });
        }
    }

    #[inline]
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.held.remove(&conn);
    }

    /// Gives a message an id that belongs to no channel.
    fn record(&mut self, cx: &Context, uid: Name, frame: Frame) -> Record {
        self.count += 1;
        let server = DIRECT_SERVER | EntryId::new(cx.node_id, 0).server & DIRECT_RUN_MASK;
        let ts = cx.ext.clock.counter();
        let entry = Entry {
            origin: NodeId(u128::from(server) << 80),
            seq: self.count,
            ts,
            uid,
            frame,
        };

        Record {
            entry,
            sent: None,
            stamp: 0,
            other_date: cx.ext.clock.other_date(ts, cx.now.unix),
        }
    }
}
