//! How a client with entries receives: envelopes, duplicates, resuming, and changes of server.

use std::collections::BTreeSet;
use std::time::Duration;

use super::server::{Entry, HOME, Member, OTHER, Server};
use super::{AGAIN, close, expecting};
use crate::case::{Case, Judged, Stop, client_case as case, holds};
use crate::client_test::ClientTest;
use crate::session::Message;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    let reconnects = |_: &_| Duration::from_secs(2);
    vec![
        case("E1.2/client-falls-back", falls_back)
            .title("a client works without envelopes if its next server has no entries")
            .lasts(reconnects),
        case("E1.3/client-envelopes", envelopes)
            .title("a client prints the payloads of messages, and nothing else"),
        case("E1.3/client-any-payload", any_payload)
            .title("a client splits a frame at its first line feed, whatever the payload is"),
        case("E1.3/client-like-announcement", like_announcement)
            .title("a client prints a message that announces another uid than that of its sender")
            .should(),
        case("E1.8/client-largest", largest)
            .title("a client receives a message of 16 MiB with a long envelope")
            .wrong("The client's size limit leaves no room for the envelope.")
            .lasts(reconnects),
        case("E4.7/client-notices", notices)
            .title("a client ignores an unknown envelope without an id"),
        case("E4.1/client-recent-sent", recent_sent)
            .title("a client remembers the last 1,000 values of sent, even after a reconnect")
            .should()
            .lasts(reconnects),
        case("E4.5/client-empty-since", empty_since)
            .title("a client that has received no entry reconnects with an empty since")
            .should()
            .lasts(reconnects),
        case("V1.5/client-start", start)
            .title("a client does not derive start from the entries that it has received")
            .lasts(reconnects),
        case("E4.1/client-unknown-fields", unknown_fields)
            .title("a client ignores unknown fields of an envelope"),
        case("E4.1/client-known-ids", known_ids)
            .title("a client drops known entries if the server replays its whole history")
            .should()
            .lasts(reconnects),
        case("E4.1/client-new-ids", new_ids)
            .title("a client prints each new entry, even if it resembles an earlier one")
            .should()
            .lasts(reconnects),
        case("E4.1/client-same-sent", |it| sent_numbers(it, 7))
            .title("a client drops a message that two servers have accepted")
            .should(),
        case("E4.1/client-lower-sent", |it| sent_numbers(it, 6))
            .title("a client prints a message that arrives after a later one of its sender")
            .should(),
        case("E4.5/client-since", since)
            .title("since contains the highest id of each server, even that of an announcement")
            .should()
            .lasts(reconnects),
        case("E4.5/client-since-kept", since_kept)
            .title("since keeps the highest ids after a duplicate, and those of earlier sessions")
            .should()
            .lasts(|_| Duration::from_secs(4)),
        case("E4.5/client-since-receipt", since_receipt)
            .title("since includes the ids of receipts")
            .should()
            .lasts(reconnects),
        case("E4.5/client-interrupted", interrupted)
            .title("a client prints each message once although its replays are interrupted")
            .should()
            .lasts(reconnects),
        case("E4.5/client-many-servers", many_servers)
            .title("a client shortens since by the servers that were silent for the longest time")
            .should()
            .lasts(reconnects),
        case("J2.6/client-changes-servers", changes_servers)
            .title("a client prints each message once on servers with and without entries")
            .should()
            .lasts(reconnects),
    ]
}

fn falls_back(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    server.post(client, &mut member, HOME, "with an envelope")?;
    let mut session = member.move_to_plain_server(client, &[])?;
    for text in ["without an envelope", r#"{"accepted":1}"#] {
        session.say(text)?;
        client.prints(text)?;
    }
    client.give("my own")?;
    let expected = "the client sends its line without waiting for a token";
    session.hears("my own").map_err(expecting(expected))
}

fn envelopes(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), Member::start(client)?);
    for uid in ["bob", "Zoë \"Z\""] {
        server.store(HOME, uid, Message::announcement(uid, &client.channel));
    }
    server.store_text(HOME, "an old message");
    server.store_text(OTHER, "Grüße, 世界 \u{1f30d}");
    server.join(&mut member)?;
    client.prints("an old message")?;
    client.prints("Grüße, 世界 \u{1f30d}")?;
    let joined = Message::announcement("carol", &client.channel);
    member.deliver(server.store(OTHER, "carol", joined))?;
    server
        .post(client, &mut member, HOME, "a new message")
        .map(drop)
}

