//! `POST /TOPIC`, and `POST /` with JSON.

use mles_common::io::text::BYTE_ORDER_MARK;
use mles_connection::admission::Accepted;
use mles_connection::http::Head;
use mles_sansio::alert::Priority;
use mles_sansio::unstable::sequence::{State, Version};
use mles_sansio::{Entry, Frame, Kind, Name, NodeId};

use super::error::{self, Error};
use super::event::{self, Attachment, Message};
use super::options::Options;
use super::{caller, parse_topic};
use crate::web::channels::content::{ContentType, Draft, Warning};
use crate::web::channels::fields::{Field, Given, decode_text};
use crate::web::channels::publishing::Form;
use crate::web::channels::raw_json::{JSON_MAX, Json, TOO_LARGE, repair};
use crate::web::channels::webhook::Templates;
use crate::web::channels::{Channels, partial_body, target};
use crate::web::message::{Request, Response};

/// The form of ntfy.
#[derive(Default)]
pub(in crate::web::channels) struct Ntfy {
    /// Whether the body is a JSON object that contains the topic and the text.
    is_json: bool,
    topic_in_json: Option<Name>,
    version_in_path: Option<Version>,
}

impl Ntfy {
    pub(super) fn for_sequence(id: &str, state: State) -> Self {
        Self {
            version_in_path: Some(Version::new(id, state)),
            ..Self::default()
        }
    }

    pub(in crate::web::channels) fn new(is_json: bool) -> Self {
        Self {
            is_json,
            ..Self::default()
        }
    }
}

impl Form for Ntfy {
    type Error = Error;

    const NEEDS_BODY: bool = false;

    fn fill(&mut self, head: &Head<'_>, draft: &mut Draft<'_>) -> Result<(), Error> {
        draft.is_quoted = true;
        if let Some(text) = self.version_in_path.as_ref().and_then(closing_text) {
            draft.body = text.into();
            draft.given.fields.set_priority(Priority::Min);
            draft.version = self.version_in_path.take();
            return Ok(());
        }
        let json = self.is_json.then(|| take_json(head, draft)).transpose()?;
        let json = json.as_deref().map(repair);
        let parse = |text| {
            Json::parse_start(text)
                .filter(|json| json.is_object())
                .ok_or(NOT_JSON)
        };
        let options = Options::new(head, json.as_deref().map(parse).transpose()?);
        if self.is_json {
            self.topic_in_json = Some(parse_topic(&options.topic().ok_or(NO_TOPIC)?)?);
        }
        draft.warnings.extend(options.check()?);
        draft.warnings.extend(
            target::sender_name(head)
                .err()
                .map(|_| Warning::InvalidName),
        );
        let sequence = self
            .version_in_path
            .take()
            .map(|version| version.id)
            .or_else(|| options.sequence_id());
        let preset = options.preset();
        if preset.is_some() && self.is_json {
            draft.body = options.in_json("message").unwrap_or_default();
        }
        if preset.is_some() && !draft.body.trim_ascii().is_empty() {
            let is_document = |field| self.is_json && field == Field::Message;
            let of_field = &|field| options.get(names_of(field)).filter(|_| !is_document(field));
            Templates {
                of_field,
                sequence,
                status: None,
                preset,
            }
            .fill(head, draft)?;
        } else {
            draft.version = sequence.map(|name| Version::new(&name, State::Open));
            read_fields(&options, draft)?;
            read_body(head, &options, draft);
        }
        read_links(&options, draft);
        Ok(())
    }

    fn channel_in_body(&self) -> Option<Name> {
        self.topic_in_json.clone()
    }

    fn check(channels: &Channels, topic: &str, frame: &Frame) -> Result<(), Error> {
        match frame.kind == Kind::Text || channels.can_store(topic, frame) {
            true => Ok(()),
            false => Err(NO_ROOM),
        }
    }
}

fn take_json(head: &Head<'_>, draft: &mut Draft<'_>) -> Result<String, Error> {
    if draft.body.len() > JSON_MAX {
        return Err(error::fixed(41301, TOO_LARGE));
    }
    // After a failed conversion, the JSON is invalid or gets the warning below.
    let _ = draft.convert_charset(&ContentType::of(head).or_unspecific());
    let body = std::mem::take(&mut draft.body);
    draft.warnings.extend(
        str::from_utf8(&body)
            .err()
            .map(|_| Warning::BytesWereReplaced),
    );
    Ok(String::from_utf8_lossy(body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&body)).into_owned())
}

/// The text of a message that clears or deletes an alert, for clients that do not read its tags.
fn closing_text(version: &Version) -> Option<String> {
    match version.state {
        State::Cleared => Some(format!("Cleared: {}", version.id)),
        State::Deleted => Some(format!("Deleted: {}", version.id)),
        State::Open | State::Resolved => None,
    }
}

fn names_of(field: Field) -> &'static [&'static str] {
    match field {
        Field::Title => &["title", "t"],
        Field::Message => &["message", "m"],
        Field::Priority => PRIORITY,
        Field::Tags => &["tags", "tag", "ta"],
        Field::Click => &["click"],
    }
}

fn read_fields(options: &Options<'_>, draft: &mut Draft<'_>) -> Result<(), Error> {
    draft.given = Given::read(&mut draft.warnings, |field| options.get(names_of(field)));
    if options.in_json("message").is_none() {
        draft.given.message = draft.given.message.replace("\\n", "\n");
    }
    // ntfy refuses it too, and its clients know the code.
    match draft.warnings.contains(&Warning::InvalidPriority) {
        true => Err(error::INVALID_PRIORITY),
        false => Ok(()),
    }
}

