//! `POST /TOPIC`, and `POST /` with JSON.

use std::io::Read;

use mles_common::client::chat;
use mles_connection::admission::Accepted;
use mles_connection::http::Head;
use mles_sansio::{Entry, Frame, Kind, NodeId};
use serde_json::{Map, Value};

use super::error::{self, Error};
use super::event::{self, Message};
use super::{caller, parse_topic};
use crate::web::channels::fields::{self, Field, Given};
use crate::web::channels::webhook::{JSON_MAX, TOO_LARGE};
use crate::web::channels::{Channels, content};
use crate::web::message::{Request, Response};

/// The options of a request. Those in a JSON body override the headers.
struct Options<'a> {
    head: &'a Head<'a>,
    json: Map<String, Value>,
}

impl Options<'_> {
    /// The first name is also that of the field in JSON.
    fn get(&self, names: &[&str]) -> Option<Vec<u8>> {
        let text = |value: &Value| match value {
            Value::String(text) => text.clone(),
            Value::Null => String::new(),
            // ntfy's own clients send 0 for a missing priority.
            Value::Number(number) if number.as_u64() == Some(0) => String::new(),
            Value::Bool(_) | Value::Number(_) | Value::Array(_) | Value::Object(_) => {
                value.to_string()
            }
        };
        let in_json = self.json.get(names[0]).map(|value| match value {
            Value::Array(tags) => Vec::from_iter(tags.iter().map(text)).join(","),
            Value::Null
            | Value::Bool(_)
            | Value::Number(_)
            | Value::String(_)
            | Value::Object(_) => text(value),
        });
        let in_json = in_json.filter(|it| !it.is_empty()).map(String::into_bytes);
        in_json.or_else(|| fields::option(self.head, names))
    }

    /// Refuses the options that the server would otherwise fail to carry out without a word.
    fn check(&self) -> Result<(), Error> {
        let is_off = |it: &Vec<u8>| matches!(&*it.to_ascii_lowercase(), b"0" | b"no" | b"false");
        let unsupported: [(&[&str], u32, &str); 5] = [
            (
                &["email", "e-mail", "mail", "e"],
                40001,
                "This server sends no email: remove Email.",
            ),
            (
                &["call"],
                40032,
                "This server makes no phone calls: remove Call.",
            ),
            (
                &["delay", "at", "in"],
                40000,
                "This server does not delay messages: remove Delay.",
            ),
            (
                &["template", "tpl"],
                40000,
                "This server has no templates: use the JSON pointers of /mles/CHANNEL/webhook.",
            ),
            (
                &["unifiedpush", "up"],
                40000,
                "This server does not support UnifiedPush.",
            ),
        ];
        for (names, code, sentence) in unsupported {
            if self.get(names).is_some_and(|it| !is_off(&it)) {
                return Err(error::fixed(code, sentence));
            }
        }
        match self.get(&["cache"]).is_some_and(|it| is_off(&it)) {
            true => Err(error::fixed(
                40000,
                "This server keeps every message in its history: remove Cache.",
            )),
            false => Ok(()),
        }
    }

    fn fields(&self) -> Result<Given, Error> {
        let mut given = Given::read(|field| match field {
            Field::Title => self.get(&["title", "t"]),
            Field::Message => self.get(&["message", "m"]),
            Field::Priority => self.get(&["priority", "prio", "p"]),
            Field::Tags => self.get(&["tags", "tag", "ta"]),
            // The server never fetches an address.
            Field::Click => self.get(&["click"]).or_else(|| self.get(ATTACH)),
        });
        if self
            .json
            .get("message")
            .and_then(Value::as_str)
            .is_none_or(str::is_empty)
        {
            given.message = given.message.replace("\\n", "\n");
        }
        let Some(field) = given.invalid.first() else {
            return Ok(given);
        };
        let code = if *field == Field::Priority {
            40007
        } else {
            40000
        };
        let is_attach = *field == Field::Click && self.get(&["click"]).is_none();
        let name = if is_attach { "Attach" } else { field.name() };
        let sentence = format!("{name} is invalid: {}.", field.advice());
        Err(Error::Own(code, sentence.into()))
    }

    /// The name of the body. Beside `Attach`, a file name describes that address instead.
    fn file_name(&self) -> Option<String> {
        let name = self
            .get(&["filename", "file", "f"])
            .filter(|_| self.get(ATTACH).is_none());
        Some(String::from_utf8_lossy(&name?).into_owned())
    }
}

const ATTACH: &[&str] = &["attach", "a"];

const NO_TOPIC: Error = error::fixed(
    40009,
    "Name the topic in the JSON field topic, or post to /TOPIC.",
);

