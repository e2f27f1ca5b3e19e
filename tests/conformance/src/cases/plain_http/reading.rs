//! Reading a channel as lines of JSON (http.md, Q5).

use std::time::Instant;

use data_encoding::BASE64;
use serde_json::{Value, json};
use socket2::SockRef;

use super::call::{Call, Exchange, has_status, has_texts, lines_in};
use super::formats::is_time_near;
use super::member::{Conversation, Enveloped, Member};
use super::publishing::BINARY;
use super::{has_history, http_case};
use crate::case::{Case, Isolation, Judged, Stop, holds};
use crate::connection::Connection;
use crate::server_test::{ServerTest, lasted, skip_if};
use crate::session::{Message, listed};
use crate::transcript::shown;
use crate::wire::Frame;

/// The most sessions that a case opens to fill a server.
const SESSIONS_MAX: usize = 300;

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q5.1/lines", lines)
            .title("each message of the history is a line of JSON, and announcements are not"),
        http_case("Q5.1/last", last).title("?last= selects the newest messages"),
        http_case("Q5.1/since", since)
            .title("?since= takes ids that are separated by spaces or commas"),
        http_case("Q5.1/escapes", escapes)
            .title("a line escapes control characters, direction marks and line separators"),
        http_case("Q5.1/400-values", |test| {
            let read = |query| Call::read(&test.channel).query(query).gets(test, &[400]);
            let mut queries = ["last=many", "last=-1", "since=what"].into_iter();
            queries.try_for_each(|query| read(query).map(drop))
        })
        .title("an invalid value of ?last= or ?since= gets 400"),
        http_case("Q5.2/follow", follows)
            .title("with ?follow, live messages follow the replay, and their replay is false"),
        http_case("Q5.2/follow-off", does_not_follow)
            .title("the response ends if ?follow is 0, false, no or off"),
        http_case("Q5.2/empty-line", empty_line)
            .title("a reader gets an empty line in place of a ping")
            .lasts(|limits| limits.ping_interval)
            .connections(2),
        http_case("Q5.3/no-last-chunk", lags)
            .title("the response to a reader that lags ends without its last chunk")
            .alone(),
        http_case("Q5.4/counts-as-a-session", counts_as_a_session)
            .title("a server that has no room for a session refuses a reader with 503")
            .connections(SESSIONS_MAX + 2)
            .isolation(Isolation::Disruptive),
    ]
}

/// Checks the line for a message of alice.
fn describes(line: &Value, receipt: &Enveloped, message: &Message, is_replay: bool) -> Judged {
    let mut expected = json!({"id": receipt.id(), "uid": "alice", "replay": is_replay});
    if message.text {
        expected["kind"] = json!("text");
        expected["payload"] = json!(String::from_utf8_lossy(&message.payload));
    } else {
        expected["kind"] = json!("binary");
        expected["base64"] = json!(BASE64.encode(&message.payload));
    }
    let mut fields = expected.as_object().into_iter().flatten();
    let has_time = is_time_near(line["time"].as_str().unwrap_or_default(), receipt.date());
    holds(
        has_time && fields.all(|(name, value)| line[name] == *value),
        format!("a line with {expected} and the time"),
        line.to_string(),
    )
}

fn lines(test: &mut ServerTest) -> Judged {
    has_history(test, 2, 100)?;
    let call = Call::read(&test.channel);
    has_texts(&call.lines(test)?, &[""; 0], &call)?;
    let messages = [Message::text("grüße \"🌱\""), Message::binary(BINARY)];
    let frames = messages.each_ref().map(Message::frame);
    let receipts = Member::join(test, "alice")?.sends(&frames)?;
    let lines = call.lines(test)?;
    holds(lines.len() == 2, "two lines", listed(&lines))?;
    (0..2).try_for_each(|nth| describes(&lines[nth], &receipts[nth], &messages[nth], true))
}

fn last(test: &mut ServerTest) -> Judged {
    let texts = Conversation::of(test, 4)?.texts;
    for (query, first) in [("last=2", 2), ("last=0", 4), ("last=5", 0)] {
        let call = Call::read(&test.channel).query(query);
        has_texts(&call.lines(test)?, &texts[first..], &call)?;
    }
    Ok(())
}

fn since(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    let (first, third) = (said.receipts[0].id(), said.receipts[2].id());
    for ids in [
        third.to_owned(),
        format!("{first},{third}"),
        format!("{first}%20{third}"),
    ] {
        let call = Call::read(&test.channel).query(&format!("since={ids}"));
        let mut lines = call.lines(test)?;
        // Leaving out the named entry itself is only a SHOULD (E2.1).
        lines.retain(|line| line["id"] != third);
        has_texts(&lines, &said.texts[3..], &call)?;
    }
    Ok(())
}

