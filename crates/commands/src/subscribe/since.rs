//! The value of `mles sub --since`.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use mles_server::base::time;
use mles_server::base::time::{FORMS, Parser};

/// Parses an age, a date or a time by this machine's clock and time zone.
pub(super) fn parse(text: &str) -> Result<SystemTime, String> {
    parse_at(text, Timestamp::now(), TimeZone::system())
}

fn parse_at(text: &str, now: Timestamp, zone: TimeZone) -> Result<SystemTime, String> {
    let parser = Parser {
        now,
        date_zone: zone.clone(),
        time_zone: Some(zone),
    };
    match parser.parse(text) {
        Some(since) if since <= time::micros(now) => Ok(UNIX_EPOCH + Duration::from_micros(since)),
        Some(_) => Err("this time is in the future".to_owned()),
        None => Err(format!("give {FORMS}")),
    }
}

#[cfg(test)]
mod tests {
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
            ("120m", Ok(hours(238))),
            ("7", Err(FORMS)),
            ("forever", Err(FORMS)),
            ("1970-02-30", Err(FORMS)),
        ] {
            let parsed = parse_at(text, hours(240).try_into().unwrap(), zone.clone());
            assert_eq!(
                parsed
                    .as_ref()
                    .copied()
                    .map_err(|why| why.trim_start_matches("give ")),
                expected,
                "{text}"
            );
        }
    }
}
