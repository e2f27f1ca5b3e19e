//! How a join is told (section 5.3).

use std::thread;
use std::time::Duration;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::ServerTest;
use crate::session::{Event, Message, Session, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("J3.7/as-many-as-the-limit", as_many_as_the_limit)
            .title("a history keeps the newest announcements up to the limit, and no more")
            .connections(10)
            .lasts(|limits| Duration::from_millis(limits.limit.min(JOINS_MAX) * 10)),
    ]
}

/// What a new session is replayed, its announcements too.
fn replayed(test: &mut ServerTest, speaker: &mut Session) -> Judged<Vec<Message>> {
    let (came, _late) = test.replay("late", speaker)?;
    Ok(came)
}

/// The history is this.
fn is_history(came: &[Message], expected: &[Message]) -> Judged {
    let same = came.len() == expected.len()
        && came
            .iter()
            .zip(expected)
            .all(|(came, expected)| came.equals(expected));
    holds(
        same,
        format!("the replay is {}", listed(expected)),
        listed(came),
    )
}

/// More joins than this take too long.
const JOINS_MAX: u64 = 400;

/// How many messages there are in a full history.
fn limit(test: &ServerTest) -> Judged<u64> {
    let limit = test.limits().limit;
    if limit > 2000 || limit * 20 > test.limits().outbox {
        let why = "the server's limit is too high to be reached quickly";
        return Err(Stop::Skip(why.into()));
    }
    test.keeps(4, 0)?;
    // Twice as many entries, announcements being longer.
    test.keeps(limit, limit * 512)?;
    Ok(limit)
}

fn as_many_as_the_limit(test: &mut ServerTest) -> Judged {
    let limit = limit(test)?;
    let joins = limit + 3;
    let rate = test.limits().rate_limit;
    if limit > JOINS_MAX || rate.is_some_and(|rate| rate < joins + 10) {
        let why = format!("it takes {joins} joins, which the server's limits make too slow");
        return Err(Stop::Skip(why));
    }
    // Who is a member for sure, so that all others join later.
    let (watcher, other) = test.pair()?;
    other.leave();
    let mut watcher = watcher.hearing_announcements();
    let shared = &*test;
    let mut live = Vec::new();
    // Several at a time, since each takes some round trips.
    let (done, heard) = thread::scope(|scope| {
        let workers: Vec<_> = (0..6)
            .map(|worker| {
                scope.spawn(move || {
                    (0..joins)
                        .filter(|number| number % 6 == worker)
                        .try_for_each(|number| {
                            let joiner = shared.join(&format!("joiner {number}"))?;
                            joiner.leave();
                            Ok(())
                        })
                })
            })
            .collect();
        // Meanwhile the watcher listens, and answers pings.
        let mut heard = Ok(());
        while heard.is_ok() && !workers.iter().all(|worker| worker.is_finished()) {
            heard = listens(&mut watcher, &mut live);
        }
        let mut done = workers.into_iter().map(|worker| worker.join());
        let panicked = || Err(Stop::Inconclusive("the tester has panicked".into()));
        let done = done.try_for_each(|done| done.unwrap_or_else(|_| panicked()));
        (done, heard)
    });
    done?;
    heard?;
    // What was announced live, in its order, is what the history ends with.
    watcher.say("all have been here")?;
    let mut speaker = test.join("speaker")?;
    speaker
        .until("all have been here")
        .map_err(Stop::on_the_way)?;
    speaker.say("they have")?;
    live.extend(watcher.until("they have").map_err(Stop::on_the_way)?);
    live.retain(|message| message.announces_on(&test.channel));
    let kept = usize::try_from(limit).unwrap_or(usize::MAX);
    if live.len() <= kept {
        let why = format!("{} announcements of {joins} joins were heard", live.len());
        return Err(Stop::Inconclusive(why));
    }
    let expected = live.split_off(live.len() - kept);
    let mut came = replayed(test, &mut speaker)?;
    came.retain(|message| message.announces_on(&test.channel));
    let expected_last = listed(&expected[kept - 1..]);
    match is_history(&came, &expected) {
        Ok(()) => Ok(()),
        Err(_) => Err(Stop::fail(
            format!("the newest {kept} announcements are replayed, the last {expected_last}"),
            format!("{} announcements: {}", came.len(), listed(&came)),
        )),
    }
}

/// What a member hears for a moment.
fn listens(member: &mut Session, heard: &mut Vec<Message>) -> Judged {
    const MOMENT: Duration = Duration::from_millis(50);
    match member.next(MOMENT)? {
        Some(Event::Message(message)) => heard.push(message),
        Some(Event::Ping(_) | Event::Pong(_)) | None => {}
        Some(end @ (Event::Close(_) | Event::End(_))) => {
            let why = format!("{} is gone: {end}", member.who());
            return Err(Stop::Inconclusive(why));
        }
    }
    Ok(())
}
