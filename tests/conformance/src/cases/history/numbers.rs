//! Order and number of the entries (client.md, 7.1 and 7.2).

use std::thread;

use crate::case::{Case, Judged, Stop, case};
use crate::server_test::ServerTest;
use crate::session::{Message, Session, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("M3.2/the-same-order-for-all", the_same_order)
            .title("what is said at the same time is replayed in the order in which it was distributed")
            .connections(4),
        case("M3.3/newest-announcements", newest_announcements)
            .title("a history keeps as many announcements as the limit says, the newest")
            .connections(JOINERS + 3)
            .alone(),
    ]
}

/// Goes on only if so much fits in a history.
fn keeps(test: &ServerTest, messages: u64) -> Judged {
    const COST: u64 = 300;
    let limits = test.limits();
    if limits.limit < messages || limits.history_channel_bytes < messages * COST {
        return Err(Stop::Skip(format!(
            "the server keeps less than {messages} messages"
        )));
    }
    Ok(())
}

fn the_same_order(test: &mut ServerTest) -> Judged {
    const EACH: usize = 20;
    keeps(test, 2 * EACH as u64 + 2)?;
    let (alice, bob) = test.pair()?;
    let mut dave = test.join("dave")?;
    let met = dave.until(ServerTest::HERE).map_err(Stop::on_the_way)?;
    if met != ServerTest::met()[..1] {
        let stop = Stop::fail("dave is replayed hello and here", listed(&met));
        return Err(stop.on_the_way());
    }
    let said = thread::scope(|scope| {
        let speak = |mut who: Session| {
            scope.spawn(move || {
                for nth in 0..EACH {
                    let text = format!("{} {nth}", who.who());
                    who.say(&text)?;
                }
                Ok::<_, Stop>(who)
            })
        };
        [alice, bob].map(speak).map(|thread| thread.join())
    });
    // They stay, so that nothing ends before it has been read.
    let mut stay = Vec::new();
    for one in said {
        let stopped = Stop::Inconclusive("a thread of the tester has panicked".into());
        stay.push(one.map_err(|_| stopped)??);
    }
    let mut live = Vec::new();
    for nth in 0..2 * EACH {
        let message = dave.message(&format!("message {nth} of {}", 2 * EACH));
        live.push(message.map_err(Stop::on_the_way)?);
    }
    let mut carol = test.join("carol")?;
    carol.hears_all(&ServerTest::met())?;
    carol.hears_all(&live)
}

/// How many join at a time.
const JOINERS: usize = 8;

fn newest_announcements(test: &mut ServerTest) -> Judged {
    const MORE: usize = 4;
    const MOST: u64 = 250;
    let limit = test.limits().limit;
    if limit == 0 || limit > MOST {
        return Err(Stop::Skip(format!(
            "a session is needed for each announcement that is kept, {limit}; this is tried with 1 to {MOST}"
        )));
    }
    if test.limits().rate_limit.is_some() {
        return Err(Stop::Skip(
            "the server limits new connections, and many are needed".into(),
        ));
    }
    keeps(test, limit)?;
    let kept = usize::try_from(limit).unwrap_or(usize::MAX);
    let (mut alice, bob) = test.pair()?;
    let mut alice = {
        alice.hears_announcements = true;
        alice
    };
    bob.leave();
    let mut announced = Vec::new();
    let uids: Vec<_> = (0..kept + MORE)
        .map(|nth| format!("joiner {nth}"))
        .collect();
    for some in uids.chunks(JOINERS) {
        let joined: Vec<_> = thread::scope(|scope| {
            let threads: Vec<_> = some
                .iter()
                .map(|uid| scope.spawn(|| test.join(uid)))
                .collect();
            threads.into_iter().map(|thread| thread.join()).collect()
        });
        let mut stay = Vec::new();
        for one in joined {
            let stopped = Stop::Inconclusive("a thread of the tester has panicked".into());
            stay.push(one.map_err(|_| stopped)??);
        }
        // In the order in which the server has taken them.
        for _ in some {
            let message = alice.message("an announcement").map_err(Stop::on_the_way)?;
            announced.push(message);
        }
        for session in stay {
            session.vanish();
        }
    }
    alice.say("last")?;
    let mut carol = test.join("carol")?.hearing_announcements();
    // Alice's is accepted before or after carol's join, and is behind the announcements either way.
    let heard = carol.until("last")?;
    let is_announcement = |message: &Message| message.announces_on(&test.channel);
    let heard: Vec<_> = heard.into_iter().filter(is_announcement).collect();
    let newest = &announced[announced.len() - kept..];
    if heard == newest {
        return Ok(());
    }
    Err(Stop::fail(
        format!(
            "carol is replayed {kept} announcements, those of the newest {kept} joins of {}",
            announced.len()
        ),
        format!("{} announcements: {}", heard.len(), listed(&heard)),
    ))
}
