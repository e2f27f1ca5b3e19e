//! Where a replay starts, and stubs (history.md, V1).

use serde_json::json;

use super::{carol, history_case};
use crate::case::{Case, Judged, holds};
use crate::cases::plain_http::has_history;
use crate::cases::plain_http::member::{Conversation, Member, with_fields};
use crate::server_test::ServerTest;
use crate::session::{Message, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        history_case("V1.1/last", last)
            .title("with last, the replay starts at the Nth newest message"),
        history_case("V1.1/without-entries", last_without_entries)
            .title("last also applies to a client without entries"),
        history_case("V1.1/no-earlier-entry", |test| {
            let _said = Conversation::of(test, 2)?;
            has_only_messages(&carol(test, json!({"last": 1}))?)
        })
        .title("with last, the replay has no earlier announcement"),
        history_case("V1.2/start", start).title(
            "with start, the replay has the entries from that time on that since does not cover",
        ),
        history_case("V1.2/later-start", later_start)
            .title("with both last and start, the later starting point applies"),
        history_case("V1.2/watcher", |test| {
            let said = Conversation::of(test, 4)?;
            let fields = json!({"start": said.receipts[0].ts(), "watch": 2});
            carol(test, fields)?.has_replayed(&said.texts[2..])
        })
        .title("watch limits a replay that has a start"),
        history_case("V1.3/stubs", stubs)
            .title("a stub with size and kind replaces each larger message of the replay"),
        history_case("V1.3/not-live", |test| {
            let mut alice = Member::join(test, "alice")?;
            let mut carol = carol(test, json!({"stubs": 0}))?;
            alice.says(&["hello"])?;
            carol.receives(&Message::text("hello")).map(drop)
        })
        .title("a stub never replaces a live message"),
        history_case("V1.4/start-and-keep", start_and_keep)
            .title("each of the four header fields adds start and keep to the answer"),
        history_case("V1.4/complete-from-start", complete_from_start)
            .title("the replay has exactly the messages from the answer's start on"),
    ]
}

fn last(test: &mut ServerTest) -> Judged {
    let texts = Conversation::of(test, 4)?.texts;
    for (count, first) in [(2, 2), (0, 4), (5, 0)] {
        carol(test, json!({"last": count}))?.has_replayed(&texts[first..])?;
    }
    Ok(())
}

fn last_without_entries(test: &mut ServerTest) -> Judged {
    let texts = Conversation::of(test, 3)?.texts;
    let (mut carol, mark) = (test.open("carol")?, test.marker());
    let fields = json!({"last": 1, "live": mark});
    carol.say(&with_fields(&test.header("carol"), &fields))?;
    let (replay, expected) = (carol.until(&mark)?, Message::text(&texts[2]));
    let is_right = matches!(&replay[..], [only] if only.equals(&expected));
    holds(is_right, format!("a replay of {expected}"), listed(&replay))
}

/// Checks that a replay lacks the announcement of alice, which precedes her messages.
fn has_only_messages(member: &Member) -> Judged {
    let is_right = member.replay.iter().all(|it| {
        let announcement = Message::announcement("alice", &member.session.channel);
        !it.message.equals(&announcement)
    });
    let expected = format!("the replay for {member} has no entry before its start");
    holds(is_right, expected, listed(&member.replay))
}

fn start(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    let second = said.receipts[1].ts();
    for (fields, first) in [
        (json!({"start": second}), 1),
        (json!({"start": second + 1}), 2),
        (json!({"start": second, "since": said.receipts[0].id()}), 1),
    ] {
        let carol = carol(test, fields)?;
        carol.has_replayed(&said.texts[first..])?;
        has_only_messages(&carol)?;
    }
    Ok(())
}

fn later_start(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    for (last, start) in [(2, 0), (4, 2)] {
        let fields = json!({"last": last, "start": said.receipts[start].ts()});
        carol(test, fields)?.has_replayed(&said.texts[2..])?;
    }
    Ok(())
}

fn stubs(test: &mut ServerTest) -> Judged {
    has_history(test, 3, 100)?;
    let messages = [
        Message::text("four"),
        Message::text("fünf"),
        Message::binary([7; 6]),
    ];
    let frames = messages.each_ref().map(Message::frame);
    let receipts = Member::join(test, "alice")?.sends(&frames)?;
    let carol = carol(test, json!({"stubs": 4}))?;
    let replayed = |nth: usize| carol.replay.iter().find(|it| it.id() == receipts[nth].id());
    let is_whole = replayed(0).is_some_and(|it| it.message.equals(&messages[0]));
    holds(
        is_whole,
        "the message of 4 bytes itself",
        listed(&carol.replay),
    )?;
    for (nth, size, kind) in [(1, 5, "text"), (2, 6, "binary")] {
        let is_stub = replayed(nth).is_some_and(|stub| {
            let fields = json!([
                stub.envelope["size"],
                stub.envelope["kind"],
                stub.envelope["uid"]
            ]);
            stub.message.equals(&Message::text("")) && fields == json!([size, kind, "alice"])
        });
        let expected =
            format!("a text frame without a payload, with size {size} and kind {kind:?}");
        holds(is_stub, expected, listed(replayed(nth).as_slice()))?;
    }
    Ok(())
}

fn start_and_keep(test: &mut ServerTest) -> Judged {
    for fields in [
        json!({"last": 1}),
        json!({"start": 1}),
        json!({"stubs": 1}),
        json!({"notices": ""}),
    ] {
        let carol = carol(test, fields)?;
        let is_right = carol.answer["start"].is_u64() && carol.answer["keep"].is_string();
        let expected = format!("start and keep in the answer for {carol}");
        holds(is_right, expected, carol.answer.to_string())?;
    }
    Ok(())
}

fn complete_from_start(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    let (omitted, first) = (said.receipts[1].ts(), said.receipts[2].ts());
    for fields in [json!({"last": 2}), json!({"start": first})] {
        let carol = carol(test, fields)?;
        let start = carol.answer["start"].as_u64();
        let expected = format!("a start above {omitted} and up to {first} for {carol}");
        let is_right = start.is_some_and(|it| omitted < it && it <= first);
        holds(is_right, expected, carol.answer.to_string())?;
    }
    Ok(())
}
