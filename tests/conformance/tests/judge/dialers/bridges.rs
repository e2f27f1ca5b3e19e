//! Bridges (peering.md, section 10).

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use mles_conformance::random_uid;
use mles_conformance::wire::{Frame, Opcode, Response};
use serde_json::{Value, json};

use crate::mutant::{Mutant, is_close, is_data, mutant, run_wrong};
use crate::peering::{and_up, done, down, join, say};
use crate::proxy::{Hooks, Wires};
use crate::roles::names;

pub(super) fn mutants() -> Vec<Mutant> {
    let mut all = sessions();
    all.extend(crossing());
    all
}

/// What the server says over a bridge behind its header is changed in this way: with the number of the session.
fn over(mut change: impl FnMut(usize, Frame, &mut Wires) + Send + 'static) -> Hooks {
    let mut is_header = true;
    Hooks::default().up(move |frame, wires| {
        match !is_data(&frame) || std::mem::take(&mut is_header) {
            true => wires.send_server(frame),
            false => change(wires.number, frame, wires),
        }
    })
}

/// The same for its header.
fn headers(change: impl Fn(&mut Value) + Send + 'static) -> Hooks {
    let mut is_first = true;
    Hooks::default().up(move |frame, wires| {
        let is_header = is_data(&frame) && std::mem::take(&mut is_first);
        let mut header: Value = serde_json::from_slice(&frame.payload).unwrap_or_default();
        if !is_header || header.get("peer").is_some() {
            return wires.send_server(frame);
        }
        change(&mut header);
        wires.send_server(Frame::text(header.to_string()));
    })
}

/// What the tester says over a bridge reaches the server changed in this way: with the number of the session.
fn back(mut change: impl FnMut(usize, Frame, &mut Wires) + Send + 'static) -> Hooks {
    Hooks::default().down(move |frame, wires| match is_data(&frame) {
        true => change(wires.number, frame, wires),
        false => wires.send_client(frame),
    })
}

fn sessions() -> Vec<Mutant> {
    let first = Arc::new(Mutex::new(None));
    let mut all: Vec<_> = [
        (
            "opens a session at once",
            "(sleep 0.5; exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_BRIDGE##*:}; cat <&3') & RIGHT",
            "B1.2/later-for-a-lower-end",
        ),
        (
            "knows the other server by another address",
            r#"MLES_BRIDGE="wss://127.0.0.1:${MLES_BRIDGE##*:}"; export MLES_BRIDGE; RIGHT"#,
            "B1.5/uid-is-the-address",
        ),
        (
            "does not come again",
            "(sh -c 'echo $PPID'; RIGHT) 2>&1 | { read server; grep -q 'WARN bridge'; kill -STOP $server; sleep 60; }",
            "B1.10/tried-again",
        ),
        (
            "comes again too often",
            "(sleep 2; while :; do bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_BRIDGE##*:}'; sleep 0.3; done) & RIGHT",
            "B1.10/not-too-often",
        ),
    ]
    .map(|(what, command, cases)| run_wrong(what, command).noticed_by(cases))
    .into();
    all.extend([
        mutant("makes up a uid and auth for each session", || {
            headers(|header| {
                header["uid"] = json!(random_uid());
                header["auth"] = json!("0");
            })
        })
        .noticed_by("B1.1"),
        mutant("knows one channel only", move || {
            let first = first.clone();
            headers(move |header| {
                let mut first = first.lock().unwrap();
                let channel = first.get_or_insert_with(|| header["channel"].clone());
                header["channel"].clone_from(channel);
            })
        })
        .noticed_by("B1.2/each-channel"),
        mutant("opens all sessions at once", || {
            Hooks::default().request(|request, wires| {
                // It takes each for open.
                wires.bytes_client(&Response::upgraded(request).encode());
            })
        })
        .noticed_by("B1.2/four-at-a-time"),
        mutant("does not wait for its upstream", || {
            let upstream = Arc::new(Mutex::new(Value::Null));
            let learned = upstream.clone();
            let hooks = down(move |passing, _| {
                learned.lock().unwrap().clone_from(&passing.head["uid"]);
                true
            });
            and_up(hooks, move |passing, wires| {
                if passing.has("have") {
                    let uid = upstream.lock().unwrap();
                    say(wires, &join(&uid, &passing.head, &json!({})));
                    say(wires, &done(&uid, &passing.head));
                }
                true
            })
        })
        .noticed_by("B1.2/when-synchronised"),
        mutant("ends its first session when something comes", || {
            back(|session, frame, wires| match session {
                0 => {
                    wires.end_client();
                    wires.end_server();
                }
                _ => wires.send_client(frame),
            })
        })
        .noticed_by("B1.2"),
        mutant("says a nonce, and pings every 5 s", || {
            let mut last = Instant::now();
            let hooks = Hooks::default().request(|request, _| {
                *request = request.clone().with("Mles-Nonce", &random_uid());
            });
            hooks.tick(move |wires| {
                if wires.upgraded.is_some() && last.elapsed() > Duration::from_secs(5) {
                    last = Instant::now();
                    wires.send_server(Frame::ping(""));
                }
            })
        })
        .noticed_by("B1.3"),
        mutant("comes again whatever it was refused for", || {
            Hooks::default().down(|frame, wires| {
                wires.send_client(match is_close(&frame) {
                    true => Frame::close(4005, "come again"),
                    false => frame,
                });
            })
        })
        .noticed_by("B1.10"),
    ]);
    all
}

