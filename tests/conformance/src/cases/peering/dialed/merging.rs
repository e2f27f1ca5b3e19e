//! Merging (peering.md, section 8): what a server finds out of its peers, and what it makes of it.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;

use super::{answer, is_probe, probes};
use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::dialer_test::DialerTest;
use crate::link::{Heard, Link, random_uid};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("G1.1/begins-soon", begins_soon)
            .title("a server that has an upstream probes another peer 0.05 to 2 s after its root has changed"),
        case("G1.1/anew-with-each-change", anew_with_each_change)
            .title("a server begins to probe anew when its root has changed"),
        case("G1.10/left-alone", left_alone)
            .title("a peer in the same tree is left alone for half to twice as long as the root had been the same")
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
    let mut link = dialer.greeting()?;
    let began = Instant::now();
    link.welcome()?;
    Ok((link, began))
}

/// The next dial is a probe of the second peer, in this time.
fn probed(dialer: &DialerTest, within: Duration) -> Judged<(Instant, Link, Heard)> {
    let dial = dialer.dial_to(1, within)?;
    let at = dial.at;
    let (link, handshake) = dialer.greeted(dial)?;
    probes(&handshake)?;
    Ok((at, link, handshake))
}

fn soon(began: Instant, at: Instant, least: Duration, most: Duration, late: Duration) -> Judged {
    let took = at.saturating_duration_since(began);
    holds(
        took + Duration::from_millis(10) >= least && took <= most + late,
        format!("a probe {least:?} to {most:?} after the root has changed"),
        format!("after {took:.2?}"),
    )
}

const LEAST: Duration = Duration::from_millis(50);

const MOST: Duration = Duration::from_secs(2);

fn begins_soon(dialer: &mut DialerTest) -> Judged {
    let patience = dialer.patience();
    let (_upstream, began) = beneath(dialer, 2)?;
    let (at, _, handshake) = probed(dialer, MOST + patience)?;
    soon(began, at, LEAST, MOST, patience)?;
    let is_last = handshake
        .text
        .replace(char::is_whitespace, "")
        .ends_with(r#""probe":true}"#);
    holds(is_last, "`probe` as the last member", handshake.to_string())
}

fn anew_with_each_change(dialer: &mut DialerTest) -> Judged {
    let patience = dialer.patience();
    let (mut upstream, _) = beneath(dialer, 2)?;
    let root = upstream.uid.clone();
    let (_, probe, _) = probed(dialer, MOST + patience).map_err(Stop::on_the_way)?;
    answer(probe, &root).map_err(Stop::on_the_way)?;
    let other = random_uid();
    let path = json!([other, root]);
    let changed = Instant::now();
    upstream.say(format!(
        r#"{{"uid":"{root}","peer":true,"path":["{other}"]}}"#
    ))?;
    // One that was under way may come before; it has the former path.
    let deadline = changed + MOST * 2 + patience;
    loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let (at, probe, handshake) = probed(dialer, left)?;
        if handshake.head["path"] == path {
            return soon(changed, at, LEAST * 2, MOST * 2, patience);
        }
        answer(probe, &root).map_err(Stop::on_the_way)?;
    }
}

/// Answers the pings on a link during a long wait. Otherwise the server would close the link
/// as idle (U1.6).
fn answering_pings<T: Send>(link: &mut Link, wait: impl FnOnce() -> Judged<T> + Send) -> Judged<T> {
    const STEP: Duration = Duration::from_millis(20);
    thread::scope(|scope| {
        let waiting = scope.spawn(wait);
        while !waiting.is_finished() {
            link.stays(STEP).map_err(Stop::on_the_way)?;
        }
        waiting.join().expect("the wait does not panic")
    })
}

fn left_alone(dialer: &mut DialerTest) -> Judged {
    let (channel, patience) = (dialer.channel.clone(), dialer.patience());
    let test = dialer.start(2, 0)?;
    let mut upstream = dialer.greeting()?;
    let _alice = test.join("alice")?;
    let began = Instant::now();
    upstream.welcome()?;
    upstream.joined(&channel).map_err(Stop::on_the_way)?;
    // It has the reply by now, however late the tester sees it.
    let changed = Instant::now();
    upstream.serve(&channel, &json!({}))?;
    let root = upstream.uid.clone();
    let (_, mut probe, _) = probed(dialer, MOST + patience)?;
    for _ in 0..3 {
        let replied = Instant::now();
        answer(probe, &root).map_err(Stop::on_the_way)?;
        let within = began.elapsed() * 2 + MOST * 2 + patience;
        let (next, link, _) = answering_pings(&mut upstream, || probed(dialer, within))?;
        let same = replied.saturating_duration_since(changed);
        let took = next.saturating_duration_since(replied);
        holds(
            took + Duration::from_millis(20) >= same / 2,
            format!("it is left alone for at least half of {same:.1?}"),
            format!("probed again after {took:.1?}"),
        )?;
        probe = link;
    }
    Ok(())
}

fn while_a_turn_is_outstanding(dialer: &mut DialerTest) -> Judged {
    let patience = dialer.patience();
    let (mut upstream, _) = beneath(dialer, 3)?;
    let (_, mut probe, _) = probed(dialer, MOST + patience).map_err(Stop::on_the_way)?;
    probe.welcome()?;
    // It may probe the third before it dials the second to stay, or not.
    let deadline = Instant::now() + patience + MOST;
    let mut link = loop {
        let left = deadline.saturating_duration_since(Instant::now());
        let dial = dialer.dial(left).map_err(Stop::on_the_way)?;
        let which = dial.which;
        let (link, handshake) = dialer.greeted(dial)?;
        match is_probe(&handshake) {
            false if which == 1 => break link,
            _ => answer(link, &upstream.uid).map_err(Stop::on_the_way)?,
        }
    };
    link.welcome()?;
    upstream.hear("a turn").map_err(Stop::on_the_way)?;
    // Our servers would begin 0.2 to 2 s after this change of the root.
    dialer.undialed(
        Duration::from_millis(2500),
        "no dial while its turn is not answered",
    )?;
    upstream.say(upstream.turn_of(&[link.uid.clone(), upstream.server()]))?;
    // And now it does.
    let dial = dialer.dial(MOST * 4 + patience)?;
    let (_, handshake) = dialer.greeted(dial)?;
    probes(&handshake)
}
