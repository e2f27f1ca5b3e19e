//! The certificate: made here and kept, or the operator's own.

use std::sync::Arc;

use black_box::{
    Binary, Certificate, Launch, Server, Signal, TempDir, fingerprint_of, header, request, suite,
    tcp, tls,
};

suite! {
    local_certificate,
    a_session_resumes_without_a_website,
    a_certificate_for_the_network,
    a_certificate_that_cannot_be_kept,
    certificates_by_name,
    a_reload_names_the_variable,
    the_name_to_open,
    new_files_when_asked,
    new_files_unasked,
    #[ignore = "slow: run by .ci/run deep"]
    a_hundred_certificates_under_a_hundred_sessions,
}

/// T1.1: the local certificate is made once, is valid for every local name, and its fingerprint is printed.
fn local_certificate(binary: &Binary) {
    let home = Arc::new(TempDir::new());
    let mut kept = Vec::new();
    for _ in 0..2 {
        let server = Launch::new(binary).home(&home).start();
        let certificate = tls::certificate(&server.tls());
        let line = format!("SHA-256 {}", fingerprint_of(&certificate));
        server.stdout().wait_for(&line);
        let config = tls::config_trusting(certificate);
        for name in ["localhost", "127.0.0.1", "::1"] {
            let stream = tls::connect_to(server.tcp(), &config, name).unwrap();
            let response = request(stream, b"HEAD / HTTP/1.1\r\nHost: x\r\n\r\n");
            assert_eq!(response.status, 200);
        }
        tls::connect_to(server.tcp(), &config, "example.org").unwrap_err();
        kept.push(line);
    }
    assert_eq!(kept[0], kept[1], "kept over a restart");
    // Damaged, it is made again.
    home.file("mles/local.pem", "damaged");
    let server = Launch::new(binary).home(&home).start();
    server.assert_serves();
    server.log().wait_for("damaged");
}

fn a_session_resumes_without_a_website(binary: &Binary) {
    let server = Launch::new(binary).start();
    let mut config =
        rustls::ClientConfig::clone(&tls::config_trusting(tls::certificate(&server.tls())));
    config.resumption = rustls::client::Resumption::default();
    let config = Arc::new(config);
    for expected in [rustls::HandshakeKind::Full, rustls::HandshakeKind::Resumed] {
        let stream = tls::connect_to(server.tcp(), &config, "localhost").unwrap();
        assert_eq!(stream.conn.handshake_kind(), Some(expected));
        assert_eq!(
            request(stream, b"HEAD / HTTP/1.1\r\nHost: x\r\n\r\n").status,
            200
        );
    }
}

/// For a phone in the same network: a certificate for the names that it opens, and the server listens where it can connect.
fn a_certificate_for_the_network(binary: &Binary) {
    let home = Arc::new(TempDir::new());
    let launch = || Launch::new(binary).home(&home);
    let line = "--tls-self-signed 192.0.2.7 --tls-self-signed nas.local";
    let server = launch().line(line).start();
    assert!(server.address().ip().is_unspecified());
    let port = server.address().port();
    for url in [
        format!("Page         https://192.0.2.7:{port}/"),
        format!("             https://nas.local:{port}/"),
        format!(" talk 'https://192.0.2.7:{port}/#channel=lobby&pin="),
        format!("mles listens on https://192.0.2.7:{port}/ ("),
    ] {
        let stdout = server.stdout();
        assert_eq!(stdout.count(&url), 1, "{url}: {:#?}", stdout.lines());
    }
    server.wait_for_warning(&["without a shared key"]);
    let tcp = || tcp::connect(([127, 0, 0, 1], port));
    let certificate = tls::certificate(&tls::connect(tcp(), &tls::config()).unwrap());
    let config = tls::config_trusting(certificate);
    for name in ["192.0.2.7", "nas.local", "localhost"] {
        tls::connect_to(tcp(), &config, name).unwrap();
    }
    tls::connect_to(tcp(), &config, "other.local").unwrap_err();
    drop(server);
    // The same one is good for this machine alone.
    let server = launch().start();
    assert!(server.address().ip().is_loopback());
    tls::connect_to(server.tcp(), &config, "localhost").unwrap();
}

/// Without a directory to write to there is a certificate all the same, and a warning.
fn a_certificate_that_cannot_be_kept(binary: &Binary) {
    let dir = TempDir::new();
    let file = dir.file("no-directory", "");
    for launch in [
        Launch::new(binary).without("HOME").without("XDG_DATA_HOME"),
        Launch::new(binary).env("XDG_DATA_HOME", &file),
        Launch::new(binary).env("XDG_DATA_HOME", &format!("{file}/no/such")),
    ] {
        let server = launch.start();
        server.assert_serves();
        server.wait_for_warning(&["is lost when the server stops"]);
        server.wait_for_warning(&["Notifications are off"]);
        server.wait_for_warning(&["Commands can't reach the server"]);
        assert_eq!(server.log().count(" WARN "), 3);
    }
}

/// The fingerprint of the certificate that is shown to who asks for this name.
fn shown(server: &Server, name: &str) -> String {
    let tls = tls::connect_to(server.tcp(), &tls::config(), name).unwrap();
    fingerprint_of(&tls::certificate(&tls))
}

