//! Dates messages, and decides whether the clock or the stored dates are wrong (spec: V8).
//!
//! Both errors look alike: some dates are ahead of the clock. The trusted time tells them apart. It follows the clock
//! only as fast as time passes, so a large jump does not move it.

use crate::api::limits::AHEAD_MAX;
use crate::api::{Instant, Now};

const SECOND: u64 = 1_000_000;
/// A jump of the clock is believed after this much running time.
const PROBATION: u64 = 24 * 60 * 60 * SECOND;
/// The stored trusted time may lag by this much.
const STORE_INTERVAL: u64 = 10 * 60 * SECOND;
/// The error of a clock counts as constant if it varies by less.
pub(crate) const DRIFT_MAX: u64 = 60 * SECOND;
/// A clock before 2020 has not been set.
pub(crate) const EARLIEST: u64 = 1_577_836_800 * SECOND;

/// A time that has certainly passed. A runtime stores it with the history. All fields are in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct TrustedTime {
    /// The time, since 1970.
    pub date: u64,
    /// The clock has been at least this far ahead of `date`.
    pub lead: u64,
    /// For how much running time it has had that lead.
    pub observed: u64,
    /// Stored dates that no clock has confirmed.
    pub doubted: Option<DoubtedDates>,
}

/// Dates that a clock which was ahead may have given. Their messages can be as old as `since` (V8.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::exhaustive_structs, reason = "a range has two ends")]
pub struct DoubtedDates {
    /// The trusted time when the doubt began, in microseconds since 1970.
    pub since: u64,
    /// All doubted dates are before this one.
    pub until: u64,
}

impl DoubtedDates {
    /// The *from* time that hides every message which may be older than `from`.
    pub(crate) fn safe_start(self, from: u64) -> u64 {
        if from > self.since {
            from.max(self.until)
        } else {
            from
        }
    }
}

impl TrustedTime {
    /// Trusts a date.
    #[must_use]
    pub fn at(date: u64) -> Self {
        Self {
            date,
            lead: 0,
            observed: 0,
            doubted: None,
        }
    }
}

/// The store has dates that are far ahead of both the clock and the trusted time. Either an earlier
/// run's clock was wrong, or this clock has not been set yet (V8.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Doubt {
    /// The stored trusted time.
    pub(crate) since: u64,
    /// The latest stored date.
    until: u64,
    /// The size of the earlier clock's jump, or 0 if it may not apply to this clock.
    pub(crate) lead: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Calendar {
    /// `None` if there is no evidence either way. The node then changes no date by itself.
    trusted: Option<TrustedTime>,
    /// Whether the trusted time comes from the clock alone.
    is_assumed: bool,
    observed_at: Instant,
    /// Both clocks at the start of this run.
    started: Now,
    /// The latest date that the archive contains, or that the clock has shown.
    pub(crate) latest: u64,
    /// The date before the clock last ran far ahead of the trusted time.
    pub(crate) floor: u64,
    /// The date of the newest entry before the clock jumped. A peer's clock can put it ahead of this clock.
    newest_right: u64,
    /// The latest date of earlier runs.
    restored: u64,
    /// The latest date that the clock has shown in this run.
    shown: u64,
    /// The date that the clock has shown last.
    last_shown: u64,
    /// The date of this run's last entry, or 0.
    last_given: u64,
    pub(crate) doubt: Option<Doubt>,
    /// The dates of the doubt. Only a clock that is set forward to them confirms them.
    doubted: Option<DoubtedDates>,
    /// The latest stored date, while it is far ahead of the clock and the trusted time does not
    /// show when the error began.
    unplaced: Option<u64>,
    /// Whether this run has corrected dates, or has raised the date of a restored message.
    pub(crate) has_corrected: bool,
    /// When the runtime last got the trusted time.
    stored_at: Option<Instant>,
}

