//! `mles who`, `channels`, `messages`, `kick` and `revoke`.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;

use black_box::{Binary, Terminal, Tool, header, wait_until};
use serde_json::{Value, json};

use super::{ANNA, GUEST, Operated};

black_box::suite!(
    a_flood_is_found_stopped_and_deleted,
    who_lists_the_feed_that_kick_closes,
);

black_box::shared!(
    a_kicked_client_returns_when_the_block_ends,
    names_stay_text,
    messages_reach_the_archive_and_survive_a_restart,
    bad_requests_do_not_affect_the_server,
);

black_box::once!(
    revoke_says_what_it_has_not_done,
    every_reader_accepts_the_same_times,
    commands_explain_what_they_select,
    erasing_a_message_erases_its_edits,
    a_message_cannot_imitate_another_channel_of_a_feed,
);

fn a_flood_is_found_stopped_and_deleted(binary: &Binary) {
    let it = Operated::start(binary, "", "# a visitor");
    let keys = it.folder.path().join("keys");
    fs::set_permissions(&keys, fs::Permissions::from_mode(0o640)).unwrap();
    let before = fs::read_to_string(&keys).unwrap();
    assert_eq!(it.post(ANNA, "club", "welcome").status, 200);
    let mut flooder = it.client(GUEST, "pub --lines --name Eve");
    flooder.write("spam\n".repeat(30));
    wait_until(
        "the flood",
        || it.column("who", "messages"),
        |it| it == &[30, 1],
    );
    assert_eq!(it.column("who", "who"), ["guest", "anna"]);
    assert_eq!(it.column("who", "via"), ["websocket", "http"]);
    assert_eq!(
        it.column("who --name Eve --address 127.0.0.0/8", "bytes"),
        [120]
    );
    assert_eq!(it.column("channels", "messages"), [31]);

    let revoked = it.output("revoke guest").concat();
    assert!(
        revoked.contains("(line 2 of ") && revoked.contains("closed 1 session"),
        "{revoked}"
    );
    assert_eq!(it.post(GUEST, "club", "more").status, 401);
    flooder.stderr().wait_for("this key has expired");
    let after = before.replace("club # a", "club  1969-12-31 # a");
    assert_eq!(fs::read_to_string(&keys).unwrap(), after);
    assert_eq!(
        fs::metadata(&keys).unwrap().permissions().mode() & 0o777,
        0o640
    );

    assert_eq!(it.column("erase guest --yes", "messages"), [30]);
    assert_eq!(it.column("messages --channel club", "payload"), ["welcome"]);
}

/// A9.2
fn a_kicked_client_returns_when_the_block_ends(binary: &Binary) {
    let it = Operated::start(binary, "", "");
    let mut bystander = it.server.join("bob", "lobby");
    let display = it.client(GUEST, "sub");
    wait_until(
        "the join",
        || it.column("who guest", "channel"),
        |it| it == &["club"],
    );
    assert_eq!(
        it.output("kick guest --for 2h"),
        ["Closed 1 session. Blocked guest for 2 hours."]
    );
    display
        .stderr()
        .wait_for("the operator has blocked this client");
    let refused = it.post(GUEST, "club", "blocked");
    let wait: u64 = refused.field("Retry-After").unwrap().parse().unwrap();
    assert!(
        refused.status == 429 && (7000..=7200).contains(&wait),
        "{refused:?}"
    );
    let status = it.run("status").stdout.join("\n");
    assert!(status.contains("\nBlocked      guest, for "), "{status}");
    bystander.settle();

    assert_eq!(it.output("kick guest --lift"), ["Ended 1 block."]);
    it.run("kick guest --lift").assert_error("no block matches");
    assert_eq!(it.post(GUEST, "club", "back").status, 200);
    display.stdout().wait_for("back");

    it.output("kick --address 127.0.0.1 --channel lobby --for 0");
    bystander.expect_close(4004);
    it.server.join("bob", "lobby").leave();
    it.run("kick").assert_code(2);
}

