//! The counter that gives each entry its position, and the date that labels it (spec: M3.1, V8).
//!
//! The counter advances with the running time, and jumps forward to the clock or to any position
//! that the node meets. It never goes back. Positions equal dates unless some clock was ahead.

use alloc::vec::Vec;
use core::num::NonZeroU64;

use crate::history::{Retention, TimeNote};
use crate::types::{Instant, Now};

const SECOND: u64 = 1_000_000;

/// A clock before 2020 has not been set.
pub(crate) const EARLIEST: u64 = 1_577_836_800 * SECOND;

/// A clock or a position from 2100 on is broken. The counter could never return from there.
pub(crate) const LATEST: u64 = 4_102_444_800 * SECOND;

/// The counter waits for a clock that is at most this far behind it, so that small errors don't add up.
pub(crate) const TOLERANCE: u64 = SECOND;

/// A date that is closer to its position is not recorded.
pub(crate) const DATE_PRECISION: u64 = 60 * SECOND;

const NOTES_MAX: usize = 8192;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Clock {
    /// The part of the counter that advances by itself, and when it had that value.
    base: u64,
    observed_at: Instant,
    /// The counter. Entries and small errors can put it slightly ahead of `base`.
    counter: u64,
    /// The highest position of any entry.
    last: u64,
    /// The counter at the first event.
    pub(crate) started: u64,
    /// The running time of earlier runs, minus the monotonic time of this run's start.
    earlier_time: u64,
    /// Where the counter has stood, oldest first. There is a note after each jump.
    notes: Vec<TimeNote>,
    has_started: bool,
}

impl Clock {
    /// Continues after earlier runs.
    pub(crate) fn new(mut notes: Vec<TimeNote>, highest: u64) -> Self {
        notes.retain(|note| note.position < LATEST);
        let latest = notes.last().copied().unwrap_or_default();
        let mut clock = Self {
            earlier_time: latest.running,
            notes,
            ..Self::default()
        };
        clock.raise(latest.position);
        clock.raise(highest);
        clock
    }

    /// Lets time pass. Returns how far the counter has jumped.
    #[inline]
    pub(crate) fn observe(&mut self, now: Now) -> u64 {
        if !self.has_started {
            self.start(now);
        }
        let steady = self.steady(now.mono);
        (self.base, self.observed_at) = (self.base_at(now), now.mono);
        self.counter = self.counter.max(self.base);
        self.note_jump(steady)
    }

    #[cold]
    fn start(&mut self, now: Now) {
        self.observed_at = now.mono;
        self.earlier_time = self.earlier_time.wrapping_sub(now.mono.as_micros());
        self.base = self.base_at(now);
        self.started = self.counter.max(self.base);
        self.has_started = true;
        self.add_note();
    }

    /// Makes all further positions exceed this one. Returns how far the counter has jumped.
    #[inline]
    pub(crate) fn raise(&mut self, position: u64) -> u64 {
        if position >= LATEST {
            return 0;
        }
        self.last = self.last.max(position);
        self.counter = self.counter.max(position);

        let steady = self.base;
        if position > steady + TOLERANCE {
            self.base = position;
        }
        self.note_jump(steady)
    }

    /// The position for a new entry.
    #[inline]
    pub(crate) fn next(&mut self) -> u64 {
        self.last = self.peek();
        self.counter = self.last;
        self.last
    }

    /// The position that the next entry gets.
    pub(crate) fn peek(&self) -> u64 {
        self.counter.max(self.last + 1)
    }

    /// The counter at the last event.
    #[inline]
    pub(crate) fn counter(&self) -> u64 {
        self.counter
    }

    /// The counter at that event or later.
    pub(crate) fn counter_at(&self, now: Now) -> u64 {
        self.counter.max(self.base_at(now))
    }

    /// The clock, or the counter if the clock is unset or broken (V8.3).
    #[inline]
    pub(crate) fn date_at(&self, now: Now) -> u64 {
        match (EARLIEST..LATEST).contains(&now.unix) {
            true => now.unix,
            false => self.counter_at(now),
        }
    }

    /// The date that a new entry has to record, if any (V8.2). The dates of a burst rise like its positions.
    #[inline]
    pub(crate) fn other_date(&self, position: u64, clock: u64) -> Option<NonZeroU64> {
        let burst = position
            .checked_sub(self.base)
            .filter(|ahead| *ahead <= TOLERANCE);
        let date = clock.saturating_add(burst.unwrap_or(0));
        NonZeroU64::new(date).filter(|_| position.saturating_sub(date) > DATE_PRECISION)
    }

    /// The running time that has certainly passed since the counter reached a position (L1.3).
    pub(crate) fn age_of(&self, position: u64) -> u64 {
        let later = self.notes.partition_point(|note| note.position < position);
        let next = self.notes.get(later).map(|note| note.running);
        // The counter is at least as fast as the running time.
        let previous = self.notes[..later].last();
        let since = previous.map(|note| note.running.saturating_add(position - note.position));

        let reached = next.into_iter().chain(since).min();
        self.running_at(self.observed_at)
            .saturating_sub(reached.unwrap_or(u64::MAX))
    }

