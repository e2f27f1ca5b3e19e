//! Fuzzing of ages and dates.

use jiff::Timestamp;
use jiff::tz::{TimeZone, offset};

use super::{Parser, duration, micros, setting_duration};

const NOW: Timestamp = Timestamp::constant(1_700_000_000, 0);

/// An age is never also a date, and means the same as in the settings.
pub fn age(text: &str) -> bool {
    let Some(age) = duration(text) else {
        return false;
    };
    let parser = Parser::for_request(NOW);
    assert_eq!(parser.absolute(text), None);
    assert!(parser.parse(text).is_some_and(|time| time <= micros(NOW)));
    if let Some(setting) = setting_duration(text) {
        assert_eq!(age.as_millis(), setting.as_millis());
    }
    true
}

/// A time survives a round trip. If a server accepts it, it means the same to a command in another zone.
pub fn date(text: &str) -> bool {
    let server = Parser::for_request(NOW);
    let command = Parser {
        time_zone: Some(TimeZone::fixed(offset(2))),
        ..Parser::for_request(NOW)
    };
    let time = command.absolute(text);
    assert!(server.absolute(text).is_none_or(|same| Some(same) == time));
    let Some(time) = time else {
        return false;
    };
    assert_eq!(server.parse(&time.to_string()), Some(micros(time)));
    true
}