fn any_payload(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    let like_receipt = r#"{"uid":"alice","ts":1,"at":"4f1c09ab77e2.999","accepted":1}"#;
    server.post(client, &mut member, HOME, like_receipt)?;
    // How a client prints a line feed, an empty message or binary data is left open.
    for message in [
        Message::text("first line\nsecond line"),
        Message::text(""),
        Message::binary(*b"\xff\n\xfe"),
        Message::text("the end"),
    ] {
        member.deliver(server.store(HOME, "bob", message))?;
    }
    client.prints_after("the end", |_| true)?;
    holds(
        client.line_containing("first line").is_some(),
        "the client prints both lines of a payload",
        "the first line is missing",
    )
}

fn like_announcement(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    let payload = Message::announcement("carol", &client.channel).payload;
    let text = String::from_utf8_lossy(&payload);
    server.post(client, &mut member, HOME, &text).map(drop)
}

fn largest(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    member.session.connection().patience = AGAIN;
    let text = "x".repeat(16 << 20);
    member.deliver(server.store(HOME, &"u".repeat(4000), Message::text(&text)))?;
    client.prints(&text)
}

fn notices(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    member.session.say("{\"x-notice\":[1]}\n")?;
    server.post(client, &mut member, HOME, "after it").map(drop)
}

fn recent_sent(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    // Ten senders use the same numbers.
    let sent = |nth: u64| Some((format!("2382f52bdb718d1{}", nth % 10), nth / 10 + 1));
    for nth in 0..1000 {
        let entry = server.store_text(HOME, &format!("message {nth}"));
        entry.sent = sent(nth);
        member.deliver(entry)?;
    }
    (0..1000).try_for_each(|nth| client.prints(&format!("message {nth}")))?;
    close(member.session, 1012)?;
    server.store_text(OTHER, "message 0").sent = sent(0);
    let mut member = Member::reconnected(client)?;
    server.join(&mut member)?;
    server.post(client, &mut member, HOME, "the end").map(drop)
}

