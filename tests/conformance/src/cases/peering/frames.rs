//! Frames and faults (peering.md, section 3).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::case::{Case, Judged, Stop, case, holds};
use crate::link::{Kind, Link, Name, Said};
use crate::server_test::{ServerTest, skip_if};
use crate::session::Message;
use crate::wire::{Length, head};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("F1.1/as-it-should-be", as_it_should_be).title("the server writes frames in the order of the table, without spaces, with the escapes of J3.2").should(),
        case("F1.5/the-own-max", the_own_max)
            .title("a payload as long as the server's handshake says is taken")
            .alone(),
        case("F1.5/above-the-own-max", above_the_own_max)
            .title("a payload longer than the server's handshake says ends the link with 4012")
            .alone(),
    ]
}

fn as_it_should_be(test: &mut ServerTest) -> Judged {
    let channel = format!(
        "{} \"/\\\u{1}\u{8}\u{1f}\n\u{7f}\u{1f30d}",
        test.another_channel()
    );
    let uid = "\"al\tice\"";
    let mut link = test.link("peer")?;
    link.hears_announcements = true;
    link.minds(&channel);
    let exactly = |came: &str, right: String| holds(came == right, right, came);
    link.say(link.join_of(&channel, &json!({})))?;
    let reply = link.hears(Kind::Join, &channel, "the reply to its join")?;
    let server = link.server();
    let names = format!(
        r#"{{"uid":"{server}","channel":{},"peer":true"#,
        json!(channel)
    );
    exactly(
        &reply.text,
        format!(r#"{names},"have":{}}}"#, reply.head["have"]),
    )?;
    let done = link.hears(Kind::Done, &channel, "that the channel is synchronised")?;
    exactly(&done.text, format!(r#"{names},"done":true}}"#))?;
    let mut alice = test.join_on(uid, &channel)?;
    alice.say("hello")?;
    for expected in ["the announcement of alice", "what alice says"] {
        let heard = link.hears(Kind::Message, &channel, expected)?;
        let (seq, ts) = (heard.seq(), heard.ts());
        let name = Name {
            uid: uid.into(),
            channel: channel.clone(),
            node: server.clone(),
            seq,
            ts,
        };
        // A server whose counter is ahead of its clock adds the date (V8.2).
        let without_date = match heard.text.rsplit_once(r#","date":"#) {
            Some((fields, _)) if heard.head["date"].is_u64() => format!("{fields}}}"),
            Some(_) | None => heard.text.clone(),
        };
        exactly(&without_date, name.to_string())?;
    }
    Ok(())
}

/// The longest payload that the server takes, if that can be tried, and how long it may take there and back.
fn own_max(link: &Link) -> Judged<(u64, Duration)> {
    let max = link.hello["max"].as_u64().filter(|max| *max > 0);
    let max = max.ok_or(Stop::Inconclusive(
        "the server's handshake has no `max`".into(),
    ))?;
    let why = "the server's largest payload is too large for the tester to exceed";
    skip_if(max > 64 << 20, why)?;
    Ok((
        max,
        link.session.patience() + Duration::from_millis(max / 1000),
    ))
}

fn the_own_max(test: &mut ServerTest) -> Judged {
    let (mut link, alice) = test.link_and_alice()?;
    let (max, time) = own_max(&link)?;
    let (name, message) = (link.name(), Message::filler(max));
    link.session.connection().patience = time;
    // Alice reads only when all of it is sent: the server holds it for her, as it may be long (L3.2).
    link.tell_message(&name, &message)?;
    alice.patient_for(time).hears_message(&message)
}

fn above_the_own_max(test: &mut ServerTest) -> Judged {
    let (mut link, _alice) = test.link_and_alice()?;
    let (max, time) = own_max(&link)?;
    let name = link.name();
    link.say(&name)?;

    // A pong would become a part of the unfinished frame.
    link.session.answers_pings = false;
    let frame = head(0x82, max + 1, Length::Shortest, true);
    link.session
        .send_bytes(&frame, "the head of a binary frame longer than `max` says")?;
    let deadline = Instant::now() + time;
    // It may notice by the length, or when it has got it.
    let mut left = max + 1;
    while left > 0 && Instant::now() < deadline {
        let count = left.min(1 << 16);
        let stream = &mut link.session.connection().stream;
        let _ = stream.write(&vec![0; count as usize], test.patience());
        left -= count;
        match link.next(Duration::from_millis(if left == 0 { 0 } else { 1 }))? {
            None => {}
            Some(Said::Close(close)) if close.code == Some(4012) => return Ok(()),
            Some(other) => return Err(Stop::fail("peer is closed with 4012", other.to_string())),
        }
    }
    link.closed(4012).map(drop)
}
