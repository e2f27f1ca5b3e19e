//! Choosing an upstream (peering.md, section 9).

use std::time::{Duration, Instant};

use super::stays;
use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::dialer_test::DialerTest;
use crate::link::{Kind, Link};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("U1.2/lost", |dialer| goes_on(dialer, Link::cut))
            .title("when its upstream is lost, a server goes on with the entry behind, and from the last to the first"),
        case("U1.2/closed", |dialer| {
            goes_on(dialer, |link| link.refuse(1012))
        })
        .title("when its upstream closes, a server goes on with the entry behind"),
        case("U1.3/doubles-with-each-pass", |dialer| {
            doubles(dialer, 5, |link| link.refuse(4004))
        })
        .title("behind the last entry a server waits for 250 ms at first, and twice as long with each pass")
        .lasts(|_| Duration::from_secs(4)),
        case("U1.3/lost-soon", |dialer| {
            doubles(dialer, 5, |mut link| {
                link.welcome()?;
                link.still_taken()?;
                link.cut()
            })
        })
        .title("an upstream that is lost again within 30 s is dialed after 250 ms at first, and then twice as long each time")
        .lasts(|_| Duration::from_secs(4)),
        case("U1.3/between-entries", between_entries)
            .title("between two entries a server waits for 250 ms, in later passes too")
            .lasts(|_| Duration::from_secs(9)),
        case("U1.3/at-most-30-seconds", |dialer| {
            doubles(dialer, 10, |link| link.refuse(4004))
        })
        .title("a server waits for 30 s at most")
        .lasts(|_| Duration::from_secs(125)),
        case("U1.4/kept", kept)
            .title("an upstream that lives is kept, even if a peer before it in the list can be had again")
            .lasts(|_| Duration::from_secs(4)),
    ]
}

const FIRST: Duration = Duration::from_millis(250);

/// The next dial is to this one; it is refused.
fn refused(dialer: &mut DialerTest, which: usize, within: Duration) -> Judged {
    let dial = dialer.dial_to(which, within)?;
    let (link, _) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
    link.refuse(4004)
}

fn goes_on(dialer: &mut DialerTest, end: impl FnOnce(Link) -> Judged) -> Judged {
    let patience = dialer.patience();
    dialer.start(3, 0)?;
    let mut upstream = dialer.upstream()?;
    upstream.still_taken()?;
    end(upstream)?;
    // It may have begun to probe the others (G1.1): that is no dial to stay.
    for which in [1, 2, 0] {
        let deadline = Instant::now() + patience + FIRST * 8;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let dial = dialer.dial(left)?;
            let came = dial.which;
            let (link, handshake) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
            link.refuse(4004)?;
            if stays(&handshake, false).is_ok() {
                continue;
            }
            if came != which {
                let expected = format!("the server dials peer {which}");
                return Err(Stop::fail(expected, format!("it dials peer {came}")));
            }
            break;
        }
    }
    Ok(())
}

/// Whether a server has waited as long as it has to: spread by a quarter to either side.
fn waited(began: Instant, ended: Instant, time: Duration, late: Duration) -> Judged {
    let took = ended.saturating_duration_since(began);
    // Clocks differ a little, and the connection may have ended before it began here.
    let least = (time * 3 / 4).saturating_sub(Duration::from_millis(20));
    holds(
        took >= least && took <= time * 5 / 4 + late,
        format!(
            "a wait of {:.2} s, a quarter more or less",
            time.as_secs_f32()
        ),
        format!("{:.2} s", took.as_secs_f32()),
    )
}

fn doubles(dialer: &mut DialerTest, passes: u32, end: fn(Link) -> Judged) -> Judged {
    const MOST: Duration = Duration::from_secs(30);
    let patience = dialer.patience();
    dialer.start(1, 0)?;
    let mut ended = None;
    for pass in 0..passes {
        let time = (FIRST * (1 << pass) / 2).min(MOST);
        let dial = dialer.dial(patience + time * 5 / 4)?;
        if let Some(ended) = ended {
            waited(ended, dial.at, time, patience)?;
        }
        let (link, _) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
        let now = Instant::now();
        end(link)?;
        ended = Some(now);
    }
    Ok(())
}

fn between_entries(dialer: &mut DialerTest) -> Judged {
    // A wait that doubles is at least 3 s long in the last pass.
    const PASSES: u32 = 6;
    const LATE: Duration = Duration::from_millis(2500);
    let patience = dialer.patience();
    dialer.start(2, 0)?;
    for pass in 0..PASSES {
        refused(dialer, 0, patience + FIRST * (1 << pass))?;
        let began = Instant::now();
        let dial = dialer.dial_to(1, patience)?;
        waited(
            began,
            dial.at,
            FIRST,
            if pass + 1 < PASSES { patience } else { LATE },
        )?;
        let (link, _) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
        link.refuse(4004)?;
    }
    Ok(())
}

fn kept(dialer: &mut DialerTest) -> Judged {
    let channel = dialer.channel.clone();
    let patience = dialer.patience();
    dialer.start(2, 0)?;
    refused(dialer, 0, patience)?;
    let dial = dialer.dial_to(1, patience)?;
    let (mut upstream, _) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
    upstream.welcome()?;
    let root = dialer.uid(1);
    let deadline = Instant::now() + Duration::from_secs(4);
    let mut probes = 0;
    while let left = deadline.saturating_duration_since(Instant::now())
        && !left.is_zero()
    {
        // The peer before it is there, in the same tree.
        if let Some(dial) = dialer.dial_within(left)? {
            let (mut link, handshake) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
            stays(&handshake, false)?;
            link.path = vec![root.clone()];
            link.welcome()?;
            link.closed(1000)?;
            probes += 1;
        }
    }
    if probes == 0 {
        let why = "the server has not looked at the peer before its upstream (G1.1)";
        return Err(Stop::Inconclusive(why.into()));
    }
    let _alice = dialer.server_test()?.join("alice")?;
    upstream
        .hears(
            Kind::Join,
            &channel,
            "the join of a channel: it is the upstream still",
        )
        .map(drop)
}
