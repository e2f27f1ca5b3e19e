//! All timers in one ordered set.
//!
//! Traffic does not re-arm timers: a timer that fires checks what happened meanwhile, and is armed
//! again.

use alloc::collections::BTreeSet;

use super::Deadline;
use crate::types::Instant;

#[derive(Clone, Debug, Default)]
pub(crate) struct Timers(BTreeSet<(Instant, Deadline)>);

impl Timers {
    pub(crate) fn arm(&mut self, at: Instant, timer: Deadline) {
        self.0.insert((at, timer));
    }

    pub(crate) fn disarm(&mut self, at: Instant, timer: Deadline) {
        self.0.remove(&(at, timer));
    }

    /// Moves a timer to another time, or disarms it. `armed` is where its owner keeps the time.
    pub(crate) fn reset(
        &mut self,
        armed: &mut Option<Instant>,
        to: Option<Instant>,
        timer: Deadline,
    ) {
        if let Some(at) = core::mem::replace(armed, to) {
            self.disarm(at, timer);
        }
        self.0.extend(to.map(|at| (at, timer)));
    }

    pub(crate) fn next(&self) -> Option<(Instant, Deadline)> {
        self.0.first().copied()
    }

    /// Removes and returns the earliest timer that is due. All work of one instant counts as one timer.
    pub(crate) fn due(&mut self, now: Instant) -> Option<Deadline> {
        let (at, deadline) = self.next().filter(|(at, _)| *at <= now)?;
        self.0.pop_first();
        while matches!(deadline, Deadline::Work(_))
            && matches!(self.next(), Some((next, Deadline::Work(_))) if next == at)
        {
            self.0.pop_first();
        }
        Some(deadline)
    }

    #[cfg(any(test, debug_assertions))]
    pub(crate) fn iter(&self) -> impl Iterator<Item = &(Instant, Deadline)> {
        self.0.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::Work;
    use crate::types::ConnId;

    const fn at(micros: u64) -> Instant {
        Instant::from_micros(micros)
    }

    #[test]
    fn timers_come_in_the_order_of_time_then_kind_then_connection() {
        let mut timers = Timers::default();
        let one = ConnId(1);
        let two = ConnId(2);
        timers.arm(at(5), Deadline::Expiry);
        timers.arm(at(5), Deadline::KeepAlive(one));
        timers.arm(at(5), Deadline::Header(two));
        timers.arm(at(5), Deadline::Header(one));
        timers.arm(at(4), Deadline::Work(Work::Unfinished));
        timers.arm(at(4), Deadline::Work(Work::Silence));
        timers.arm(at(6), Deadline::Probe(one));
        timers.arm(at(5), Deadline::Replay(one));
        assert_eq!(
            timers.next(),
            Some((at(4), Deadline::Work(Work::Unfinished)))
        );
        assert_eq!(timers.due(at(3)), None);
        let due: alloc::vec::Vec<_> = core::iter::from_fn(|| timers.due(at(5))).collect();
        let expected = [
            Deadline::Work(Work::Unfinished),
            Deadline::Header(one),
            Deadline::Header(two),
            Deadline::KeepAlive(one),
            Deadline::Replay(one),
            Deadline::Expiry,
        ];
        assert_eq!(due, expected);
        assert_eq!(timers.next(), Some((at(6), Deadline::Probe(one))));
    }

    #[test]
    fn a_timer_is_armed_once_and_disarmed_by_its_time() {
        let mut timers = Timers::default();
        let timer = Deadline::Probe(ConnId(1));
        timers.arm(at(1), timer);
        timers.arm(at(1), timer);
        timers.disarm(at(2), timer);
        assert_eq!(timers.iter().count(), 1);
        timers.disarm(at(1), timer);
        assert_eq!(timers.next(), None);
        assert_eq!(timers.due(at(9)), None);
    }
}
