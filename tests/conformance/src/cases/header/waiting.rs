//! A newcomer that waits between its header and its join.

use std::time::{Duration, Instant};

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::Event;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("H2.2/stays-unread", stays_unread)
            .title("what a newcomer sends while it waits stays unread in the transport")
            .connections(3)
            .alone(),
        case("H3.2/wait-of-a-newcomer", wait_of_a_newcomer)
            .title("a newcomer is not closed with 4003 while it waits for the incumbent")
            .lasts(|limits| limits.header_timeout + limits.probe_timeout / 2),
    ]
}

fn stays_unread(test: &mut ServerTest) -> Judged {
    const MOST: usize = 64 << 20;
    let wait = test.limits().probe_timeout;
    if wait < Duration::from_secs(1) {
        let why = "an incumbent is probed for less than a second: too short to tell";
        return Err(Stop::Skip(why.into()));
    }
    let (mut alice, _bob) = test.pair()?;
    alice.answers_pings = false;
    let mut newcomer = test.open("newcomer")?;
    // Whatever the server does, the newcomer waits at least this long.
    let until = Instant::now() + wait - Duration::from_millis(100);
    newcomer.say(&test.header("alice"))?;
    alice.ping(test.patience()).map_err(Stop::on_the_way)?;
    let chunk = Frame::binary(vec![0x55; 1000]).encode().repeat(64);
    let mut taken = 0;
    newcomer.note("sends binary messages of 1000 bytes without end");
    while Instant::now() < until {
        let left = until.saturating_duration_since(Instant::now());
        let within = left.min(Duration::from_millis(500));
        let stream = &mut newcomer.connection().stream;
        match stream.write(&chunk, within) {
            Ok(()) => taken += chunk.len(),
            Err(None) if left > within => {
                newcomer.note(&format!("after {taken} bytes nothing more is taken"));
                return Ok(());
            }
            Err(None) => break,
            Err(Some(end)) => {
                let came = match newcomer.next(Duration::from_millis(100))? {
                    Some(event) => event.to_string(),
                    None => end.to_string(),
                };
                let expected = "what the waiting newcomer sends stays unread";
                return Err(Stop::fail(expected, came));
            }
        }
        if taken >= MOST {
            return Err(Stop::fail(
                "the server holds 8 KiB at most, so that only what buffers of the network hold is taken",
                format!("{} MiB were taken while the newcomer waited", MOST >> 20),
            ));
        }
    }
    Err(Stop::Inconclusive(format!(
        "{taken} bytes were taken while the newcomer waited, on a way that is too slow for more"
    )))
}

fn wait_of_a_newcomer(test: &mut ServerTest) -> Judged {
    let limits = test.limits();
    let (time, wait) = (limits.header_timeout, limits.probe_timeout);
    if wait < Duration::from_secs(1)
        || time < wait / 2 + Duration::from_millis(500)
        || limits.ping_interval * 4 < time + wait
    {
        let why = "the times for the header and for the probe, or until the incumbent is taken for dead, are too short to tell";
        return Err(Stop::Skip(why.into()));
    }
    let (mut alice, mut bob) = test.pair()?;
    alice.answers_pings = false;
    let began = Instant::now();
    let mut newcomer = test.open("newcomer")?;
    // So that the time for the header ends in the middle of the wait.
    while began.elapsed() < time - wait / 2 {
        let left = (time - wait / 2).saturating_sub(began.elapsed());
        for session in [&mut alice, &mut bob] {
            session.next(left / 2)?;
        }
    }
    let marker = test.marker();
    newcomer.send_together(&[Frame::text(test.header("alice")), Frame::text(&*marker)])?;
    let expected = "the newcomer waits, joins, and what it says is heard";
    let deadline = Instant::now() + wait + wait / 4 + test.patience();
    loop {
        match bob.next(Duration::from_millis(20))? {
            Some(Event::Message(message)) if message.payload == marker.as_bytes() => return Ok(()),
            Some(Event::Close(_) | Event::End(_)) => {
                return Err(Stop::Inconclusive("bob is gone".into()));
            }
            Some(Event::Message(_) | Event::Ping(_) | Event::Pong(_)) | None => {}
        }
        match newcomer.next(Duration::from_millis(1))? {
            Some(Event::Close(close)) if close.code == Some(4003) => {
                return Err(Stop::fail(expected, close.to_string()));
            }
            Some(end @ (Event::Close(_) | Event::End(_))) => {
                let why = format!("the newcomer is refused for another reason: {end}");
                return Err(Stop::Inconclusive(why));
            }
            Some(Event::Message(_) | Event::Ping(_) | Event::Pong(_)) | None => {}
        }
        if Instant::now() > deadline {
            let why = "neither the newcomer joins nor is it refused";
            return Err(Stop::Inconclusive(why.into()));
        }
    }
}
