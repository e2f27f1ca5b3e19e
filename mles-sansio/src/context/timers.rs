//! All timers in one ordered set.
//!
//! Traffic does not re-arm timers: a timer that fires checks what happened meanwhile, and is armed
//! again.

use alloc::collections::BTreeSet;

use crate::api::{Instant, Timer};

#[derive(Clone, Debug, Default)]
pub(crate) struct Timers(BTreeSet<(Instant, Timer)>);

impl Timers {
    pub(crate) fn arm(&mut self, at: Instant, timer: Timer) {
        self.0.insert((at, timer));
    }

    pub(crate) fn disarm(&mut self, at: Instant, timer: Timer) {
        self.0.remove(&(at, timer));
    }

    /// Moves a timer to another time, or disarms it. `armed` is where its owner keeps the time.
    pub(crate) fn reset(&mut self, armed: &mut Option<Instant>, to: Option<Instant>, timer: Timer) {
        if let Some(at) = core::mem::replace(armed, to) {
            self.disarm(at, timer);
        }
        self.0.extend(to.map(|at| (at, timer)));
    }

    pub(crate) fn next(&self) -> Option<(Instant, Timer)> {
        self.0.first().copied()
    }

    /// Removes and returns the earliest timer that is due.
    pub(crate) fn due(&mut self, now: Instant) -> Option<Timer> {
        self.next().filter(|(at, _)| *at <= now)?;
        self.0.pop_first().map(|(_, timer)| timer)
    }

    #[cfg(any(test, debug_assertions))]
    pub(crate) fn iter(&self) -> impl Iterator<Item = &(Instant, Timer)> {
        self.0.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::ConnId;

    const fn at(micros: u64) -> Instant {
        Instant::from_micros(micros)
    }

    #[test]
    fn timers_come_in_the_order_of_time_then_kind_then_connection() {
        let mut timers = Timers::default();
        let one = ConnId(1);
        let two = ConnId(2);
        timers.arm(at(5), Timer::Expiry);
        timers.arm(at(5), Timer::KeepAlive(one));
        timers.arm(at(5), Timer::Header(two));
        timers.arm(at(5), Timer::Header(one));
        timers.arm(at(4), Timer::Relief);
        timers.arm(at(6), Timer::Probe(one));
        timers.arm(at(5), Timer::Replay(one));
        assert_eq!(timers.next(), Some((at(4), Timer::Relief)));
        assert_eq!(timers.due(at(3)), None);
        let due: alloc::vec::Vec<_> = core::iter::from_fn(|| timers.due(at(5))).collect();
        let expected = [
            Timer::Relief,
            Timer::Header(one),
            Timer::Header(two),
            Timer::KeepAlive(one),
            Timer::Replay(one),
            Timer::Expiry,
        ];
        assert_eq!(due, expected);
        assert_eq!(timers.next(), Some((at(6), Timer::Probe(one))));
    }

    #[test]
    fn a_timer_is_armed_once_and_disarmed_by_its_time() {
        let mut timers = Timers::default();
        let timer = Timer::Probe(ConnId(1));
        timers.arm(at(1), timer);
        timers.arm(at(1), timer);
        timers.disarm(at(2), timer);
        assert_eq!(timers.iter().count(), 1);
        timers.disarm(at(1), timer);
        assert_eq!(timers.next(), None);
        assert_eq!(timers.due(at(9)), None);
    }
}