/// Waits until the server says that it shows a certificate to who asks for this name, and looks.
#[track_caller]
fn wait_for(server: &Server, certificate: &Certificate, name: &str) {
    let fingerprint = certificate.fingerprint();
    server.log().wait_for(&format!("SHA-256 {fingerprint}"));
    assert_eq!(shown(server, name), fingerprint, "{name}");
}

fn start(binary: &Binary, certificates: &[[String; 4]]) -> Server {
    let launch = Launch::new(binary).line("--listen 127.0.0.1:0");
    launch.args(&certificates.concat()).start()
}

/// T1.1: the first certificate that is for the name that a client asks for; the first of all without such a name.
fn certificates_by_name(binary: &Binary) {
    let dir = TempDir::new();
    let [one, two] = ["one.example", "*.two.example"].map(|name| Certificate::new(&[name]));
    let server = start(binary, &[one.put(&dir, "one"), two.put(&dir, "two")]);
    assert!(
        !server.home().path().join("mles/local.pem").exists(),
        "none was made"
    );
    // No authority has signed the first one: who connects from a terminal has to know it.
    let command = server.stdout().wait_for("talk 'https://localhost:");
    assert!(command.contains("&pin="), "{command}");
    server.stdout().wait_for(&one.fingerprint());
    for (name, expected) in [
        ("one.example", &one),
        ("www.two.example", &two),
        // Without a name: a client sends no address.
        ("127.0.0.1", &one),
    ] {
        assert_eq!(shown(&server, name), expected.fingerprint(), "{name}");
    }
    server.assert_serves();
    // What can't be used says where it is named.
    dir.file("two.key", "");
    server.signal(Signal::HUP);
    server.log().wait_for(" --tls-key: no private key in '");
}

/// A reload that fails names the variable, if a variable named the file.
fn a_reload_names_the_variable(binary: &Binary) {
    let dir = TempDir::new();
    let [_, certificate, _, key] = Certificate::new(&["localhost"]).put(&dir, "a");
    let launch = Launch::new(binary).line("--listen 127.0.0.1:0");
    let launch = launch.env("MLES_TLS_CERT", &certificate);
    let server = launch.env("MLES_TLS_KEY", &key).start();
    dir.file("a.key", "");
    server.signal(Signal::HUP);
    server.log().wait_for(" MLES_TLS_KEY: no private key in '");
}

/// Where others can connect, the address is that of the certificate: nobody can open [::].
fn the_name_to_open(binary: &Binary) {
    let dir = TempDir::new();
    let certificate = Certificate::new(&["*.mles.example", "mles.example"]).put(&dir, "a");
    let server = Launch::new(binary).args(&certificate).start();
    let port = server.address().port();
    let url = format!("mles listens on https://mles.example:{port}/ (");
    server.stdout().wait_for(&url);
    server
        .stdout()
        .wait_for(&format!(" talk 'https://mles.example:{port}/#"));
}

/// SIGHUP: new files are shown from then on, sessions stay, and there is an answer if there is nothing new.
fn new_files_when_asked(binary: &Binary) {
    let dir = TempDir::new();
    let server = start(binary, &[Certificate::new(&["localhost"]).put(&dir, "a")]);
    let mut alice = server.join("alice", "reload");
    server.signal(Signal::HUP);
    server.log().wait_for("certificate files unchanged");
    for _ in 0..3 {
        let next = Certificate::new(&["localhost"]);
        next.put(&dir, "a");
        server.signal(Signal::HUP);
        wait_for(&server, &next, "localhost");
    }
    alice.send("still here");
    let mut bob = server.join("bob", "reload");
    bob.expect([header("alice", "reload"), "still here".into()]);
}

/// The server also finds new files without a signal.
fn new_files_unasked(binary: &Binary) {
    let dir = TempDir::new();
    let [before, after] = [(); 2].map(|()| Certificate::new(&["localhost"]));
    let server = start(binary, &[before.put(&dir, "a")]);
    after.put(&dir, "a");
    wait_for(&server, &after, "localhost");
}

/// Certificates change under sessions that talk: no session ends, and no handshake is shown an older one.
fn a_hundred_certificates_under_a_hundred_sessions(binary: &Binary) {
    const COUNT: usize = 100;
    let dir = TempDir::new();
    let files = Certificate::new(&["localhost"]).put_as_one(&dir, "a");
    let launch = Launch::new(binary).line("--listen 127.0.0.1:0 --threads 3");
    let server = launch.args(&files).start();
    let mut members = server.join_many(COUNT, "talk");
    for round in 0..COUNT {
        let next = Certificate::new(&["localhost"]);
        next.put_as_one(&dir, "a");
        members[round].send(format!("before {round}"));
        server.signal(Signal::HUP);
        // One for each thread.
        (0..3).for_each(|_| wait_for(&server, &next, "localhost"));
        let others = members.iter_mut().enumerate();
        for (_, member) in others.filter(|(number, _)| *number != round) {
            member.expect([format!("before {round}")]);
        }
    }
    members.iter_mut().for_each(black_box::Client::settle);
}
