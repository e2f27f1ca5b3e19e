//! Servers with the errors that the guides warn of.

use super::*;

/// For running servers.
pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("sends binary messages as text to a second link", || {
            on(Down, Opcode::BINARY, |frame, wires| {
                if wires.number > 0 && wires.header["peer"] == true {
                    *frame = Frame::text("text");
                }
            })
        })
        .noticed_by("S1.3/stored-payloads S1.2/forwarded-payloads"),
        mutant("omits stored announcements", || {
            link::loses(Down, |frame| {
                frame
                    .payload
                    .as_ref()
                    .is_some_and(|payload| announces(payload, "eve"))
            })
        })
        .noticed_by("S1.3/stored-headers"),
        mutant("loses a message during a join", || {
            link::loses(Down, |frame| frame.text() == Some("new 0"))
        })
        .noticed_by("S1.3/while-joining"),
        mutant(
            "has an origin in `have` only while it stores a message",
            || {
                link::changes(Down, |frame, _| {
                    if let Some(have) = frame.head.get_mut("have").and_then(Value::as_object_mut) {
                        have.retain(|_, seq| seq != 50);
                    }
                })
            },
        )
        .noticed_by("S2.1/after-eviction V5.6"),
        set_wrong("keeps more messages of peers than its limit", "limit=300")
            .noticed_by("M3.3/from-a-peer"),
        mutant("has one counter for all channels", || {
            link::changes(Down, |frame, _| {
                if frame.text() == Some("two") {
                    frame.head["seq"] = json!(number(&frame.head, "seq") + 4);
                }
            })
        })
        .noticed_by("M3.11/each-channel"),
        mutant("dates a message by its clock alone", || {
            link::changes(Down, |frame, _| {
                if frame.text() == Some("reply") {
                    frame.head["ts"] = json!(clock());
                }
            })
        })
        .noticed_by("M3.1/after-a-peer"),
        mutant("writes an empty map as null", || {
            link::changes(Down, |frame, _| {
                if frame.has("have") {
                    frame.head["have"] = Value::Null;
                }
            })
        })
        .noticed_by("C1.5/unused-channel"),
        mutant("leaves all channels of a link", || {
            link::loses(Down, |frame| frame.text() == Some("there"))
        })
        .noticed_by("C1.7/only-that-channel"),
        mutant("has one version vector", || {
            link::loses(Up, |frame| frame.text() == Some("here"))
        })
        .noticed_by("S1.1/each-channel"),
        mutant("forwards a duplicate", || {
            link::changes(Up, |frame, _| {
                if frame.text() == Some("number 3") {
                    frame.head["node"] = json!(random_uid());
                }
            })
        })
        .noticed_by("S1.1/not-forwarded"),
        mutant("counts characters", || {
            replaces(Up, r#""max":1000"#, r#""max":2000"#)
        })
        .noticed_by("F1.5/stored-bytes"),
        mutant("pairs a payload with another header", || {
            link::changes(Down, |frame, _| {
                if frame.text() == Some("alice 20") {
                    frame.head["uid"] = json!("bob");
                }
            })
        })
        .noticed_by("F1.3/two-senders"),
        mutant("queues 1 MiB for a link", || {
            link::loses(Down, |frame| {
                frame.text().is_some_and(|text| text.starts_with("32 "))
            })
        })
        .noticed_by("S1.6/burst"),
        mutant("forwards a falling time", || {
            link::changes(Down, |frame, _| {
                if frame.text() == Some("two") {
                    frame.head["ts"] = json!(number(&frame.head, "ts") - MINUTE);
                }
            })
        })
        .noticed_by("S2.5"),
        mutant("forgets a link that has replaced another", || {
            link::handshakes(|head, wires| {
                if wires.number == 2 {
                    head["uid"] = json!(random_uid());
                }
            })
        })
        .noticed_by("O1.6/a-third-time"),
        mutant("is slow on white space", || {
            request(|_, _| std::thread::sleep(Duration::from_secs(3)))
        })
        .noticed_by("X1.11/white-space"),
        mutant("serves nobody during a flood", || {
            loses(Up, |frame, _| frame.payload.starts_with(b"marker"))
        })
        .noticed_by("L2.2/flood"),
// These cases end with the same text, which shows that the server still works.
mutant("changes the last message of a story", || {
changes(Up, |frame, _| {
if let Ok(text) = std::str::from_utf8(&frame.payload) { frame.payload = text.replace("at last", "changed").into(); }
})
}).noticed_by("J1.3/probed-again J1.5/successor-stays J1.5/after-an-answered-probe J1.6/successor-stays \
             J1.10/uid-free-afterwards L1.1/rejoins-repeatedly H3.1/not-after-the-join J3.6/keeps-messages \
             C1.7/joined-after-a-leave S2.1/after-a-lost-link J1.7/other-pairs \
             L1.1/only-that-channel J3.6/each-channel J2.7/only-to-the-joiner M1.5/two-senders \
             E3.3/only-with-sent F1.5/each-link S1.1/have-of-a-peer \
             T1.5/list-in-connection T1.5/any-case T1.5/further-fields J2.7/any-string J2.7/lone-surrogate \
             E1.1/any-string M1.1/any-text H2.4/special-words E2.1/only-with-a-token E2.2/empty-since \
             S1.3/numbers-of-any-size M3.2/equal-times E2.1/shorter-number"),
mutant("sends no further receipt", || drops(Up, "at last")).noticed_by("E3.2/rejoins-without-sending E3.2/each-channel"),
        mutant("loses a write", || {
            without("alice", |_, frame| frame.payload.len() == 100_000)
        })
        .noticed_by("L2.7/key-update"),
        mutant("closes a blocked client with 4001", || {
            on(Down, Opcode::CLOSE, |frame, _| {
                *frame = Frame::close(4001, "blocked")
            })
        })
        .noticed_by("A9.2"),
    ]
}

/// For servers that the tester starts.
pub(super) fn started() -> Vec<Mutant> {
    vec![
        run_wrong(
            "accepts messages on its port for redirects",
            "export MLES_LISTEN_PLAIN=127.0.0.1:$MLES_REDIRECT_PORT; \
             unset MLES_REDIRECT MLES_REDIRECT_PORT; RIGHT",
        )
        .noticed_by("Q1.3"),
        mutant("forgets its oldest deletion", || {
            link::loses(Up, |frame| {
                frame.has("deleted") && frame.head["channel"] == "garden"
            })
        })
        .noticed_by("V3.7"),
    ]
}
