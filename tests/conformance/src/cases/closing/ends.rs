//! How a session ends whose client does not read (client.md, X1.5 and X1.7).

use std::thread;
use std::time::{Duration, Instant};

use crate::case::{Case, Judged, Stop, case};
use crate::cases::slow::stall::{Stall, certain, giant};
use crate::server_test::ServerTest;
use crate::session::Event;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("X1.5/ahead-of-the-outbox", ahead_of_the_outbox)
            .title("a close frame goes out behind the frame in progress, and what waits is dropped")
            .connections(4)
            .alone(),
        case("X1.7/although-nobody-reads", although_nobody_reads)
            .title("the connection is dropped 5 s after the end, although the close frame could not be sent")
            .lasts(|_| ANSWER)
            .alone(),
    ]
}

/// How long a server waits for the client's close frame.
const ANSWER: Duration = Duration::from_secs(5);

fn ahead_of_the_outbox(test: &mut ServerTest) -> Judged {
    let giant = giant(test)?;
    let mut stall = Stall::open(test)?;
    let waits = (test.limits().outbox / 8).clamp(100, 100_000);
    for length in [giant, waits, waits, waits] {
        stall.tell(length).map_err(Stop::on_the_way)?;
    }
    stall
        .alice
        .send(&Frame::close(1000, ""))
        .map_err(Stop::on_the_way)?;
    // That it has come in: her place is free at once (L1.1).
    let mut again = test.join_as("alice again", "alice")?;
    again.say("alice is back").map_err(Stop::on_the_way)?;
    stall
        .carol
        .until("alice is back")
        .map_err(Stop::on_the_way)?;
    let drained = stall.read(test)?;
    if drained.loads <= 1 && drained.close.is_some() {
        return Ok(());
    }
    let stop = Stop::fail(
        "alice receives the message that was in progress, then a close frame, and nothing of what waited",
        drained.to_string(),
    );
    drop((stall, again));
    Err(certain(test, giant, stop))
}

fn although_nobody_reads(test: &mut ServerTest) -> Judged {
    let giant = giant(test)?;
    let mut stall = Stall::open(test)?;
    stall.tell(giant).map_err(Stop::on_the_way)?;
    stall
        .alice
        .send(&Frame::close(1000, ""))
        .map_err(Stop::on_the_way)?;
    let late = ANSWER * 5 / 4 + test.patience();
    let began = Instant::now();
    while began.elapsed() < late {
        if stall.alice.is_gone() {
            break;
        }
        thread::sleep(Duration::from_millis(50));
    }
    let drained = stall.read(test)?;
    // Whatever was under way may come; that a close frame does shows that it could still be sent.
    let close = match drained.close {
        None if drained.end.is_none() => match stall.alice.next_but_pings(test.patience())? {
            Some(Event::Close(close)) => Some(close),
            Some(Event::Message(_) | Event::Ping(_) | Event::Pong(_) | Event::End(_)) | None => {
                None
            }
        },
        other => other,
    };
    let Some(close) = close else {
        return Ok(());
    };
    let stop = Stop::fail(
        format!("alice's connection is dropped after {} s", ANSWER.as_secs()),
        format!("it was still there: when she read again, she received {giant} bytes and {close}"),
    );
    drop(stall);
    Err(certain(test, giant, stop))
}
