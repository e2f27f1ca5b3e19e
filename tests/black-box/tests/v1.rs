//! The gateway `mles-v1` between a server and v1 clients.

use std::net::TcpListener;

use black_box::{
    Binary, Message, Relay, Server, Signal, TempDir, header, once, suite, unused_port,
};

mod limits;
mod servers;
pub(crate) mod support;

use limits::*;
use servers::*;
use support::{Gateway, KEY, frame, frame_with, hash, launch, next_message};

suite! {
    both_sides_talk,
}

black_box::shared! {
    a_history_of_a_given_length,
    a_device_that_connects_for_each_message,
    a_name_is_there_once,
    another_cid_is_another_device,
    keys_of_the_server,
    a_lost_connection_repeats_nothing,
    sigterm_delivers_the_last_messages,
    a_v1_server_with_its_clients,
    a_v1_server_gets_nothing_twice_after_a_restart,
    a_v1_server_that_only_listens_comes_back,
    resync_publishes_what_is_missing_once,
    a_thousand_connections_that_say_nothing_or_half_a_frame,
    a_client_that_does_not_read,
}

once! {
    mistakes_say_what_to_do,
    a_server_that_is_away,
    address_hashes,
    settings_take_the_forms_of_the_server,
    bad_first_frames,
    bad_later_frames,
    names_are_limited,
    a_v1_server_with_more_names_than_sessions,
}

fn both_sides_talk(binary: &Binary) {
    let server = Server::start(binary, "");
    let gateway = Gateway::start(&server, "");
    gateway.log().wait_for("v1 is not encrypted");
    let mut bob = server.join("bob", "lobby");
    bob.send_and_settle("before");
    let mut alice = gateway.join_with(&frame("alice", "first"));
    alice.expect(&["bob:", "bob:before"]);
    bob.expect([header("alice", "lobby"), "first".into()]);
    for message in [&b""[..], b"\0\xff", b"hi\n"] {
        alice.send(&frame("alice", message));
    }
    bob.expect([Message::binary(&b"\0\xff"[..]), Message::text("hi\n")]);
    bob.send_all(["", "bob: a chat line", "alice: forged"]);
    bob.send(Message::binary(&b"bob: bytes"[..]));
    alice.expect(&["bob:a chat line\\n", "bob:alice: forged", "bob:bob: bytes"]);

    let other = Gateway::start(&server, "--binary");
    let _carol = other.join_with(&frame("carol", "carol: 21.5"));
    assert_eq!(next_message(&mut bob), Message::binary("carol: 21.5"));
    alice.expect(&["carol:", "carol:carol: 21.5"]);
    for secret in [KEY, "before", "chat line", "forged"] {
        assert_eq!(gateway.log().count(secret), 0);
    }
}

fn a_history_of_a_given_length(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut bob = server.join("bob", "lobby");
    bob.send_all(["1", "2", "3"]);
    bob.settle();
    let [two, none] = ["--history 2", "--history 0"].map(|it| Gateway::start(&server, it));
    let (mut alice, mut carol) = (two.join("alice"), none.join("carol"));
    bob.send("4");
    alice.expect(&["bob:2", "bob:3", "carol:", "bob:4"]);
    carol.expect(&["bob:4"]);
}

fn a_device_that_connects_for_each_message(binary: &Binary) {
    let server = Server::start(binary, "");
    let gateway = Gateway::start(&server, "");
    let mut bob = server.join("bob", "lobby");
    for number in 0..10 {
        let both = [frame("sensor", ""), frame("sensor", number.to_string())];
        gateway.open(&both.concat());
    }
    for number in 0..10 {
        assert_eq!(next_message(&mut bob), Message::text(number.to_string()));
    }
}

fn a_name_is_there_once(binary: &Binary) {
    let server = Server::start(binary, "");
    let gateway = Gateway::start(&server, "");
    let (mut alice, mut bob) = (gateway.join("alice"), server.join("bob", "lobby"));
    let mut second = gateway.open(&frame("bob", "second"));
    bob.expect([header("alice", "lobby")]);
    bob.expect_ping();
    bob.settle();
    gateway.wait_for(&second, "refused: another session has this name");
    second.expect_end();
    gateway.assert_refuses(&frame("alice", ""), "another connection has this name");
    bob.send("still here");
    alice.expect(&["bob:", "bob:still here"]);
}

