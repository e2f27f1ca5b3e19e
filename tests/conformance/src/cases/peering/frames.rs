//! Frames and faults (peering.md, section 3).

use std::time::{Duration, Instant};

use serde_json::json;

use super::time_for;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::link::{Kind, Link, Name, Said};
use crate::server_test::ServerTest;
use crate::wire::{Frame, Length, head};

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("F1.1/as-it-should-be", as_it_should_be).title("the server writes frames in the order of the table, without spaces, with the escapes of J3.2"),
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
        exactly(&heard.text, name.to_string())?;
    }
    Ok(())
}

/// The longest payload that the server takes, if that can be tried.
fn own_max(link: &Link) -> Judged<usize> {
    let max = link.hello["max"].as_u64().unwrap_or_default();
    match max {
        0 => Err(Stop::Inconclusive(
            "the server's handshake has no `max`".into(),
        )),
        1..=0x400_0000 => Ok(usize::try_from(max).unwrap_or(usize::MAX)),
        _ => Err(Stop::Skip(
            "the server takes payloads that are too long to be tried".into(),
        )),
    }
}

fn the_own_max(test: &mut ServerTest) -> Judged {
    let (mut link, mut alice) = test.link_and_alice()?;
    let max = own_max(&link)?;
    let name = link.name();
    link.say(&name)?;
    let time = time_for(max, test.patience());
    let bytes = Frame::binary(vec![7; max]).encode();
    // Alice reads only when all of it is sent: the server holds it for her, as it may be long (L3.2).
    link.session
        .send_bytes_within(&bytes, "binary, as long as `max` says", time)?;
    alice.connection().patience = time;
    let came = alice.message("a payload as long as `max` says")?;
    holds(
        came.payload.len() == max && !came.text,
        format!("{max} bytes"),
        came.to_string(),
    )
}

fn above_the_own_max(test: &mut ServerTest) -> Judged {
    let (mut link, _alice) = test.link_and_alice()?;
    let max = own_max(&link)?;
    let name = link.name();
    link.say(&name)?;
    let frame = head(0x82, max as u64 + 1, Length::Shortest, true);
    link.session
        .send_bytes(&frame, "the head of a binary frame longer than `max` says")?;
    let deadline = Instant::now() + time_for(max, test.patience());
    // It may notice by the length, or when it has got it.
    let mut left = max + 1;
    while left > 0 && Instant::now() < deadline {
        let count = left.min(1 << 16);
        link.session
            .connection()
            .stream
            .write(&vec![0; count], test.patience())
            .ok();
        left -= count;
        match link.next(Duration::from_millis(if left == 0 { 0 } else { 1 }))? {
            None => {}
            Some(Said::Close(close)) if close.code == Some(4012) => return Ok(()),
            Some(other) => return Err(Stop::fail("peer is closed with 4012", other.to_string())),
        }
    }
    link.closed(4012).map(drop)
}
