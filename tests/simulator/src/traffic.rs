//! Judges the properties of `spec/peering.md` from the frames alone, so it can judge any implementation.

use std::collections::{BTreeMap, BTreeSet};

use mles_sansio::{Frame, Kind};
use serde_json::Value;

use crate::ledger::{Violation, number_in};
use crate::plan::{SECOND, SKEW_MAX, Time};

#[derive(Default)]
pub(crate) struct Traffic {
    /// By the number of their connection.
    sessions: BTreeMap<usize, Session>,
    messages: BTreeMap<usize, Message>,
}

struct Session {
    member: usize,
    channel: usize,
    process: usize,
    /// Null until the server has read it.
    header: Value,
    /// Whether the server has sent any frame, and has thus admitted the member.
    has_joined: bool,
    received: Vec<usize>,
}

#[derive(Default)]
struct Message {
    channel: usize,
    payload: Vec<u8>,
    is_binary: bool,
    /// A client repeats a message that is not confirmed, and a server may accept each copy.
    submissions: Vec<Submission>,
    /// The processes that have passed it on.
    relays: BTreeSet<usize>,
    /// The ids in its envelopes.
    ids: BTreeSet<String>,
}

struct Submission {
    session: usize,
    at: Time,
}

/// The envelope, if the frame has one, and the payload. No simulated payload contains a line feed.
pub(crate) fn split_envelope(frame: &[u8]) -> (Option<Value>, &[u8]) {
    match frame.iter().position(|byte| *byte == b'\n') {
        Some(end) => (
            serde_json::from_slice(&frame[..end]).ok(),
            &frame[end + 1..],
        ),
        None => (None, frame),
    }
}

pub(crate) fn list(messages: &[usize]) -> String {
    let names = Vec::from_iter(messages.iter().map(|number| format!("m{number}")));
    format!("[{}]", names.join(" "))
}

impl Traffic {
    pub(crate) fn connect(
        &mut self,
        session: usize,
        member: usize,
        channel: usize,
        process: usize,
    ) {
        let new = Session {
            member,
            channel,
            process,
            header: Value::Null,
            has_joined: false,
            received: Vec::new(),
        };
        self.sessions.insert(session, new);
    }

    pub(crate) fn server_reads(&mut self, session: usize, frame: &Frame, at: Time) {
        let Some(sender) = self.sessions.get_mut(&session) else {
            return;
        };
        if sender.header.is_null() {
            sender.header =
                serde_json::from_slice(&frame.payload).expect("our client sends a valid header");
        } else if let Some(number) = number_in(&frame.payload) {
            let message = self.messages.entry(number).or_default();
            (message.channel, message.payload) = (sender.channel, frame.payload.to_vec());
            message.is_binary = frame.kind == Kind::Binary;
            message.submissions.push(Submission { session, at });
        }
    }

    pub(crate) fn server_writes(&mut self, process: usize, frame: &[u8]) {
        let number = number_in(split_envelope(frame).1);
        if let Some(message) = number.and_then(|number| self.messages.get_mut(&number)) {
            message.relays.insert(process);
        }
    }

    /// Checks the properties that hold at all times.
    pub(crate) fn member_reads(&mut self, index: usize, frame: &Frame) -> Result<(), Violation> {
        let session = self
            .sessions
            .get_mut(&index)
            .expect("the member has connected");
        session.has_joined = true;
        let (envelope, payload) = split_envelope(&frame.payload);
        if envelope.is_none() && session.header["entries"].is_string() {
            let text = String::from_utf8_lossy(&frame.payload);
            if session.header["entries"] != *text && session.header["live"] != *text {
                return Err(Violation::new(
                    "a client that uses entries gets an envelope with each frame (E1.3)",
                    format!("Member {} got this frame: {text:.400}", session.member),
                ));
            }
        }
        let Some(number) = number_in(payload) else {
            return Ok(());
        };
        session.received.push(number);
        let violates = |property, what: &str| {
            let (member, got) = (session.member, list(&session.received));
            Err(Violation::new(
                property,
                format!("Member {member} got m{number} {what}. Its session got {got}."),
            ))
        };
        let Some(message) = self
            .messages
            .get_mut(&number)
            .filter(|message| message.channel == session.channel && message.payload == payload)
        else {
            return violates(
                "a message keeps its channel and payload (M1.1)",
                "in a form that nobody has sent there",
            );
        };
        if message.is_binary != (frame.kind == Kind::Binary) {
            let what = match frame.kind {
                Kind::Text => "as a text frame",
                Kind::Binary => "as a binary frame",
            };
            return violates("a message keeps its type (M1.1)", what);
        }
        message
            .ids
            .extend(envelope.map(|envelope| envelope["at"].to_string()));
        if message.ids.len() > message.submissions.len() {
            return violates(
                "a message has the same id everywhere (E1.5)",
                "with a new id",
            );
        }
        let copies = message
            .submissions
            .iter()
            .filter(|copy| copy.session != index)
            .count();
        if session
            .received
            .iter()
            .filter(|other| **other == number)
            .count()
            > copies
        {
            let what = if copies == 0 { "back" } else { "again" };
            return violates(
                "no session receives a message twice, or its own message (P1)",
                what,
            );
        }
        let sender = |number| match &self.messages[&number].submissions[..] {
            [only] => Some(only.session),
            _ => None,
        };
        let is_later = |other: &&usize| {
            **other > number && sender(number).is_some() && sender(**other) == sender(number)
        };
        match session.received.iter().find(is_later) {
            Some(later) => violates(
                "the messages of a session keep their order (P5)",
                &format!("after m{later}"),
            ),
            None => Ok(()),
        }
    }

    /// The messages that one of these processes has accepted, and that are certainly among the newest `limit`.
    pub(crate) fn surviving(
        &self,
        channel: usize,
        processes: &[usize],
        limit: usize,
    ) -> Vec<usize> {
        let messages = || {
            self.messages
                .iter()
                .filter(|(_, message)| message.channel == channel)
        };
        let is_held = |message: &Message| {
            let senders = message
                .submissions
                .iter()
                .map(|copy| &self.sessions[&copy.session]);
            let origins = senders
                .filter(|sender| sender.has_joined)
                .map(|sender| &sender.process);
            origins
                .chain(&message.relays)
                .any(|process| processes.contains(process))
        };
        // A message can wait for 5 s before it is accepted (J1.5), and then gets the date of some server's clock.
        let is_new = |message: &Message| {
            let copies = messages().flat_map(|(_, other)| &other.submissions);
            copies
                .filter(|copy| copy.at + 6 * SECOND + SKEW_MAX >= message.submissions[0].at)
                .count()
                <= limit
        };
        let surviving = messages().filter(|(_, message)| is_held(message) && is_new(message));
        surviving.map(|(number, _)| *number).collect()
    }

    /// The messages of all sessions of a member, in the order of their arrival.
    pub(crate) fn received_by(&self, member: usize) -> Vec<usize> {
        let sessions = self
            .sessions
            .values()
            .filter(|session| session.member == member);
        sessions
            .flat_map(|session| &session.received)
            .copied()
            .collect()
    }

    pub(crate) fn sender_of(&self, message: usize) -> usize {
        self.sessions[&self.messages[&message].submissions[0].session].member
    }

    pub(crate) fn has_copies(&self, message: usize) -> bool {
        self.messages[&message].submissions.len() > 1
    }
}
