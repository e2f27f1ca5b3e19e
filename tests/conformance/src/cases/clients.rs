//! Clients: the tester plays the server.

mod entries;
mod life;
mod pitfalls;
mod private;
mod sending;
mod server;

use std::time::Duration;

use data_encoding::BASE64;

use crate::case::{Case, Judged, Stop, client_case as case, holds};
use crate::client_test::{ClientTest, header_of};
use crate::server_test::random_digits;
use crate::session::{Arrival, Event, Message, Session};
use crate::target::hash;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    let mut cases = vec![
        case("T1.1/client-tls", tls).title("a client speaks TLS"),
        case("T1.5/client-upgrade", upgrade)
            .title("a client asks for a WebSocket of version 13 over HTTP/1.1"),
        case("T2.1/client-offer", offer).title("a client offers mles-websocket"),
        case("H1.1/client-text", first_is_text).title("the first frame of a client is text"),
        case("H1.2/client-json", names)
            .title("names with quotes, escapes and any letters arrive as they are"),
        case("H1.3/client-members", members)
            .title("the header has uid and channel as they were given"),
        case("H1.8/client-repeated", repeated).title("no member of the header occurs twice"),
        case("H2.1/client-length", length)
            .title("a header with long names is at most 4096 bytes long"),
        case("H3.1/client-at-once", |client| header(client).map(drop))
            .title("the header comes without anything else being said first"),
        case("H4.1/client-reserved", reserved).title("a client uses no reserved member"),
        case("A1.1/client-hash", auth).title("with a key, auth is the hash of the pair under it"),
        case("A1.2/client-digits", digits)
            .title("auth is written as 16 lower-case digits, leading zeros too"),
        case("A2.4/client-without-key", without_key)
            .title("without a key, auth is left out, or the hash under the empty key"),
        case("J2.1/client-history", history)
            .title("the history reaches the user of a client, and what comes after it"),
        case("J2.6/client-recognises", recognises)
            .title("a client that has lost its session gives its user only what is new")
            .lasts(|_| Duration::from_secs(4)),
        case("M1.1/client-says", says)
            .title("what the user of a client says is sent as it is, as text"),
        case("M1.3/client-order", order)
            .title("a client sends in the order in which its user speaks"),
        case("M1.7/client-empty", empty).title("an empty message is no end, to a client either"),
        case("M4.1/client-large", large).title("a client takes a large message"),
        case("K2.1/client-pong", pongs).title("a client answers pings while its user does nothing"),
        case("X2.1/client-answer", answers_close)
            .title("a client answers a close frame and sends nothing behind it"),
        case("X2.2/client-lost", |client| again_after(client, None))
            .title("a client connects again when its connection is lost"),
        case("X2.2/client-unavailable", again_after_503).title("a client connects again after 503"),
        case("X2.3/client-waits", waits)
            .title("a client makes at most ten attempts in ten seconds")
            .lasts(|_| Duration::from_secs(10)),
    ];
    for code in [1012, 4004, 4005, 4008] {
        let run = move |client: &mut _| again_after(client, Some(code));
        let title = format!("a client connects again after {code}");
        cases.push(case(format!("X2.2/client-{code}"), run).title(title));
    }
    for code in [1002, 1007, 1009, 4000, 4001, 4002, 4011] {
        let case = case(format!("X2.4/client-{code}"), move |it| {
            stays_away(it, code)
        });
        let title = format!("a client does not connect again by itself after {code}");
        cases.push(case.title(title).lasts(|_| AWAY));
    }
    [
        cases,
        entries::cases(),
        sending::cases(),
        life::cases(),
        pitfalls::cases(),
        private::cases(),
    ]
    .concat()
}

/// For how long a client is seen to stay away.
const AWAY: Duration = Duration::from_secs(5);

/// How long a client may take to connect again.
const AGAIN: Duration = Duration::from_secs(15);

/// Replaces the expectation of a failure with one that names the rule.
fn expecting(expected: impl Into<String>) -> impl FnOnce(Stop) -> Stop {
    move |stop| match stop {
        Stop::Fail { came, .. } => Stop::fail(expected, came),
        Stop::Skip(_) | Stop::Inconclusive(_) => stop,
    }
}

fn tls(client: &mut ClientTest) -> Judged {
    client.start()?;
    let accepted = client.connection(client.patience())?;
    accepted.begins_with_tls()?;
    accepted.shake()?.request().map(drop)
}

