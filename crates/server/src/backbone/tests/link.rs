//! Two servers on one engine, and what ends their links.

use mles_sansio::NodeId;
use rustix::process::Signal;

use super::peer::{Peer, Received, backbone};
use super::process::{Engine, soon};
use crate::backbone::greeting::greet;
use crate::backbone::resp::Value;
use crate::peers::backbone_address::EngineAddress;

fn message(text: &str) -> Received {
    Received::Message(text.to_owned())
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn messages_cross_and_newcomers_get_the_history() {
    let engine = Engine::start(&[]);
    let backbone = backbone(&engine);
    let (mut one, mut two) = (Peer::dial(&backbone, 1), Peer::dial(&backbone, 2));
    assert_eq!(
        (one.join(), two.join()),
        ((vec![], vec![]), (vec![], vec![]))
    );
    one.say("first");
    assert_eq!(two.next(), message("first"));
    two.say(&"long".repeat(1 << 20));
    assert_eq!(one.next(), message(&"long".repeat(1 << 20)));
    two.say("third");
    assert_eq!(one.next(), message("third"));
    let (have, messages) = Peer::dial(&backbone, 3).join();
    assert_eq!(have, [(NodeId(1), 1), (NodeId(2), 2)]);
    // M3.8: the long one is above the bytes that the engine keeps of a channel.
    assert_eq!(messages, ["first", "third"]);
    one.ping();
    assert_eq!(one.next(), Received::Pong);
}

/// What a server sent before it closed the link is not lost when its process ends.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_close_frame_is_a_receipt() {
    let engine = Engine::start(&[]);
    let backbone = backbone(&engine);
    let mut peer = Peer::dial(&backbone, 1);
    peer.join();
    (0..20_000).for_each(|_| peer.say("one of many"));
    peer.close();
    assert_eq!(peer.next(), Received::Closed(1000));
    let count = engine.command(&["HGET", "{mles:room}:state", "count"]);
    assert_eq!(count, Value::Bytes("20000".into()));
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn doubts_about_the_engine_close_the_link() {
    let replica = Engine::start(&[]);
    let port = replica.port.to_string();
    // One ping checks a part of the channels.
    let pings = |peer: &mut Peer| (0..2).for_each(|_| peer.ping());
    type Doubt<'a> = (&'a str, &'a dyn Fn(&Engine), &'a dyn Fn(&mut Peer));
    let doubts: [Doubt<'_>; 6] = [
        (
            "flushed",
            &|engine| drop(engine.command(&["FLUSHALL"])),
            &pings,
        ),
        (
            "scripts",
            &|engine| drop(engine.command(&["SCRIPT", "FLUSH"])),
            &pings,
        ),
        (
            "demoted",
            &|engine| drop(engine.command(&["REPLICAOF", "127.0.0.1", &port])),
            &pings,
        ),
        (
            "full",
            &|engine| drop(engine.command(&["CONFIG", "SET", "maxmemory", "1"])),
            &|peer| peer.say("more"),
        ),
        ("killed", &|engine| engine.signal(Signal::KILL), &|_| {}),
        ("hangs", &|engine| engine.signal(Signal::STOP), &pings),
    ];
    for (what, disturb, notice) in doubts {
        let engine = Engine::start(&[]);
        let mut peer = Peer::dial(&backbone(&engine), 1);
        peer.join();
        peer.say("one");
        peer.ping();
        assert_eq!(peer.next(), Received::Pong);
        disturb(&engine);
        notice(&mut peer);
        let mut next = peer.next();
        if next == Received::Pong {
            next = peer.next();
        }
        assert_eq!(next, Received::Closed(1012), "{what}");
    }
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn dials_fail_with_advice() {
    let protected = Engine::start(&["--requirepass", "secret"]);
    let mut backbone = backbone(&protected);
    let mut fails = |password: Option<&str>, user: Option<&str>, database, what: &str| {
        backbone.address.password = password.map(str::to_owned);
        backbone.address.user = user.map(str::to_owned);
        backbone.address.database = database;
        let dialed = backbone.open(|| unreachable!("without TLS"), &|| false);
        let (_, error) = dialed.unwrap_err();
        assert!(error.contains(what) && !error.contains("secret"), "{error}");
    };
    fails(None, None, 0, "it wants a password");
    fails(Some("secret2"), None, 0, "user or password is wrong");
    fails(
        Some("secret"),
        Some("nobody"),
        0,
        "user or password is wrong",
    );
    fails(Some("secret"), None, 99, "no database of that number");
}

/// The operator learns which command it is before anybody says something.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn renamed_commands_are_named() {
    for command in ["INFO", "SCRIPT", "EVALSHA", "SSUBSCRIBE"] {
        let engine = Engine::start(&["--rename-command", command, "hidden"]);
        let dialed = backbone(&engine).open(|| unreachable!("without TLS"), &|| false);
        let (_, error) = dialed.unwrap_err();
        let expected = format!("it does not allow '{command}'");
        assert!(error.starts_with(&expected), "{error}");
    }
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_replica_is_refused() {
    let primary = Engine::start(&[]);
    let replica = Engine::start(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    let dialed = backbone(&replica).open(|| unreachable!("without TLS"), &|| false);
    let (_, error) = dialed.unwrap_err();
    assert!(error.contains("give the address of the primary"), "{error}");
    assert_eq!(replica.command(&["PING"]), Value::Bytes("PONG".into()));
}

/// One that was restarted with much data takes a while, and then has it all.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn an_engine_that_loads_its_data() {
    let slow = [
        "--enable-debug-command",
        "yes",
        "--key-load-delay",
        "1000",
        "--loading-process-events-interval-bytes",
        "1024",
    ];
    let (engine, other) = (Engine::start(&slow), "x".repeat(1024));
    let mut peer = Peer::dial(&backbone(&engine), 1);
    peer.join();
    peer.say("before");
    peer.close();
    assert_eq!(peer.next(), Received::Closed(1000));
    for number in 0..500 {
        engine.command(&["SET", &number.to_string(), &other]);
    }
    std::thread::scope(|scope| {
        let loads = scope.spawn(|| engine.command(&["DEBUG", "RELOAD"]));
        while !matches!(engine.command(&["PING"]), Value::Error(_)) {}
        let dialed = backbone(&engine).open(|| unreachable!("without TLS"), &|| false);
        let (_, error) = dialed.unwrap_err();
        assert!(error.contains("still loading its data"), "{error}");
        assert_eq!(loads.join().unwrap(), Value::Bytes("OK".into()));
    });
    let (_, messages) = Peer::dial(&backbone(&engine), 2).join();
    assert_eq!(messages, ["before"]);
}

/// One that evicts can be used all the same.
#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn an_engine_that_evicts_gets_a_warning() {
    let warning = |policy| {
        let engine = Engine::start(&["--maxmemory-policy", policy]);
        let greeting = greet(&mut engine.connect(), &engine.address(), soon());
        greeting.unwrap().warning
    };
    assert_eq!(warning("noeviction"), None);
    let volatile = warning("volatile-lru").unwrap();
    assert!(
        volatile.contains("set maxmemory-policy noeviction"),
        "{volatile}"
    );
}

#[test]
#[ignore = "needs redis-server: run by .ci/run"]
fn a_socket_in_the_file_system() {
    let path = std::env::temp_dir().join(format!("mles-engine-{}.sock", std::process::id()));
    let shown = path.display().to_string();
    let engine = Engine::start(&["--unixsocket", &shown]);
    let mut backbone = backbone(&engine);
    backbone.address = EngineAddress::parse(&format!("unix://{shown}")).unwrap();
    assert_eq!(Peer::dial(&backbone, 1).join(), (vec![], vec![]));
    drop(engine);
    let (_, error) = backbone
        .open(|| unreachable!("without TLS"), &|| false)
        .unwrap_err();
    assert!(error.contains("check the path"), "{error}");
    // A killed engine leaves it behind.
    std::fs::remove_file(path).unwrap();
}
