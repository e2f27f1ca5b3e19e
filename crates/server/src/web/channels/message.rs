//! One message: `/mles/CHANNEL/messages/ID` (spec: V6.4, V6.5).

use std::time::{Duration, Instant};

use mles_connection::http::{Head, Refusal};
use mles_sansio::history::{self, Archived, DeleteRefusal, Deletion};
use mles_sansio::publish::Caller;
use mles_sansio::{EntryId, Kind, Output, Record};

use super::reading::{Reading, unavailable};
use super::{Channels, refused, rejected};
use crate::history::shared::{Commit, FileReader, Found, Payload, Position, Unavailable};
use crate::history::submission::COMMIT_TIMEOUT;
use crate::web::message::{Body, Request, Response};
use crate::web::site::conditions::Validators;
use crate::web::site::send::cut;

/// Copies of a message are searched within this time around it, in microseconds, and among this many messages.
const COPY_SPAN: u64 = 60 * 60 * 1_000_000;
const COPY_MESSAGES: usize = 50_000;

/// Time between two questions to the archive server whether it has stored a deletion.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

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
        let reading = self.reading(request, caller, &[id])?;
        match (reading.find(id)?, method) {
            (Found::Message(message), "DELETE") => delete(request, &reading, message.record),
            (Found::Message(message), _) => match Download::of(&reading, *message)? {
                Some(download) => download.respond(request.head),
                None => Ok(gone()),
            },
            // The first request may have got 202, so this one waits for the file too.
            (Found::Gone { .. }, "DELETE") if reading.is_deleted(id) => {
                erase(&reading, Vec::new()).map(|commit| confirmation(&reading, id, commit))
            }
            (Found::Gone { .. }, _) => Ok(gone()),
            (Found::Unknown, _) => Ok(unknown()),
        }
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
    pub(super) fn of(reading: &Reading<'_>, message: Archived) -> Result<Option<Self>, Response> {
        let (id, frame) = (message.record.id(), message.record.entry.frame);
        let body = match message.stub.zip(reading.archive) {
            None => Body::Bytes(frame.payload),
            Some((stub, archive)) => {
                let payload = archive
                    .open_payload(&reading.caller.channel, id)
                    .map_err(unavailable)?;
                let length = stub.size;
                match payload.filter(|_| !stub.is_expired) {
                    Some(Payload::File(file)) => Body::File { file, length },
                    Some(Payload::Bytes(bytes)) => Body::Bytes(bytes),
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

fn delete(
    request: &Request<'_, '_>,
    reading: &Reading<'_>,
    record: Record,
) -> Result<Response, Response> {
    let token = request.head.values("mles-token").next();
    let token = token.map(|token| String::from_utf8_lossy(token).into_owned());
    let (caller, message) = (reading.caller.clone(), Box::new(record.clone()));
    let answer = reading
        .history
        .ask(|thread| {
            let input = history::Input::Delete {
                caller,
                message,
                token,
            };
            let Output::History(history::Output::Answer(result)) = thread.step(input.into())?
            else {
                return None;
            };
            Some(result.map(|()| thread.commit(None)))
        })
        .flatten();
    let mut commit = match answer.ok_or_else(|| refused(Refusal::ShuttingDown))? {
        Ok(commit) => commit,
        Err(DeleteRefusal::Rejected(rejection)) => {
            return Err(rejected(request.client, &rejection));
        }
        Err(DeleteRefusal::Hidden) => return Ok(unknown()),
        Err(DeleteRefusal::TooMany) => {
            return Ok(Response::text(429, TOO_MANY).with("Retry-After", "60"));
        }
        Err(DeleteRefusal::NotAuthor | _) => return Ok(Response::text(403, NOT_AUTHOR)),
    };
    let copies = archived_copies(reading, &record);
    if !copies.is_empty() {
        commit = erase(reading, copies)?;
    }
    Ok(confirmation(reading, record.id(), commit))
}

/// Other messages with the same `sent`, which a second server has accepted. The node finds those of the window (V3.4).
fn archived_copies(reading: &Reading<'_>, record: &Record) -> Vec<Deletion> {
    let (mut copies, mut left) = (Vec::new(), COPY_MESSAGES);
    let Some(archive) = reading.archive.filter(|_| record.sent.is_some()) else {
        return copies;
    };
    let channel = &reading.caller.channel;
    let bounds = (
        Position::before_time(record.ts + COPY_SPAN),
        record.ts.saturating_sub(COPY_SPAN),
    );
    let scanned = archive.scan_back(channel, bounds, &mut |Archived { record: it, .. }| {
        if it.sent == record.sent && it.id() != record.id() {
            copies.push(Deletion::new(channel.clone(), it.id().into(), it.ts));
        }
        left -= 1;
        left > 0
    });
    // The message itself is deleted, and clients drop a copy anyway (E4.1).
    scanned.err().iter().for_each(Unavailable::log);
    copies
}

fn erase(reading: &Reading<'_>, deletions: Vec<Deletion>) -> Result<Commit, Response> {
    let commit = reading.history.erase(deletions);
    commit.ok_or_else(|| refused(Refusal::ShuttingDown))
}

fn confirmation(reading: &Reading<'_>, id: EntryId, commit: Commit) -> Response {
    let is_stored = match (commit, reading.archive) {
        (Some(commit), _) => commit.recv_timeout(COMMIT_TIMEOUT).is_ok(),
        // Without a history file, the archive is on another server, and only that server can store the deletion.
        (None, Some(archive)) => becomes_gone(archive, &reading.caller.channel, id),
        (None, None) => true,
    };
    match is_stored {
        true => Response::new(204),
        false => Response::text(202, NOT_STORED),
    }
}

fn becomes_gone(archive: &dyn FileReader, channel: &str, id: EntryId) -> bool {
    let deadline = Instant::now() + COMMIT_TIMEOUT;
    loop {
        match archive.find(channel, id) {
            Ok(Found::Gone { .. }) => return true,
            Ok(Found::Message(_) | Found::Unknown) if Instant::now() < deadline => {
                std::thread::sleep(POLL_INTERVAL);
            }
            Ok(Found::Message(_) | Found::Unknown) | Err(_) => return false,
        }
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
