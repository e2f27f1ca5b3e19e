//! The programs and the page in `examples/`. `.ci/adapters` tests the adapters.

use black_box::{Binary, Browser, Launch, Relay, SMOL, Server, Tool, fingerprint, header};

#[test]
fn bot() {
    let server = Server::start(&SMOL, "");
    let relay = Relay::to(server.address());
    let bot = start("bot", &[&relay.url(), "lobby", &fingerprint(&server)], &[]);
    bot.stderr().wait_for("connected");
    // The server may not have read the bot's header yet, and the bot greets only those who join after it.
    server.log().wait_for("joined: \"dicebot\"");
    let mut alice = server.join("alice", "lobby");
    alice.expect([
        &*header("dicebot", "lobby"),
        "dicebot: Hello alice! Say !roll to roll a die.",
    ]);
    alice.send("alice: !roll");
    let answer = alice.recv().to_string();
    assert!(answer.starts_with("dicebot: alice rolls a "), "{answer}");
    relay.cut_after(|| alice.send_and_settle("alice: !roll"));
    alice.expect([&*header("dicebot", "lobby")]);
    let answer = alice.recv().to_string();
    assert!(answer.starts_with("dicebot: alice rolls a "), "{answer}");
}

#[test]
fn notify() {
    let server = Server::start(&SMOL, "");
    let args = [&server.url(), "lobby", "disk full", &fingerprint(&server)];
    start("notify", &args, &[]).wait().assert_code(0);
    let mut alice = server.join("alice", "lobby");
    alice.expect([&*header("notify", "lobby"), "disk full"]);
}

/// Two of them talk. The server refuses one that does not know the key.
#[test]
fn websocket() {
    let server = Launch::new(&SMOL).env("MLES_KEY", "secret").start();
    let certificate = server.home().path().join("mles/local.pem");
    let certificate = ("SSL_CERT_FILE", certificate.to_str().unwrap());
    let join = |name, key| {
        let args = [&server.url(), "lobby", name];
        start("websocket", &args, &[certificate, ("MLES_KEY", key)])
    };
    let mut alice = join("alice", "secret");
    alice.write("Hello\n");
    let mut bob = join("bob", "secret");
    bob.stdout().wait_for("alice: Hello");
    bob.write("Hi!");
    bob.wait().assert_code(0);
    alice.stdout().wait_for("bob: Hi!");
    let refused = join("mallory", "guess").wait();
    refused.assert_code(1);
    assert!(refused.stderr[0].contains("key"), "{refused:?}");
    alice.wait().assert_code(0);
}

#[test]
#[ignore = "needs chromium-driver: run by .ci/run"]
fn page() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/page");
    let server = Launch::new(&SMOL).args(&["--wwwroot", folder]).start();
    let tab = Browser::start().open();
    let mut alice = server.join("alice", "lobby");
    alice.send("alice: Anybody here?");
    tab.go(&format!("https://localhost:{}/", server.address().port()));
    tab.wait_for("document.querySelector('li')?.textContent === 'alice: Anybody here?'");
    tab.type_into("input", "Hello\u{e007}");
    let announced = alice.recv().to_string();
    assert!(announced.contains("guest-"), "{announced}");
    let hello = alice.recv().to_string();
    assert!(hello.starts_with("guest-") && hello.ends_with(": Hello"));
    alice.send("alice: <b>Hi!</b>");
    tab.wait_for("document.querySelector('li:last-child').textContent === 'alice: <b>Hi!</b>'");
    assert_eq!(tab.console(), Vec::<String>::new());
}

fn start(name: &'static str, args: &[&str], variables: &[(&str, &str)]) -> Tool {
    let program = Binary { name };
    Tool::start(&program, args, variables)
}
