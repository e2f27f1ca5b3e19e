//! What the program does for who writes a first server: it says at once why nothing can be judged, tries the basics first,
//! and walks through the cases in the order in which one builds a server.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpListener};
use std::thread;
use std::time::Duration;

use black_box::{Launch, PEER_KEY, STD, Server};
use mles_conformance::cases::order::STEPS;
use mles_conformance::hash;
use mles_conformance::wire::{Frame, Opcode, certificate};

use crate::command::{Said, Tester};
use crate::hooks::Direction::Down;
use crate::hooks::link::refuses_turns;
use crate::hooks::{
    Hooks, is_data, is_text, loses, loses_all, on, on_header, parsed, response, tick,
};
use crate::mutants::messages::echo;
use crate::proxy::{Entry, Proxy};

/// A tester of a server that is wrong in this way, and what has to live while it runs.
fn behind(hooks: fn() -> Hooks) -> (Tester, (Proxy, Server)) {
    let server = Launch::new(&STD).start();
    let proxy = Proxy::start(server.address(), Entry::default(), hooks);
    (Tester::of(proxy.addresses()[0]), (proxy, server))
}

#[test]
fn a_certificate_that_is_not_trusted_ends_it_before_any_case() {
    let server = Launch::new(&STD).start();
    let tester = Tester::of(server.address());
    tester.files.file("other.pem", certificate());
    for args in ["", "--ca other.pem"] {
        tester.refuses(args, "--insecure");
        tester.refuses(args, "--ca FILE");
    }
}

/// The address of somebody who answers whatever comes first with this, and then ends the connection.
fn who_says(answer: &'static str) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for mut tcp in listener.incoming().map_while(Result::ok) {
            let _ = tcp.read(&mut [0; 4096]);
            let _ = tcp.write_all(answer.as_bytes());
        }
    });
    address
}

#[test]
fn who_cannot_be_reached_or_speaks_no_tls_ends_it_before_any_case() {
    let nobody = ([127, 0, 0, 1], black_box::unused_port()).into();
    let plain = who_says("HTTP/1.1 400 Bad Request\r\n\r\n");
    for (address, why) in [
        (nobody, "Check that the server runs"),
        (plain, "does not speak TLS"),
        (who_says(""), "ends the connection during the TLS handshake"),
    ] {
        Tester::of(address).refuses("--insecure", why);
    }
}

#[test]
fn a_run_that_cannot_start_leaves_no_earlier_report() {
    let tester = Tester::of(who_says(""));
    let reports = ["junit", "json", "html"];
    for name in reports {
        tester.files.file(name, "all passed");
    }
    tester.refuses(
        "--insecure --junit junit --json json --html html",
        "TLS handshake",
    );
    for name in reports {
        assert!(!tester.files.path().join(name).exists(), "{name}");
    }
}

#[test]
fn a_server_that_wants_another_key_gets_no_verdict() {
    let server = Launch::new(&STD).env("MLES_KEY", "hush").start();
    let tester = Tester::of(server.address());
    tester.refuses("--insecure", "requires a key");
    tester.files.file("key", "another");
    tester.refuses("--insecure --key-file key", "refuses the key of --key-file");
    tester.run("--key-file key --only A1.1/short").exits(1);
}