impl Calendar {
    /// `newest` is the latest stored date.
    pub(crate) fn new(now: Now, stored: Option<TrustedTime>, newest: u64) -> Self {
        let mut calendar = Self {
            doubted: stored.and_then(|stored| stored.doubted),
            started: now,
            latest: newest,
            restored: newest,
            shown: now.unix,
            last_shown: now.unix,
            ..Self::default()
        };
        if is_ahead(newest, now) {
            calendar.doubt_stored_dates(now, stored, newest);
        }

        // Without a stored message, the clock cannot be wrong about anything.
        match stored.filter(|stored| newest > 0 || !is_ahead(stored.date, now)) {
            Some(mut stored) => {
                if (stored.date..=stored.date.saturating_add(AHEAD_MAX)).contains(&newest) {
                    stored.date = newest;
                }
                calendar.trust(now, stored);
            }
            None if !is_ahead(newest, now) => {
                calendar.trust(now, TrustedTime::at(now.unix));
                calendar.floor = now.unix;
                calendar.is_assumed = true;
            }
            None => {}
        }
        calendar
    }

    /// The stored dates are ahead of the clock. The trusted time may show when the error began.
    fn doubt_stored_dates(&mut self, now: Now, stored: Option<TrustedTime>, newest: u64) {
        let Some(stored) = stored.filter(|stored| newest > stored.date.saturating_add(AHEAD_MAX))
        else {
            self.unplaced = Some(newest);
            return;
        };

        let is_back = now.unix.abs_diff(stored.date) <= AHEAD_MAX;
        self.doubt = Some(Doubt {
            since: stored.date,
            until: newest,
            lead: if is_back { stored.lead } else { 0 },
        });
        let since = self.doubted.map_or(stored.date, |earlier| earlier.since);
        self.doubted = Some(DoubtedDates {
            since: since.min(stored.date),
            // Until the clock has caught up, each new message is a microsecond later than the one before.
            until: newest.saturating_add(DRIFT_MAX),
        });
    }

    pub(crate) fn trust(&mut self, now: Now, time: TrustedTime) {
        // If the trusted time goes back, nothing is known about the start of the error.
        self.floor = if self.trusted.is_none() && time.date < now.unix {
            time.date
        } else {
            0
        };
        self.is_assumed = false;
        (self.trusted, self.observed_at, self.stored_at) = (Some(time), now.mono, None);
    }

    /// The operator or a peer confirms the clock (V8.4).
    pub(crate) fn confirm(&mut self, now: Now) {
        // Only a doubt with a plausible trusted time shows when the error began (V8.3).
        let is_placed = self.doubt.is_some() && self.overrides(now).is_none();
        if is_ahead(self.latest, now) && !is_placed {
            self.unplaced.get_or_insert(self.latest);
        }

        // The stored dates can be much older than this run, and only the lead shows their age.
        let lead = self.doubt.map_or(0, |doubt| doubt.lead);
        self.latest = self.latest.max(now.unix.saturating_add(lead));
        self.shown = self.latest;
        self.trust(now, TrustedTime::at(now.unix));
    }

    /// Includes the date of a loss in the next correction (V8.3). The runtime dates a loss by the
    /// clock, and the clock may be set back before the next `observe`. The date is limited to the
    /// latest time that the clock has shown in this run.
    pub(crate) fn note_date_of_loss(&mut self, date: u64, now: Now) {
        self.latest = self.latest.max(date.min(self.shown.max(now.unix)));
    }

    /// The least that the clock has been ahead of the trusted time since its jump, or 0.
    #[inline]
    pub(crate) fn least_error(&self) -> u64 {
        self.trusted.map_or(0, |trusted| trusted.lead)
    }

