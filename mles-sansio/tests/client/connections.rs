//! Uids, dials, retries and the end of a client.

use std::time::Duration;

use mles_sansio::client::{Client, ClientConfig, ClientInput, ClientOutput, End, Goodbye};
use mles_sansio::{ConnId, Frame, Key, Now, Seed, Violation};

use super::harness::{Run, config, header};

/// A1.1, A1.2, A2.3: 16 lower-case digits with a key, no `auth` without.
#[test]
fn the_header_with_auth() {
    let sent = |config: ClientConfig| {
        let mut client = Client::new(config, &Seed([1; 32])).unwrap();
        let conn = ConnId(0);
        let _ = client.step(Now::default(), ClientInput::Timeout).count();
        let mut outputs = client.step(
            Now::default(),
            ClientInput::Opened {
                conn,
                features: None,
            },
        );
        match outputs.next() {
            Some(ClientOutput::Send { frame, .. }) => frame,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(sent(config()), header("alice", ""));
    let key = Key::new(b"mles-devel-frank");
    let with_key = ClientConfig {
        key,
        ..ClientConfig::new("alice", "example")
    };
    let expected = r#"{"uid":"alice","channel":"example","auth":"cddd69d5f9771d66"}"#;
    assert_eq!(sent(with_key), Frame::text(expected));
}

/// H1.4, H1.9, H2.1: a client does not try names that every server rejects.
#[test]
fn names_that_no_server_takes() {
    for (uid, channel, violation) in [
        ("", "c", Violation::HeaderEmptyName),
        ("u", "", Violation::HeaderEmptyName),
        ("u\0", "c", Violation::HeaderBadName),
        (&"u".repeat(4096)[..], "c", Violation::HeaderTooBig),
    ] {
        let client = Client::new(ClientConfig::new(uid, channel), &Seed([1; 32]));
        assert_eq!(client.err(), Some(violation));
    }
}

/// J3.1, J3.9: joins are recognised, on this channel only. Older servers replay headers with
/// `auth`.
#[test]
fn announcements() {
    let mut run = Run::open(config(), "");
    run.replay("+bob hello");
    for frame in [
        header("carol", r#","auth":"0123456789abcdef""#),
        header("dave", r#","more":1"#),
        Frame::text(r#"{"uid":"eve","channel":"d"}"#),
        Frame::binary(&br#"{"uid":"eve","channel":"c"}"#[..]),
    ] {
        run.receive(frame);
    }
    let log = run.log();
    assert_eq!(
        log,
        "new bob joined, new hello, new carol joined, new header, new header, new header"
    );
}

/// Section 14: which close codes end the client, and which only the connection.
#[test]
fn close_codes() {
    for code in [
        1000, 1001, 1005, 1011, 1012, 1013, 4003, 4004, 4005, 4008, 4999,
    ] {
        let mut run = Run::open(config(), "");
        run.closed(code);
        assert_eq!(run.log(), "waiting", "{code}");
        run.again();
        assert_eq!(run.log(), "dial, > header");
    }
    for code in [1002, 1007, 1009, 4000, 4001, 4002, 4011] {
        let mut run = Run::new(config());
        run.opened();
        run.closed(code);
        assert_eq!(
            run.log(),
            format!("dial, > header, Refused {{ code: {code} }}")
        );
        assert_eq!(run.client.next_timeout(), None);
        let sentence = End::Refused { code }.to_string();
        assert!(sentence.contains(&code.to_string()), "{sentence}");
        run.send_message("late");
        assert_eq!(run.log(), "Ended");
    }
}

/// J1.3, J1.7: shortly after a session of the client, the server may take that one for alive. Later
/// it is another client's.
#[test]
fn a_duplicate_may_be_the_clients_old_session() {
    let mut run = Run::open(config(), "");
    run.lost();
    let began = run.now.mono;
    while run.client.next_timeout().is_some() {
        run.again();
        run.closed(4002);
    }
    assert!(run.log().ends_with("Refused { code: 4002 }"));
    let tried = run.now.mono.since(began).as_secs();
    assert!((120..150).contains(&tried), "{tried}");
}

/// J1.7
#[test]
fn a_duplicate_is_not_final_because_the_client_reads_the_refusal_late() {
    let mut run = Run::open(config(), "");
    run.lost();
    run.again();
    run.log();
    run.now.mono = run.now.mono + Duration::from_secs(130);
    run.closed(4002);
    assert_eq!(run.log(), "waiting");
}

/// The delays double up to a limit, are between a half and the whole of that, and differ between
/// clients but not between runs. A connection that lasted resets them.
#[test]
fn backoff() {
    let delays = |seed: u8| {
        let mut client = Client::new(config(), &Seed([seed; 32])).unwrap();
        let mut now = Now::default();
        let mut delays = Vec::new();
        for number in 0..10 {
            now.mono = now.mono.max(client.next_timeout().unwrap());
            let conn = ConnId(number);
            let _ = client.step(now, ClientInput::Timeout).count();
            let _ = client
                .step(
                    now,
                    ClientInput::Opened {
                        conn,
                        features: None,
                    },
                )
                .count();
            if number == 8 {
                now.mono = now.mono + Duration::from_secs(30);
            }
            let how = Goodbye::Lost;
            let _ = client.step(now, ClientInput::Closed { conn, how }).count();
            delays.push(client.next_timeout().unwrap().since(now.mono));
        }
        delays
    };
    let first = delays(1);
    for (number, delay) in first.iter().enumerate().take(8) {
        let whole = Duration::from_millis(500 << number).min(Duration::from_secs(30));
        assert!(
            *delay >= whole / 2 && *delay <= whole,
            "{number}: {delay:?}"
        );
    }
    assert!(first[8] <= Duration::from_millis(500), "it had lasted");
    assert_eq!(first, delays(1));
    assert_ne!(first, delays(2));
}

/// A mistyped address is reported at once. A client that was connected before, or is patient,
/// retries. An untrusted certificate is final.
#[test]
fn failed_dials() {
    let fail = |run: &mut Run, lasting| {
        let conn = run.conn;
        run.event(ClientInput::Failed {
            conn,
            lasting,
            retry_after: None,
        });
    };
    let mut run = Run::new(config());
    fail(&mut run, false);
    assert_eq!(run.log(), "dial, Unreachable");
    let patient = ClientConfig {
        patient: true,
        ..config()
    };
    let mut run = Run::new(patient);
    fail(&mut run, false);
    assert_eq!(run.log(), "dial, waiting");
    run.wait(1.0);
    fail(&mut run, true);
    assert_eq!(run.log(), "dial, Unreachable");
    let mut run = Run::open(config(), "");
    run.lost();
    run.wait(1.0);
    fail(&mut run, false);
    assert_eq!(run.log(), "waiting, dial, waiting");
    // A dial that times out is dropped, and its late result ignored.
    run.wait(1.0);
    let late = run.conn;
    run.wait(20.0);
    assert_eq!(run.log(), "dial, drop, waiting");
    run.event(ClientInput::Opened {
        conn: late,
        features: None,
    });
    assert_eq!(run.log(), "");
}

/// X2.3: a client may change to another uid if its own is taken, and keeps it.
#[test]
fn a_taken_uid_gets_a_suffix() {
    let mut run = Run::new(ClientConfig {
        rename_if_taken: true,
        ..config()
    });
    run.opened();
    run.log();
    let name = |run: &Run| run.client.config().uid.to_string();
    for expected in ["alice-2", "alice-3", "alice-4", "alice-5"] {
        run.closed(4002);
        assert_eq!((&*name(&run), &*run.log()), (expected, "dial"));
        run.opened();
        assert_eq!(run.log(), "> header");
    }
    run.closed(4002);
    assert_eq!((&*name(&run), &*run.log()), ("alice-6", "waiting"));
    run.again();
    run.send_message("hello");
    run.lost();
    run.again();
    assert_eq!(name(&run), "alice-6");
    // The number of variants is limited.
    while !run.log().ends_with("Refused { code: 4002 }") {
        run.closed(4002);
        if run.client.next_timeout().is_some() {
            run.again();
        }
    }
    assert_eq!(name(&run), "alice-100");
}

/// A client that was refused as a duplicate has missed nothing.
#[test]
fn no_gap_is_reported_after_a_duplicate() {
    let mut run = Run::new(ClientConfig {
        rename_if_taken: true,
        ..config()
    });
    run.opened();
    run.closed(4002);
    run.opened();
    run.log();
    run.replay("x y");
    run.wait(60.0);
    assert_eq!(run.log(), "old x, old y, resent 0");
}

/// H2.3: a server that refuses a name has processed nothing after the header. An equal message in
/// the history is another client's.
#[test]
fn messages_of_a_refused_session_are_unsent() {
    let mut run = Run::new(ClientConfig {
        rename_if_taken: true,
        ..config()
    });
    run.send_message("done");
    run.opened();
    run.closed(4002);
    run.log();
    run.opened();
    run.replay("+bob done");
    run.wait(10.0);
    assert_eq!(
        run.log(),
        "> header, > done, old bob joined, old done, resent 0"
    );
}
