//! The close frame for a session that lags: its code, its reason, and what may not be in it (client.md, X1.1 to X1.3).

use super::has_code_and_reason;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::cases::slow::stall::Stall;
use crate::server_test::{ServerTest, random_digits};
use crate::session::Event;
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

fn lagging(test: &mut ServerTest) -> Judged<Close> {
    test.channel = format!("token{} channel", random_digits());
    let mut stall = Stall::lagging(test)?;
    let drained = stall.read(test).map_err(Stop::on_the_way)?;
    let came = format!("{} messages and no close frame", drained.loads);
    let stop = Stop::fail("alice, who is lagging, is closed", came);
    match drained.last {
        Some(Event::Close(close)) => Ok(close),
        Some(_) => Err(stop),
        // Perhaps nothing had to wait.
        None => Err(stop.on_the_way()),
    }
}
