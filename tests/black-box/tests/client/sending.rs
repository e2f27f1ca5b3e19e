//! Sending: every line arrives once and in order, whatever happens to the line and the server.

use std::thread;

use black_box::{
    Binary, Relay, Server, Signal, Site, TempDir, Tool, grant_session, heavy, unused_port,
    wait_until,
};
use tungstenite::WebSocket;
use tungstenite::protocol::Role;

use super::{lines, publish, start, texts};

black_box::suite! {
    thousands_of_lines,
    a_server_that_restarts,
    twenty_kills,
}

black_box::shared! {
    one_message,
    odd_lines,
    a_line_that_breaks,
}

black_box::once! {
    a_stop_in_the_middle,
    a_server_that_comes_later,
    a_server_that_does_not_answer,
    a_server_that_stays_away,
    a_server_that_hangs,
    files,
    talk_with_unreadable_input,
}

/// M1.1, X1.4: from the command line, from stdin, from a file; empty and of several lines.
fn one_message(client: &Binary) {
    let server = Server::start(client, "");
    let file = server.home().file("message", "from a file\n");
    for (options, input) in [
        ("-m argument", ""),
        ("", "all of\nstdin\n"),
        (&format!("--file {file}"), ""),
        ("-m ", ""),
        ("--message -dash", ""),
    ] {
        let ended = publish(client, &server.url(), options, input);
        ended.assert_code(0);
        assert!(
            ended.stdout.is_empty() && ended.stderr.is_empty(),
            "{ended:?}"
        );
    }
    let expected = ["argument", "all of\nstdin\n", "from a file\n", "", "-dash"];
    assert_eq!(server.history("c"), expected);
}

/// M1.3: a pipe, without losing a line, and more than the client keeps in doubt at once.
fn thousands_of_lines(client: &Binary) {
    let _heavy = heavy();
    let server = Server::start(client, "--limit 100000");
    let url = server.url();
    let mut sub = start(client, "sub", &url, "--count 40000");
    publish(client, &url, "--lines", lines(1..=40_000)).assert_code(0);
    let expected = texts(1..=40_000);
    assert!(server.history("c") == expected);
    let got = sub.wait();
    assert_eq!(got.status.code(), Some(0), "{:?}", got.stderr);
    assert!(got.stdout == expected);
}

/// M4.2, M4.5: a line that can't be sent as it is does not stop a log, and is told of.
fn odd_lines(client: &Binary) {
    let server = Server::start(client, "--max-message 4KiB");
    let url = server.url();
    let long = "x".repeat(5000);
    let input = [b"one\nJ\xf6rg\n", long.as_bytes(), b"\nlast\n"].concat();
    let ended = publish(client, &url, "--lines", input);
    ended.assert_code(1);
    let said = ended.stderr.join("\n");
    for part in [
        "line 2 is not UTF-8",
        "line 3 is omitted",
        "error: not every line",
    ] {
        assert!(said.contains(part), "{part}: {said}");
    }
    assert_eq!(server.history("c"), ["one", "J\u{fffd}rg", "last"]);
    // A command in front of the pipe has failed.
    publish(client, &url, "", "").assert_error("-m ''");
}

/// A signal ends it also where it is the first process, as in a container: the system's own way does not hold there.
fn a_stop_in_the_middle(client: &Binary) {
    let server = Server::start(client, "");
    let mut tool = start(client, "pub", &server.url(), "--lines");
    tool.write("one\n");
    server.join("alice", "c").recv_until("one");
    tool.signal(Signal::TERM);
    // Its stdin stays open.
    tool.stdout().wait_for_end();
    tool.wait().assert_code(0);
}

