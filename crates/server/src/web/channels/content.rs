//! Turns the parts of a request into a message, in the same way for every route (spec: Q3.6 to Q3.9, Q3.11).
//!
//! Nothing here refuses a request. If a step is impossible, the body keeps its bytes, and the sender gets a warning.

pub(super) use content_type::{Category, ContentType};
use mles_common::chat;
use mles_common::io::text::BYTE_ORDER_MARK;
use mles_sansio::alert::Fields;
use mles_sansio::unstable::Captioned;
use mles_sansio::unstable::sequence::{State, Version};
use mles_sansio::{Frame, Name};
pub(super) use warning::Warning;

use super::fields::{self, Given};
use crate::base::alert_text::TEXT_MAX;
use crate::base::request_ids::hash;

mod charset;
mod content_type;
pub(super) mod form;
mod warning;

/// A message, and what its sender should know about it.
#[derive(Debug)]
pub(super) struct Content {
    pub(super) frame: Frame,
    pub(super) warnings: Vec<Warning>,
    pub(super) caption: Option<Caption>,
}

/// The alert of a file, as a message of its own.
#[derive(Debug)]
pub(super) struct Caption {
    pub(super) text: Frame,
    /// Otherwise it is too long for a caption, and precedes the file.
    pub(super) is_in_file: bool,
}

/// Links a version to the sender's earlier alert, on the given channel or else on that of the path.
type Linker<'a> = &'a dyn Fn(Option<Name>, Version, &Fields) -> Option<Version>;

/// The parts of a message. A route fills them in from its own form of request.
#[derive(Default)]
pub(super) struct Draft<'a> {
    /// The value of `?name=`.
    name: Option<&'a str>,
    /// The largest message, in bytes.
    limit: usize,
    /// The text, or the content of the file. It can have many megabytes, so it is changed in place.
    pub(super) body: Vec<u8>,
    pub(super) file_name: Option<String>,
    pub(super) given: Given,
    /// Present if the alert has a sequence ID.
    pub(super) version: Option<Version>,
    pub(super) linker: Option<Linker<'a>>,
    /// Whether the body may come from a stranger. It must then never pass for a title, a marker or a caption.
    pub(super) is_quoted: bool,
    caption: Option<Caption>,
    pub(super) warnings: Vec<Warning>,
}

impl<'a> Draft<'a> {
    pub(super) fn new(body: Vec<u8>, name: Option<&'a str>, limit: usize) -> Self {
        Self {
            name,
            limit,
            body,
            ..Self::default()
        }
    }

    /// Converts a text to UTF-8 without a byte order mark (Q3.6).
    ///
    /// # Errors
    /// The body seems to be a text that members cannot read.
    pub(super) fn convert_charset(&mut self, declared: &ContentType) -> Result<(), Warning> {
        if !declared.may_be_text() {
            return Ok(());
        }
        // `curl -T` sends a file without a type.
        let keeps_bytes = declared.category == Category::Missing;
        match charset::convert(declared, &self.body, self.room_for_text())? {
            Some(_) if keeps_bytes => return Err(Warning::Utf16NotConverted),
            Some(text) => self.body = text.into_bytes(),
            None if keeps_bytes => {}
            None => remove_byte_order_mark(&mut self.body),
        }
        Ok(())
    }

    /// An invalid name only causes a warning (Q3.7).
    pub(super) fn set_file_name(&mut self, name: Vec<u8>) {
        let name = fields::decode_text(name);
        match !name.is_empty() && chat::compose_file(None, &name, Vec::new()).is_ok() {
            true => self.file_name = Some(name),
            false => self.warnings.push(Warning::InvalidFileName),
        }
    }

    /// Identifies what the client has asked for, whatever the form of its request (Q3.17).
    pub(super) fn hash(&self) -> u128 {
        let version = self.version.as_ref();
        let flags = [
            self.name.is_some().into(),
            self.file_name.is_some().into(),
            version.map_or(0, |version| version.state as u8),
        ];
        // A caption that is too long for the file has a request id of its own.
        let Given {
            fields,
            message,
            long_title,
        } = &self.given;
        let is_apart = self.file_name.is_some() && message.len() > TEXT_MAX;
        let alert = (!is_apart).then(|| fields.compose(message));
        hash(&[
            &flags,
            &self.body,
            self.file_name.as_deref().unwrap_or_default().as_bytes(),
            alert.unwrap_or_default().as_bytes(),
            long_title.as_deref().unwrap_or_default().as_bytes(),
            version.map_or("", |version| &version.id).as_bytes(),
        ])
    }

