//! The errors in the base protocol that `spec/writing-a-client.md` warns of.

use std::time::{Duration, Instant};

use super::server::Member;
use super::{AGAIN, AWAY, close, has_auth};
use crate::case::{Case, Judged, Stop, client_case as case, holds};
use crate::client_test::ClientTest;
use crate::server_test::skip_if;
use crate::session::{Message, Session};
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    let briefly = |_: &_| Duration::from_secs(2);
    vec![
        case("A1.1/client-any-length", any_length)
            .title("auth is right for whole blocks, long input, and any characters")
            .lasts(briefly),
        case("A1.1/client-reconnects", auth_again)
            .title("auth is right after a reconnect, too")
            .lasts(briefly),
        case("X2.4/client-after-a-reconnect", refused_later)
            .title("a client stays away after 4001, even if an earlier session has worked")
            .lasts(|_| AWAY),
        case("H2.1/client-no-room", no_room)
            .title("a client omits optional fields if its names leave no room for them"),
        case("J2.1/client-announcements", announcements)
            .title("a client tells announcements from messages, whatever the names are"),
        case("J2.6/client-equal-messages", equal_messages)
            .title("a client prints a new message even if it equals an earlier one")
            .lasts(briefly),
        case("J2.6/client-whole-history", whole_history)
            .title("a client recognises a full history, after each of two reconnects")
            .lasts(briefly),
        case("J2.7/client-mark", mark)
            .title("a client does not print its mark, and prints every message after it")
            .lasts(briefly),
        case("M1.1/client-any-message", any_message)
            .title("a client continues after binary data, and keeps the white space of a text"),
        case("M1.3/client-while-away", while_away)
            .title("a client sends the lines that it got while it was disconnected")
            .should()
            .lasts(briefly),
        case("M4.1/client-largest", largest)
            .title("a client receives a message of 16 MiB")
            .lasts(briefly),
        case("X2.2/client-failed-attempt", failed_attempt)
            .title("a client connects again after a failed attempt")
            .lasts(briefly),
        case("X2.3/client-growing-delay", growing_delay)
            .title("a client waits longer after failed attempts")
            .lasts(|_| Duration::from_secs(10)),
        case("X2.3/client-short-sessions", short_sessions)
            .title(
                "a session that is refused at once counts towards the ten attempts in ten seconds",
            )
            .lasts(|_| Duration::from_secs(10)),
    ]
}

fn any_length(client: &mut ClientTest) -> Judged {
    const KEY: &str = "Schlüssel";
    client.key = Some(KEY.into());
    for length in [32, 39, 392] {
        client.channel = "日本語 \"\\".into();
        let missing = length - client.uid.len() - client.channel.len() - KEY.len();
        client.channel += &"c".repeat(missing);
        client.restart()?;
        has_auth(client, &client.joiner(client.patience())?.1)?;
    }
    Ok(())
}

fn auth_again(client: &mut ClientTest) -> Judged {
    client.key = Some("the key".into());
    close(client.member()?, 1012)?;
    has_auth(client, &client.joiner(AGAIN).map_err(Stop::on_the_way)?.1)
}

fn refused_later(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    prints_each(client, &mut session, &["hello"]).map_err(Stop::on_the_way)?;
    close(session, 1012)?;
    close(client.joiner(AGAIN).map_err(Stop::on_the_way)?.0, 4001)?;
    let is_away = client.process.accept(AWAY)?.is_none();
    holds(is_away, "no further connection", "it connects again")
}

fn no_room(client: &mut ClientTest) -> Judged {
    // The names take 4,040 bytes of the header, but only about half as many characters.
    client.channel = "é".repeat(2006);
    client.start()?;
    let length = Member::upgrade(client.dial(client.patience())?)?.header_length;
    holds(
        length <= 4096,
        "at most 4096 bytes",
        format!("{length} bytes"),
    )
}

fn announcements(client: &mut ClientTest) -> Judged {
    client.channel += " é/<\"\u{2028}>";
    let mut session = client.member()?;
    for uid in ["Zoë \"Z\" </&>\u{1f}\u{7f}\u{1f30d}", &client.uid] {
        session.send(&Message::announcement(uid, &client.channel).frame())?;
    }
    let texts = [
        r#"{"uid":"bob","channel":"another"}"#,
        r#"{"uid":"bob"}"#,
        "{",
        "null",
        "[1]",
    ];
    prints_each(client, &mut session, &texts)
}

fn prints_each(client: &ClientTest, session: &mut Session, texts: &[&str]) -> Judged {
    texts.iter().try_for_each(|text| session.say(text))?;
    texts.iter().try_for_each(|text| client.prints(text))
}

/// The client's next session, on a server with `live` that replays these texts.
fn replays(client: &ClientTest, within: Duration, history: &[&str]) -> Judged<Member> {
    let member = client
        .dial(within)
        .and_then(|dial| Member::upgrade_with(dial, &["Mles-Live"]));
    let mut member = member.map_err(Stop::on_the_way)?;
    let mut texts = history
        .iter()
        .copied()
        .chain(member.header["live"].as_str());
    texts.try_for_each(|text| member.session.say(text))?;
    Ok(member)
}

