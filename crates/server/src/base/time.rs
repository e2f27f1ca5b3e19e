//! The grammar of ages, dates and times, for every option and parameter that takes one.

use std::time::Duration;

use jiff::civil::{DateTime, Time};
use jiff::tz::TimeZone;
use jiff::{Span, SpanRelativeTo, Timestamp};
use mles_common::io::units;
use mles_sansio::history::Retention;

use crate::base::terminal::say;

pub(crate) mod fuzz;

/// Completes an error message.
pub const FORMS: &str = "an age such as 30m, 1h30m or 2w, a date such as 2027-01-31, or a time such as 2027-01-31T14:00:00Z";

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Resolves a text to a point in time.
pub struct Parser {
    pub now: Timestamp,
    /// The zone in which a date starts.
    pub date_zone: TimeZone,
    /// The zone of a time without an offset. A server does not know its client's zone, and refuses such a time.
    pub time_zone: Option<TimeZone>,
}

impl Parser {
    pub(crate) fn for_request(now: Timestamp) -> Self {
        Self {
            now,
            date_zone: TimeZone::UTC,
            time_zone: None,
        }
    }

    pub fn for_command(now: Timestamp) -> Self {
        Self {
            time_zone: Some(TimeZone::system()),
            ..Self::for_request(now)
        }
    }

    /// Parses `now`, an age, a date or a time. The result is in microseconds since 1970, or 0 for an earlier time.
    pub fn parse(&self, text: &str) -> Option<u64> {
        match duration(text) {
            Some(age) => Some(before(self.now, age)),
            None => self.absolute(text).map(micros),
        }
    }

    /// Parses `now`, a date or a time.
    pub fn absolute(&self, text: &str) -> Option<Timestamp> {
        let text = text.trim();
        if text.eq_ignore_ascii_case("now") {
            return Some(self.now);
        }
        if let Ok(time) = text.parse() {
            return Some(time);
        }
        let (text, zone) = match text.strip_suffix(" UTC") {
            Some(text) => (text, TimeZone::UTC),
            None if text.contains(['T', 't', ' ', ':']) => (text, self.time_zone.clone()?),
            None => (text, self.date_zone.clone()),
        };
        // `mles talk` omits today's date.
        let today = || {
            let time: Time = text
                .parse()
                .ok()
                .filter(|_| text.bytes().all(|b| b.is_ascii_digit() || b == b':'))?;
            text.contains(':')
                .then(|| zone.to_datetime(self.now).date().to_datetime(time))
        };
        let civil = text.parse::<DateTime>().ok().or_else(today)?;
        if zone.is_unknown() {
            warn_of_unknown_zone();
        }
        zone.to_timestamp(civil).ok()
    }
}

/// Warns the user of a command if the local time zone is set, but can't be loaded.
pub fn warn_of_unknown_zone() {
    let name =
        std::env::var_os("TZ").or_else(|| Some(std::fs::read_link("/etc/localtime").ok()?.into()));
    let name = name.unwrap_or_default().to_string_lossy().into_owned();
    if !name.is_empty() && !name.ends_with("UTC") && TimeZone::system().is_unknown() {
        say(&format!(
            "warning: the time zone '{name}' is unknown, so times are in UTC: set TZ to a name such as Europe/Helsinki, and install tzdata"
        ));
    }
}

/// Parses numbers with units, such as `1h30m` or `2 days`.
pub fn span(text: &str) -> Option<Span> {
    let text = text.trim();
    // jiff would take 18:00:00 for 18 hours. For systemd, M is a month.
    if text.contains(':') || !text.starts_with('P') && has_unit(text, "M") {
        return None;
    }
    text.to_ascii_lowercase()
        .parse()
        .ok()
        .filter(|span: &Span| !span.is_negative())
}

/// Parses a [`span`] in which a day has 24 hours, a month 30 days, and a year 365 days.
pub fn duration(text: &str) -> Option<Duration> {
    span(text)
        .and_then(length)
        .or_else(|| setting_duration(text))
}

