//! Choosing an upstream (peering.md, section 9).

use std::time::{Duration, Instant};

use super::{answer, is_probe, probes};
use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::dialer_test::DialerTest;
use crate::link::Kind;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("U1.2/lost", |dialer| goes_on(dialer, None))
            .title("when its upstream is lost, a server goes on with the entry behind, and from the last to the first"),
        case("U1.2/closed", |dialer| goes_on(dialer, Some(1012)))
            .title("when its upstream closes, a server goes on with the entry behind"),
        case("U1.4/kept", kept)
            .title("an upstream that lives is kept, even if a peer before it in the list can be had again")
            .lasts(|_| Duration::from_secs(4)),
    ]
}

/// The upstream closes with this code, or is lost.
fn goes_on(dialer: &mut DialerTest, code: Option<u16>) -> Judged {
    dialer.start(3, 0)?;
    let mut upstream = dialer.greeting()?;
    upstream.welcome()?;
    // A moment for the server to take the reply.
    upstream.stays(Duration::from_millis(50))?;
    match code {
        Some(code) => upstream.refuse(code)?,
        None => upstream.session.vanish(),
    }

    let mut which = 1;
    for _ in 0..3 {
        let deadline = Instant::now() + dialer.patience() + Duration::from_secs(2);
        let mut after_probe = None;
        let came = loop {
            let dial = dialer.dial(deadline.saturating_duration_since(Instant::now()))?;
            let came = dial.which;
            let (link, handshake) = dialer.greeted(dial)?;
            link.refuse(4004)?;
            if !is_probe(&handshake) {
                break came;
            }

            // A probe (G1.1) was under way when the link ended. Its refusal may advance the position too.
            after_probe = Some((came + 1) % 3);
        };

        let expected = format!("the server dials peer {which}");
        let is_next = came == which || after_probe == Some(came);
        holds(is_next, expected, format!("it dials peer {came}"))?;
        which = (came + 1) % 3;
    }
    Ok(())
}

fn kept(dialer: &mut DialerTest) -> Judged {
    let test = dialer.start(2, 0)?;
    dialer.greeting()?.refuse(4004)?;
    let (mut upstream, _) = dialer.greeted(dialer.dial_to(1, test.patience())?)?;
    upstream.welcome()?;
    let deadline = Instant::now() + Duration::from_secs(4);
    let mut has_probed = false;
    // The peer before it is there, in the same tree.
    while let Some(left) = deadline.checked_duration_since(Instant::now())
        && let Some(accepted) = dialer.process.accept(left)?
    {
        let dial = accepted.shake().map_err(Stop::on_the_way)?.request()?;
        let (link, handshake) = dialer.greeted(dial)?;
        probes(&handshake)?;
        answer(link, &upstream.uid)?;
        has_probed = true;
    }
    if !has_probed {
        let why = "the server has not looked at the peer before its upstream (G1.1)";
        return Err(Stop::Inconclusive(why.into()));
    }
    let _alice = test.join("alice")?;
    let expected = "the join of a channel: it is the upstream still";
    upstream
        .hears(Kind::Join, &test.channel, expected)
        .map(drop)
}
