//! One session for each pair (section 5.1).

use std::time::Instant;

use super::same_pair::STEP;
use crate::Message;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, skip_if};
use crate::session::Event;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("J1.9/lagging", lagging)
            .title("a member that does not read is an incumbent like any other: its pong keeps the newcomer out")
            .connections(4)
            .alone(),
    ]
}

/// So much that it does not fit into what lies between a server and a client that does not read.
const FLOOD: u64 = 8 << 20;

fn lagging(test: &mut ServerTest) -> Judged {
    let limits = test.limits();
    let size = limits.max_message.min(1 << 19);
    let outbox = limits.outbox;
    let why = "the outbox is too large to make a member lag quickly";
    skip_if(outbox > 16 << 20, why)?;
    let mut alice = test.join_slim("alice")?;
    let mut bob = test.join("bob")?;
    test.meet(&mut alice, &mut bob)?;
    let mut carol = test.join("carol")?;
    test.fence(&mut bob, &mut carol).map_err(Stop::on_the_way)?;
    // One at a time, so that carol does not lag: alice alone does not read.
    let message = Message::filler(size);
    for _ in 0..(FLOOD + 2 * outbox).div_ceil(size) {
        bob.send(&message.frame()).map_err(Stop::on_the_way)?;
        carol.hears_message(&message).map_err(Stop::on_the_way)?;
        // So that she is not taken for dead (K1.3).
        alice.send(&Frame::pong("")).map_err(Stop::on_the_way)?;
    }
    // The ping cannot be read, but a pong can be sent: once the newcomer's header has come in, it counts.
    let mut newcomer = test.join_as("newcomer", "alice")?;
    let deadline = Instant::now() + test.patience();
    let expected = "the newcomer is closed with 4002";
    loop {
        alice.send(&Frame::pong(""))?;
        match newcomer.next(STEP)? {
            Some(Event::Close(close)) if close.code == Some(4002) => break,
            Some(Event::Close(close)) if close.code.is_none() => {
                let why = "the newcomer is refused, but no code says for what";
                return Err(Stop::Inconclusive(why.into()));
            }
            Some(other) => return Err(Stop::fail(expected, other.to_string())),
            None => {
                let came = "nothing, while the incumbent sent pongs";
                holds(Instant::now() <= deadline, expected, came)?;
            }
        }
    }
    super::tidy(test, &mut bob);
    Ok(())
}
