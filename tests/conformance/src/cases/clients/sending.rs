//! How a client with entries sends: its token, receipts, and sending again after a reconnect.

use std::time::Duration;

use super::server::{HOME, Member, OTHER, Server};
use super::{AWAY, close, expecting};
use crate::case::{Case, Judged, Stop, client_case as case, holds};
use crate::client_test::ClientTest;
use crate::session::{Event, Message};

pub(super) fn cases() -> Vec<Case> {
    let reconnects = |_: &_| Duration::from_secs(2);
    vec![
        case("E3.1/client-receipts", receipts)
            .title("a client does not print a receipt as a message"),
        case("E4.2/client-waits", waits)
            .title("a client whose header has sent waits for the answer before it sends")
            .lasts(|_| DELAY),
        case("E4.2/client-continues", continues)
            .title("after a reconnect, a client sends exactly the messages that the server lacks")
            .lasts(reconnects),
        case("E4.2/client-lost-receipts", lost_receipts)
            .title("a client continues with message K + 1 after it has lost several receipts")
            .wrong("The client lets the answer confirm only one message.")
            .lasts(reconnects),
        case("E4.2/client-lost-twice", lost_twice)
            .title("a client sends a message a third time if the second attempt is lost too")
            .lasts(|_| Duration::from_secs(4)),
        case("E4.3/client-receipt-ahead", receipt_ahead)
            .title("a client sends a message again even if another server's receipt covers it")
            .lasts(reconnects),
        case("E4.4/client-token", token)
            .title("a token is long enough for 64 bits, and differs for each channel"),
        case("E4.2/client-late-answer", late_answer)
            .title("a client waits for an answer that takes as long as a probe of its uid")
            .lasts(|limits| limits.probe_timeout),
        case("E4.2/client-sends-once", sends_once)
            .title("a client does not repeat an accepted message whose receipt was lost")
            .wrong("The client ignores the answer, or generates a new token when it reconnects.")
            .should()
            .lasts(reconnects),
        case("E4.6/client-counts-receipts", counts_receipts)
            .title("after a close frame, sent is the number of the last receipt")
            .should()
            .lasts(reconnects),
        case("X2.4/client-too-large", too_large)
            .title("a client that reconnects after 1009 does not repeat the refused message")
            .lasts(|_| AWAY),
        case("E4.4/client-each-start", each_start)
            .title("a client generates a new token at each start"),
        case("E4.4/client-secret-token", secret_token)
            .title("a client neither prints its token nor uses it as its mark")
            .should(),
        case("E4.4/client-new-token", new_token)
            .title("a client draws a new token after it has used a server without entries")
            .lasts(reconnects),
        case("E4.6/client-no-receipt", no_receipt)
            .title("pongs and a close frame do not make a client count a message as accepted")
            .should()
            .lasts(reconnects),
    ]
}

/// For how long the server withholds an answer or a receipt.
const DELAY: Duration = Duration::from_secs(1);

/// Like [`Member::start`], and skips the case unless the header has `sent`.
fn start_counting(client: &mut ClientTest) -> Judged<Member> {
    let member = Member::start(client)?;
    let why = "the client's header has no `sent`, so it does not resend messages by their numbers";
    member.sent().ok_or(Stop::Skip(why.into()))?;
    Ok(member)
}

/// Cuts the connection, and waits for the next one. Skips the case if the numbers start again.
fn reconnect(client: &ClientTest, old: Member) -> Judged<Member> {
    let token = old.header["entries"].clone();
    old.session.vanish();
    let member = Member::reconnected(client)?;
    let why = "the client draws a new token when it reconnects, so it does not resend by numbers";
    match member.header["entries"] == token && member.sent().is_some() {
        true => Ok(member),
        false => Err(Stop::Skip(why.into())),
    }
}

fn receipts(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    for line in ["my first", "my second"] {
        server.take_line(client, &mut member, line)?;
    }
    server.post(client, &mut member, HOME, "a reply").map(drop)
}

fn waits(client: &mut ClientTest) -> Judged {
    let mut member = start_counting(client)?;
    client.give("early")?;
    let frames = Server::new().first_frames(&mut member);
    let (token, rest) = frames.split_at(1);
    member.session.send_together(token)?;
    let silence = member.session.hears_nothing(DELAY);
    silence.map_err(expecting(r#"no message before the answer {"accepted":K}"#))?;
    member.session.send_together(rest)?;
    member.sends("early")
}

/// Only one message at a time needs to arrive, because a client may wait for each receipt.
fn continues(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), start_counting(client)?);
    server.join(&mut member)?;
    for round in 0..2 {
        let [confirmed, accepted, lost @ ..] =
            [1, 2, 3, 4].map(|number| format!("message {}", 4 * round + number));
        server.take_line(client, &mut member, &confirmed)?;
        client.give(&accepted)?;
        lost.iter().try_for_each(|line| client.give(line))?;
        member.sends(&accepted)?;
        server.accept(&mut member, Message::text(&accepted));
        // In the second round, the replay has no receipt. Only K tells what has arrived.
        if round == 1 {
            server.evict();
        }
        member = reconnect(client, member)?;
        server.join(&mut member)?;
        for line in &lost {
            member.sends(line)?;
            server.confirm(&mut member, Message::text(line))?;
        }
    }
    server.take_line(client, &mut member, "the end").map(drop)
}

