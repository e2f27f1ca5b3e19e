//! The formats of Slack and Discord, presets, and updates of alerts (spec: Q3.12).

use black_box::{Binary, Server, TempDir};
use serde_json::{Value, json};

use super::alerts::ntfy;
use super::{ask, messages, payloads};

black_box::shared! {
    a_chat_message_becomes_a_title_and_a_text,
    another_document_loses_no_field,
    fields_for_transport_are_not_published,
    each_field_is_applied_on_each_route_or_causes_a_warning,
    a_caller_without_a_key_cannot_send_a_large_body,
    a_preset_resolves_its_alert_on_both_routes,
    a_script_resolves_its_alert,
    an_update_finds_its_alert_in_the_archive_after_a_restart,
    a_key_changes_only_its_own_alerts,
    a_subscriber_can_tell_senders_apart_without_the_earlier_alert,
    keys_that_use_one_name_have_separate_sequences,
    a_sender_can_pass_back_the_ids_of_an_event,
    an_unusual_update_still_arrives,
}

const READER: &str = "reader-0123456789abcdef";
const NAS: &str = "nas-0123456789abcdefghi";
const EVE: &str = "eve-0123456789abcdefghi";

/// The response to a request, and the message that it has published.
struct Sent {
    response: Value,
    id: String,
    text: String,
}

impl Sent {
    fn field(&self, name: &str) -> &str {
        self.response[name].as_str().unwrap()
    }

    fn updates(&self, alert: &Self) -> bool {
        self.text.ends_with(&format!("(corrects {})", alert.id))
    }
}

fn send_as(server: &Server, key: &str, request: &str, body: &str) -> Sent {
    let (status, response) = ntfy(
        server,
        request,
        &format!("Authorization: Bearer {key}\r\n"),
        body.as_bytes(),
    );
    assert_eq!(status, 200, "{response}");
    let newest = messages(server, &format!("/mles/c/messages?last=1&key={READER}")).remove(0);
    let field = |name: &str| newest[name].as_str().unwrap_or_default().to_owned();
    Sent {
        response,
        id: field("id"),
        text: field("payload"),
    }
}

fn send(server: &Server, request: &str, body: &str) -> Sent {
    send_as(server, NAS, request, body)
}

fn with_keys(dir: &TempDir) -> String {
    let rules =
        format!("reader {READER} read+write+moderate c\nnas {NAS} write c\neve {EVE} write c\n");
    format!("--ntfy --keys {}", dir.file("keys", rules))
}

fn a_chat_message_becomes_a_title_and_a_text(binary: &Binary) {
    let server = Server::start(binary, "");
    let text = |text: &str| json!({"type": "mrkdwn", "text": text});
    let blocks = json!([
        {"type": "header", "text": text("Shop")},
        {"type": "divider"},
        {"type": "section", "fields": [text("a &lt; b"), text("<https://h/(1)|log>")]},
        {"type": "actions", "elements": [{"type": "button", "text": text("Open"), "value": "v", "url": "https://h/"}]},
    ]);
    let words = json!([{"type": "text", "text": "two "}, {"type": "text", "text": "words", "style": {"bold": true}}]);
    #[rustfmt::skip]
    let cases = [
        (json!({"text": "Shop\n<!channel>", "attachments": [{"color": "#f00", "blocks": blocks}]}),
            "**Shop**\n@channel\na < b\n[log](https://h/%281%29)\n[Open](https://h/)"),
        (json!({"content": "@everyone", "embeds": [{"title": "Shop", "color": 1,
            "fields": [{"name": "Since", "value": "<t:60:F>", "inline": true}]}, {"title": "Two"}]}),
            "**Shop**\n@everyone\nSince: 1970-01-01T00:01:00Z\nTwo"),
        (json!({"attachments": [{"fields": [{"title": "Load", "value": 9}], "host": "nas"}]}), "Load: 9\nhost: nas"),
        (json!({"attachments": [{"fallback": "down"}]}), "down"),
        (json!({"attachments": [{"title": "Alert", "fallback": "disk full"}]}), "**Alert**\ndisk full"),
        (json!({"attachments": [{"title": "A", "title_link": "https://h/", "fallback": "A | https://h/"}]}),
            "**A**\nhttps://h/"),
        (json!({"embeds": [{"type": "link", "title": "Report", "description": "Disk full", "url": "https://h/"}]}),
            "**Report**\nDisk full\nhttps://h/"),
        (json!({"attachments": [{"type": "text", "text": "a", "id": 7}]}), "a\nid: 7"),
        (json!({"content": "hi", "embeds": [{"url": "https://h/"}]}), "hi\nhttps://h/"),
        (json!({"text": "hi", "blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section",
            "elements": [{"type": "link", "url": "https://h/"}]}]}]}), "hi\nhttps://h/"),
        (json!({"embeds": [{"title": "Shop"}]}), "**Shop**"),
        (json!({"text": "hi", "attachments": [], "blocks": [{"type": "divider"}]}), "hi"),
        (json!({"blocks": [{"type": "rich_text", "elements": [{"type": "rich_text_section", "elements": words}]}]}),
            "two words"),
        (json!({"embeds": [{"description": "x (priority urgent)"}]}), "x (priority urgent) "),
    ];
    for (body, expected) in cases {
        let Sent { response, text, .. } = send(&server, "POST /mles/c/webhook", &body.to_string());
        assert_eq!(text, expected);
        assert_eq!(
            (&response["ok"], response.get("warning")),
            (&json!(true), None)
        );
    }
    let titled = send(
        &server,
        "POST /mles/c/webhook?title=Own",
        r#"{"embeds":[{"title":"Shop"}]}"#,
    );
    assert_eq!(titled.text, "**Own**\nShop");
}

