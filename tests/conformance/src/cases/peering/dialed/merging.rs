//! Merging (peering.md, section 8): what a server finds out of its peers, and what it makes of it.

use std::time::{Duration, Instant};

use serde_json::json;

use super::{is_probe, stays};
use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::dialer_test::DialerTest;
use crate::link::{Heard, Link, random_uid};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("G1.1/begins-soon", begins_soon)
            .title("a server that has an upstream probes another peer 0.1 to 1 s after its root has changed"),
        case("G1.1/anew-with-each-change", anew_with_each_change)
            .title("a server begins to probe anew when its root has changed"),
        case("G1.9/doubles", doubles)
            .title("with each further change of the root a server waits twice as long before it probes")
            .lasts(|_| Duration::from_secs(17)),
        case("G1.10/left-alone", left_alone)
            .title("a peer in the same tree is left alone for as long as the root had been the same, a quarter more or less")
            .lasts(|_| Duration::from_secs(8)),
        case(
            "G1.6/while-a-turn-is-outstanding",
            while_a_turn_is_outstanding,
        )
        .title("a server does not probe while the other end has not answered its turn")
        .lasts(|_| Duration::from_secs(3)),
    ]
}

/// The server has just got its upstream, at this time; and nobody has looked at the other peers since.
fn beneath(dialer: &mut DialerTest, peers: usize) -> Judged<(Link, Instant)> {
    dialer.start(peers, 0)?;
    let (mut link, _) = dialer.greeting(0).map_err(Stop::on_the_way)?;
    let began = Instant::now();
    link.welcome()?;
    Ok((link, began))
}

/// The next dial is a probe of this one, in this time.
fn probed(
    dialer: &mut DialerTest,
    which: usize,
    within: Duration,
) -> Judged<(Instant, Link, Heard)> {
    let dial = dialer.dial_to(which, within)?;
    let at = dial.at;
    let (link, handshake) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
    stays(&handshake, false)?;
    Ok((at, link, handshake))
}

/// Replies to a probe as a node below this root.
fn answer(mut probe: Link, root: &str) -> Judged {
    probe.path = vec![root.to_owned()];
    probe.welcome()?;
    let closed = probe.closed(1000);
    closed.map(drop).map_err(Stop::on_the_way)
}

fn soon(began: Instant, at: Instant, least: Duration, most: Duration, late: Duration) -> Judged {
    let took = at.saturating_duration_since(began);
    holds(
        took + Duration::from_millis(10) >= least && took <= most + late,
        format!(
            "a probe {:.1} to {:.1} s after the root has changed",
            least.as_secs_f32(),
            most.as_secs_f32()
        ),
        format!("after {:.2} s", took.as_secs_f32()),
    )
}

const LEAST: Duration = Duration::from_millis(100);

const MOST: Duration = Duration::from_secs(1);

fn begins_soon(dialer: &mut DialerTest) -> Judged {
    let patience = dialer.patience();
    let (_upstream, began) = beneath(dialer, 2)?;
    let (at, _, handshake) = probed(dialer, 1, MOST + patience)?;
    soon(began, at, LEAST, MOST, patience)?;
    let is_last = handshake.text.trim_end().ends_with(r#""probe":true}"#);
    holds(is_last, "`probe` as the last member", handshake.to_string())
}

fn anew_with_each_change(dialer: &mut DialerTest) -> Judged {
    let patience = dialer.patience();
    let (mut upstream, _) = beneath(dialer, 2)?;
    let root = dialer.uid(0);
    let (_, probe, _) = probed(dialer, 1, MOST + patience).map_err(Stop::on_the_way)?;
    answer(probe, &root)?;
    let other = random_uid();
    let path = json!([other, root]);
    let changed = Instant::now();
    upstream.say(upstream.path_of(std::slice::from_ref(&other)))?;
    // One that was under way may come before; it has the former path.
    let deadline = changed + MOST * 2 + patience;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let (at, probe, handshake) = probed(dialer, 1, left)?;
        if handshake.head["path"] == path {
            return soon(changed, at, LEAST * 2, MOST * 2, patience);
        }
        answer(probe, &root)?;
    }
}

