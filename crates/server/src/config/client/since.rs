//! The value of `mles sub --since`.

use std::time::{SystemTime, UNIX_EPOCH};

use jiff::tz::TimeZone;
use jiff::{Timestamp, civil};
use mles_sansio::history::Retention;

/// Parses an age, a date or a time by this machine's clock and time zone.
pub(super) fn parse(text: &str) -> Result<SystemTime, &'static str> {
    parse_at(text, SystemTime::now(), TimeZone::system())
}

fn parse_at(text: &str, now: SystemTime, zone: TimeZone) -> Result<SystemTime, &'static str> {
    if let Some(Retention::For(age)) = Retention::parse(text) {
        return Ok(now.checked_sub(age).unwrap_or(UNIX_EPOCH));
    }
    let local = |_| Ok(text.parse::<civil::DateTime>()?.to_zoned(zone)?.timestamp());
    let time = text.parse::<Timestamp>().or_else(local);
    let time = SystemTime::from(time.map_err(|_: jiff::Error| FORMS)?);
    (time <= now)
        .then_some(time)
        .ok_or("this time is in the future")
}

const FORMS: &str =
    "give an age with h, d, w or y (7d), a date (2026-12-24), or a time (2026-12-24T18:00)";

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn ages_dates_and_times() {
        let hours = |hours: u64| UNIX_EPOCH + Duration::from_secs(hours * 3600);
        let zone = TimeZone::fixed(jiff::tz::offset(2));
        for (text, expected) in [
            ("36h", Ok(hours(204))),
            ("7d", Ok(hours(72))),
            ("1970-01-03", Ok(hours(46))),
            ("1970-01-03 18:00", Ok(hours(64))),
            ("1970-01-03T18:00:00Z", Ok(hours(66))),
            ("1970-01-03T18:00:00-01:00", Ok(hours(67))),
            ("1970-01-12", Err("this time is in the future")),
            ("3m", Err(FORMS)),
            ("7", Err(FORMS)),
            ("forever", Err(FORMS)),
            ("1970-02-30", Err(FORMS)),
        ] {
            assert_eq!(parse_at(text, hours(240), zone.clone()), expected, "{text}");
        }
    }
}
