//! Delays deletions for a day of running time if the clock has jumped, or if the settings suddenly keep less.

use std::time::Duration;

use mles_sansio::envelope;
use mles_sansio::history::Retention;
use rusqlite::{OptionalExtension, params};

use super::write::Tables;
use crate::history::config::ArchiveSettings;
use crate::history::file::trouble::Trouble;

/// The clock may jump by this much without a delay.
const TOLERANCE: Duration = Duration::from_secs(2 * 24 * 60 * 60);

const DELAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The rows of the table `guard`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Guard {
    /// The latest time at which the clock was plausible, in microseconds since 1970.
    clock: u64,
    /// The limit by which messages are deleted, in bytes.
    pub(super) bytes: u64,
    /// A hash of the settings that wait, and the time at the last check while the clock was implausible.
    settings: u64,
    seen: u64,
    /// For how many seconds of running time they have waited.
    waited: u64,
}

/// What may be deleted now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Verdict {
    /// The clock has jumped, so nothing expires by its age.
    pub(super) distrusts_clock: bool,
    /// The remaining delay, if something waits.
    pub(super) delay: Option<Duration>,
}

/// Whether a new retention would delete more, and so has to wait.
pub(super) fn is_sudden(old: Retention, new: Retention) -> bool {
    match (old, new) {
        _ if old == new => false,
        (Retention::For(old), Retention::For(new)) => new < old,
        (Retention::Off, _) | (_, Retention::Forever) => false,
        _ => true,
    }
}

impl Guard {
    /// Decides after `elapsed` of running time. `has_sudden`: the retention of a channel has to wait.
    pub(super) fn check(
        &mut self,
        settings: &ArchiveSettings,
        (now, elapsed): (u64, Duration),
        has_sudden: bool,
    ) -> Verdict {
        let tolerance = TOLERANCE.as_micros() as u64;
        let hash = envelope::sender(&format!("{:?} {}", settings.retentions, settings.bytes));
        let has_jumped = now > self.clock.saturating_add(tolerance);
        let has_jumped_again = has_jumped && now > self.seen.saturating_add(tolerance);
        let is_behind = now.saturating_add(tolerance) < self.clock;
        let waits = has_jumped || has_sudden || settings.bytes < self.bytes;
        self.waited = match (waits || is_behind) && hash == self.settings && !has_jumped_again {
            true => self.waited + elapsed.as_secs(),
            false => 0,
        };
        (self.settings, self.seen) = (hash, if has_jumped { now } else { 0 });
        let delay = DELAY.saturating_sub(Duration::from_secs(self.waited));
        if delay.is_zero() {
            (self.clock, self.bytes, self.waited) = (now, settings.bytes, 0);
            return Verdict {
                distrusts_clock: false,
                delay: None,
            };
        }
        self.bytes = self.bytes.max(settings.bytes);
        if !has_jumped {
            self.clock = self.clock.max(now);
        }
        Verdict {
            distrusts_clock: has_jumped,
            delay: waits.then_some(delay),
        }
    }

    pub(super) fn load(tables: &Tables<'_>, settings: &ArchiveSettings) -> Result<Self, Trouble> {
        let mut select = tables
            .connection
            .prepare_cached("SELECT value FROM guard WHERE name = ?")?;
        let mut get = |name: &str, default: u64| {
            let value: Option<i64> = select.query_row([name], |row| row.get(0)).optional()?;
            Ok::<_, Trouble>(value.map_or(default, |value| value as u64))
        };
        Ok(Self {
            clock: get("clock", tables.now)?,
            bytes: get("bytes", settings.bytes)?,
            settings: get("settings", 0)?,
            seen: get("seen", 0)?,
            waited: get("waited", 0)?,
        })
    }

    pub(super) fn store(&self, tables: &Tables<'_>) -> Result<(), Trouble> {
        let rows = [
            ("clock", self.clock),
            ("bytes", self.bytes),
            ("settings", self.settings),
            ("seen", self.seen),
            ("waited", self.waited),
        ];
        for (name, value) in rows {
            tables.execute(
                "INSERT OR REPLACE INTO guard VALUES (?, ?)",
                params![name, value as i64],
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Duration = Duration::from_secs(3600);
    const DAY: u64 = 24 * 3600 * 1_000_000;
    const START: u64 = 20_000 * DAY;

    fn running(settings: &ArchiveSettings) -> Guard {
        let (clock, bytes) = (START, settings.bytes);
        let mut guard = Guard {
            clock,
            bytes,
            settings: 0,
            seen: 0,
            waited: 0,
        };
        assert_eq!(guard.check(settings, (START, HOUR), false).delay, None);
        guard
    }

    /// The number of hourly checks that delay something, from this time on.
    fn hours_of_delay(
        guard: &mut Guard,
        settings: &ArchiveSettings,
        from: u64,
        sudden: bool,
    ) -> usize {
        let times = (0..100).map(|hour| from + hour * DAY / 24);
        let verdicts = times.map(|now| guard.check(settings, (now, HOUR), sudden));
        verdicts.take_while(|it| it.delay.is_some()).count()
    }

    #[test]
    fn a_jump_of_the_clock_waits_for_a_day_of_running_time() {
        let settings = ArchiveSettings::default();
        let mut guard = running(&settings);
        assert_eq!(hours_of_delay(&mut guard, &settings, START + DAY, false), 0);
        let jumped = guard.check(&settings, (START + 400 * DAY, HOUR), false);
        assert!(jumped.distrusts_clock);
        // A second jump starts the day again.
        assert_eq!(
            hours_of_delay(&mut guard, &settings, START + 900 * DAY, false),
            24
        );
    }

    #[test]
    fn a_corrected_clock_ends_the_delay() {
        let settings = ArchiveSettings::default();
        let mut guard = running(&settings);
        assert!(
            guard
                .check(&settings, (START + 400 * DAY, HOUR), false)
                .distrusts_clock
        );
        // As on a machine without a battery, the clock may also start in the past.
        for now in [DAY, START + DAY] {
            assert_eq!(guard.check(&settings, (now, HOUR), false).delay, None);
        }
    }

    #[test]
    fn a_lower_limit_waits_and_a_higher_one_does_not() {
        let mut settings = ArchiveSettings::default();
        let (mut guard, old) = (running(&settings), settings.bytes);
        settings.bytes = 4096;
        guard.check(&settings, (START, HOUR), false);
        assert_eq!(guard.bytes, old);
        assert_eq!(hours_of_delay(&mut guard, &settings, START, false), 23);
        assert_eq!(guard.bytes, 4096);
        settings.bytes = old;
        assert_eq!(hours_of_delay(&mut guard, &settings, START + DAY, false), 0);
        assert_eq!(guard.bytes, old);
    }

    #[test]
    fn only_a_shorter_retention_is_sudden() {
        let sudden = |old, new| {
            is_sudden(
                Retention::parse(old).unwrap(),
                Retention::parse(new).unwrap(),
            )
        };
        for (old, new) in [
            ("2d", "2h"),
            ("forever", "9y"),
            ("1d", "latest"),
            ("1h", "off"),
            ("latest", "1y"),
        ] {
            assert!(sudden(old, new), "{old} {new}");
        }
        for (old, new) in [
            ("5d", "7d"),
            ("1d", "1y"),
            ("latest", "forever"),
            ("off", "1h"),
            ("off", "off"),
        ] {
            assert!(!sudden(old, new), "{old} {new}");
        }
    }
}
