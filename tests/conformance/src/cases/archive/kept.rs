//! Retentions, and replays from the archive (history.md, V4).

use serde_json::json;

use super::gaps::{has_gap, has_no_gap, is_gap_notice};
use super::links::{joined_link, report_loss};
use super::{archive_case, carol, history_case, overflow};
use crate::case::{Case, Judged, Stop, holds};
use crate::cases::plain_http::call::{Call, has_texts};
use crate::cases::plain_http::formats::DAY;
use crate::cases::plain_http::member::Member;
use crate::cases::plain_http::{has_history, has_http};
use crate::link::Name;
use crate::server_test::ServerTest;
use crate::session::Message;

pub(super) fn cases() -> Vec<Case> {
    vec![
        history_case("V4.1/retention", |test| {
            let answer = carol(test, json!({"last": 0}))?.answer;
            let is_right = answer["keep"].as_str().is_some_and(is_retention);
            let expected = "off, latest, forever or a duration as keep";
            holds(is_right, expected, answer.to_string())
        })
        .title("a retention is off, latest, forever or a duration"),
        archive_case("V4.2/expired", expired)
            .title("a replay has no message that is older than the retention"),
        archive_case("V4.3/start", |test, _| {
            let said = overflow(test)?;
            let carol = carol(test, json!({"start": said.receipts[0].ts()}))?;
            carol.has_replayed(&said.texts)
        })
        .title("a start before the window replays the archived messages, and then the window"),
        archive_case("V4.3/last", |test, _| {
            let said = overflow(test)?;
            let carol = carol(test, json!({"last": test.limits().limit + 1}))?;
            carol.has_replayed(&said.texts[1..])
        })
        .title("a last above the limit reaches the archive"),
        archive_case("V4.3/no-gap", |test, _| {
            let said = overflow(test)?;
            let fields = json!({"start": 0, "since": said.receipts[0].id()});
            has_no_gap(&carol(test, fields)?)
        })
        .title("a message that the window has evicted causes no gap if the archive has it"),
        archive_case("V4.6/reported-loss", hole)
            .title("a loss that a peer has reported stays a gap in a replay from the archive"),
        archive_case("V6.3/archive", |test, _| {
            has_http(test)?;
            let said = overflow(test)?;
            let since = format!("since={}", said.receipts[0].id());
            for query in [since, format!("last={}", test.limits().limit + 1)] {
                let call = Call::read(&test.channel).query(&query);
                has_texts(&call.lines(test)?, &said.texts[1..], &call)?;
            }
            Ok(())
        })
        .title("?since= and ?last= reach the archive"),
    ]
}

/// The specification does not list the units of a duration.
fn is_retention(text: &str) -> bool {
    let is_duration = text.starts_with(|first: char| first.is_ascii_digit())
        && text.ends_with(|last: char| last.is_ascii_alphabetic());
    is_duration || matches!(text, "off" | "latest" | "forever")
}

/// A retention in microseconds, if it is a duration in hours, days, weeks or years.
fn duration(retention: &str) -> Option<u64> {
    let units = [
        ('h', DAY / 24),
        ('d', DAY),
        ('w', 7 * DAY),
        ('y', 365 * DAY),
    ];
    units.into_iter().find_map(|(letter, unit)| {
        let count: u64 = retention.strip_suffix(letter)?.parse().ok()?;
        count.checked_mul(unit)
    })
}

/// The tester cannot wait for a message to expire, so a peer delivers an old one. Only replays
/// are checked, because S1.2 demands live delivery of a message of any age.
fn expired(test: &mut ServerTest, retention: &str) -> Judged {
    has_history(test, 2, 100)?;
    let mut link = test.link("peer")?;
    let ts = duration(retention).and_then(|it| link.now().checked_sub(it.checked_add(DAY)?));
    let why = format!("the tester cannot date a message before the retention {retention:?}");
    let ts = ts.ok_or(Stop::Skip(why))?;
    let mut alice = Member::join(test, "alice")?;
    link.join(&test.channel)?;
    let old = Name { ts, ..link.name() };
    link.tell(&old, "expired")?;
    link.tells("recent")?;
    let recent = Message::text("recent");
    let arrived = alice.next_that("the recent message", |it| it.message.equals(&recent));
    arrived.map_err(Stop::on_the_way)?;
    carol(test, json!({}))?.has_replayed(&["recent"])?;
    carol(test, json!({"start": 0}))?.has_replayed(&["recent"])
}

fn hole(test: &mut ServerTest, _retention: &str) -> Judged {
    let mut link = joined_link(test)?;
    let mut bob = Member::join(test, "bob")?;
    link.tells("before")?;
    let lost = link.name();
    report_loss(&mut link, &lost)?;
    link.tells("after")?;
    for text in ["before", "after"] {
        bob.receives(&Message::text(text))
            .map_err(Stop::on_the_way)?;
    }
    bob.session.leave();
    link.leave();
    let _said = overflow(test)?;
    let carol = carol(test, json!({"start": 0, "notices": ""}))?;
    match carol.replay.iter().any(is_gap_notice) {
        true => Ok(()),
        false => has_gap(&carol),
    }
}