fn another_cid_is_another_device(binary: &Binary) {
    let server = Server::start(binary, "");
    let gateway = Gateway::start(&server, "");
    let mut laptop = gateway.join("alice");
    let mut other = frame("alice", "from the phone");
    // Bytes 4 to 7 of the header are the CID.
    other[7] ^= 1;
    let _phone = gateway.open(&other);
    laptop.expect(&["alice:", "alice:from the phone"]);
}

fn keys_of_the_server(binary: &Binary) {
    let dir = TempDir::new();
    let lines = "v1 hush-a read+write lobby\nwall hush-b read lobby\ndoor hush-c write lobby\n";
    let server = Server::start(binary, &format!("--keys {}", dir.file("keys", lines)));
    let wrong = Gateway::start(&server, "MLES_KEY=hush-d");
    wrong.assert_refuses(&frame("alice", ""), "MLES_KEY or --key-file");

    let file = dir.file("key", "hush-a\r\n");
    let from_file = Gateway::start(&server, &format!("--key-file {file}"));
    let mut alice = from_file.join("alice");
    let link = format!("{}/#channel=lobby&key=hush-b", server.url());
    let reads = Gateway::of(&format!("{link} --insecure"));
    let mut wall = reads.join("wall");
    wall.expect(&["alice:"]);
    wall.send(&frame("wall", "not allowed"));
    reads.wait_for(&wall, "may have lost 1 of the messages");
    wall.expect_end();
    let writes = Gateway::start(&server, "MLES_KEY=hush-c");
    let _door = writes.join_with(&frame("door", "open"));
    while alice.recv() != "door:open" {}
    for gateway in [wrong, from_file, reads, writes] {
        assert_eq!(gateway.log().count("hush"), 0);
    }
}

fn a_lost_connection_repeats_nothing(binary: &Binary) {
    let server = Server::start(binary, "");
    let relay = Relay::to(server.address());
    let gateway = Gateway::of(&format!("{} --insecure -c lobby", relay.url()));
    let (mut alice, mut bob) = (gateway.join("alice"), server.join("bob", "lobby"));
    bob.send("1");
    alice.expect(&["bob:", "bob:1"]);
    relay.cut();
    gateway.wait_for(&alice, "waits: the connection is lost");
    alice.send(&frame("alice", "meanwhile"));
    bob.send("2");
    assert_eq!(next_message(&mut bob), Message::text("meanwhile"));
    bob.send("3");
    alice.expect(&["bob:2", "bob:3"]);
}

fn sigterm_delivers_the_last_messages(binary: &Binary) {
    let server = Server::start(binary, "--limit 2000");
    let mut gateway = Gateway::start(&server, "");
    let _silent = gateway.open(b"M");
    let mut alice = gateway.join("alice");
    let numbers: Vec<_> = (0..600).map(|it| it.to_string()).collect();
    let frames = numbers.iter().flat_map(|it| frame("alice", it));
    alice.send(&frames.collect::<Vec<_>>());
    gateway.process.signal(Signal::TERM);
    alice.expect_end();
    gateway.process.wait().assert_code(0);
    assert_eq!(server.history("lobby"), numbers);
}

fn mistakes_say_what_to_do(binary: &Binary) {
    let server = Server::start(binary, "");
    let (url, dir) = (server.url(), TempDir::new());
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = format!("--insecure --listen {}", taken.local_addr().unwrap());
    let empty = format!("--key-file {}", dir.file("empty", "\n"));
    let other = format!("--fingerprint {}", "ab".repeat(32));
    let private = format!("-c {url}/#secret={}", "hush".repeat(11));
    let refuses = |line: String, code, advice: &str| {
        let ended = launch(&line).wait();
        ended.assert_code(code);
        let [line] = &ended.stderr[..] else {
            panic!("one line: {ended:#?}");
        };
        let is_right = line.starts_with("error: ") && line.contains(advice);
        assert!(is_right && !line.contains("hush"), "{line}");
    };
    refuses(format!("{url} -c a"), 2, "MLES_V1_KEY is missing");
    refuses(format!("{url} -c a MLES_V1_KEY="), 2, "is empty");
    for (rest, advice) in [
        ("", "add --channel"),
        ("/#channel=a&key=hush", "a key of its own"),
        ("/#secret=hush", "private channel"),
    ] {
        refuses(format!("MLES_V1_KEY=hush {url}{rest}"), 2, advice);
    }
    for (more, code, advice) in [
        ("MLES_KEY=hush", 2, "a key of its own"),
        ("MLES_V1_ADDR_KEY=hush", 2, "add --address-hashes"),
        ("--channel=", 2, "1 to 256 bytes"),
        ("--fingerprint 12", 2, "--fingerprint: "),
        ("--ca missing.pem", 2, "--ca: can't read"),
        (&private, 2, "private channel"),
        (
            "-c AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8",
            2,
            "looks like the secret",
        ),
        (&empty, 2, "in the first line"),
        ("MLES_KEY=k --key-file f", 2, "leave --key-file out"),
        ("", 1, "--fingerprint"),
        (&other, 1, "has another fingerprint"),
        (&taken, 1, "another address with --listen"),
    ] {
        refuses(format!("MLES_V1_KEY=hush {url} -c a {more}"), code, advice);
    }
    let version = launch("--version").wait().stdout;
    assert_eq!(version, [concat!("mles-v1 ", env!("CARGO_PKG_VERSION"))]);
}

