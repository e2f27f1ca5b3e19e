//! A message and its edits are one thing (`spec/history.md`, V11).

use std::io::{BufRead, BufReader, Write};
use std::time::{SystemTime, UNIX_EPOCH};

use black_box::Client;
use serde_json::json;
use siphasher::sip::SipHasher24;

use super::erasing::erase;
use super::*;

mod mixed;

black_box::suite!(
    a_deletion_removes_the_edits_at_any_distance,
    a_guest_gets_no_edit_of_a_hidden_message,
    a_page_shows_each_message_as_it_is_now,
);

black_box::shared!(
    an_edit_stands_for_its_original_only_if_it_counts,
    an_erase_by_date_spares_newer_updates_and_older_originals,
    the_id_of_a_deleted_original_still_deletes_its_updates,
    a_correction_of_a_file_is_a_message_of_its_own,
    an_erase_reaches_the_edit_of_an_evicted_message,
    a_name_can_end_like_that_of_a_second_session,
    an_update_finds_its_alert_at_any_distance,
    a_guest_is_told_of_an_edit_that_only_the_archive_can_place,
    the_upgrade_records_the_originals_of_stored_edits,
);

const OPTIONS: &str = "--keep forever --limit 5";

/// A text that the archive stores in a file of its own.
fn long(text: &str) -> String {
    format!("{text} {}", "x".repeat(100_000))
}

fn edit(server: &Server, key: &str, original: &str, text: &str) -> String {
    let text = format!("{text} (corrects {original})");
    post(server, key, "family", text)
}

/// Makes the earlier messages leave the window.
fn fill(server: &Server) {
    for _ in 0..6 {
        post(server, BOB, "family", "filler");
    }
}

/// The first word of each message.
fn words(lines: &[Value]) -> Vec<String> {
    let texts = column(lines, "payload");
    let words = texts.iter().filter_map(|text| text.split(' ').next());
    let others = words.filter(|word| !["filler", "-"].contains(word));
    others.map(str::to_owned).collect()
}

fn stored(server: &Server, key: &str) -> Vec<String> {
    words(&pages(server, key, "family", ""))
}

fn delete(server: &Server, key: &str, id: &str) -> u16 {
    ask(server, key, &format!("DELETE family/messages/{id}")).status
}

/// Hides all messages so far from the guest.
fn restart_for_guest(site: &Site, server: Server, options: &str) -> Server {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    server.stop().assert_code(0);
    site.write_keys(&format!("2020-01-01 after={}", now.as_micros()));
    site.start(options)
}

fn join_as_guest(server: &Server, channel: &str, fields: Value) -> Client {
    let mut header = json!({"uid": "guest", "channel": channel});
    let auth = SipHasher24::new().hash(["guest", channel, GUEST].concat().as_bytes());
    header["auth"] = format!("{auth:016x}").into();
    let fields = fields.as_object().unwrap().clone();
    header.as_object_mut().unwrap().extend(fields);
    server.join_with(header.to_string())
}

/// Everything that a client has received so far.
fn received(client: &mut Client) -> String {
    let frames = client.recv_until_settled();
    frames.iter().map(ToString::to_string).collect()
}

/// V11.1, V11.2
fn a_deletion_removes_the_edits_at_any_distance(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let id = post(&server, ALICE, "family", "hunter1");
    edit(&server, ALICE, &id, &long("hunter2"));
    edit(&server, BOB, &id, "forged");
    post(&server, BOB, "family", format!("yes (reacts to {id})"));
    post(&server, ALICE, "family", format!("reply (replies to {id})"));
    fill(&server);
    edit(&server, ALICE, &id, "hunter3");

    assert_eq!(delete(&server, ALICE, &id), 204);
    assert_eq!(stored(&server, BOB), ["forged", "yes", "reply"]);

    edit(&server, ALICE, &id, "hunter4");
    edit(&server, BOB, &id, "later");
    assert_eq!(stored(&server, BOB), ["forged", "yes", "reply", "later"]);
    server.stop().assert_code(0);
    assert!(!is_on_disk(site.folder.path(), "hunter"));
}

/// V11.2
fn an_edit_stands_for_its_original_only_if_it_counts(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let by_request = |id: &str| assert_eq!(delete(&server, ADMIN, id), 204);
    let by_command = |id: &str| {
        erase(&site, &server, &format!("--channel family --id {id}")).assert_code(0);
    };
    for remove in [&by_request as &dyn Fn(&str), &by_command] {
        let id = post(&server, ALICE, "family", "first (tags sid~disk)");
        let forged = edit(&server, BOB, &id, "forged");
        edit(&server, ALICE, &id, "second (tags sid~disk)");
        fill(&server);
        let last = edit(&server, ALICE, &id, "third (tags sid~disk)");

        remove(&forged);
        assert_eq!(stored(&server, BOB), ["first", "second", "third"]);
        remove(&last);
        assert_eq!(stored(&server, BOB), [""; 0]);
    }
}

