//! `spec/examples/peering.py`, the server that only accepts links. `PYTHON` names a Python that has `websockets`.

use std::process::{Command, Stdio};

use black_box::{
    Binary, Certificate, Launch, Message, PEER_KEY, Process, SMOL, STD, Server, TempDir,
    unused_port, wait_until,
};

use crate::command::Tester;

const LINKED: &str = "linked to peer";

/// What stays the same when the example restarts.
struct Root {
    files: TempDir,
    fingerprint: String,
    port: u16,
}

impl Root {
    fn new() -> Self {
        let (files, certificate) = (TempDir::new(), Certificate::new(&["localhost"]));
        certificate.put(&files, "root");
        files.file("peer-key", PEER_KEY.1);
        Self {
            files,
            fingerprint: certificate.fingerprint(),
            port: unused_port(),
        }
    }

    /// Starts the example with an empty history. Dropping the result kills it.
    fn start(&self) -> Process {
        let examples = concat!(env!("CARGO_MANIFEST_DIR"), "/../../spec/examples");
        let mut python = Command::new(std::env::var_os("PYTHON").unwrap_or("python3".into()));
        python
            .args(["-B", &format!("{examples}/peering.py")])
            .args(["--cert=root.cert", "--key=root.key"])
            .args(["--peer-key-file=peer-key", &format!("--port={}", self.port)])
            .current_dir(self.files.path())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let process = Process::of(python.spawn().unwrap());
        process.stdout().wait_for("listening on");
        process
    }

    /// Starts a server that dials the example first and then these peers, and waits for its first link.
    fn dialed_by(&self, binary: &Binary, further_peers: &[&Server]) -> Server {
        let server = Launch::new(binary)
            .args(&["--peer", &format!("wss://localhost:{}", self.port)])
            .args(&["--peer-fingerprint", &self.fingerprint])
            .below(further_peers)
            .start();
        server.log().wait_for(LINKED);
        server
    }
}

fn wait_for_history(server: &Server, channel: &str, expected: &[&str]) {
    let history = || server.history(channel);
    wait_until("the history differs", history, |came| came == expected);
}

#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_in_the_first_step_of_peering() {
    let root = Root::new();
    let _example = root.start();
    let tester = Tester::of(format!("localhost:{}", root.port));
    tester.files.file("peer-key", PEER_KEY.1);
    let said = tester.run("--peer-key-file peer-key --goal interoperable --first=links");
    said.exits(0)
        .has("20. ✓ Accept a link")
        // The example only accepts links, so no case of step 24 can run.
        .lacks("Handle several peers")
        .has("as one that only accepts links");
    // The example has its own sessions and history.
    let clients = "--only A2 --only J1 --only J2 --only J3 --only M1 --only M3";
    tester
        .run(&format!("--goal interoperable {clients}"))
        .exits(0);
}

#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_as_the_root_of_two_servers() {
    let root = Root::new();
    let example = root.start();
    let (left, right) = (root.dialed_by(&SMOL, &[]), root.dialed_by(&STD, &[]));
    let (mut alice, mut bob) = left.join_across(&right, "room");
    alice.send("hello");
    bob.expect(["hello"]);
    bob.send(Message::binary(vec![0xff, 0]));
    alice.expect([Message::binary(vec![0xff, 0])]);
    assert!(alice.leave().is_empty() && bob.leave().is_empty());
    let history = ["hello", "[2 bytes]"];

    // Only the example still has the history.
    drop((left, right));
    let left = root.dialed_by(&SMOL, &[]);
    wait_for_history(&left, "room", &history);

    // Only `left` still has the history.
    drop(example);
    let _example = root.start();
    wait_for_history(&root.dialed_by(&STD, &[]), "room", &history);
}

#[test]
#[ignore = "needs Python's websockets: run by .ci/run deep"]
fn the_example_is_right_when_a_peer_asks_for_a_turn() {
    let root = Root::new();
    let _example = root.start();
    let below = root.dialed_by(&STD, &[]);
    let other_root = Launch::new(&STD).below(&[]).start();
    // It finds the other tree, and turns its link to the example. The example declines (G1.11), so it dials the example again.
    let between = root.dialed_by(&SMOL, &[&other_root]);
    between.log().wait_for_count(3, LINKED);
    other_root.join("alice", "room").send_and_settle("hello");
    wait_for_history(&below, "room", &["hello"]);
}