fn empty_since(client: &mut ClientTest) -> Judged {
    let (_, mut member) = Server::with_member(client)?;
    // When the client sends, it has read the answer.
    client.give("my own")?;
    member.sends("my own").map_err(Stop::on_the_way)?;
    close(member.session, 1012)?;
    let since = &Member::reconnected(client)?.header["since"];
    holds(since == "", r#"since """#, format!("since {since}"))
}

fn start(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    let first = member.header["start"].as_u64().unwrap_or(0);
    server.post(client, &mut member, HOME, "first")?;
    close(member.session, 1012)?;
    let start = Member::reconnected(client)?.header["start"]
        .as_u64()
        .unwrap_or(0);
    holds(
        start <= first,
        "no later start than in the first header",
        format!("start {start}"),
    )
}

fn unknown_fields(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    for (text, fields) in [
        ("first", r#","x-later":1.5,"x-none":null"#),
        ("second", r#", "x-later" : {"accepted":1,"at":["}\n"]} "#),
    ] {
        let frame = server.store_text(HOME, text).frame_with(fields);
        member.session.send(&frame)?;
        client.prints(text)?;
    }
    Ok(())
}

fn known_ids(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    server.take_line(client, &mut member, "my own")?;
    for (origin, text) in [(HOME, "first"), (OTHER, "second"), (HOME, "third")] {
        server.post(client, &mut member, origin, text)?;
    }
    member.session.vanish();
    server.ignores_since = true;
    server.store_text(HOME, "fourth");
    let mut member = Member::reconnected(client)?;
    server.join(&mut member)?;
    client.prints("fourth")
}

fn new_ids(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    // The numbers of HOME pass from 9 to 10, and are below those of OTHER.
    for origin in [HOME, OTHER, HOME] {
        server.post(client, &mut member, origin, "yes")?;
    }
    member.session.vanish();
    server.evict();
    server.store_text(HOME, "yes");
    server.store_text(HOME, "the end");
    let mut member = Member::reconnected(client)?;
    server.join(&mut member)?;
    client.prints("yes")?;
    client.prints("the end")
}

/// Delivers message 7 of a sender, and then its message `second` from another server.
fn sent_numbers(client: &mut ClientTest, second: u64) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    for (origin, number) in [(HOME, 7), (OTHER, second)] {
        let entry = server.store_text(origin, &format!("message {number}"));
        entry.sent = Some(("2382f52bdb718d10".into(), number));
        member.deliver(entry)?;
    }
    client.prints("message 7")?;
    if second != 7 {
        client.prints(&format!("message {second}"))?;
    }
    server.post(client, &mut member, HOME, "the end").map(drop)
}

/// After a reconnect, `since` consists of the ids of these entries, in any order.
fn resumes_after(client: &ClientTest, member: Member, entries: &[Entry]) -> Judged {
    close(member.session, 1012)?;
    let member = Member::reconnected(client)?;
    let ids = Vec::from_iter(entries.iter().map(Entry::id));
    let came = BTreeSet::from_iter(member.field("since").split_whitespace());
    holds(
        came == ids.iter().map(String::as_str).collect(),
        format!("since {:?}, in any order", ids.join(" ")),
        format!("since {}", member.header["since"]),
    )
}

fn since(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    server.post(client, &mut member, HOME, "first")?;
    server.post(client, &mut member, OTHER, "second")?;
    let joined = Message::announcement("carol", &client.channel);
    let joined = server.store(OTHER, "carol", joined).clone();
    member.deliver(&joined)?;
    let last = server.post(client, &mut member, HOME, "third")?;
    resumes_after(client, member, &[last, joined])
}

fn since_kept(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    let first = server.post(client, &mut member, OTHER, "first")?;
    let second = server.post(client, &mut member, OTHER, "second")?;
    close(member.session, 1012)?;
    // The next server is behind, and receives the first entry only now.
    let mut member = Member::reconnected(client)?;
    server.evict();
    server.join(&mut member)?;
    member.deliver(&first)?;
    let last = server.post(client, &mut member, HOME, "third")?;
    resumes_after(client, member, &[second, last])
}

fn since_receipt(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    server.post(client, &mut member, HOME, "first")?;
    let own = server.take_line(client, &mut member, "my own")?;
    // When the client prints this message, it has read the receipt.
    let last = server.post(client, &mut member, OTHER, "second")?;
    resumes_after(client, member, &[own, last])
}

fn interrupted(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), Member::start(client)?);
    let texts = ["one", "two", "three", "four", "five", "six"];
    for (text, origin) in texts.iter().zip([HOME, OTHER].iter().cycle()) {
        server.store_text(origin, text);
    }
    for last in ["two", "five"] {
        let frames = server.first_frames(&mut member);
        let is_last = |frame: &Frame| frame.payload.ends_with(format!("\n{last}").as_bytes());
        let count = frames.iter().position(is_last).map_or(0, |it| it + 1);
        member.session.send_together(&frames[..count])?;
        close(member.session, 4008)?;
        member = Member::reconnected(client)?;
    }
    server.join(&mut member)?;
    texts.iter().try_for_each(|text| client.prints(text))?;
    server.post(client, &mut member, HOME, "the end").map(drop)
}

fn many_servers(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    // The first server speaks again at the end. All ids together need 4,500 bytes.
    let mut ids = Vec::new();
    for number in (0..300_u64).chain([0]) {
        let origin = format!("{:012x}", 0xa000_0000_0000 + number);
        let entry = server.store_text(&origin, &format!("message {}", ids.len()));
        member.deliver(entry)?;
        ids.push(entry.id());
    }
    (0..ids.len()).try_for_each(|number| client.prints(&format!("message {number}")))?;
    close(member.session, 1012)?;
    let member = Member::reconnected(client)?;
    let length = member.header_length;
    let expected = "a header of at most 4096 bytes (H2.1)";
    holds(length <= 4096, expected, format!("{length} bytes"))?;
    let came = BTreeSet::from_iter(member.field("since").split_whitespace());
    let mut latest = ids.iter().rev().take(came.len().max(1));
    match latest.find(|id| !came.contains(id.as_str())) {
        None => Ok(()),
        Some(id) => Err(Stop::fail(
            "since contains the servers that were heard most recently",
            format!("{} ids, but not {id}", came.len()),
        )),
    }
}

fn changes_servers(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    server.post(client, &mut member, HOME, "first")?;

    server.store_text(OTHER, "second");
    let session = member.move_to_plain_server(client, &["first", "second"])?;
    client.prints("second")?;
    close(session, 1012)?;

    server.store_text(HOME, "third");
    let mut member = Member::reconnected(client)?;
    server.join(&mut member)?;
    client.prints("third")
}
