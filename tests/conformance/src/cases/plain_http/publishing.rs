//! Request bodies, their delivery, and the answer (http.md, Q3.1 to Q3.5 and Q3.10).

use std::time::{Duration, Instant};

use serde_json::json;

use super::addresses::{are_refused, has_received_nothing};
use super::call::{ACCEPTED, Call, Key, has_status, object_in, path};
use super::formats::is_time_near;
use super::member::Member;
use super::{has_history, http_case};
use crate::case::{Case, Judged, Stop, holds};
use crate::server_test::{ServerTest, lasted, skip_if};
use crate::session::{Message, listed};
use crate::transcript::shown;

/// How long a body may pause (Q3.10).
const PAUSE: Duration = Duration::from_secs(60);

/// A pause that only a chunked body survives.
const LONG_PAUSE: Duration = Duration::from_secs(66);

/// The largest message that a case publishes, in bytes.
const LARGEST: u64 = 64 << 20;

/// Bytes that are not UTF-8, and do not start with a byte order mark.
pub(super) const BINARY: &[u8] = &[0x00, 0x80, 0xff, 0x0a, 0x01];

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q3.1/text-or-binary", text_or_binary)
            .title("the body of POST or PUT is a text if it is UTF-8, and binary otherwise"),
        http_case("Q3.1/chunked", |test| {
            let call = chunked(test).bytes("3\r\nhel\r\n2\r\nlo\r\n0\r\n\r\n");
            are_delivered(test, [(call, Message::text("hello"))])
        })
        .title("the chunks of a body form one message"),
        http_case("Q3.1/continue", continues)
            .title("a client that sends Expect: 100-continue is asked for its body"),
        http_case("Q3.1/largest", largest)
            .title("a body of the largest size is accepted")
            .alone(),
        http_case("Q3.1/400-empty", |test| {
            let calls = [
                Call::post(&test.channel, ""),
                chunked(test).bytes("0\r\n\r\n"),
            ];
            are_refused(test, calls, 400).map(drop)
        })
        .title("an empty body gets 400"),
        http_case("Q3.1/400-incomplete", incomplete)
            .title("a body that ends early gets 400, and is not published"),
        http_case("Q3.1/411-no-length", |test| {
            are_refused(test, [head(test)], 411).map(drop)
        })
        .title("a request with neither Content-Length nor Transfer-Encoding gets 411"),
        http_case("Q3.1/413-too-large", |test| {
            let call = head(test).with("Content-Length", test.limits().max_message + 1);
            is_refused_early(test, call, 413)
        })
        .title("a body above the limit gets 413 before the client is asked to send it"),
        http_case("Q3.1/415-encoded", |test| {
            let call = Call::post(&test.channel, "hello").with("Content-Encoding", "gzip");
            are_refused(test, [call], 415).map(drop)
        })
        .title("a body with a Content-Encoding gets 415"),
        http_case("Q3.1/401-before-continue", |test| {
            test.key()?;
            let call = head(test).key(Key::Nowhere).with("Content-Length", 5);
            is_refused_early(test, call, 401)
        })
        .title("a client without a key gets 401 before it is asked to send its body"),
        http_case("Q3.2/all-members", all_members)
            .title("every member receives the message, even one with the sender's uid"),
        http_case("Q3.2/history", history).title("the message enters the history"),
        http_case("Q3.2/does-not-join", does_not_join)
            .title("a sender without ?name= is not announced"),
        http_case("Q3.3/name-in-the-message", names_messages)
            .title("?name= adds the name to a text and to an image, but not to other data"),
        http_case("Q3.3/announces-once", announces_once)
            .title("the name is announced before its first message, unless a member has it"),
        http_case("Q3.4/reaches-the-upstream", reaches_the_upstream)
            .title("a message leaves a server on which its channel has no members")
            .alone(),
        http_case("Q3.5/answer", answer)
            .title("the answer is one line with the id, time and kind of the message"),
        http_case("Q3.5/202-not-stored", not_stored)
            .title("a message that the server does not store gets 202")
            .alone(),
        http_case("Q3.10/408-pause", pauses)
            .title("a body that pauses for 60 s gets 408")
            .lasts(|_| PAUSE)
            .connections(1),
        http_case("Q3.10/chunked-pause", pauses_between_chunks)
            .title("a chunked body may pause for more than 60 s")
            .lasts(|_| LONG_PAUSE)
            .connections(1)
            .should(),
    ]
}