/// The message for a request. `name` is the value of `?name=`.
fn compose(
    given: &Given,
    file_name: Option<&str>,
    name: Option<&str>,
    mut body: Vec<u8>,
) -> Result<Frame, Error> {
    match (
        file_name.filter(|_| !body.is_empty()),
        str::from_utf8(&body),
    ) {
        (None, Ok(text)) => {
            let (start, length) = (text.len() - text.trim_start().len(), text.trim().len());
            body.truncate(start + length);
            body.drain(..start);
            if body.is_empty() {
                let text = Some(given.message.trim()).filter(|it| !it.is_empty());
                body = text.unwrap_or("triggered").into();
            }
            Ok(chat::message(name, content::alert(&given.fields, body)))
        }
        (file_name, _) => {
            let file_name =
                file_name.map_or_else(|| event::Attachment::of(&body).name, str::to_owned);
            let trailer =
                content::file_trailer(&file_name, name, given).ok_or(INVALID_FILE_NAME)?;
            body.reserve_exact(trailer.len());
            body.extend(trailer);
            Ok(Frame::binary(body))
        }
    }
}

impl Channels {
    pub(super) fn ntfy_publish(
        &self,
        request: &mut Request<'_, '_>,
        topic: Option<&str>,
        accepted: &Accepted,
    ) -> Result<Response, Error> {
        let (head, json) = (request.head, Map::new());
        let mut options = Options { head, json };
        let mut json_reservation = None;
        if topic.is_none() {
            self.uploads.check_head(head)?;
            let mut body = (&mut request.body).take(JSON_MAX as u64 + 1);
            let (body, reservation) = self.uploads.read(&mut body, accepted, &self.inbox)?;
            (options.json, json_reservation) = (parse_json(&body)?, Some(reservation));
        }
        let topic = topic.or_else(|| options.json.get("topic")?.as_str());
        let caller = caller(request, parse_topic(topic.ok_or(NO_TOPIC)?)?)?;
        options.check()?;
        let given = options.fields()?;
        let (body, reservation) = match json_reservation {
            Some(reservation) => (Vec::new(), reservation),
            None => self.receive(request, &caller, accepted)?,
        };
        let frame = compose(
            &given,
            options.file_name().as_deref(),
            caller.name.as_deref(),
            body,
        )?;
        let topic = caller.channel.clone();
        if frame.kind == Kind::Binary && !self.can_store(&topic, &frame) {
            return Err(NO_ROOM);
        }
        let published = self
            .submit(request, caller, frame.clone(), &reservation)?
            .published;
        let message = Message {
            topic: &topic,
            id: published.id,
            ts: published.ts,
            uid: &published.sender.uid,
            kind: frame.kind,
            payload: &frame.payload,
            omitted: 0,
        };
        let line = event::to_line(&message.to_event(&event::origin(request)));
        Ok(Response::uncached(200, "", "application/json", line + "\n"))
    }

    /// Subscribers get only the address of a file, so it has to be in the history or the archive.
    fn can_store(&self, topic: &str, frame: &Frame) -> bool {
        let archive = self.history.as_ref().and_then(|it| it.archive(topic));
        let entry = Entry {
            origin: NodeId(0),
            seq: 0,
            ts: 0,
            uid: " ".repeat(UID_BYTES_MAX).into(),
            frame: frame.clone(),
        };
        archive.is_some_and(|(_, it)| it.stores_payload_of(frame.payload.len()))
            || self
                .ntfy
                .as_ref()
                .is_some_and(|it| it.history_admits(topic, &entry))
    }
}

fn parse_json(body: &[u8]) -> Result<Map<String, Value>, Error> {
    if body.len() > JSON_MAX {
        return Err(error::fixed(41301, TOO_LARGE));
    }
    let sentence = "Send a JSON object with the field topic, or publish to /TOPIC.";
    serde_json::from_slice(body).map_err(|_| error::fixed(40024, sentence))
}

/// Returns the message for a request, unless the server would refuse it.
pub(in crate::web::channels) fn fuzz_publish(head: &Head<'_>, body: &[u8]) -> Option<Frame> {
    let json = parse_json(body).unwrap_or_default();
    let body = if json.is_empty() { body } else { &[] };
    let options = Options { head, json };
    let given = options.check().and_then(|()| options.fields()).ok()?;
    compose(&given, options.file_name().as_deref(), None, body.to_vec()).ok()
}

/// The longest name of a sender.
const UID_BYTES_MAX: usize = 192;

const INVALID_FILE_NAME: Error =
    error::fixed(40000, "Filename is invalid: use at most 255 characters.");
const NO_ROOM: Error = error::fixed(
    41301,
    "The file is too large for the history, so nobody could download it: send a smaller file, or ask the operator \
     for --keep or a higher --history-channel-bytes.",
);
