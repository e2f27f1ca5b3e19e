//! The parameters that select older messages (spec: V6.1 to V6.3).

use jiff::Timestamp;
use mles_connection::http::Head;
use mles_sansio::EntryId;
use mles_sansio::history::Position;
use percent_encoding::percent_decode_str;

use super::search::Search;
use super::target::parameter;
use crate::base::time;
use crate::web::message::Response;

/// The number of messages in a page.
const LAST_DEFAULT: usize = 50;
const LAST_MAX: usize = 1000;

#[derive(Debug)]
pub(super) struct PageQuery {
    pub(super) before: Before,
    pub(super) last: usize,
    pub(super) stubs: Option<u64>,
    pub(super) search: Option<Search>,
    /// Whether the request has the parameter `current` (V11.4).
    pub(super) is_current: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Before {
    Position(Position),
    Date(u64),
    Id(EntryId),
}

impl PageQuery {
    /// `None` if the request is not for a page.
    pub(super) fn parse(head: &Head<'_>) -> Result<Option<Self>, Response> {
        let (before, search) = (parameter(head, "before"), parameter(head, "search"));
        if before.is_none() && search.is_none() {
            return Ok(None);
        }
        if ["since", "follow"]
            .iter()
            .any(|it| parameter(head, it).is_some())
        {
            return Err(Response::text(400, MIXED));
        }
        let before = percent_decode_str(before.unwrap_or("now")).decode_utf8_lossy();
        let last = parameter(head, "last").map_or(Ok(LAST_DEFAULT), str::parse);
        let last = last.ok().filter(|last| *last > 0);
        let search = search.map(|words| {
            let words = words.replace('+', " ");
            Search::new(&percent_decode_str(&words).decode_utf8_lossy())
        });
        Ok(Some(Self {
            before: Before::parse(&before).ok_or_else(|| Response::text(400, BAD_BEFORE))?,
            last: last
                .ok_or_else(|| Response::text(400, BAD_LAST))?
                .min(LAST_MAX),
            stubs: stubs(head)?,
            is_current: parameter(head, "current").is_some(),
            search: search.transpose().map_err(|why| Response::text(400, why))?,
        }))
    }
}

impl Before {
    fn parse(text: &str) -> Option<Self> {
        let cursor = || {
            let (ts, id) = text.split_once('-')?;
            let ts = ts.parse().ok().filter(|ts| *ts <= Position::END.ts)?;
            Some(Position::new(ts, EntryId::parse(id)?))
        };
        let position = match text {
            "now" => Some(Position::END),
            _ => cursor(),
        };
        position
            .map(Self::Position)
            .or_else(|| time(text).map(Self::Date))
            .or_else(|| EntryId::parse(text).map(Self::Id))
    }
}

/// The value of `next` that selects the messages before this position.
pub(super) fn cursor(position: Position) -> String {
    format!("{}-{}", position.ts, position.id)
}

pub(super) fn stubs(head: &Head<'_>) -> Result<Option<u64>, Response> {
    let bytes = parameter(head, "stubs").map(str::parse::<u32>).transpose();
    let bytes =
        bytes.map_err(|_| Response::text(400, "Give ?stubs= a number of bytes, such as 1000."))?;
    Ok(bytes.map(u64::from))
}

/// An age, a date or a time, in microseconds since 1970.
pub(super) fn time(text: &str) -> Option<u64> {
    let parser = time::Parser::for_request(Timestamp::now());
    // A plus sign starts an offset, or stands for a space.
    let time = parser
        .parse(text)
        .or_else(|| parser.parse(&text.replace('+', " ")))?;
    Some(time.min((1 << 53) - 1))
}

const MIXED: &str = "Use ?before= and ?search= to read backwards, or ?since= and ?follow to read forwards, but not both.";
const BAD_BEFORE: &str = "Give ?before= the word now, the id of a message, a time such as 2026-12-24T18:00:00Z, or the \
    value of next from the previous page.";
const BAD_LAST: &str = "Give ?last= a number from 1 to 1000.";

#[cfg(test)]
mod tests {
    use super::*;

    /// V6.1, V6.3
    #[test]
    fn positions() {
        let at = |date| Some(Before::Date(date));
        let id = EntryId::parse("4f1c09ab77e2.813").unwrap();
        let position = Position::new(17, id);
        for (text, expected) in [
            ("now", Some(Before::Position(Position::END))),
            ("4f1c09ab77e2.813", Some(Before::Id(id))),
            (&cursor(position), Some(Before::Position(position))),
            ("1970-01-02", at(86_400_000_000)),
            ("1970-01-01T01:00:01.5+01:00", at(1_500_000)),
            ("1960-01-01", at(0)),
            ("1970-01-02T10:00", None),
            ("99999999999999999999-4f1c09ab77e2.813", None),
            ("1970-01-01+00:01+UTC", at(60_000_000)),
            ("7M", None),
            ("", None),
        ] {
            assert_eq!(Before::parse(text), expected, "{text}");
        }
    }
}
