//! Keep-alive (client.md, section 10).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("does not ping", || loses_all(Down, Opcode::PING))
            .noticed_by("J1.2/ping-at-once K1.1"),
        mutant("takes no pong for a sign of life", || {
            loses_all(Up, Opcode::PONG)
        })
        .noticed_by("K1.2/who-answers-stays K1.3 K1.5/signs-of-life"),
        mutant("waits for who does not read", || {
            // For alice there are signs of life, between her frames.
            let mut latest = Instant::now();
            changes(Up, |_, _| {}).and(tick(move |wires| {
                if wires.uid == "alice" && latest.elapsed() > INTERVAL / 2 {
                    wires.send(Up, Frame::pong(""));
                    latest = Instant::now();
                }
            }))
        })
        .noticed_by("K1.4/lagging"),
        mutant("counts the silence from the upgrade", || {
            // Only of who has taken some time for the header.
            let is_late = on_header(|_, wires| wires.notes.flag = wires.age() > INTERVAL / 4);
            is_late.and(tick(|wires| {
                if wires.age() >= INTERVAL && take(&mut wires.notes.flag) {
                    wires.send(Down, Frame::ping(""));
                }
            }))
        })
        .noticed_by("K1.5/from-the-join"),
    ]
}

/// What the server's ping-interval is.
const INTERVAL: Duration = Duration::from_secs(2);
