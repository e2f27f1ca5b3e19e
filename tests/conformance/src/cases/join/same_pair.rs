//! Which sessions are of one pair (J1.1).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::Message;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, header};
use crate::session::Event;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("J1.1/one-member", |test| {
            one_member(test, test.header("alice"))
        })
        .title("of two sessions with one uid on one channel at most one is a member"),
        case("J1.1/spelled-otherwise", spelled_otherwise)
            .title("two headers that spell the same names differently mean the same pair"),
        case("J1.1/auth-spelled-otherwise", auth_otherwise)
            .title("two headers that differ in their auth mean the same pair"),
    ]
}

const SECOND: &str = "from the second session";
const FIRST: &str = "from the first session";

/// Alice is a member, and a second session comes with this header.
fn one_member(test: &mut ServerTest, header: String) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let mut second = test.open("second")?;
    second.send_together(&[Frame::text(header), Frame::text(SECOND)])?;
    // Either is closed in the end, or the second is heard.
    let deadline = Instant::now() + test.limits().probe_timeout + test.patience();
    let (mut heard, mut closed) = (false, false);
    while !heard && !closed {
        if Instant::now() > deadline {
            let why = "neither of the two sessions was closed, and nothing of the second was heard";
            return Err(Stop::Inconclusive(why.into()));
        }
        closed |= second.next(STEP)?.is_some_and(|event| event.is_last());
        closed |= alice.next(STEP)?.is_some_and(|event| event.is_last());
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
        if alice.next(STEP)?.is_some_and(|event| event.is_last()) {
            return Ok(());
        }
        if Instant::now() > deadline {
            let why = "the first session was not closed, and is not heard";
            return Err(Stop::Inconclusive(why.into()));
        }
    }
    let came = "bob has received the messages of both";
    holds(!heard, "one of the two sessions is a member", came)
}

pub(super) const STEP: Duration = Duration::from_millis(20);

fn says(event: Option<&Event>, text: &str) -> bool {
    matches!(event, Some(Event::Message(message)) if message.equals(&Message::text(text)))
}

fn spelled_otherwise(test: &mut ServerTest) -> Judged {
    let header = test.header("alice");
    let auth = header.find(r#","auth""#);
    let auth = auth.map_or("", |at| &header[at..header.len() - 1]);
    let channel = json!(test.channel);
    let header = format!(r#" {{ "more": [1], "channel" : {channel}, "uid":"\u0061lice"{auth}}}"#);
    one_member(test, header)
}

fn auth_otherwise(test: &mut ServerTest) -> Judged {
    // Without a key the first has none, and with a key it is in lower case.
    let auth = format!("{:016X}", test.target().hash("alice", &test.channel));
    one_member(test, header("alice", &test.channel, Some(&auth)))
}
