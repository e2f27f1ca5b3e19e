//! Losses, and how a client learns of them (history.md, V2).

use serde_json::json;

use super::deletion::delete;
use super::{carol, history_case, overflow};
use crate::case::{Case, Judged, holds};
use crate::cases::plain_http::has_deletion;
use crate::cases::plain_http::member::{Conversation, Enveloped, Member};
use crate::server_test::{ServerTest, random_digits, skip_if};
use crate::session::{Message, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        history_case("V2.1/not-stored", not_stored)
            .title("a message that is too large for the history is a loss")
            .alone(),
        history_case("V2.1/announcement", replaced_announcement)
            .title("a replaced announcement is not a loss"),
        history_case("V2.1/deleted", |test| {
            has_deletion(test)?;
            let said = Conversation::of(test, 3)?;
            delete(test, &said, 1)?;
            has_no_gap(&carol(test, json!({"since": said.receipts[0].id()}))?)
        })
        .title("a deleted message is not a loss"),
        history_case("V2.2/since", |test| {
            let said = overflow(test)?;
            let since = |nth: usize| carol(test, json!({"since": said.receipts[nth].id()}));
            learns_of(&since(0)?, &said.receipts[1])?;
            has_no_gap(&since(1)?)
        })
        .title("an evicted message causes a gap unless since covers it"),
        history_case("V2.2/start", |test| {
            let said = overflow(test)?;
            let start = |nth: usize| carol(test, json!({"start": said.receipts[nth].ts()}));
            learns_of(&start(1)?, &said.receipts[1])?;
            has_no_gap(&start(2)?)
        })
        .title("an evicted message causes a gap unless it is older than start"),
        history_case("V2.2/last", last).title(
            "an evicted message causes a gap unless it is older than the replay that last selects",
        ),
        history_case("V2.3/unknown-id", |test| {
            let _said = Conversation::of(test, 1)?;
            has_gap(&carol(test, json!({"since": unknown_id()}))?)
        })
        .title("an id that the server has never seen causes a gap"),
        history_case("V2.4/without-an-answer", without_an_answer)
            .title("a session that gets no answer learns of a gap by a notice"),
    ]
}

/// An id of a server that does not exist.
pub(super) fn unknown_id() -> String {
    format!("{}.7", &random_digits()[..12])
}

pub(super) fn is_gap_notice(frame: &Enveloped) -> bool {
    frame.is_notice() && frame.envelope["gap"] == true
}

pub(super) fn has_gap(member: &Member) -> Judged {
    let expected = format!("\"gap\":true in the answer for {member}");
    holds(
        member.answer["gap"] == true,
        expected,
        member.answer.to_string(),
    )
}

pub(super) fn has_no_gap(member: &Member) -> Judged {
    let expected = format!("no gap in the answer for {member}");
    holds(
        member.answer["gap"] != true,
        expected,
        member.answer.to_string(),
    )
}

/// Checks that the answer has a gap, unless an archive has supplied the lost message.
fn learns_of(member: &Member, lost: &Enveloped) -> Judged {
    match member.replay.iter().any(|it| it.id() == lost.id()) {
        true => Ok(()),
        false => has_gap(member),
    }
}

fn last(test: &mut ServerTest) -> Judged {
    let (said, limit) = (overflow(test)?, test.limits().limit);
    has_no_gap(&carol(test, json!({"last": limit}))?)?;
    // If the server has fewer messages than `last`, it chooses the start of the replay.
    let (carol, lost) = (carol(test, json!({"last": limit + 1}))?, &said.receipts[1]);
    match carol.answer["start"].as_u64() > Some(lost.ts()) {
        true => Ok(()),
        false => learns_of(&carol, lost),
    }
}

fn not_stored(test: &mut ServerTest) -> Judged {
    let size = test.limits().history_channel_bytes + 1;
    let why = format!("the case needs a message of {size} bytes, which is too large");
    skip_if(size > test.limits().max_message.min(64 << 20), why)?;
    let mut said = Conversation::of(test, 1)?;
    said.alice.session.connection().patience = test.time_for(size);
    let lost = said.alice.sends(&[Message::filler(size).frame()])?;
    learns_of(
        &carol(test, json!({"since": said.receipts[0].id()}))?,
        &lost[0],
    )
}

fn replaced_announcement(test: &mut ServerTest) -> Judged {
    let mut said = Conversation::of(test, 1)?;
    test.keeps(3, 100)?;
    for _ in 0..2 {
        Member::join(test, "bob")?.session.leave();
    }
    said.alice.says(&["hello"])?;
    has_no_gap(&carol(test, json!({"since": said.receipts[0].id()}))?)
}

fn without_an_answer(test: &mut ServerTest) -> Judged {
    let _said = Conversation::of(test, 1)?;
    let fields = json!({"since": unknown_id(), "notices": "", "sent": null});
    let mut carol = carol(test, fields)?;
    let frames = [carol.pending()?, carol.replay].concat();
    let is_told = frames.iter().any(is_gap_notice);
    holds(is_told, "the notice {\"gap\":true}", listed(&frames))
}
