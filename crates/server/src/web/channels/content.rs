//! Turns the body of a request into a message (spec: Q3.6 to Q3.9, Q3.11).
//!
//! Nothing here refuses a request. If a step is impossible, the body keeps its bytes, and the sender gets a warning.

use mles_common::client::chat;
use mles_common::io::text::BYTE_ORDER_MARK;
use mles_connection::http::Head;
use mles_sansio::Frame;
use mles_sansio::alert::{Captioned, Fields};

use super::fields::{self, Given};
use super::target::parameter;
pub(super) use content_type::{Category, ContentType};
pub(super) use form::is_form;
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
        warnings.extend(Warning::for_unsupported_options(head));
        let mut given = Given::read(|field| fields::option(head, &[field.name()]));
        warnings.extend(given.invalid.iter().copied().map(Warning::InvalidField));
        if declared.category == Category::Multipart && has_caption(&given) {
            given = Given::default();
            warnings.push(Warning::FieldsOfForm);
        }
        let frame = match file_name(head) {
            Some(Ok(file_name)) => file((&file_name, name), &given, body, limit, &mut warnings),
            Some(Err(warning)) => {
                warnings.push(warning);
                Err(body)
            }
            None if declared.may_be_text() => {
                let prefix = name.map_or(0, |name| chat::compose(name, "").payload.len());
                match charset::convert(&declared, &body, limit.saturating_sub(prefix)) {
                    Ok(Some(text)) => body = text.into_bytes(),
                    Ok(None) => remove_byte_order_mark(&mut body),
                    Err(warning) => warnings.push(warning),
                }
                Err(body)
            }
            None => Err(body),
        };
        let frame = frame.unwrap_or_else(|body| unnamed(name, &given, body, limit, &mut warnings));
        Self { frame, warnings }
    }
}

fn has_caption(given: &Given) -> bool {
    !given.fields.is_empty() || !given.message.is_empty()
}

/// The message for a body with a file name (Q3.7). Returns the body if not even that name fits.
fn file(
    (file_name, name): (&str, Option<&str>),
    given: &Given,
    mut body: Vec<u8>,
    limit: usize,
    warnings: &mut Vec<Warning>,
) -> Result<Frame, Vec<u8>> {
    let fits = |trailer: &Vec<u8>| body.len() + trailer.len() <= limit;
    let mut trailer = file_trailer(file_name, name, given).filter(fits);
    if trailer.is_none() {
        trailer = file_trailer(file_name, name, &Given::default()).filter(fits);
        warnings.push(match trailer {
            Some(_) => Warning::NoRoomForFields,
            None => Warning::NoRoomForFileName,
        });
    }
    let Some(trailer) = trailer else {
        return Err(body);
    };
    body.reserve_exact(trailer.len());
    body.extend(trailer);
    Ok(Frame::binary(body))
}

/// The message for a text, an image or other bytes without a file name.
fn unnamed(
    name: Option<&str>,
    given: &Given,
    mut body: Vec<u8>,
    limit: usize,
    warnings: &mut Vec<Warning>,
) -> Frame {
    match str::from_utf8(&body) {
        _ if !has_caption(given) => {}
        Ok(text) => {
            warnings.extend((!given.message.is_empty()).then_some(Warning::MessageBesideText));
            let (before, after) = given.fields.around(text);
            let prefix = name.map_or(0, |name| chat::compose(name, "").payload.len());
            if prefix + before.len() + body.len() + after.len() > limit {
                warnings.push(Warning::NoRoomForFields);
            } else if !given.fields.is_empty() {
                body = alert(&given.fields, body);
            }
        }
        Err(_) if chat::image(&body).is_some() => {
            match file_trailer("", name, given).filter(|it| body.len() + it.len() <= limit) {
                Some(trailer) => {
                    body.reserve_exact(trailer.len());
                    body.extend(trailer);
                    return Frame::binary(body);
                }
                None => warnings.push(Warning::NoRoomForFields),
            }
        }
        Err(_) => warnings.push(Warning::FieldsNeedFileName),
    }
    chat::message(name, body) // Q3.3
}

/// Adds the fields to a text in place, because the text can have many megabytes.
pub(super) fn alert(fields: &Fields, mut text: Vec<u8>) -> Vec<u8> {
    let (before, after) = fields.around(str::from_utf8(&text).unwrap_or_default());
    text.reserve_exact(before.len() + after.len());
    text.splice(..0, before.into_bytes());
    text.extend(after.into_bytes());
    text
}

/// What follows the content of a file, with a caption if there is one. `None` for an invalid file name.
pub(super) fn file_trailer(file_name: &str, name: Option<&str>, given: &Given) -> Option<Vec<u8>> {
    if !has_caption(given) {
        let empty_file = chat::compose_file(name, file_name, Vec::new());
        return Some(empty_file.ok()?.payload.into());
    }
    let caption = given.fields.compose_caption(&given.message);
    Captioned::trailer(file_name, name.unwrap_or_default(), &caption)
}

/// The file name of a request (Q3.7). A header overrides the query.
fn file_name(head: &Head<'_>) -> Option<Result<String, Warning>> {
    let header = head
        .values("filename")
        .chain(head.values("x-filename"))
        .next();
    let bytes = header.map(<[u8]>::to_vec);
    let bytes = bytes.or_else(|| parameter(head, "filename").map(fields::decode_form_value))?;
    let is_valid = |it: &String| !it.is_empty() && chat::compose_file(None, it, Vec::new()).is_ok();
    Some(
        String::from_utf8(bytes)
            .ok()
            .filter(is_valid)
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