fn doubles(dialer: &mut DialerTest) -> Judged {
    const FURTHER: u32 = 4;
    let patience = dialer.patience();
    let (mut upstream, _) = beneath(dialer, 2)?;
    for _ in 0..FURTHER {
        upstream.say(upstream.path_of(&[random_uid()]))?;
    }
    let changed = Instant::now();
    let (least, most) = (LEAST * (1 << FURTHER), MOST * (1 << FURTHER));
    let deadline = changed + most + patience;
    // Pings are answered meanwhile.
    let dial = loop {
        upstream.next(Duration::from_millis(1))?;
        if let Some(dial) = dialer.dial_within(Duration::from_millis(500))? {
            break dial;
        }
        if Instant::now() > deadline {
            let expected = format!("a probe within {} s", most.as_secs());
            return Err(Stop::fail(expected, "none"));
        }
    };
    soon(changed, dial.at, least, most, patience)
}

fn left_alone(dialer: &mut DialerTest) -> Judged {
    let (channel, patience) = (dialer.channel.clone(), dialer.patience());
    dialer.start(2, 0)?;
    let (mut upstream, _) = dialer.greeting(0).map_err(Stop::on_the_way)?;
    let _alice = dialer.server_test()?.join("alice")?;
    let began = Instant::now();
    upstream.welcome()?;
    upstream.joined(&channel).map_err(Stop::on_the_way)?;
    // It has the reply by now, however late the tester sees it.
    let changed = Instant::now();
    upstream.serve(&channel, &json!({}))?;
    let root = dialer.uid(0);
    let (_, mut probe, _) = probed(dialer, 1, MOST + patience)?;
    for _ in 0..3 {
        let replied = Instant::now();
        answer(probe, &root)?;
        let within = began.elapsed() * 5 / 4 + MOST * 2 + patience;
        let (next, link, _) = probed(dialer, 1, within)?;
        let same = replied.saturating_duration_since(changed);
        let took = next.saturating_duration_since(replied);
        if took + Duration::from_millis(20) < same * 3 / 4 {
            let expected = format!(
                "it is left alone for {:.1} s, a quarter more or less",
                same.as_secs_f32()
            );
            let came = format!("probed again after {:.1} s", took.as_secs_f32());
            return Err(Stop::fail(expected, came));
        }
        probe = link;
    }
    Ok(())
}

fn while_a_turn_is_outstanding(dialer: &mut DialerTest) -> Judged {
    let patience = dialer.patience();
    let (mut upstream, _) = beneath(dialer, 3)?;
    let (_, mut probe, _) = probed(dialer, 1, MOST + patience).map_err(Stop::on_the_way)?;
    probe.welcome()?;
    // It may probe the third before it dials the second to stay, or not.
    let deadline = Instant::now() + patience + MOST;
    let mut link = loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let dial = dialer.dial(left).map_err(Stop::on_the_way)?;
        let which = dial.which;
        let (link, handshake) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
        match is_probe(&handshake) {
            false if which == 1 => break link,
            _ => answer(link, &dialer.uid(0))?,
        }
    };
    link.welcome()?;
    upstream.hear("a turn").map_err(Stop::on_the_way)?;
    // It would begin 0.2 to 2 s after this change of the root.
    dialer.undialed(
        Duration::from_millis(2500),
        "no dial while its turn is not answered",
    )?;
    upstream.answer_turn(&[dialer.uid(1), upstream.server()])?;
    // And now it does.
    let dial = dialer.dial(MOST * 4 + patience)?;
    let (_, handshake) = dialer.greeted(dial).map_err(Stop::on_the_way)?;
    stays(&handshake, false)
}
