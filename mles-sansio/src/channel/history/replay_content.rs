//! The frames of a replay (spec: J2).

use alloc::vec::Vec;

use super::History;
use crate::types::{Frame, Record};

/// The frames of a replay, and the memory that only this replay holds, in bytes.
#[derive(Debug, Default)]
pub(crate) struct ReplayContent {
    pub(super) frames: Vec<Frame>,
    pub(super) evicted_cost: u64,
    /// Frames that are not in the history, which only extensions add.
    pub(super) own_cost: u64,
}

impl History {
    /// The frames of a replay, oldest first. `evicted` has the entries that were evicted since the joiner
    /// began to wait (W1.3).
    pub(crate) fn frames(
        &self,
        evicted: &[&Record],
        is_omitted: impl Fn(&Record) -> bool,
    ) -> ReplayContent {
        let mut evicted = evicted.iter().copied().peekable();
        let mut content = ReplayContent::default();
        let entries = self.lists.iter().map(|list| list.len());
        content.frames.reserve(entries.sum());
        let mut put = |record: &Record, is_evicted: bool| {
            if !is_omitted(record) && !self.ext_is_hidden(record) {
                content.frames.push(record.frame.clone()); // J2.2
                content.evicted_cost += if is_evicted { record.cost() } else { 0 };
            }
        };
        for record in self.iter() {
            while let Some(older) = evicted.next_if(|it| it.order() < record.order()) {
                put(older, true);
            }
            put(record, false);
        }
        evicted.for_each(|newer| put(newer, true));
        content
    }
}