fn escapes(test: &mut ServerTest) -> Judged {
    const ESCAPED: &str = "\t\u{1b}\u{7f}\u{85}\u{9b}\u{200f}\u{202e}\u{2066}\u{2028}\u{2029}";
    has_history(test, 1, 100)?;
    let text = format!("a{ESCAPED}\nb");
    Member::join(test, "alice")?.says(&[&text])?;
    let call = Call::read(&test.channel);
    let response = call.gets(test, &[200])?;
    has_texts(&lines_in(&response.body)?, &[text], &call)?;
    // A tab may be white space between fields. Within a string, it is not valid JSON.
    let is_raw = |letter: &char| *letter != '\t' && ESCAPED.contains(*letter);
    match response.text().chars().find(is_raw) {
        Some(letter) => {
            let expected = format!("an escape for U+{:04X}", u32::from(letter));
            Err(Stop::fail(expected, shown(&response.body)))
        }
        None => Ok(()),
    }
}

/// Follows the channel of the case, and reads the line of its only message.
fn follower(test: &ServerTest, connection: Connection, query: &str) -> Judged<(Exchange, Value)> {
    let call = Call::read(&test.channel).query(query);
    let mut reader = call.open_on(test, connection)?;
    let head = reader.head()?;
    test.has_room(&head)?;
    has_status(&head, &[200], &call)?;
    let line = reader.object("the line of the replayed message")?;
    Ok((reader, line))
}

fn follows(test: &mut ServerTest) -> Judged {
    let mut said = Conversation::of(test, 1)?;
    let (mut reader, line) = follower(test, test.tls("reader")?, "follow")?;
    describes(
        &line,
        &said.receipts[0],
        &Message::text(&said.texts[0]),
        true,
    )?;
    let receipts = said.alice.says(&["live"])?;
    let line = reader.object("the line of the live message")?;
    describes(&line, &receipts[0], &Message::text("live"), false)
}

fn does_not_follow(test: &mut ServerTest) -> Judged {
    for value in ["0", "false", "NO", "OFF"] {
        let call = Call::read(&test.channel).query(&format!("follow={value}"));
        call.lines(test)?;
    }
    Ok(())
}

fn empty_line(test: &mut ServerTest) -> Judged {
    let interval = test.limits().ping_interval;
    Conversation::of(test, 1)?.alice.session.leave();
    let reader = follower(test, test.tls("reader")?, "follow=yes");
    let ((reader, _), began) = (reader.map_err(Stop::on_the_way)?, Instant::now());
    let mut reader = reader.patient_for(interval + interval / 4 + test.patience());
    let line = reader.line("an empty line")?;
    holds(line.is_empty(), "an empty line", shown(&line))?;
    // Further empty lines are harmless, so only a late one is wrong.
    let ended = Instant::now().max(began + interval);
    lasted(began, ended, interval, test.patience(), "an empty line")
}

fn lags(test: &mut ServerTest) -> Judged {
    const SIZE: u64 = 256 << 10;
    /// More than the sockets of a connection hold.
    const IN_SOCKETS: u64 = 8 << 20;
    let (outbox, largest) = (test.limits().outbox, test.limits().max_message);
    let why = "the outbox is too large, or the largest message too small, to make a reader lag";
    skip_if(outbox > 32 << 20 || largest < SIZE, why)?;
    let mut alice = Conversation::of(test, 1)?.alice;
    let tcp = test.target().connect_narrow().map_err(Stop::Inconclusive)?;
    let connection = test.secured(test.on("reader", tcp)?)?;
    let (mut reader, _) = follower(test, connection, "follow").map_err(Stop::on_the_way)?;
    test.note("the reader stops reading");
    let frame = [Frame::text(vec![b'x'; SIZE as usize])];
    for _ in 0..(2 * outbox + IN_SOCKETS) / SIZE {
        alice.sends(&frame)?;
    }
    test.note("the reader reads again");
    let _ = SockRef::from(reader.connection.stream.tcp()).set_recv_buffer_size(1 << 20);
    let end = reader.rest().map_err(Stop::on_the_way)?;
    let expected = "a chunked response that lacks its last chunk";
    holds(reader.is_chunked(), expected, "a response without chunks")?;
    holds(end.is_some(), expected, "a complete response")
}

fn counts_as_a_session(test: &mut ServerTest) -> Judged {
    let limits = test.limits();
    let why = "the case needs the server's session limit (--set max-sessions=…)";
    let most = limits.max_sessions.ok_or_else(|| Stop::Skip(why.into()))?;
    let per_source = limits.per_ip_limit.filter(|_| !test.target().is_near());
    let why = format!("the server takes {most} sessions, more than can be opened");
    skip_if(
        most > SESSIONS_MAX as u64 || per_source.is_some_and(|it| most >= it),
        why,
    )?;
    let call = Call::read(&test.channel).query("follow");
    let mut readers = Vec::new();
    while readers.len() as u64 <= most {
        let mut reader = call.open(test)?;
        let head = reader.head()?;
        if head.status != 200 {
            return match readers.is_empty() {
                true => has_status(&head, &[200], &call).map_err(Stop::on_the_way),
                false => has_status(&head, &[503], "a reader above the limit"),
            };
        }
        readers.push(reader);
    }
    let expected = format!("503 for a reader while there are {most} sessions");
    Err(Stop::fail(expected, "200"))
}