pub(crate) fn length(span: Span) -> Option<Duration> {
    let days = 365 * i32::from(span.get_years()) + 30 * span.get_months();
    let rest = span
        .years(0)
        .months(0)
        .to_duration(SpanRelativeTo::days_are_24_hours());
    Some(DAY * u32::try_from(days).ok()? + Duration::try_from(rest.ok()?).ok()?)
}

/// The spellings of timeouts and retentions that jiff lacks, such as `1.5d`, `30m1h` and `99999y`.
fn setting_duration(text: &str) -> Option<Duration> {
    if let Some(Retention::For(age)) = Retention::parse(text) {
        return Some(age);
    }
    // Without a unit, the number of a year would count as seconds.
    let has_unit = text.ends_with(|c: char| c.is_ascii_alphabetic());
    units::milliseconds(text)
        .filter(|_| has_unit)
        .map(Duration::from_millis)
}

/// Whether a span contains the unit `m`, which could mean months where a long time is expected.
pub(crate) fn is_ambiguous(text: &str) -> bool {
    has_unit(&text.to_ascii_lowercase(), "m")
}

fn has_unit(text: &str, unit: &str) -> bool {
    text.split(|c: char| !c.is_ascii_alphabetic())
        .any(|word| word == unit)
}

/// Microseconds since 1970, or 0 for an earlier time.
pub fn micros(time: Timestamp) -> u64 {
    u64::try_from(time.as_microsecond()).unwrap_or(0)
}

/// The time with this age, as in [`micros`].
pub(crate) fn before(now: Timestamp, age: Duration) -> u64 {
    micros(now).saturating_sub(u64::try_from(age.as_micros()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_spelling_of_a_duration_has_one_meaning() {
        for (minutes, spellings) in [
            (30, "30m|30min|30 Minutes|1800s|0.5h|+30m|PT30M"),
            (90, "1h30m|1h 30m|30m1h|1 hour, 30 mins"),
            (36 * 60, "36h|36H|1.5d|1d12h"),
            (14 * 24 * 60, "2w|2 weeks|14 days"),
            (180 * 24 * 60, "6mo|6 months"),
            (365 * 24 * 60, "1y|1 year"),
            (99_999 * 365 * 24 * 60, "99999y"),
        ] {
            for text in spellings.split('|') {
                assert_eq!(
                    duration(text),
                    Some(Duration::from_secs(60 * minutes)),
                    "{text}"
                );
            }
        }
        for text in [
            "", "7", "2026", "6M", "-1h", "1h30", "18:00:00", "forever", "h",
        ] {
            assert_eq!(duration(text), None, "{text}");
        }
    }

    #[test]
    fn a_time_without_an_offset_needs_a_known_zone() {
        let now = Timestamp::from_second(60 * 3600).unwrap();
        let request = Parser::for_request(now);
        let time_zone = Some(TimeZone::fixed(jiff::tz::offset(2)));
        let command = Parser {
            time_zone,
            ..Parser::for_request(now)
        };
        for (text, for_request, for_command) in [
            ("now", Some(60), Some(60)),
            ("2d", Some(12), Some(12)),
            ("1y", Some(0), Some(0)),
            ("1970-01-02", Some(24), Some(24)),
            ("1970-01-02T10:00:00.000000Z", Some(34), Some(34)),
            ("1970-01-02 10:00 UTC", Some(34), Some(34)),
            ("1970-01-02T10:00+01:00", Some(33), Some(33)),
            ("1970-01-02 10:00", None, Some(32)),
            ("10:00", None, Some(56)),
            ("10:00+05:00", None, None),
            ("1000", None, None),
            ("1970-02-30", None, None),
        ] {
            let expected = [for_request, for_command]
                .map(|hours| hours.map(|hours: u64| hours * 3_600_000_000));
            assert_eq!(
                [request.parse(text), command.parse(text)],
                expected,
                "{text}"
            );
        }
    }
}
