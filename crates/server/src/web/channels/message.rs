//! One message: `/mles/CHANNEL/messages/ID` (spec: V6.4, V6.5).

use mles_connection::http::Head;
use mles_sansio::history::{Archived, DeleteRefusal};
use mles_sansio::publish::Caller;
use mles_sansio::unstable::{Found, OtherVersions};
use mles_sansio::{EntryId, Kind};

use super::reading::unavailable;
use super::responses::{Budget, SMALL, Setback};
use super::{Channels, rejected};
use crate::history::base::unavailable::Unavailable;
use crate::history::handle::reading::Reading;
use crate::history::readers::Payload;
use crate::web::message::{Body, Request, Response};
use crate::web::site::conditions::Validators;
use crate::web::site::send::cut;

impl Channels {
    pub(super) fn single_message(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        id: EntryId,
    ) -> Result<Response, Response> {
        let method = request.head.method();
        if !matches!(method, "GET" | "HEAD" | "DELETE") {
            let response =
                Response::text(405, "Read a message with GET, or delete it with DELETE.");
            return Err(response.with("Allow", "DELETE, GET, HEAD, OPTIONS"));
        }
        self.responses
            .in_turn(|| self.try_message(request, caller.clone(), id))
    }

    fn try_message(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        id: EntryId,
    ) -> Result<Response, Setback> {
        let method = request.head.method();
        let reading = self.reading(request, caller)?;
        let token = request.head.values("mles-token").next();
        let token = token.map(|token| String::from_utf8_lossy(token).into_owned());
        let response = match (reading.view.find(id).map_err(unavailable)?, method) {
            (Found::Message(message), "DELETE") => {
                let others = reading.view.other_versions(&message).map_err(unavailable)?;
                deleted(
                    request,
                    reading.delete(id, Some(message.record), others, token),
                )
            }
            (Found::Message(message), _) => {
                match Download::of(&reading, *message, &self.responses)? {
                    Some(download) => download.respond(request.head),
                    None => Ok(gone()),
                }
            }
            // The first request may have got 202, so this one waits for the file too.
            (Found::Gone { .. }, "DELETE") if reading.view.deleted_at(id).is_some() => {
                let left = reading.view.corrections_of(id).map_err(unavailable)?;
                deleted(
                    request,
                    reading.delete(id, None, OtherVersions::Later(left), token),
                )
            }
            (Found::Gone { .. }, _) => Ok(gone()),
            (Found::Unknown, _) => Ok(unknown()),
        };
        Ok(response?)
    }
}

/// The payload of a message.
pub(super) struct Download {
    id: EntryId,
    pub(super) body: Body,
    pub(super) media_type: &'static str,
    pub(super) disposition: String,
}

impl Download {
    /// Returns `None` if the payload has expired.
    pub(super) fn of(
        reading: &Reading<'_>,
        message: Archived,
        budget: &Budget,
    ) -> Result<Option<Self>, Setback> {
        let (id, frame) = (message.record.id(), message.record.entry.frame);
        let length = frame.payload.len() as u64;
        let prefers_file = budget.limit.is_some() && length > SMALL;
        let body = match message.stub.zip(reading.view.archive.as_ref()) {
            None => match prefers_file.then(|| reading.stored_file(id)).flatten() {
                Some(file) => Body::File { file, length },
                None => Body::Bytes(budget.hold(frame.payload)?),
            },
            Some((stub, archive)) => {
                // A local payload is sent from its file.
                let in_memory = if reading.is_remote() { stub.size } else { 0 };
                let room = budget.reserve(in_memory)?;
                let payload = archive
                    .reader
                    .open_payload(&reading.caller.channel, id)
                    .map_err(unavailable)?;
                let length = stub.size;
                match payload.filter(|_| !stub.is_expired) {
                    Some(Payload::File(file)) => Body::File { file, length },
                    Some(Payload::Bytes(bytes)) => Body::Bytes(room.attach(bytes)),
                    None => return Ok(None),
                }
            }
        };
        Ok(Some(Self {
            id,
            body,
            media_type: match frame.kind {
                Kind::Text => "text/plain; charset=utf-8",
                Kind::Binary => "application/octet-stream",
            },
            disposition: "attachment".to_owned(),
        }))
    }

    pub(super) fn respond(self, head: &Head<'_>) -> Result<Response, Response> {
        let validators = Validators {
            tag: format!("\"{}\"", self.id),
            modified: None,
        };
        let status = validators.status(head);
        let response = Response::new(status)
            .with("ETag", &validators.tag)
            .with("Cache-Control", "private, no-cache")
            .with("Access-Control-Expose-Headers", "ETag, Content-Range");
        if status != 200 {
            return Ok(response);
        }
        let length = self.body.length().unwrap_or_default();
        let response = response
            .with("Content-Type", self.media_type)
            .with("Content-Disposition", self.disposition)
            .with("X-Content-Type-Options", "nosniff")
            .with("Content-Security-Policy", "default-src 'none'")
            .with("Accept-Ranges", "bytes")
            .body(self.body);
        match validators
            .part(head, length)
            .filter(|_| head.method() == "GET")
        {
            Some(part) => cut(response, length, part)
                .map_err(|it| unavailable(Unavailable::Failed(it.to_string()))),
            None => Ok(response),
        }
    }
}

/// `result` says whether the deletion is stored.
fn deleted(
    request: &Request<'_, '_>,
    result: Result<bool, DeleteRefusal>,
) -> Result<Response, Response> {
    match result {
        Ok(true) => Ok(Response::new(204)),
        Ok(false) => Ok(Response::text(202, NOT_STORED)),
        Err(DeleteRefusal::Rejected(rejection)) => Err(rejected(request.client, &rejection)),
        Err(DeleteRefusal::Hidden) => Ok(unknown()),
        Err(DeleteRefusal::TooMany) => Ok(Response::text(429, TOO_MANY).with("Retry-After", "60")),
        Err(DeleteRefusal::NotAuthor | _) => Ok(Response::text(403, NOT_AUTHOR)),
    }
}

pub(super) fn unknown() -> Response {
    Response::text(404, "This channel has no such message.")
}

fn gone() -> Response {
    Response::text(410, "This message was deleted, or has expired.")
}

const NOT_AUTHOR: &str = "Only the author or a moderator may delete this message. An author needs a key that may write, \
    and either a name that is bound to that key, or the token that has sent the message in the header Mles-Token.";
const TOO_MANY: &str = "This key has deleted 60 messages in the last minute: try again later.";
const NOT_STORED: &str = "The message is deleted, but the server could not store that yet, so a crash could bring it \
    back. Repeat the request until it gets 204.";
