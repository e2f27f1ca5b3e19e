//! Addresses, redirects and CORS (http.md, Q1).

use super::call::{Call, Key, has_field, path};
use super::formats::{decoded, encoded};
use super::member::Member;
use super::{has_deletion, http_case};
use crate::case::{Case, Judged, Stop, case, holds};
use crate::server_test::{ServerTest, random_digits};
use crate::session::{Message, listed};
use crate::wire::Response;

pub(super) fn cases() -> Vec<Case> {
    vec![
        http_case("Q1.1/percent-encoding", |test| {
            let channel = format!("{} ä/a+b%41", test.channel);
            reaches(test, &path(&channel), &channel)
        })
        .title("the channel is percent-decoded once, and a plus sign stays a plus sign"),
        http_case("Q1.1/typed-name", |test| {
            let typed = format!(" \u{200b}{} a\u{308}\t", test.channel);
            reaches(test, &path(&typed), &format!("{} ä", test.channel))
        })
        .title("the channel is normalized to NFC, and loses invisible characters at its ends"),
        http_case("Q1.1/final-slash", |test| {
            reaches(test, &(path(&test.channel) + "/"), &test.channel)
        })
        .title("a slash at the end of the path is ignored"),
        http_case("Q1.1/404-other-path", other_paths)
            .title("an empty name, and an unknown path after the name, get 404"),
        http_case("Q1.1/405-messages", publishing_to_messages)
            .title("POST and PUT to /messages get 405"),
        http_case("Q1.1/400-name", invalid_names)
            .title("a name that no header could carry gets 400"),
        http_case("Q1.2/link-to-the-chat", |test| {
            redirects_to_channel(test, &visit(test), &test.channel)
        })
        .title("GET /mles/CHANNEL gets 303 with a relative link to the channel")
        .should(),
        http_case("Q1.2/login-of-a-proxy", |test| {
            let call = visit(test).with("Accept", "text/html,*/*;q=0.8");
            let call = call.with("Authorization", "Basic dXNlcjpwYXNz");
            redirects_to_channel(test, &call, &test.channel)
        })
        .title("a browser that sends Basic authentication still gets the link")
        .should(),
        http_case("Q1.2/405-sender", senders)
            .title("a GET request that tries to publish gets 405, and publishes nothing"),
        http_case("Q1.4/any-origin", any_origin)
            .title("answers and refusals allow any origin")
            .should(),
        http_case("Q1.4/preflight", |test| {
            preflight(test, "POST", &path(&test.channel), &["Authorization"]).map(drop)
        })
        .title("OPTIONS allows the header Authorization")
        .should(),
        case("Q1.4/single-messages", single_messages)
            .title("a page may delete a message, and read ranges of its payload")
            .should(),
        http_case("Q1.5/adds-the-slash", adds_the_slash)
            .title("GET /mles gets 308 with the relative address of /mles/ and the same query")
            .should(),
        http_case("Q1.6/restores-the-link", restores_links)
            .title("a link whose # was percent-encoded gets 303 with the restored link")
            .should(),
        http_case("Q1.6/404-secret", |test| {
            let call = Call::new("GET", format!("/mles/%23secret={}", "a".repeat(52)));
            call.key(Key::Nowhere).gets(test, &[404]).map(drop)
        })
        .title("a link with a secret is not restored")
        .should(),
    ]
}

/// Checks that a message to this path reaches the members of this channel.
fn reaches(test: &ServerTest, path: &str, channel: &str) -> Judged {
    let alice = Member::on(test, "alice", channel, serde_json::json!({}));
    let mut alice = alice.map_err(Stop::on_the_way)?;
    Call::new("POST", path).body("hello").is_accepted(test)?;
    alice.receives(&Message::text("hello")).map(drop)
}

/// Checks that each request gets this status, and that none publishes on the channel of the case.
pub(super) fn are_refused(
    test: &ServerTest,
    calls: impl IntoIterator<Item = Call>,
    status: u16,
) -> Judged<Vec<Response>> {
    let mut alice = Member::join(test, "alice")?;
    let responses = calls.into_iter().map(|call| call.gets(test, &[status]));
    let responses = responses.collect::<Judged<_>>()?;
    has_received_nothing(&mut alice).map(|()| responses)
}

pub(super) fn has_received_nothing(member: &mut Member) -> Judged {
    let came = member.pending()?;
    let expected = "a refused request publishes nothing";
    holds(came.is_empty(), expected, listed(&came))
}

fn other_paths(test: &mut ServerTest) -> Judged {
    let path = path(&test.channel);
    let calls = [
        Call::new("POST", "/mles/").body("hello"),
        Call::new("PUT", format!("{path}/report.txt")).body("hello"),
        Call::new("GET", format!("{path}/messages/newest")),
    ];
    are_refused(test, calls, 404).map(drop)
}

fn publishing_to_messages(test: &mut ServerTest) -> Judged {
    let call = |method| Call::new(method, path(&test.channel) + "/messages").body("hello");
    are_refused(test, ["POST", "PUT"].map(call), 405).map(drop)
}

fn invalid_names(test: &mut ServerTest) -> Judged {
    for end in ["%00a", "%FFa", &"a".repeat(4096)] {
        let call = Call::new("POST", path(&test.channel) + end);
        call.body("hello").gets(test, &[400])?;
    }
    Ok(())
}

