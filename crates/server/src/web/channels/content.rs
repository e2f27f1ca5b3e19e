//! Turns the body of a request into a message (spec: Q3.6 to Q3.9).
//!
//! Nothing here refuses a request. If a step is impossible, the body keeps its bytes, and the sender gets a warning.

use bytes::Bytes;
use mles_common::client::chat;
use mles_common::io::text::BYTE_ORDER_MARK;
use mles_connection::http::Head;
use mles_sansio::Frame;
use percent_encoding::percent_decode_str;

use super::target::parameter;
use content_type::ContentType;
pub(super) use warning::Warning;

mod charset;
mod content_type;
mod form;
mod warning;

/// A message, and what its sender should know about it.
#[derive(Debug)]
pub(super) struct Content {
    pub(super) frame: Frame,
    pub(super) warnings: Vec<Warning>,
}

impl Content {
    /// `name` is the value of `?name=`, and `limit` is the largest message in bytes. A conversion or a file name is
    /// applied only if the result fits.
    pub(super) fn new(
        head: &Head<'_>,
        name: Option<&str>,
        mut body: Vec<u8>,
        limit: usize,
    ) -> Self {
        let declared = ContentType::of(head);
        let mut warnings = Vec::from_iter(form::warning(declared.category, &body));
        warnings.extend(Warning::for_ignored_fields(head));
        match file_trailer(head, name) {
            Some(Ok(trailer)) => {
                if body.len() + trailer.len() <= limit {
                    body.reserve_exact(trailer.len());
                    body.extend_from_slice(&trailer);
                    let frame = Frame::binary(body);
                    return Self { frame, warnings };
                }
                warnings.push(Warning::NoRoomForFileName);
            }
            Some(Err(warning)) => warnings.push(warning),
            None if declared.may_be_text() => {
                let prefix = name.map_or(0, |name| chat::compose(name, "").payload.len());
                match charset::convert(&declared, &body, limit.saturating_sub(prefix)) {
                    Ok(Some(text)) => body = text.into_bytes(),
                    Ok(None) => remove_byte_order_mark(&mut body),
                    Err(warning) => warnings.push(warning),
                }
            }
            None => {}
        }
        let frame = chat::message(name, body); // Q3.3
        Self { frame, warnings }
    }
}

/// What follows the body if the request has a file name (Q3.7). A header overrides the query.
fn file_trailer(head: &Head<'_>, name: Option<&str>) -> Option<Result<Bytes, Warning>> {
    let header = head
        .values("filename")
        .chain(head.values("x-filename"))
        .next();
    let bytes = header.map(<[u8]>::to_vec).or_else(|| {
        let value = parameter(head, "filename")?.replace('+', " ");
        Some(percent_decode_str(&value).collect())
    })?;
    let file_name = str::from_utf8(&bytes).ok().filter(|it| !it.is_empty());
    let empty_file = file_name.and_then(|it| chat::compose_file(name, it, Vec::new()).ok());
    Some(
        empty_file
            .map(|it| it.payload)
            .ok_or(Warning::InvalidFileName),
    )
}

/// JSON parsers reject a text that starts with a byte order mark.
fn remove_byte_order_mark(body: &mut Vec<u8>) {
    let text = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or_default();
    if !text.is_empty() && str::from_utf8(text).is_ok() {
        body.drain(..BYTE_ORDER_MARK.len());
    }
}

#[cfg(test)]
mod tests;
