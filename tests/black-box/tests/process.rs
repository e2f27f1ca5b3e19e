//! Starting, what it says when it does not start, and what it logs.

use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;

use black_box::{
    ALICE, ALICES_KEY, Binary, Certificate, Client, Launch, Server, TempDir, header,
    header_with_auth, session_request, suite, tcp, tls, upgrade,
};

suite! {
    refuses_to_start,
    help_and_version,
    what_is_logged,
    secrets_are_not_logged,
    a_level_that_is_none,
    the_port_it_has,
    several_addresses,
    too_few_descriptors,
    descriptors_run_out,
}

/// A2.7, A3.2: one line that says what to do, no backtrace, and the exit code says that it failed.
fn refuses_to_start(binary: &Binary) {
    let dir = TempDir::new();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap().port().to_string();
    Certificate::new(&["localhost"]).put(&dir, "a");
    Certificate::new(&["localhost"]).put(&dir, "b");
    dir.file("secret", "hush\n");
    dir.file("empty", "\n");
    for (line, part) in [
        ("--port TAKEN", "in use"),
        ("--listen 127.0.0.1:TAKEN", "in use"),
        ("--metrics TAKEN", "in use"),
        ("--listen 192.0.2.1:0", "does not have the address"),
        ("--tls-cert none --tls-key a.key", "can't read"),
        ("--tls-cert a.cert --tls-key none", "can't read"),
        ("--tls-cert . --tls-key a.key", "can't read"),
        ("--tls-cert a.cert --tls-key b.key", "is not that of"),
        ("--tls-cert a.key --tls-key a.cert", "swapped"),
        ("--tls-cert secret --tls-key a.key", "no certificate"),
        ("--tls-cert a.cert", "--tls-key"),
        ("--tls-key a.key", "--tls-cert"),
        ("MLES_KEY=", "empty"),
        ("--key-file empty", "empty"),
        ("--key-file none", "can't read"),
        ("--key-file a.key", "PEM"),
        ("MLES_KEY=hush --key-file secret", "both given"),
        ("MLES_KEY=hush MLES_KEY_FILE=secret", "both given"),
        ("--email me@example.org", "--domains"),
        ("--port 65536", "--port"),
        ("--max-message 1", "--max-message"),
        ("--history-channel-bytes 65MiB", "--history-channel-bytes"),
        ("--no-such-option", "--help"),
        ("--key hush", "--key"),
    ] {
        let launch = Launch::new(binary).directory(dir.path());
        let launch = launch.line("RUST_BACKTRACE=1 RUST_LOG=error MLES_PORT=0");
        let ended = launch.line(&line.replace("TAKEN", &taken)).run();
        assert!(!ended.status.success(), "{line}: {ended:?}");
        let [complaint] = &ended.stderr[..] else {
            panic!("{line}: {ended:#?}");
        };
        assert!(complaint.starts_with("error: "), "{complaint}");
        assert!(complaint.contains(part), "{complaint}");
        assert!(!complaint.contains("hush"), "{complaint}");
        assert!(ended.stdout.is_empty(), "{ended:#?}");
    }
}

fn help_and_version(binary: &Binary) {
    let mut version = format!("{} {}", binary.name, env!("CARGO_PKG_VERSION"));
    let repository = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.git");
    let mut git = Command::new("git");
    git.args(["--git-dir", repository, "rev-parse", "HEAD"]);
    // If git is missing or fails, the build can't name the commit either.
    if Path::new(repository).exists()
        && let Ok(output) = git.output()
        && output.status.success()
    {
        let commit = String::from_utf8(output.stdout).unwrap();
        version += &format!(" ({})", &commit[..9]);
    }
    for (flag, part) in [
        ("--help", "--listen"),
        ("-h", "  setup        Set up a closed server"),
        ("help", "  setup        Set up a closed server"),
        ("--version", &*version),
        ("-V", &version),
    ] {
        let ended = Launch::new(binary).line(flag).run();
        ended.assert_code(0);
        assert!(ended.stderr.is_empty(), "{ended:?}");
        assert!(
            ended.stdout.iter().any(|it| it.contains(part)),
            "{ended:#?}"
        );
        if part == version {
            assert_eq!(ended.stdout, [part]);
        }
    }
}

/// Who is on which channel is known at debug level alone, and what they say at none.
fn what_is_logged(binary: &Binary) {
    for level in ["info", "debug", "trace"] {
        let server = Server::start(binary, &format!("RUST_LOG={level}"));
        let mut alice = server.join("a certain person", "a certain place");
        alice.send("a certain message");
        alice.send_frame(0x83, b"a certain mistake");
        alice.expect_close(1002);
        drop(alice);
        let lines = server.stop().stderr.join("\n");
        assert!(!lines.contains("a certain m"), "{lines}");
        let known = lines.contains("a certain person") && lines.contains("a certain place");
        assert_eq!(known, level != "info", "{lines}");
    }
}

