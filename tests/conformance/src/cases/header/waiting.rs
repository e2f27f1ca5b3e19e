//! A newcomer that waits between its header and its join.

use std::time::{Duration, Instant};

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::{ServerTest, skip_if};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("H2.2/stays-unread", stays_unread)
            .title("what a newcomer sends while it waits stays unread in the transport")
            .alone(),
    ]
}

fn stays_unread(test: &mut ServerTest) -> Judged {
    const MOST: usize = 64 << 20;
    let wait = test.limits().probe_timeout;
    let why = "an incumbent is probed for less than a second: too short to tell";
    skip_if(wait < Duration::from_secs(1), why)?;
    test.may_send((MOST / 1000) as u32, MOST)?;
    let (mut alice, _bob) = test.pair()?;
    alice.answers_pings = false;
    let mut newcomer = test.open("newcomer")?;
    // Whatever the server does, the newcomer waits at least this long.
    let until = Instant::now() + wait - Duration::from_millis(100);
    newcomer.say(&test.header("alice"))?;
    alice.ping().map_err(Stop::on_the_way)?;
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