    /// The position before which a retention hides messages (V4.2). After a clock was ahead, only the
    /// running time shows their age.
    pub(crate) fn expired_before(&self, keep: Retention, now: Now) -> u64 {
        let running = keep.expired_before(self.running_at(now.mono));
        let earlier = self.notes.partition_point(|note| note.running < running);
        let note = self.notes[..earlier].last();
        let reached = note.map_or(0, |note| {
            note.position.saturating_add(running - note.running)
        });

        let reached = reached.min(keep.expired_before(self.counter_at(now)));
        reached.max(keep.expired_before(self.date_at(now)))
    }

    fn running_at(&self, mono: Instant) -> u64 {
        self.earlier_time.wrapping_add(mono.as_micros())
    }

    /// The base without a jump.
    #[inline]
    fn steady(&self, mono: Instant) -> u64 {
        self.base
            .saturating_add(mono.micros_since(self.observed_at))
    }

    #[inline]
    fn base_at(&self, now: Now) -> u64 {
        let steady = self.steady(now.mono);
        let follows_clock = now.unix < LATEST && now.unix + TOLERANCE >= steady;
        if follows_clock { now.unix } else { steady }
    }

    #[inline]
    fn note_jump(&mut self, from: u64) -> u64 {
        let jump = self.base.saturating_sub(from);
        if jump > DATE_PRECISION && self.has_started {
            self.add_note();
        }
        jump
    }

    /// Without some of its notes, a node only takes messages for younger.
    fn add_note(&mut self) {
        if self.notes.len() >= NOTES_MAX {
            self.notes.remove(1);
        }
        let running = self.running_at(self.observed_at);
        // Only the end of several jumps at one moment matters.
        self.notes.pop_if(|note| note.running == running);
        self.notes.push(TimeNote {
            running,
            position: self.base,
        });
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;

    const DAY: u64 = 24 * 60 * 60 * SECOND;
    const TODAY: u64 = 1_800_000_000 * SECOND;

    fn at(running: u64, unix: u64) -> Now {
        let mono = Instant::from_micros(running);
        Now { mono, unix }
    }

    /// The clock is a year ahead during the second day.
    fn after_error() -> Clock {
        let mut clock = Clock::default();
        clock.observe(at(0, TODAY));
        clock.observe(at(DAY, TODAY + 366 * DAY));
        clock.observe(at(2 * DAY, TODAY + 2 * DAY));
        clock
    }

    #[test]
    fn the_counter_keeps_its_lead_and_advances_with_the_running_time() {
        let mut clock = after_error();
        assert_eq!(clock.next(), TODAY + 367 * DAY);
        assert_eq!(clock.next(), TODAY + 367 * DAY + 1);

        clock.observe(at(3 * DAY, 0));
        assert_eq!(clock.next(), TODAY + 368 * DAY);
    }

    #[test]
    fn bursts_and_small_steps_of_the_clock_leave_no_lead() {
        let mut clock = Clock::default();
        clock.observe(at(0, TODAY));
        (0..1000).for_each(|_| _ = clock.next());
        clock.raise(TODAY + SECOND / 2);
        clock.observe(at(1, TODAY - SECOND / 2));
        assert_eq!(clock.next(), TODAY + SECOND / 2 + 1);

        clock.observe(at(5 * SECOND, TODAY + 9 * SECOND / 2));
        assert_eq!(clock.next(), TODAY + 9 * SECOND / 2);
    }

    #[test]
    fn the_counter_replaces_an_unset_or_broken_clock() {
        for unix in [0, EARLIEST - 1, LATEST, u64::MAX] {
            let mut clock = Clock::new(Vec::new(), TODAY);
            clock.observe(at(0, unix));
            clock.raise(LATEST);
            assert_eq!(clock.date_at(at(DAY, unix)), TODAY + DAY);
        }
    }

    #[test]
    fn only_running_time_makes_a_position_old() {
        let clock = after_error();
        let ages = [
            TODAY,
            TODAY + DAY / 2,
            TODAY + 100 * DAY,
            TODAY + 366 * DAY + DAY / 4,
        ];
        let expected = [2 * DAY, 3 * DAY / 2, DAY, 3 * DAY / 4];
        assert_eq!(ages.map(|position| clock.age_of(position)), expected);
    }

    #[test]
    fn downtime_makes_no_position_older() {
        let note = |running, position| TimeNote { running, position };
        let mut clock = Clock::new([note(0, TODAY), note(DAY, TODAY + DAY)].into(), 0);
        clock.observe(at(77, TODAY + 50 * DAY));
        clock.observe(at(77 + DAY, TODAY + 51 * DAY));
        assert_eq!(clock.age_of(TODAY), 2 * DAY);
    }

    #[test]
    fn a_right_clock_shows_again_what_a_wrong_one_has_hidden() {
        let (clock, keep) = (
            after_error(),
            Retention::For(Duration::from_micros(30 * DAY)),
        );
        let hidden_before = |running, unix| clock.expired_before(keep, at(running, unix));
        assert_eq!(hidden_before(2 * DAY, TODAY + 367 * DAY), TODAY + 337 * DAY);
        assert_eq!(hidden_before(2 * DAY, TODAY + 2 * DAY), TODAY - 28 * DAY);
        // The messages of the third day have positions of the next year.
        assert_eq!(hidden_before(33 * DAY, TODAY + 33 * DAY), TODAY + 368 * DAY);
    }
}
