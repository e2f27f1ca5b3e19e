//! What a joining client waits for (peering.md, section 6).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("gives a client what it has itself", || {
            // It takes every channel for synchronised as soon as it has joined it.
            let replies = link::changes(Down, |passing, wires| {
                if passing.has("have") {
                    let (uid, head) = (wires.header["uid"].clone(), &passing.head);
                    say(Up, wires, &join(&uid, head, &head["have"]));
                    say(Up, wires, &done(&uid, head));
                }
            });
            replies.and(link::loses(Up, |it| it.has("have") || it.has("done")))
        })
        .noticed_by("W1.1"),
        mutant("takes nothing from a client that waits", || {
            let holds = frames(Up, |frame, wires| match wires.uid.starts_with("carol") {
                true => hold(frame, wires),
                false => wires.send(Up, frame),
            });
            holds.and(releases_after(Duration::from_secs(2)))
        })
        .noticed_by("W1.1/heard-meanwhile"),
        mutant("always waits for 2 s", || {
            link::loses(Up, |passing| passing.has("done"))
        })
        .noticed_by("W1.2/done"),
        mutant("waits for an upstream that is lost", || never_ends(Up))
            .noticed_by("W1.2/no-upstream-any-more"),
        mutant("gives who has waited what the history holds then", || {
            without("carol", |number, _| number < 10)
        })
        .noticed_by("W1.3"),
        mutant("gives who has waited what it has said itself", || {
            said_to("carol", |number, frame, wires| {
                if number == 2 {
                    wires.send(Down, Frame::text("said while waiting"));
                }
                wires.send(Down, frame);
            })
        })
        .noticed_by("W1.4"),
        mutant("keeps as much as there is for a client that waits", || {
            without("carol", |_, _| true)
        })
        .noticed_by("W1.5"),
    ]
}
