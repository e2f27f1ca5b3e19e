//! Deletions and losses on links between servers (history.md, V5).

use serde_json::{Value, json};

use super::deletion::{
    contains, delete, deletes_the_second, deletion_case, is_deletion_notice, parts,
};
use super::gaps::is_gap_notice;
use super::{carol, history_case, overflow};
use crate::case::{Case, Judged, Stop, holds};
use crate::cases::plain_http::member::{Conversation, Member, with_fields};
use crate::link::{Heard, Kind, Link, Name};
use crate::server_test::{ServerTest, random_digits, skip_if};
use crate::session::{Message, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        history_case("V3.1/arrives-later", arrives_later)
            .title("a message that arrives after its deletion is dropped"),
        history_case("V5.1/not-without-a-key", not_without_a_key)
            .title("a server that accepts peers without a key does not announce the extension"),
        deletion_case("V5.1/only-if-both", only_if_both)
            .title("a peer without the extension gets none of its frames"),
        history_case("V5.2/digest-first", |test| {
            digest_from(&mut greeted_link(test)?).map(drop)
        })
        .title("the first frame of a link is the digest of the deletion log"),
        deletion_case("V5.2/new-deletion", |test| {
            let mut link = link(test)?;
            let said = Conversation::of(test, 1)?;
            delete(test, &said, 0)?;
            hears_deletion(test, &mut link, &said)
        })
        .title("a peer gets a new deletion, even if it has not joined the channel"),
        deletion_case("V5.2/whole-log", whole_log)
            .title("a peer with another digest gets the earlier deletions"),
        history_case("V5.2/from-a-peer", from_a_peer)
            .title("a peer's deletion removes the message, and reaches the members"),
        history_case("V5.3/reports-a-loss", reports_a_loss)
            .title("a peer learns of evicted messages before it gets later ones"),
        history_case("V5.3/tells-members", |test| {
            let (mut link, mut carol) = with_a_message(test, joined_link(test)?)?;
            let lost = link.name();
            report_loss(&mut link, &lost)?;
            carol.next_that(GAP_NOTICE, is_gap_notice).map(drop)
        })
        .title("a loss that a peer reports becomes a notice for the members"),
        history_case("V5.3/already-accepted", already_accepted)
            .title("a loss whose number the server has accepted is ignored"),
        history_case("V5.3/older-message-follows", |test| {
            let (mut link, mut carol) = with_a_message(test, joined_link(test)?)?;
            let (older, lost) = (link.name(), link.name());
            report_loss(&mut link, &lost)?;
            link.tell(&older, "older")?;
            carol.receives(&Message::text("older")).map(drop)
        })
        .title("a message below a reported loss is still accepted"),
        history_case("V5.4/skipped-number", |test| {
            let mut link = test.link("peer")?;
            link.join(&test.channel)?;
            let (mut link, mut carol) = with_a_message(test, link)?;
            link.name();
            link.tells("after a skipped number")?;
            carol.next_that(GAP_NOTICE, is_gap_notice).map(drop)
        })
        .title("on a link without the extension, a skipped number is a loss")
        .should(),
    ]
}

const GAP_NOTICE: &str = "the notice {\"gap\":true}";

const NOT_ON_LINKS: &str = "the server does not have the history extension on links, which is \
                            optional: its handshake has no \"history\":1";

/// A link whose handshake has announced the extension, whatever the server has replied.
fn announcing_link(test: &ServerTest) -> Judged<Link> {
    let mut link = test.peer("peer")?;
    let handshake = link.handshake().to_string();
    link.say(with_fields(&handshake, &json!({"history": 1})))?;
    let reply = link.greeted("a handshake in reply");
    reply.map_err(Stop::on_the_way)?;
    // A frame without a channel counts as a path, and would be skipped.
    link.hears_paths = true;
    Ok(link)
}

/// A link on which both handshakes have announced the extension. Otherwise the case is skipped.
fn greeted_link(test: &ServerTest) -> Judged<Link> {
    let link = announcing_link(test)?;
    skip_if(link.hello["history"] != 1, NOT_ON_LINKS).map(|()| link)
}

