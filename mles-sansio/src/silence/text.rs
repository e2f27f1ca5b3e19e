//! The texts of an alarm and of a recovery.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use crate::alert::{Fields, Priority};
use crate::api::Frame;

/// A title contains this many characters of a channel's name.
const NAME_MAX: usize = 64;

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

/// `since` is the time of the last message, or of the start of the watch. `link_lost` is a later
/// time at which a link ended.
pub(super) fn alarm(
    channel: &str,
    since: u64,
    expected: Duration,
    link_lost: Option<u64>,
) -> Frame {
    let (since, expected) = (date(since), interval(expected));
    let mut text = format!("No message since {since}; one is expected every {expected}.");
    if let Some(lost) = link_lost.map(date) {
        text += &format!(" A link to another server was lost at {lost}, which may be the cause.");
    }
    compose(channel, "is silent", &text, Priority::High)
}

pub(super) fn recovery(channel: &str, since: u64) -> Frame {
    let text = format!("It had been silent since {}.", date(since));
    compose(channel, "is back", &text, Priority::Default)
}

fn compose(channel: &str, state: &str, text: &str, priority: Priority) -> Frame {
    let name: String = channel.chars().take(NAME_MAX).collect();
    let mut fields = Fields::default();
    fields.set_title(&format!("{name} {state}"));
    fields.set_priority(priority);
    Frame::text(fields.compose(text))
}

/// In the largest unit that gives a whole number.
fn interval(span: Duration) -> String {
    let seconds = span.as_secs();
    let mut units = [(DAY, 'd'), (HOUR, 'h'), (MINUTE, 'm')].into_iter();
    let unit = units.find(|(unit, _)| seconds.is_multiple_of(*unit));
    let (unit, letter) = unit.unwrap_or((1, 's'));
    format!("{}{letter}", seconds / unit)
}

/// A time in microseconds since 1970, to the minute.
fn date(micros: u64) -> String {
    let seconds = micros / 1_000_000;
    let (mut days, mut year, mut month) = (seconds / DAY, 1970_u64, 1);
    loop {
        let is_leap =
            year.is_multiple_of(4) && !year.is_multiple_of(100) || year.is_multiple_of(400);
        let length = match month {
            2 => 28 + u64::from(is_leap),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        if days < length {
            break;
        }
        days -= length;
        (year, month) = (year + month / 12, month % 12 + 1);
    }
    let (day, hour, minute) = (days + 1, seconds % DAY / HOUR, seconds % HOUR / MINUTE);
    format!("{year}-{month:02}-{day:02} {hour:02}:{minute:02} UTC")
}
