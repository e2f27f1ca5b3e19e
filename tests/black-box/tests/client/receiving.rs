//! Receiving, and conversing.

use std::io::{BufRead, BufReader, Read, Write};

use black_box::{
    Binary, Certificate, Message, Server, Signal, Site, TempDir, Tool, grant_session, header,
};
use serde_json::{Value, json};
use tungstenite::WebSocket;
use tungstenite::protocol::Role;

use super::{lines, publish, start, texts};

black_box::shared! {
    binary_and_json,
    counts_and_signals,
    live_begins_with_the_join,
    a_conversation,
}

black_box::once! {
    an_export_has_the_same_sent_as_sub,
    nobody_reads,
    others_in_the_place_of_the_server,
    talk_in_a_pipe,
}

/// M1.1: bytes stay bytes, and each of the formats can be told apart.
fn binary_and_json(client: &Binary) {
    let server = Server::start(client, "");
    let url = server.url();
    let mut alice = server.join("alice", "c");
    alice.send("a \"text\"\n\u{e9}");
    alice.send_and_settle(Message::binary(vec![0_u8, 255, b'\n']));
    let file = format!(
        "--uid bob --file {}",
        server.home().file("bytes", [0xff, 0xfe])
    );
    publish(client, &url, "", [0xff, 0xfe]).assert_error("--binary");
    publish(client, &url, &format!("{file} --binary"), "").assert_code(0);
    let sub = |format: &str| {
        let ended = start(client, "sub", &url, &format!("--count 3 {format}")).wait();
        ended.assert_code(0);
        ended.stdout
    };
    let got = sub("--json");
    let others = got.iter().filter(|line| !line.contains('@'));
    let mut got: Vec<Value> = others
        .map(|line| serde_json::from_str(line).unwrap())
        .collect();
    // E1.4: the forms of times and ids sort in the order of the messages.
    for (member, start) in [("time", "20"), ("id", "")] {
        let take = |line: &mut Value| line.as_object_mut().unwrap().remove(member).unwrap();
        let values: Vec<Value> = got.iter_mut().map(take).collect();
        let values: Vec<&str> = values.iter().map(|it| it.as_str().unwrap()).collect();
        let is_right = values.is_sorted_by(|a, b| a < b) && values[0].starts_with(start);
        assert!(is_right, "{values:?}");
    }
    // E3.3: `pub` numbers its messages, and alice does not.
    let sent = got[4].as_object_mut().unwrap().remove("sent").unwrap();
    assert!(sent.as_str().unwrap().ends_with(".1"), "{sent}");
    let expected = [
        json!({"kind": "joined", "uid": "alice", "replay": true}),
        json!({"kind": "text", "uid": "alice", "payload": "a \"text\"\n\u{e9}", "replay": true}),
        json!({"kind": "binary", "uid": "alice", "base64": "AP8K", "replay": true}),
        json!({"kind": "joined", "uid": "bob", "replay": true}),
        json!({"kind": "binary", "uid": "bob", "base64": "//4=", "replay": true}),
    ];
    assert_eq!(got, expected);
    let raw = sub("--raw").join("\n");
    assert_eq!(raw, "a \"text\"\n\u{e9}\0\u{fffd}\n\u{fffd}\u{fffd}");
}

/// E3.3, with and without an archive.
fn an_export_has_the_same_sent_as_sub(client: &Binary) {
    let sent = |mut tool: Tool| -> Vec<String> {
        let lines = tool.wait().stdout.into_iter();
        let objects = lines.map(|line| serde_json::from_str::<Value>(&line).unwrap());
        objects
            .filter_map(|object| object["sent"].as_str().map(str::to_owned))
            .collect()
    };
    for options in ["", "--keep forever"] {
        let home = TempDir::new();
        let file = home.path().join("history.db").display().to_string();
        let server = Server::start(client, &format!("--history-file {file} {options}"));
        publish(client, &server.url(), "--lines", lines(1..=2)).assert_code(0);
        let received = sent(start(client, "sub", &server.url(), "--history --json"));
        assert_eq!(received.len(), 2);
        server.stop().assert_code(0);
        let export = Tool::start(client, &["history", &file, "--export", "c"], &[]);
        assert_eq!(sent(export), received);
    }
}