#[test]
fn a_server_that_admits_an_empty_auth_is_not_interoperable() {
    let server = Launch::new(&STD).env("MLES_KEY", "hush").start();
    let proxy = Proxy::start(server.address(), Entry::default(), || {
        on_header(|frame, _| {
            let mut header = parsed(frame);
            if header["auth"] == "" {
                let [uid, channel] = ["uid", "channel"].map(|name| header[name].as_str().unwrap());
                header["auth"] = format!("{:016x}", hash(&[uid, channel, "hush"])).into();
                frame.payload = header.to_string().into();
            }
        })
    });
    let tester = Tester::of(proxy.addresses()[0]);
    tester.files.file("key", "hush");
    let said = tester.run("--key-file key --goal interoperable --only A2.1");
    said.exits(1).has("✗ not interoperable").has(r#""auth":"""#);
}

#[test]
fn a_slow_server_without_a_send_rate_is_tested() {
    let (tester, _server) = behind(|| {
        let holds = loses(Down, |frame, wires| {
            let is_held = is_text(frame, "detection") && wires.uid == "bob";
            wires.shared().frames.extend(is_held.then(|| frame.clone()));
            is_held
        });
        holds.and(tick(|wires| {
            let held = wires.shared().frames.pop_if(|_| wires.uid == "bob");
            if let Some(frame) = held {
                thread::sleep(Duration::from_millis(50));
                wires.send(Down, frame);
            }
        }))
    });
    tester.run("--only H1.3").exits(0).has("slow to forward");
}

#[test]
fn a_known_failure_that_passes_fails_a_strict_run() {
    let (tester, _server) = behind(echo);
    let args = "--only T1.5/upgrade --only M1.2 --except M1.2 --strict-except --junit report";
    tester.run(args).exits(0);
    let said = tester.run(&format!("{args} --except T1.5"));
    said.exits(1)
        .has("✗ listed as known to fail, but passed: T1.5");
    assert!(tester.read("report").contains(r#"failures="1""#));
}

#[test]
fn it_stops_when_the_basics_fail() {
    let (tester, _server) = behind(echo);
    let said = tester.run("");
    said.exits(1)
        .has("Basics: connect, join, talk, history, names: ")
        .lacks(" 10 of 10")
        .has("✗ talk     members receive their own messages (M1.2)")
        .has("✓ connect  a WebSocket opens")
        .has("Stopped here")
        .has("--keep-going")
        .has("✗ not interoperable")
        .lacks("cases about");
    // Who chooses cases gets these, whatever the basics are.
    let said = tester.run("--only M1.2");
    said.exits(1).has("1 case about 1 clause ").lacks("Basics");
}

#[test]
fn first_stops_at_the_first_that_fails_and_tells_all_of_it() {
    let (tester, _server) = behind(echo);
    let first = |args| {
        tester.run(&format!(
            "--only T2.3/selected --only M1.2 --only T2.4/refused {args}"
        ))
    };
    first("--first --json report")
        .exits(1)
        .has("✓ Open a WebSocket over TLS")
        .has("✗ Forward messages")
        .has("✗ M1.2/not-to-the-sender")
        .has("The server MUST NOT send a message back to the session that sent it.")
        .has("  expected  ")
        .has("  came      ")
        .has(" < text ")
        .has("--only M1.2/not-to-the-sender")
        .has("--first=T2.4/")
        .has("--first --except M1.2/not-to-the-sender")
        .lacks("Answer HTTP");
    // What it did not come to is in the report, as not tried.
    let count = |status| tester.cases_with("status", status).len();
    assert_eq!(["pass", "fail", "skip"].map(count), [1, 1, 1]);
    let http = "17. ✓ Answer HTTP that does not become a session: 1 case\n";
    for from in ["--first=T2.4", "--first=17", "--first=http"] {
        first(from).exits(0).has(http).lacks("Open a WebSocket");
    }
    let said = first("--first --except M1.2");
    said.exits(0).has("0 cases, 1 known failure").has(http);
    tester.refuses("--insecure --first=Z9", "--first=Z9: there is no such case");
    let steps = format!("--first=99: there are {} steps", STEPS.len());
    tester.refuses("--insecure --first=99", &steps);
}

/// Walks through a few cases of peering, from step 20 on, on a server that is changed in this way.
fn walk_links(hooks: fn() -> Hooks) -> Said {
    let server = Launch::new(&STD).below(&[]).start();
    let proxy = Proxy::start(server.address(), Entry::default(), hooks);
    let tester = Tester::of(proxy.addresses()[0]);
    tester.files.file("peer-key", PEER_KEY.1);
    let only = "--only O1.3/upper-end --only G1.5 --only W1.5 --only R1.3";
    tester.run(&format!("--peer-key-file peer-key --first=links {only}"))
}

#[test]
fn a_server_that_declines_turns_finishes_the_first_step_of_peering() {
    walk_links(|| refuses_turns(1000))
        .exits(0)
        .has("20. ✓ Accept a link")
        .has("24. – Handle several peers")
        .has("not tried:   5: the server closes a link with 1000 when a peer sends `turn`")
        .has("0 fail  0 inconclusive");
}

#[test]
fn a_server_that_does_not_know_turns_learns_how_to_decline_them() {
    walk_links(|| refuses_turns(4012))
        .exits(1)
        .has("20. ✓ Accept a link")
        .has("✗ G1.5/answers")
        .has("closes the link with 1000 instead");
}

/// A server that answers close frames with another code, as libraries do.
fn other_code() -> Hooks {
    on(Down, Opcode::CLOSE, |frame, _| {
        *frame = Frame::close(1001, "")
    })
}

#[test]
fn the_exit_status_follows_the_goal_and_ignores_known_failures() {
    let (tester, _server) = behind(other_code);
    let run = |args| tester.run(&format!("--only T2.3 --only X1.4/no-code {args}"));
    run("").exits(1).has("not judged whether interoperable");
    run("--goal interoperable").exits(0).lacks("✗");
    tester.refuses("--insecure --only X1.4 --goal interoperable", "none of");
    run("--except X1.4/any-code").exits(1);
    let text = "\u{feff}# The library\r\n\r\n x1.4/no-code\t# its code\r\nT2.3, M4";
    let utf16 = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for saved in [text.as_bytes().to_vec(), utf16] {
        tester.files.file("known", saved);
        let said = run("--except-file known --json report --html page");
        said.exits(0).lacks("expected");
        for part in ["1 known failure", "but passed: T2.3", "not complete"] {
            said.has(part);
            assert!(tester.read("page").contains(part), "{part}");
        }
        assert_eq!(tester.cases_with("known", true), ["X1.4/no-code"]);
        let report = tester.report();
        assert_eq!(report["known_but_passed"].to_string(), r#"["T2.3"]"#);
        assert_eq!(report["interoperable"], "skip");
        assert_eq!(report["complete"], "fail");
    }
    tester.files.file("typo", "X1.4\r\nX1.4/no\r\n");
    tester.refuses("--except-file typo", "typo:2: there is no case \"X1.4/no\"");
    tester.refuses("--except-file missing", "can't read 'missing'");
    tester.refuses("--except Z9", "--except: there is no case \"Z9\"");
}

#[test]
fn entries_are_judged_only_if_the_server_says_that_it_has_them() {
    let (tester, _server) =
        behind(|| response(|response, _| *response = response.clone().without("Mles-Entries")));
    let said = tester.run("--only T2.3/selected --only E");
    said.exits(0).has("MUST     1 pass  0 fail  0 inconclusive");
    assert_eq!(said.out.matches("not tried: ").count(), 1, "{}", said.out);
    said.has("the server lacks entries");
}

#[test]
fn a_server_that_loses_messages_is_not_interoperable() {
    let (tester, _server) = behind(|| loses(Down, |frame, _| is_data(frame)));
    let said = tester.run("--goal interoperable --only M1.4 --only J1.3");
    said.exits(1).has("✗ not interoperable");
    // Beside the failures, one of the cases that did not get as far is shown in full.
    said.has("  expected  ").has("  unclear   ");
}

#[test]
fn what_needs_a_case_that_fails_is_unclear_without_a_try() {
    let (tester, _server) = behind(|| loses_all(Down, Opcode::PING));
    // So few connections that one begins when the other is over.
    let said = tester.run("--only J1.2/ping-at-once --only J1.3/newcomer-closed --connections 1");
    said.exits(1)
        .has("1 fail  1 inconclusive")
        .has("did not get as far: J1.2/ping-at-once fails");
}