    /// Lets time pass (V8.1).
    #[inline]
    pub(crate) fn observe(&mut self, now: Now) {
        let elapsed = now
            .mono
            .micros_since(core::mem::replace(&mut self.observed_at, now.mono));
        let has_jumped_from = |date: u64| now.unix.saturating_sub(date) > elapsed + DRIFT_MAX;
        let is_reached =
            |dates: &mut DoubtedDates| self.shown < dates.until && !is_ahead(dates.until, now);
        if has_jumped_from(self.shown) && self.doubted.take_if(is_reached).is_some() {
            self.stored_at = None;
        }

        let has_jumped = has_jumped_from(self.last_shown);
        self.latest = self.latest.max(now.unix);
        (self.shown, self.last_shown) = (self.shown.max(now.unix), now.unix);
        self.doubt.take_if(|doubt| !is_ahead(doubt.until, now));
        if self.unplaced.is_some_and(|date| !is_ahead(date, now)) {
            // A clock that only runs up to the dates does not confirm them.
            if !has_jumped {
                (self.doubted, self.stored_at) = (self.doubted_dates(), None);
            }
            self.unplaced = None;
        }
        let Some(trusted) = self.trusted.as_mut().filter(|_| elapsed > 0) else {
            return;
        };
        trusted.date += elapsed.min(now.unix.saturating_sub(trusted.date));
        let lead = now.unix.saturating_sub(trusted.date);
        if lead <= AHEAD_MAX {
            *trusted = TrustedTime::at(trusted.date + lead);
            self.floor = trusted.date;
        } else if trusted.lead == 0 {
            // A later run needs to know which dates are from before the jump.
            (trusted.lead, trusted.observed, self.stored_at) = (lead, 0, None);
        } else {
            trusted.lead = trusted.lead.min(lead);
            trusted.observed = trusted.observed.saturating_add(elapsed);
        }
        if trusted.observed >= PROBATION {
            *trusted = TrustedTime::at(trusted.date + trusted.lead); // V8.1
        }
    }

    /// The date that corrected dates have to follow. `latest_date` is that of the newest entry, which can be slightly
    /// later than the clock was.
    #[inline]
    pub(crate) fn raise_floor(&mut self, latest_date: u64) -> u64 {
        if (self.floor..=self.floor.saturating_add(AHEAD_MAX)).contains(&latest_date)
            && self.trusted.is_some_and(|trusted| trusted.lead == 0)
        {
            (self.floor, self.newest_right) = (latest_date, latest_date);
        }
        self.floor
    }

    /// The newest date that is known to be right, or 0.
    pub(crate) fn newest_right(&self, now: Now) -> u64 {
        match self.unplaced.is_some() || is_ahead(self.newest_right, now) {
            true => 0,
            false => self.newest_right,
        }
    }

    /// The start of this run by the current clock, if a correction could move this run's dates before it (V8.3).
    ///
    /// A correction subtracts the clock's largest error, which is too much for the dates from before a jump. A
    /// suspension looks like a jump, and makes the result too late, which hides no message from a reader.
    pub(crate) fn floor_of_run(&self, now: Now) -> Option<u64> {
        // The dates of earlier runs belong before the start.
        if is_ahead(self.restored, now) {
            return None;
        }
        let running_time = now.mono.micros_since(self.started.mono);
        let has_jumped = self.latest.saturating_sub(self.started.unix) > running_time + AHEAD_MAX;
        has_jumped.then(|| now.unix.saturating_sub(running_time))
    }

    /// The trusted time, if the clock is far behind it.
    #[inline]
    pub(crate) fn overrides(&self, now: Now) -> Option<u64> {
        Some(self.trusted?.date).filter(|date| is_ahead(*date, now)) // V8.2
    }

    /// Whether this date is wrong, rather than the clock (V8.3).
    #[inline]
    pub(crate) fn is_wrong(&self, date: u64, now: Now) -> bool {
        // After downtime, the trusted time lags. A clock that agrees with it may be just as far
        // behind, unless it has shown the stored dates and was then set back.
        let is_sure = |trusted: TrustedTime| {
            !is_ahead(self.restored, now)
                || now.unix <= trusted.date.saturating_add(AHEAD_MAX)
                    && self.restored <= self.shown.saturating_add(SECOND)
        };
        is_ahead(date, now)
            && self.trusted.is_some_and(is_sure)
            && self.overrides(now).is_none()
            && now.unix >= EARLIEST
    }

