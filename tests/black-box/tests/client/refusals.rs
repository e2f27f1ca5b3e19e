//! What goes wrong gets one line that says what to do.

use std::io::Write;
use std::net::TcpListener;

use black_box::{Binary, Certificate, Launch, Server, Tool, fingerprint, unused_port};

use super::{publish, start};

black_box::shared! {
    what_goes_wrong,
    keys,
    certificates,
}

black_box::once! {
    #[ignore = "asks the system's name server: run by .ci/run deep"]
    an_unknown_host,
}

fn what_goes_wrong(client: &Binary) {
    let server = Server::start(client, "");
    let url = server.url();
    let nobody = format!("wss://127.0.0.1:{}", unused_port());
    let mute = TcpListener::bind("127.0.0.1:0").unwrap();
    let plain = format!("wss://{}", mute.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in mute.incoming() {
            let _ = stream.unwrap().write_all(b"SSH-2.0-nothing\r\n");
        }
    });
    for (command, address, part) in [
        ("pub", &*nobody, "nobody listens at 127.0.0.1:"),
        ("sub", &nobody, "nobody listens at 127.0.0.1:"),
        ("sub", &plain.replace("wss", "ws"), "TLS alone"),
        ("sub", &plain, "does not speak TLS"),
        ("sub", &format!("{url}/?\u{e9} "), "malformed"),
    ] {
        let options = if command == "pub" { "-mx" } else { "" };
        start(client, command, address, options)
            .wait()
            .assert_error(part);
    }
    let channel = "c".repeat(5000);
    let mut tool = Tool::start(client, &["sub", &url, "-c", &channel, "--insecure"], &[]);
    tool.wait().assert_error("too big");
    publish(client, &url, "--file /nowhere/at/all", "").assert_error("can't read");
    // J1.3: somebody else has this uid.
    let carol = start(client, "talk", &url, "--uid carol");
    server.log().wait_for("carol");
    publish(client, &url, "-m x --uid carol", "").assert_error("(4002)");
    drop(carol);
    // M4.2
    let server = Server::start(client, "--max-message 4KiB");
    let url = server.url();
    let long = format!("-m {}", "x".repeat(5000));
    publish(client, &url, &long, "").assert_error("(1009)");
    publish(client, &url, "-m x -l", "").assert_code(2);
}

fn an_unknown_host(client: &Binary) {
    let url = "wss://a.host.that.does.not.exist.invalid";
    let mut tool = start(client, "sub", url, "");
    tool.wait().assert_error("is not known");
}

/// A2.1, A2.2, A2.3: with the key, without, with another one; in the environment and in a file.
fn keys(client: &Binary) {
    let server = Launch::new(client).env("MLES_KEY", "the secret").start();
    let url = server.url();
    let file = server.home().file("key", "the secret\n");
    let args = ["pub", &url, "-c", "c", "--insecure", "-m", "x"];
    let with_file = [&args[..], &["--key-file", &file]].concat();
    for (args, variables, works) in [
        (&args[..], &[("MLES_KEY", "the secret")][..], true),
        (&with_file, &[], true),
        (&args, &[("MLES_KEY_FILE", &file)], true),
        (&args, &[], false),
        (&args, &[("MLES_KEY", "another secret")], false),
        (&args, &[("MLES_KEY", "the secret ")], false),
    ] {
        let ended = Tool::start(client, args, variables).wait();
        match works {
            true => ended.assert_code(0),
            false => assert!(ended.stderr.last().unwrap().contains("(4001)")),
        }
        assert!(!ended.stderr.join(" ").contains("secret"), "A3.2");
    }
    // What looks wrong with it is told when it is refused.
    let ended = Tool::start(client, &args, &[("MLES_KEY", "the secret ")]).wait();
    ended.assert_code(1);
    assert!(ended.stderr[0].contains("space"), "{ended:?}");
}

/// `pub` to this host with these options, which works if there is no error.
#[track_caller]
fn trusts(client: &Binary, server: &Server, host: &str, options: &[&str], error: &str) {
    let url = format!("wss://{host}:{}", server.address().port());
    let args = [&["pub", &url, "-c", "c", "-m", "x"], options].concat();
    let ended = Tool::start(client, &args, &[]).wait();
    match error {
        "" => ended.assert_code(0),
        error => ended.assert_error(error),
    }
}

/// Nobody is trusted who is not known; a fingerprint, the certificate itself and its authority are enough.
fn certificates(client: &Binary) {
    let server = Server::start(client, "");
    let local = server.home().path().join("mles/local.pem");
    let local = local.to_str().unwrap();
    let known = fingerprint(&server);
    let wrong = known.replace(|c: char| c.is_ascii_digit(), "A");
    let command = format!("{} talk", client.name);
    let command = server.stdout().wait_for(&command);
    // It can be pasted by the same user, who has the certificate's file.
    let mut words = command.split_whitespace().skip(1);
    assert_eq!(words.next().map(Into::into), Some(client.path()));
    let home = server.home().path().to_str().unwrap();
    let variables = [("XDG_DATA_HOME", home)];
    let mut talk = Tool::start(client, &words.collect::<Vec<_>>(), &variables);
    talk.write("hello\n");
    talk.wait().assert_code(0);
    assert_eq!(server.join("reader", "lobby").recv_until_settled().len(), 2);
    for (host, options, error) in [
        ("localhost", &["--fingerprint", &*known][..], ""),
        ("127.0.0.1", &["--fingerprint", &known.to_lowercase()], ""),
        ("localhost", &["--ca", local], ""),
        ("127.0.0.1", &["--ca", local], ""),
        ("localhost", &["--insecure"], ""),
        (
            "localhost",
            &["--fingerprint", &wrong],
            "another fingerprint",
        ),
        ("localhost", &["--ca", "/dev/null"], "no certificate in"),
        ("localhost", &[], "certificate"),
    ] {
        trusts(client, &server, host, options, error);
    }
    let args = ["sub", &server.url(), "-c", "c", "--fingerprint", "AB:CD"];
    let ended = Tool::start(client, &args, &[]).wait();
    ended.assert_code(2);
    assert!(
        ended.stderr[0].contains("no SHA-256 fingerprint"),
        "{ended:?}"
    );
    // An authority's certificate that is the server's own, and the name is checked.
    let own = Certificate::changed(&["localhost"], |params| {
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
    });
    let files = own.put(server.home(), "own");
    let launch = Launch::new(client).line("--listen 127.0.0.1");
    let server = launch.args(&files).start();
    let authority = ["--ca", &files[1]];
    trusts(client, &server, "localhost", &authority, "");
    let other = "is for other names";
    trusts(client, &server, "127.0.0.1", &authority, other);
}