fn names_stay_text(binary: &Binary) {
    let it = Operated::start(binary, "", "");
    let name = "Eve\u{9b}2J\u{202e}\u{200b}";
    let mut eve = it.server.join(name, "lobby");
    eve.send_and_settle("\x1b]0;title\x07\nsecond line");
    assert_eq!(it.column("who", "uid"), [name]);
    for (command, lines) in [
        ("who", 2),
        ("who --json", 1),
        ("messages -c lobby", 2),
        ("messages -c lobby --json", 1),
    ] {
        let output = it.output(command);
        let is_plain = |line: &String| line.bytes().all(|it| (b' '..=b'~').contains(&it));
        assert!(
            output.len() == lines && output.iter().all(is_plain),
            "{output:?}"
        );
    }
    let table = it.output("who");
    let shown = table[1].split_whitespace().nth(1).unwrap();
    it.output(&format!("kick --name {shown}"));
    eve.expect_close(4004);
    it.server.assert_refuses(header(name, "lobby"), 4004);
    it.server
        .log()
        .wait_for(r#"kick name="Eve\u{9b}2J\u{202e}\u{200b}""#);
}

fn messages_reach_the_archive_and_survive_a_restart(binary: &Binary) {
    let it = Operated::start(binary, "keep = '1y'\nlimit = 2", "");
    let large = "x".repeat(20_000);
    for (key, text) in [
        (GUEST, "g1"),
        (GUEST, &*large),
        (ANNA, "a1"),
        (GUEST, "g2"),
        (ANNA, "a2"),
    ] {
        assert_eq!(it.post(key, "club", text).status, 200);
    }
    for _ in 0..2 {
        assert_eq!(
            it.column("messages -c club --last 3", "who"),
            ["anna", "guest", "anna"]
        );
        let of_guest = it.column("messages guest -c club", "payload");
        assert_eq!(of_guest, [json!("g1"), Value::Null, json!("g2")]);
        assert_eq!(
            it.column("messages guest -c club --last 2", "size"),
            [20_000, 2]
        );
        it.output("restart");
    }
}

fn bad_requests_do_not_affect_the_server(binary: &Binary) {
    let it = Operated::start(binary, "", "");
    let mut member = it.server.join("bob", "lobby");
    let name = format!("mles/control-{}.sock", it.server.address().port());
    let too_long = format!(
        r#"{{"request":"who","filter":{{"name":"{}"}}}}"#,
        "x".repeat(70_000)
    );
    for request in [
        "nonsense",
        r#"{"request":"kick","filter":{},"millis":1}"#,
        r#"{"request":"kick","filter":{"channel":"lobby","color":"red"},"millis":1}"#,
        r#"{"request":"kick","filter":{"channel":"lobby"},"millis":18446744073709551615}"#,
        r#"{"request":"kick","filter":{"address":"nowhere"},"millis":1}"#,
        r#"{"request":"messages","filter":{"who":"guest"},"last":1}"#,
        &too_long,
    ] {
        let mut stream = UnixStream::connect(it.server.home().path().join(&name)).unwrap();
        let _ = stream.write_all(format!("{request}\n").as_bytes()); // The server may close first.
        let reply = BufReader::new(stream).lines().next().unwrap().unwrap();
        assert!(reply.starts_with(r#"{"error":"#), "{request:.80}: {reply}");
    }
    member.settle();
}

fn revoke_says_what_it_has_not_done(binary: &Binary) {
    let mut it = Operated::start(binary, "", "");
    let path = it.folder.path().join("keys");
    let valid = fs::read_to_string(&path).unwrap();
    it.run("revoke nobody")
        .assert_error("no line begins with 'nobody'");

    let copy = it.folder.file("copy", &valid);
    let ended = it.run(&format!("revoke guest --keys {copy}"));
    ended.assert_code(3);
    assert!(
        ended.stderr.concat().contains("another key file"),
        "{ended:?}"
    );
    assert_eq!(it.post(GUEST, "club", "still here").status, 200);

    it.server.signal(black_box::Signal::TERM);
    it.server.wait();
    it.run("revoke guest").assert_code(3);
    assert!(fs::read_to_string(&path).unwrap().contains("1969-12-31"));
}

fn every_reader_accepts_the_same_times(binary: &Binary) {
    let it = Operated::start(
        binary,
        "ntfy = true\nkeep = '2 weeks'\nexpect = 'club=1h30m'\nalarm-channel = 'a'",
        "",
    );
    assert_eq!(it.post(ANNA, "club", "hello").status, 200);
    let table = it.output("messages --channel club");
    let printed = table[1].split_whitespace().nth(1).unwrap();
    for time in [
        "30m",
        "30min",
        "1h30m",
        "2days",
        "2w",
        "1y",
        "2020-01-31",
        printed,
    ] {
        for path in ["/mles/club/messages?", "/club/json?poll=1&"] {
            let response = it.server.get(&format!("{path}key={ANNA}&since={time}"));
            assert!(response.text().contains("hello"), "{path}{time}");
        }
        let subscriber = it
            .client(ANNA, &format!("sub --history --since {time}"))
            .wait();
        assert_eq!(subscriber.stdout, ["hello"], "{time}");
        let unconfirmed = it.run(&format!("erase --since {time}"));
        assert!(
            unconfirmed.stdout[0].starts_with("Found 1 message"),
            "{time}"
        );
    }
}

fn who_lists_the_feed_that_kick_closes(binary: &Binary) {
    let it = Operated::start(binary, "", "");
    let list = "house.hall,house.pump";
    let args = ["sub", &it.server.url(), "--insecure", "--feed", list];
    let _reader = Tool::start(binary, &args, &[("MLES_KEY", ANNA)]);
    wait_until(
        "the feed",
        || it.column("who", "channel"),
        |it| it == &[list],
    );
    assert_eq!(it.column("who --channel house.hall", "who"), ["anna"]);
    assert!(it.column("who --channel club", "who").is_empty());
    assert!(it.output("kick --channel house.hall")[0].starts_with("Closed 1 session."));
}

fn a_message_cannot_imitate_another_channel_of_a_feed(binary: &Binary) {
    let host = Operated::start(binary, "", "");
    let text = "21.5\ndoor: open\rdoor: shut";
    assert_eq!(host.post(ANNA, "lobby", text).status, 200);

    let url = host.server.url();
    let args = ["sub", &url, "--insecure", "--feed", "lobby", "--history"];
    let screen = Terminal::start(env!("CARGO_BIN_EXE_foreground"), binary, &args).expect_exit(0);
    let expected = ["lobby: 21.5", "  door: open\\u{d}door: shut"];
    assert!(
        screen.windows(2).any(|lines| lines == expected),
        "{screen:?}"
    );
}

fn commands_explain_what_they_select(binary: &Binary) {
    let it = Operated::start(
        binary,
        "keep = 'house/#=7d'\nexpect = 'a/+/b=1h'\nalarm-channel = 'a'",
        "",
    );
    for option in ["--keep", "--expect"] {
        it.server
            .wait_for_warning(&[option, "looks like a pattern"]);
    }
    let feed = it.server.get(&format!("/mles/house%2F%23/feed?key={ANNA}"));
    assert!(
        feed.field("Mles-Warning")
            .unwrap()
            .contains("looks like a pattern")
    );
    for channel in ["club", "cam.door"] {
        assert_eq!(it.post(ANNA, channel, "hello").status, 200);
    }
    for (command, note) in [
        ("erase --since 2020-01-31", "Since: 2020-01-31T00:00:00Z"),
        ("erase --since 2999-01-31", "in the future"),
        ("erase anna", r#"Channels: "cam.door", "club""#),
        ("erase --channel cam.*", "no pattern or list"),
        ("erase --channel club,lobby", "no pattern or list"),
        ("erase Eve", "use --name"),
        ("who Eve", "use --name"),
        ("kick Eve", "use --name"),
    ] {
        let ended = it.run(command);
        assert!(ended.stderr.concat().contains(note), "{ended:?}");
    }
    assert_eq!(it.output("kick Eve"), ["Closed 0 sessions."]);
    assert!(it.output("kick guest --for 2w")[0].ends_with("Blocked guest for 14 days."));
}

/// The edits are in the archive's table, in a payload file, and in the window.
fn erasing_a_message_erases_its_edits(binary: &Binary) {
    let it = Operated::start(binary, "keep = '1y'\nlimit = 1", "");
    let answer: Value = serde_json::from_str(it.post(ANNA, "club", "secret").text()).unwrap();
    let id = answer["id"].as_str().unwrap();
    let others = [
        format!("not by the author (corrects {id})"),
        format!("a (replies to {id})"),
        format!("b (corrects {id}0)"),
        format!("c (corrects {id}) "),
    ];
    let edits = [1, 5000, 2].map(|count| format!("{} (corrects {id})", "secret".repeat(count)));
    assert_eq!(it.post(GUEST, "club", &others[0]).status, 200);
    for text in others[1..].iter().chain(&edits) {
        assert_eq!(it.post(ANNA, "club", text).status, 200);
    }
    let output = it.output(&format!("erase --channel club --id {id} --yes"));
    assert_eq!(output[1], "Deleted 4 messages on 1 channel.");
    assert_eq!(it.column("messages --channel club", "payload"), others);
}
