//! Senders, ids and receipts across restarts, links and a database, and what a reconnect costs.

use std::time::Duration;

use black_box::{Binary, Client, Engine, Launch, Message, Pair, Relay, Server, TempDir, pairs};
use mles_client::{Event, Trust, Update, blocking};
use serde_json::{Value, json};

mod random_histories;

black_box::suite! {
    a_day_of_reconnects,
    a_sender_with_a_small_outbox,
    the_history_file_keeps_envelopes,
}

pairs! {
    #![ignore = "needs redis-server: run by .ci/run"]
    the_database_keeps_envelopes,
}

/// Joins with a token, which is also the uid. Returns K (E3.2).
fn join(server: &Server, channel: &str, token: &str, since: &str, sent: u64) -> (Client, u64) {
    let mut client = server.open();
    let header = json!({
        "uid": token, "channel": channel, "live": "live", "entries": token, "since": since, "sent": sent,
    });
    client.send(header.to_string());
    client.expect([token]);
    let (answer, _) = split(&client.recv());
    (client, answer["accepted"].as_u64().unwrap())
}

/// The envelope and the payload of a text frame.
fn split(frame: &Message) -> (Value, String) {
    let (envelope, payload) = frame.to_text().unwrap().split_once('\n').unwrap();
    (serde_json::from_str(envelope).unwrap(), payload.to_owned())
}

/// The envelopes of the messages in the history of the channel `c`.
fn envelopes(server: &Server) -> Vec<Value> {
    let (mut reader, _) = join(server, "c", "reader", "", 0);
    let replay = reader.recv_until("live");
    let entries = replay[..replay.len() - 1].iter().map(split);
    let messages = entries.filter(|(_, payload)| !payload.starts_with('{'));
    messages.map(|(envelope, _)| envelope).collect()
}

/// Sends two messages, and returns the envelopes that others have to get by their receipts.
fn send_two(server: &Server) -> Vec<Value> {
    let (mut bob, _) = join(server, "c", "k3v9Qm2xTz8LwPa7", "", 0);
    bob.recv_until("live");
    let send = |number| {
        bob.send("hello");
        let (receipt, _) = split(&bob.recv());
        assert_eq!(receipt["accepted"], number);
        // The SENDER of the worked session in the specification.
        let sent = format!("2382f52bdb718d10.{number}");
        json!({"uid": "k3v9Qm2xTz8LwPa7", "ts": receipt["ts"], "at": receipt["at"], "sent": sent})
    };
    [1, 2].map(send).into()
}

/// E2.1, E4.5: 100 reconnects to a history of 200 × 1 KiB cost what is new, and the handshakes.
fn a_day_of_reconnects(binary: &Binary) {
    let server = Server::start(binary, "");
    let text = |number: u32| format!("{number:1024}");
    let mut alice = server.join("alice", "c");
    alice.send_all((0..200).map(text));
    alice.settle();
    let line = Relay::to(server.address());
    let mut options = mles_client::Options::new("phone", "c").trust(Trust::Anyone);
    options.config.backoff_most = Duration::from_millis(1);
    let phone = blocking::Client::connect(&line.url(), options).unwrap();
    let (mut got, mut connections) = (Vec::new(), 0);
    let mut read_until = |messages, at_least| {
        while got.len() < messages || connections < at_least {
            match phone.next_update().unwrap() {
                Update::Message(message) => {
                    assert_eq!(message.sender.as_deref(), Some("alice"));
                    got.extend(message.text().map(str::to_owned));
                }
                Update::Status(Event::CaughtUp { .. }) => connections += 1,
                update => assert_ne!(
                    update,
                    Update::Status(Event::Resumed { gap_possible: true })
                ),
            }
        }
    };
    read_until(200, 1);
    let before = line.bytes();
    for reconnect in 1..=100 {
        line.cut();
        alice.send_and_settle(text(199 + reconnect));
        read_until(200 + reconnect as usize, 1 + reconnect);
    }
    assert!(got == Vec::from_iter((0..300).map(text)));
    let bytes = line.bytes() - before;
    eprintln!("{before} bytes for the first connection, {bytes} for the reconnects");
    // Each handshake also carries the key and the ciphertext of ML-KEM-768.
    assert!(bytes <= 500_000 + 100 * (1184 + 1088), "{bytes}");
}

/// E3.1, L3.3: receipts that exceed the outbox do no harm while the socket takes them.
fn a_sender_with_a_small_outbox(binary: &Binary) {
    let server = Server::start(binary, "--outbox 4KiB");
    let (mut bob, _) = join(&server, "c", "bob", "", 0);
    bob.recv_until("live");
    // Empty text frames with a mask of zeros, in one write.
    bob.send_bytes(&[0x81, 0x80, 0, 0, 0, 0].repeat(200));
    for number in 1..=200 {
        assert_eq!(split(&bob.recv()).0["accepted"], number);
    }
}

/// E1.6, E3.6: also a file of the first version, which has no place for `sent` yet.
fn the_history_file_keeps_envelopes(binary: &Binary) {
    let home = TempDir::new();
    let file = home.recent_history("history.db", include_bytes!("history/version-1.db"));
    let start = || Launch::new(binary).args(&["--history-file", &file]).start();
    let server = start();
    let expected = send_two(&server);
    server.stop().assert_code(0);
    let server = start();
    assert_eq!(envelopes(&server), expected);
    assert_eq!(join(&server, "c", "k3v9Qm2xTz8LwPa7", "", 0).1, 2);
    assert_eq!(server.history("another room"), [""]);
}

/// E3.6: for a server that is subscribed, and for one that reads them later.
fn the_database_keeps_envelopes(pair: &Pair) {
    let engine = Engine::start();
    let start = |binary| {
        let server = Server::start(binary, &format!("--backbone {}", engine.url()));
        server.log().wait_for("linked to peer");
        server
    };
    let (one, other) = (start(&pair.0), start(&pair.1));
    let (_alice, mut carol) = one.join_across(&other, "c");
    let expected = send_two(&one);
    carol.recv_until("hello");
    carol.recv_until("hello");
    assert_eq!(envelopes(&other), expected);
    drop((one, other));
    let later = start(&pair.1);
    assert_eq!(join(&later, "c", "k3v9Qm2xTz8LwPa7", "", 0).1, 2);
    assert_eq!(envelopes(&later), expected);
}
