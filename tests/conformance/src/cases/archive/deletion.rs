//! Deleting messages, and single messages over HTTP (history.md, V3, V6.4 and V6.5).

use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

use super::gaps::unknown_id;
use super::{carol, detect};
use crate::case::{Case, Judged, Stop, case, holds};
use crate::cases::plain_http::call::{Call, has_field, has_status, has_texts};
use crate::cases::plain_http::has_deletion;
use crate::cases::plain_http::member::{Conversation, Enveloped, Member};
use crate::server_test::{ServerTest, skip_if};
use crate::session::{Message, listed};
use crate::transcript::shown;

pub(super) fn cases() -> Vec<Case> {
    vec![
        deletion_case("V3.1/removed", removed)
            .title("a deleted message is neither replayed nor read over HTTP"),
        deletion_case("V3.2/own-token", |test| {
            let said = Conversation::of(test, 1)?;
            request(
                test,
                said.receipts[0].id(),
                Some(&said.alice.token),
                DELETED,
            )
        })
        .title("the token that has sent a message may delete it"),
        deletion_case("V3.2/403-other-token", other_tokens)
            .title("a request without the sender's token gets 403, and deletes nothing"),
        deletion_case("V3.3/notice", notice).title("a session with notices learns of a deletion"),
        deletion_case("V3.3/only-on-request", |test| {
            let mut said = Conversation::of(test, 1)?;
            delete(test, &said, 0)?;
            let came = said.alice.pending()?;
            holds(came.is_empty(), "alice receives no notice", listed(&came))
        })
        .title("a session without notices gets no notice"),
        deletion_case("V3.3/outdated-state", outdated_state)
            .title("a replay begins with the deletions if the client's state is outdated"),
        deletion_case("V3.3/no-ranges-without-since", |test| {
            let said = Conversation::of(test, 2)?;
            delete(test, &said, 0)?;
            let notice = first_notice(&carol(test, json!({"notices": ""}))?)?;
            let is_right = ranges(&notice).is_empty() && notice.envelope["state"] != "";
            holds(is_right, "a state without ranges", notice.to_string())
        })
        .title("a client without since gets the state, but no ranges"),
        deletion_case("V3.4/counts-as-accepted", counts_as_accepted)
            .title("a deleted message still counts for the number of accepted messages"),
        deletion_case("V3.6/state", state)
            .title("the state is the exclusive or of the digests of a channel's deletions"),
        deletion_case("V6.4/payload", payload)
            .title("a message's address returns its payload as an attachment with an ETag"),
        deletion_case("V6.4/range", range)
            .title("a request with Range gets that part of a payload"),
        deletion_case("V6.4/404-unknown", |test| {
            let _said = Conversation::of(test, 1)?;
            let call = Call::message("GET", &test.channel, &unknown_id());
            call.gets(test, &[404]).map(drop)
        })
        .title("an unknown message gets 404"),
        deletion_case("V6.4/410-deleted", |test| {
            let said = Conversation::of(test, 2)?;
            delete(test, &said, 0)?;
            let call = Call::message("GET", &test.channel, said.receipts[0].id());
            call.gets(test, &[410]).map(drop)
        })
        .title("a deleted message gets 410"),
        deletion_case("V6.5/repeated", |test| {
            let said = Conversation::of(test, 2)?;
            delete(test, &said, 0)?;
            request(
                test,
                said.receipts[0].id(),
                Some(&said.alice.token),
                DELETED,
            )
        })
        .title("deleting a message again succeeds"),
        deletion_case("V6.5/404-unknown", |test| {
            let said = Conversation::of(test, 1)?;
            request(test, &unknown_id(), Some(&said.alice.token), &[404])
        })
        .title("deleting an unknown message gets 404"),
    ]
}

/// A case that is skipped unless the server has the history extension with deletion.
pub(super) fn deletion_case(name: &str, run: fn(&mut ServerTest) -> Judged) -> Case {
    case(name, move |test| {
        detect(test)?;
        has_deletion(test)?;
        run(test)
    })
}

/// The statuses of an applied deletion (V6.5).
const DELETED: &[u16] = &[204, 202];

/// Asks the server to delete a message, and checks the status.
fn request(test: &ServerTest, id: &str, token: Option<&str>, statuses: &[u16]) -> Judged {
    let call = Call::message("DELETE", &test.channel, id);
    let call = token
        .into_iter()
        .fold(call, |call, it| call.with("Mles-Token", it));
    let response = call.send(test)?;
    skip_if(response.status == 429, super::DELETIONS_LIMITED)?;
    has_status(&response, statuses, call)
}

/// Deletes one of alice's messages, on the way to what the case checks.
pub(super) fn delete(test: &ServerTest, said: &Conversation, nth: usize) -> Judged {
    let (id, token) = (said.receipts[nth].id(), &said.alice.token);
    request(test, id, Some(token), DELETED).map_err(Stop::on_the_way)
}

/// The SERVER and the NUMBER of an id.
pub(super) fn parts(id: &str) -> (&str, u64) {
    let (server, number) = id.split_once('.').unwrap_or_default();
    (server, number.parse().unwrap_or_default())
}

pub(super) fn contains(range: &Value, id: &str) -> bool {
    let (server, number) = parts(id);
    let bounds = range["low"].as_u64().zip(range["high"].as_u64());
    range["server"] == server && bounds.is_some_and(|(low, high)| (low..=high).contains(&number))
}

fn ranges(notice: &Enveloped) -> &[Value] {
    notice.envelope["deleted"]
        .as_array()
        .map_or(&[], Vec::as_slice)
}

pub(super) fn is_deletion_notice(frame: &Enveloped) -> bool {
    frame.is_notice() && frame.envelope["state"].is_string()
}

