//! How long a message may be (client.md, 7.4).

use std::thread;

use crate::case::{Case, Isolation, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::{Event, Session};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M4.6/closed-with-4004", closed_with_4004)
            .title("who has to stop because of all unfinished messages is closed with 4004, and nobody else is affected")
            .connections(UNFINISHED + 3)
            .isolation(Isolation::Disruptive),
    ]
}

/// The largest message, if it is not too large to be tried.
fn largest_size(test: &ServerTest) -> Judged<u64> {
    const MOST: u64 = 64 << 20;
    let size = test.limits().max_message;
    match size <= MOST {
        true => Ok(size),
        false => Err(Stop::Skip(format!(
            "the largest message has {size} bytes; this is tried with up to {MOST}"
        ))),
    }
}

/// All of a message of this size but its last byte, and that byte.
fn in_two(size: u64, fill: u8) -> (Frame, Frame) {
    let payload = vec![fill; usize::try_from(size).unwrap_or(usize::MAX)];
    let (most, last) = payload.split_at(payload.len() - 1);
    (Frame::binary(most).unfinished(), Frame::continuation(last))
}

/// How many messages are under way at a time.
const UNFINISHED: usize = 10;

/// What has become of somebody who sends a long message.
fn closed_meanwhile(mut session: Session) -> Judged<(Session, Option<u16>)> {
    // It comes behind all that was sent, and is quick if it comes at all.
    let within = session.patience() / 4;
    match session.next_but_pings(within)? {
        None => Ok((session, None)),
        Some(Event::Close(close)) => Ok((session, Some(close.code.unwrap_or(0)))),
        Some(Event::Message(message)) => Err(Stop::fail(
            format!("{} receives nothing", session.who()),
            message.to_string(),
        )),
        Some(Event::Ping(_) | Event::Pong(_)) => closed_meanwhile(session),
        Some(Event::End(end)) => Err(Stop::fail(
            format!("{} goes on, or is closed with 4004", session.who()),
            format!("{end}, without a close frame"),
        )),
    }
}

fn closed_with_4004(test: &mut ServerTest) -> Judged {
    let size = largest_size(test)?;
    let (mut alice, mut bob) = test.pair()?;
    let channel = test.another_channel();
    let mut sessions = Vec::new();
    for nth in 0..UNFINISHED {
        let session = test.join_on(&format!("long {nth}"), &channel)?;
        sessions.push(session.patient_for(test.time_for(4 * size)));
    }
    let (most, _) = in_two(size, 7);
    for session in &mut sessions {
        session.send(&most)?;
    }
    let patience = test.patience();
    let looked: Vec<_> = thread::scope(|scope| {
        let threads: Vec<_> = sessions
            .into_iter()
            .map(|session| scope.spawn(move || closed_meanwhile(session.patient_for(patience))))
            .collect();
        threads.into_iter().map(|thread| thread.join()).collect()
    });
    let mut alive = 0;
    let mut sessions = Vec::new();
    for one in looked {
        let stopped = Stop::Inconclusive("a thread of the tester has panicked".into());
        let (session, code) = one.map_err(|_| stopped)??;
        match code {
            None => alive += 1,
            Some(4004) => {}
            Some(code) => {
                return Err(Stop::fail(
                    format!("{} goes on, or is closed with 4004", session.who()),
                    format!("it is closed with {code}"),
                ));
            }
        }
        sessions.push(session);
    }
    if alive < 2 {
        return Err(Stop::fail(
            "two messages of the largest size may be under way",
            format!("of {UNFINISHED} sessions, {alive} were not closed"),
        ));
    }
    test.note(format!("{alive} of {UNFINISHED} sessions were not closed"));
    test.nothing_but_fence(&mut alice, &mut bob, "anything of it")?;
    test.nothing_but_fence(&mut bob, &mut alice, "anything of it")
}
