//! Notices a send rate (A8), which would make a correct server fail the cases about other clauses.

use std::time::Instant;

use super::plain_http::call::Call;
use super::plain_http::detection_channel;
use crate::case::case;
use crate::wire::Frame;
use crate::{Event, Judged, Message, ServerTest, Subject};

/// More messages than a rate for people allows at once.
const BURST: usize = 500;

/// Checks that a running server lets the tester send at full speed.
///
/// # Errors
/// The server has a send rate. The text says how to lift it.
pub fn check(subject: &Subject) -> Result<(), String> {
    let Subject::Server(target) = subject else {
        return Ok(());
    };
    let mut test = ServerTest::new(target.clone(), &case("A8.1", |_| Ok(())));
    test.channel = detection_channel();
    let evidence = match burst(&mut test) {
        Ok(Burst::Arrived) => return Ok(()),
        Ok(Burst::Slowed(count)) => format!("it has slowed a sender after {count} messages"),
        Ok(Burst::Stopped) | Err(_) if refuses_with_429(&test) => {
            "it has answered a message with status 429".to_owned()
        }
        // The cases will report what is wrong with this server.
        Ok(Burst::Stopped) | Err(_) => return Ok(()),
    };
    Err(format!(
        "the server has a send rate: {evidence}. Clause A8.1 allows that, but the tester has to \
         send thousands of messages. Turn the send rate off, and run the tester again. For mles, \
         start the server with --send-rate none, or give the tester a key with rate=none."
    ))
}

enum Burst {
    Arrived,
    /// So many messages have arrived in time, and the next one has arrived later.
    Slowed(usize),
    Stopped,
}

fn burst(test: &mut ServerTest) -> Judged<Burst> {
    let (mut alice, mut bob) = test.pair()?;
    let frames = (0..BURST).map(|number| Frame::text(number.to_string()));
    alice.send_together(&Vec::from_iter(frames))?;
    let deadline = Instant::now() + test.patience();
    for number in 0..BURST {
        let expected = Message::text(&number.to_string());
        match bob.next_that(test.patience(), Event::is_news)? {
            Some(Event::Message(came)) if came.equals(&expected) => {}
            Some(_) | None => return Ok(Burst::Stopped),
        }
        if Instant::now() > deadline {
            return Ok(Burst::Slowed(number));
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
