//! Turns the JSON or the form of another program into a sentence: `POST /mles/CHANNEL/webhook` (spec: Q3.12).
//!
//! The body comes from strangers, such as the authors of bug reports. It sets only those fields that
//! the address selects from it, and its text can never pass for a marker.

use chat_message::{ChatMessage, TEXT_FIELDS};
use document::Document;
use mles_connection::http::Head;
use mles_sansio::unstable::sequence::{State, Version};
pub(super) use preset::Preset;
use template::{Filler, RESULT_MAX};

use super::content::{Draft, Warning};
use super::fields::{self, Field, Given};
use super::parameters;
use super::publishing::Form;
use super::raw_json::{Json, TOO_LARGE, repair};
use crate::web::message::Response;

mod chat_message;
mod document;
mod markup;
mod multipart;
mod preset;
mod template;

const INVALID_JSON: &str = "The body is not valid JSON, so its fields can't be selected: escape the quotation marks in \
    each value, or send the text to /mles/CHANNEL.";
const TOO_MUCH: &str = "The pointers in the address select too much: use fewer of them.";

pub(super) struct Webhook;

impl Form for Webhook {
    type Error = Response;

    fn fill(&mut self, head: &Head<'_>, draft: &mut Draft<'_>) -> Result<(), Response> {
        let preset =
            fields::option(head, &["template", "tpl"]).and_then(|name| Preset::named(&name));
        let is_ignored =
            |warning: &Warning| preset.is_none() || *warning != Warning::Unsupported("Template");
        draft
            .warnings
            .extend(Warning::for_unsupported_options(head).filter(is_ignored));
        draft
            .warnings
            .extend(parameters::unknown(head, &["response", "status", "tpl"]));
        let templates = Templates {
            of_field: &|field| fields::option(head, &[field.name()]),
            sequence: fields::sequence_id(head).map(fields::decode_text),
            status: fields::option(head, &["status"]).map(fields::decode_text),
            preset,
        };
        templates.fill(head, draft)
    }
}

/// What a request selects from its body.
pub(super) struct Templates<'a> {
    pub(super) of_field: &'a dyn Fn(Field) -> Option<Vec<u8>>,
    pub(super) sequence: Option<String>,
    /// Resolves the alert if it selects `resolved`.
    pub(super) status: Option<String>,
    pub(super) preset: Option<&'static Preset>,
}

