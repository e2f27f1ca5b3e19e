//! Delays deletions for a day of running time if the settings suddenly keep less.

use std::time::Duration;

use mles_sansio::envelope;
use mles_sansio::history::Retention;
use rusqlite::{OptionalExtension, params};

use super::write::Tables;
use crate::history::config::ArchiveSettings;
use crate::history::file::trouble::Trouble;

const DELAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The rows of the table `guard`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Guard {
    /// The limit by which messages are deleted, in bytes.
    pub(super) bytes: u64,
    /// A hash of the settings that wait.
    settings: u64,
    /// For how many seconds of running time they have waited.
    waited: u64,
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
    /// Returns the remaining delay after `elapsed` of running time. `has_sudden`: the retention of a channel has to wait.
    pub(super) fn check(
        &mut self,
        settings: &ArchiveSettings,
        elapsed: Duration,
        has_sudden: bool,
    ) -> Option<Duration> {
        let hash = envelope::sender(&format!("{:?} {}", settings.retentions, settings.bytes));
        let waits = has_sudden || settings.bytes < self.bytes;
        self.waited = match waits && hash == self.settings {
            true => self.waited + elapsed.as_secs(),
            false => 0,
        };
        self.settings = hash;

        let delay = DELAY.saturating_sub(Duration::from_secs(self.waited));
        if delay.is_zero() {
            (self.bytes, self.waited) = (settings.bytes, 0);
            return None;
        }
        self.bytes = self.bytes.max(settings.bytes);
        waits.then_some(delay)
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
            bytes: get("bytes", settings.bytes)?,
            settings: get("settings", 0)?,
            waited: get("waited", 0)?,
        })
    }

    pub(super) fn store(&self, tables: &Tables<'_>) -> Result<(), Trouble> {
        let rows = [
            ("bytes", self.bytes),
            ("settings", self.settings),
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

    /// The number of hourly checks that delay something.
    fn hours_of_delay(guard: &mut Guard, settings: &ArchiveSettings) -> usize {
        let delays = (0..100).map(|_| guard.check(settings, HOUR, false));
        delays.take_while(Option::is_some).count()
    }

    #[test]
    fn a_lower_limit_waits_and_a_higher_one_does_not() {
        let mut settings = ArchiveSettings::default();
        let old = settings.bytes;
        let mut guard = Guard {
            bytes: old,
            settings: 0,
            waited: 0,
        };
        assert_eq!(hours_of_delay(&mut guard, &settings), 0);

        settings.bytes = 4096;
        guard.check(&settings, HOUR, false);
        assert_eq!(guard.bytes, old);
        assert_eq!(hours_of_delay(&mut guard, &settings), 23);
        assert_eq!(guard.bytes, 4096);

        settings.bytes = old;
        assert_eq!(hours_of_delay(&mut guard, &settings), 0);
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
