//! Which sessions are of one pair (J1.1).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::Message;
use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::Event;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("J1.1/one-member", |test| {
            one_member(test, |test| test.header("alice"))
        })
        .title("of two sessions with one uid on one channel at most one is a member"),
        case("J1.1/spelled-otherwise", |test| {
            one_member(test, spelled_otherwise)
        })
        .title("two headers that spell the same names differently mean the same pair"),
        case("J1.1/auth-spelled-otherwise", |test| {
            one_member(test, auth_otherwise)
        })
        .title("two headers that differ in their auth mean the same pair"),
    ]
}

pub(super) const SECOND: &str = "from the second session";
const FIRST: &str = "from the first session";

/// Alice is a member, and a second session comes with this header.
fn one_member(test: &mut ServerTest, header: impl Fn(&ServerTest) -> String) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let mut second = test.open("second")?;
    second.send_together(&[Frame::text(header(test)), Frame::text(SECOND)])?;
    // Either is closed in the end, or the second is heard.
    let deadline = Instant::now() + test.limits().probe_timeout + test.patience();
    let (mut heard, mut closed) = (false, false);
    while !heard && !closed {
        if Instant::now() > deadline {
            let why = "neither of the two sessions was closed, and nothing of the second was heard";
            return Err(Stop::Inconclusive(why.into()));
        }
        closed |= is_over(second.next(STEP)?.as_ref());
        closed |= is_over(alice.next(STEP)?.as_ref());
        heard |= says(bob.next(STEP)?.as_ref(), SECOND);
    }
    // Whether the first is a member beside it shows when it speaks.
    alice.say(FIRST)?;
    let deadline = Instant::now() + test.patience();
    loop {
        let event = bob.next(STEP)?;
        heard |= says(event.as_ref(), SECOND);
        if says(event.as_ref(), FIRST) {
            break;
        }
        if is_over(alice.next(STEP)?.as_ref()) {
            return Ok(());
        }
        if Instant::now() > deadline {
            let why = "the first session was not closed, and is not heard";
            return Err(Stop::Inconclusive(why.into()));
        }
    }
    match heard {
        false => Ok(()),
        true => Err(Stop::fail(
            "one of the two sessions is a member",
            "bob has received the messages of both",
        )),
    }
}

pub(super) const STEP: Duration = Duration::from_millis(20);

fn is_over(event: Option<&Event>) -> bool {
    matches!(event, Some(Event::Close(_) | Event::End(_)))
}

pub(super) fn says(event: Option<&Event>, text: &str) -> bool {
    matches!(event, Some(Event::Message(message)) if message.equals(&Message::text(text)))
}

fn spelled_otherwise(test: &ServerTest) -> String {
    let header = test.header("alice");
    let auth = header.find(r#","auth""#);
    let auth = auth.map_or("", |at| &header[at..header.len() - 1]);
    let channel = json!(test.channel);
    format!(r#" {{ "more": [1], "channel" : {channel}, "uid":"\u0061lice"{auth}}}"#)
}

fn auth_otherwise(test: &ServerTest) -> String {
    let (names, hash) = (
        format!(r#"{{"uid":"alice","channel":{}"#, json!(test.channel)),
        test.target().hash("alice", &test.channel),
    );
    // Without a key the first has none, and with a key it is in lower case.
    format!(r#"{names},"auth":"{hash:016X}"}}"#)
}
