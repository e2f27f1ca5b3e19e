//! Turns the JSON or the form of another program into a sentence: `POST /mles/CHANNEL/webhook` (spec: Q3.12).
//!
//! The body comes from strangers, such as the authors of bug reports. It sets only those fields that
//! the address selects from it, and its text can never pass for a marker.

use mles_common::client::chat;
use mles_common::io::text::BYTE_ORDER_MARK;
use mles_connection::admission::Accepted;
use mles_connection::http::Head;
use mles_sansio::Frame;
use mles_sansio::alert::prefix;
use mles_sansio::publish::Caller;
use serde_json::{Map, Value};

use super::Channels;
use super::content::{self, Category, Content, ContentType, Warning};
use super::fields::{self, Field, Given};
use crate::web::message::{Request, Response};

mod multipart;
mod template;

/// Limit on a body that is parsed as a whole, in bytes.
pub(super) const JSON_MAX: usize = 1 << 20;

/// Limit on the text of a message, in bytes.
const TEXT_MAX: usize = 4096;

pub(super) const TOO_LARGE: &str =
    "Send less: this server reads at most 1 MiB of JSON or form fields.";

/// What a body contains.
#[derive(Default)]
struct Document<'b> {
    /// What pointers select from. The fields of a form are an object of strings.
    value: Value,
    /// The name and the content of a file.
    file: Option<(String, &'b [u8])>,
    /// The text of the message if the pointers select nothing.
    fallback: String,
    warnings: Vec<Warning>,
}

impl Channels {
    pub(super) fn webhook(
        &self,
        request: &mut Request<'_, '_>,
        caller: Caller,
        accepted: &Accepted,
    ) -> Result<Response, Response> {
        let (body, reservation) = self.receive_message(request, &caller, accepted)?;
        let content = convert(request.head, caller.name.as_deref(), &body)?;
        drop(body);
        self.submit_content(request, caller, content, &reservation)
    }
}

/// The message for a webhook. `name` is the value of `?name=`.
pub(super) fn convert(
    head: &Head<'_>,
    name: Option<&str>,
    body: &[u8],
) -> Result<Content, Response> {
    let document = Document::parse(head, body).ok_or_else(|| Response::text(413, TOO_LARGE))?;
    let Document {
        value,
        file,
        fallback,
        mut warnings,
    } = document;
    let mut has_pointers = false;
    let mut given = Given::read(|field| {
        let given = fields::option(head, &[field.name()]);
        let template = match field {
            Field::Title | Field::Message if given.is_some() => {
                has_pointers = true;
                given?
            }
            Field::Title => b"/title".to_vec(),
            Field::Message => b"/message".to_vec(),
            Field::Priority | Field::Tags | Field::Click => given?,
        };
        let Ok(template) = str::from_utf8(&template) else {
            return Some(template);
        };
        let separator = if field == Field::Tags { ',' } else { '\n' };
        let text = template::fill(template, &value, separator, 2 * TEXT_MAX);
        (!text.is_empty()).then(|| text.into_bytes())
    });
    warnings.extend(Warning::for_unsupported_options(head));
    warnings.extend(given.invalid.iter().copied().map(Warning::InvalidField));
    if !given.fields.has_title() && given.message.is_empty() && file.is_none() {
        warnings.extend(has_pointers.then_some(Warning::NothingSelected));
        given.message = fallback;
    }
    warnings.extend((given.message.len() > TEXT_MAX).then_some(Warning::TextWasCut));
    let frame = match file {
        Some((file_name, bytes)) => {
            let trailer = content::file_trailer(&file_name, name, &given).or_else(|| {
                warnings.push(Warning::InvalidFileName);
                content::file_trailer(UNNAMED, name, &given)
            });
            Frame::binary([bytes, &trailer.unwrap_or_default()].concat())
        }
        None => {
            // A byte order mark would hide a title, until the name takes its place.
            let text = given.message.trim_start_matches('\u{feff}');
            let text = given.fields.compose(prefix(text, TEXT_MAX));
            chat::message(name, text.into_bytes())
        }
    };
    Ok(Content { frame, warnings })
}

const UNNAMED: &str = "attachment";

impl<'b> Document<'b> {
    /// Returns `None` if the body is too large to be parsed.
    fn parse(head: &Head<'_>, body: &'b [u8]) -> Option<Self> {
        let category = ContentType::of(head).category;
        let text = body
            .strip_prefix(BYTE_ORDER_MARK)
            .unwrap_or(body)
            .trim_ascii();
        let start = String::from_utf8_lossy(&text[..text.len().min(2 * TEXT_MAX)]);
        let mut document = Self {
            fallback: start.into_owned(),
            ..Self::default()
        };
        let is_json =
            text.starts_with(b"{") || text.starts_with(b"[") && category == Category::Text;
        if is_json {
            let text = String::from_utf8_lossy(Some(text).filter(|it| it.len() <= JSON_MAX)?);
            match serde_json::from_str(&text) {
                Ok(value) => document.value = value,
                Err(_) => document.warnings.push(Warning::InvalidJson),
            }
        } else if category == Category::Multipart
            && let Some(parts) = multipart::parse(head, body)
        {
            document.read_parts(&parts)?;
        } else if category == Category::UrlEncoded && is_form(text) {
            let text = String::from_utf8_lossy(Some(text).filter(|it| it.len() <= JSON_MAX)?);
            let decode = |it| String::from_utf8_lossy(&fields::decode_form_value(it)).into_owned();
            let pairs = text.split('&').filter_map(|it| it.split_once('='));
            document.read_form(pairs.map(|(name, value)| (decode(name), decode(value))));
        } else if str::from_utf8(body).is_err() && chat::readable_text(body).is_none() {
            document.file = Some((UNNAMED.to_owned(), body));
        }
        Some(document)
    }

    fn read_parts(&mut self, parts: &[multipart::Part<'b>]) -> Option<()> {
        // A browser sends a part without a name and content for a file that the user has not chosen.
        let files = parts.iter().filter(|it| !it.content.is_empty());
        let mut files = files.filter_map(|it| Some((it.file_name.clone()?, it.content)));
        self.file = files.next();
        self.warnings
            .extend(files.next().map(|_| Warning::FilesWereDropped));
        let texts = parts.iter().filter(|it| it.file_name.is_none());
        let bytes: usize = texts.clone().map(|it| it.content.len()).sum();
        let text = |it: &multipart::Part<'_>| {
            (
                it.name.clone(),
                String::from_utf8_lossy(it.content).into_owned(),
            )
        };
        (bytes <= JSON_MAX).then(|| self.read_form(texts.map(text)))
    }

    /// GitHub, Plex and senders for Slack put their JSON into the field `payload` of a form.
    fn read_form(&mut self, fields: impl Iterator<Item = (String, String)>) {
        let form: Map<String, Value> = fields.map(|(name, value)| (name, value.into())).collect();
        let payload = form.get("payload").and_then(Value::as_str);
        let payload = payload.and_then(|it| serde_json::from_str(it).ok());
        self.value = payload.filter(Value::is_object).unwrap_or(form.into());
        self.fallback = self.value.to_string();
    }
}

/// `curl -d` declares every body as a form, and leaves the spaces of `message=two words` as they are.
fn is_form(body: &[u8]) -> bool {
    let names: [&[u8]; 3] = [b"title=", b"message=", b"payload="];
    content::is_form(body) || names.iter().any(|it| body.starts_with(it))
}

#[cfg(test)]
mod tests;