fn a_server_that_is_away(binary: &Binary) {
    let port = unused_port();
    let line = format!("wss://localhost:{port} --insecure -c lobby");
    let [patient, hasty] = ["", "--timeout 1"].map(|it| Gateway::of(&format!("{line} {it}")));
    patient.log().wait_for("tries again for each client");
    let mut alice = patient.open(&frame("alice", "early"));
    hasty.assert_refuses(&frame("carol", ""), "refused: nobody listens");
    let server = Server::start(binary, &format!("--port {port}"));
    let mut bob = server.join("bob", "lobby");
    assert_eq!(next_message(&mut bob), Message::text("early"));
    alice.expect(&["bob:"]);
    drop(patient);

    // What can't wait any longer is dropped, and the client stays.
    let gateway = Gateway::of(&format!("{line} --timeout 5"));
    let mut dave = gateway.join("dave");
    let successor = server.successor().line("--limit 300");
    drop(server);
    dave.send(&frame("dave", "x").repeat(257));
    gateway.wait_for(&dave, "\"dave\": the server accepts no messages");
    let server = successor.start();
    let mut bob = server.join("bob", "lobby");
    for _ in 0..256 {
        assert_eq!(next_message(&mut bob), Message::text("x"));
    }
    dave.send(&frame("dave", "last"));
    assert_eq!(next_message(&mut bob), Message::text("last"));
}

fn address_hashes(binary: &Binary) {
    let server = Server::start(binary, "");
    for (more, key, outcome) in [
        ("", None, "needs --address-hashes"),
        ("--address-hashes", None, "joined"),
        ("--address-hashes MLES_V1_ADDR_KEY=k", None, "hash is wrong"),
        ("--address-hashes MLES_V1_ADDR_KEY=k", Some("k"), "joined"),
    ] {
        let gateway = Gateway::start(&server, more);
        let mut device = gateway.open(&[]);
        let address = device.stream.local_addr().unwrap().to_string();
        let strings = [Some(&*address), key, Some("alice"), Some("lobby")];
        let hash = hash(&strings.into_iter().flatten().collect::<Vec<_>>());
        device.send(&frame_with(hash, "alice", "lobby", ""));
        gateway.wait_for(&device, outcome);
    }
}

/// A file of variables from Windows leaves CR at the end of each value.
fn settings_take_the_forms_of_the_server(binary: &Binary) {
    let (server, dir) = (Server::start(binary, "MLES_KEY=hush-a"), TempDir::new());
    let options = format!("MLES_KEY=hush-a\r MLES_V1_KEY={KEY}\r -c a,b --listen localhost:0");
    let gateway = Gateway::start(&server, &options);
    let with_cr = format!("{KEY}\r");
    for (key, channel) in [(KEY, "a"), (&with_cr, "b"), (KEY, "a,b")] {
        gateway.join_with(&frame_with(hash(&[key, "d", channel]), "d", channel, ""));
    }

    let file = dir.file("key", "hush-a\n");
    Gateway::start(&server, &format!("MLES_KEY_FILE={file}")).join("alice");
    let quoted = Gateway::start(&server, "MLES_V1_KEY='hush' -c house.*");
    quoted.log().wait_for("MLES_V1_KEY: the key is in quotes");
    quoted.log().wait_for("* is not a wildcard");
}
