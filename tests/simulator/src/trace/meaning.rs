//! Names a frame, and the clause that defines it. It reads only the bytes, so it also works for a port.

use serde::Serialize;
use serde_json::Value;

use super::Message;
use crate::traffic::split_envelope;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Meaning {
    pub(crate) label: String,
    pub(crate) clause: &'static str,
    explanation: &'static str,
    /// The page shows a detail only on request.
    pub(crate) is_detail: bool,
    pub(crate) message: Option<Message>,
}

fn major(label: &str, clause: &'static str, explanation: &'static str) -> Meaning {
    Meaning {
        label: label.to_owned(),
        clause,
        explanation,
        is_detail: false,
        message: None,
    }
}

fn detail(label: &str, clause: &'static str, explanation: &'static str) -> Meaning {
    Meaning {
        is_detail: true,
        ..major(label, clause, explanation)
    }
}

fn message(payload: &[u8], clause: &'static str, explanation: &'static str) -> Option<Meaning> {
    let message = Message::of(payload)?;
    let meaning = major(&message.text, clause, explanation);
    Some(Meaning {
        message: Some(message),
        ..meaning
    })
}

impl Meaning {
    pub(crate) fn from_client(frame: &[u8]) -> Self {
        message(
            frame,
            "M1.1",
            "The server stores the message, and passes it on.",
        )
        .unwrap_or_else(|| major("header", "H1.1", "The client names itself and its channel."))
    }

    pub(crate) fn to_client(frame: &[u8], is_replay: bool) -> Self {
        let (envelope, payload) = split_envelope(frame);
        let has = |field| {
            envelope
                .as_ref()
                .is_some_and(|envelope| envelope.get(field).is_some())
        };
        let message = match is_replay {
            true => message(
                payload,
                "J2.1",
                "A client that joins gets the history first.",
            ),
            false => message(
                payload,
                "M1.1",
                "Every member except the sender gets the message.",
            ),
        };
        match message {
            Some(message) => message,
            None if payload.starts_with(b"{") => {
                detail("announcement", "J3.3", "A member has joined the channel.")
            }
            None if has("accepted") && has("at") => {
                detail("receipt", "E3.1", "The server has accepted a message.")
            }
            None if has("gap") => major("gap notice", "E2.2", "Messages may be missing."),
            None if has("accepted") => detail(
                "answer",
                "E3.2",
                "The server says where the sender continues.",
            ),
            None if has("stored") || has("unstored") => {
                detail("report", "V7.2", "The server says what it has stored.")
            }
            None if envelope.is_some() => detail("notice", "E1.3", "This envelope has no message."),
            None => detail(
                "marker",
                "J2.7",
                "A text from the header marks the start (E1.1) or the end of the replay.",
            ),
        }
    }

    /// `server_of` translates a node id.
    pub(crate) fn on_link(
        frame: &[u8],
        is_from_dialer: bool,
        is_upward: bool,
        server_of: impl Fn(&Value) -> String,
    ) -> Self {
        if let Some(message) = message(
            frame,
            "S1.1",
            "The server keeps the message, unless it already has it.",
        ) {
            return message;
        }
        let fields: Value = serde_json::from_slice(frame).unwrap_or_default();
        let has = |field| fields.get(field).is_some();
        match fields["path"].as_array() {
            _ if fields["repair"].is_string() => {
                detail("repair", "V9.2", "The servers compare their archives.")
            }
            _ if has("node") => detail(
                "message id",
                "F1.3",
                "This header gives the origin and number of the next frame.",
            ),
            _ if fields["probe"] == true => major(
                "probe",
                "O1.10",
                "The sender asks which tree its peer is in.",
            ),
            _ if has("auth") && is_from_dialer => {
                major("handshake", "O1.2", "The dialer sends its id and its path.")
            }
            _ if has("auth") => major(
                "handshake",
                "O1.3",
                "The peer accepts, and sends its own id and path.",
            ),
            _ if fields["turn"] == true => major(
                "turn",
                "G1.4",
                "The link changes direction, so that two trees merge.",
            ),
            Some(path) => {
                let label = format!(
                    "path [{}]",
                    Vec::from_iter(path.iter().map(server_of)).join(" ")
                );
                major(
                    &label,
                    "R1.4",
                    "The sender reports which servers are above it.",
                )
            }
            _ if has("have") && is_upward => major(
                "join",
                "C1.4",
                "The sender asks for a channel, and says which messages it has.",
            ),
            _ if has("have") => major("reply", "C1.5", "The upstream says which messages it has."),
            _ if has("done") => major(
                "done",
                "S3.1",
                "The upstream has sent everything that was missing.",
            ),
            _ if fields["peer"] == false => {
                major("leave", "C1.7", "The link stops carrying a channel.")
            }
            _ if has("deletions") || has("deleted") => {
                detail("deletions", "V5.2", "The servers compare their deletions.")
            }
            _ if has("counter") => detail("counter", "V8.5", "The sender's counter has jumped."),
            _ if has("lost") => major("lost", "V5.3", "The sender cannot supply some messages."),
            _ if has("want") || has("found") => detail(
                "prefixes",
                "Z5.1",
                "The servers look for channels by prefix.",
            ),
            _ if has("uid") && !has("peer") => {
                detail("announcement", "F1.2", "A member has joined the channel.")
            }
            _ => detail("frame", "F1.4", "This is not one of the basic link frames."),
        }
    }

    /// `is_first`: the sender has sent nothing else on the connection.
    pub(crate) fn of_close(code: u16, is_first: bool) -> Self {
        let (clause, explanation) = match code {
            4010 if is_first => (
                "R1.1",
                "The dialer is above the sender, so this link would create a ring.",
            ),
            4010 => (
                "R1.3",
                "The sender has the greatest id in a ring, and breaks the ring.",
            ),
            _ => ("X1.3", "The sender closes the connection."),
        };
        major(&format!("close {code}"), clause, explanation)
    }
}
