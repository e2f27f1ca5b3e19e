//! Closing (client.md, section 11).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("repeats what the client sent", repeats).noticed_by("X1.2"),
        mutant("sends a ping behind its close frame", || {
            frames(Down, |frame, wires| {
                let ping = is_close(&frame).then(|| Frame::ping("still there?"));
                wires.send(Down, frame);
                wires.send_all(Down, ping);
            })
        })
        .noticed_by("X1.5/nothing-follows"),
        mutant("drops what waits when it shuts down", || {
            hides("alice", |frame| frame.opcode == Opcode::BINARY)
        })
        .noticed_by("X1.5/what-waits-goes-out-before-1012"),
        mutant("goes on with what comes behind the end", || {
            let behind = Frame::text("behind the end").encode();
            bytes(Up, move |bytes, wires| match bytes.strip_suffix(&*behind) {
                Some(before) => wires.write(Up, &[&behind, before].concat()),
                None => wires.write(Up, bytes),
            })
        })
        .noticed_by("X1.6"),
        mutant("waits for a right header", || {
            frames(Up, |frame, wires| {
                match wires.is_header(&frame) && !frame.payload.starts_with(b"{") {
                    true => wires.send(Down, Frame::close(4000, "that is no header")),
                    false => wires.send(Up, frame),
                }
            })
        })
        .noticed_by("X1.6/behind-a-refused-header"),
        mutant("never drops a connection", || never_ends(Down)).noticed_by("X1.7"),
        mutant("waits for ever for who does not read", || {
            // What the server would still send is kept, for alice, who comes first.
            let keeps = response(|_, wires| wires.is_greedy = wires.number == 0);
            keeps.and(ends_if(Down, |wires| wires.number > 0))
        })
        .noticed_by("X1.7/although-nobody-reads"),
        set_wrong("takes one session more", "max-sessions=7").noticed_by("X1.10"),
        enters("says why it drops a connection", || Entry {
            first: Some(|mut tcp| {
                let _ = std::io::Write::write_all(&mut tcp, b"busy\r\n");
                false
            }),
            ..Entry::default()
        })
        .noticed_by("X1.12"),
        set_wrong("waits for ever for a handshake", "handshake-timeout=1h")
            .noticed_by("X1.13/silence"),
        mutant("tells the others that a connection has ended", || {
            let notes = ends_if(Up, |wires| {
                wires.shared().flag = true;
                true
            });
            notes.and(changes(Down, |frame, wires| {
                if is_data(frame) && wires.shared().flag {
                    wires.send(Down, Frame::text("somebody has left"));
                }
            }))
        })
        .noticed_by("X1.15"),
        mutant("looks for room first", || {
            response(|response, _| {
                if response.status != 101 {
                    *response = Response::refusal(503, "there is no room");
                }
            })
        })
        .noticed_by("X1.17"),
    ]
}

/// Notes what the tester sends so that it can be found again.
fn note_token(bytes: &[u8], wires: &mut Wires) {
    const LENGTH: usize = 21;
    let text = String::from_utf8_lossy(bytes).to_lowercase();
    if let Some(token) = text.find("token").and_then(|at| text.get(at..at + LENGTH)) {
        wires.notes.text = token.to_owned();
    }
}

/// Close frames and answers have in them what the client sent.
fn repeats() -> Hooks {
    fn sentence(wires: &Wires) -> String {
        format!("what is {} to mean", wires.notes.text)
    }
    request(|request, wires| note_token(format!("{request:?}").as_bytes(), wires))
        .and(changes(Up, |frame, wires| {
            note_token(&frame.payload, wires)
        }))
        .and(response(|response, wires| {
            if response.status != 101 {
                *response = Response::refusal(response.status, &sentence(wires));
            }
        }))
        .and(on(Down, Opcode::CLOSE, |frame, wires| {
            *frame = Frame::close(frame.as_close().code.unwrap_or(1000), &sentence(wires));
        }))
}