fn equal_messages(client: &mut ClientTest) -> Judged {
    client.start()?;
    let mut session = replays(client, client.patience(), &[])?.session;
    prints_each(client, &mut session, &["first", "yes", "yes"])?;
    close(session, 1012)?;
    let _member = replays(client, AGAIN, &["first", "yes", "yes", "yes", "the end"])?;
    client.prints("yes")?;
    client.prints("the end")
}

fn whole_history(client: &mut ClientTest) -> Judged {
    let texts = Vec::from_iter((0..202).map(|number| format!("message {number}")));
    let texts = Vec::from_iter(texts.iter().map(String::as_str));
    client.start()?;
    let mut session = replays(client, client.patience(), &[])?.session;
    prints_each(client, &mut session, &texts[..200])?;
    for history in texts[1..].windows(200) {
        close(session, 1012)?;
        session = replays(client, AGAIN, history)?.session;
        client.prints(history[199])?;
    }
    Ok(())
}

fn mark(client: &mut ClientTest) -> Judged {
    client.start()?;
    let mut member = replays(client, client.patience(), &[])?;
    if !member.header["live"].is_string() {
        return Err(Stop::Skip("the client's header has no `live`".into()));
    }
    prints_each(client, &mut member.session, &["yes"])?;
    close(member.session, 1012)?;
    prints_each(client, &mut replays(client, AGAIN, &[])?.session, &["yes"])
}

fn any_message(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?;
    session.send_together(&[Frame::binary(*b"\xff\x00\xfe"), Frame::text("after it")])?;
    client.prints_after("after it", |_| true)?;
    prints_each(client, &mut session, &["  spaces  "])
}

fn while_away(client: &mut ClientTest) -> Judged {
    close(client.member()?, 1012)?;
    let dial = client.dial(AGAIN).map_err(Stop::on_the_way)?;
    let lines = ["first", "second"];
    lines.iter().try_for_each(|line| client.give(line))?;
    dial.no_room()?;
    let mut member = replays(client, AGAIN, &[])?;
    lines.iter().try_for_each(|line| member.sends(line))
}

fn largest(client: &mut ClientTest) -> Judged {
    let mut session = client.member()?.patient_for(AGAIN);
    prints_each(client, &mut session, &[&"x".repeat(16 << 20)])
}

fn failed_attempt(client: &mut ClientTest) -> Judged {
    client.member()?.vanish();
    drop(client.connection(AGAIN)?);
    client.joiner(AGAIN).map(drop)
}

/// X2.3 prescribes neither a factor nor a maximum, and jitter can shorten any delay. One delay
/// that is clearly longer than an earlier delay is therefore enough.
fn growing_delay(client: &mut ClientTest) -> Judged {
    const ATTEMPTS: usize = 6;
    /// A smaller difference could be an error of measurement.
    const GROWTH_MIN: f32 = 1.2;
    /// A busy machine can prolong a delay by this much.
    const NOISE: Duration = Duration::from_millis(250);
    close(client.member()?, 1012)?;
    let closed_at = Instant::now();
    let mut failed_at = client.connection(AGAIN).map_err(Stop::on_the_way)?.at;
    let mut shortest = failed_at - closed_at;
    let mut delays = vec![shortest];
    let mut may_have_grown = false;
    while delays.len() < ATTEMPTS {
        let grown = shortest.mul_f32(GROWTH_MIN);
        let Some(attempt) = client.process.accept(grown + NOISE)? else {
            return Ok(());
        };
        let delay = attempt.at - failed_at;
        may_have_grown |= delay > grown;
        delays.push(delay);
        (shortest, failed_at) = (shortest.min(delay), attempt.at);
    }
    let why = format!("the delays {delays:.1?} differ too little to tell whether they grow");
    skip_if(may_have_grown, why)?;
    Err(Stop::fail(
        "a delay that grows with each failed attempt",
        format!("the delays {delays:.1?}"),
    ))
}

/// A client passes only if its own pauses keep it within the limit, and not the machine's load.
fn short_sessions(client: &mut ClientTest) -> Judged {
    const PERIOD: Duration = Duration::from_secs(10);
    close(client.member()?, 4004)?;
    let began = Instant::now();
    let mut deadline = began + PERIOD;
    let mut last_attempt = began;
    for _ in 0..=10 {
        let left = deadline.saturating_duration_since(Instant::now());
        let Some(accepted) = client.process.accept(left)? else {
            return Ok(());
        };
        last_attempt = accepted.at;
        let member = accepted
            .shake()
            .and_then(|tls| Member::upgrade_with(tls.request()?, &[]));
        close(member.map_err(Stop::on_the_way)?.session, 4004)?;
        // The session is no pause, and the same load probably prolongs the pause that follows.
        deadline += 2 * last_attempt.elapsed();
    }
    let why = "the sessions were too slow to tell whether the client limits its attempts; \
               repeat the case on an idle machine";
    skip_if(last_attempt > began + PERIOD, why)?;
    Err(Stop::fail("at most 10 attempts in 10 s", "11 or more"))
}
