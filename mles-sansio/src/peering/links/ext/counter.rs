//! Two ends of a link that share their counter, and need not agree on the date (spec: V8.5).

use alloc::vec::Vec;
use core::time::Duration;

use crate::context::Context;
use crate::ext::clock::{DATE_PRECISION, LATEST, TOLERANCE};
use crate::peering::links::Links;
use crate::peering::links::link::{Control, Link};
use crate::types::{ConnId, Instant, NodeId, Violation};
use crate::wire::ext::Counter;
use crate::wire::link_frame::LinkFrame;

/// What the other end knows of this node.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SharedCounter {
    at: Instant,
    counter: u64,
    date: u64,
}

/// What a link shows about the clock at its other end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerClock {
    /// The node at that end.
    pub node: NodeId,
    /// How far its clock is ahead of this node's clock, in microseconds.
    pub lead: i64,
    /// How long new messages have to wait, because that node shares no counter (F1.6).
    pub delay: Duration,
}

impl SharedCounter {
    /// `counter` is that of the other end.
    pub(crate) fn new(cx: &Context, counter: u64) -> Self {
        Self {
            at: cx.now.mono,
            counter,
            date: cx.now.unix,
        }
    }

    fn is_outdated(&self, cx: &Context) -> bool {
        let elapsed = cx.now.mono.micros_since(self.at);
        cx.ext.clock.counter() > self.counter + elapsed + TOLERANCE
            || cx.now.unix.abs_diff(self.date + elapsed) > DATE_PRECISION
    }
}

impl Link {
    #[inline]
    pub(crate) fn ext_latest_position(&self) -> Option<u64> {
        self.ext_shares_counter().then_some(LATEST - 1)
    }

    pub(crate) fn peer_clock(&self, cx: &Context) -> PeerClock {
        let elapsed = cx.now.mono.micros_since(self.clocks_read_at);
        let waiting = cx.ext.clock.counter().saturating_sub(self.ts_max(cx));
        PeerClock {
            node: self.node_id,
            lead: (self.peer_clock + elapsed).wrapping_sub(cx.now.unix) as i64,
            delay: Duration::from_micros(waiting),
        }
    }
}

impl Links {
    /// Tells every link's other end if the counter has jumped, or if the clock was set.
    pub(crate) fn share_counter(&mut self, cx: &Context) {
        for conn in Vec::from_iter(self.by_conn.keys().copied()) {
            self.ext_share_counter_on(cx, conn);
        }
    }

    pub(crate) fn ext_share_counter_on(&mut self, cx: &Context, conn: ConnId) {
        if let Some(link) = self.by_conn.get_mut(&conn)
            && let Some(shared) = link.ext.counter
            // A shared database can't keep a counter running, or tell when it has jumped.
            && (shared.is_outdated(cx) || link.node_id.is_backbone())
            && !link.control_queue.contains(&Control::Ext)
        {
            link.queue_control(Control::Ext);
            self.pending.insert(conn);
        }
    }

    pub(crate) fn handle_counter(
        &mut self,
        cx: &mut Context,
        conn: ConnId,
        counter: u64,
        ts: u64,
    ) -> Result<(), Violation> {
        let link = self.by_conn.get_mut(&conn);
        let link = link.filter(|link| link.ext.counter.is_some());
        let link = link.ok_or(Violation::LinkFrame)?;

        (link.peer_clock, link.clocks_read_at) = (ts, cx.now.mono);
        cx.ext_raise_counter(counter);
        Ok(())
    }
}

/// The frame that tells a link's other end the counter and the clock.
pub(crate) fn ext_control_frame(cx: &Context, link: &mut Link) -> LinkFrame {
    let counter = cx.ext.clock.counter();
    link.ext.counter = Some(SharedCounter::new(cx, counter));
    LinkFrame::Ext(Counter {
        uid: cx.node_id,
        counter,
        ts: cx.now.unix,
    })
}