/// A POST request to the channel of the case, without a body.
fn head(test: &ServerTest) -> Call {
    Call::new("POST", path(&test.channel))
}

fn chunked(test: &ServerTest) -> Call {
    head(test).with("Transfer-Encoding", "chunked")
}

/// Checks that each request is accepted, and reaches a member as the given message.
pub(super) fn are_delivered(
    test: &ServerTest,
    calls: impl IntoIterator<Item = (Call, Message)>,
) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    for (call, message) in calls {
        call.is_accepted(test)?;
        alice.receives(&message)?;
    }
    Ok(())
}

fn text_or_binary(test: &mut ServerTest) -> Judged {
    let messages = [Message::text(" 21.5 °C\r\n"), Message::binary(BINARY)];
    let call = |method, message: Message| {
        let call = Call::new(method, path(&test.channel));
        (call.body(message.payload.clone()), message)
    };
    let calls = ["POST", "PUT"].map(|method| messages.clone().map(|it| call(method, it)));
    are_delivered(test, calls.concat())
}

fn continues(test: &mut ServerTest) -> Judged {
    let call = head(test).with("Content-Length", 5);
    let mut exchange = call.with("Expect", "100-continue").open(test)?;
    let head = exchange.head().map_err(|stop| match stop {
        Stop::Fail { came, .. } => Stop::fail("100 for Expect: 100-continue", came),
        other @ (Stop::Skip(_) | Stop::Inconclusive(_)) => other,
    })?;
    has_status(&head, &[100], "Expect: 100-continue")?;
    exchange.connection.send(b"hello", "\"hello\"")?;
    has_status(&exchange.response()?, ACCEPTED, "the complete request")
}

fn is_refused_early(test: &ServerTest, call: Call, status: u16) -> Judged {
    let response = call.with("Expect", "100-continue").open(test)?.head()?;
    has_status(&response, &[status], "Expect: 100-continue")
}

fn filler(test: &ServerTest, size: u64) -> Judged<Call> {
    let why = format!("the case needs a message of {size} bytes, which is too large");
    skip_if(size > test.limits().max_message.min(LARGEST), why)?;
    Ok(Call::post(&test.channel, vec![b'x'; size as usize]))
}

fn largest(test: &mut ServerTest) -> Judged {
    let call = filler(test, test.limits().max_message)?;
    call.is_accepted(test).map(drop)
}

fn incomplete(test: &mut ServerTest) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    let call = head(test).with("Content-Length", 10).bytes("hello");
    let mut exchange = call.open(test)?;
    test.note("the client ends its side of the connection");
    exchange.connection.stream.finish();
    has_status(&exchange.response()?, &[400], "5 of 10 bytes")?;
    has_received_nothing(&mut alice)
}

fn from_ann(test: &ServerTest) -> Call {
    Call::post(&test.channel, "hello").key(Key::Basic("ann"))
}

fn all_members(test: &mut ServerTest) -> Judged {
    let members = [Member::join(test, "ann")?, Member::join(test, "bob")?];
    from_ann(test).is_accepted(test)?;
    for mut member in members {
        member.receives(&Message::text("hello"))?;
    }
    Ok(())
}

fn history(test: &mut ServerTest) -> Judged {
    has_history(test, 1, 5)?;
    from_ann(test).is_accepted(test)?;
    Member::join(test, "alice")?.has_replayed(&["hello"])
}

/// Checks all that a member has received since the last check, including announcements.
fn has_received(member: &mut Member, messages: &[Message]) -> Judged {
    let came = Vec::from_iter(member.pending()?.into_iter().map(|it| it.message));
    let expected = format!("{} receives {}", member.session.who(), listed(messages));
    holds(came == messages, expected, listed(&came))
}

fn does_not_join(test: &mut ServerTest) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    from_ann(test).is_accepted(test)?;
    has_received(&mut alice, &[Message::text("hello")])
}

