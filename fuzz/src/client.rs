//! What a client reads from its server, and from other members.

use mles_common::chat;
use mles_common::private::Member;
use mles_common::secret::Secret;
use mles_sansio::alert::{Alert, Reaction};
use mles_sansio::client::{
    Age, Client, ClientConfig, ClientInput, ClientOutput, Delivery, HistoryOptions, Position,
    ServerFeatures,
};
use mles_sansio::history::Stub;
use mles_sansio::unstable::Item;
use mles_sansio::unstable::mentioned_words;
use mles_sansio::{ConnId, Frame, Now, Seed};
use serde_json::Value;

use crate::parsers::{Check, Parsers, frame};

/// The parsers of this target.
pub const PARSERS: Parsers = Parsers(&[
    ("session", Check::Bytes(session)),
    ("feed", Check::Frame(feed)),
    ("stub", Check::Frame(stub)),
    ("text", Check::Text(text)),
    ("file", Check::Bytes(file)),
    ("private", Check::Frame(private)),
]);

/// A client that has sent a message gets frames, which `|` separates. An empty frame stands for the client's token.
/// It delivers only what it has received, and can store each position.
fn session(input: &[u8]) -> bool {
    let config = ClientConfig {
        await_stored: true,
        resend_after_crash: true,
        history: Some(HistoryOptions::default()),
        ..ClientConfig::new("a", "c")
    };
    let mut client = Client::new(config, &Seed([1; 32])).expect("valid names");
    let mut step = |input: ClientInput| Vec::from_iter(client.step(Now::default(), input));
    let (conn, mut features) = (ConnId(0), ServerFeatures::default());
    (features.has_entries, features.marks_live) = (true, true);
    step(ClientInput::Timeout);
    step(ClientInput::Send {
        frame: "hello".into(),
    });
    let header = step(ClientInput::Opened {
        conn,
        features: Some(features),
    })
    .into_iter()
    .find_map(|output| match output {
        ClientOutput::Send { frame, .. } => first_line(&frame),
        _ => None,
    });
    let header = header.expect("a header");
    let token = header["entries"].as_str().expect("a token");
    let (mut position, mut has_entry) = (Position::new("c".into()), false);
    let payloads = input.split(|byte| *byte == b'|').map(|payload| {
        if payload.is_empty() {
            token.as_bytes()
        } else {
            payload
        }
    });
    for frame in payloads.clone().take(32).map(frame) {
        step(ClientInput::Written { conn });
        for output in step(ClientInput::Frame { conn, frame }) {
            match output {
                ClientOutput::Deliver { delivery, envelope } => {
                    assert!(
                        payloads
                            .clone()
                            .any(|payload| payload.ends_with(&delivery.frame.payload))
                    );
                    has_entry |= envelope.is_some();
                }
                ClientOutput::Advanced(advance) => position.advance(&advance),
                ClientOutput::Stored(numbers) | ClientOutput::NotStored(numbers) => {
                    assert!(
                        numbers.end - numbers.start <= 1,
                        "one message was sent: {numbers:?}"
                    );
                }
                _ => {}
            }
        }
    }
    let stored = position.to_string();
    assert_eq!(
        Position::parse(&stored).map(|read| read.to_string()),
        Some(stored)
    );
    has_entry
}

/// By an independent JSON parser.
fn first_line(frame: &Frame) -> Option<Value> {
    serde_json::from_slice(frame.payload.split(|byte| *byte == b'\n').next()?).ok()
}

fn feed(received: &Frame) -> bool {
    let item = Item::parse(received);
    if let Some(Item::Message {
        channel,
        cursor,
        frame,
        ..
    }) = &item
        && let Some(fields) = first_line(received)
    {
        assert_eq!(fields["channel"], **channel);
        assert_eq!(fields["cursor"], cursor.to_string());
        assert!(received.payload.ends_with(&frame.payload));
    }
    item.is_some()
}

fn stub(frame: &Frame) -> bool {
    let Some(((stub, _), fields)) = Stub::parse(frame).zip(first_line(frame)) else {
        return false;
    };
    assert_eq!(fields["size"], stub.size);
    assert_eq!(fields["expired"] == true, stub.is_expired);
    true
}

/// A text without markers stays whole, and a link cannot run a script.
fn text(text: &str) -> bool {
    let alert = Alert::parse(text);
    assert!(!alert.is_plain() || alert.text == text.trim());
    assert!(
        alert
            .link
            .is_none_or(|link| link.to_ascii_lowercase().starts_with("http"))
    );
    assert!(mentioned_words(text, 100).all(|word| !word.is_empty()));
    if let Some(reaction) = Reaction::parse(text) {
        assert_eq!(
            format!("{} (reacts to {})", reaction.text, reaction.id).trim_start(),
            text
        );
    }
    !alert.is_plain()
}

/// A file survives a round trip, and is saved within its folder.
fn file(payload: &[u8]) -> bool {
    let _ = (chat::image(payload), chat::readable_text(payload));
    let Some(file) = chat::file(payload) else {
        return false;
    };
    let name = file.safe_name();
    assert!(
        (1..=200).contains(&name.len()) && !name.starts_with(['.', '-']),
        "{name:?}"
    );
    assert!(
        !name.contains(['/', '\\']) && !name.contains(char::is_control),
        "{name:?}"
    );
    if file.name.is_none_or(chat::is_usable) {
        let content = file.content.to_vec();
        let written = match file.caption {
            Some(caption) => {
                chat::compose_captioned_file(file.name, file.file_name, caption, content)
            }
            None => chat::compose_file(file.name, file.file_name, content),
        };
        assert_eq!(written.expect("a valid file").payload, payload);
    }
    true
}

/// In a private chat, a frame arrives only if it was sealed, and then unchanged and once.
fn private(frame: &Frame) -> bool {
    let secret = Secret::parse(&"A".repeat(43)).expect("a secret");
    let [mut sender, mut reader] =
        [1, 2].map(|session| Member::new(&secret, "a".into(), [session; 8]).expect("a name"));
    let mut open = |frame: &Frame| {
        let delivery = Delivery {
            frame: frame.clone(),
            age: Age::History,
            joined: None,
        };
        reader
            .open(&delivery, None, 0)
            .map(|(opened, _)| opened.frame)
    };
    let sealed = sender.seal(frame, 0);
    assert_eq!(
        [open(frame), open(&sealed), open(&sealed)],
        [None, Some(frame.clone()), None]
    );
    true
}
