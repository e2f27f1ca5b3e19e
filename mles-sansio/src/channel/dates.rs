//! Correction of dates that a wrong clock has given (spec: S2.5).

use crate::api::Name;

/// New dates for messages that a wrong clock has dated, in the same order (S2.5). All times are in
/// microseconds.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DateCorrection {
    /// The channel of the messages.
    pub channel: Name,
    /// Later dates are wrong.
    pub latest_right: u64,
    /// How far the latest message was ahead of the clock. All wrong dates become earlier by this.
    pub ahead: u64,
    /// No corrected date is earlier.
    pub floor: u64,
}

impl DateCorrection {
    /// The right date for a time stamp.
    #[must_use]
    pub fn apply(&self, ts: u64) -> u64 {
        if ts <= self.latest_right {
            return ts;
        }
        let date = ts.saturating_sub(self.ahead);
        date.min(self.latest_right).max(self.floor)
    }
}
