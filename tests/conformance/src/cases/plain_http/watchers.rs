//! Sessions that read a channel without joining it (http.md, Q4).

use serde_json::json;

use super::http_case;
use super::member::{Conversation, Member};
use crate::case::{Case, Judged, holds};
use crate::server_test::ServerTest;
use crate::session::{Message, listed};

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q4.1/not-announced", not_announced)
            .title("a watcher receives messages, and is not announced"),
        http_case("Q4.1/takes-no-uid", takes_no_uid)
            .title("a member and watchers can have the same uid"),
        http_case("Q4.1/1002-message", sends)
            .title("a watcher that sends a message is closed with 1002"),
        http_case("Q4.1/other-type", other_types)
            .title("a watch that is not a whole number is ignored"),
        http_case("Q4.2/newest", newest)
            .title("the replay of a watcher has only the newest messages"),
        http_case("Q4.2/since", since)
            .title("the replay of a watcher lacks everything before the entry that since names"),
    ]
}

fn watch(test: &ServerTest, uid: &str, count: u64) -> Judged<Member> {
    Member::with(test, uid, json!({"watch": count}))
}

fn not_announced(test: &mut ServerTest) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    let mut watcher = watch(test, "watcher", 0)?;
    let came = alice.pending()?;
    holds(came.is_empty(), "alice receives nothing", listed(&came))?;
    watcher.receives(&Message::text("marker")).map(drop)
}

fn takes_no_uid(test: &mut ServerTest) -> Judged {
    let earlier = watch(test, "alice", 0)?;
    let mut member = Member::with(test, "alice", json!({}))?;
    let later = watch(test, "alice", 0)?;
    member.session.say("hello")?;
    for mut watcher in [earlier, later] {
        watcher.receives(&Message::text("hello"))?;
    }
    Ok(())
}

fn sends(test: &mut ServerTest) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    let mut watcher = watch(test, "watcher", 0)?;
    watcher.session.say("hello")?;
    watcher.session.closed(1002)?;
    let came = alice.pending()?;
    holds(came.is_empty(), "alice receives nothing", listed(&came))
}

fn other_types(test: &mut ServerTest) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    for (uid, value) in [("bob", json!("1")), ("carol", json!(true))] {
        let mut member = Member::with(test, uid, json!({"watch": value}))?;
        member.session.say(uid)?;
        alice.receives(&Message::text(uid))?;
    }
    Ok(())
}

fn newest(test: &mut ServerTest) -> Judged {
    let texts = Conversation::of(test, 4)?.texts;
    for (count, first) in [(2, 2), (0, 4), (5, 0)] {
        watch(test, "watcher", count)?.has_replayed(&texts[first..])?;
    }
    Ok(())
}

fn since(test: &mut ServerTest) -> Judged {
    let said = Conversation::of(test, 4)?;
    let fields = json!({"watch": 10, "since": said.receipts[1].id()});
    let watcher = Member::with(test, "watcher", fields)?;
    // Leaving out the named entry itself is only a SHOULD (E2.1).
    let with_it = watcher.has_replayed(&said.texts[1..]);
    with_it.or_else(|_| watcher.has_replayed(&said.texts[2..]))
}