/// V11.2
fn an_erase_by_date_spares_newer_updates_and_older_originals(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let time_of_newest = || {
        column(&pages(&server, BOB, "family", ""), "time")
            .pop()
            .unwrap()
    };
    let text = post(&server, ALICE, "family", "text");
    let alert = post(&server, ALICE, "family", "alert (tags sid~disk)");
    edit(&server, ALICE, &alert, "update (tags sid~disk)");
    let border = time_of_newest();
    let latest = edit(&server, ALICE, &alert, "latest (tags sid~disk)");
    edit(&server, ALICE, &text, "edit");
    fill(&server);
    edit(&server, ALICE, &text, "mistake");

    let since = format!("--channel family --since {}", time_of_newest());
    erase(&site, &server, &since).assert_code(0);
    assert_eq!(
        stored(&server, BOB),
        ["text", "alert", "update", "latest", "edit"]
    );
    erase(
        &site,
        &server,
        &format!("--channel family --before {border}"),
    )
    .assert_code(0);
    assert_eq!(stored(&server, BOB), ["update", "latest"]);

    // Otherwise the earlier update would become the current one.
    assert_eq!(delete(&server, ALICE, &latest), 204);
    assert_eq!(stored(&server, BOB), [""; 0]);
}

/// V11.2
fn the_id_of_a_deleted_original_still_deletes_its_updates(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let alerts = [(); 2].map(|()| post(&server, ALICE, "family", "alert (tags sid~disk)"));
    for alert in &alerts {
        edit(&server, ALICE, alert, "update (tags sid~disk)");
    }
    let border = column(&pages(&server, BOB, "family", ""), "time").remove(2);
    erase(
        &site,
        &server,
        &format!("--channel family --before {border}"),
    )
    .assert_code(0);

    assert_eq!(delete(&server, ALICE, &alerts[0]), 204);
    assert_eq!(stored(&server, BOB), ["update"]);
    erase(
        &site,
        &server,
        &format!("--channel family --id {}", alerts[1]),
    )
    .assert_code(0);
    assert_eq!(stored(&server, BOB), [""; 0]);
}

/// V11.2
fn a_correction_of_a_file_is_a_message_of_its_own(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let file = post(&server, ALICE, "family", photo("cat", 100));
    let [one, other] = [(); 2].map(|()| edit(&server, ALICE, &file, "typo"));
    assert_eq!(delete(&server, ALICE, &one), 204);
    erase(&site, &server, &format!("--channel family --id {other}")).assert_code(0);
    assert_eq!(column(&pages(&server, BOB, "family", ""), "id"), [file]);
}

/// V11.2
fn an_erase_reaches_the_edit_of_an_evicted_message(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start("--limit 5");
    let id = post(&server, ALICE, "family", "hunter1");
    fill(&server);
    let border = column(&pages(&server, BOB, "family", ""), "time")
        .pop()
        .unwrap();
    edit(&server, ALICE, &id, "hunter2");
    erase(
        &site,
        &server,
        &format!("--channel family --before {border}"),
    )
    .assert_code(0);
    assert_eq!(stored(&server, BOB), [""; 0]);
}

/// V11.1
fn a_name_can_end_like_that_of_a_second_session(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let id = post(&server, ADMIN, "family?name=pi-2", "hunter1");
    post(
        &server,
        ADMIN,
        "family?name=pi-2-2",
        format!("hunter2 (corrects {id})"),
    );
    assert_eq!(delete(&server, ADMIN, &id), 204);
    assert_eq!(stored(&server, BOB), [""; 0]);
}

/// V11.3
fn a_guest_gets_no_edit_of_a_hidden_message(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let hidden = post(&server, ALICE, "family", "salary");
    let alert = post(&server, ALICE, "family", "alert (tags sid~disk)");
    let server = restart_for_guest(&site, server, OPTIONS);
    let mut member = join_as_guest(&server, "family", json!({}));
    let mut feed = server.tls();
    feed.write_all(&request(GUEST, "GET family/feed?follow", b""))
        .unwrap();
    black_box::read_head(&mut feed).unwrap();

    post(&server, BOB, "family", "filler");
    let cursor = column(&lines(&server, GUEST, "family/feed"), "cursor").remove(0);

    let visible = post(&server, ALICE, "family", "party");
    let salary = edit(&server, ALICE, &hidden, "salary");
    edit(&server, ALICE, &visible, "feast");
    edit(&server, ALICE, &alert, "update (tags sid~disk)");
    let expected = ["party", "feast", "update"];
    let assert_right = |text: &str| {
        assert!(!text.contains("salary"), "{text}");
        assert!(expected.iter().all(|word| text.contains(word)), "{text}");
    };
    assert_right(&received(&mut member));
    let live = BufReader::new(feed).lines().map(Result::unwrap);
    let live: String = live.take_while(|line| !line.contains("update")).collect();
    assert_right(&(live + "update"));
    member.leave();
    assert_right(&received(&mut join_as_guest(&server, "family", json!({}))));

    for _ in ["in the window", "in the archive"] {
        assert_eq!(stored(&server, GUEST), expected);
        for path in [
            "family/messages?last=100",
            "family/messages?search=a",
            "family/messages?before=now&current",
            &format!("family/feed?cursor={cursor}"),
        ] {
            let response = ask(&server, GUEST, &format!("GET {path}"));
            assert_right(response.text());
            assert!(!response.text().contains("gap"), "{}", response.text());
        }
        assert_eq!(
            ask(&server, GUEST, &format!("GET family/messages/{salary}")).status,
            404
        );
        fill(&server);
    }
}

