//! Servers that share their channels through a database.

use black_box::{Certificate, Engine, Launch, PEER_KEY, Pair, Server, TempDir, header, pairs};

pairs! {
    #![ignore = "needs redis-server: run by .ci/run"]
    messages_and_history_cross,
    the_engine_goes_and_comes_back,
    with_tls_and_a_password,
    with_the_user_of_the_docs,
}

/// A server of each program, linked to the engine, by this option or variable.
fn start(pair: &Pair, engine: &Engine, setting: &str) -> [Server; 2] {
    [&pair.0, &pair.1].map(|binary| {
        let server = Launch::new(binary).line(setting).start();
        let linked = format!("linked to peer {}", engine.url());
        server.log().wait_for(&linked);
        server
    })
}

/// G2: a message sent at one server arrives at the other, a long one too, and newcomers get the history.
fn messages_and_history_cross(pair: &Pair) {
    let engine = Engine::start();
    let [one, other] = start(pair, &engine, &format!("--backbone {}", engine.url()));
    let mut alice = one.join("alice", "c");
    alice.send_and_settle("first");
    let mut bob = other.join("bob", "c");
    bob.expect([header("alice", "c"), "first".to_owned()]);
    alice.expect([header("bob", "c")]);
    for length in [0, 300, 3 << 20] {
        bob.send("x".repeat(length));
        alice.expect(["x".repeat(length)]);
        alice.send("y".repeat(length));
        bob.expect(["y".repeat(length)]);
    }
    for server in [&one, &other] {
        let health = server.get("/healthz");
        assert_eq!(health.text(), "ok\nlinks=1 upstream=1 hops=1\n");
    }
    assert!(alice.leave().is_empty() && bob.leave().is_empty());
}

/// Without the engine each server goes on by itself. When it is back, without what it knew, the rest crosses.
fn the_engine_goes_and_comes_back(pair: &Pair) {
    let mut engine = Engine::start();
    let [one, other] = start(pair, &engine, &format!("--backbone {}", engine.url()));
    let (mut alice, mut bob) = one.join_across(&other, "c");
    engine.kill();
    for server in [&one, &other] {
        server.wait_for_warning(&[engine.url(), "it closed the connection"]);
        server.wait_for_warning(&[engine.url(), "nobody listens"]);
    }
    let mut carol = one.join("carol", "c");
    carol.expect([header("alice", "c"), header("bob", "c")]);
    alice.expect([header("carol", "c")]);
    alice.send("meanwhile");
    carol.expect(["meanwhile"]);
    engine.restart();
    bob.expect([header("carol", "c"), "meanwhile".to_owned()]);
    bob.send("again");
    alice.expect(["again"]);
    carol.expect(["again"]);
}

/// The engine's certificate is checked like that of a peer, and no output has its password.
fn with_tls_and_a_password(pair: &Pair) {
    let (certificate, dir) = (Certificate::new(&["localhost"]), TempDir::new());
    let engine = Engine::with_tls(&certificate, &dir, "hush");
    let url = engine.url().replace("rediss://", "valkeys://:hush@") + "/1";
    let launch = |binary| Launch::new(binary).env("MLES_BACKBONE", &url);
    let trusting = launch(&pair.0).args(&["--peer-fingerprint", &certificate.fingerprint()]);
    // Each server has its own peer key.
    let one = trusting.env(PEER_KEY.0, PEER_KEY.1).start();
    let authority = format!("--peer-ca {}/engine.cert", dir.path().display());
    let other = launch(&pair.1).line(&authority).start();
    let linked = format!("linked to peer {}/1", engine.url());
    for server in [&one, &other] {
        server.log().wait_for(&linked);
    }
    let _members = one.join_across(&other, "c");
    let wrong = format!("--peer-fingerprint {}", "ab".repeat(32));
    let strict = launch(&pair.0).line(&wrong).start();
    strict.wait_for_warning(&["has another fingerprint"]);
    for server in [one, other, strict] {
        assert_eq!(server.log().count("hush"), 0);
    }
}

/// The user in `docs/scaling.md` can do what servers need, and can't use what others have in the same database.
fn with_the_user_of_the_docs(pair: &Pair) {
    let engine = Engine::start();
    let page = include_str!("../../../docs/scaling.md");
    let mut lines = page.lines();
    let line = lines.find(|line| line.starts_with("ACL SETUSER mles "));
    assert_eq!(engine.execute(line.unwrap()), "+OK");
    let url = engine.url().replace("redis://", "redis://mles:PASSWORD@");
    let [one, other] = start(pair, &engine, &format!("MLES_BACKBONE={url}"));
    let (mut alice, mut bob) = one.join_across(&other, "c");
    alice.send("hello");
    bob.expect(["hello"]);

    let try_out = |command| engine.execute(&format!("ACL DRYRUN mles {command}"));
    // The last two are in the check of all channels, which comes with the pings of a link.
    for command in [
        "GET mles:backbone",
        "HGET {mles:c}:state count",
        "TTL {mles:c}:log",
        "EXPIRE {mles:c}:log 1",
    ] {
        assert_eq!(try_out(command), "+OK", "{command}");
    }
    for command in [
        "GET other",
        "SET other 1",
        "DEL other",
        "SUBSCRIBE other",
        "SSUBSCRIBE other",
        "PUBLISH other 1",
        "KEYS *",
        "SCAN 0",
        "RANDOMKEY",
        "PUBSUB CHANNELS",
        "MONITOR",
        "CLIENT LIST",
        "CONFIG GET *",
        "ACL LIST",
        "FLUSHALL",
        "FLUSHDB",
        "SCRIPT FLUSH",
        "FUNCTION FLUSH",
        "SHUTDOWN",
    ] {
        // The reason is a string. An unknown command would be an error.
        let answer = try_out(command);
        assert!(answer.starts_with('$'), "{command}: {answer}");
    }
}