fn counts_and_signals(client: &Binary) {
    let server = Server::start(client, "");
    let url = server.url();
    publish(client, &url, "--lines", lines(1..=5)).assert_code(0);
    let ended = start(client, "sub", &url, "-n 2").wait();
    ended.assert_code(0);
    assert_eq!(ended.stdout, ["1", "2"]);
    // J2.7
    let ended = start(client, "sub", &url, "--history").wait();
    ended.assert_code(0);
    assert_eq!(ended.stdout, ["1", "2", "3", "4", "5"]);
    let mut sub = start(client, "sub", &url, "-u s");
    sub.stdout().wait_for("5");
    sub.signal(Signal::TERM);
    let ended = sub.wait();
    ended.assert_code(0);
    assert!(ended.stderr.is_empty(), "{ended:?}");
    // It has left: the uid is free.
    server.join("s", "c").leave();
}

/// J2.7: of a steady stream, nothing is taken for history that was sent after the join.
fn live_begins_with_the_join(client: &Binary) {
    let server = Server::start(client, "");
    let mut alice = server.join("alice", "c");
    alice.send_all(texts(1..=5));
    let mut sub = start(client, "sub", &server.url(), "--live -n 3 -u s");
    alice.recv_until(header("s", "c"));
    alice.send_all(texts(6..=9));
    let ended = sub.wait();
    ended.assert_code(0);
    assert_eq!(ended.stdout, ["6", "7", "8"]);
}

/// `mles sub … | head -1`
fn nobody_reads(client: &Binary) {
    let server = Server::start(client, "");
    let url = server.url();
    let (reader, writer) = std::io::pipe().unwrap();
    let args = ["sub", &url, "-c", "c", "--insecure"];
    let mut sub = Tool::with_stdout(client, &args, &[], writer.into());
    publish(client, &url, "-m one", "").assert_code(0);
    let first = BufReader::new(reader).lines().next();
    assert_eq!(first.unwrap().unwrap(), "one");
    // Without another message.
    let ended = sub.wait();
    ended.assert_code(0);
    assert!(ended.stderr.is_empty(), "{ended:?}");
}

/// Who was connected outlives a page that asks for a login, as hotels have it, and a certificate of somebody else.
fn others_in_the_place_of_the_server(client: &Binary) {
    let mut site = Site::new();
    let url = format!("wss://{}", site.host());
    let authority = site.authority();
    let mut sub = Tool::start(
        client,
        &["sub", &url, "-c", "c", "--ca", &authority, "-n1"],
        &[],
    );
    grant_session(&mut site.accept());
    let mut login = site.accept();
    let page = b"HTTP/1.1 200 OK\r\nContent-Length: 6\r\nConnection: close\r\n\r\nlogin!";
    login.write_all(page).unwrap();
    login.flush().unwrap();
    sub.stderr().wait_for("answers with HTTP 200");
    let own = std::mem::replace(&mut site.certificate, Certificate::new(&["hotel.example"]));
    assert!(site.accept().read(&mut [0]).is_err(), "it is not trusted");
    site.certificate = own;
    let mut stream = site.accept();
    grant_session(&mut stream);
    let mut socket = WebSocket::from_raw_socket(stream, Role::Server, None);
    socket.send(Message::text("back")).unwrap();
    while socket.read().is_ok() {}
    let ended = sub.wait();
    ended.assert_code(0);
    assert_eq!(ended.stdout, ["back"]);
}

/// Two people, with pipes for terminals.
fn a_conversation(client: &Binary) {
    let server = Server::start(client, "");
    let url = server.url();
    let mut alice = start(client, "talk", &url, "--uid alice");
    alice.stderr().wait_for("connected to");
    alice.write("Hello Bob!\n");
    let mut bob = start(client, "talk", &url, "--uid bob");
    bob.stdout().wait_for("Hello Bob!");
    bob.write("Hello Alice!\nHow are you?");
    alice.stdout().wait_for("Hello Alice!");
    // What is under way when the input ends arrives.
    bob.wait().assert_code(0);
    alice.stdout().wait_for("How are you?");
    let ended = alice.wait();
    ended.assert_code(0);
    let said = ["Hello Bob!", "Hello Alice!", "How are you?"];
    assert_eq!(ended.stdout, said[1..], "messages, and nothing else");
    assert_eq!(server.history("c"), said);
}

fn talk_in_a_pipe(client: &Binary) {
    let server = Server::start(client, "--limit 100000");
    let mut talk = start(client, "talk", &server.url(), "--uid alice");
    talk.write(lines(1..=10_000));
    talk.wait().assert_code(0);
    assert!(server.history("c") == texts(1..=10_000));
}
