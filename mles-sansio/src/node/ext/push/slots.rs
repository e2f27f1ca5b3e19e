//! Decides which earlier alarm of a channel a notification may replace (spec: N2.7).

use alloc::vec::Vec;

use super::message::Shown;
use crate::alert::Priority;
use crate::push::{ALARM_SLOTS, Preview};

/// An urgent alarm keeps its slot for this long, in microseconds. Without a limit, old ones would
/// leave all other alarms a single slot.
const PROTECTED: u64 = 24 * 60 * 60 * 1_000_000;

#[derive(Clone, Default, Hash)]
pub(super) struct Slots {
    /// The number of the slot that is used first.
    first: u8,
    /// The slots in use with their latest notifications, oldest first.
    used: Vec<(u8, Shown)>,
}

impl Slots {
    /// With a fixed first slot, each restart would replace the first alarm of the last run.
    pub(super) fn new(seed: u64) -> Self {
        Self {
            first: (seed % u64::from(ALARM_SLOTS)) as u8,
            used: Vec::new(),
        }
    }

    /// Whether a message calms an alarm that the devices have got.
    pub(super) fn is_calmed_by(&self, message: &Preview) -> bool {
        let mut sent = self.used.iter().map(|(_, sent)| &sent.preview);
        !message.is_alarm() && sent.any(|alarm| alarm.is_alarm() && message.updates(alarm))
    }

    /// An update takes the slot of its alarm. Another message takes a free slot, or else the oldest
    /// one without a recent urgent alarm, or else the oldest one.
    pub(super) fn take(&mut self, message: &Shown) -> u8 {
        let count = self.used.len() as u8;
        let sent = || self.used.iter().map(|(_, sent)| sent);
        let may_yield = |sent: &Shown| {
            sent.preview.priority < Priority::Urgent || sent.ts + PROTECTED < message.ts
        };
        let updated = sent().position(|sent| message.preview.updates(&sent.preview));
        let displaced = (count == ALARM_SLOTS).then(|| sent().position(may_yield).unwrap_or(0));
        let slot = match updated.or(displaced) {
            Some(index) => self.used.remove(index).0,
            None => (self.first + count) % ALARM_SLOTS,
        };
        self.used.push((slot, message.clone()));
        slot
    }
}
