//! What is remembered of a channel, and what is forgotten (peering.md, 5.2; client.md, 7.3).

use std::collections::BTreeSet;

use super::{fill, too_long_for_the_history};
use crate::case::{Case, Isolation, Judged, Stop, case, holds};
use crate::cases::peering::time_for;
use crate::link::{Heard, Link, MINUTE, Name, random_uid};
use crate::server_test::ServerTest;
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
        case(
            "M3.9/forgotten-with-the-last-link",
            forgotten_with_the_last_link,
        )
        .title("a channel without members and entries is forgotten when the last link has left it, and not before")
        .alone(),
    ]
}

/// Has a channel remember more origins than it can: their uids and the times of their messages, oldest first.
fn many_origins(test: &ServerTest, link: &mut Link, alice: &mut Session) -> Judged<Vec<Name>> {
    const MANY: usize = 300;
    remembers_origins(test)?;
    let began = link.now() - 10 * MINUTE;
    let mut names = Vec::new();
    for number in 0..MANY {
        names.push(Name {
            node: random_uid(),
            seq: 1,
            ts: began + 10 * number as u64,
            ..link.name()
        });
    }
    for chunk in names.chunks(50) {
        for name in chunk {
            link.tell(name, "news")?;
        }
        // Nobody has to lag.
        for _ in chunk {
            alice.hears("news").map_err(Stop::on_the_way)?;
        }
    }
    test.note(format!("{MANY} origins"));
    Ok(names)
}

/// The origins that a `have` says something of, besides the server.
fn origins(heard: &Heard, server: &str) -> BTreeSet<String> {
    let have = heard.head["have"].as_object();
    let named = have.into_iter().flatten();
    let named = named.filter(|(uid, seq)| *uid != server && seq.as_u64() > Some(0));
    named.map(|(uid, _)| uid.clone()).collect()
}

fn the_one_that_has_just_come(test: &mut ServerTest) -> Judged {
    let channel = test.channel.clone();
    let (mut link, mut alice) = test.link_and_alice()?;
    let names = many_origins(test, &mut link, &mut alice)?;
    // Of these, this peer and the newest 255 are remembered: it is newer than what was forgotten, and older than they are.
    let forgotten = names.len() - 256;
    let late = Name {
        node: random_uid(),
        ts: names[forgotten].ts + 1,
        ..link.name()
    };
    let marker = test.marker();
    link.tell(&late, &marker)?;
    alice.hears(&marker)?;
    let mut other = test.link("other")?;
    let (reply, _) = other.join(&channel)?;
    let came = origins(&reply, &link.server());
    let oldest = &names[forgotten + 1].node;
    holds(
        !came.contains(&late.node) && came.contains(oldest),
        format!("`have` says nothing of {}, but of {oldest}", late.node),
        reply.to_string(),
    )
}

fn a_quarter_of_the_budget(test: &mut ServerTest) -> Judged {
    const EACH: usize = 250;
    let quarter = (test.limits().history_bytes / 4).max(1 << 20);
    if quarter > 16 << 20 {
        return Err(Stop::Skip(
            "the byte budget is too great for it to be tried".into(),
        ));
    }
    let mut link = test.link("peer")?;
    // A channel of its own for each 250 origins, which stay joined so that none is forgotten.
    let count = usize::try_from(quarter).unwrap_or(0) / 64 / EACH + 2;
    for _ in 0..count {
        let channel = test.another_channel();
        link.join(&channel)?;
        let mut frames = Vec::new();
        for _ in 0..EACH {
            let name = Name {
                channel: channel.clone(),
                node: random_uid(),
                ..link.name()
            };
            frames.extend([Frame::text(name.to_string()), Frame::text("")]);
        }
        link.session.send_together(&frames)?;
        // Not faster than the server takes them.
        link.still_works().map_err(Stop::on_the_way)?;
    }
    let channel = test.channel.clone();
    link.join(&channel)?;
    let mut nodes = Vec::new();
    for _ in 0..3 {
        let name = Name {
            node: random_uid(),
            ..link.name()
        };
        link.tell(&name, "one of three")?;
        nodes.push(name.node);
    }
    let mut other = test.link("other")?;
    link.still_works().map_err(Stop::on_the_way)?;
    let (reply, _) = other.join(&channel)?;
    let came = origins(&reply, &link.server());
    let is_right = came.len() == 1 && came.contains(&nodes[2]);
    // All of that is to be forgotten again: the channels have histories.
    link.leave();
    other.leave();
    fill(test)?;
    holds(
        is_right,
        format!(
            "`have` says something of one origin, the newest: {}",
            nodes[2]
        ),
        reply.to_string(),
    )
}