fn upgrade(client: &mut ClientTest) -> Judged {
    client.start()?;
    let dial = client.dial(client.patience())?;
    dial.asks_for_a_websocket()?;
    let came = &format!("{:?}", dial.request.fields);
    holds(
        dial.request.all("Host").count() == 1,
        "one field Host",
        came,
    )?;
    let key = dial.request.all("Sec-WebSocket-Key").next();
    let key = BASE64.decode(key.unwrap_or_default().trim().as_bytes());
    let expected = "Sec-WebSocket-Key with 16 bytes in base64";
    holds(key.is_ok_and(|key| key.len() == 16), expected, came)
}

fn offer(client: &mut ClientTest) -> Judged {
    client.start()?;
    let request = client.dial(client.patience())?.request;
    let lines = request.all("Sec-WebSocket-Protocol");
    let offered = Vec::from_iter(lines.flat_map(|line| line.split(',')).map(str::trim));
    let expected = "mles-websocket in Sec-WebSocket-Protocol";
    holds(
        offered.contains(&"mles-websocket"),
        expected,
        format!("{offered:?}"),
    )
}

/// Starts the client, and gives its header as it came.
fn header(client: &mut ClientTest) -> Judged<Message> {
    client.start()?;
    Ok(client.joiner(client.patience())?.1)
}

fn first_is_text(client: &mut ClientTest) -> Judged {
    let message = header(client)?;
    holds(message.text, "a text frame first", message.to_string())
}

fn members(client: &mut ClientTest) -> Judged {
    let message = header(client)?;
    is_pair(client, &message)
}

fn is_pair(client: &ClientTest, header: &Message) -> Judged {
    let value = header_of(header)?;
    for (name, given) in [("uid", &client.uid), ("channel", &client.channel)] {
        let came = &value[name];
        holds(
            came == given,
            format!("{name} is {given:?}"),
            came.to_string(),
        )?;
    }
    Ok(())
}

fn names(client: &mut ClientTest) -> Judged {
    let digits = random_digits();
    // Clients may drop white space and control characters at the ends.
    client.uid = "a\"b\\c/d\te\u{1f}f é 世界 \u{7f}\u{1f30d}".into();
    client.channel = format!("{{\"x\":1}}\n {digits}");
    members(client)
}

fn repeated(client: &mut ClientTest) -> Judged {
    let message = header(client)?;
    let text = String::from_utf8_lossy(&message.payload);
    for name in ["uid", "channel", "auth"] {
        // The names that are given hold no such text.
        if text.matches(&format!("\"{name}\"")).count() > 1 {
            return Err(Stop::fail(format!("{name} once"), text));
        }
    }
    Ok(())
}

fn length(client: &mut ClientTest) -> Judged {
    let digits = random_digits();
    // Chat clients may refuse longer names of people.
    client.uid = "u".repeat(64);
    client.channel = format!("{digits}{}", "c".repeat(3736));
    let message = header(client)?;
    match message.payload.len() {
        0..=4096 => is_pair(client, &message),
        longer => Err(Stop::fail("at most 4096 bytes", format!("{longer} bytes"))),
    }
}

fn reserved(client: &mut ClientTest) -> Judged {
    let value = header_of(&header(client)?)?;
    for name in "peer path have done turn probe max node seq ts".split(' ') {
        let expected = format!("no member {name}");
        holds(value[name].is_null(), expected, value.to_string())?;
    }
    Ok(())
}

fn auth(client: &mut ClientTest) -> Judged {
    client.key = Some("the key of the channel's clients".into());
    client.uid = "Zoë".into();
    let message = header(client)?;
    has_auth(client, &message)
}

fn has_auth(client: &ClientTest, header: &Message) -> Judged {
    let value = header_of(header)?;
    let right = expected_auth(client);
    let came = value["auth"].as_str().unwrap_or_default();
    let is_digits = (1..=16).contains(&came.len()) && came.bytes().all(|c| c.is_ascii_hexdigit());
    let is_right = is_digits && u64::from_str_radix(came, 16) == Ok(right);
    holds(
        is_right,
        format!("auth {right:016x}"),
        value["auth"].to_string(),
    )
}

fn expected_auth(client: &ClientTest) -> u64 {
    let key = client.key.as_deref().unwrap_or_default();
    hash(&[&client.uid, &client.channel, key])
}

fn digits(client: &mut ClientTest) -> Judged {
    client.key = Some("another key".into());
    // One whose hash has a leading zero, and a letter.
    for number in 0..10_000 {
        client.uid = format!("alice{number}");
        let digits = format!("{:016x}", expected_auth(client));
        if digits.starts_with('0') && digits.contains(|c: char| c.is_ascii_lowercase()) {
            break;
        }
    }
    let value = header_of(&header(client)?)?;
    let right = format!("{:016x}", expected_auth(client));
    let came = &value["auth"];
    holds(*came == right, format!("auth {right:?}"), came.to_string())
}

