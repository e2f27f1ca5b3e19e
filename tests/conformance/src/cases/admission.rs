//! Notices that a server does not admit the tester, which would make a correct server fail most cases.

use std::time::Duration;

use super::plain_http::detection_channel;
use crate::case::case;
use crate::wire::Close;
use crate::{Event, Judged, ServerTest, Subject};

const ATTEMPTS: u32 = 4;

/// Checks that a running server lets the tester's clients join and talk.
///
/// # Errors
/// The server closes them with 4001. The text says which key the tester needs.
pub fn check(subject: &Subject) -> Result<(), String> {
    let Subject::Server(target) = subject else {
        return Ok(());
    };
    let mut test = ServerTest::new(target.clone(), &case("A2.1", |_| Ok(())));
    test.channel = detection_channel();
    // A server with a bug in its hash refuses only some names. The cases report that, and any other problem.
    let mut reason = String::new();
    for attempt in 0..ATTEMPTS {
        match refusal(&test, attempt) {
            Ok(Some(close)) => reason = close.reason,
            Ok(None) | Err(_) => return Ok(()),
        }
    }
    let (problem, advice) = if target.key.is_some() {
        (
            "refuses the key of --key-file",
            "If the key is right, test the server's hash with --only A1.1",
        )
    } else {
        ("requires a key", "Pass its shared key with --key-file FILE")
    };
    Err(format!(
        "the server {problem}: it closes with 4001 {reason:?}. {advice}. The key must allow every \
         name and channel. The personal keys of mles setup do not, so test a separate server \
         without them, or test such keys with --rules."
    ))
}

fn refusal(test: &ServerTest, attempt: u32) -> Judged<Option<Close>> {
    let mut bob = test.join(&format!("bob{attempt}"))?;
    let mut alice = test.join(&format!("alice{attempt}"))?;
    // A refused session may be closed already.
    let _ = alice.say("detection");
    let events = [
        bob.next(test.patience())?,
        alice.next_that(Duration::ZERO, Event::is_last)?,
    ];
    for event in events {
        if let Some(Event::Close(close)) = event
            && close.code == Some(4001)
        {
            return Ok(Some(close));
        }
    }
    Ok(None)
}