fn origins_256(test: &mut ServerTest) -> Judged {
    let channel = test.channel.clone();
    let (mut link, mut alice) = test.link_and_alice()?;
    let names = many_origins(test, &mut link, &mut alice)?;
    let mut other = test.link("other")?;
    let (reply, _) = other.join(&channel)?;
    let (server, own) = (link.server(), link.uid.clone());
    let came = origins(&reply, &server);
    let others = came.len();
    if others != 256 {
        let expected = "256 origins besides the server";
        return Err(Stop::fail(expected, format!("{others} of them in `have`")));
    }
    // This peer's own is newer than they are.
    let newest: BTreeSet<_> = names[names.len() - 255..]
        .iter()
        .map(|name| name.node.clone())
        .collect();
    let missing = newest.iter().find(|uid| !came.contains(*uid));
    holds(
        missing.is_none() && came.contains(&own),
        "the 256 origins whose messages are the newest",
        format!("{} is missing", missing.unwrap_or(&own)),
    )
}

fn counts_as_seen(test: &mut ServerTest) -> Judged {
    let (mut link, mut alice) = test.link_and_alice()?;
    let names = many_origins(test, &mut link, &mut alice)?;
    // Its time is that of its only message: as old as what was forgotten with it.
    let old = Name {
        seq: 2,
        ..names[0].clone()
    };
    link.tell(&old, "of a forgotten origin, as old as it was forgotten")?;
    let unknown = Name {
        node: random_uid(),
        ..names[0].clone()
    };
    link.tell(
        &unknown,
        "of an unknown origin, as old as what was forgotten",
    )?;
    let new = Name {
        ts: link.now() - MINUTE,
        ..old
    };
    link.tell(&new, "newer")?;
    alice.hears("newer")
}

/// Goes on only if another origin can be remembered on a channel.
fn remembers_origins(test: &ServerTest) -> Judged {
    let channel = test.another_channel();
    let mut link = test.link("first")?;
    link.join(&channel)?;
    for _ in 0..3 {
        let name = Name {
            node: random_uid(),
            channel: channel.clone(),
            ..link.name()
        };
        link.tell(&name, "one of three")?;
    }
    link.still_works().map_err(Stop::on_the_way)?;
    let mut other = test.link("second")?;
    let (reply, _) = other.join(&channel)?;
    match origins(&reply, &link.server()).len() {
        1 => Err(Stop::Skip(
            "the server remembers one origin of a channel only, as it may if a quarter of its budget is used up (S2.4)".into(),
        )),
        _ => Ok(()),
    }
}

fn forgotten_with_the_last_link(test: &mut ServerTest) -> Judged {
    let long = too_long_for_the_history(test)?;
    let time = time_for(long.payload.len(), test.patience());
    let channel = test.channel.clone();
    // On the link to an upstream it would stay joined (C1.2).
    test.peer_key()?;
    test.is_root()?;
    let (mut first, mut second) = (test.link("first")?, test.link("second")?);
    first.join(&channel)?;
    second.join(&channel)?;
    // Nothing of it is kept, but that it was seen.
    let name = first.name();
    first.say(&name)?;
    let bytes = Frame::binary(long.payload.clone()).encode();
    first
        .session
        .send_bytes_within(&bytes, "a message too long for the history", time)?;
    second
        .hear_within(time, "the message")
        .map_err(Stop::on_the_way)?;
    first.say(first.leave_of(&channel))?;
    let (reply, _) = first.join(&channel)?;
    if reply.head["have"][&name.node] != name.seq {
        let expected = format!(
            "`have` says {} of {}: another link has joined it",
            name.seq, name.node
        );
        return Err(Stop::fail(expected, reply.to_string()));
    }
    second.say(second.leave_of(&channel))?;
    second.still_works().map_err(Stop::on_the_way)?;
    first.say(first.leave_of(&channel))?;
    let (reply, _) = first.join(&channel)?;
    match reply.head["have"][&name.node].as_u64().unwrap_or(0) {
        0 => Ok(()),
        _ => {
            let expected = format!(
                "`have` says nothing of {}: the channel was forgotten",
                name.node
            );
            Err(Stop::fail(expected, reply.to_string()))
        }
    }
}