fn digest_from(link: &mut Link) -> Judged<String> {
    const EXPECTED: &str = "the digest of the deletion log, in 16 hexadecimal digits";
    let (_, first) = link.until(EXPECTED, |it| it.head.get("path").is_none())?;
    let digest = first.head["deletions"].as_str().unwrap_or_default();
    let is_digest = digest.len() == 16 && digest.bytes().all(|it| it.is_ascii_hexdigit());
    let is_right = is_digest && first.head["uid"] == link.server() && first.head["peer"] == true;
    holds(is_right, EXPECTED, first.to_string()).map(|()| digest.to_owned())
}

/// Sends a frame of the extension, which has the tester's uid and these further fields.
fn say(link: &mut Link, fields: &Value) -> Judged {
    let start = format!(r#"{{"uid":"{}","peer":true}}"#, link.uid);
    link.say(with_fields(&start, fields))
}

/// A link with the extension. The tester repeats the server's digest, so that it gets no log.
fn link(test: &ServerTest) -> Judged<Link> {
    let mut link = greeted_link(test)?;
    let digest = digest_from(&mut link).map_err(Stop::on_the_way)?;
    say(&mut link, &json!({"deletions": digest}))?;
    Ok(link)
}

/// Joins the channel of the case, and returns the frames of that channel before `done`.
fn join(test: &ServerTest, link: &mut Link, have: &Value) -> Judged<Vec<Heard>> {
    link.say(link.join_of(&test.channel, have))?;
    let done = link.until("`done`", |it| it.is(Kind::Done, &test.channel));
    let (mut frames, _) = done.map_err(Stop::on_the_way)?;
    frames.retain(|it| it.channel() == test.channel);
    Ok(frames)
}

/// A link with the extension, on which the channel of the case is joined.
pub(super) fn joined_link(test: &ServerTest) -> Judged<Link> {
    let mut link = link(test)?;
    join(test, &mut link, &json!({})).map(|_| link)
}

pub(super) fn report_loss(link: &mut Link, lost: &Name) -> Judged {
    let losses = json!({&lost.node: [lost.seq, lost.ts]});
    say(link, &json!({"channel": lost.channel, "lost": losses}))
}

/// Sends the deletion of the message with this id and time.
fn send_deletion(test: &ServerTest, link: &mut Link, id: &str, newest: u64) -> Judged {
    let (server, number) = parts(id);
    let range = json!({"server": server, "low": number, "high": number});
    let ts = link.now().max(newest);
    let fields = json!({"channel": test.channel, "deleted": range, "ts": ts, "newest": newest});
    say(link, &fields)
}

/// Returns the link, and a member with `notices` who has received one message over it.
fn with_a_message(test: &ServerTest, mut link: Link) -> Judged<(Link, Member)> {
    let mut carol = carol(test, json!({"notices": ""})).map_err(Stop::on_the_way)?;
    // A server need not report a loss from before her start (V2.4).
    link.date_after(carol.answer["start"].as_u64().unwrap_or(0));
    link.tells("first")?;
    let first = carol.receives(&Message::text("first"));
    first.map_err(Stop::on_the_way).map(|_| (link, carol))
}

fn arrives_later(test: &mut ServerTest) -> Judged {
    let (mut link, mut carol) = with_a_message(test, joined_link(test)?)?;
    let name = link.name();
    let id = format!("{}.{}", &name.node[..12], name.seq);
    send_deletion(test, &mut link, &id, name.ts)?;
    link.tell(&name, "deleted")?;
    link.tells("next")?;
    carol.receives(&Message::text("next")).map(drop)
}

fn not_without_a_key(test: &mut ServerTest) -> Judged {
    skip_if(!test.peer_key()?.is_empty(), "the server has a peer key")?;
    let hello = announcing_link(test)?.hello;
    let expected = "a handshake without \"history\":1";
    holds(hello["history"] != 1, expected, hello.to_string())
}

fn only_if_both(test: &mut ServerTest) -> Judged {
    let mut link = test.link("peer")?;
    link.hears_paths = true;
    let said = Conversation::of(test, 1)?;
    delete(test, &said, 0)?;
    link.say(link.join_of(&test.channel, &json!({})))?;
    let is_of_extension = |frame: &Heard| {
        let names = ["deletions", "deleted", "lost"];
        names.iter().any(|name| frame.head.get(name).is_some())
    };
    let last = link.until("`done`", |it| {
        it.is(Kind::Done, &test.channel) || is_of_extension(it)
    });
    let (_, last) = last.map_err(Stop::on_the_way)?;
    holds(
        !is_of_extension(&last),
        "no frame of the extension",
        last.to_string(),
    )
}

/// Waits for the deletion of alice's first message, and checks its frame.
fn hears_deletion(test: &ServerTest, link: &mut Link, said: &Conversation) -> Judged {
    let is_it = |it: &Heard| it.channel() == test.channel && it.head.get("deleted").is_some();
    let (_, frame) = link.until("the deletion", is_it)?;
    let (head, message) = (&frame.head, &said.receipts[0]);
    let is_right = contains(&head["deleted"], message.id())
        && head["newest"] == message.ts()
        && head["ts"].is_u64()
        && head["uid"] == link.server()
        && head["peer"] == true;
    let (id, ts) = (message.id(), message.ts());
    let expected = format!("a deletion of {id:?} with uid, peer, ts, and {ts} as newest");
    holds(is_right, expected, frame.to_string())
}

fn whole_log(test: &mut ServerTest) -> Judged {
    test.peer_key()?;
    let said = Conversation::of(test, 1)?;
    delete(test, &said, 0)?;
    let mut link = greeted_link(test)?;
    say(&mut link, &json!({"deletions": random_digits()}))?;
    hears_deletion(test, &mut link, &said)
}

fn from_a_peer(test: &mut ServerTest) -> Judged {
    let mut link = link(test)?;
    let said = Conversation::of(test, 3)?;
    let mut member = carol(test, json!({"notices": ""})).map_err(Stop::on_the_way)?;
    send_deletion(
        test,
        &mut link,
        said.receipts[1].id(),
        said.receipts[1].ts(),
    )?;
    let notice = member.next_that("a notice of the deletion", is_deletion_notice)?;
    deletes_the_second(&notice, &said)?;
    member.session.leave();
    carol(test, json!({}))?.has_replayed(&[&said.texts[0], &said.texts[2]])
}

fn reports_a_loss(test: &mut ServerTest) -> Judged {
    test.peer_key()?;
    // The link opens afterwards, because it would answer no pings during the overflow (U1.6).
    let said = overflow(test)?;
    let mut link = link(test)?;
    let [had, lost] = [0, 1].map(|nth| parts(said.receipts[nth].id()).1);
    let origin = link.server();
    let mut frames = join(test, &mut link, &json!({&origin: had}))?;
    let later = frames
        .iter()
        .position(|it| it.kind == Kind::Message && it.seq() > lost);
    frames.truncate(later.map_or(frames.len(), |index| index + 1));
    // A server with an archive may supply the message instead.
    let is_told = frames.iter().any(|it| {
        let is_supplied = it.kind == Kind::Message && it.seq() == lost;
        is_supplied || it.head["lost"][&origin][0] == lost
    });
    let expected = format!("a loss of number {lost} before any later message");
    holds(is_told, expected, listed(&frames))
}

fn already_accepted(test: &mut ServerTest) -> Judged {
    let (mut link, mut carol) = with_a_message(test, joined_link(test)?)?;
    let accepted = link.name();
    link.tell(&accepted, "second")?;
    report_loss(&mut link, &accepted)?;
    link.tells("third")?;
    let third = Message::text("third");
    let frame = carol.next_that("the third message", |it| {
        is_gap_notice(it) || it.message.equals(&third)
    });
    let frame = frame.map_err(Stop::on_the_way)?;
    holds(
        !is_gap_notice(&frame),
        "no notice of a gap",
        frame.to_string(),
    )
}