fn without_key(client: &mut ClientTest) -> Judged {
    let value = header_of(&header(client)?)?;
    let (empty, came) = (expected_auth(client), &value["auth"]);
    let number = came.as_str().map(|text| u64::from_str_radix(text, 16));
    let is_right = value.get("auth").is_none() || number == Some(Ok(empty));
    holds(
        is_right,
        format!("no auth, or \"{empty:016x}\""),
        came.to_string(),
    )
}

fn history(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    session.send_together(&[
        Message::announcement("bob", &client.channel).frame(),
        Frame::text("an old message"),
        Frame::text("Grüße, 世界 \u{1f30d}"),
    ])?;
    client.prints("an old message")?;
    client.prints("Grüße, 世界 \u{1f30d}")?;
    session.say("a new one")?;
    client.prints("a new one")
}

fn recognises(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    let announced = Message::announcement("alice", &client.channel);
    session.send_together(&[Frame::text("first"), Frame::text("second")])?;
    client.prints("first")?;
    client.prints("second")?;
    client.give("my own")?;
    let own = session.message("what the user has said")?;
    session.vanish();
    let (mut session, _) = client.joiner(AGAIN)?;
    session.send_together(&[
        Frame::text("first"),
        Frame::text("second"),
        announced.frame(),
        Frame::text(own.payload),
        Frame::text("third"),
    ])?;
    client.prints("third")
}

fn says(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    for line in [
        "Hello Bob!",
        "Grüße, 世界 \u{1f30d}",
        r#"{"uid":"x"}"#,
        " spaces ",
    ] {
        client.give(line)?;
        session.hears(line)?;
    }
    Ok(())
}

fn order(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    let lines: Vec<_> = (0..200).map(|number| format!("line {number}")).collect();
    for line in &lines {
        client.give(line)?;
    }
    for line in &lines {
        session.hears(line)?;
    }
    Ok(())
}

fn empty(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    session.say("before")?;
    client.prints("before")?;
    session.say("")?;
    session.say("behind")?;
    // Whether it prints an empty line is its own affair.
    client.prints_after("behind", |line| line.trim().is_empty())
}

fn large(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    let text = "0123456789abcdef".repeat(1 << 16);
    session.say(&text)?;
    client.prints(&text)?;
    session.say("behind")?;
    client.prints("behind")
}

fn pongs(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    for payload in [&b""[..], b"still there?", &[0xff; 125]] {
        session.send(&Frame::ping(payload))?;
        session.pong(payload)?;
    }
    Ok(())
}

fn answers_close(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    session.send(&Frame::close(1012, "the server restarts"))?;
    session.close_frame("the client answers the close frame")?;
    match session.arrival(Duration::from_millis(200))? {
        None | Some(Arrival::Event(Event::End(_))) => Ok(()),
        Some(other) => Err(Stop::fail(
            "nothing behind a close frame",
            other.to_string(),
        )),
    }
}

/// Closes a session as a server does.
fn close(mut session: Session, code: u16) -> Judged {
    session.send(&Frame::close(code, "the tester closes the session"))?;
    // Whether it answers is the subject of another case.
    let _ = session.close_frame("");
    session.connection().stream.finish();
    Ok(())
}

fn again_after(client: &mut ClientTest, code: Option<u16>) -> Judged {
    let session = client.member()?;
    match code {
        Some(code) => close(session, code)?,
        None => session.vanish(),
    }
    let (mut session, header) = client.joiner(AGAIN)?;
    is_pair(client, &header)?;
    session.say("there again")?;
    client.prints("there again")
}

fn again_after_503(client: &mut ClientTest) -> Judged {
    client.member()?.vanish();
    client.dial(AGAIN)?.no_room()?;
    client.joiner(AGAIN).map(drop)
}

fn waits(client: &mut ClientTest) -> Judged {
    close(client.member()?, 1012)?;
    match client.process.tries(Duration::from_secs(10))? {
        // Reconnecting at all is only recommended (X2.2).
        0..=10 => Ok(()),
        more => Err(Stop::fail("at most 10 tries in 10 s", format!("{more}"))),
    }
}

fn stays_away(client: &mut ClientTest, code: u16) -> Judged {
    close(client.member()?, code)?;
    let is_away = client.process.accept(AWAY)?.is_none();
    let expected = format!("the client does not connect again by itself after {code}");
    holds(is_away, expected, "it connects again")
}