/// The request of a person who opens the address of the channel.
fn visit(test: &ServerTest) -> Call {
    Call::new("GET", path(&test.channel)).key(Key::Nowhere)
}

/// The `Location` of a response, if it names neither a scheme nor a host.
fn relative_location(response: &Response) -> Option<&str> {
    let location = response.field("Location")?.trim();
    let first = location.split(['/', '?', '#']).next()?;
    (!first.contains(':') && !location.starts_with("//")).then_some(location)
}

fn redirects_to_channel(test: &ServerTest, call: &Call, channel: &str) -> Judged {
    let response = call.gets(test, &[303])?;
    let link = relative_location(&response).and_then(|it| it.split_once('#'));
    let mut fields = link.into_iter().flat_map(|(_, fields)| fields.split('&'));
    let linked = fields.find_map(|it| it.strip_prefix("channel="));
    let is_right = linked.is_some_and(|it| decoded(it) == channel);
    let expected = format!("a relative link with #channel={}", encoded(channel));
    has_field(&response, "Location", is_right, &expected)
}

fn senders(test: &mut ServerTest) -> Judged {
    let parameters = ["key=a", "name=a", "filename=a", "message=a", "text=a"];
    let bearer = visit(test).with("Authorization", "Bearer a");
    let others = [
        visit(test).body("hello"),
        visit(test).with("Authorization", "Basic dXNlcjpwYXNz"),
        bearer.clone().with("Accept", "text/html"),
        bearer,
    ];
    let calls = parameters.map(|it| visit(test).query(it));
    are_refused(test, calls.into_iter().chain(others), 405).map(drop)
}

fn allows_any_origin(response: &Response) -> Judged {
    const NAME: &str = "Access-Control-Allow-Origin";
    has_field(response, NAME, response.lists(NAME, "*"), "*")
}

/// The origin of another website, or of another local port if the server may refuse websites, and does so.
fn origin(test: &ServerTest) -> Judged<&'static str> {
    const WEBSITE: &str = "https://page.example";
    let response = Call::read(&test.channel)
        .with("Origin", WEBSITE)
        .send(test)?;
    let is_refused = response.status == 403 && test.target().may_refuse_origins();
    Ok(if is_refused {
        "http://localhost:3000"
    } else {
        WEBSITE
    })
}

fn any_origin(test: &mut ServerTest) -> Judged {
    let channel = &test.channel;
    let (empty, hello) = (Call::post(channel, ""), Call::post(channel, "hello"));
    for call in [hello, Call::read(channel), empty] {
        allows_any_origin(&call.with("Origin", origin(test)?).send(test)?)?;
    }
    Ok(())
}

/// Checks that a list of CORS names an item. A wildcard covers all but `Authorization`.
fn allows(response: &Response, name: &str, item: &str) -> Judged {
    let is_covered = item != "Authorization" && response.lists(name, "*");
    let is_right = is_covered || response.lists(name, item);
    has_field(response, name, is_right, &format!("a list with {item}"))
}

fn preflight(test: &ServerTest, method: &str, path: &str, headers: &[&str]) -> Judged<Response> {
    let requested = headers.join(",").to_ascii_lowercase();
    let response = Call::new("OPTIONS", path)
        .key(Key::Nowhere)
        .with("Origin", origin(test)?)
        .with("Access-Control-Request-Method", method)
        .with("Access-Control-Request-Headers", requested)
        .gets(test, &[200, 204])?;
    allows_any_origin(&response)?;
    for header in headers {
        allows(&response, "Access-Control-Allow-Headers", header)?;
    }
    Ok(response)
}

fn single_messages(test: &mut ServerTest) -> Judged {
    has_deletion(test)?;
    let answer = Call::post(&test.channel, "hello").is_accepted(test);
    let answer = answer.map_err(Stop::on_the_way)?;
    let id = answer["id"].as_str().unwrap_or_default();
    let path = format!("{}/messages/{}", path(&test.channel), encoded(id));
    let response = preflight(test, "DELETE", &path, &["Mles-Token", "Range"])?;
    allows(&response, "Access-Control-Allow-Methods", "DELETE")?;
    let call = Call::new("GET", path).with("Origin", origin(test)?);
    let response = call.with("Range", "bytes=1-2").gets(test, &[200, 206])?;
    allows(&response, "Access-Control-Expose-Headers", "ETag")?;
    allows(&response, "Access-Control-Expose-Headers", "Content-Range")
}

fn adds_the_slash(test: &mut ServerTest) -> Judged {
    let call = Call::new("GET", "/mles?a=b").key(Key::Nowhere);
    let response = call.gets(test, &[308])?;
    let is_right = matches!(
        relative_location(&response),
        Some("mles/?a=b" | "./mles/?a=b" | "/mles/?a=b")
    );
    has_field(&response, "Location", is_right, "mles/?a=b")
}

fn restores_links(test: &mut ServerTest) -> Judged {
    let channel = format!("conformance{}", random_digits());
    for start in [
        "/mles/%23channel=",
        "/mles%23channel=",
        "/%23channel=",
        "/mles/%23channel%3D",
        "/mles/%2523channel%253D",
        "/mles/?a=b%23channel=",
    ] {
        let call = Call::new("GET", format!("{start}{channel}")).key(Key::Nowhere);
        redirects_to_channel(test, &call, &channel)?;
    }
    Ok(())
}