fn names_messages(test: &mut ServerTest) -> Judged {
    const IMAGE: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\0IEND\xaeB`\x82";
    let named = |body: &[u8]| Call::post(&test.channel, body).query("name=ann");
    let image = Message::binary([IMAGE, b"\0ann\0mles"].concat());
    let calls = [
        (named(b"hello"), Message::text("ann: hello")),
        (named(IMAGE), image),
        (named(BINARY), Message::binary(BINARY)),
    ];
    are_delivered(test, calls)
}

fn announces_once(test: &mut ServerTest) -> Judged {
    has_history(test, 6, 100)?;
    let mut alice = Member::join(test, "alice")?;
    for (name, is_new) in [("ann", true), ("ann", false), ("alice", false)] {
        let call = Call::post(&test.channel, BINARY).query(&format!("name={name}"));
        call.is_accepted(test)?;
        let mut messages =
            Vec::from_iter(is_new.then(|| Message::announcement(name, &test.channel)));
        messages.push(Message::binary(BINARY));
        has_received(&mut alice, &messages)?;
    }
    Ok(())
}

fn reaches_the_upstream(test: &mut ServerTest) -> Judged {
    has_history(test, 1, 5)?;
    test.beneath(|test, upstream| {
        Call::post(&test.channel, "hello").is_accepted(test)?;
        upstream.joined(&test.channel)?;
        upstream.serve(&test.channel, &json!({}))?;
        upstream.until_text("hello").map(drop)
    })
}

fn answer(test: &mut ServerTest) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    let messages = [Message::text("hello"), Message::binary(BINARY)];
    for (message, kind) in messages.iter().zip(["text", "binary"]) {
        let call = Call::post(&test.channel, message.payload.clone());
        let body = call.gets(test, ACCEPTED)?.body;
        let entry = alice.receives(message).map_err(Stop::on_the_way)?;
        let answer = object_in(&body)?;
        let check = |is_right, expected: &str| holds(is_right, expected, shown(&body));
        check(
            body.ends_with(b"\n"),
            "an answer that ends with a line feed",
        )?;
        check(
            answer["id"] == entry.id(),
            &format!("the id {:?}", entry.id()),
        )?;
        check(answer["kind"] == kind, &format!("the kind {kind:?}"))?;
        let is_time = is_time_near(answer["time"].as_str().unwrap_or_default(), entry.date());
        check(is_time, "the message's time in UTC with six decimals")?;
    }
    Ok(())
}

/// An archive may store a message that is too large for the history, so 200 can be right.
fn not_stored(test: &mut ServerTest) -> Judged {
    let call = filler(test, test.limits().history_channel_bytes + 1)?;
    let response = call.gets(test, ACCEPTED)?;
    let id = object_in(&response.body)?["id"].take();
    if response.status == 202 {
        return Ok(());
    }
    let stored = Call::read(&test.channel).query("last=1").lines(test);
    let is_stored = stored
        .map_err(Stop::on_the_way)?
        .iter()
        .any(|it| it["id"] == id);
    let expected = "202 for a message that is too large for the history";
    holds(is_stored, expected, "200, and the message cannot be read")
}

fn pauses(test: &mut ServerTest) -> Judged {
    let call = head(test).with("Content-Length", 10).bytes("hello");
    let (exchange, began) = (call.open(test)?, Instant::now());
    let longest = PAUSE + PAUSE / 4 + test.patience();
    let response = exchange.patient_for(longest).response()?;
    has_status(&response, &[408], "a body that pauses")?;
    lasted(began, Instant::now(), PAUSE, test.patience(), "408")
}

fn pauses_between_chunks(test: &mut ServerTest) -> Judged {
    let mut exchange = chunked(test).bytes("3\r\nhel\r\n").open(test)?;
    let waited = exchange.stays_silent(LONG_PAUSE);
    holds(
        waited,
        "the server waits for the next chunk",
        "it answers or disconnects",
    )?;
    let rest = b"2\r\nlo\r\n0\r\n\r\n";
    exchange.connection.send(rest, &shown(rest))?;
    has_status(&exchange.response()?, ACCEPTED, "the complete request")
}
