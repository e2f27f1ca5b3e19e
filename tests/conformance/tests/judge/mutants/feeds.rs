//! Servers that are wrong about feeds.

use super::*;

/// For a running server.
pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("admits every feed", || {
            on(Down, Opcode::CLOSE, |frame, _| {
                *frame = Frame::text("{\"feed\":true}\n")
            })
        })
        .noticed_by("Z1.1/invalid-list Z1.2 Z1.3"),
        mutant("decodes only upper-case digits", || {
            replaces(Up, "%2a", "%252a")
        })
        .noticed_by("Z1.1/escapes"),
        mutant("sends no mark to a feed", || {
            loses(Down, |frame, _| is_text(frame, "end"))
        })
        .noticed_by("Z2.1"),
        mutant("sends binary messages as text", || {
            on(Down, Opcode::BINARY, |frame, _| {
                *frame = Frame::text(String::from_utf8_lossy(&frame.payload).into_owned())
            })
        })
        .noticed_by("Z2.2"),
        mutant("ignores `watch`", || {
            replaces(Up, r#""watch":2"#, r#""watch":9"#)
        })
        .noticed_by("Z2.3"),
        mutant("reports no deletion", || drops(Down, r#""deleted""#)).noticed_by("Z2.4"),
        mutant("does not join for a feed", || {
            link::loses(Down, |frame| frame.has("have"))
        })
        .noticed_by("Z2.5 Z5.5"),
        mutant("ignores the cursor", || {
            replaces(Up, r#""cursor""#, r#""ignored""#)
        })
        .noticed_by("Z3.1"),
        mutant("reports no gap", || {
            replaces(Down, r#""gap""#, r#""ignored""#)
        })
        .noticed_by("Z3.2"),
        mutant("replays only the window", || {
            replaces(Up, r#""watch":10000"#, r#""watch":9999"#)
        })
        .noticed_by("Z3.4"),
        mutant("ignores a cursor in a request", || {
            http::retargets("cursor=", "ignored=")
        })
        .noticed_by("Z4.1/lines"),
        mutant("answers a forbidden prefix with 404", || {
            http::changes_status(403, 404)
        })
        .noticed_by("Z4.1/refusals"),
        mutant("assumes that every peer knows prefixes", || {
            link::handshakes(|head, _| head["prefixes"] = json!(true))
        })
        .noticed_by("Z5.1"),
        mutant("does not pass prefixes on", || drops(Down, r#""want""#)).noticed_by("Z5.2"),
        mutant("finds no channel", || drops(Down, r#""found":[""#)).noticed_by("Z5.3 Z5.4"),
    ]
}

/// For a server that the tester starts.
pub(super) fn with_rules() -> Vec<Mutant> {
    vec![
        run_wrong(
            "does not narrow a prefix",
            r#"sed -i 's/read+list house.\*/read+list */' "$MLES_KEYS"; RIGHT"#,
        )
        .noticed_by("Z1.3"),
        mutant("shows a reserved name", || {
            replaces(Down, "_0aaaaaaaaaaaaaaaaaaaaa", "_0aaaaaaaaaaaaaaaaaaaa")
        })
        .noticed_by("Y3.1"),
    ]
}
