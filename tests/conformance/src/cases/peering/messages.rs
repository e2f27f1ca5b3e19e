//! Messages on links (peering.md, section 5).

mod forgetting;

use std::time::Duration;

use serde_json::json;

use super::{keeps_history, time_for};
use crate::case::{Case, Isolation, Judged, Stop, case, holds};
use crate::link::{Link, NUMBER_MOST, Name, Said};
use crate::server_test::ServerTest;
use crate::session::{Message, listed};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    let mut all = vec![
        case(
            "S1.6/more-than-the-history-keeps",
            more_than_the_history_keeps,
        )
        .title("a peer gets what leaves the history before it was sent")
        .alone(),
        case("S1.6/never-in-the-history", never_in_the_history)
            .title("a peer gets a message that is too long for the history")
            .alone(),
        case("J3.10/before-the-message", announced_again)
            .title("who was left out of a replay is announced before the next message from there"),
        case("S1.4/greatest", greatest)
            .title("a server that hears of 2^53 - 1 as its own number closes its links with 1012 and takes a new uid")
            .connections(4)
            .isolation(Isolation::Disruptive),
        case("S2.3/goes-on-above", goes_on_above)
            .title("on a channel that was forgotten, seq and ts go on above those given before")
            .connections(5)
            .isolation(Isolation::Disruptive),
    ];
    all.extend(forgetting::cases());
    all
}

fn announced_again(test: &mut ServerTest) -> Judged {
    keeps_history(test)?;
    let limit = test.limits().limit;
    if limit > 2000 {
        return Err(Stop::Skip(format!("the server keeps {limit} messages")));
    }
    let (mut link, mut alice) = test.link_and_alice()?;
    let announcement = Message::announcement("zoe", &test.channel);
    let zoe = |link: &mut Link, message: &Message| {
        let uid = "zoe".into();
        let name = Name { uid, ..link.name() };
        link.tell_message(&name, message)
    };
    zoe(&mut link, &announcement)?;
    for number in 0..limit.div_ceil(2) {
        let text = format!("message {number}");
        link.tells(&text)?;
        alice.hears(&text).map_err(Stop::on_the_way)?;
    }
    let (replayed, mut carol) = test.replay("carol", &mut alice)?;
    if replayed.iter().any(|heard| heard.equals(&announcement)) {
        return Err(Stop::Skip("the server leaves nobody out".into()));
    }
    zoe(&mut link, &Message::text("zoe speaks"))?;
    let heard = carol.until("zoe speaks")?;
    holds(
        heard.iter().any(|heard| heard.equals(&announcement)),
        "carol hears the announcement of zoe, who was not in the replay, before a message from zoe",
        listed(&heard),
    )
}

fn more_than_the_history_keeps(test: &mut ServerTest) -> Judged {
    let limit = test.limits().limit;
    if limit > 1000 {
        return Err(Stop::Skip("the server keeps too many messages".into()));
    }
    let (mut link, mut alice) = test.link_and_alice()?;
    // Three megabytes in all: what is kept for a link may be four.
    let count = usize::try_from(limit).unwrap_or(0) + 100;
    let most = usize::try_from(test.limits().max_message).unwrap_or(usize::MAX);
    let filling = "x".repeat(((3 << 20) / count).min(most / 2));
    let texts: Vec<_> = (0..count)
        .map(|number| format!("{number} {filling}"))
        .collect();
    let mut bytes = Vec::new();
    for text in &texts {
        bytes.extend(Frame::text(text.as_str()).encode());
    }
    let time = test.patience() + Duration::from_secs(5);
    alice.send_bytes_within(&bytes, &format!("{count} messages"), time)?;
    for (number, text) in texts.iter().enumerate() {
        let heard = link.hear(&format!("message {number} of {count}"))?;
        if !heard.says(text) {
            let expected = format!("message {number} of {count}");
            return Err(Stop::fail(expected, heard.to_string()));
        }
    }
    Ok(())
}

/// A message that no history on the server holds, if there can be one.
fn too_long_for_the_history(test: &ServerTest) -> Judged<Message> {
    let limits = test.limits();
    let bound = limits.history_channel_bytes.min(limits.history_bytes);
    if bound > limits.max_message || bound > 15 << 20 {
        let why = "messages cannot be too long for a history of the server";
        return Err(Stop::Skip(why.into()));
    }
    Ok(Message::binary(vec![
        7;
        usize::try_from(bound).unwrap_or(0)
    ]))
}