    /// The dates that a key with a later *from* time must not read (V8.3).
    #[inline]
    pub(crate) fn doubted_dates(&self) -> Option<DoubtedDates> {
        let unplaced = self.unplaced.map(|date| DoubtedDates {
            since: 0,
            until: date.saturating_add(DRIFT_MAX),
        });
        unplaced.or(self.doubted)
    }

    /// No date is ahead of the clock any longer.
    pub(crate) fn note_correction(&mut self, now: Now) {
        (self.latest, self.shown) = (now.unix, now.unix);
        self.restored = self.restored.min(now.unix);
        self.has_corrected = true;
    }

    /// Whether dates later than this one are doubted, by this run or by an earlier one.
    pub(crate) fn doubts_after(&self, date: u64) -> bool {
        let is_in_doubt = self.doubt.is_some() || self.unplaced.is_some();
        is_in_doubt || self.doubted.is_some_and(|dates| dates.until > date)
    }

    /// After a correction, no message is dated later than `latest`. A corrected date is only an
    /// estimate, so the dates up to there stay doubted. Returns their new end, if there was a doubt.
    pub(crate) fn shorten_doubt(&mut self, latest: u64) -> Option<u64> {
        let dates = self.doubted_dates().filter(|_| self.doubts_after(latest))?;
        let until = latest.saturating_add(1);
        self.doubted = Some(DoubtedDates { until, ..dates });
        (self.doubt, self.unplaced, self.stored_at) = (None, None, None);
        Some(until)
    }

    /// The date for a new entry. A runtime reads its clock once for many messages. Each of them gets a later date than
    /// the one before, because only the dates keep the order among channels across a restart (Z2.3).
    #[inline]
    pub(crate) fn next_date(&mut self, now: Now) -> u64 {
        let date = self.overrides(now).unwrap_or(now.unix);
        let is_same_moment = self
            .last_given
            .checked_sub(date)
            .is_some_and(|lead| lead < SECOND);
        self.last_given = if is_same_moment {
            self.last_given.saturating_add(1)
        } else {
            date
        };
        self.last_given
    }

    /// The trusted time, if the runtime should store it. `is_writing`: the runtime is about to write anyway.
    #[inline]
    pub(crate) fn take_unstored(&mut self, is_writing: bool) -> Option<TrustedTime> {
        let is_due = self
            .stored_at
            .is_none_or(|at| is_writing && self.observed_at.micros_since(at) >= STORE_INTERVAL);
        // An assumption waits for the first message, because a damaged file may yet show later dates.
        let has_basis = is_writing || !self.is_assumed || self.restored > 0;
        let trusted = self
            .trusted
            .filter(|trusted| is_due && (has_basis || trusted.lead > 0))?;
        self.stored_at = Some(self.observed_at);
        Some(TrustedTime {
            doubted: self.doubted,
            ..trusted
        })
    }
}