/// Decides whether the body is a file or the text.
fn read_body(head: &Head<'_>, options: &Options<'_>, draft: &mut Draft<'_>) {
    // Beside `Attach`, a file name describes that address instead.
    let file_name = options.get(&["filename", "file", "f"]);
    let file_name = file_name.filter(|_| options.get(ATTACH).is_none() && !draft.body.is_empty());
    // Beside `Message`, a body in another encoding is a file with a caption.
    if file_name.is_none() && !draft.body.is_empty() && draft.given.message.is_empty() {
        let converted = draft.convert_charset(&ContentType::of(head));
        draft.warnings.extend(converted.err());
    }
    let (None, Ok(text)) = (&file_name, str::from_utf8(&draft.body)) else {
        draft.file_name = Some(Attachment::of(&draft.body).name);
        return file_name
            .into_iter()
            .for_each(|name| draft.set_file_name(name));
    };
    let (start, length) = (text.len() - text.trim_start().len(), text.trim().len());
    draft.body.truncate(start + length);
    draft.body.drain(..start);
    if draft.body.is_empty() {
        let message = std::mem::take(&mut draft.given.message);
        let text = Some(message.trim()).filter(|text| !text.is_empty());
        draft.body = text.unwrap_or("triggered").into();
    }
}

/// An alert has one link: `Click`, or else `Attach`, or else an action. The server never fetches an address.
fn read_links(options: &Options<'_>, draft: &mut Draft<'_>) {
    let mut has_link =
        options.get(&["click"]).is_some() && !draft.warnings.contains(&Warning::InvalidLink);
    let mut use_as_link = |address: &str| {
        let is_used = !has_link && draft.given.fields.set_link(address.trim()).is_ok();
        has_link |= is_used;
        is_used
    };
    if let Some(address) = options.get(ATTACH).map(decode_text)
        && !use_as_link(&address)
    {
        let line = format!("\n{}", address.trim());
        match draft.file_name {
            Some(_) => draft.given.message += &line,
            None => draft.body.extend(line.bytes()),
        }
    }
    let actions = options.actions();
    let used = actions.link.is_some_and(|link| use_as_link(&link));
    if actions.count > usize::from(used) {
        draft.warnings.push(Warning::ActionsWereDropped);
    }
}

impl Channels {
    pub(super) fn ntfy_publish(
        &self,
        request: &mut Request<'_, '_>,
        topic: Option<&str>,
        form: Ntfy,
        accepted: &Accepted,
    ) -> Result<Response, Error> {
        partial_body::refuse(request.head)?;
        if COMPRESSIONS
            .iter()
            .any(|coding| request.head.lists("content-encoding", coding))
        {
            return Err(COMPRESSED);
        }
        let caller = caller(request, topic.map_or(Ok("".into()), parse_topic)?)?;
        let mut publication = self.publish(request, caller, accepted, form)?;
        // Clients take any status but 200 for a failure.
        if !publication.outcome.is_stored {
            publication.content.warnings.push(Warning::NotStored);
        }
        let (published, frame) = (&publication.outcome.receipt, &publication.content.frame);
        let message = Message {
            topic: &publication.channel,
            id: published.id,
            ts: published.ts,
            date: published.date,
            cursor: published.cursor,
            uid: &publication.outcome.sender.uid,
            kind: frame.kind,
            payload: &frame.payload,
            omitted: 0,
        };
        let mut event = message.to_event(&event::origin(request));
        if let Some(warning) = publication.warning() {
            event["warning"] = warning.into();
        }
        let line = event::to_line(&event);
        Ok(Response::uncached(200, "", "application/json", line + "\n"))
    }

    /// Subscribers get only the address of a file, so it has to be in the history or the archive.
    fn can_store(&self, topic: &str, frame: &Frame) -> bool {
        let archive = self.history.archive(topic);
        let entry = Entry {
            origin: NodeId(0),
            seq: 0,
            ts: 0,
            uid: " ".repeat(UID_BYTES_MAX).into(),
            frame: frame.clone(),
        };
        archive.is_some()
            || self
                .ntfy
                .as_ref()
                .is_some_and(|it| it.history_admits(topic, &entry))
    }
}

const ATTACH: &[&str] = &["attach", "a"];
const PRIORITY: &[&str] = &["priority", "prio", "p"];

/// Other values of `Content-Encoding` only cause a warning, because some clients put their charset there.
const COMPRESSIONS: [&str; 7] = [
    "br",
    "compress",
    "deflate",
    "gzip",
    "x-compress",
    "x-gzip",
    "zstd",
];

/// The longest name of a sender.
const UID_BYTES_MAX: usize = 192;

const COMPRESSED: Error = error::fixed(
    41501,
    "Send the body uncompressed, without a Content-Encoding.",
);
const NO_TOPIC: Error = error::fixed(
    40009,
    "Name the topic in the JSON field topic, or post to /TOPIC.",
);
const NOT_JSON: Error = error::fixed(
    40024,
    "Send a JSON object with the field topic, or publish to /TOPIC.",
);
const NO_ROOM: Error = error::fixed(
    41301,
    "The file is too large for the history, so nobody could download it: send a smaller file, or ask the operator \
     for --keep or a higher --history-channel-bytes.",
);