fn never_in_the_history(test: &mut ServerTest) -> Judged {
    let long = too_long_for_the_history(test)?;
    let time = time_for(long.payload.len(), test.patience());
    let (mut link, mut alice) = test.link_and_alice()?;
    let bytes = Frame::binary(long.payload.clone()).encode();
    alice.send_bytes_within(&bytes, "a message too long for the history", time)?;
    let heard = link.hear_within(time, "the message that is too long for the history")?;
    holds(
        heard
            .payload
            .as_ref()
            .is_some_and(|came| came.equals(&long)),
        "the message that is too long for the history",
        heard.to_string(),
    )
}

/// Has others fill all the room that there is for histories.
fn fill(test: &ServerTest) -> Judged {
    let limits = test.limits();
    let size = (1 << 20)
        .min(limits.max_message)
        .min(limits.history_channel_bytes / 2);
    let size = usize::try_from(size.max(1)).unwrap_or(1 << 20);
    let mut left = match limits.limit {
        0 => 0,
        _ => usize::try_from(limits.history_bytes).unwrap_or(0) + 2 * size,
    };
    let bytes = Frame::binary(vec![7; size]).encode();
    let each = usize::try_from(limits.history_channel_bytes).unwrap_or(0) / (size + 1000);
    while left > 0 {
        let mut filler = test.join_on("filler", &test.another_channel())?;
        let count = usize::try_from(limits.limit).unwrap_or(usize::MAX);
        for _ in 0..count.min(each.max(1)) {
            filler.send_bytes(&bytes, "a message that fills a history")?;
            left = left.saturating_sub(size);
        }
        filler.leave();
    }
    Ok(())
}

fn greatest(test: &mut ServerTest) -> Judged {
    let channel = test.channel.clone();
    let (mut link, mut alice) = test.link_and_alice()?;
    let server = link.server();
    link.say(link.join_of(&channel, &json!({server.clone(): NUMBER_MOST})))?;
    // It has given none that is as high: it may notice only when it gives the next.
    let patience = test.patience();
    let closed = match link.next(patience)? {
        Some(Said::Frame(_)) => {
            let marker = test.marker();
            alice.say(&marker)?;
            link.closed(1012).map(drop)
        }
        Some(Said::Close(close)) if close.code == Some(1012) => Ok(()),
        Some(other) => Err(Stop::fail("peer is closed with 1012", other.to_string())),
        None => Err(Stop::fail("peer is closed with 1012", "nothing")),
    };
    closed?;
    let again = test.link("again")?;
    if again.server() == server {
        return Err(Stop::fail("another uid than before", server));
    }
    // Its clients stay.
    let mut bob = test.join("bob")?;
    let marker = test.marker();
    bob.say(&marker)?;
    alice.hears(&marker)
}

fn goes_on_above(test: &mut ServerTest) -> Judged {
    let limits = test.limits().clone();
    if limits.history_bytes > 128 << 20 {
        return Err(Stop::Skip(
            "the histories of the server have too much room to be filled".into(),
        ));
    }
    let channel = test.channel.clone();
    let (mut link, mut alice) = test.link_and_alice()?;
    let server = link.server();
    let mut last = (0, 0);
    for _ in 0..20 {
        let marker = test.marker();
        alice.say(&marker)?;
        let (_, heard) = link.until_text(&marker).map_err(Stop::on_the_way)?;
        last = (heard.seq(), heard.ts());
    }
    alice.leave();
    link.say(link.leave_of(&channel))?;
    fill(test)?;
    let mut other = test.link("other")?;
    let (_, messages) = other.join(&channel)?;
    if limits.limit > 0 && !messages.is_empty() {
        let why = "the channel was not forgotten";
        return Err(Stop::Inconclusive(why.into()));
    }
    // Leaves it again: it is forgotten now, if it was not before.
    drop(other);
    let mut other = test.link("another")?;
    other.join(&channel)?;
    let mut alice = test.join("alice")?;
    let marker = test.marker();
    alice.say(&marker)?;
    let (_, heard) = other.until_text(&marker)?;
    if heard.head["node"] != *server {
        let why = "the server has taken a new uid meanwhile (S1.4)";
        return Err(Stop::Inconclusive(why.into()));
    }
    if heard.seq() <= last.0 {
        return Err(Stop::fail(
            format!("a seq above {}", last.0),
            heard.to_string(),
        ));
    }
    holds(
        heard.ts() > last.1,
        format!("a ts above {}", last.1),
        heard.to_string(),
    )
}