impl Templates<'_> {
    pub(super) fn fill(&self, head: &Head<'_>, draft: &mut Draft<'_>) -> Result<(), Response> {
        draft.is_quoted = true;
        let document = Document::take(head, draft).ok_or_else(|| Response::text(413, TOO_LARGE))?;
        let source = match &document {
            Document::Json(source) => Some(source),
            Document::Text => None,
        };
        let valid = source.map(|source| repair(source));
        let json = valid.as_deref().and_then(Json::parse);
        let json = json.filter(|json| json.is_object() || json.is_array());
        if json.is_none() && source.is_some_and(|source| self.would_select_from(source)) {
            return Err(Response::text(400, INVALID_JSON));
        }

        let template = self.of_field;
        let mut filler = Filler::new(json);
        let preset = self.preset.filter(|preset| preset.fits(&filler));
        if self.preset.is_some() && preset.is_none() {
            draft.warnings.push(Warning::PresetDoesNotFit);
        }
        let is_text_guessed = preset.is_none()
            && template(Field::Message).is_none()
            && filler.default_text("message", &[]).is_empty();
        let mut chat = json
            .filter(|_| is_text_guessed)
            .and_then(|json| ChatMessage::read(json, template(Field::Title).is_none()));
        let unknown_field = chat
            .take_if(|chat| chat.unknown_field.is_some())
            .and_then(|chat| chat.unknown_field);
        draft.given = Given::read(&mut draft.warnings, |field| {
            let value = match (template(field), field) {
                (Some(template), Field::Title | Field::Message) => {
                    // A script that sends a header or a plain text may not know about pointers.
                    let may_be_literal =
                        source.is_none() || fields::header(head, &[field.name()]).is_some();
                    filler.text(&fields::decode_text(template), may_be_literal)
                }
                (Some(template), _) => match str::from_utf8(&template) {
                    Ok(template) => {
                        filler.value(template, if field == Field::Tags { "," } else { "\n" })
                    }
                    Err(_) => return Some(template),
                },
                (None, _) => match preset {
                    Some(preset) => preset.value(field, head, &mut filler),
                    None => default_value(field, chat.as_ref(), &filler),
                },
            };
            (!value.is_empty()).then(|| value.into_bytes())
        });
        self.set_version(preset, &filler, draft);
        let long_title = draft.given.long_title.as_ref().map_or(0, String::len);
        if filler.is_exhausted() || long_title.max(draft.given.message.len()) >= RESULT_MAX {
            return Err(Response::text(413, TOO_MUCH));
        }
        if fields::option(head, &["filename"]).is_some() {
            draft.warnings.push(Warning::FileNameOfWebhook);
        }
        if draft.file_name.is_some() {
            return Ok(());
        }
        if is_text_guessed && !draft.given.fields.has_title() && chat.is_none() {
            draft.given.message.clear();
        }
        let mut text =
            Some(std::mem::take(&mut draft.given.message)).filter(|text| !text.is_empty());
        let warning = if text.is_some() {
            if preset.is_none() && template(Field::Message).is_none() {
                draft.warnings.extend(self.unselected(&filler));
            }
            json.is_none().then_some(Warning::BodyWasIgnored)
        } else if json.is_some() && draft.given.fields.has_title() {
            if preset.is_none() && template(Field::Message).is_none() {
                draft.warnings.extend(self.unselected(&filler));
            }
            // The rest of the document can contain secrets.
            text = Some(String::new());
            chat.is_none().then_some(Warning::NoText)
        } else {
            text = source.cloned();
            match (&document, json) {
                (Document::Json(_), None) => Some(Warning::InvalidJson),
                _ if filler.has_missed => Some(Warning::NothingSelected),
                _ => unknown_field.as_deref().map(Warning::unknown_field),
            }
        };
        draft.warnings.extend(warning);
        set_text(&mut draft.body, text);
        Ok(())
    }

    /// Whether only a part of this JSON would be published if it were valid. The rest can contain secrets.
    fn would_select_from(&self, source: &str) -> bool {
        let templates = Field::ALL
            .into_iter()
            .filter_map(self.of_field)
            .map(fields::decode_text);
        let mut templates = templates.chain(self.sequence.clone());
        let mut defaults = ["title", "message", "blocks", "attachments", "embeds"]
            .iter()
            .chain(&TEXT_FIELDS);

        self.preset.is_some()
            || templates.any(|template| template.split(' ').any(|word| word.starts_with('/')))
            || !source.starts_with('[') && defaults.any(|name| has_field(source, name))
    }

    /// Warns of the document's fields that would apply on another route, but need a pointer here.
    fn unselected(&self, filler: &Filler<'_>) -> Vec<Warning> {
        let has = |field: &str| !matches!(&*filler.value(&format!("/{field}"), ""), "" | "[]");
        let has_template = |field| (self.of_field)(field).is_some();
        let fields = [
            ("priority", "priority", has_template(Field::Priority)),
            ("tags", "tags", has_template(Field::Tags)),
            ("click", "click", has_template(Field::Click)),
            ("sequence_id", "sequence-id", self.sequence.is_some()),
        ];
        let ignored = fields
            .into_iter()
            .filter(|(field, _, is_selected)| !is_selected && has(field));
        let warnings = ignored.map(|(field, option, _)| Warning::NotSelected { field, option });
        Vec::from_iter(warnings.chain(has("attach").then_some(Warning::Unsupported("Attach"))))
    }

    fn set_version(&self, preset: Option<&Preset>, filler: &Filler<'_>, draft: &mut Draft<'_>) {
        let state = match self.status.as_ref().filter(|_| self.sequence.is_some()) {
            Some(status) if filler.value(status, "") == "resolved" => State::Resolved,
            Some(_) | None => preset.map_or(State::Open, |preset| preset.state(filler)),
        };
        if state == State::Resolved {
            draft.given.calm();
        }
        let template = self
            .sequence
            .as_deref()
            .or(preset.map(|preset| preset.sequence));
        let name = filler.value(template.unwrap_or_default(), " ");
        draft.version = (!name.is_empty()).then(|| Version::new(&name, state));
    }
}

/// Whether invalid JSON has this field, with or without quotation marks.
fn has_field(source: &str, name: &str) -> bool {
    let mut rests = source.split(name).skip(1);
    rests.any(|rest| {
        rest.trim_start_matches(['"', '\'', '\\', ' '])
            .starts_with([':', '='])
    })
}

/// Without another text, the body is the text. It can have many megabytes, so it is changed in place.
fn set_text(body: &mut Vec<u8>, text: Option<String>) {
    if let Some(text) = text {
        *body = text.into_bytes();
    }
    let text = str::from_utf8(body).unwrap_or_default();
    let rest = text.trim_start_matches('\u{feff}').trim_ascii_start();
    let start = text.len() - rest.len();
    body.truncate(start + rest.trim_ascii_end().len());
    body.drain(..start);
}

/// The value of a field for which the request has neither a template nor a preset.
fn default_value(field: Field, chat: Option<&ChatMessage>, filler: &Filler<'_>) -> String {
    match (field, chat) {
        (Field::Title, Some(chat)) => chat.title.clone(),
        (Field::Message, Some(chat)) => chat.text.clone(),
        (Field::Title, None) => filler.default_text("title", &[]),
        (Field::Message, None) => filler.default_text("message", &TEXT_FIELDS),
        (Field::Priority | Field::Tags | Field::Click, _) => String::new(),
    }
}

#[cfg(test)]
mod tests;
