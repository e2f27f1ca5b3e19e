//! The steps that all ways of publishing share, and `POST /mles/CHANNEL` (spec: Q3).

use std::sync::mpsc::Receiver;

use mles_connection::admission::Accepted;
use mles_connection::incoming::Reservation;
use mles_connection::json;
use mles_sansio::access::Rights;
use mles_sansio::publish::{Caller, Published};
use mles_sansio::{Frame, Kind};

use super::content::{Content, Warning};
use super::patience::Patience;
use super::{COMMIT_TIMEOUT, Call, Channels, Submission, unless_rejected, uploads};
use crate::inbox::Message;
use crate::web::changed_link;
use crate::web::message::{Request, Response};

/// A message that the node has accepted.
pub(super) struct Outcome {
    pub(super) published: Published,
    /// Whether the message would survive the end of the process, if the server has a history file (Q3.5).
    pub(super) is_stored: bool,
}

impl Channels {
    pub(super) fn publish(
        &self,
        request: &mut Request<'_, '_>,
        caller: Caller,
        accepted: &Accepted,
    ) -> Result<Response, Response> {
        let (body, reservation) = self.receive_message(request, &caller, accepted)?;
        let content = Content::new(request.head, caller.name.as_deref(), body, self.max_message);
        self.submit_content(request, caller, content, &reservation)
    }

    /// Like [`receive`](Self::receive), for a body that must not be empty.
    pub(super) fn receive_message(
        &self,
        request: &mut Request<'_, '_>,
        caller: &Caller,
        accepted: &Accepted,
    ) -> Result<(Vec<u8>, Reservation), Response> {
        if !request.head.has_body() && request.head.content_length().is_none() {
            return Err(Response::text(411, NO_LENGTH)); // Q3.1
        }
        let (body, reservation) = self.receive(request, caller, accepted)?;
        match body.is_empty() {
            true => Err(Response::text(400, EMPTY)),
            false => Ok((body, reservation)),
        }
    }

    /// Reads a body, which counts against the budget until the reservation is dropped.
    pub(super) fn receive(
        &self,
        request: &mut Request<'_, '_>,
        caller: &Caller,
        accepted: &Accepted,
    ) -> Result<(Vec<u8>, Reservation), Response> {
        let head = request.head;
        self.uploads.check_head(head)?;
        // Q3.1. A small body has arrived anyway, and saves a call.
        if uploads::is_worth_a_check(head) {
            self.ask(request.client, |reply| {
                Call::Identify(caller.clone(), Rights::Write, reply)
            })?;
        }
        if let Some(history) = &self.history {
            history.wait_for_room(&caller.channel, head.content_length()); // V4.7
        }
        let _patience = Patience::for_body(head, &accepted.stream);
        self.uploads.read(request.body, accepted, &self.inbox)
    }

    /// Publishes a message, and answers with its id and the warnings.
    pub(super) fn submit_content(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        Content {
            frame,
            mut warnings,
        }: Content,
        reservation: &Reservation,
    ) -> Result<Response, Response> {
        warnings
            .extend(changed_link::is_fragment(&caller.channel).then_some(Warning::LinkAsChannel));
        let kind = frame.kind;
        let outcome = self.submit(request, caller, frame, reservation)?;
        let status = if outcome.is_stored { 200 } else { 202 };
        let answer = answer(&outcome.published, kind, &warnings);
        Ok(Response::uncached(status, "", "application/json", answer))
    }

    /// Passes a message to the node, and waits for the history file.
    pub(super) fn submit(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        frame: Frame,
        reservation: &Reservation,
    ) -> Result<Outcome, Response> {
        let length = frame.payload.len();
        self.uploads.check_length(length as u64)?;
        // A text may have grown in its conversion to UTF-8.
        uploads::count(reservation, length, &self.inbox);
        let archive = self
            .history
            .as_ref()
            .and_then(|it| it.archive(&caller.channel));
        let mut outcome = if self.history.is_none() {
            self.submit_as_call(request, caller.clone(), frame)?
        } else {
            let (submission, pending) = Submission::new(caller.clone(), frame);
            self.inbox.send(Message::Submission(Box::new(submission)));
            unless_rejected(request.client, pending.wait(COMMIT_TIMEOUT))?
        };
        self.senders
            .count(caller, &outcome.published.sender, length);
        outcome.is_stored &= archive.is_none_or(|(_, it)| it.stores_payload_of(length)); // Q3.5
        Ok(outcome)
    }

    /// For a program that uses the [interface of version 0.1](crate::released), which cannot receive a [`Submission`].
    fn submit_as_call(
        &self,
        request: &Request<'_, '_>,
        caller: Caller,
        frame: Frame,
    ) -> Result<Outcome, Response> {
        let call = |reply| Call::Publish(caller, frame, reply);
        let (published, commit) = self.ask(request.client, call)?;
        let is_written = |commit: Receiver<()>| commit.recv_timeout(COMMIT_TIMEOUT).is_ok();
        Ok(Outcome {
            is_stored: published.is_kept && commit.is_none_or(is_written), // Q3.5
            published,
        })
    }
}

/// The JSON object that confirms a message (Q3.5).
fn answer(published: &Published, kind: Kind, warnings: &[Warning]) -> String {
    let (id, time) = (published.id, json::time(published.ts));
    let kind = match kind {
        Kind::Text => "text",
        Kind::Binary => "binary",
    };
    let mut answer = format!(r#"{{"id":"{id}","time":"{time}","kind":"{kind}""#);
    if !warnings.is_empty() {
        let sentences = Vec::from_iter(warnings.iter().map(Warning::to_string));
        answer += &format!(r#","warning":"{}""#, sentences.join(" "));
    }
    answer + "}\n"
}

const NO_LENGTH: &str =
    "Send the message as the body, as curl -d TEXT does, with a Content-Length header or chunked.";
const EMPTY: &str = "The message is empty: send it as the body, as curl -d TEXT does.";
