//! Messages on links (peering.md, section 5).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("drops only what has the very number of the latest", || {
            let (mut latest, mut numbers) = (Value::Null, 1001..);
            link::filter(Up, move |passing, _| {
                if !passing.is_message() {
                    return true;
                }
                let is_new = passing.head["seq"] != latest;
                latest = std::mem::replace(&mut passing.head["seq"], json!(numbers.next()));
                is_new
            })
        })
        .noticed_by("S1.1"),
        mutant("keeps what comes in the order in which it comes", || {
            link::rewrites(Up, Passing::is_message, |head, _| {
                head["ts"] = json!(clock())
            })
        })
        .noticed_by("S1.2"),
        mutant("delivers only what is new", || {
            link::loses(Up, |passing| {
                passing.is_message() && number(&passing.head, "ts") < clock() - 24 * 60 * MINUTE
            })
        })
        .noticed_by("S1.2/whatever-its-age"),
        mutant("sends messages back where they came from", || {
            link::changes(Up, |passing, wires| {
                if let Some(payload) = &passing.payload {
                    say(Down, wires, &passing.head);
                    wires.send(Down, payload.clone());
                }
            })
        })
        .noticed_by("S1.2/not-back"),
        mutant("takes a member elsewhere for an incumbent", || {
            loses(Up, |frame, wires| {
                let head = parsed(frame);
                let pair = format!("{} {}", head["uid"], head["channel"]);
                let elsewhere = &mut wires.shared().value;
                if !head["node"].is_null() {
                    elsewhere[&pair] = json!(true);
                }
                head["node"].is_null() && head["peer"].is_null() && elsewhere[&pair] == true
            })
        })
        .noticed_by("J1.11"),
        mutant("sends a history in the order in which it came in", || {
            let mut held = Vec::new();
            link::filter(Down, move |passing, wires| {
                match &passing.payload {
                    Some(payload) => {
                        held.push([Frame::text(passing.head.to_string()), payload.clone()])
                    }
                    None => wires.send_all(Down, held.drain(..).rev().flatten()),
                }
                !passing.is_message()
            })
        })
        .noticed_by("S1.3"),
        mutant("forgets what it has heard of its own numbers", || {
            link::rewrites(Up, |it| it.has("have"), |head, _| head["have"] = json!({}))
        })
        .noticed_by("S1.4/heard-in-a-have"),
        mutant("drops messages of its own that it does not know", || {
            link::filter(Up, |passing, wires| {
                !passing.is_message() || passing.head["node"] == wires.header["uid"]
            })
        })
        .noticed_by("S1.4/heard-in-a-message"),
        mutant("remembers what has gone over a link", remembers).noticed_by("S1.5"),
        mutant("sends a peer only what its history still holds", || {
            let mut count = 0;
            link::loses(Down, move |passing| {
                count += usize::from(passing.is_message());
                passing.is_message() && (20..40).contains(&count)
            })
        })
        .noticed_by("S1.6"),
        mutant("sends no peer what it does not keep", || {
            link::handshakes(|handshake, _| handshake["max"] = json!(1 << 17))
        })
        .noticed_by("S1.6/never-in-the-history"),
        mutant("forgets what it has seen with the last link", has_nothing)
            .noticed_by("M3.9/forgotten-with-the-last-link S2.1 S2.4"),
        mutant("remembers no origins", has_nothing).noticed_by("S2.2"),
        mutant("takes whatever comes of a forgotten origin", || {
            link::rewrites(Up, Passing::is_message, |head, _| {
                if head["seq"] == 2 {
                    head["ts"] = json!(number(head, "ts").max(clock() - 5 * MINUTE));
                }
            })
        })
        .noticed_by("S2.2/counts-as-seen"),
        mutant("begins at 1 when it has forgotten a channel", || {
            // Only on links that have not seen the channel before.
            let mut first = None;
            link::rewrites(Down, Passing::is_message, move |head, _| {
                let seq = number(head, "seq");
                head["seq"] = json!(seq - *first.get_or_insert(seq) + 1);
            })
        })
        .noticed_by("S2.3"),
        mutant("counts all channels together, and milliseconds", || {
            let mut more = 0;
            link::rewrites(Down, Passing::is_message, move |head, _| {
                more += 1;
                head["seq"] = json!(number(head, "seq") + more);
                head["ts"] = json!(number(head, "ts") / 1000);
            })
        })
        .noticed_by("M3.1 M3.11"),
        mutant("does not say when a channel is synchronised", || {
            link::loses(Down, |passing| passing.has("done"))
        })
        .noticed_by("S3"),
    ]
}

/// The server tells of no origins. (Frame by frame: what is behind a header may be long.)
fn has_nothing() -> Hooks {
    changes(Down, |frame, _| {
        let mut head = parsed(frame);
        if head["have"].is_object() {
            head["have"] = json!({});
            *frame = Frame::text(head.to_string());
        }
    })
}

/// The second join on a link has what went over it before, whatever it says.
fn remembers() -> Hooks {
    fn note(passing: &mut Passing, wires: &mut Wires) {
        if let Some(node) = passing.head["node"].as_str() {
            wires.notes.value[node] = passing.head["seq"].clone();
        }
    }
    let mut is_first = true;
    link::changes(Down, note).and(link::changes(Up, move |passing, wires| {
        note(passing, wires);
        if passing.has("have") && !take(&mut is_first) {
            passing.head["have"] =
                json!(wires.notes.value.as_object().cloned().unwrap_or_default());
        }
    }))
}
