//! Keeps the histories of all channels within their byte budget (spec: M3.7, L3.9).

use super::Node;
use crate::api::LagCause;
use crate::channel::channels::Eviction;
use crate::context::{Deadline, Work};
use crate::types::Now;
use crate::types::limits::BATCH;

impl Node {
    /// Evicts history until it fits into the byte budget, within the limit on work per event.
    #[inline]
    pub(super) fn enforce_budget(&mut self, now: Now) {
        if self.cx.channels.cost() > self.cx.config.history_bytes {
            self.evict(now);
        }
    }

    fn evict(&mut self, now: Now) {
        let mut needs_room = false;
        for _ in 0..BATCH {
            if !needs_room && self.cx.channels.cost() <= self.cx.config.history_bytes {
                return;
            }

            let is_new = |conn| self.sessions.is_replay_new(conn);
            match self.cx.channels.evict_one(is_new) {
                Eviction::Progress(None) => {}
                Eviction::Progress(Some((group, channel, dropped))) => {
                    needs_room = false;
                    self.ext_report_eviction(channel, &dropped);
                    self.peering
                        .links
                        .retain(&mut self.cx, group, &dropped.into());
                    self.peering.links.ext_follow_eviction(&self.cx, group);
                }
                // The socket has had no chance to take this replay.
                Eviction::PinnedBy(conn) if self.sessions.is_replay_new(conn) => break, // J3.5
                Eviction::PinnedBy(conn) => {
                    needs_room = !needs_room && self.ext_needs_room_for_replay();
                    self.sessions
                        .mark_lagging(&mut self.cx, conn, LagCause::HistoryBudget)
                }
                Eviction::NothingLeft => match self.cx.channels.awaiting_history(1).first() {
                    Some(&group) => {
                        self.sessions.end_waiting(&mut self.cx, &[group]); // W1.5
                        break;
                    }
                    None => return,
                },
            }
        }
        self.cx
            .out
            .timers
            .arm(now.mono, Deadline::Work(Work::Unfinished));
    }
}
