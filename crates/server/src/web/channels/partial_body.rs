//! Refuses a part of a file, which a client sends when it resumes an upload (spec: Q3.1; RFC 9110, section 14.5).

use mles_connection::http::Head;

use crate::web::message::Response;

const PARTIAL: &str =
    "This server cannot resume an upload: send the whole file again, without Content-Range.";

/// A range that covers the whole file passes, because `curl -C -` sends such a range.
pub(super) fn refuse(head: &Head<'_>) -> Result<(), Response> {
    let is_whole = |range| {
        whole_length(range)
            .is_some_and(|whole| head.content_length().is_none_or(|length| length == whole))
    };
    if head.values("content-range").all(is_whole) {
        return Ok(());
    }
    Err(Response::text(400, PARTIAL))
}

/// The length of the file, if a range such as `bytes 0-99/100` covers all of it.
fn whole_length(range: &[u8]) -> Option<u64> {
    let (_unit, range) = str::from_utf8(range).ok()?.split_once([' ', '='])?;
    let (last, length) = range.strip_prefix("0-")?.split_once('/')?;
    let length = length.parse().ok()?;
    (last.parse::<u64>().ok()?.checked_add(1)? == length).then_some(length)
}
