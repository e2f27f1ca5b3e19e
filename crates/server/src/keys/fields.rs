//! The optional fields of a line: the expiry date, `from=`, `after=` and `rate=`. They follow the channels or the name, in any order.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use mles_common::io::text::is_blank;
use mles_sansio::access::Rule;
use mles_sansio::control::SendRate;
use mles_sansio::unstable::TimeNote;

use super::line::{DATE_FORM, DAY_MICROS, Mistake, is_date, parse_last_day};
use super::{dates, rate};

/// Sets the fields that stand between the channels and `name=`.
pub(super) fn read(words: &[&str], rule: &mut Rule) -> Result<(), Mistake> {
    for (at, word) in words.iter().enumerate() {
        if let Some(time) = from_value(word) {
            if rule.from.replace(parse_from(time)?).is_some() {
                return Err("from= is given twice: remove one");
            }
        } else if let Some(position) = value(word, "after=") {
            if rule.after.replace(parse_after(position)?).is_some() {
                return Err("after= is given twice: remove one");
            }
        } else if let Some(text) = value(word, "rate=") {
            if rule.rate.replace(rate::parse(text)?).is_some() {
                return Err("rate= is given twice: remove one");
            }
        } else if rule.end.is_some() {
            return Err("only from=, rate= and name= may follow the date; a comment begins with #");
        } else if is_date(word) {
            rule.end = Some(parse_last_day(word)?);
        } else if rule.from.is_some() && word.contains(':') {
            return Err(FROM_FORM);
        } else {
            let is_only_number =
                words.len() == at + 1 && word.contains(|c: char| c.is_ascii_digit());
            let is_odd_date = is_only_number || dates::begins_with_date(&words[at..].join(" "));
            return Err(if is_odd_date {
                DATE_FORM
            } else {
                AFTER_CHANNELS
            });
        }
    }
    Ok(())
}

/// Sets the fields at the end of a name, because operators append to lines. Returns the name without them.
///
/// A repeated field and an invalid `from=` or `after=` stay in the name, where they disable the line.
pub(super) fn read_after_name<'a>(text: &'a str, rule: &mut Rule) -> Result<&'a str, Mistake> {
    let mut name = text.trim_matches(is_blank);
    while let Some((before, word)) = name.rsplit_once(char::is_whitespace) {
        let word = word.trim_start_matches(is_blank);
        match valid_from(word) {
            Some(time) if rule.from.is_none() => rule.from = Some(time),
            _ if rule.after.is_none() && valid_after(word).is_some() => {
                rule.after = valid_after(word)
            }
            _ if rule.rate.is_none() && valid_rate(word).is_some() => rule.rate = valid_rate(word),
            _ if rule.end.is_none() && is_date(word) => rule.end = Some(parse_last_day(word)?),
            _ => break,
        }
        name = before.trim_end_matches(is_blank);
    }
    Ok(name)
}

/// Whether a word begins like a field that hides messages.
pub(super) fn begins_hiding(word: &str) -> bool {
    from_value(word).or(value(word, "after=")).is_some()
}

/// Whether a word is such a field.
pub(super) fn hides(word: &str) -> bool {
    valid_from(word).or(valid_after(word)).is_some()
}

/// The text after `from=`, if the word begins with that.
fn from_value(word: &str) -> Option<&str> {
    value(word, "from=")
}

fn value<'a>(word: &'a str, field: &str) -> Option<&'a str> {
    let (start, value) = word.split_at_checked(field.len())?;
    start.eq_ignore_ascii_case(field).then_some(value)
}

/// The rate of a word that is a valid `rate=`.
pub(super) fn valid_rate(word: &str) -> Option<SendRate> {
    rate::parse(value(word, "rate=")?).ok()
}

/// The time of a word that is a valid `from=`.
fn valid_from(word: &str) -> Option<u64> {
    parse_from(from_value(word)?).ok()
}

fn valid_after(word: &str) -> Option<u64> {
    parse_after(value(word, "after=")?).ok()
}

/// A date or a time in seconds would hide nothing, so a position must have all its digits.
fn parse_after(text: &str) -> Result<u64, Mistake> {
    let position = text.parse().ok().filter(|_| text.len() == 16);
    position
        .filter(|position| *position < TimeNote::LATEST)
        .ok_or(
            "after= needs the 16 digits that mles invite --from now writes: for a date, use from=",
        )
}

/// The position or the date before which a rule hides messages.
pub fn hidden_before(rule: &Rule) -> Option<u64> {
    rule.from.max(rule.after)
}

/// The start of a date in UTC, or an RFC 3339 time, in microseconds since 1970.
pub(crate) fn parse_from(text: &str) -> Result<u64, Mistake> {
    let time = match is_date(text) {
        true => text
            .parse::<Date>()
            .and_then(|date| Offset::UTC.to_timestamp(date.into())),
        false => text.parse::<Timestamp>(),
    };
    let micros = time.map_err(|_| FROM_FORM)?.as_microsecond();
    u64::try_from(micros)
        .map_err(|_| "from= is before 1970: remove it if the key may read all messages")
}

/// The form that `parse_from` accepts.
pub fn write_from(from: u64) -> String {
    let time = i64::try_from(from)
        .ok()
        .and_then(|it| Timestamp::from_microsecond(it).ok());
    let time = time.unwrap_or(Timestamp::MAX);
    match from.is_multiple_of(DAY_MICROS) {
        true => Offset::UTC.to_datetime(time).date().to_string(),
        false => time.to_string(),
    }
}

const AFTER_CHANNELS: Mistake = "only an expiry date, from=, rate= and name= may follow the channels: separate channels with \
     commas, and write a space in a channel's name as %20";

const FROM_FORM: Mistake = "from= must be a date such as 2026-12-26, or a time with its offset such as 2026-12-26T18:00:00Z";