fn lost_receipts(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), start_counting(client)?);
    server.join(&mut member)?;
    client.give("first")?;
    member.sends("first").map_err(Stop::on_the_way)?;
    server.accept(&mut member, Message::text("first"));
    client.give("second")?;
    if member.sends("second").is_err() {
        let why = "the client does not send its next message while a receipt is missing";
        return Err(Stop::Skip(why.into()));
    }
    server.accept(&mut member, Message::text("second"));

    // The replay has no receipts, so K alone confirms both messages.
    server.evict();
    let mut member = reconnect(client, member)?;
    server.join(&mut member)?;
    server.take_line(client, &mut member, "third").map(drop)
}

fn lost_twice(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), start_counting(client)?);
    server.join(&mut member)?;
    client.give("first")?;
    member.sends("first").map_err(Stop::on_the_way)?;
    for _ in 0..2 {
        member = reconnect(client, member)?;
        server.join(&mut member)?;
        member.sends("first")?;
    }
    server.confirm(&mut member, Message::text("first"))?;
    server.take_line(client, &mut member, "second").map(drop)
}

fn receipt_ahead(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), start_counting(client)?);
    server.join(&mut member)?;
    client.give("first")?;
    member.sends("first")?;
    let late = server.accept(&mut member, Message::text("first"));

    // The next server answers K = 0, and only then receives the entry from the first server.
    let mut member = reconnect(client, member)?;
    server.forget_messages();
    server.name = OTHER;
    let mut frames = server.first_frames(&mut member);
    frames.push(member.frame(&late));
    member.session.send_together(&frames)?;
    client.give("second")?;
    for line in ["first", "second"] {
        member.sends(line)?;
        server.confirm(&mut member, Message::text(line))?;
    }
    Ok(())
}

fn token(client: &mut ClientTest) -> Judged {
    let first = Member::start(client)?;
    let token = first.field("entries");
    // There are fewer than 2^64 texts of up to 8 bytes.
    let expected = "a token that can hold 64 random bits";
    holds(token.len() > 8, expected, format!("{token:?}"))?;
    client.channel.push('2');
    holds(
        Member::start(client)?.field("entries") != token,
        "another token for another channel",
        format!("{token:?} again"),
    )
}

fn secret_token(client: &mut ClientTest) -> Judged {
    let (mut server, mut first) = Server::with_member(client)?;
    server.post(client, &mut first, HOME, "hello")?;
    let token = first.field("entries");
    holds(
        first.field("live") != token,
        "a mark that differs from the token",
        token,
    )?;
    if let Some(line) = client.line_containing(token) {
        return Err(Stop::fail("the client does not print its token", line));
    }
    Ok(())
}

fn each_start(client: &mut ClientTest) -> Judged {
    let first = Member::start(client)?;
    let token = first.field("entries");
    let is_new = Member::start(client)?.field("entries") != token;
    holds(is_new, "a new token", format!("{token:?} again"))
}

fn too_large(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    let line = "x".repeat(5000);
    client.give(&line)?;
    member.sends(&line).map_err(Stop::on_the_way)?;
    close(member.session, 1009)?;
    let Some(dial) = client.dial_unless_ended(AWAY)? else {
        return Ok(());
    };
    let mut member = Member::upgrade(dial)?;
    server.join(&mut member)?;
    server.take_line(client, &mut member, "short").map(drop)
}

fn late_answer(client: &mut ClientTest) -> Judged {
    let mut member = start_counting(client)?;
    client.give("early")?;
    member
        .session
        .hears_nothing(client.process.program.limits.probe_timeout)?;
    Server::new().join(&mut member)?;
    member.sends("early")
}

fn sends_once(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), start_counting(client)?);
    server.join(&mut member)?;
    client.give("first")?;
    member.sends("first")?;
    server.accept(&mut member, Message::text("first"));
    member.session.vanish();
    let mut member = Member::reconnected(client)?;
    server.join(&mut member)?;
    server.take_line(client, &mut member, "second")?;
    server.post(client, &mut member, HOME, "a reply").map(drop)
}

fn counts_receipts(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = (Server::new(), start_counting(client)?);
    server.join(&mut member)?;
    server.take_line(client, &mut member, "first")?;
    let second = server.take_line(client, &mut member, "second")?;
    client.give("third")?;
    member.sends("third")?;
    // A repeated receipt confirms nothing more.
    member.session.send(&second.receipt(2))?;
    server.post(client, &mut member, HOME, "a reply")?;
    close(member.session, 1012)?;
    let sent = &Member::reconnected(client)?.header["sent"];
    holds(sent == 2, "sent 2", format!("sent {sent}"))
}

fn new_token(client: &mut ClientTest) -> Judged {
    let (mut server, mut member) = Server::with_member(client)?;
    let old = member.field("entries").to_owned();
    server.take_line(client, &mut member, "counted")?;

    let mut session = member.move_to_plain_server(client, &["counted"])?;
    client.give("not counted")?;
    session.until("not counted").map_err(Stop::on_the_way)?;
    close(session, 1012)?;

    holds(
        Member::reconnected(client)?.field("entries") != old,
        "a new token",
        format!("{old:?} again"),
    )
}

fn no_receipt(client: &mut ClientTest) -> Judged {
    let mut member = start_counting(client)?;
    Server::new().join(&mut member)?;
    client.give("never accepted")?;
    member.sends("never accepted")?;
    // This answers the client's pings.
    member.session.next_that(DELAY, Event::is_last)?;
    close(member.session, 1012)?;
    let sent = Member::reconnected(client)?.sent().unwrap_or(0);
    let expected = "sent 0, because no receipt has arrived";
    holds(sent == 0, expected, format!("sent {sent}"))
}
