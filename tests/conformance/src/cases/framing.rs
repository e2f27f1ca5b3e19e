//! What TCP and RFC 6455 permit, and what a server with its own framing easily gets wrong.

use std::time::{Duration, Instant};

use super::values;
use crate::case::{Case, Judged, case, holds};
use crate::server_test::{ServerTest, at_once, skip_if};
use crate::session::{Message, Session};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("T1.5/request-in-pieces", request_in_pieces)
            .title("the request for an upgrade may arrive one byte at a time")
            .wrong("The server assumes that one read returns a whole request, or a whole line."),
        case("M1.1/frames-in-pieces", frames_in_pieces)
            .title("a frame may be split at any byte, also inside its header")
            .wrong("The server assumes that one read returns a whole header, length, mask or payload."),
        case("M4.1/every-size", every_size)
            .title("messages arrive whole on both sides of each boundary of the framing and of usual buffers")
            .wrong("The server reads or writes the length of a frame wrongly, or a buffer ends there."),
        case("M2.2/pings-among-large-messages", pings_among_messages)
            .title("pings are answered while large messages flow in both directions")
            .wrong("Two threads write to one connection, so a pong can cut into a frame.")
            .alone(),
    ]
}

fn request_in_pieces(test: &mut ServerTest) -> Judged {
    // A server that refuses every request says nothing about this case.
    drop(test.open("control")?);
    let (mut connection, request) = (test.tls("alice")?, test.upgrade_request());
    let bytes = request.encode();
    let began = Instant::now();
    connection.send_cut(&bytes, &Vec::from_iter(1..bytes.len()), "the request")?;
    let why = "the tester was too slow for the server's handshake-timeout";
    skip_if(began.elapsed() > test.limits().handshake_timeout / 2, why)?;

    let response = connection.response(test.patience())?;
    test.has_room(&response)?;
    let came = format!("{} {}", response.status, response.text().trim());
    holds(response.status == 101, "an upgrade: 101", came)?;
    super::lives(test, test.session(connection, &request, &response)?)
}

fn frames_in_pieces(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    // One length of each form that a frame's header has.
    for length in [0, 5, 300, 70_000] {
        let message = values::binary(length.min(test.limits().max_message), length);
        alice.send_in_pieces(&message.frame())?;
        arrives(&mut alice, &mut bob, &message)?;
    }
    alice.send_in_pieces(&Frame::ping("in pieces"))?;
    alice.pong(b"in pieces").map(drop)
}

fn every_size(test: &mut ServerTest) -> Judged {
    let (mut alice, mut bob) = test.pair()?;
    let most = test.limits().max_message;
    for length in values::lengths().filter(|length| *length <= most) {
        let message = match length % 2 {
            0 => values::binary(length, length),
            _ => Message::text(&values::text(length)),
        };
        alice.send(&message.frame())?;
        arrives(&mut alice, &mut bob, &message)?;
    }
    Ok(())
}

/// The receiver gets this message. If the server has closed the sender instead, the failure says so.
fn arrives(sender: &mut Session, receiver: &mut Session, message: &Message) -> Judged {
    let heard = receiver.hears_message(message);
    heard.or_else(|stop| sender.is_still_open().and(Err(stop)))
}

fn pings_among_messages(test: &mut ServerTest) -> Judged {
    /// The sockets hold a burst of this size, so nobody has to read while sending it.
    const BURST: u64 = 150_000;
    const ROUNDS: u64 = 60;
    const TIME: Duration = Duration::from_secs(1);
    let limits = test.limits();
    let total = BURST.min(limits.outbox / 4).min(limits.max_message);
    let (mut alice, mut bob) = test.pair()?;

    let began = Instant::now();
    for round in (0..ROUNDS).take_while(|round| *round < 3 || began.elapsed() < TIME) {
        let count = [1, 8, 64][round as usize % 3];
        let burst = Vec::from_iter((0..count).map(|nth| values::binary(total / count, nth)));
        at_once([&mut alice, &mut bob], |member| exchange(member, &burst))?;
    }
    Ok(())
}

/// A member sends a burst with a ping after each message, and receives the same burst.
fn exchange(member: &mut Session, burst: &[Message]) -> Judged {
    for message in burst {
        member.send_together(&[message.frame(), Frame::ping("ping")])?;
    }
    member.hears_while_it_pings(burst)
}