/// V11.3
fn a_guest_is_told_of_an_edit_that_only_the_archive_can_place(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    post(&server, ALICE, "family", "salary");
    let server = restart_for_guest(&site, server, OPTIONS);
    let visible = post(&server, ALICE, "family", "party");
    fill(&server);
    let options = json!({"entries": "0123456789abcdef0123456789abcdef", "last": 1, "notices": ""});
    let mut member = join_as_guest(&server, "family", options);
    assert!(!received(&mut member).contains("gap"));

    edit(&server, ALICE, &visible, "feast");
    let live = received(&mut member);
    assert!(
        live.contains(r#""gap":true"#) && !live.contains("feast"),
        "{live}"
    );
    assert_eq!(
        words(&lines(&server, GUEST, "family/messages?last=1")),
        ["feast"]
    );
}

/// V11.4
fn a_page_shows_each_message_as_it_is_now(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let id = post(&server, ALICE, "family", "oldhost");
    let next = post(&server, BOB, "family", "filler");
    edit(&server, ALICE, &id, "midhost");
    post(&server, BOB, "family", format!("no (reacts to {id})"));
    let latest = edit(&server, ALICE, &id, &long("newhost"));
    edit(&server, BOB, &id, "forged");
    fill(&server);
    post(&server, BOB, "family", format!("yes (reacts to {id})"));
    let get = |query: &str| lines(&server, BOB, &format!("family/messages?{query}"));
    let nested = |line: &Value, field: &str| words(line[field].as_array().unwrap());

    let plain = get(&format!("before={next}"));
    assert_eq!(
        (&plain[0]["edits"], &plain[1]),
        (&Value::Null, &json!({"next": null}))
    );
    let page = get(&format!("before={next}&current"));
    assert_eq!(page[1], json!({"next": null, "current": true}));
    assert_eq!(nested(&page[0], "edits"), ["newhost"]);
    assert_eq!(nested(&page[0], "reactions"), ["yes"]);

    let stub = &get("search=oldhost&stubs=100")[0]["edits"][0];
    assert_eq!(
        (&stub["id"], &stub["corrects"]),
        (&json!(latest), &json!(id))
    );
    assert_eq!(stub["payload"], Value::Null);
    let outdated = &get("search=midhost")[0];
    assert_eq!(outdated["original"]["payload"], "oldhost");
    assert_eq!(nested(outdated, "edits"), ["newhost"]);
    assert_eq!(get("search=forged")[0]["original"], Value::Null);

    let retraction = post(
        &server,
        ALICE,
        "family",
        format!("alice: (takes back {id})"),
    );
    assert_eq!(get("search=oldhost")[0]["retraction"]["id"], retraction);
}

/// Q3.16
fn an_update_finds_its_alert_at_any_distance(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let alert = |name: &str| {
        post(
            &server,
            ALICE,
            &format!("open.a/webhook?sequence-id={name}"),
            "full",
        )
    };
    let (disk, retracted) = (alert("disk"), alert("fan"));
    post(
        &server,
        ALICE,
        "open.a",
        format!("(takes back {retracted})"),
    );
    let mut sensor = server.join("sensor", "open.a");
    sensor.send_all((0..2500).map(|number| number.to_string()));
    sensor.leave();

    alert("disk");
    alert("fan");
    let newest = lines(&server, BOB, "open.a/messages?before=now&last=2");
    assert_eq!(column(&newest[..2], "corrects"), [disk.as_str(), "-"]);
}

/// V11.1
fn the_upgrade_records_the_originals_of_stored_edits(binary: &Binary) {
    let site = Site::new(binary);
    let server = site.start(OPTIONS);
    let id = post(&server, ALICE, "family", "first");
    edit(&server, ALICE, &id, "short");
    edit(&server, ALICE, &id, &long("long"));
    fill(&server);
    server.stop().assert_code(0);
    let file = rusqlite::Connection::open(&site.file).unwrap();
    file.execute_batch(
        "DROP INDEX archived_by_target; ALTER TABLE archived DROP COLUMN role; \
         DELETE FROM guard WHERE name = 'has_references'; PRAGMA user_version = 2",
    )
    .unwrap();
    drop(file);

    let server = site.start(OPTIONS);
    assert_eq!(stored(&server, BOB), ["first", "short", "long"]);
    assert_eq!(delete(&server, ALICE, &id), 204);
    assert_eq!(stored(&server, BOB), [""; 0]);
}
