//! Messages on links (peering.md, section 5).

mod forgetting;

use serde_json::json;

use crate::case::{Case, Isolation, Judged, Stop, case, holds};
use crate::link::{Link, NUMBER_MOST, Name, Said};
use crate::server_test::{ServerTest, skip_if};
use crate::session::{Message, listed, missed};

pub(super) fn cases() -> Vec<Case> {
    let mut all = vec![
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
    test.keeps(4, 2048)?;
    let limit = test.limits().limit;
    skip_if(limit > 2000, format!("the server keeps {limit} messages"))?;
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
    let why = "the server omits no announcements from a replay (J2.9)";
    let is_replayed = replayed.iter().any(|heard| heard.equals(&announcement));
    skip_if(is_replayed, why)?;
    zoe(&mut link, &Message::text("zoe speaks"))?;
    let heard = carol.until("zoe speaks")?;
    holds(
        heard.iter().any(|heard| heard.equals(&announcement)),
        "carol hears the announcement of zoe, who was not in the replay, before a message from zoe",
        listed(&heard),
    )
}

/// Has others fill all the room that there is for histories.
fn fill(test: &ServerTest) -> Judged {
    let limits = test.limits();
    // Entries above their share may evict only each other (M3.7). 100 bytes are for the uid and M3.5.
    let share = limits.history_channel_bytes / (2 * limits.limit.max(1));
    let size = match share {
        ..1000 => limits.history_channel_bytes / 2,
        1000.. => share - 100,
    };
    let size = size.min(limits.max_message).clamp(1, 1 << 20);
    let frame = Message::filler(size).frame();
    let each = (limits.history_channel_bytes / (size + 1000))
        .max(1)
        .min(limits.limit);
    let mut left = limits.history_bytes + 2 * size;
    while left > 0 && each > 0 {
        let mut filler = test.join_on("filler", &test.another_channel())?;
        (0..each).try_for_each(|_| filler.send(&frame))?;
        left = left.saturating_sub(each * size);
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
    match link.next(test.patience())? {
        Some(Said::Frame(_)) => {
            alice.say(&test.marker())?;
            link.closed(1012)?;
        }
        Some(Said::Close(close)) if close.code == Some(1012) => {}
        other => return Err(missed("peer is closed with 1012", other, test.patience())),
    }
    let uid = test.link("again")?.server();
    holds(uid != server, "another uid than before", uid)?;
    // Its clients stay.
    let mut bob = test.join("bob")?;
    let marker = test.marker();
    bob.say(&marker)?;
    alice.hears(&marker)
}

fn goes_on_above(test: &mut ServerTest) -> Judged {
    let limits = test.limits().clone();
    let why = "the server's history limits are too high for the tester to reach";
    skip_if(limits.history_bytes > 128 << 20, why)?;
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
    // The server cannot forget the channel before it has read the leave.
    link.still_works().map_err(Stop::on_the_way)?;
    fill(test)?;
    let mut other = test.link("other")?;
    let (_, messages) = other.join(&channel)?;
    if limits.limit > 0 && !messages.is_empty() {
        let why = "the channel was not forgotten";
        return Err(Stop::Inconclusive(why.into()));
    }
    // Leaves it again: it is forgotten now, if it was not before.
    other.leave();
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
    let (seq, ts) = last;
    let expected = format!("a seq above {seq}, and a ts above {ts}");
    holds(
        heard.seq() > seq && heard.ts() > ts,
        expected,
        heard.to_string(),
    )
}
