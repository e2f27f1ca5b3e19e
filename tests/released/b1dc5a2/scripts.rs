//! Command lines of scripts that talk to a server: `talk`, `pub` and `sub`.
//!
//! Written for commit b1dc5a2.

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use released::{Folder, PROGRAMS};
use runtime_std::client::{Client, Event, Frame, Options, Trust};

/// What is said on a channel of its own by each line, with this standard input. `FILE` holds "of a file", `URL` is the
/// server, `SHA256` the fingerprint of its certificate, which is in `PEM`.
const SENT: [(&str, &str, &str); 12] = [
    ("pub URL -c 1 -m one --fingerprint SHA256", "", "one"),
    (
        "pub URL --channel 2 --message -two --uid alice --ca PEM",
        "",
        "-two",
    ),
    (
        "pub URL -c 3 -u alice -l --insecure",
        "three\nmore\n",
        "three\nmore",
    ),
    (
        "pub URL -c 4 --lines --retry --insecure",
        "four\r\n",
        "four",
    ),
    (
        "pub URL -c 5 -f FILE --timeout 1h --insecure",
        "",
        "of a file",
    ),
    (
        "MLES_TIMEOUT=1h pub URL -c 6 --file FILE --insecure",
        "",
        "of a file",
    ),
    ("pub URL -c 7 --insecure", "all\nof it", "all\nof it"),
    ("pub URL -c 8 -b --insecure", "bytes", "bytes"),
    ("pub URL -c 9 --binary -m bytes --insecure", "", "bytes"),
    ("talk URL -u alice -c 10 --insecure", "hello\n", "hello"),
    (
        "talk URL --uid alice --channel 11 --fingerprint SHA256 --retry",
        "hello\n",
        "hello",
    ),
    (
        "talk URL --uid alice --channel 12 --ca PEM",
        "hello\nthere\n",
        "hello\nthere",
    ),
];

#[test]
fn what_is_sent_is_received() {
    let folder = Folder::new();
    let file = folder.file("file", "of a file");
    let [certificate, key] = folder.certificate();
    for program in PROGRAMS {
        let server = program.serve(&format!("--tls-cert {certificate} --tls-key {key}"));
        let run = |line: &str, stdin| {
            let words = line.split(' ').map(|word| match word {
                "URL" => &*server.url,
                "SHA256" => &server.fingerprint,
                "PEM" => &certificate,
                "FILE" => &file,
                word => word,
            });
            let ended = program.run(&words.collect::<Vec<_>>().join(" "), stdin);
            assert_eq!(ended.code, Some(0), "{line}: {ended:#?}");
            ended.stdout
        };
        for (number, (line, stdin, expected)) in (1..).zip(SENT) {
            run(line, stdin);
            let is_line = matches!(number, 3 | 12);
            let count = if is_line { 2 } else { 1 };
            let received = run(&format!("sub URL -c {number} -n {count} --insecure"), "");
            assert_eq!(received, expected, "{line}");
        }
        assert_eq!(
            run("sub URL -c 3 --count 2 --raw --insecure", ""),
            "threemore"
        );
        let objects = run("sub URL -c 3 -n 2 --json --uid bob --insecure", "");
        let [joined, three, ..] = objects.lines().collect::<Vec<_>>()[..] else {
            panic!("{objects}");
        };
        assert_members(joined, r#"{"kind":"joined","uid":"alice","replay":true}"#);
        assert_members(three, r#"{"kind":"text","payload":"three","replay":true}"#);
        let object = run("sub URL -c 8 -n 1 --json --fingerprint SHA256", "");
        let binary = r#"{"kind":"binary","base64":"Ynl0ZXM=","replay":true}"#;
        assert_members(object.lines().last().unwrap(), binary);
    }
}

/// An object begins with these members, in this order. Later versions may add others after them.
#[track_caller]
fn assert_members(object: &str, expected: &str) {
    let rest = object.strip_prefix(expected.trim_end_matches('}'));
    assert!(
        rest.is_some_and(|it| it.starts_with(['}', ','])),
        "{object}"
    );
}

#[test]
fn only_what_is_new() {
    for program in PROGRAMS {
        let server = program.serve("");
        let mut options = Options::new("alice", "news");
        options.trust = Trust::Anyone;
        let alice = Client::connect(&server.url, options).unwrap();
        alice.send(Frame::text("old")).unwrap();
        let line = format!("sub {} -c news -u bob -n 1 --live --insecure", server.url);
        let (ended, end) = mpsc::channel();
        thread::spawn(move || ended.send(program.run(&line, "")));
        let is_bob = |event| matches!(event, Event::Received(delivery) if delivery.joined.as_deref() == Some("bob"));
        while !is_bob(alice.next().unwrap()) {}
        let bob = loop {
            alice.send(Frame::text("new")).unwrap();
            // What comes soon after its join may be history for it.
            if let Ok(ended) = end.recv_timeout(Duration::from_secs(3)) {
                break ended;
            }
        };
        assert_eq!(bob.stdout, "new");
    }
}

#[test]
fn the_key() {
    let folder = Folder::new();
    let file = folder.file("key", "secret\n");
    let wrong = folder.file("wrong", "guessed\n");
    let program = PROGRAMS[0];
    let server = program.serve("MLES_KEY=secret");
    for (variable, option, code) in [
        ("MLES_KEY=secret", "", 0),
        (&format!("MLES_KEY_FILE={file}"), "", 0),
        ("", &format!("--key-file {file}"), 0),
        ("", &format!("--key-file {wrong}"), 1),
        ("", "", 1),
        ("MLES_KEY=secret", &format!("--key-file {file}"), 2),
    ] {
        let url = &server.url;
        let line = format!("{variable} pub {url} -c room -m hi --insecure {option}");
        assert_eq!(program.run(&line, "").code, Some(code), "{line}");
    }
}

/// Scripts look at the exit code: 1 for what fails, 2 for a mistake in the command line.
#[test]
fn exit_codes() {
    for program in PROGRAMS {
        for (line, code) in [
            ("talk --help", 0),
            ("pub -h", 0),
            ("sub --version", 0),
            ("talk -V", 0),
            ("pub wss://localhost:1 -c room -m hi", 1),
            (
                "pub wss://localhost:1 -c room -m hi --retry --timeout 50ms",
                1,
            ),
            ("pub wss://localhost:1 -c room -m hi -l", 2),
            ("sub wss://localhost:1 -c room --raw --json", 2),
            ("sub", 2),
        ] {
            assert_eq!(program.run(line, "").code, Some(code), "{line}");
        }
    }
}
