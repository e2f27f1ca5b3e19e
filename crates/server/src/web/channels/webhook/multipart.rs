//! Splits a multipart form that is in memory (RFC 7578).

use memchr::memmem;
use mles_connection::http::Head;

/// Limit on the parts of a form, and on the headers of one part.
const PARTS_MAX: usize = 1000;
const HEADERS_MAX: usize = 16;

#[derive(Debug)]
pub(super) struct Part<'b> {
    pub(super) name: String,
    pub(super) file_name: Option<String>,
    pub(super) content: &'b [u8],
}

/// Returns `None` if the body is not a complete form with the boundary of its `Content-Type`.
pub(super) fn parse<'b>(head: &Head<'_>, body: &'b [u8]) -> Option<Vec<Part<'b>>> {
    let content_type = String::from_utf8_lossy(head.values("content-type").next()?);
    let delimiter = format!("\r\n--{}", parameter(&content_type, "boundary")?);
    let (finder, first) = (memmem::Finder::new(&delimiter), &delimiter.as_bytes()[2..]);
    let mut rest = &body[memmem::find(body, first)? + first.len()..];
    let mut parts = Vec::new();
    while !rest.starts_with(b"--") && parts.len() < PARTS_MAX {
        let (part, later) = rest.split_at(finder.find(rest)?);
        parts.push(parse_part(part.strip_prefix(b"\r\n")?)?);
        rest = &later[delimiter.len()..];
    }
    rest.starts_with(b"--").then_some(parts)
}

fn parse_part(part: &[u8]) -> Option<Part<'_>> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let httparse::Status::Complete((used, headers)) =
        httparse::parse_headers(part, &mut headers).ok()?
    else {
        return None;
    };
    let disposition = headers
        .iter()
        .find(|it| it.name.eq_ignore_ascii_case("content-disposition"));
    let disposition = String::from_utf8_lossy(disposition?.value);
    Some(Part {
        name: parameter(&disposition, "name")?,
        file_name: parameter(&disposition, "filename"),
        content: &part[used..],
    })
}

/// The value of a parameter in a header such as `form-data; name="a;b"`.
fn parameter(header: &str, wanted: &str) -> Option<String> {
    let mut rest = header.split_once(';')?.1;
    loop {
        let (name, value) = rest.split_once('=')?;
        let (value, later) = match value.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => value.split_at(value.find(';').unwrap_or(value.len())),
        };
        if name.trim().eq_ignore_ascii_case(wanted) {
            return Some(value.replace("%22", "\""));
        }
        rest = later.split_once(';')?.1;
    }
}
