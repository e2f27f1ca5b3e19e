//! The texts of an alarm and of a recovery.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use crate::alert::sequence::{Search, State, Version};
use crate::alert::{Fields, Priority};
use crate::control::SERVER_UID;
use crate::types::{EntryId, Frame, Record};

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
) -> Report {
    let (since, expected) = (date(since), interval(expected));
    let mut text = format!("No message since {since}; one is expected every {expected}.");
    if let Some(lost) = link_lost.map(date) {
        text += &format!(" A link to another server was lost at {lost}, which may be the cause.");
    }
    compose(channel, "is silent", text, State::Open)
}

pub(super) fn recovery(channel: &str, since: u64, alarm: Option<EntryId>) -> Report {
    let text = format!("It had been silent since {}.", date(since));
    let mut report = compose(channel, "is back", text, State::Resolved);
    report.alarm = alarm;
    report
}

fn compose(channel: &str, words: &str, text: String, state: State) -> Report {
    let name: String = channel.chars().take(NAME_MAX).collect();
    let mut fields = Fields::default();
    fields.set_title(&format!("{name} {words}"));
    if state == State::Open {
        fields.set_priority(Priority::High);
    }
    // The space makes the ID a hash, which no other alert of the server has.
    let version = Version::new(&format!("silence {channel}"), state);
    Report {
        fields,
        text,
        version,
        alarm: None,
    }
}

/// An alarm, or the update that resolves it.
pub(crate) struct Report {
    fields: Fields,
    text: String,
    version: Version,
    /// The alert that a recovery resolves, which may have left the window.
    pub(crate) alarm: Option<EntryId>,
}

impl Report {
    /// `earlier` are the messages of the alarm channel, newest first.
    pub(crate) fn frame<'a>(
        mut self,
        channel: &str,
        mut earlier: impl Iterator<Item = &'a Record>,
    ) -> Frame {
        let mut search = Search::new(self.version, SERVER_UID.into(), None, &self.fields);
        let found = earlier.try_for_each(|record| search.visit(channel, record));
        let mut version = search.finish();
        if found.is_continue() {
            version.first = self.alarm;
            version.is_calmed = self.alarm.is_some();
        }
        version.add_tags(&mut self.fields);
        Frame::text(self.fields.compose(&self.text) + &version.reference())
    }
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
