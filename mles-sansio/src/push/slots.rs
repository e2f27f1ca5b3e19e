//! Decides which earlier alarm of a channel a notification may replace (spec: N2.7).

use alloc::vec::Vec;

use super::{ALARM_SLOTS, Preview};
use crate::Arc;

#[derive(Clone, Default, Hash)]
pub(super) struct Slots {
    /// The number of the slot that is used first.
    first: u8,
    /// The slots in use with their latest notifications, oldest first.
    used: Vec<(u8, Arc<Preview>)>,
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
        let mut alarms = self.used.iter().filter(|(_, sent)| sent.is_alarm());
        !message.is_alarm() && alarms.any(|(_, alarm)| message.updates(alarm))
    }

    /// An update takes the slot of its alarm. Another message takes a free slot, or the oldest one.
    pub(super) fn take(&mut self, message: &Arc<Preview>) -> u8 {
        let count = self.used.len() as u8;
        let updated = self.used.iter().position(|(_, sent)| message.updates(sent));
        let slot = match updated.or((count == ALARM_SLOTS).then_some(0)) {
            Some(index) => self.used.remove(index).0,
            None => (self.first + count) % ALARM_SLOTS,
        };
        self.used.push((slot, message.clone()));
        slot
    }
}
