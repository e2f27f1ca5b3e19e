//! Turns the JSON or the form of another program into a sentence: `POST /mles/CHANNEL/webhook` (spec: Q3.12).
//!
//! The body comes from strangers, such as the authors of bug reports. It sets only those fields that
//! the address selects from it, and its text can never pass for a marker.

use mles_connection::http::Head;
use mles_sansio::alert::prefix;

use super::content::{Draft, Warning};
use super::fields::{self, Field, Given};
use super::publishing::Form;
use super::raw_json::{Json, TOO_LARGE};
use crate::alert_text::TEXT_MAX;
use crate::web::message::Response;
use document::Document;
use template::Filler;

mod document;
mod multipart;
mod template;

/// Where programs put their text, unless it is in `message`. Slack uses `text`, and Discord `content`.
const TEXT_FIELDS: [&str; 3] = ["body", "text", "content"];

/// The other fields of a message for Slack or Discord.
const CHAT_FIELDS: &str = "allowed_mentions applied_tags as_user attachments avatar_url blocks channel components \
    embeds flags icon_emoji icon_url link_names metadata mrkdwn parse poll props reply_broadcast response_type thread_name thread_ts \
    tts unfurl_links unfurl_media username wait";

pub(super) struct Webhook;

impl Form for Webhook {
    type Error = Response;

    fn fill(&mut self, head: &Head<'_>, draft: &mut Draft<'_>) -> Result<(), Response> {
        draft.is_quoted = true;
        let document = Document::take(head, draft).ok_or_else(|| Response::text(413, TOO_LARGE))?;
        let (json, source) = match &document {
            Document::Json(source) => (Json::parse(source), source),
            Document::Text(source) => (None, source),
        };
        let template = |field: Field| fields::option(head, &[field.name()]);
        draft
            .warnings
            .extend(Warning::for_unsupported_options(head));
        let mut filler = Filler::new(json);
        draft.given = Given::read(&mut draft.warnings, |field| {
            let value = match (template(field), field) {
                (Some(template), Field::Title | Field::Message) => {
                    // A script that sends a header or a plain text may not know about pointers.
                    let may_be_literal = matches!(document, Document::Text(_))
                        || fields::header(head, &[field.name()]).is_some();
                    filler.text(&fields::decode_text(template), may_be_literal)
                }
                (Some(template), _) => match str::from_utf8(&template) {
                    Ok(template) => {
                        filler.value(template, if field == Field::Tags { "," } else { "\n" })
                    }
                    Err(_) => return Some(template),
                },
                (None, Field::Title) => filler.default_text("title", &[]),
                (None, Field::Message) => filler.default_text("message", &TEXT_FIELDS),
                (None, _) => return None,
            };
            (!value.is_empty()).then(|| value.into_bytes())
        });
        draft
            .warnings
            .extend(filler.has_cut.then_some(Warning::ListWasCut));
        draft
            .warnings
            .extend(filler.is_exhausted().then_some(Warning::TooManyPointers));
        if fields::option(head, &["filename"]).is_some() {
            draft.warnings.push(Warning::FileNameOfWebhook);
        }
        if draft.file_name.is_some() {
            return Ok(());
        }
        let is_text_guessed =
            template(Field::Message).is_none() && filler.default_text("message", &[]).is_empty();
        if is_text_guessed && !draft.given.fields.has_title() && !json.is_some_and(is_chat_message)
        {
            draft.given.message.clear();
        }
        let warning = if !draft.given.message.is_empty() {
            json.is_none().then_some(Warning::BodyWasIgnored)
        } else if json.is_some() && draft.given.fields.has_title() {
            // The rest of the document can contain secrets.
            Some(Warning::NoText)
        } else {
            draft.given.message = prefix(source, 2 * TEXT_MAX).to_owned();
            match (&document, json) {
                (Document::Json(_), None) => Some(Warning::InvalidJson),
                _ => filler.has_missed.then_some(Warning::NothingSelected),
            }
        };
        draft.warnings.extend(warning);
        draft.fit_message();
        let text = std::mem::take(&mut draft.given.message);
        draft.body = text.trim_start_matches('\u{feff}').into();
        Ok(())
    }
}

/// Whether a document is only a text with options for its display. Any other event is published whole.
fn is_chat_message(json: Json<'_>) -> bool {
    let (mut texts, mut has_data) = (0, false);
    json.for_each_child(|name, value| {
        if has_data || matches!(value.source(), "null" | r#""""#) {
            return;
        }
        if TEXT_FIELDS.contains(&name) {
            texts += 1;
        } else {
            has_data = !CHAT_FIELDS.split(' ').any(|field| field == name);
        }
    });
    texts == 1 && !has_data
}

#[cfg(test)]
mod tests;
