//! Order and number of the entries (client.md, 7.1, 7.2 and J3.7).

use std::time::Duration;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, at_once, skip_if};
use crate::session::{Session, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M3.2/the-same-order-for-all", the_same_order)
            .title("what is said at the same time is replayed in the order in which it was distributed")
            .connections(4),
        case("M3.3/newest-announcements", |test| {
            // J3.7 may have used up what the rate allows.
            let why = "the server limits new connections, and many are needed";
            skip_if(test.limits().rate_limit.is_some(), why)?;
            newest_announcements(test)
        })
            .title("a history keeps as many announcements as the limit says, the newest")
            .connections(JOINERS + 3)
            .alone(),
        case("J3.7/as-many-as-the-limit", newest_announcements)
            .title("a history keeps the newest announcements up to the limit, and no more")
            .connections(JOINERS + 3)
            .lasts(|limits| Duration::from_millis(limits.limit.min(JOINS_MOST) * 10)),
    ]
}

fn the_same_order(test: &mut ServerTest) -> Judged {
    const EACH: u64 = 20;
    test.keeps(2 * EACH + 2, 2000)?;
    let (mut alice, mut bob) = test.pair()?;
    let mut dave = test.join("dave")?;
    dave.hears_all(&ServerTest::met())
        .map_err(Stop::on_the_way)?;
    at_once([&mut alice, &mut bob], |member| {
        (0..EACH).try_for_each(|nth| member.say(&format!("{} {nth}", member.who())))
    })?;
    let live = (0..2 * EACH).map(|nth| dave.message(&format!("message {nth} of {}", 2 * EACH)));
    let live: Vec<_> = live.collect::<Judged<_>>().map_err(Stop::on_the_way)?;
    let mut carol = test.join("carol")?;
    carol.hears_all(&ServerTest::met())?;
    carol.hears_all(&live)
}

/// How many join at a time, since each takes some round trips.
const JOINERS: usize = 7;

/// More joins than this take too long.
const JOINS_MOST: u64 = 400;

fn newest_announcements(test: &mut ServerTest) -> Judged {
    let limit = test.limits().limit;
    let joins = limit + 4;
    let is_throttled = test
        .limits()
        .rate_limit
        .is_some_and(|rate| rate < joins + 10);
    let why = format!("it takes {joins} joins, which the server's limits make too slow");
    skip_if(limit > JOINS_MOST || is_throttled, why)?;
    test.keeps(limit.max(1), limit * 44)?;
    let (alice, bob) = test.pair()?;
    bob.leave();
    let mut alice = alice.hearing_announcements();
    let mut announced = Vec::new();
    for some in Vec::from_iter(0..joins).chunks(JOINERS) {
        let joined = at_once(some, |nth| test.join(&format!("joiner {nth}")))?;
        // In the order in which the server has taken them.
        for _ in some {
            announced.push(alice.message("an announcement").map_err(Stop::on_the_way)?);
        }
        joined.into_iter().for_each(Session::vanish);
    }
    // Nothing is said before this join: with a low limit the server could leave out who has left (J2.9).
    let mut late = test.join("late")?.hearing_announcements();
    test.fence(&mut late, &mut alice)
        .map_err(Stop::on_the_way)?;
    let mut heard = test.fence(&mut alice, &mut late)?;
    heard.retain(|message| message.announces_on(&test.channel));
    let newest = announced.split_off(4);
    let is_same =
        heard.len() == newest.len() && heard.iter().zip(&newest).all(|(a, b)| a.equals(b));
    let expected = format!("the announcements of the newest {limit} joins of {joins} are replayed");
    holds(
        is_same,
        expected,
        format!("{} announcements: {}", heard.len(), listed(&heard)),
    )
}
