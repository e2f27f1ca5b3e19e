//! Splits a multipart form that is in memory (RFC 7578).

use std::ops::Range;

use memchr::memmem;
use mles_connection::http::Head;
use percent_encoding::percent_decode_str;

use crate::web::channels::fields::{decode_text, decode_words};

/// Limit on the parts of a form, and on the headers of one part.
const PARTS_MAX: usize = 1000;
const HEADERS_MAX: usize = 16;

/// Limit on the names of a part, in bytes.
const DISPOSITION_MAX: usize = 4096;

#[derive(Debug)]
pub(super) struct Part {
    pub(super) name: String,
    pub(super) file_name: Option<Vec<u8>>,
    /// Its position in the body.
    pub(super) content: Range<usize>,
}

/// Returns `None` if the body is not a complete form with the boundary of its `Content-Type`.
pub(super) fn parse(head: &Head<'_>, body: &[u8]) -> Option<Vec<Part>> {
    let content_type = String::from_utf8_lossy(head.values("content-type").next()?);
    let delimiter = format!("\r\n--{}", parameter(&content_type, "boundary")?);
    let (finder, first) = (memmem::Finder::new(&delimiter), &delimiter.as_bytes()[2..]);
    let mut rest = &body[memmem::find(body, first)? + first.len()..];
    let mut parts = Vec::new();
    while !rest.starts_with(b"--") && parts.len() < PARTS_MAX {
        let (part, later) = rest.split_at(finder.find(rest)?);
        parts.push(parse_part(
            part.strip_prefix(b"\r\n")?,
            body.len() - later.len(),
        )?);
        rest = &later[delimiter.len()..];
    }
    rest.starts_with(b"--").then_some(parts)
}

/// `end` is the position in the body at which the part ends.
fn parse_part(part: &[u8], end: usize) -> Option<Part> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let httparse::Status::Complete((used, headers)) =
        httparse::parse_headers(part, &mut headers).ok()?
    else {
        return None;
    };
    let disposition = headers
        .iter()
        .find(|it| it.name.eq_ignore_ascii_case("content-disposition"));
    let disposition = Some(disposition?.value).filter(|value| value.len() <= DISPOSITION_MAX)?;
    let disposition = decode_text(disposition.to_vec());
    Some(Part {
        name: parameter(&disposition, "name")?,
        file_name: file_name(&disposition),
        content: end - part[used..].len()..end,
    })
}

/// PowerShell encodes the name by RFC 2047, and older Python libraries by RFC 8187.
fn file_name(disposition: &str) -> Option<Vec<u8>> {
    if let Some(name) = parameter(disposition, "filename") {
        return Some(decode_words(name.as_bytes()));
    }
    let extended = parameter(disposition, "filename*")?;
    Some(percent_decode_str(extended.splitn(3, '\'').nth(2)?).collect())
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