/// A1.1, A2.2, A3.1, A3.2: the first line of `--key-file` is the same key as `MLES_KEY`. Neither auth nor key comes out
/// anywhere.
fn secrets_are_not_logged(binary: &Binary) {
    let dir = TempDir::new();
    let file = dir.file("key", format!("{ALICES_KEY}\r\nmore\n"));
    for key in [
        format!("MLES_KEY={ALICES_KEY}"),
        format!("--key-file {file}"),
    ] {
        let server = Server::start(binary, &format!("{key} RUST_LOG=trace"));
        let alice = server.join_with(ALICE);
        for wrong in ["cddd69d5f9771d67", "not-hexadecimal", "CDDD69D5F9771D66x"] {
            server.assert_refuses(header_with_auth("alice", "example", wrong), 4001);
        }
        alice.leave();
        let ended = server.stop();
        for line in ended.stderr.iter().chain(&ended.stdout) {
            for secret in [ALICES_KEY, "cddd69d5f9771d6", "not-hexadecimal", "CDDD69"] {
                assert!(!line.contains(secret), "{line}");
            }
        }
    }
}

/// A word that is no level does not silence the log.
fn a_level_that_is_none(binary: &Binary) {
    for (levels, known) in [
        ("warning", false),
        ("info,mles=loud", false),
        ("info", true),
        ("warn,mles=info", true),
    ] {
        let server = Server::start(binary, &format!("RUST_LOG={levels}"));
        let lines = server.stop().stderr.join("\n");
        assert!(lines.contains("stopping"), "{levels}: {lines}");
        let is_warned_of = lines.contains("RUST_LOG is not understood");
        assert_eq!(is_warned_of, !known, "{lines}");
    }
}

/// With `--port 0` the lines that say how to connect have the real port.
fn the_port_it_has(binary: &Binary) {
    let server = Server::start(binary, "--port 0");
    let port = server.address().port();
    assert_ne!(port, 0);
    let lines = server.stdout().lines();
    let url = format!("https://localhost:{port}/");
    assert!(lines[0].contains(&url), "{lines:#?}");
    let last = lines.last().unwrap();
    assert!(
        last.starts_with(&format!("mles listens on {url} (")),
        "{last}"
    );
    let talk = [&*format!("{} talk", binary.name), &format!(":{port}/")];
    assert_eq!(server.stdout().with(&talk).len(), 1, "{lines:#?}");
    let mut addresses = server.addresses().iter();
    assert!(addresses.all(|it| it.ip().is_loopback() && it.port() == port));
    server.assert_serves();
    // And again on the same port, at once.
    drop(server);
    let server = Server::start(binary, &format!("--port {port}"));
    assert_eq!(server.address().port(), port);
    server.assert_serves();
}

fn several_addresses(binary: &Binary) {
    let server = Server::start(binary, "--listen 127.0.0.1:0 --listen 127.0.0.2");
    let ips = server.addresses().iter().map(|it| it.ip().to_string());
    assert_eq!(ips.collect::<Vec<_>>(), ["127.0.0.1", "127.0.0.2"]);
    let mut one = server.join("one", "addresses");
    let tcp = tcp::connect(server.addresses()[1]);
    let mut two = Client::open(tls::connect(tcp, &tls::config()).unwrap());
    two.join("two", "addresses");
    two.expect([header("one", "addresses")]);
    one.expect([header("two", "addresses")]);
    server.assert_quiet();
    // Further than this machine, over IPv4 too: with a warning, as the certificate was made for this machine alone.
    let server = Server::start(binary, "--listen [::]:0");
    server.wait_for_warning(&["other machines"]);
    for host in ["127.0.0.1", "::1"] {
        let tcp = TcpStream::connect((host, server.address().port())).unwrap();
        Client::open(tls::connect(tcp, &tls::config()).unwrap()).join("alice", host);
    }
}

/// X1.10, X1.12: fewer descriptors than the limits need are said, and the limits made to fit.
fn too_few_descriptors(binary: &Binary) {
    let server = Launch::with_descriptors(binary, 64).start();
    let log = server.log();
    server.wait_for_warning(&["64 descriptors", "--max-pending-connections"]);
    // More connections than there are descriptors: they displace each other, or are refused.
    let _waiting: Vec<_> = (0..100).map(|_| server.tcp()).collect();
    let mut members = Vec::new();
    let refused = loop {
        let mut stream = server.tls();
        let response = upgrade(&mut stream, &session_request(&[]));
        if response.status != 101 {
            break response;
        }
        let mut client = Client::on(stream);
        client.join(&members.len().to_string(), "few");
        members.push(client);
    };
    assert_eq!(refused.status, 503);
    assert!((10..50).contains(&members.len()), "{}", members.len());
    while members.len() > 3 {
        drop(members.pop());
        log.wait_for(&format!("left: \"{}\"", members.len()));
    }
    members[0].send("enough");
    members[1].recv_until("enough");
    server.assert_serves();
}

/// When the system has no descriptors left, members talk on, the log says so once, and when there are
/// some again, connections are taken again.
fn descriptors_run_out(binary: &Binary) {
    // Each address has its own line in the log.
    let server = Server::start(binary, "--listen 127.0.0.1:0");
    let (mut alice, mut bob) = server.join_two("none left");
    server.spare_descriptors(Some(2));
    let waiting: Vec<_> = (0..20).map(|_| server.tcp()).collect();
    server.log().wait_for("out of file descriptors");
    for number in 0..100 {
        alice.send(number.to_string());
        bob.expect([number.to_string()]);
    }
    drop(waiting);
    server.spare_descriptors(None);
    server.assert_serves();
    assert_eq!(server.log().count("out of file descriptors"), 1);
}