/// J2.1, L2.7: what a connection loses in the middle arrives once and in order, either way.
fn a_line_that_breaks(client: &Binary) {
    let server = Server::start(client, "--limit 100000");
    let line = Relay::to(server.address());
    let mut sub = start(client, "sub", &line.url(), "--count 4000");
    let mut tool = start(client, "pub", &line.url(), "--lines");
    let mut alice = server.join("alice", "c");
    for round in 0..2 {
        tool.write(lines(round * 2000 + 1..=round * 2000 + 2000));
        alice.recv_until((round * 2000 + 700).to_string());
        // Who has received nothing yet can't know whether it misses something.
        sub.stdout().wait_for("1");
        line.cut();
    }
    tool.wait().assert_code(0);
    let expected = texts(1..=4000);
    assert!(server.history("c") == expected, "accepted once, in order");
    let got = sub.wait();
    assert_eq!(got.status.code(), Some(0), "{:?}", got.stderr);
    assert!(got.stdout == expected, "printed once, in order");
    sub.stderr().wait_for("trying again");
    assert_eq!(sub.stderr().count("may be missing"), 0, "{:?}", got.stderr);
}

/// With `--retry` the first connection may take its time; it is not told of as a second one.
fn a_server_that_comes_later(client: &Binary) {
    let port = unused_port();
    let url = format!("wss://localhost:{port}");
    let mut tool = start(client, "pub", &url, "--retry -m late");
    tool.stderr().wait_for("trying again in");
    let server = Server::start(client, &format!("--port {port}"));
    let ended = tool.wait();
    ended.assert_code(0);
    let said = format!("mles: connected to {url}");
    assert!(ended.stderr.contains(&said), "{ended:?}");
    assert_eq!(server.history("c"), ["late"]);
}

/// E3.2, E4.1: each crash loses what the history file did not have yet. `pub` sends that again, and nothing else.
fn twenty_kills(client: &Binary) {
    const ROUND: u32 = 1500;
    let home = TempDir::new();
    let file = home.path().join("history.db");
    let (file, port) = (file.display().to_string(), unused_port());
    let line = format!("--limit 100000 --history-file {file} --port {port}");
    let mut server = Server::start(client, &line);
    let mut sub = start(
        client,
        "sub",
        &server.url(),
        &format!("--count {}", 21 * ROUND),
    );
    let mut tool = start(client, "pub", &server.url(), "--lines");
    for round in 0..20 {
        tool.write(lines(round * ROUND + 1..=(round + 1) * ROUND));
        // Mostly while lines are on their way. Now and then the file has caught up.
        let awaited = (round * ROUND + (round + 1) * ROUND / 20).to_string();
        sub.stdout().wait_for(&awaited);
        if round % 7 == 1 {
            let export = ["history", &file, "--export", "c"];
            let stored = || Tool::start(client, &export, &[]).wait().stdout.len();
            wait_until("the file", stored, |it| *it > (round * ROUND) as usize);
        }
        server.signal(Signal::KILL);
        drop(server);
        server = Server::start(client, &line);
    }
    tool.write(lines(20 * ROUND + 1..=21 * ROUND));
    tool.wait().assert_code(0);
    let expected = texts(1..=21 * ROUND);
    assert!(server.history("c") == expected, "stored once, in order");
    assert!(sub.wait().stdout == expected, "printed once, in order");
}

/// X1.8: with 1012 and a new history. Who was there is back, and is told what cannot be known.
fn a_server_that_restarts(client: &Binary) {
    let line = format!("--port {}", unused_port());
    let server = Server::start(client, &line);
    let url = server.url();
    let mut sub = start(client, "sub", &url, "");
    publish(client, &url, "-m before", "").assert_code(0);
    sub.stdout().wait_for("before");
    server.stop().assert_code(0);
    let server = Server::start(client, &line);
    sub.stderr().wait_for("again");
    publish(client, &url, "-m after", "").assert_code(0);
    sub.stdout().wait_for("after");
    sub.stderr().wait_for("messages may be missing");
    sub.signal(Signal::INT);
    let ended = sub.wait();
    ended.assert_code(0);
    assert_eq!(ended.stdout, ["before", "after"]);
    drop(server);
}

