//! Bridges (peering.md, section 10): the tester is a server without peering.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::case::{Case, Judged, Stop, dialer_case as case, holds};
use crate::client_test::header_of;
use crate::dialer_test::DialerTest;

use crate::server_test::lasted;
use crate::session::{Event, Message, Session};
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
        case("B1.3/no-pings", no_pings)
            .title("a bridged server sends no pings")
            .lasts(|_| Duration::from_secs(12)),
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
fn session(dialer: &mut DialerTest, within: Duration) -> Judged<(Session, Value)> {
    let dial = dialer.dial(within)?;
    let mut session = dialer.session(dial)?;
    let header = header_of(&session.message("a header")?)?;
    session.hears_announcements = false;
    Ok((session, header))
}

/// Alice on the channel, and the session over the bridge, whose replay, of nothing, is over: what she has said has come.
fn bridged(dialer: &mut DialerTest) -> Judged<(Session, Session)> {
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let mut alice = dialer.server_test()?.join("alice")?;
    let (mut over, _) = session(dialer, patience).map_err(Stop::on_the_way)?;
    alice.say(FIRST)?;
    over.connection().patience = patience + QUIET * 5 / 4;
    over.until(FIRST).map_err(Stop::on_the_way)?;
    over.connection().patience = patience;
    Ok((alice, over))
}

const FIRST: &str = "the first";

fn header(dialer: &mut DialerTest) -> Judged {
    dialer.start(0, 1)?;
    let channel = dialer.channel.clone();
    let patience = dialer.patience();
    let test = dialer.server_test()?;
    let node = test.link("peer")?.server();
    let _alice = test.join("alice")?;
    let (_over, header) = session(dialer, patience)?;
    holds(
        header["uid"] == *node && header["channel"] == *channel,
        format!("a header with the uid {node} and the channel {channel:?}"),
        header.to_string(),
    )
}

fn auth(dialer: &mut DialerTest) -> Judged {
    const KEY: &str = "the key of the clients";
    dialer.key = Some(KEY.into());
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let _alice = dialer.server_test()?.join("alice")?;
    let (_over, header) = session(dialer, patience)?;
    let text = |name: &str| header[name].as_str().unwrap_or_default();
    let right = hash(&[text("uid"), text("channel"), KEY]);
    holds(
        u64::from_str_radix(text("auth"), 16) == Ok(right),
        format!("auth {right:016x}"),
        header.to_string(),
    )
}

fn each_channel(dialer: &mut DialerTest) -> Judged {
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let test = dialer.server_test()?;
    let channels = [test.channel.clone(), test.another_channel()];
    let _alice = test.join_on("alice", &channels[0])?;
    let _bob = test.join_on("bob", &channels[1])?;
    let mut sessions = Vec::new();
    for _ in &channels {
        sessions.push(session(dialer, patience)?);
    }
    let came = Vec::from_iter(sessions.iter().map(|(_, header)| &header["channel"]));
    let has_all = channels
        .iter()
        .all(|name| came.iter().any(|came| *came == name));
    holds(
        has_all,
        format!("sessions for {channels:?}"),
        json!(came).to_string(),
    )
}

fn four_at_a_time(dialer: &mut DialerTest) -> Judged {
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let test = dialer.server_test()?;
    let mut members = Vec::new();
    for _ in 0..6 {
        let channel = test.another_channel();
        members.push(test.join_on("alice", &channel)?);
    }
    let mut dials = Vec::new();
    for _ in 0..4 {
        dials.push(dialer.dial(patience)?);
    }
    dialer.undialed(
        Duration::from_secs(1),
        "no fifth session before one of four is open",
    )?;
    let dial = dials.remove(0);
    let mut session = dialer.session(dial)?;
    session.message("a header")?;
    dialer.dial(patience + QUIET).map(drop)
}

fn no_nonce(dialer: &mut DialerTest) -> Judged {
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let _alice = dialer.server_test()?.join("alice")?;
    let dial = dialer.dial(patience)?;
    match dial.nonce() {
        None => Ok(()),
        Some(nonce) => Err(Stop::fail(
            "no field Mles-Nonce",
            format!("Mles-Nonce: {nonce}"),
        )),
    }
}

fn no_pings(dialer: &mut DialerTest) -> Judged {
    let (mut alice, mut over) = bridged(dialer)?;
    let deadline = Instant::now() + Duration::from_secs(12);
    while let left = deadline.saturating_duration_since(Instant::now())
        && !left.is_zero()
    {
        match over.next(left)? {
            Some(Event::Ping(_)) => return Err(Stop::fail("no pings", "a ping")),
            Some(end @ (Event::Close(_) | Event::End(_))) => {
                return Err(Stop::fail("the session stays", end.to_string()));
            }
            Some(Event::Message(_) | Event::Pong(_)) | None => {}
        }
    }
    alice.say("still there")?;
    over.until("still there").map(drop)
}

/// Answers a dial as a server that has no room.
fn no_room(dialer: &mut DialerTest, within: Duration) -> Judged {
    let dial = dialer.dial(within)?;
    dialer.no_room(dial)
}

fn not_too_often(dialer: &mut DialerTest) -> Judged {
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let _alice = dialer.server_test()?.join("alice")?;
    no_room(dialer, patience).map_err(Stop::on_the_way)?;
    let deadline = Instant::now() + Duration::from_secs(10);
    let mut tries = 0;
    while let left = deadline.saturating_duration_since(Instant::now())
        && !left.is_zero()
    {
        // Whatever comes of it.
        if let Some((_, _, connection)) = dialer.connection(left)? {
            tries += 1;
            drop(connection);
        }
    }
    match tries {
        1..=10 => Ok(()),
        _ => Err(Stop::fail(
            "at most ten further tries in 10 s, and one",
            tries.to_string(),
        )),
    }
}

fn after_five_minutes(dialer: &mut DialerTest) -> Judged {
    const FIVE: Duration = Duration::from_secs(300);
    // Somebody has to be interested all the time.
    dialer.start(0, 1)?;
    let patience = dialer.patience();
    let mut alice = dialer.server_test()?.join("alice")?;
    let (mut over, _) = session(dialer, patience).map_err(Stop::on_the_way)?;
    over.send(&Frame::close(4001, "ask for the key"))?;
    let began = Instant::now();
    let deadline = began + FIVE + FIVE / 4 + patience;
    while Instant::now() < deadline {
        // She answers pings.
        alice.next(Duration::from_millis(1))?;
        if let Some((_, at, _)) = dialer.connection(Duration::from_secs(1))? {
            return lasted(began, at, FIVE, patience, "the session is tried again");
        }
    }
    Err(Stop::fail(
        "the session is tried again after five minutes",
        "it is not",
    ))
}

fn known_announcement(dialer: &mut DialerTest) -> Judged {
    let channel = dialer.channel.clone();
    let (alice, mut over) = bridged(dialer)?;
    let mut alice = alice.hearing_announcements();
    let test = dialer.server_test()?;
    test.keeps(4, 100)?;
    let node = test.link("peer")?.server();
    for uid in ["alice", &node] {
        let announcement = Message::announcement(uid, &channel);
        over.send(&Frame::text(announcement.payload))?;
    }
    over.say("behind them")?;
    alice.hears("behind them")
}
