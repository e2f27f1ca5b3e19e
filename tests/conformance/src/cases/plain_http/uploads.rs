//! Messages that a member sends beside its session (http.md, Q6).

use serde_json::json;

use super::call::{Call, object_in, path};
use super::member::Member;
use super::{detection_channel, http_case};
use crate::case::{Case, Judged, holds};
use crate::cases::devices::{device, has_devices};
use crate::server_test::{ServerTest, random_digits, skip_if};

const BODY: &str = "a file\n";

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q6.1/once", once)
            .title("an upload is accepted once, and needs a token and a uid"),
        http_case("Q6.2/cancel", cancel).title("a cancelled upload is not accepted"),
        http_case("Q6.3/own-stub", own_stub).title("the device that uploads receives a stub"),
    ]
}

fn call(method: &'static str, channel: &str, token: &str) -> Call {
    Call::new(method, path(channel) + "/upload?uid=alice").with("Mles-Token", token)
}

/// Skips the case unless the server has uploads.
fn new_token(test: &ServerTest) -> Judged<String> {
    let response = call("GET", &detection_channel(), &random_digits()).send(test)?;
    skip_if(
        matches!(response.status, 404 | 405),
        "the server does not have uploads, an optional extension",
    )?;
    Ok(random_digits())
}

fn has_state(test: &ServerTest, method: &'static str, token: &str, state: &str) -> Judged {
    let answer = object_in(&call(method, &test.channel, token).gets(test, &[200])?.body)?;
    holds(
        answer["state"] == state,
        format!("the state {state} after {method}"),
        answer.to_string(),
    )
}

fn once(test: &mut ServerTest) -> Judged {
    let (token, mut bob) = (new_token(test)?, Member::join(test, "bob")?);
    let bare = Call::new("POST", path(&test.channel) + "/upload").body("refused");
    bare.clone().query("uid=alice").gets(test, &[400])?;
    bare.with("Mles-Token", &token).gets(test, &[400])?;
    let upload = call("POST", &test.channel, &token).body(BODY);
    upload.is_accepted(test)?;
    upload.gets(test, &[409])?;
    let frames = bob.pending()?;
    let copies = frames
        .iter()
        .filter(|frame| frame.message.payload == BODY.as_bytes())
        .count();
    holds(
        copies == 1,
        "bob receives the unchanged body once",
        format!("{copies} copies"),
    )?;
    has_state(test, "DELETE", &token, "accepted")
}

fn cancel(test: &mut ServerTest) -> Judged {
    let token = new_token(test)?;
    has_state(test, "GET", &token, "open")?;
    has_state(test, "DELETE", &token, "cancelled")?;
    call("POST", &test.channel, &token)
        .body(BODY)
        .gets(test, &[409])?;
    has_state(test, "GET", &token, "cancelled")
}

fn own_stub(test: &mut ServerTest) -> Judged {
    let token = new_token(test)?;
    has_devices(test)?;
    let mut alice = Member::with(test, "alice", device("phone"))?;
    let answer = call("POST", &test.channel, &token)
        .query("device=phone")
        .body(BODY)
        .is_accepted(test)?;
    let stub = alice.next_that("a stub", |frame| answer["id"] == frame.id())?;
    let is_stub = stub.envelope["size"] == json!(BODY.len()) && stub.message.payload.is_empty();
    holds(
        is_stub,
        "a stub with the size of the upload",
        stub.to_string(),
    )
}
