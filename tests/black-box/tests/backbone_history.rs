//! Deletions and gap notices between servers that share a database.

use black_box::{Client, Engine, Launch, Message, Pair, Server, pairs, wait_until};
use serde_json::{Value, json};

pairs! {
    #![ignore = "needs redis-server: run by .ci/run"]
    a_deletion_and_a_gap_cross_after_an_outage,
}

const TOKEN: &str = "k3v9Qm2xTz8LwPa7";

/// Joins the channel `c` with envelopes, receipts and notices, and skips the replay.
fn join(server: &Server, uid: &str, token: &str) -> Client {
    let mut client = server.open();
    let header = json!({
        "uid": uid, "channel": "c", "live": "live", "entries": token, "sent": 0, "notices": "",
    });
    client.send(header.to_string());
    client.recv_until("live");
    client
}

/// The envelope and the payload of a text frame.
fn split(frame: &Message) -> (Value, String) {
    let (envelope, payload) = frame.to_text().unwrap().split_once('\n').unwrap();
    (serde_json::from_str(envelope).unwrap(), payload.to_owned())
}

/// Receives frames up to the first one with this payload, and returns their envelopes.
fn envelopes_until(client: &mut Client, last: &str) -> Vec<Value> {
    let mut envelopes = Vec::new();
    loop {
        let (envelope, payload) = split(&client.recv());
        envelopes.push(envelope);
        if payload == last {
            return envelopes;
        }
    }
}

/// G2.5, G2.8: while the database is down, Alice deletes a message that Bob's server has, and sends more messages than
/// her server can keep. The database comes back empty.
fn a_deletion_and_a_gap_cross_after_an_outage(pair: &Pair) {
    let mut engine = Engine::start();
    let [one, other] = [&pair.0, &pair.1].map(|binary| {
        let line = format!("--backbone {} --limit 5", engine.url());
        let server = Launch::new(binary).line(&line).start();
        server.log().wait_for("linked to peer");
        server
    });
    let mut alice = join(&one, "alice", TOKEN);
    let mut bob = join(&other, "bob", "b7HqW2nc5RfY8sKd");
    alice.send("my PIN is 1234");
    let secret = envelopes_until(&mut bob, "my PIN is 1234").pop().unwrap();
    let id = secret["at"].as_str().unwrap();

    engine.kill();
    for server in [&one, &other] {
        server.wait_for_warning(&[engine.url(), "nobody listens"]);
    }
    let answer = one.request(format!(
        "DELETE /mles/c/messages/{id} HTTP/1.1\r\nHost: localhost\r\nMles-Token: {TOKEN}\r\nConnection: close\r\n\r\n"
    ));
    assert!(matches!(answer.status, 202 | 204), "{answer:?}");
    alice.send_all((1..=20).map(|number| format!("text {number}")));
    alice.settle();
    assert_eq!(other.history("c"), ["my PIN is 1234"]);

    engine.restart();
    let (server, number) = id.split_once('.').unwrap();
    let number: u64 = number.parse().unwrap();
    let deleted = json!([{"server": server, "low": number, "high": number}]);
    let mut envelopes = envelopes_until(&mut bob, "text 16");
    assert!(
        envelopes.iter().any(|it| it["gap"] == true),
        "{envelopes:?}"
    );
    envelopes.extend(envelopes_until(&mut bob, "text 20"));
    let is_deletion = |envelope: &Value| envelope["deleted"] == deleted;
    assert!(envelopes.iter().any(is_deletion), "{envelopes:?}");
    // The log has one record, and two members for its totals.
    let members = || engine.execute("ZCARD mles:deletions");
    wait_until("the deletion log", members, |answer| answer == ":3");
}