fn another_document_loses_no_field(binary: &Binary) {
    let server = Server::start(binary, "");
    let deep = format!(r#"{{"embeds":{}1{}}}"#, "[".repeat(2000), "]".repeat(2000));
    let bodies = [
        r#"{"text":"hi","attachments":[{"name":"a.pdf","type":"pdf"}]}"#,
        r#"{"text":"hi","blocks":[{"height":7}]}"#,
        r#"{"text":"hi","blocks":7}"#,
        r#"{"embeds":[{"fields":[]}]}"#,
        r#"{"status":"firing","other":1}"#,
        r#"{"blocks":[{"type":"text","text":"a","id":7,"amount":9}]}"#,
        r#"{"blocks":[{"author":"bob","height":7,"timestamp":123}],"metadata":{"order":1}}"#,
        &deep,
    ];
    for query in ["", "?template=alertmanager"] {
        for body in bodies {
            let sent = send(&server, &format!("POST /mles/c/webhook{query}"), body);
            assert_eq!(
                (&*sent.text, sent.response["warning"].is_null()),
                (body, query.is_empty())
            );
        }
    }
}

/// Q3.13
fn fields_for_transport_are_not_published(binary: &Binary) {
    let server = Server::start(binary, "");
    let post = |body: &str| send(&server, "POST /mles/c/webhook", body);
    for body in [
        r#"{"token":"secret","channel":"ops","text":"Disk full"}"#,
        r#"{"timeout":0,"text":"Disk full"}"#,
        r#"{"content":"Disk full","embeds":[],"id":"7","rate_limit_retry":true}"#,
        "token=secret&text=Disk+full",
    ] {
        let form = "Content-Type: application/x-www-form-urlencoded\r\n";
        let (_, response) = ntfy(&server, "POST /mles/c/webhook", form, body.as_bytes());
        assert_eq!(response.get("warning"), None, "{body}");
        assert_eq!(payloads(&server, "/mles/c/messages?last=1"), ["Disk full"]);
    }
    for (body, named) in [
        (
            r#"{"order":1,"attachments":[{"title":"a"}]}"#,
            "the field order is",
        ),
        (r#"{"id":7,"text":"hi"}"#, "the field id is"),
        (r#"{"<\"b>":7,"text":"hi"}"#, "because a field is"),
    ] {
        let sent = post(body);
        assert_eq!(sent.text, body);
        assert!(sent.field("warning").contains(named), "{}", sent.response);
    }
}

fn each_field_is_applied_on_each_route_or_causes_a_warning(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    // The option, the field in JSON, a value, and its trace in the message.
    let fields = [
        ("title", "title", "Smoke", "**Smoke**"),
        ("priority", "priority", "urgent", "(priority urgent)"),
        ("tags", "tags", "fire", "(tags fire)"),
        ("click", "click", "https://h/", "(link https://h/)"),
        ("sequence-id", "sequence_id", "s", "sid~s"),
        ("attach", "attach", "https://h/a", "https://h/a"),
    ];
    let grafana = r#"{"status":"firing","title":"T","message":"m"}"#;
    // For each field in turn, `a` means that the route applies it, and `w` that it warns.
    #[rustfmt::skip]
    let routes = [
        ("POST /mles/c?", "m", "aaaaww"),
        ("POST /mles/c/webhook?", "m", "aaaaaw"),
        ("POST /mles/c/webhook?", r#"{"message":"m"}"#, "aaaaaw"),
        ("POST /mles/c/webhook?", r#"{"text":"m"}"#, "aaaaaw"),
        ("POST /mles/c/webhook?", r#"{"embeds":[{"description":"m"}]}"#, "aaaaaw"),
        ("POST /mles/c/webhook?template=grafana&", grafana, "aaaaaw"),
        ("POST /c?", "m", "aaaaaa"),
        ("POST /c?template=grafana&", grafana, "aaaaaa"),
        ("POST /?", r#"{"topic":"c","message":"m"}"#, "aaaaaa"),
    ];
    let outcome = |sent: Sent, trace: &str| match sent.response.get("warning") {
        None if sent.text.contains(trace) => 'a',
        Some(_) if !sent.text.contains(trace) => 'w',
        _ => panic!("{trace}: {} {}", sent.text, sent.response),
    };

    for (request, body, expected) in routes {
        let found = fields.map(|(option, _, value, trace)| {
            outcome(
                send(&server, &format!("{request}{option}={value}"), body),
                trace,
            )
        });
        assert_eq!(String::from_iter(found), expected, "{request} {body}");
    }
    for (request, expected) in [("POST /", "aaaaaa"), ("POST /mles/c/webhook", "awwwww")] {
        let found = fields.iter().map(|(_, field, value, trace)| {
            let body = json!({"topic": "c", "message": "m", *field: value});
            outcome(send(&server, request, &body.to_string()), trace)
        });
        assert_eq!(String::from_iter(found), expected, "{request}");
    }
}

/// Q3.1: such a body would take its share of the memory for uploads.
fn a_caller_without_a_key_cannot_send_a_large_body(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &with_keys(&dir));
    for path in ["/", "/c", "/c/id", "/mles/c", "/mles/c/webhook"] {
        for key in ["", "Authorization: Bearer wrong-0123456789abcdef\r\n"] {
            let head =
                format!("POST {path} HTTP/1.1\r\nHost: h\r\n{key}Content-Length: 900000\r\n\r\n");
            let status = black_box::upgrade(&mut server.tls(), head.as_bytes()).status;
            assert!([401, 403].contains(&status), "{path}: {status}");
        }
    }
    let large = json!({"topic": "c", "message": "m".repeat(30_000)});
    assert_eq!(
        send(&server, "POST /", &large.to_string()).text.len(),
        30_000
    );
}

/// Q3.16
fn a_script_resolves_its_alert(binary: &Binary) {
    let server = Server::start(binary, "");
    let line = "POST /mles/c/webhook?sequence-id=disk&priority=high";
    let Sent { id, .. } = send(&server, line, "full");
    assert_eq!(
        send(&server, &format!("{line}&status=resolved"), "free").text,
        format!("free (tags sid~disk,sid~:resolved,sid~:calmed) (corrects {id})")
    );
}

/// Q3.15
fn a_preset_resolves_its_alert_on_both_routes(binary: &Binary) {
    for path in ["/c", "/mles/c/webhook"] {
        let server = Server::start(binary, "--ntfy");
        let report = |status: &str| {
            let body = json!({"status": status, "title": status, "message": "m", "groupKey": "g"});
            send(
                &server,
                &format!("POST {path}?template=grafana&priority=5"),
                &body.to_string(),
            )
        };
        let Sent { id, text, response } = report("firing");
        assert_eq!(
            text,
            "**firing**\nm (tags rotating_light,sid~g) (priority urgent)"
        );
        assert_eq!(response.get("warning"), None);
        let tags = "white_check_mark,sid~g,sid~:resolved,sid~:calmed";
        assert_eq!(
            report("resolved").text,
            format!("**resolved**\nm (tags {tags}) (corrects {id})")
        );
        assert_eq!(
            report("firing").text,
            text,
            "the next outage is a new alert"
        );
        let github = format!("POST {path}?template=github");
        let star = r#"{"action":"created","starred_at":"2020","sender":{"login":"bob"}}"#;
        assert_eq!(send(&server, &github, star).text, "star: bob created");
        ntfy(
            &server,
            &github,
            "X-GitHub-Event: fork\r\n",
            br#"{"sender":{"login":"bob"}}"#,
        );
        assert_eq!(payloads(&server, "/mles/c/messages?last=1"), ["fork: bob"]);
        let comment = r#"{"action":"created","sender":{"login":"bob"},"repository":{"full_name":"a/b"},
            "issue":{"title":"Typo","html_url":"https://h/1"},"comment":{"body":"Yes","html_url":"https://h/1#c"}}"#;
        let sent = send(&server, &github, comment);
        assert_eq!(
            sent.text,
            "**a/b Typo**\nbob created Yes (link https://h/1#c)"
        );
    }
}

fn an_update_finds_its_alert_in_the_archive_after_a_restart(binary: &Binary) {
    let dir = TempDir::new();
    let file = dir.path().join("history.db");
    let options = format!(
        "{} --limit 2 --keep c=forever --history-file {}",
        with_keys(&dir),
        file.display()
    );
    let server = Server::start(binary, &options);
    let first = send(&server, "POST /c/a", "1").id;
    let unnamed = send(&server, "POST /c", "x");
    (0..3).for_each(|_| _ = send(&server, "POST /c", "later"));
    server.stop();
    let server = Server::start(binary, &options);
    let in_json = r#"{"topic":"c","sequence_id":"a","message":"2"}"#;
    for (request, body) in [
        ("POST /c?sid=a", "2"),
        ("POST /", in_json),
        ("POST /mles/c/webhook?sid=a", "2"),
        ("POST /mles/c/webhook?sequence-id=/sequence_id", in_json),
    ] {
        assert_eq!(
            send(&server, request, body).text,
            format!("2 (tags sid~a) (corrects {first})")
        );
    }
    let by_id = format!("DELETE /c/{}", unnamed.response["id"].as_str().unwrap());
    assert!(
        send(&server, &by_id, "")
            .text
            .ends_with(&format!("(corrects {})", unnamed.id))
    );
    let deletion = format!("DELETE /mles/c/messages/{first}?key={READER}");
    assert_eq!(ask(&mut server.tls(), &deletion, "", b"").status, 204);
    assert_eq!(send(&server, "POST /c/a", "3").text, "3 (tags sid~a)");
}

/// Q3.16
fn a_key_changes_only_its_own_alerts(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &with_keys(&dir));
    let own = send(&server, "POST /c/a", "leak").id;
    let foreign = send_as(&server, EVE, "DELETE /c/a", "");
    assert!(foreign.response["warning"].is_string() && !foreign.text.contains("corrects"));
    let other = send_as(&server, EVE, "POST /c/a", "1").id;
    assert!(
        send_as(&server, EVE, "POST /c/a", "2")
            .text
            .contains(&other)
    );
    send_as(&server, EVE, "POST /mles/c", "x (tags sid~a,sid~:deleted)");
    assert_eq!(ntfy(&server, "PUT /c/a/clear", "", b"").0, 403);
    let cleared = format!("Cleared: a (tags sid~a,sid~:cleared) (priority min) (corrects {own})");
    assert_eq!(send(&server, "PUT /c/a/clear", "").text, cleared);
    let events = messages(&server, &format!("/c/json?poll=1&key={READER}"));
    let of_alert = events
        .iter()
        .filter(|event| event["sequence_id"] == events[0]["sequence_id"]);
    assert_eq!(
        Vec::from_iter(of_alert.map(|event| &event["event"])),
        ["message", "message_clear"]
    );
}

fn a_subscriber_can_tell_senders_apart_without_the_earlier_alert(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &with_keys(&dir));
    let probe = || send_as(&server, EVE, "DELETE /c/d", "");
    let before = probe();
    for request in ["POST /c/d", "POST /c"] {
        let alert = send(&server, request, "leak");
        let ids = ["d", alert.field("id"), alert.field("sequence_id")];
        for id in ids {
            let (start, end) = id.split_at(id.len() / 2);
            let forged = format!(
                "x (tags sid~{start},sid~{end},sid~:deleted) (corrects {})",
                alert.id
            );
            send_as(&server, EVE, "POST /mles/c", &forged);
            send_as(&server, EVE, &format!("DELETE /c/{id}"), "");
        }
        let since = alert.field("id");
        let events = messages(
            &server,
            &format!("/c/json?poll=1&since={since}&key={READER}"),
        );
        assert_eq!(events.len(), 6);
        for event in events {
            assert_eq!(event["event"], "message_delete");
            assert!(!ids.contains(&event["sequence_id"].as_str().unwrap()));
        }
    }
    assert_eq!(probe().field("sequence_id"), before.field("sequence_id"));
}

fn keys_that_use_one_name_have_separate_sequences(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &with_keys(&dir));
    for name in ["nas", "Storage"] {
        let delete =
            |key, id: &str| send_as(&server, key, &format!("DELETE /c/{id}?name={name}"), "");
        let alert = send(&server, &format!("POST /c/a?name={name}"), "leak");
        for id in ["a", alert.field("id"), alert.field("sequence_id")] {
            let foreign = delete(EVE, id);
            assert!(!foreign.updates(&alert) && foreign.response["warning"].is_string());
            assert_ne!(foreign.field("sequence_id"), alert.field("sequence_id"));
        }
        assert!(delete(NAS, "a").updates(&alert));
        // Without a sequence ID, a message records only the name.
        let plain = send(&server, &format!("POST /c?name={name}"), "leak");
        assert!(delete(EVE, plain.field("id")).updates(&plain));
    }
}

fn a_sender_can_pass_back_the_ids_of_an_event(binary: &Binary) {
    let dir = TempDir::new();
    let server = Server::start(binary, &with_keys(&dir));
    let long = format!("/{}", "a".repeat(64));
    for query in ["", "?name=Storage"] {
        for (path, field) in [
            ("", "id"),
            ("", "sequence_id"),
            ("/a", "sequence_id"),
            (&long, "sequence_id"),
        ] {
            let alert = send(&server, &format!("POST /c{path}{query}"), "1");
            for (method, is_update) in [("POST", true), ("DELETE", true), ("POST", false)] {
                let next = send(
                    &server,
                    &format!("{method} /c/{}{query}", alert.field(field)),
                    "",
                );
                assert_eq!(next.updates(&alert), is_update, "{}", next.text);
                assert_eq!(next.field("sequence_id"), alert.field("sequence_id"));
            }
        }
    }
    for request in ["PUT /c/unknown/clear", "DELETE /c/unknown"] {
        assert!(send(&server, request, "").response["warning"].is_string());
    }
}

fn an_unusual_update_still_arrives(binary: &Binary) {
    let server = Server::start(binary, "--ntfy");
    for id in ["a".repeat(64), "a".repeat(65), "%ff%20,)".to_owned()] {
        let request = format!("POST /c/{id}?name=NAS&tags=1,2,3,4,5,6,7,8,9,10");
        let first = send(&server, &request, "1");
        assert!(first.field("sequence_id").len() <= 64);
        assert!(first.response["warning"].is_string());
        assert!(send(&server, &request, "2").text.contains(&first.id));
    }
    let retracted = send(&server, "POST /c/b", "1").id;
    send(
        &server,
        "POST /mles/c",
        &format!("(takes back {retracted})"),
    );
    send(&server, "POST /c/b", "2");
    send(
        &server,
        "POST /mles/c/webhook?tags=/t",
        r#"{"t":"sid~b","message":"x"}"#,
    );
    assert_eq!(
        payloads(&server, "/mles/c/messages?last=2"),
        ["2 (tags sid~b)", "x (tags sid-b)"]
    );
    let file = send(&server, "PUT /c/b?filename=a.txt", "x");
    assert!(file.field("sequence_id").ends_with("-b"));
    assert!(send(&server, "DELETE /c/b", "").text.contains(&file.id));
}
