//! Bridges (bridges.md): the tester is a server without peering.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::dialer_test::{Dial, DialerTest};
use crate::server_test::lasted;
use crate::session::{Message, Session};
use crate::target::hash;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("B1.1/header", header)
            .title("a bridged server opens a session for a channel, with its own uid as a node"),
        case("B1.1/auth", auth)
            .title("the session's auth is that of the key of the server's clients"),
        case("B1.2/each-channel", each_channel)
            .title("there is a session for each channel that clients are on"),
        case("B1.2/four-at-a-time", four_at_a_time)
            .title("at most four sessions are being opened at a time")
            .connections(8)
            .lasts(|_| Duration::from_secs(1)),
        case("B1.3/no-nonce", no_nonce).title("the request for a session has no nonce"),
        case("B1.10/not-too-often", not_too_often)
            .title("it is tried again at most ten times in the first ten seconds")
            .lasts(|_| Duration::from_secs(10)),
        case("B1.10/after-five-minutes", after_five_minutes)
            .title("a server that was refused for good comes again after five minutes")
            .lasts(|_| Duration::from_secs(300)),
        case("B1.5/known-announcement", known_announcement)
            .title("an announcement of a uid is dropped that has one in the history, and so is the server's own")
            .lasts(|_| QUIET),
    ]
}

/// How long nothing comes at the end of a replay (B1.6).
const QUIET: Duration = Duration::from_secs(2);

/// The next session of the server, behind its header.
fn session(dialer: &DialerTest) -> Judged<(Session, Value)> {
    dialer.bridge(dialer.dial(dialer.patience())?)
}

fn header(dialer: &mut DialerTest) -> Judged {
    let test = dialer.start(0, 1)?;
    let (node, channel) = (test.link("peer")?.server(), &test.channel);
    let _alice = test.join("alice")?;
    let (_over, header) = session(dialer)?;
    let is_right = header["uid"] == node && header["channel"] == *channel;
    let expected = format!("a header with the uid {node} and the channel {channel:?}");
    holds(is_right, expected, header.to_string())
}

fn auth(dialer: &mut DialerTest) -> Judged {
    const KEY: &str = "the key of the clients";
    dialer.key = Some(KEY.into());
    let _alice = dialer.start(0, 1)?.join("alice")?;
    let (_over, header) = session(dialer)?;
    let text = |name: &str| header[name].as_str().unwrap_or_default();
    let right = hash(&[text("uid"), text("channel"), KEY]);
    let is_right = u64::from_str_radix(text("auth"), 16) == Ok(right);
    holds(is_right, format!("auth {right:016x}"), header.to_string())
}

fn each_channel(dialer: &mut DialerTest) -> Judged {
    let test = dialer.start(0, 1)?;
    let channels = [test.channel.clone(), test.another_channel()];
    let _alice = test.join_on("alice", &channels[0])?;
    let _bob = test.join_on("bob", &channels[1])?;
    let sessions = [session(dialer)?, session(dialer)?];
    let came = sessions.each_ref().map(|(_, header)| &header["channel"]);
    let has_all = channels.iter().all(|name| came.contains(&&json!(name)));
    holds(
        has_all,
        format!("sessions for {channels:?}"),
        json!(came).to_string(),
    )
}

fn four_at_a_time(dialer: &mut DialerTest) -> Judged {
    let test = dialer.start(0, 1)?;
    let members = (0..6).map(|_| test.join_on("alice", &test.another_channel()));
    let _members = members.collect::<Judged<Vec<_>>>()?;
    let dials = (0..4).map(|_| dialer.dial(test.patience()));
    let mut dials = dials.collect::<Judged<Vec<_>>>()?;
    let expected = "no fifth session before one of four is open";
    dialer.undialed(Duration::from_secs(1), expected)?;
    let _first = dialer.bridge(dials.remove(0))?;
    dialer.dial(test.patience() + QUIET).map(drop)
}

fn no_nonce(dialer: &mut DialerTest) -> Judged {
    let _alice = dialer.start(0, 1)?.join("alice")?;
    let dial = dialer.dial(dialer.patience())?;
    let came = format!("Mles-Nonce: {}", dial.nonce().unwrap_or_default());
    holds(dial.nonce().is_none(), "no field Mles-Nonce", came)
}

fn not_too_often(dialer: &mut DialerTest) -> Judged {
    let _alice = dialer.start(0, 1)?.join("alice")?;
    let refused = dialer.dial(dialer.patience()).and_then(Dial::no_room);
    refused.map_err(Stop::on_the_way)?;
    let tries = dialer.process.tries(Duration::from_secs(10))?;
    let expected = "at most ten further tries in 10 s, and one";
    holds((1..=10).contains(&tries), expected, tries.to_string())
}

fn after_five_minutes(dialer: &mut DialerTest) -> Judged {
    const FIVE: Duration = Duration::from_secs(300);
    // Somebody has to be interested all the time.
    let mut alice = dialer.start(0, 1)?.join("alice")?;
    let (mut over, _) = session(dialer).map_err(Stop::on_the_way)?;
    over.send(&Frame::close(4001, "ask for the key"))?;
    let (began, patience) = (Instant::now(), dialer.patience());
    while began.elapsed() < FIVE + FIVE / 4 + patience {
        // She answers pings.
        alice.next(Duration::from_millis(1))?;
        if let Some(again) = dialer.process.accept(Duration::from_secs(1))? {
            return lasted(
                began,
                again.at,
                FIVE,
                patience,
                "the session is tried again",
            );
        }
    }
    let expected = "the session is tried again after five minutes";
    Err(Stop::fail(expected, "it is not"))
}

fn known_announcement(dialer: &mut DialerTest) -> Judged {
    let test = dialer.start(0, 1)?;
    let mut alice = test.join("alice")?.hearing_announcements();
    let (over, _) = session(dialer).map_err(Stop::on_the_way)?;
    // The replay, of nothing, is over when this has come.
    alice.say("the first")?;
    let mut over = over.patient_for(test.patience() + QUIET * 5 / 4);
    over.until("the first").map_err(Stop::on_the_way)?;
    for uid in ["alice", &test.link("peer")?.server()] {
        over.send(&Message::announcement(uid, &test.channel).frame())?;
    }
    over.say("behind them")?;
    alice.hears("behind them")
}
