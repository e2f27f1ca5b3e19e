//! Bridges (bridges.md).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    [dialing(), sessions(), crossing()].concat()
}

fn dialing() -> Vec<Mutant> {
    vec![
        run_wrong(
            "opens a session at once",
            "(sleep 0.5; exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_BRIDGE##*:}; cat <&3') & RIGHT",
        )
        .noticed_by("B1.2/later-for-a-lower-end"),
        run_wrong(
            "knows the other server by another address",
            r#"MLES_BRIDGE="wss://127.0.0.1:${MLES_BRIDGE##*:}"; export MLES_BRIDGE; RIGHT"#,
        )
        .noticed_by("B1.5/uid-is-the-address"),
        run_wrong(
            "does not come again",
            "(sh -c 'echo $PPID'; RIGHT) 2>&1 | { read server; grep -q 'WARN bridge'; kill -STOP $server; sleep 60; }",
        )
        .noticed_by("B1.10/tried-again"),
        run_wrong(
            "comes again too often",
            "(RIGHT) 2>&1 | { grep -q 'WARN bridge'; while :; do bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_BRIDGE##*:}'; sleep 0.3; done; }",
        )
        .noticed_by("B1.10/not-too-often"),
    ]
}

fn sessions() -> Vec<Mutant> {
    vec![
        mutant("makes up a uid and auth for each session", || {
            headers(|header, _| {
                header["uid"] = json!(random_uid());
                header["auth"] = json!("0");
            })
        })
        .noticed_by("B1.1"),
        mutant("knows one channel only", || {
            headers(|header, wires| {
                let first = &mut wires.shared().value;
                if first.is_null() {
                    *first = header["channel"].clone();
                }
                header["channel"] = first.clone();
            })
        })
        .noticed_by("B1.2/each-channel"),
        mutant("opens all sessions at once", || {
            // It takes each for open.
            request(|request, wires| wires.write(Down, &Response::upgraded(request).encode()))
        })
        .noticed_by("B1.2/four-at-a-time"),
        mutant("does not wait for its upstream", || {
            let notes = link::changes(Down, |passing, wires| {
                wires.notes.value = passing.head["uid"].clone()
            });
            notes.and(link::changes(Up, |passing, wires| {
                if passing.has("have") {
                    let upstream = wires.notes.value.clone();
                    say(Down, wires, &join(&upstream, &passing.head, &json!({})));
                    say(Down, wires, &done(&upstream, &passing.head));
                }
            }))
        })
        .noticed_by("B1.2/when-synchronised"),
        mutant("ends its first session when something comes", || {
            changes(Down, |frame, wires| {
                if is_data(frame) && wires.number == 0 {
                    wires.end(Down);
                    wires.end(Up);
                }
            })
        })
        .noticed_by("B1.2"),
        mutant("says a nonce, and pings every 5 s", || {
            let mut last = Instant::now();
            let nonce = request(|head, _| *head = head.clone().with("Mles-Nonce", &random_uid()));
            nonce.and(tick(move |wires| {
                if wires.upgraded.is_some() && last.elapsed() > Duration::from_secs(5) {
                    last = Instant::now();
                    wires.send(Up, Frame::ping(""));
                }
            }))
        })
        .noticed_by("B1.3"),
        mutant("comes again whatever it was refused for", || {
            on(Down, Opcode::CLOSE, |frame, _| {
                *frame = Frame::close(4005, "come again")
            })
        })
        .noticed_by("B1.10"),
    ]
}

/// The header of a session over a bridge is changed in this way.
fn headers(change: fn(&mut Value, &Wires)) -> Hooks {
    on_header(move |frame, wires| {
        let mut header = parsed(frame);
        if header.get("peer").is_none() {
            change(&mut header, wires);
            *frame = Frame::text(header.to_string());
        }
    })
}

fn is(frame: &Frame, text: &str) -> bool {
    is_data(frame) && frame.payload == text.as_bytes()
}

/// Such messages of the tester reach the server as others that only look like them.
fn takes_for_new(mut is_such: impl FnMut(&Frame, &Wires) -> bool + 'static) -> Hooks {
    changes(Down, move |frame, wires| {
        if is_data(frame) && is_such(frame, wires) {
            frame.payload.push(b' ');
        }
    })
}

fn crossing() -> Vec<Mutant> {
    vec![
        mutant("sends text messages of its own clients only", || {
            loses(Up, |frame, wires| {
                let is_own_text = frame.opcode == Opcode::TEXT && !is(frame, "from a peer");
                is_data(frame) && wires.sent > 1 && !is_own_text
            })
        })
        .noticed_by("B1.4"),
        mutant("sends everything back over the bridge", || {
            changes(Down, |frame, wires| {
                if is_data(frame) {
                    wires.send(Up, frame.clone());
                }
            })
        })
        .noticed_by("B1.4/not-back"),
        mutant("takes announcements for messages", || {
            takes_for_new(|frame, _| names(frame).is_some())
        })
        .noticed_by("B1.5"),
        mutant("hands on what comes, however often", || {
            let mut numbers = 1..;
            takes_for_new(move |frame, _| numbers.next() > Some(100) && is(frame, "the same"))
        })
        .noticed_by("B1.9"),
        mutant("takes all of a replay for new", || {
            takes_for_new(|frame, wires| is(frame, "a") || wires.number > 0 && is(frame, "x"))
        })
        .noticed_by("B1.6 B1.8"),
        mutant("sends again what it has written", || {
            changes(Up, |frame, wires| {
                if is(frame, "c") {
                    wires.send(Up, Frame::text("b"));
                } else if is(frame, "n") && wires.number > 0 {
                    wires.send(Up, Frame::text("m"));
                }
            })
        })
        .noticed_by("B1.7 B1.8/not-what-is-there"),
        mutant("takes what it has written for sent", || {
            loses(Up, |frame, wires| wires.number > 0 && is(frame, "m"))
        })
        .noticed_by("B1.8/sent-again"),
    ]
}
