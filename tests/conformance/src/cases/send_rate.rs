//! Notices a send rate (A8), which would make a correct server fail the cases about other clauses.

use std::time::{Duration, Instant};

use super::plain_http::call::Call;
use super::plain_http::detection_channel;
use crate::case::case;
use crate::wire::Frame;
use crate::{Judged, ServerTest, Subject};

/// More messages than a rate for people allows at once.
const BURST: usize = 500;

/// Messages that are left unread would use up the rate of the next run, so few are sent at a time.
const BATCH: usize = 20;

/// Checks that a running server lets the tester send at full speed, unless its rate is declared.
///
/// # Errors
/// The server has a send rate. The text says how to lift or declare it.
pub fn check(subject: &Subject) -> Result<(), String> {
    let Subject::Server(target) = subject else {
        return Ok(());
    };
    if target.limits.send_rate.is_some() {
        return Ok(());
    }
    let mut test = ServerTest::new(target.clone(), &case("A8.1", |_| Ok(())));
    test.channel = detection_channel();
    let evidence = match burst(&mut test) {
        Ok(Burst::Arrived) => return Ok(()),
        Ok(Burst::Slowed(count)) => format!("it was slow to forward {count} messages"),
        Ok(Burst::Stopped) | Err(_) if refuses_with_429(&test) => {
            "it has answered a message with status 429".to_owned()
        }
        // The cases will report what is wrong with this server.
        Ok(Burst::Stopped) | Err(_) => return Ok(()),
    };
    Err(format!(
        "the server seems to have a send rate: {evidence}. To run all cases, turn the rate off \
         (for mles, with --send-rate none). To run most cases slowly, declare the rate, as in \
         --set send-rate=120/m,256MiB/h. If the server has no rate, use --set send-rate=none."
    ))
}

enum Burst {
    Arrived,
    /// So many messages have arrived, with long pauses between them.
    Slowed(usize),
    Stopped,
}

fn burst(test: &mut ServerTest) -> Judged<Burst> {
    let (mut alice, mut bob) = test.pair()?;
    let mut pauses = Duration::ZERO;
    for batch in 1..=BURST / BATCH {
        alice.send_together(&vec![Frame::text("detection"); BATCH])?;
        // The wait for the first message is a round trip, and no pause.
        let mut first = None;
        for _ in 0..BATCH {
            if bob.hears("detection").is_err() {
                return Ok(Burst::Stopped);
            }
            first.get_or_insert_with(Instant::now);
        }
        pauses += first.map_or(Duration::ZERO, |first| first.elapsed());
        if pauses > test.patience() {
            return Ok(Burst::Slowed(batch * BATCH));
        }
    }
    alice.leave();
    bob.leave();
    Ok(Burst::Arrived)
}

/// A8.4
fn refuses_with_429(test: &ServerTest) -> bool {
    let response = Call::post(&test.channel, "detection").send(test);
    response.is_ok_and(|response| response.status == 429)
}