#[inline]
pub(crate) fn is_ahead(date: u64, now: Now) -> bool {
    date > now.unix.saturating_add(AHEAD_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: u64 = 3600 * SECOND;
    const NOON: u64 = 1_800_000_000 * SECOND;

    /// After these hours of running time, the clock shows these hours since noon.
    fn at(running: u64, shown: u64) -> Now {
        Now {
            mono: Instant::from_micros(running * HOUR),
            unix: NOON + shown * HOUR,
        }
    }

    fn after(readings: &[Now]) -> Calendar {
        let mut calendar = Calendar::new(at(0, 0), None, 0);
        readings.iter().for_each(|now| calendar.observe(*now));
        calendar
    }

    /// V8.1, V8.3
    #[test]
    fn a_jump_is_believed_only_after_a_day() {
        let date = NOON + 1000 * HOUR;
        assert!(after(&[at(1, 1001), at(24, 1024)]).is_wrong(date, at(24, 24)));
        assert!(!after(&[at(1, 1001), at(25, 1025)]).is_wrong(date, at(25, 25)));
    }

    /// V8.3
    #[test]
    fn dates_of_earlier_runs_change_only_if_the_clock_has_shown_them() {
        let date = NOON + 500 * HOUR;
        for (shown_at_start, is_wrong) in [(0, false), (24, false), (500, true)] {
            let calendar = Calendar::new(at(0, shown_at_start), Some(TrustedTime::at(NOON)), date);
            assert!(!calendar.is_wrong(date, at(0, 24)));
            assert_eq!(calendar.is_wrong(date, at(0, 0)), is_wrong);
        }
    }

    /// V8.3
    #[test]
    fn a_correction_shortens_the_doubt_of_an_earlier_run() {
        let (since, until) = (NOON, NOON + 500 * HOUR);
        let stored = TrustedTime {
            doubted: Some(DoubtedDates { since, until }),
            ..TrustedTime::at(NOON)
        };
        let mut calendar = Calendar::new(at(0, 600), Some(stored), until);
        assert_eq!(calendar.shorten_doubt(NOON + HOUR), Some(NOON + HOUR + 1));
    }

    /// V8.3
    #[test]
    fn a_clock_that_is_set_after_the_start_confirms_the_dates() {
        let trusted = NOON + 3 * HOUR;
        // A peer's clock can date the newest message slightly ahead.
        for newest in [trusted, trusted + 2 * SECOND] {
            let mut calendar = Calendar::new(at(0, 0), Some(TrustedTime::at(trusted)), newest);
            assert!(calendar.doubted_dates().is_some());

            calendar.observe(at(0, 3));
            assert_eq!(calendar.doubted_dates(), None);
        }
    }

    /// V8.1
    #[test]
    fn an_empty_history_follows_the_clock() {
        let mut calendar = Calendar::new(at(0, 0), Some(TrustedTime::at(NOON + 500 * HOUR)), 0);
        assert_eq!(calendar.next_date(at(0, 0)), NOON);
    }

    /// V8.2
    #[test]
    fn a_clock_that_falls_behind_dates_no_message() {
        let mut calendar = after(&[at(5, 5), at(6, 0)]);
        assert_eq!(calendar.next_date(at(6, 0)), NOON + 5 * HOUR);
        assert!(!calendar.is_wrong(NOON + 5 * HOUR, at(6, 0)));
    }

    /// V8.3
    #[test]
    fn dates_stay_without_evidence_and_with_a_clock_in_1970() {
        let calendar = Calendar::new(at(0, 0), None, NOON + 9 * HOUR);
        assert!(!calendar.is_wrong(NOON + 9 * HOUR, at(0, 0)));
        let calendar = Calendar::new(Now::default(), Some(TrustedTime::at(0)), NOON);
        assert!(!calendar.is_wrong(NOON, Now::default()));
    }

    #[test]
    fn the_largest_trusted_time_can_be_restored() {
        let calendar = Calendar::new(at(0, 0), Some(TrustedTime::at(u64::MAX)), NOON);
        assert_eq!(calendar.overrides(at(0, 0)), Some(u64::MAX));
    }

    /// Z2.3
    #[test]
    fn the_messages_of_a_burst_get_increasing_dates() {
        let mut calendar = Calendar::default();
        let dates = [NOON, NOON, NOON + 1, NOON + 9, 7].map(|unix| {
            calendar.next_date(Now {
                unix,
                ..Now::default()
            })
        });
        assert_eq!(dates, [NOON, NOON + 1, NOON + 2, NOON + 9, 7]);
    }
}
