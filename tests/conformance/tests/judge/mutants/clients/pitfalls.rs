//! Clients with the errors that the guide warns of.

use super::*;

/// The other cases of the guide fail with the mutants of their clauses.
pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("takes 1009 for a restart", || {
            on(Down, Opcode::CLOSE, |frame, _| {
                *frame = Frame::close(1012, "")
            })
        })
        .noticed_by("X2.4/client-too-large"),
        restarted("always waits 3 s", "while :; do RIGHT; sleep 3; done")
            .noticed_by("X2.3/client-growing-delay"),
        restarted(
            "resets its delay after each upgrade",
            "while :; do RIGHT; sleep 0.2; done",
        )
        .noticed_by("X2.3/client-short-sessions"),
        run_wrong(
            "verifies no certificate",
            "MLES_CA=PROXY_CERTIFICATE; RIGHT",
        )
        .noticed_by("T1.7"),
        mutant("does not recognise an announcement with escapes", || {
            replaces(Down, r#"{"uid":"Zo"#, r#"?{"uid":"Zo"#)
        })
        .noticed_by("J2.1/client-announcements"),
        mutant("prints no text twice", || {
            loses(Down, |frame, wires| {
                wires.number > 0 && is_text(frame, "yes")
            })
        })
        .noticed_by("J2.6/client-equal-messages J2.7"),
        mutant("crashes on binary data", || {
            on(Down, Opcode::BINARY, |_, wires| wires.cut(Down))
        })
        .noticed_by("M1.1/client-any-message"),
        mutant("has a limit of 8 MiB", || reads_at_most(8 << 20)).noticed_by("M4.1/client-largest"),
        mutant("has no room for an envelope", || {
            reads_at_most((16 << 20) + 1000)
        })
        .noticed_by("E1.8"),
        mutant("hides whatever looks like an announcement", || {
            drops(Down, "carol")
        })
        .noticed_by("E1.3/client-like-announcement"),
        mutant("crashes on an envelope without `at`", || {
            breaks_at(Down, "x-notice")
        })
        .noticed_by("E4.7"),
        mutant("does not remember `sent`", || {
            replaces(Down, r#""sent""#, r#""ignored""#)
        })
        .noticed_by("E4.1/client-recent-sent"),
        mutant("omits `since`", || {
            replaces(Up, r#""since""#, r#""ignored""#)
        })
        .noticed_by("E4.5/client-empty-since E4.5/client-since-kept"),
        mutant("derives `start` from its last entry", || {
            replaces(Up, r#""since""#, r#""start":1766000000000000,"since""#)
        })
        .noticed_by("V1.5"),
        mutant("uses its token as its mark", || {
            on_header(|frame, _| {
                let mut header = parsed(frame);
                header["live"] = header["entries"].clone();
                frame.payload = header.to_string().into();
            })
        })
        .noticed_by("E4.4/client-secret-token"),
        mutant("resends a message only once", || {
            loses(Up, |frame, wires| {
                wires.number > 1 && is_text(frame, "first")
            })
        })
        .noticed_by("E4.2/client-lost-twice"),
        mutant("lets K confirm only one message", || {
            replaces(Down, r#"{"accepted":2"#, r#"{"accepted":1"#)
        })
        .noticed_by("E4.2/client-lost-receipts"),
        mutant("ignores K", || {
            replaces(Down, r#"{"accepted":1}"#, r#"{"accepted":0}"#)
        })
        .noticed_by("E4.2/client-sends-once"),
        mutant("counts a receipt twice", || {
            replaces(Up, r#""sent":2"#, r#""sent":3"#)
        })
        .noticed_by("E4.6/client-counts-receipts"),
        mutant("waits 2 s for the answer", || {
            tick(|wires| {
                if wires.age() > Duration::from_secs(2) {
                    wires.send(Up, Frame::text("early"));
                }
            })
        })
        .noticed_by("E4.2/client-late-answer"),
    ]
}

/// A client that exits at each close frame, so that the command decides when it reconnects.
fn restarted(what: &'static str, command: &'static str) -> Mutant {
    Mutant {
        hooks: || {
            on(Down, Opcode::CLOSE, |frame, _| {
                *frame = Frame::close(4000, "")
            })
        },
        ..run_wrong(what, command)
    }
}

fn reads_at_most(mut room: usize) -> Hooks {
    bytes(Down, move |bytes, wires| {
        room = room.saturating_sub(bytes.len());
        match room {
            0 => wires.cut(Down),
            _ => wires.write(Down, bytes),
        }
    })
}
