//! Leaving and expiry (client.md, section 8).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("ends a membership with the connection only", || {
            // It answers the close frame, and takes no further notice of it.
            never_ends(Up).and(frames(Up, |frame, wires| match is_close(&frame) {
                true => wires.send(Down, Frame::close(1000, "")),
                false => wires.send(Up, frame),
            }))
        })
        .noticed_by("J1.8/close-frame-sent L1.1"),
        mutant("waits for the client's close frame", || {
            frames(Up, |frame, wires| match frame.reserved {
                0 => wires.send(Up, frame),
                _ => wires.send(Down, Frame::close(1002, "reserved")),
            })
        })
        .noticed_by("J1.8/closed-by-the-server L1.1/closed-by-the-server"),
        mutant("tells that a session has left", || {
            fn tell(wires: &mut Wires) {
                wires.send(Up, Frame::text("alice has left"));
            }
            on(Up, Opcode::CLOSE, |_, wires| tell(wires)).and(ends_if(Up, |wires| {
                tell(wires);
                true
            }))
        })
        .noticed_by("L1.2"),
        mutant("forgets a history with its last member", || {
            hides("carol", |frame| is_text(frame, "hello"))
        })
        .noticed_by("L1.3"),
    ]
}
