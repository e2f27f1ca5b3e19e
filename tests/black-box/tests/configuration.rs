//! The configuration file, `--check-config`, and the format of the log.

use std::net::TcpListener;
use std::sync::Arc;

use black_box::{Binary, Certificate, Ended, Launch, Server, Signal, TempDir};
use serde_json::Value;

black_box::shared! {
    file_names_start_from_the_file,
    a_reload_says_what_takes_a_restart,
    check_config_says_yes,
    check_config_tries_the_addresses,
    check_config_asks_no_peer,
    logs_as_json,
}

fn run(binary: &Binary, line: &str) -> Ended {
    Launch::new(binary).line(line).run()
}

fn file_names_start_from_the_file(binary: &Binary) {
    let dir = TempDir::new();
    Certificate::new(&["localhost"]).put(&dir, "own");
    dir.file("shared.key", "the secret\n");
    let text = "listen = [\"127.0.0.1\", \"127.0.0.2:0\"]\ntls-cert = \"own.cert\"\ntls-key = \"own.key\"\n\
        key-file = \"shared.key\"\n";
    let file = dir.file("mles.toml", text);
    let server = Server::start(binary, &format!("--config {file}"));
    assert_eq!(server.addresses().len(), 2);
    drop(server.tls());
    // What can't be read says where it is named.
    std::fs::remove_file(dir.path().join("own.cert")).unwrap();
    let ended = run(binary, &format!("--config {file} --port 0"));
    ended.assert_error(&format!("error: {file}:2: tls-cert: can't read '"));
}

/// SIGHUP applies neither settings nor keys.
fn a_reload_says_what_takes_a_restart(binary: &Binary) {
    let dir = TempDir::new();
    dir.file("key", "first");
    let file = dir.file("mles.toml", "key-file = \"key\"\n");
    let server = Server::start(binary, &format!("--config {file}"));
    for (name, text, warning) in [
        ("key", "second", "changed: run mles restart to use them"),
        ("mles.toml", "lmit = 2\n", "a restart would fail"),
        (
            "mles.toml",
            "limit = 2\n",
            "changed: run mles restart to use them",
        ),
    ] {
        let before = server.log().count(warning);
        dir.file(name, text);
        server.signal(Signal::HUP);
        server.log().wait_for_count(before + 1, warning);
    }
}

fn check_config_says_yes(binary: &Binary) {
    let dir = TempDir::new();
    let file = dir.file("mles.toml", "\nlimit = 7\n");
    let home = Arc::new(TempDir::new());
    let line = format!("MLES_KEY=hush MLES_LIMT=5 --check-config --config {file} --port 0");
    let ended = Launch::new(binary).home(&home).line(&line).run();
    ended.assert_code(0);
    let warning = "warning: unknown environment variable MLES_LIMT: see mles --help";
    assert_eq!(ended.stderr, [warning]);
    let limit = ["limit", "7", &format!("({file}:2)")];
    let is_it = |line: &String| line.split_whitespace().eq(limit);
    assert!(ended.stdout.iter().any(is_it), "{ended:#?}");
    // It only looked: nothing listens, and no certificate was made.
    let has = |part| ended.stdout.iter().any(|line| line.contains(part));
    assert!(!has("hush") && !has("listens"), "{ended:#?}");
    assert_eq!(std::fs::read_dir(home.path()).unwrap().count(), 0);
}

/// It says who would be dialed, and dials nobody.
fn check_config_asks_no_peer(binary: &Binary) {
    let page = TcpListener::bind("127.0.0.1:0").unwrap();
    page.set_nonblocking(true).unwrap();
    let (host, files) = (page.local_addr().unwrap(), TempDir::new());
    let list = files.file("peers", format!("wss://localhost:{}", host.port()));
    let peers = format!("--peer wss://{host} --peers-file {list} --peers-url https://{host}/");
    let ended = run(binary, &format!("--check-config --port 0 {peers}"));
    ended.assert_code(0);
    let told = ended
        .stdout
        .iter()
        .filter(|it| it.starts_with("peer wss://"));
    assert_eq!(told.count(), 2, "{ended:#?}");
    assert!(page.accept().is_err(), "nobody has come");
}

/// In use is as it should be: by the server that runs there. It notices nothing of it.
fn check_config_tries_the_addresses(binary: &Binary) {
    let server = Server::start(binary, "--metrics 0");
    let (address, metrics) = (server.address(), server.metrics_address());
    let line = format!("--check-config -p {} --metrics {metrics}", address.port());
    let ended = run(binary, &line);
    ended.assert_code(0);
    assert!(ended.stderr.iter().all(|line| line.starts_with("note: ")));
    let [first, .., last] = &ended.stderr[..] else {
        panic!("{ended:#?}");
    };
    let note = format!("note: --port: {address} is in use: ");
    assert!(first.starts_with(&note), "{first}");
    let note = format!("note: --metrics: {metrics} is in use: ");
    assert!(
        last.starts_with(&note) && last.ends_with("with --metrics"),
        "{last}"
    );
    // RFC 5737: no machine has this address.
    let ended = run(
        binary,
        "--check-config --listen 127.0.0.1:0 --listen 192.0.2.1:0",
    );
    let mistake =
        "error: --listen: cannot listen on 192.0.2.1:0: this machine does not have the address";
    ended.assert_code(2);
    assert!(
        ended.stderr.last().unwrap().starts_with(mistake),
        "{ended:#?}"
    );
    server.assert_serves();
}

/// One object a line, with what the text has: time, level and message.
fn logs_as_json(binary: &Binary) {
    let variables = "MLES_LOG_FORMAT=json MLES_LIMT=5";
    let server = Server::start(binary, variables);
    server.assert_serves();
    server.log().wait_for("joined");
    for line in server.log().lines() {
        let value: Value = serde_json::from_str(&line).unwrap();
        for field in ["timestamp", "level", "message"] {
            assert!(value[field].is_string(), "{field} in {line}");
        }
    }
    server
        .log()
        .wait_for_all(&["\"level\":\"WARN\"", "MLES_LIMT"]);
    // The option wins here too.
    let server = Server::start(binary, &format!("{variables} --log-format text"));
    server.wait_for_warning(&["MLES_LIMT"]);
}
