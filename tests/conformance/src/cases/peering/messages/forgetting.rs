//! What is remembered of a channel, and what is forgotten (peering.md, 5.2).

use std::collections::BTreeSet;

use super::fill;
use crate::case::{Case, Isolation, Judged, Stop, case, holds};
use crate::link::{Link, MINUTE, Name, random_uid};
use crate::server_test::{ServerTest, skip_if};
use crate::session::Session;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        case("S2.2/256-origins", origins_256)
            .title("a channel remembers 256 origins, those with the newest messages")
            .connections(4),
        case(
            "S2.2/the-one-that-has-just-come",
            the_one_that_has_just_come,
        )
        .title("an origin whose message is older than those of 256 others is forgotten as it comes")
        .connections(4),
        case("S2.2/counts-as-seen", counts_as_seen)
            .title("a message of an origin that is not remembered counts as seen if it is as old as what was forgotten")
            .connections(4),
        case("S2.4/a-quarter-of-the-budget", a_quarter_of_the_budget)
            .title("no channel remembers more origins while they use a quarter of the budget")
            .connections(4)
            .isolation(Isolation::Disruptive),
    ]
}

/// A link, alice, and the messages of more origins than the channel can remember, oldest first.
fn many_origins(test: &mut ServerTest) -> Judged<(Link, Session, Vec<Name>)> {
    const MANY: u64 = 300;
    let (mut link, mut alice) = test.link_and_alice()?;
    let (_, remembered) = three_origins(test, &mut test.link("first")?, &test.another_channel())?;
    let why = "the server remembers one origin of a channel only, as it may if a quarter of its budget is used up (S2.4)";
    skip_if(remembered.len() == 1, why)?;
    let began = link.now() - 10 * MINUTE;
    let names = Vec::from_iter((0..MANY).map(|number| Name {
        seq: 1,
        ts: began + 10 * number,
        ..link.name_of_a_new_node()
    }));
    for chunk in names.chunks(50) {
        chunk.iter().try_for_each(|name| link.tell(name, "news"))?;
        // Nobody has to lag.
        for _ in chunk {
            alice.hears("news").map_err(Stop::on_the_way)?;
        }
    }
    test.note(format!("{MANY} origins"));
    Ok((link, alice, names))
}

/// The origins besides the server that it remembers on a channel, by its `have` on a new link.
fn origins(test: &ServerTest, channel: &str) -> Judged<BTreeSet<String>> {
    let mut other = test.link("other")?;
    let (reply, _) = other.join(channel)?;
    let named = reply.head["have"].as_object().into_iter().flatten();
    let named = named.filter(|(uid, seq)| **uid != other.server() && seq.as_u64() > Some(0));
    let origins = named.map(|(uid, _)| uid.clone()).collect();
    other.leave();
    Ok(origins)
}

/// Three new origins speak on a channel. Gives the last of them, and those that the server remembers.
fn three_origins(
    test: &ServerTest,
    link: &mut Link,
    channel: &str,
) -> Judged<(String, BTreeSet<String>)> {
    link.join(channel)?;
    let mut last = String::new();
    for _ in 0..3 {
        let mut name = link.name_of_a_new_node();
        name.channel = channel.to_owned();
        link.tell(&name, "one of three")?;
        last = name.node;
    }
    link.still_works().map_err(Stop::on_the_way)?;
    Ok((last, origins(test, channel)?))
}

fn the_one_that_has_just_come(test: &mut ServerTest) -> Judged {
    let (mut link, mut alice, names) = many_origins(test)?;
    // Of these, this peer and the newest 255 are remembered: it is newer than what was forgotten, and older than they are.
    let forgotten = names.len() - 256;
    let mut late = link.name_of_a_new_node();
    late.ts = names[forgotten].ts + 1;
    link.tell(&late, "late")?;
    alice.hears("late")?;
    let came = origins(test, &test.channel)?;
    let oldest = &names[forgotten + 1].node;
    holds(
        !came.contains(&late.node) && came.contains(oldest),
        format!("`have` says nothing of {}, but of {oldest}", late.node),
        format!("{came:?}"),
    )
}

fn a_quarter_of_the_budget(test: &mut ServerTest) -> Judged {
    const EACH: u64 = 250;
    let quarter = (test.limits().history_bytes / 4).max(1 << 20);
    let why = "history-bytes is too high for the tester to reach";
    skip_if(quarter > 16 << 20, why)?;
    let mut link = test.link("peer")?;
    // A channel of its own for each 250 origins, which stay joined so that none is forgotten.
    for _ in 0..quarter / 64 / EACH + 2 {
        let channel = test.another_channel();
        link.join(&channel)?;
        let mut frames = Vec::new();
        for _ in 0..EACH {
            let mut name = link.name_of_a_new_node();
            name.channel.clone_from(&channel);
            frames.extend([Frame::text(name.to_string()), Frame::text("")]);
        }
        link.session.send_together(&frames)?;
        // Not faster than the server takes them.
        link.still_works().map_err(Stop::on_the_way)?;
    }
    let (newest, came) = three_origins(test, &mut link, &test.channel)?;
    // All of that is to be forgotten again: the channels have histories.
    link.leave();
    fill(test)?;
    let expected = format!("`have` says something of one origin, the newest: {newest}");
    holds(came == [newest].into(), expected, format!("{came:?}"))
}

fn origins_256(test: &mut ServerTest) -> Judged {
    let (link, _alice, names) = many_origins(test)?;
    let came = origins(test, &test.channel)?;
    let count = format!("{} of them in `have`", came.len());
    holds(came.len() == 256, "256 origins besides the server", count)?;
    // This peer's own is newer than they are.
    let newest = names[names.len() - 255..].iter().map(|name| &name.node);
    let expected = "the 256 origins whose messages are the newest";
    let mut newest = newest.chain([&link.uid]);
    newest.try_for_each(|uid| holds(came.contains(uid), expected, format!("{uid} is missing")))
}

fn counts_as_seen(test: &mut ServerTest) -> Judged {
    let (mut link, mut alice, names) = many_origins(test)?;
    // Its time is that of its only message: as old as what was forgotten with it.
    let (mut old, mut unknown) = (names[0].clone(), names[0].clone());
    old.seq = 2;
    link.tell(&old, "of a forgotten origin, as old as it was forgotten")?;
    unknown.node = random_uid();
    link.tell(
        &unknown,
        "of an unknown origin, as old as what was forgotten",
    )?;
    old.ts = link.now() - MINUTE;
    link.tell(&old, "newer")?;
    alice.hears("newer")
}
