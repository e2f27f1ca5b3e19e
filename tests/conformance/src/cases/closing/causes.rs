//! The close frame for a session that lags: its code, its reason, and what may not be in it (client.md, X1.1 to X1.3).

use super::http::is_sentence;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::cases::slow::stall::{Stall, giant};
use crate::server_test::{ServerTest, random_digits};
use crate::wire::Close;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("X1.1/4008-lagging", |test| has_code_and_reason(&lagging(test)?))
            .title("the close frame for a session that is lagging has a code of the table and a reason for a person")
            .alone(),
        case("X1.2/4008-lagging", |test| {
            let close = lagging(test)?;
            let repeats = close.reason.to_lowercase().contains(&test.channel[..12]);
            holds(!repeats, "a close frame without anything that the client sent", close.to_string())
        })
        .title("the close frame for a session that is lagging has nothing in it that the client sent")
        .alone(),
        case("X1.3/4008-lagging", |test| {
            let close = lagging(test)?;
            holds(close.code == Some(4008), "a close frame with 4008", close.to_string())
        })
        .title("a session that is lagging is a cause for 4008")
        .alone(),
    ]
}

/// The table of close codes.
const TABLE: [u16; 15] = [
    1000, 1002, 1007, 1009, 1012, 4000, 4001, 4002, 4003, 4004, 4005, 4008, 4010, 4011, 4012,
];

pub(crate) fn has_code_and_reason(close: &Close) -> Judged {
    let expected = "a close frame with a code of the table and a reason, a sentence in UTF-8 of up to 123 bytes";
    let wrong = |why: &str| Err(Stop::fail(expected, format!("{close}: {why}")));
    let Some(code) = close.code else {
        return wrong("it has no code");
    };
    if !TABLE.contains(&code) {
        return wrong("the code is not in the table");
    }
    if close.reason.contains('\u{fffd}') {
        return wrong("the reason is not UTF-8");
    }
    if close.reason.len() > 123 {
        return wrong("the reason is too long");
    }
    match is_sentence(&close.reason) || code == 1000 {
        true => Ok(()),
        false => wrong("that is not a sentence"),
    }
}

fn lagging(test: &mut ServerTest) -> Judged<Close> {
    let giant = giant(test)?;
    let waits = test.limits().outbox + 1000;
    if waits > test.limits().max_message {
        return Err(Stop::Skip("no message is longer than the outbox".into()));
    }
    test.channel = format!("token{} channel", random_digits());
    let mut stall = Stall::open(test)?;
    for length in [giant, waits, 100] {
        stall.tell(length).map_err(Stop::on_the_way)?;
    }
    let drained = stall.read(test).map_err(Stop::on_the_way)?;
    drained.close.ok_or_else(|| {
        let came = format!("{} messages and no close frame", drained.loads);
        let stop = Stop::fail("alice, who is lagging, is closed", came);
        // Perhaps nothing had to wait.
        match drained.end {
            Some(_) => stop,
            None => stop.on_the_way(),
        }
    })
}
