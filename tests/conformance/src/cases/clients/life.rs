//! The ordinary life of a client: every size and every odd text in both directions, from a server
//! that uses the freedoms of the transport.

use std::time::{Duration, Instant};

use crate::case::{Case, Judged, client_case as case};
use crate::cases::values::{self, TEXTS};
use crate::client_test::{ClientTest, header_of};
use crate::random::Random;
use crate::session::Message;
use crate::wire::{Frame, Response};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M4.1/client-every-size", |client| {
            both_ways(client, values::lengths().chain([1 << 20]).map(values::text))
        })
        .title("a client sends and receives messages on both sides of each boundary of the framing and of usual buffers")
        .wrong("The client reads or writes the length of a frame wrongly, or limits the length of an input line."),
        case("M1.1/client-odd-texts", |client| both_ways(client, odd_lines()))
            .title("a client sends and prints every text unchanged")
            .wrong("The client converts, trims or interprets a text."),
        case("T1.5/client-response-in-pieces", response_in_pieces)
            .title("a client accepts a response that arrives one byte at a time")
            .wrong("The client assumes that one read returns a whole response, or a whole line."),
        case("M1.1/client-frames-in-pieces", frames_in_pieces)
            .title("a client receives frames that are split at any byte, or joined in one write")
            .wrong("The client assumes that one read returns exactly one header, length or payload."),
        case("K2.1/client-pings-while-it-sends", pings_while_it_sends)
            .title("a client answers pings while it sends large messages")
            .wrong("Two threads write to the connection, so a pong can cut into a frame."),
        case("H1.1/client-input-waits", input_waits)
            .title("the header is the first frame, even if input is already waiting")
            .wrong("The client starts to send its input before it has sent the header."),
        case("K2.1/client-after-a-pause", after_a_pause)
            .title("a client still answers, sends and receives after a pause")
            .wrong("A timeout for the handshake still applies to the session.")
            .lasts(|_| PAUSE),
    ]
}

/// Longer than the usual timeouts for a handshake, and shorter than the interval of pings.
const PAUSE: Duration = Duration::from_secs(11);

fn input_waits(client: &mut ClientTest) -> Judged {
    client.start()?;
    client.give("an early line")?;
    let (_session, header) = client.joiner(client.patience())?;
    header_of(&header).map(drop)
}

fn after_a_pause(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    session.hears_nothing(PAUSE)?;
    session.send(&Frame::ping("still there?"))?;
    session.pong(b"still there?")?;
    client.give("after the pause")?;
    session.hears("after the pause")?;
    session.say("an answer")?;
    client.prints("an answer")
}

/// The odd texts that are one line of input. A client may take input with NUL for UTF-16, and refuse it.
fn odd_lines() -> impl Iterator<Item = String> {
    let is_line = |text: &&str| !text.is_empty() && !text.contains(['\n', '\0']);
    // People repeat themselves.
    let twice = TEXTS.into_iter().filter(is_line).flat_map(|it| [it, it]);
    twice.map(str::to_owned)
}

fn both_ways(client: &mut ClientTest, mut lines: impl Iterator<Item = String>) -> Judged {
    let mut session = client.member()?;
    lines.try_for_each(|line| {
        client.give(&line)?;
        session.hears(&line)?;
        session.say(&line)?;
        client.prints(&line)
    })
}

fn response_in_pieces(client: &mut ClientTest) -> Judged {
    client.start()?;
    let mut dial = client.dial(client.patience())?;
    let bytes = Response::upgraded(&dial.request).encode();
    let cuts = Vec::from_iter(1..bytes.len());
    dial.connection.send_cut(&bytes, &cuts, "101")?;
    dial.session(&client.channel).message("a header").map(drop)
}

fn frames_in_pieces(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    // One length of each form that a frame's header has.
    let lines = [12, 300, 70_000].map(values::text);
    for line in &lines {
        session.send_in_pieces(&Frame::text(&**line))?;
        client.prints(line)?;
    }
    session.send_together(&lines.clone().map(Frame::text))?;
    lines.iter().try_for_each(|line| client.prints(line))
}

fn pings_while_it_sends(client: &mut ClientTest) -> Judged {
    /// A race needs many chances, so the client always has pings to answer.
    const PINGS_IN_FLIGHT: usize = 200;
    const ROUNDS: u32 = 40;
    const TIME: Duration = Duration::from_secs(2);
    let mut session = client.member()?;
    let mut random = Random::new(1);

    let began = Instant::now();
    for _ in (0..ROUNDS).take_while(|round| *round == 0 || began.elapsed() < TIME) {
        let length = |nth| random.below(if nth % 100 == 50 { 200_000 } else { 200 }) + 1;
        let lines = Vec::from_iter((0..200).map(length).map(values::text));
        client.give(&lines.join("\n"))?;
        session.send_together(&vec![Frame::ping("ping"); PINGS_IN_FLIGHT])?;
        let messages = Vec::from_iter(lines.iter().map(|line| Message::text(line)));
        session.hears_while_it_pings(&messages)?;
    }
    Ok(())
}