/// One that drops the connection at the close frame, and shows no history: it is not known what it has.
fn a_server_that_does_not_answer(client: &Binary) {
    let site = Site::new();
    let url = format!("wss://{}", site.host());
    thread::spawn(move || {
        loop {
            let mut stream = site.accept();
            grant_session(&mut stream);
            let mut socket = WebSocket::from_raw_socket(stream, Role::Server, None);
            while socket.read().is_ok_and(|message| !message.is_close()) {}
        }
    });
    let ended = publish(client, &url, "-m hello", "");
    ended.assert_code(3);
    let last = ended.stderr.last().unwrap();
    assert!(
        last.contains("1 messages may not have reached it"),
        "{last}"
    );
}

/// A job that is to end has an end, says what was not sent, and fails.
fn a_server_that_stays_away(client: &Binary) {
    let nobody = format!("wss://127.0.0.1:{}", unused_port());
    let ended = publish(client, &nobody, "--retry -mx --timeout=300ms", "");
    ended.assert_code(1);
    assert!(ended.stderr[0].contains("nobody listens at"), "{ended:?}");
    let last = "error: gave up after 300ms (--timeout): 1 of 1 messages are not sent";
    assert_eq!(ended.stderr.last().unwrap(), last);
    // Later, in the middle of the input.
    let server = Server::start(client, "");
    let mut tool = start(client, "pub", &server.url(), "-l --timeout=5s");
    let mut alice = server.join("alice", "c");
    tool.write(lines(1..=10));
    alice.recv_until("10");
    server.signal(Signal::KILL);
    tool.stderr().wait_for(
        "error: gave up after 5s (--timeout): 10 of 10 messages are not known to be accepted, \
         and the rest of stdin was not read",
    );
    tool.wait().assert_code(3);
}

/// One that stops after its first receipt.
fn a_server_that_hangs(client: &Binary) {
    // Another thread might not have written the receipt when alice has her pong.
    let server = Server::start(client, "--threads 1");
    let mut tool = start(client, "pub", &server.url(), "-l --timeout=5s");
    let mut alice = server.join("alice", "c");
    tool.write("one\n");
    alice.recv_until("one");
    alice.settle(); // The receipt is written by now.
    server.signal(Signal::STOP);
    tool.write("two\n");
    let ended = tool.wait();
    ended.assert_code(3);
    let last = "error: gave up after 5s (--timeout): 1 of 2 messages are not known to be accepted";
    assert_eq!(ended.stderr, [last]);
}

/// A file gets the trailer of spec/chat.md, unless it is text or `--binary` asks for the exact bytes.
fn files(client: &Binary) {
    let server = Server::start(client, "");
    let mut reader = server.join("reader", "c");
    let pdf = server.home().file("scan.pdf", b"%PDF\xe2");
    let gif = server.home().file("cat.gif", b"GIF89a\xf0");
    for (options, input, expected) in [
        (
            format!("-f {pdf}"),
            "",
            &b"%PDF\xe2\0scan.pdf\0bob\0file"[..],
        ),
        (format!("-f {pdf} --binary"), "", b"%PDF\xe2"),
        (format!("-f {gif}"), "", b"GIF89a\xf0\0bob\0mles"),
        (
            "--filename a.csv".to_owned(),
            "1,2",
            b"1,2\0a.csv\0bob\0file",
        ),
    ] {
        publish(client, &server.url(), &format!("-u bob {options}"), input).assert_code(0);
        reader.recv_until(black_box::Message::binary(expected));
    }
}

fn talk_with_unreadable_input(client: &Binary) {
    let server = Server::start(client, "");
    let folder = std::fs::File::open(server.home().path()).unwrap();
    let mut talk = std::process::Command::new(client.path());
    talk.args(["talk", &server.url(), "-c", "c", "--insecure"]);
    let ended = talk.env_clear().stdin(folder).output().unwrap();
    assert_eq!(ended.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&ended.stderr).contains("can't read stdin"));
}
