//! Channels on a link (peering.md, section 4).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("neither joins nor answers joins", || {
            link::loses(Down, |passing| passing.has("have"))
        })
        .noticed_by("C1.1 C1.3 G1.5 O1.3/upper-end"),
        mutant("does not give an upstream its history back", || {
            link::loses(Down, Passing::is_message)
        })
        .noticed_by("C1.3/left-when-synchronised"),
        mutant("leaves a channel with its last client", || {
            let notes = on(Down, Opcode::CLOSE, |_, wires| {
                wires.shared().flag |= wires.header["peer"].is_null()
            });
            notes.and(link::filter(Up, |passing, wires| {
                !passing.is_message() || !wires.shared().flag
            }))
        })
        .noticed_by("C1.2/stays-joined"),
        mutant("does not leave channels", || {
            link::loses(Down, Passing::is_leave)
        })
        .noticed_by("C1.2/many-channels C1.7"),
        mutant("tells nothing of itself", || {
            link::changes(Down, |passing, _| {
                let uid = passing.head["uid"].as_str().unwrap_or_default().to_owned();
                if let Some(Value::Object(have)) = passing.head.get_mut("have") {
                    have.remove(&uid);
                }
            })
        })
        .noticed_by("C1.4"),
        mutant("sends what it has without waiting for the reply", || {
            let replies = link::changes(Down, |passing, wires| {
                if passing.has("have") {
                    let reply = join(&wires.header["uid"], &passing.head, &passing.head["have"]);
                    say(Up, wires, &reply);
                }
            });
            replies.and(link::loses(Up, |passing| passing.has("have")))
        })
        .noticed_by("C1.5"),
        mutant("sends the history before the reply", || {
            let mut held = None;
            link::filter(Down, move |passing, wires| {
                if passing.has("have") {
                    held = Some(passing.head.clone());
                } else if let Some(reply) = held.take_if(|_| passing.has("done")) {
                    say(Down, wires, &reply);
                }
                !passing.has("have")
            })
        })
        .noticed_by("C1.5/have-of-the-reply"),
        mutant("takes what comes on any channel", || {
            let mut joined = HashSet::new();
            link::changes(Up, move |passing, wires| {
                let head = &passing.head;
                if joined.insert(head["channel"].to_string()) && passing.is_message() {
                    say(Up, wires, &join(&head["node"], head, &json!({})));
                }
            })
        })
        .noticed_by("C1.6"),
        mutant("goes on when a peer has left, or refused", || {
            link::loses(Up, Passing::is_leave)
        })
        .noticed_by(
            "C1.7/nothing-is-sent C1.7/nothing-is-taken S3.1/upstream-refuses W1.2/refused",
        ),
        mutant("takes a refusal for a reply", || {
            link::rewrites(Up, Passing::is_leave, |head, _| {
                *head = join(&head["uid"], head, &json!({}))
            })
        })
        .noticed_by("C1.8"),
        mutant("refuses no join", || {
            link::rewrites(Down, Passing::is_leave, |head, wires| {
                say(Down, wires, &join(&head["uid"], head, &json!({})));
                *head = done(&head["uid"], head);
            })
        })
        .noticed_by("C1.8/too-many-channels"),
        mutant("joins each channel once", || {
            let mut joined = HashSet::new();
            link::loses(Down, move |passing| {
                passing.has("have") && !joined.insert(passing.head["channel"].to_string())
            })
        })
        .noticed_by("C1.8/tried-again C1.9"),
    ]
}
