//! Conditional requests and ranges (RFC 9110 sections 13 and 14).

use std::time::SystemTime;

use mles_connection::http::Head;

/// What tells one state of a resource from another.
#[derive(Debug)]
pub(crate) struct Validators {
    /// A strong entity tag with its quotes. Between them, it has neither quotes nor commas.
    pub(crate) tag: String,
    /// In whole seconds.
    pub(crate) modified: Option<SystemTime>,
}

/// The part of a file that the client wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// 206: from the first byte to the last one, both included.
    Range(u64, u64),
    /// 416: the file ends before.
    Beyond,
}

impl Validators {
    /// The status to which the conditions of a GET or HEAD request lead (section 13.2.2): 200, 304 if the client has this
    /// state, or 412 if it wants another one.
    pub(crate) fn status(&self, head: &Head<'_>) -> u16 {
        let has = |name| head.values(name).next().is_some();
        // `None` if one of the two dates is missing.
        let is_newer = |name| Some(self.modified? > date(head, name)?);
        let has_failed = match has("if-match") {
            true => !self.is_listed(head, "if-match", true),
            false => is_newer("if-unmodified-since") == Some(true),
        };
        if has_failed {
            return 412;
        }
        let is_known = match has("if-none-match") {
            true => self.is_listed(head, "if-none-match", false),
            false => is_newer("if-modified-since") == Some(false),
        };
        if is_known { 304 } else { 200 }
    }

    /// Which part of the `length` bytes a GET request asks for. `None`: all of them.
    pub(crate) fn part(&self, head: &Head<'_>, length: u64) -> Option<Part> {
        let range = std::str::from_utf8(only(head.values("range"))?).ok()?;
        let is_same = match head.values("if-range").next() {
            None => true,
            Some(tag @ [b'"' | b'W', ..]) if tag.contains(&b'"') => {
                self.is_listed(head, "if-range", true)
            }
            Some(_) => self.modified? == date(head, "if-range")?,
        };
        parse_range(range, length).filter(|_| is_same)
    }

    /// Whether a list of entity tags has this one, or is `*`. A strong comparison ignores weak tags (section 8.8.3.2).
    fn is_listed(&self, head: &Head<'_>, name: &str, is_strong: bool) -> bool {
        let tag = self.tag.as_bytes();
        head.values(name).any(|value| {
            let mut tags = value.windows(tag.len()).enumerate();
            let is_weak = |start: usize| value[..start].ends_with(b"W/");
            value == b"*" || tags.any(|(start, part)| part == tag && !(is_strong && is_weak(start)))
        })
    }
}

/// The date in a header. An invalid one counts as none (sections 13.1.3 and 13.1.4).
fn date(head: &Head<'_>, name: &str) -> Option<SystemTime> {
    let value = std::str::from_utf8(head.values(name).next()?).ok()?;
    httpdate::parse_http_date(value).ok()
}

/// The value of `Range` (section 14.1.2). `None`: invalid, another unit, or several ranges.
fn parse_range(range: &str, length: u64) -> Option<Part> {
    let (unit, ranges) = range.split_once('=')?;
    let ranges = ranges.split(',').map(str::trim);
    let range = only(ranges.filter(|range| !range.is_empty()))?;
    if !unit.trim().eq_ignore_ascii_case("bytes") {
        return None;
    }
    match range.split_once('-')? {
        ("", suffix) => match (number(suffix)?, length) {
            (0, _) => Some(Part::Beyond),
            (_, 0) => None,
            (count, _) => Some(Part::Range(length.saturating_sub(count), length - 1)),
        },
        (first, last) => {
            let first = number(first)?;
            let last = match last {
                "" => u64::MAX,
                _ => number(last)?,
            };
            match first {
                _ if last < first => None,
                _ if first >= length => Some(Part::Beyond),
                _ => Some(Part::Range(first, last.min(length - 1))),
            }
        }
    }
}

/// The item, if there is exactly one.
fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

/// A decimal number. One that is too large is the largest one.
fn number(digits: &str) -> Option<u64> {
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| digits.parse().unwrap_or(u64::MAX))
}
