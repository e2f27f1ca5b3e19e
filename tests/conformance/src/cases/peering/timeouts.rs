//! Pings and timeouts of links (peering.md, sections 7 to 9).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::link::{Handshake, Kind, Said, random_uid};
use crate::server_test::{ServerTest, lasted};
use crate::session::Event;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("R1.6/pings-and-closes", pings_and_closes)
            .title("when a node on its path has dialed, the server pings its upstream at once, and closes the link with 4005 if nothing comes for 10 s")
            .alone()
            .lasts(|_| Duration::from_secs(10)),
        case("R1.6/stays-if-it-lives", stays_if_it_lives)
            .title("the link to an upstream that answers the ping is kept")
            .connections(4)
            .alone()
            .lasts(|_| Duration::from_secs(31)),
        case("G1.7/60-seconds", sixty_seconds)
            .title("a turn that is not answered within 60 s ends the link with 4003")
            .connections(4)
            .lasts(|_| Duration::from_secs(60))
            .alone(),
        case("U1.6/pings", pings)
            .title("each end of a link is pinged every 5 s, whatever comes from it")
            .lasts(|_| Duration::from_secs(15)),
        case("U1.6/parts-count", parts_count)
            .title("a part of a message counts as a sign of life")
            .lasts(|_| Duration::from_secs(24)),
    ]
}

/// A node on the server's path dials or probes, and is refused.
fn dials(test: &ServerTest, uid: &str, probe: bool) -> Judged {
    let mut link = test.peer("dialer")?;
    link.uid = uid.to_owned();
    link.say(Handshake {
        probe,
        ..link.handshake()
    })?;
    link.closed(4010).map(drop).map_err(Stop::on_the_way)
}

fn pings_and_closes(test: &mut ServerTest) -> Judged {
    let path = [random_uid()];
    test.beneath(&path, |test, upstream| {
        // A probe says nothing of the kind: it is not what the server pings for.
        dials(test, &path[0], true)?;
        // The pings that are due anyway (U1.6) come every 5 s: there has just been time for the first, if it comes at once.
        upstream.next(Duration::from_millis(300))?;
        dials(test, &path[0], false)?;
        let began = Instant::now();
        upstream.session.answers_pings = false;
        upstream.session.ping(Duration::from_secs(3))?;
        let ten = Duration::from_secs(10);
        upstream
            .session
            .closed_within(4005, ten + ten / 4 + test.patience())?;
        let came = format!("closed after {:.1} s", began.elapsed().as_secs_f32());
        holds(began.elapsed() >= ten * 9 / 10, "10 s to answer", came)
    })
}

fn stays_if_it_lives(test: &mut ServerTest) -> Judged {
    let path = [random_uid()];
    test.beneath(&path, |test, upstream| {
        dials(test, &path[0], false)?;
        let deadline = Instant::now() + Duration::from_secs(12);
        while let left = deadline.saturating_duration_since(Instant::now())
            && !left.is_zero()
        {
            match upstream.session.next(left)? {
                Some(Event::Close(_) | Event::End(_)) => {
                    return Err(Stop::fail("the link is kept", "it is closed"));
                }
                Some(Event::Message(_) | Event::Ping(_) | Event::Pong(_)) | None => {}
            }
        }
        test.has_path(&[path[0].clone(), upstream.uid.clone()])
    })
}

fn sixty_seconds(test: &mut ServerTest) -> Judged {
    test.beneath(&[], |test, upstream| {
        let mut other = test.link("other")?;
        other.turn(&[]).map_err(Stop::on_the_way)?;
        let turn = upstream.hears(Kind::Turn, "", "a turn");
        turn.map_err(Stop::on_the_way)?;
        let began = Instant::now();
        let time = Duration::from_secs(60);
        let late = time + time / 4 + test.patience();
        // Pings are answered on both, so that neither is taken for dead.
        let closed = loop {
            let moment = Duration::from_millis(100);
            other.next(moment)?;
            match upstream.next(moment)? {
                Some(Said::Close(close)) => break close,
                Some(Said::End(end)) => {
                    return Err(Stop::fail("upstream is closed with 4003", end.to_string()));
                }
                Some(Said::Frame(_)) | None => {}
            }
            if began.elapsed() > late {
                return Err(Stop::fail("upstream is closed with 4003", "it is open"));
            }
        };
        other.leave();
        let expected = "upstream is closed with 4003";
        holds(closed.code == Some(4003), expected, closed.to_string())?;
        lasted(began, Instant::now(), time, test.patience(), expected)
    })
}

const PING: Duration = Duration::from_secs(5);

fn pings(test: &mut ServerTest) -> Judged {
    let (mut link, _alice) = test.link_and_alice()?;
    let mut first = None;
    let mut count = 0;
    let deadline = Instant::now() + 4 * PING + test.patience();
    while count < 3 {
        // Something comes all the time.
        link.tells("something")?;
        match link.session.next(Duration::from_millis(500))? {
            Some(Event::Ping(_)) => {
                let now = Instant::now();
                // From the first on: one that is late on its way is not too early before the next.
                let began = *first.get_or_insert(now);
                if count > 0 {
                    let due = PING * count;
                    lasted(began, now, due, test.patience(), "another ping comes")?;
                }
                count += 1;
            }
            Some(end @ (Event::Close(_) | Event::End(_))) => {
                return Err(Stop::fail("a ping every 5 s", end.to_string()));
            }
            Some(Event::Message(_) | Event::Pong(_)) | None => {}
        }
        if Instant::now() > deadline {
            return Err(Stop::fail("a ping every 5 s", format!("{count} pings")));
        }
    }
    Ok(())
}

fn parts_count(test: &mut ServerTest) -> Judged {
    let channel = test.channel.clone();
    let mut link = test.link("peer")?;
    link.session.answers_pings = false;
    let join = link.join_of(&channel, &json!({}));
    let (first, rest) = join.split_at(10);
    link.session.send(&Frame::text(first).unfinished())?;
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(23) {
        match link.next(Duration::from_secs(3))? {
            None | Some(Said::Frame(_)) => {}
            Some(end) => return Err(Stop::fail("the link is kept", end.to_string())),
        }
        link.session.send(&Frame::continuation("").unfinished())?;
    }
    link.session.send(&Frame::continuation(rest))?;
    link.hears(Kind::Join, &channel, "the reply to its join")
        .map(drop)
}
