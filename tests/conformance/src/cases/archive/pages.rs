//! Pages, search and times over HTTP (history.md, V6.1 to V6.3).

use serde_json::Value;

use super::detect;
use super::gaps::unknown_id;
use crate::case::{Case, Judged, Stop, case, holds};
use crate::cases::plain_http::call::{Call, has_texts};
use crate::cases::plain_http::formats::{DAY, date, encoded, time};
use crate::cases::plain_http::member::{Conversation, Member};
use crate::cases::plain_http::{has_history, has_http};
use crate::server_test::{ServerTest, skip_if};
use crate::session::listed;
use crate::wire::Frame;

pub(super) fn cases() -> Vec<Case> {
    vec![
        page_case("V6.1/pages", pages)
            .title("next leads from the newest page to the oldest, and is null there"),
        page_case("V6.1/positions", positions).title("a page can end before an id or a time"),
        page_case("V6.1/50-by-default", |test| {
            let said = Conversation::of(test, 51)?;
            has_page(test, "before=now", &said.texts[1..]).map(drop)
        })
        .title("a page has 50 messages by default"),
        page_case("V6.1/stubs", stubs).title("?stubs= replaces a larger payload with its size"),
        page_case("V6.1/4-mib", four_mebibytes)
            .title("a page has at most 4 MiB of payloads")
            .alone(),
        page_case("V6.1/404-unknown-id", |test| {
            let _said = Conversation::of(test, 1)?;
            let call = Call::read(&test.channel).query(&format!("before={}", unknown_id()));
            call.gets(test, &[404]).map(drop)
        })
        .title("a page before an unknown id gets 404"),
        page_case("V6.2/each-word", |test| {
            finds(
                test,
                &[
                    ("tea+garden", &[0]),
                    ("tea", &[0, 1]),
                    ("alice+closed", &[2]),
                ],
            )
        })
        .title("a search finds the texts that have each word in their payload or uid"),
        page_case("V6.2/case-and-accents", |test| {
            finds(test, &[("cafe", &[2]), ("G%C3%84RDEN", &[0])])
        })
        .title("a search ignores case and accents"),
        page_case("V6.3/since-a-time", since_a_time)
            .title("?since= accepts a time, a date and an age"),
    ]
}

/// A case that is skipped unless the server has the history extension and plain HTTP.
fn page_case(name: &str, run: fn(&mut ServerTest) -> Judged) -> Case {
    case(name, move |test| {
        detect(test)?;
        has_http(test)?;
        run(test)
    })
}

/// The lines of a page's messages, and its `next` as a parameter unless that is null.
struct Page {
    lines: Vec<Value>,
    before: Option<String>,
}

fn page(test: &ServerTest, call: &Call) -> Judged<Page> {
    let mut lines = call.lines(test)?;
    let last = lines.pop();
    let before = match last.as_ref().and_then(|it| it.get("next")) {
        Some(Value::Null) => None,
        Some(Value::String(next)) => Some(format!("before={}", encoded(next).replace('+', "%2B"))),
        Some(_) | None => return Err(Stop::fail("next in the last line", listed(last.as_slice()))),
    };
    Ok(Page { lines, before })
}

/// Checks the messages of a page, and returns the parameter for the next older page.
fn has_page(test: &ServerTest, query: &str, texts: &[String]) -> Judged<Option<String>> {
    let call = Call::read(&test.channel).query(query);
    let page = page(test, &call)?;
    has_texts(&page.lines, texts, &call).map(|()| page.before)
}

fn pages(test: &mut ServerTest) -> Judged {
    let texts = Conversation::of(test, 5)?.texts;
    let mut before = Some("before=now".to_owned());
    for part in texts.rchunks(2) {
        let expected = "the position of an older page";
        let position = before.ok_or_else(|| Stop::fail(expected, "{\"next\":null}"))?;
        before = has_page(test, &format!("{position}&last=2"), part)?;
    }
    // A server may notice the end only with an empty page.
    if let Some(position) = before {
        let further = has_page(test, &position, &[])?;
        holds(further.is_none(), "{\"next\":null}", "a further position")?;
    }
    Ok(())
}

fn positions(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    let third = &said.receipts[2];
    for position in [third.id().to_owned(), time(third.date())] {
        has_page(test, &format!("before={position}"), &said.texts[..2])?;
    }
    Ok(())
}

fn stubs(test: &mut ServerTest) -> Judged {
    has_history(test, 2, 100)?;
    Member::join(test, "alice")?.says(&["four", "fünf"])?;
    let lines = page(test, &Call::read(&test.channel).query("before=now&stubs=4"))?.lines;
    let is_right = matches!(&lines[..], [whole, stub]
        if whole["payload"] == "four" && stub["size"] == 5 && stub.get("payload").is_none());
    let expected = "the payload \"four\", and then the size 5 in place of a payload";
    holds(is_right, expected, listed(&lines))
}

fn four_mebibytes(test: &mut ServerTest) -> Judged {
    const SIZE: u64 = (2 << 20) + 1;
    let why = format!("the case needs messages of {SIZE} bytes, which are too large");
    skip_if(test.limits().max_message < SIZE, why)?;
    has_history(test, 2, 2 * SIZE)?;
    let mut alice = Member::join(test, "alice")?;
    alice.session.connection().patience = test.time_for(2 * SIZE);
    let receipts = alice.sends(&[0; 2].map(|_| Frame::text("x".repeat(SIZE as usize))))?;
    let lines = page(test, &Call::read(&test.channel).query("before=now"))?.lines;
    let ids = Vec::from_iter(lines.iter().map(|line| &line["id"]));
    let is_right = matches!(ids[..], [id] if id == receipts[1].id());
    let expected = format!("only the newer of two messages of {SIZE} bytes");
    holds(is_right, expected, listed(&ids))
}

/// Checks that each search finds the texts with these indices, on whatever pages.
fn finds(test: &ServerTest, searches: &[(&str, &[usize])]) -> Judged {
    const TEXTS: [&str; 3] = ["Garden party with tea", "tea is ready", "CAFÉ closed"];
    const PAGES_MAX: usize = 8;
    has_history(test, 4, 200)?;
    let mut alice = Member::join(test, "alice")?;
    alice.says(&TEXTS)?;
    alice.sends(&[Frame::binary(TEXTS.concat())])?;
    alice.session.leave();
    for (words, indices) in searches {
        let search = Call::read(&test.channel).query(&format!("search={words}"));
        let (mut call, mut found) = (search.clone(), Vec::new());
        for _ in 0..PAGES_MAX {
            let Page { lines, before } = page(test, &call)?;
            found = [lines, found].concat();
            let Some(before) = before else { break };
            call = search.clone().query(&before);
        }
        let texts = Vec::from_iter(indices.iter().map(|index| TEXTS[*index]));
        has_texts(&found, &texts, &search)?;
    }
    Ok(())
}

fn since_a_time(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 3)?;
    let (first, second) = (said.receipts[0].date(), &said.receipts[1]);
    for (since, from) in [
        (time(second.date()), 1),
        (date(first.saturating_sub(DAY)), 0),
        (date(first.saturating_add(2 * DAY)), 3),
        ("7d".to_owned(), 0),
    ] {
        let call = Call::read(&test.channel).query(&format!("since={since}"));
        let lines = call.lines(test)?;
        let with_it = has_texts(&lines, &said.texts[from..], &call);
        // The specification leaves open whether the message of exactly that time is included.
        if from != 1 || has_texts(&lines, &said.texts[2..], &call).is_err() {
            with_it?;
        }
    }
    Ok(())
}
