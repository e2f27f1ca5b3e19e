//! A message of a channel as an event of ntfy.

use mles_common::chat;
use mles_connection::json;
use mles_sansio::alert::{Alert, Priority, prefix};
use mles_sansio::feed::Cursor;
use mles_sansio::unstable::dated_cursor;
use mles_sansio::unstable::sequence::{State, TAG_PREFIX, Version, implicit_id, public_id};
use mles_sansio::{EntryId, Kind};
use serde_json::{Value, json};

use crate::web::message::Request;
use crate::web::site::types;

/// A longer text becomes an attachment, and the event contains only its start. In bytes.
const TEXT_MAX: usize = 64 << 10;
const TEXT_START: usize = 4096;

/// A message. A large payload may lack its middle.
pub(super) struct Message<'a> {
    pub(super) topic: &'a str,
    pub(super) id: EntryId,
    pub(super) ts: u64,
    pub(super) date: u64,
    pub(super) cursor: Cursor,
    pub(super) uid: &'a str,
    pub(super) kind: Kind,
    pub(super) payload: &'a [u8],
    /// The number of bytes that `payload` lacks.
    pub(super) omitted: usize,
}

/// The file in a binary message.
pub(super) struct Attachment<'a> {
    pub(super) name: String,
    /// Never a type that a browser runs.
    pub(super) media_type: Option<&'static str>,
    pub(super) caption: &'a str,
    /// The number of bytes at the end of the payload that are not part of the file.
    pub(super) trailer: usize,
}

impl<'a> Attachment<'a> {
    /// `payload` may lack its middle.
    pub(super) fn of(payload: &'a [u8]) -> Self {
        let (file, image) = (chat::file(payload), chat::image(payload));
        let pdf = payload.starts_with(b"%PDF-").then_some("application/pdf");
        let media_type = image.map(|it| it.media_type).or(pdf);
        let extension = media_type.and_then(|name| name.split('/').nth(1));
        let name = file
            .filter(|it| !it.file_name.is_empty())
            .map(|it| it.safe_name());
        let content = file.map(|it| it.content).or(image.map(|it| it.file));
        Self {
            media_type: media_type.or_else(|| types::of_attachment(name.as_ref()?)),
            name: name.unwrap_or_else(|| format!("attachment.{}", extension.unwrap_or("bin"))),
            caption: file.and_then(|it| it.caption).unwrap_or_default(),
            trailer: content.map_or(0, |it| payload.len() - it.len()),
        }
    }
}

impl Message<'_> {
    /// `origin` is the address of this server.
    pub(super) fn to_event(&self, origin: &str) -> Value {
        let size = self.payload.len() + self.omitted;
        let mut event = match self.kind {
            Kind::Text => self.text_event(size),
            Kind::Binary => self.file_event(size),
        };
        if let Some(attachment) = event.get_mut("attachment") {
            attachment["url"] = format!("{origin}/{}/file/{}", self.topic, self.id).into();
        }
        // ntfy's clients know no senders, and any member can write a sequence ID into a text.
        let implicit = implicit_id(self.topic, self.id, self.ts);
        let sequence = event["sequence_id"].as_str().unwrap_or(&implicit);
        event["sequence_id"] = public_id(sequence, self.uid).into();
        event["id"] = dated_cursor(self.cursor, self.topic, self.id, self.ts)
            .to_string()
            .into();
        event["time"] = (self.date / 1_000_000).into();
        event["topic"] = self.topic.into();
        event
    }

    fn text_event(&self, size: usize) -> Value {
        let text = String::from_utf8_lossy(self.payload);
        // Without a title, the name is the only sign of who has written a chat message.
        let unnamed = chat::strip_name(&text, self.uid).map(Alert::parse);
        let alert = unnamed
            .filter(|it| it.title.is_some())
            .unwrap_or_else(|| Alert::parse(&text));
        if size <= TEXT_MAX {
            return fields(&alert, alert.text);
        }
        let mut event = fields(&alert, &format!("{}…", prefix(alert.text, TEXT_START)));
        event["attachment"] = json!({ "name": "message.txt", "type": "text/plain", "size": size });
        event
    }

    fn file_event(&self, size: usize) -> Value {
        let file = Attachment::of(self.payload);
        let alert = Alert::parse(file.caption);
        let mut event = match alert.text {
            "" => fields(&alert, &format!("You received a file: {}", file.name)),
            text => fields(&alert, text),
        };
        event["attachment"] = json!({ "name": file.name, "size": size - file.trailer });
        if let Some(media_type) = file.media_type {
            event["attachment"]["type"] = media_type.into();
        }
        event
    }
}

fn fields(alert: &Alert<'_>, message: &str) -> Value {
    let version = Version::of(alert);
    if let Some(Version { id, state, .. }) = &version {
        match state {
            State::Cleared => return json!({ "event": "message_clear", "sequence_id": id }),
            State::Deleted => return json!({ "event": "message_delete", "sequence_id": id }),
            State::Open | State::Resolved => {}
        }
    }
    let has_priority = alert.priority != Priority::Default;
    let tags = Vec::from_iter(alert.tags().filter(|tag| !tag.starts_with(TAG_PREFIX)));
    let fields = [
        ("event", Some("message".into())),
        ("sequence_id", version.map(|version| version.id.into())),
        ("title", alert.title.map(Value::from)),
        ("message", Some(message.into())),
        (
            "priority",
            has_priority.then(|| alert.priority.number().into()),
        ),
        ("tags", (!tags.is_empty()).then(|| tags.into())),
        ("click", alert.link.map(Value::from)),
    ];
    Value::from_iter(
        fields
            .into_iter()
            .filter_map(|(name, value)| Some((name, value?))),
    )
}

/// An event as one line, in which nothing can control a terminal.
pub(super) fn to_line(event: &Value) -> String {
    let mut line = String::new();
    for part in event.to_string().split_inclusive(|c: char| c > '~') {
        let special = part.char_indices().next_back().filter(|(_, c)| *c > '~');
        let (plain, special) = part.split_at(special.map_or(part.len(), |(at, _)| at));
        line += plain;
        json::escape(special, &mut line);
    }
    line
}

/// The address under which the client has reached this server. Only that client gets the result, so the headers of a
/// proxy need no trust.
pub(super) fn origin(request: &Request<'_, '_>) -> String {
    let header = |name| str::from_utf8(request.head.elements(name).next()?).ok();
    let is_secure = |scheme: &str| ["https", "wss"].contains(&&*scheme.to_ascii_lowercase());
    let has_tls = request.encrypted || header("x-forwarded-proto").is_some_and(is_secure);
    let scheme = if has_tls { "https" } else { "http" };
    let host = header("x-forwarded-host")
        .or(header("host"))
        .unwrap_or_default();
    let path = header("x-forwarded-prefix").filter(|path| path.starts_with('/'));
    format!(
        "{scheme}://{host}{}",
        path.unwrap_or_default().trim_end_matches('/')
    )
}