fn is(frame: &Frame, text: &str) -> bool {
    frame.payload == text.as_bytes()
}

/// A message that only looks like it, to the server.
fn otherwise(mut frame: Frame) -> Frame {
    frame.payload.push(b' ');
    frame
}

fn crossing() -> Vec<Mutant> {
    vec![
        mutant("sends text messages of its own clients only", || {
            over(|_, frame, wires| {
                if frame.opcode == Opcode::TEXT && !is(&frame, "from a peer") {
                    wires.send_server(frame);
                }
            })
        })
        .noticed_by("B1.4"),
        mutant("sends everything back over the bridge", || {
            back(|_, frame, wires| {
                wires.send_server(frame.clone());
                wires.send_client(frame);
            })
        })
        .noticed_by("B1.4/not-back"),
        mutant("takes announcements for messages", || {
            back(|_, frame, wires| {
                wires.send_client(match names(&frame) {
                    Some(_) => otherwise(frame),
                    None => frame,
                });
            })
        })
        .noticed_by("B1.5"),
        mutant("hands on what comes, however often", || {
            let mut count = 0;
            back(move |_, frame, wires| {
                count += 1;
                wires.send_client(match is(&frame, "the same") && count > 100 {
                    true => otherwise(frame),
                    false => frame,
                });
            })
        })
        .noticed_by("B1.9"),
        mutant("takes all of a replay for new", || {
            back(|session, frame, wires| {
                let is_known = is(&frame, "a") || session > 0 && is(&frame, "x");
                wires.send_client(if is_known { otherwise(frame) } else { frame });
            })
        })
        .noticed_by("B1.6 B1.8"),
        mutant("sends again what it has written", || {
            over(|session, frame, wires| {
                if is(&frame, "c") {
                    wires.send_server(Frame::text("b"));
                } else if is(&frame, "n") && session > 0 {
                    wires.send_server(Frame::text("m"));
                }
                wires.send_server(frame);
            })
        })
        .noticed_by("B1.7 B1.8/not-what-is-there"),
        mutant("takes what it has written for sent", || {
            over(|session, frame, wires| {
                if session == 0 || !is(&frame, "m") {
                    wires.send_server(frame);
                }
            })
        })
        .noticed_by("B1.8/sent-again"),
    ]
}