    /// Turns an alert with a sequence ID into an update of the earlier alert, if there is one.
    pub(super) fn link_version(&mut self, channel: Option<Name>) {
        let Some(version) = &mut self.version else {
            return;
        };
        if let Some(linked) = self
            .linker
            .and_then(|link| link(channel, version.clone(), &self.given.fields))
        {
            *version = linked;
        }
        // Only a text can be a correction.
        if self.file_name.is_some() {
            *version = Version::new(&version.id, version.state);
        }
        if version.first.is_none() && matches!(version.state, State::Cleared | State::Deleted) {
            self.warnings.push(Warning::UnknownAlert);
        }
        if version.add_tags(&mut self.given.fields) {
            self.warnings.push(Warning::NoRoomForTags);
        }
    }

    /// Composes the message, and leaves out the parts that do not fit.
    pub(super) fn finish(mut self) -> Content {
        self.keep_long_title();
        let file_name = self.file_name.take();
        let trailer = file_name.and_then(|name| self.file_trailer(&name));
        let frame = match trailer.or_else(|| self.add_fields()) {
            Some(trailer) => {
                self.body.reserve_exact(trailer.len());
                self.body.extend(trailer);
                self.body.shrink_to_fit(); // The history keeps it.
                Frame::binary(self.body)
            }
            None => {
                self.body.shrink_to_fit();
                chat::message(self.name, self.body) // Q3.3
            }
        };
        Content {
            frame,
            warnings: self.warnings,
            caption: self.caption,
        }
    }

    /// Starts the text with the whole title, if the title was cut.
    fn keep_long_title(&mut self) {
        let Some(title) = self.given.long_title.take() else {
            return;
        };
        let line = |text: &[u8]| if text.is_empty() { title } else { title + "\n" };
        if self.file_name.is_some() || str::from_utf8(&self.body).is_err() {
            let message = &mut self.given.message;
            return message.insert_str(0, &line(message.as_bytes()));
        }

        let line = line(&self.body);
        let fields = self.given.fields.compose(&line);
        if fields.len() + self.body.len() <= self.room_for_text() {
            self.body.splice(..0, line.into_bytes());
        }
    }

    /// What follows the content of a file. Returns `None` if not even the file name fits.
    fn file_trailer(&mut self, file_name: &str) -> Option<Vec<u8>> {
        let plain = chat::compose_file(self.name, file_name, Vec::new())
            .ok()?
            .payload;
        // A quoted body needs its trailer, even if the message is then refused for its size.
        if self.body.len() + plain.len() > self.limit && !self.is_quoted {
            self.warnings.push(Warning::NoRoomForFileName);
            return None;
        }
        self.caption_trailer(file_name).or(Some(plain.into()))
    }

    fn caption_trailer(&mut self, file_name: &str) -> Option<Vec<u8>> {
        if self.given.is_empty() {
            return None;
        }
        let Given {
            fields, message, ..
        } = &self.given;
        let text = fields.compose(if message.is_empty() {
            file_name
        } else {
            message
        });
        let is_in_file = message.len() <= TEXT_MAX;
        self.caption = Some(Caption {
            text: chat::message(self.name, text.into_bytes()),
            is_in_file,
        });
        if !is_in_file {
            return None;
        }

        let caption = fields.compose_caption(message);
        let trailer = Captioned::trailer(file_name, self.name.unwrap_or_default(), &caption);
        let trailer = trailer.filter(|trailer| self.body.len() + trailer.len() <= self.limit);
        self.warnings
            .extend(trailer.is_none().then_some(Warning::NoRoomForFields));
        trailer
    }

    /// Adds the fields to a body without a file name. Returns the trailer that an image needs for them.
    fn add_fields(&mut self) -> Option<Vec<u8>> {
        if self.given.is_empty() && !self.is_quoted {
            return None;
        }
        let Ok(mut text) = str::from_utf8(&self.body) else {
            if chat::image(&self.body).is_some() {
                return self.caption_trailer("");
            }
            self.warnings.push(Warning::FieldsNeedFileName);
            return None;
        };
        if !self.given.message.is_empty() {
            self.warnings.push(Warning::MessageBesideText);
        }
        if self.name.is_some() {
            // A byte order mark would hide a title, until the name takes its place.
            text = text.trim_start_matches('\u{feff}');
        }
        let (before, after) = self.given.fields.around(text);
        let mut reference = self
            .version
            .as_ref()
            .map(Version::reference)
            .unwrap_or_default();
        if before.len() + text.len() + after.len() + reference.len() > self.room_for_text() {
            reference.clear();
            self.warnings.push(Warning::NoRoomForFields);
            self.given.fields = Fields::default();
        }
        if self.is_quoted || !self.given.fields.is_empty() {
            let (before, after) = self.given.fields.around(text);
            let after = after + &reference;
            let marks = self.body.len() - text.len();
            self.body.reserve_exact(before.len() + after.len());
            self.body.splice(..marks, before.into_bytes());
            self.body.extend(after.into_bytes());
        }
        None
    }

    fn room_for_text(&self) -> usize {
        let prefix = self
            .name
            .map_or(0, |name| chat::compose(name, "").payload.len());
        self.limit.saturating_sub(prefix)
    }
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
