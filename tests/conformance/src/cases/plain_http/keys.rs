//! Keys and senders (http.md, Q2).

use super::addresses::are_refused;
use super::call::{Call, Key, has_field, is_bearer_token};
use super::http_case;
use super::member::Member;
use crate::case::{Case, Judged, holds};
use crate::server_test::{ServerTest, skip_if};
use crate::wire::Response;

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q2.1/query", |test| is_valid(test, Key::Query))
            .title("?key= carries the key, and a plus sign in it stays a plus sign"),
        http_case("Q2.1/bearer", |test| {
            let why = "the key has characters that a Bearer token cannot contain";
            skip_if(!is_bearer_token(&test.key()?), why)?;
            is_valid(test, Key::Bearer)
        })
        .title("a Bearer token carries the key"),
        http_case("Q2.1/basic", |test| is_valid(test, Key::Basic("ann")))
            .title("the password of Basic authentication carries the key"),
        http_case("Q2.1/query-first", query_first)
            .title("?key= overrides the header Authorization"),
        http_case("Q2.2/ignores-keys", ignores_keys)
            .title("a server without keys ignores what is sent as a key"),
        http_case("Q2.3/name", |test| {
            let call = hello(test)
                .key(Key::Basic("bob"))
                .query("name=Ann+L%C3%A9e");
            is_sent_by(test, &call, "Ann Lée")
        })
        .title("?name= names the sender, even if the request has a user"),
        http_case("Q2.3/user", |test| {
            is_sent_by(test, &hello(test).key(Key::Basic("bob")), "bob")
        })
        .title("without ?name=, the user of Basic authentication is the sender"),
        http_case("Q2.3/default", default_sender)
            .title("without a name or a valid user, the sender is http"),
        http_case("Q2.3/400-name", invalid_names)
            .title("a name of 64 characters is accepted, and an invalid name gets 400"),
        http_case("Q2.4/401-missing", |test| {
            is_unauthorized(test, |call| call)
        })
        .title("publishing and reading without a key get 401"),
        http_case("Q2.4/401-unknown", |test| {
            is_unauthorized(test, |call| call.with("Authorization", "Bearer wrong"))
        })
        .title("publishing and reading with an unknown key get 401"),
    ]
}

fn hello(test: &ServerTest) -> Call {
    Call::post(&test.channel, "hello")
}

fn is_valid(test: &ServerTest, key: Key) -> Judged {
    test.key()?;
    hello(test).key(key).is_accepted(test)?;
    Call::read(&test.channel).key(key).lines(test).map(drop)
}

fn query_first(test: &mut ServerTest) -> Judged {
    test.key()?;
    let right = hello(test).key(Key::Query);
    right
        .with("Authorization", "Bearer wrong")
        .is_accepted(test)?;
    let wrong = hello(test).key(Key::Basic("ann")).query("key=wrong");
    wrong.gets(test, &[401]).map(drop)
}

fn ignores_keys(test: &mut ServerTest) -> Judged {
    skip_if(test.target().key.is_some(), "the server has a key")?;
    for call in [
        hello(test).query("key=any"),
        hello(test).with("Authorization", "Bearer any"),
        hello(test).with("Authorization", "Basic dXNlcjpwYXNz"),
    ] {
        call.is_accepted(test)?;
    }
    let read = Call::read(&test.channel).with("Authorization", "Bearer any");
    read.lines(test).map(drop)
}

fn is_sent_by(test: &ServerTest, call: &Call, uid: &str) -> Judged {
    let mut alice = Member::join(test, "alice")?;
    let answer = call.is_accepted(test)?;
    let entry = alice.next_that("the message", |it| it.id() == answer["id"])?;
    let expected = format!("a message with the uid {uid:?}");
    holds(entry.envelope["uid"] == uid, expected, entry.to_string())?;
    alice.session.leave();
    Ok(())
}

fn default_sender(test: &mut ServerTest) -> Judged {
    const TOO_LONG: &str = "a user whose name has more than the 64 characters of a chat name!";
    let why = "the server has a key, whose rule may name the sender";
    skip_if(test.target().key.is_some(), why)?;
    is_sent_by(test, &hello(test), "http")?;
    is_sent_by(test, &hello(test).key(Key::Basic(TOO_LONG)), "http")
}

fn invalid_names(test: &mut ServerTest) -> Judged {
    let named = |name: &str| hello(test).query(&format!("name={name}"));
    named(&"n".repeat(64)).is_accepted(test)?;
    let calls = [&"n".repeat(65), "ann:+lee", "ann%0Alee"].map(named);
    are_refused(test, calls, 400).map(drop)
}

pub(super) fn asks_for_bearer(response: &Response) -> bool {
    let challenges = response.all("WWW-Authenticate");
    let mut schemes = challenges.filter_map(|it| it.split_whitespace().next());
    schemes.any(|it| it.eq_ignore_ascii_case("Bearer"))
}

fn is_unauthorized(test: &ServerTest, change: fn(Call) -> Call) -> Judged {
    test.key()?;
    let calls = [hello(test), Call::read(&test.channel)].map(|it| change(it.key(Key::Nowhere)));
    for response in are_refused(test, calls, 401)? {
        let is_right = asks_for_bearer(&response);
        has_field(&response, "WWW-Authenticate", is_right, "Bearer")?;
    }
    Ok(())
}
