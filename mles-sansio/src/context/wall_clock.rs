//! What the node has seen of its wall clock, which may be wrong or not set yet.

use core::time::Duration;

use crate::api::limits::AHEAD_MAX;
use crate::api::{Instant, Now};

#[derive(Clone, Debug, Default)]
pub(crate) struct WallClock {
    /// Both clocks at the last event.
    last_event: Option<Now>,
    /// The latest date that the wall clock has shown.
    latest: u64,
    /// When it last jumped forward.
    jumped_at: Option<Instant>,
    /// The date at the first event.
    pub(crate) started: u64,
    /// The earliest date that the wall clock has shown.
    pub(crate) earliest: u64,
}

impl WallClock {
    /// Compares both clocks with those of the last event. Returns whether the wall clock has jumped forward.
    pub(crate) fn observe(&mut self, now: Now) -> bool {
        self.latest = self.latest.max(now.unix);
        if let Some(last) = self.last_event.replace(now) {
            self.earliest = self.earliest.min(now.unix);
            let expected = last.unix.saturating_add(now.mono.micros_since(last.mono));
            if now.unix.saturating_sub(expected) >= JUMP {
                self.jumped_at = Some(last.mono);
                return true;
            }
        } else {
            (self.started, self.earliest) = (now.unix, now.unix);
        }
        false
    }

    /// When history expires again, if it lasts `after`: a machine may run for a while before it knows
    /// the date, and history does not age by the correction.
    pub(crate) fn expiry_paused_until(&self, after: Duration) -> Instant {
        self.jumped_at.map_or(Instant::default(), |at| at + after)
    }

    /// Microseconds until the clock is right and dates far ahead of it are wrong, provided that a
    /// peer agrees with it (S2.5).
    pub(crate) fn trusted_in(&self, now: Now) -> u64 {
        // S2.5: it was set back from such a date.
        if self.latest > now.unix.saturating_add(AHEAD_MAX) {
            return 0;
        }
        let steady = now.mono.micros_since(self.jumped_at.unwrap_or_default());
        STEADY.saturating_sub(steady)
    }
}

/// A forward step of the wall clock that counts as a jump, in microseconds.
const JUMP: u64 = 60 * 60 * 1_000_000;

/// Time without a jump after which the clock is not waiting to be set any more, in microseconds.
const STEADY: u64 = 60 * 60 * 1_000_000;
