//! Header (client.md, section 3).

mod names;
mod vectors;
mod waiting;

use std::time::{Duration, Instant};

use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use serde_json::Value;

use crate::case::{Case, Judged, Stop, holds};
use crate::server_test::{ServerTest, random_digits};
use crate::session::{Event, Message, Session, missed};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    [names::cases(), vectors::cases(), waiting::cases()].concat()
}

/// So many letters and digits that nobody else has drawn, if they are not too few.
pub(super) fn random_letters(count: usize) -> String {
    let bytes = HEXLOWER.decode(random_digits().as_bytes());
    let mut letters = BASE64URL_NOPAD.encode(&bytes.unwrap_or_default());
    letters.truncate(count);
    letters
}

/// This frame, the first of a session, is accepted as the header of this uid on this channel.
pub(super) fn accepted(
    test: &mut ServerTest,
    frame: &Frame,
    uid: &str,
    channel: &str,
    what: &str,
) -> Judged {
    let mut watcher = test.open("watcher")?.hearing_announcements();
    watcher.say(&test.header_on("watcher", channel))?;
    let mut session = test.open("alice")?;
    session.send(frame)?;
    is_accepted(test, &mut watcher, session, uid, channel, what)
}

/// What a session says behind its header reaches a member of the channel. If its join is announced, it is with this uid.
/// The session leaves afterwards.
pub(crate) fn is_accepted(
    test: &mut ServerTest,
    watcher: &mut Session,
    mut session: Session,
    uid: &str,
    channel: &str,
    what: &str,
) -> Judged {
    let expected = format!("{what} is accepted");
    let marker = test.marker();
    session.say(&marker)?;
    let Some(heard) = heard_behind(test, watcher, &mut session, &marker, &expected)? else {
        // Whether that is because of the header shows by one that nobody can mistake.
        drop(session);
        let mut control = test.open("control")?;
        control.say(&test.header_on("control", channel))?;
        let marker = test.marker();
        control.say(&marker)?;
        let heard = heard_behind(test, watcher, &mut control, &marker, "a plain header");
        return match heard.map_err(Stop::on_the_way)? {
            Some(_) => Err(Stop::fail(
                format!("{expected}, and what is said behind it reaches the channel"),
                format!("nothing within {:.1} s", test.patience().as_secs_f32()),
            )),
            None => Err(Stop::Inconclusive(
                "did not get as far: behind a plain header nothing reaches the channel either"
                    .into(),
            )),
        };
    };
    for message in heard {
        let Ok(value) = serde_json::from_slice::<Value>(&message.payload) else {
            continue;
        };
        let (came, on) = (&value["uid"], &value["channel"]);
        if came.is_string() && came != "watcher" && (came != uid || on != channel) {
            return Err(Stop::fail(
                format!("{what} is accepted as that of {uid:?} on {channel:?}"),
                format!("announced is {message}"),
            ));
        }
    }
    session.leave();
    Ok(())
}

/// How often what was said is said again, until it is heard.
const AGAIN: Duration = Duration::from_millis(700);

/// What a member hears before the marker that a session has said behind its header; nothing if it does not come.
fn heard_behind(
    test: &ServerTest,
    watcher: &mut Session,
    session: &mut Session,
    marker: &str,
    expected: &str,
) -> Judged<Option<Vec<Message>>> {
    let deadline = Instant::now() + test.patience();
    let mut again = Instant::now() + AGAIN;
    let (mut heard, mut gone) = (Vec::new(), None);
    while Instant::now() < deadline {
        if gone.is_none() {
            let event = watcher.next(Duration::from_millis(20));
            match event.map_err(Stop::on_the_way)? {
                // Whether it is text still is not what this is about (M1.1).
                Some(Event::Message(message)) if message.payload == marker.as_bytes() => {
                    return Ok(Some(heard));
                }
                Some(Event::Message(message)) => heard.push(message),
                Some(end @ (Event::Close(_) | Event::End(_))) => gone = Some(end),
                None => {}
            }
        }
        let time = if gone.is_some() { 20 } else { 1 };
        if let Some(end) = session.next_that(Duration::from_millis(time), Event::is_last)? {
            return Err(Stop::closed(expected, &end));
        }
        // It may have come before the member was one, and a history that keeps nothing does not tell it.
        if Instant::now() > again {
            again += AGAIN;
            session.say(marker)?;
        }
    }
    match gone {
        Some(end) => {
            let expected = format!("{} is a member of the channel", watcher.who());
            Err(Stop::closed(&expected, &end).on_the_way())
        }
        None => Ok(None),
    }
}

/// This frame, the first of a session, is refused in whatever way. A code is given where it shows which of several things
/// was looked at first: then a server that gives no code shows nothing. Returns the close code.
pub(super) fn refused(
    test: &ServerTest,
    frame: &Frame,
    code: Option<u16>,
    what: &str,
) -> Judged<Option<u16>> {
    /// These codes name a cause that has nothing to do with the frame.
    const UNRELATED: [u16; 6] = [1012, 4002, 4003, 4004, 4005, 4008];
    let mut session = test.open("mallory")?;
    session.send(frame)?;
    let with = code.map(|code| format!(" with {code}")).unwrap_or_default();
    let expected = format!("{what} is refused: closed{with}");
    let end = session.next_that(test.patience(), Event::is_last)?;
    let end = end.ok_or_else(|| missed(&expected, None::<Event>, test.patience()))?;
    let came = match &end {
        Event::Close(close) => close.code,
        Event::Message(_) | Event::End(_) => None,
    };
    match (code, came) {
        (None, Some(came)) if UNRELATED.contains(&came) => Err(Stop::Inconclusive(format!(
            "it is refused for another reason: {end}"
        ))),
        (None, _) => Ok(came),
        (Some(_), Some(_)) => holds(came == code, expected, end.to_string()).map(|()| came),
        (Some(_), None) => Err(Stop::Inconclusive(
            "it is refused, but no code says for what".into(),
        )),
    }
}