/// Checks that a notice has the second of three messages in its ranges, and neither of the others.
pub(super) fn deletes_the_second(notice: &Enveloped, said: &Conversation) -> Judged {
    let is_deleted = |it: &Enveloped| ranges(notice).iter().any(|range| contains(range, it.id()));
    let is_right = said
        .receipts
        .iter()
        .map(is_deleted)
        .eq([false, true, false]);
    let expected = format!("a notice that deletes only {:?}", said.receipts[1].id());
    holds(is_right, expected, notice.to_string())
}

/// The notice with which a replay has to begin.
fn first_notice(member: &Member) -> Judged<Enveloped> {
    let notice = member.replay.first().filter(|it| is_deletion_notice(it));
    let expected = format!("the replay for {member} begins with a notice of deletions");
    notice
        .cloned()
        .ok_or_else(|| Stop::fail(expected, listed(&member.replay)))
}

fn removed(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 3)?;
    delete(test, &said, 1)?;
    let others = [&said.texts[0], &said.texts[2]];
    carol(test, json!({}))?.has_replayed(&others)?;
    carol(test, json!({"last": 10}))?.has_replayed(&others)?;
    let call = Call::read(&test.channel);
    has_texts(&call.lines(test)?, &others, &call)
}

fn other_tokens(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 1)?;
    let other = carol(test, json!({"notices": ""})).map_err(Stop::on_the_way)?;
    let why = "the key may delete the messages of others";
    skip_if(other.answer["moderate"] == true, why)?;
    for token in [None, Some(&*other.token)] {
        request(test, said.receipts[0].id(), token, &[403])?;
    }
    Member::join(test, "dave")?.has_replayed(&said.texts)
}

fn notice(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 3)?;
    let mut carol = carol(test, json!({"notices": ""}))?;
    delete(test, &said, 1)?;
    let notice = carol.next_that("a notice of the deletion", is_deletion_notice)?;
    deletes_the_second(&notice, &said)
}

fn outdated_state(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 3)?;
    delete(test, &said, 1)?;
    let join = |state: &Value| {
        carol(
            test,
            json!({"since": said.receipts[2].id(), "notices": state}),
        )
    };
    let notice = first_notice(&join(&json!(""))?)?;
    deletes_the_second(&notice, &said)?;
    deletes_the_second(&first_notice(&join(&json!("0123456789abcdef"))?)?, &said)
}

fn counts_as_accepted(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 2)?;
    delete(test, &said, 1)?;
    said.alice.session.leave();
    let again = Member::with(test, "alice", json!({"entries": said.alice.token}))?;
    let is_right = again.answer["accepted"] == 2;
    holds(is_right, "\"accepted\":2", again.answer.to_string())
}

/// The digest of a deletion (V3.6).
fn digest_of(range: &Value, channel: &str) -> u64 {
    let server = range["server"].as_str().unwrap_or_default();
    let text = format!("{server} {} {} {channel}", range["low"], range["high"]);
    let hash = digest(&SHA256, text.as_bytes());
    u64::from_be_bytes(hash.as_ref().first_chunk().copied().unwrap_or_default())
}

fn state(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    delete(test, &said, 0)?;
    delete(test, &said, 2)?;
    let carol = carol(test, json!({"since": said.receipts[3].id(), "notices": ""}))?;
    first_notice(&carol).map_err(Stop::on_the_way)?;
    let notices = Vec::from_iter(carol.replay.iter().filter(|it| is_deletion_notice(it)));
    let all = notices.iter().flat_map(|it| ranges(it));
    let state = all.fold(0, |state, range| state ^ digest_of(range, &test.channel));
    let state = format!("{state:016x}");
    let last = notices.last().and_then(|it| it.envelope["state"].as_str());
    let is_right = last.is_some_and(|it| it.eq_ignore_ascii_case(&state));
    holds(is_right, format!("the state {state:?}"), listed(&notices))
}

/// Lets alice send a message, and returns the request for its payload.
fn download(test: &ServerTest, message: &Message) -> Judged<Call> {
    let receipts = Member::join(test, "alice")?.sends(&[message.frame()])?;
    Ok(Call::message("GET", &test.channel, receipts[0].id()))
}

fn payload(test: &mut ServerTest) -> Judged {
    for message in [
        Message::text("<p>grüße</p>"),
        Message::binary([0, 0xff, 10]),
    ] {
        let response = download(test, &message)?.gets(test, &[200])?;
        holds(
            response.body == message.payload,
            shown(&message.payload),
            shown(&response.body),
        )?;
        let disposition = response.field("Content-Disposition").unwrap_or_default();
        let is_attachment = disposition.to_ascii_lowercase().starts_with("attachment");
        has_field(
            &response,
            "Content-Disposition",
            is_attachment,
            "attachment",
        )?;
        let has_tag = response.field("ETag").is_some_and(|it| it.ends_with('"'));
        has_field(&response, "ETag", has_tag, "a tag in quotes")?;
    }
    Ok(())
}

fn range(test: &mut ServerTest) -> Judged {
    let call = download(test, &Message::binary("0123456789"))?;
    let response = call.with("Range", "bytes=2-4").gets(test, &[206])?;
    holds(response.body == b"234", "\"234\"", shown(&response.body))?;
    let is_right = ["bytes 2-4/10", "bytes 2-4/*"]
        .iter()
        .any(|it| response.lists("Content-Range", it));
    has_field(&response, "Content-Range", is_right, "bytes 2-4/10")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_is_that_of_the_specifications_example() {
        let range = json!({"server": "4f1c09ab77e2", "low": 90, "high": 90});
        assert_eq!(digest_of(&range, "orders"), 0xc95b_0924_24ee_928a);
    }
}
