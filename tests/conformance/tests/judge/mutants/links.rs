//! Links, and the tree that they make (peering.md, sections 2, 3, and 7 to 9).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    [opening(), forms(), tree()].concat()
}

fn opening() -> Vec<Mutant> {
    vec![
        mutant("draws one nonce, of 64 bits", || {
            response(|head, _| *head = head.clone().replace("Mles-Nonce", "0123456789abcdef"))
        })
        .noticed_by("O1.1/new-for-each-connection O1.1/only-when-asked"),
        mutant("takes a handshake for the join of its channel", || {
            link::changes(Up, |passing, wires| {
                if passing.has("have") && passing.head["channel"] == wires.channel {
                    let uid = json!(random_uid());
                    say(Down, wires, &join(&uid, &passing.head, &json!({})));
                    say(Down, wires, &json!("said before"));
                }
            })
        })
        .noticed_by("O1.2/joins-nothing"),
        mutant("draws a uid for each link", || {
            link::rewrites(Down, Passing::is_handshake, |head, _| {
                head["uid"] = json!(random_uid())
            })
        })
        .noticed_by("O1.3/same-uid"),
        mutant("gives back the hash that it got", || {
            link::rewrites(Down, Passing::is_handshake, |head, wires| {
                head["auth"] = wires.header["auth"].clone()
            })
        })
        .noticed_by("O1.4/reply"),
        mutant("takes a probe for a node that stays", || {
            link::handshakes(no_probe)
        })
        .noticed_by("O1.10"),
        mutant("has a probe replace the link of its node", || {
            link::handshakes(no_probe).and(link::filter(Down, |passing, wires| {
                say(Down, wires, &passing.head);
                if wires.header.get("probe").is_some() {
                    wires.close_client(1000, "");
                }
                false
            }))
        })
        .noticed_by("O1.6/probe"),
        mutant("allows clocks to differ by five minutes", || {
            link::closes(4011, |passing| {
                passing.is_handshake() && number(&passing.head, "ts").abs_diff(clock()) > 5 * MINUTE
            })
        })
        .noticed_by("O1.7/says-which O1.7/within-ten-minutes"),
        mutant("takes a probe for one link more", || {
            link::closes(4004, |passing| passing.has("probe"))
        })
        .noticed_by("O1.9/no-room-needed"),
    ]
}

/// Makes the handshake of a probe that of a node that stays.
pub(super) fn no_probe(handshake: &mut Value, _: &mut Wires) {
    handshake.as_object_mut().unwrap().remove("probe");
}

fn is_announcement(passing: &Passing) -> bool {
    let text = passing.text().unwrap_or_default();
    text.starts_with(r#"{"uid""#) && text.contains(r#""channel":"conformance F1.2"#)
}

fn forms() -> Vec<Mutant> {
    vec![
        mutant("understands frames in one form only", || {
            closes(4012, "no frame", |frame, _| {
                let text = String::from_utf8_lossy(&frame.payload);
                text.contains(r#""have""#) && !text.starts_with(r#"{"uid":"#)
            })
        })
        .noticed_by("F1.1/64-kib F1.1/other-members F1.1/written-otherwise"),
        mutant("writes the members in the order of their names", || {
            changes(Down, |frame, _| {
                if let object @ Value::Object(_) = parsed(frame) {
                    *frame = Frame::text(object.to_string());
                }
            })
        })
        .noticed_by("F1.1/as-it-should-be"),
        mutant("takes 0 for no number", || {
            link::closes(4012, |passing| {
                let have = passing.head["have"].as_object();
                have.into_iter().flatten().any(|(_, seq)| *seq == 0)
            })
        })
        .noticed_by("F1.2/have-of-0"),
        mutant("takes channels of 1024 bytes at most", || {
            link::closes(4012, |passing| {
                passing.head["channel"].as_str().unwrap_or_default().len() > 1024
            })
        })
        .noticed_by("F1.2/longest-channel"),
        mutant("takes a seq of 2^53 - 1 for too great", || {
            link::closes(4012, |passing| {
                passing.head["seq"] == mles_conformance::NUMBER_MOST
            })
        })
        .noticed_by("F1.2/greatest-seq"),
        mutant("bounds the names by the length of the whole header", || {
            link::closes(4012, |passing| {
                passing.is_message() && passing.head.to_string().len() > 4096
            })
        })
        .noticed_by("F1.2/longest-names"),
        mutant("does not tell its peers of joins", || {
            link::loses(Down, is_announcement)
        })
        .noticed_by("F1.2/announcement-goes"),
        mutant("keeps announcements of other servers to itself", || {
            link::loses(Up, is_announcement)
        })
        .noticed_by("F1.2/announcement-comes"),
        mutant("skips empty messages", || {
            let is_empty = |passing: &Passing| passing.text() == Some("");
            link::loses(Up, is_empty).and(link::loses(Down, is_empty))
        })
        .noticed_by("F1.3"),
        mutant("refuses the leave of a channel that is not joined", || {
            link::closes(4012, Passing::is_leave)
        })
        .noticed_by("F1.4/first-tells F1.4/leave-of-what-is-not-joined"),
        mutant("takes every frame with `turn` for a turn", || {
            link::closes(4012, |passing| passing.head["turn"] == false)
        })
        .noticed_by("F1.4/turn-is-false"),
        mutant("refuses `done` for a channel that it has left", || {
            let mut latest = Value::Null;
            link::closes(4012, move |passing| {
                let channel = &passing.head["channel"];
                passing.has("done") && std::mem::replace(&mut latest, channel.clone()) == *channel
            })
        })
        .noticed_by("F1.4/done-of-a-channel-left"),
        mutant("does not look how much a peer takes", || {
            link::handshakes(|handshake, _| handshake["max"] = json!(16 << 20))
        })
        .noticed_by("F1.5"),
        mutant("skips what is more than ten minutes ahead", || {
            link::loses(Up, |passing| {
                passing.is_message() && number(&passing.head, "ts") > clock() + 10 * MINUTE
            })
        })
        .noticed_by("F1.6/within-the-hour"),
        mutant("takes what is more than an hour ahead", || {
            link::rewrites(Up, Passing::is_message, |head, _| {
                head["ts"] = json!(number(head, "ts").min(clock()))
            })
        })
        .noticed_by("F1.6/more-than-an-hour"),
    ]
}

/// How many nodes a path has.
fn length(passing: &Passing) -> usize {
    passing.head["path"].as_array().map_or(0, Vec::len)
}

/// Whether a frame only tells a path.
pub(super) fn is_path(passing: &Passing) -> bool {
    passing.has("path") && !passing.is_handshake() && !passing.has("turn")
}

fn tree() -> Vec<Mutant> {
    vec![
        mutant("leaves its upstream out of its path", || {
            link::changes(Down, |passing, _| {
                if let Some(Value::Array(path)) = passing.head.get_mut("path") {
                    path.pop();
                }
            })
        })
        .noticed_by("R1.2"),
        mutant("closes its upstream link whenever there is a ring", || {
            link::closes(4010, |passing| is_path(passing) && length(passing) > 0)
        })
        .noticed_by("R1.3/others-do-not"),
        mutant("tells nobody of its path", || link::loses(Down, is_path)).noticed_by("R1.4"),
        mutant("goes by the path that its upstream had at first", || {
            link::loses(Up, is_path)
        })
        .noticed_by("R1.5"),
        mutant("closes a link after 10 s, pings on none before 5 s", || {
            let pings_late = loses(Down, |frame, wires| {
                frame.opcode == Opcode::PING && wires.age().as_secs() < 5
            });
            pings_late.and(tick(|wires| {
                if wires.age().as_secs() >= 10 {
                    wires.close_client(4005, "no answer");
                }
            }))
        })
        .noticed_by("R1.6 U1.6"),
        mutant("takes 62 nodes above its upstream at most", || {
            link::closes(4011, |passing| is_path(passing) && length(passing) > 62)
        })
        .noticed_by("R1.7/upstream-with-63"),
        mutant("takes a turn for a malformed frame", || {
            link::refuses_turns(4012)
        })
        .noticed_by("G1.5/answers"),
        mutant("turns with the path that it had", || {
            let mut first = None;
            link::changes(Down, move |passing, _| {
                if passing.has("turn") {
                    let path = &mut passing.head["path"];
                    *path = first.get_or_insert(path.take()).clone();
                }
            })
        })
        .noticed_by("G1.4/turns-with-its-new-path"),
        mutant("forgets a header when it turns a link", || {
            let counts = link::changes(Down, |passing, wires| {
                wires.notes.count += usize::from(passing.has("turn"))
            });
            counts.and(closes(4012, "no frame", |frame, wires| {
                wires.notes.count >= 2 && is_data(frame) && !frame.payload.starts_with(b"{")
            }))
        })
        .noticed_by("G1.4"),
        mutant("takes what was joined for joined after a turn", || {
            let mut is_turned = false;
            link::loses(Down, move |passing| {
                is_turned |= passing.has("turn");
                is_turned && passing.has("have")
            })
        })
        .noticed_by("G1.8"),
        mutant("goes on sending when it has turned a link", goes_on_sending)
            .noticed_by("G1.8/joined-no-more"),
        mutant("waits for an answer to its turn for ever", || {
            never_closes(Down)
        })
        .noticed_by("G1.7"),
    ]
}

/// It joins the channel itself, in the name of the other end, as soon as that has answered the turn.
fn goes_on_sending() -> Hooks {
    let notes = link::changes(Down, |passing, wires| {
        let channel = passing.head["channel"].as_str().unwrap_or_default();
        // The first: it has members.
        let is_first = passing.has("have") && wires.notes.value.is_null();
        if is_first && channel.starts_with("conformance G1.8") {
            wires.notes.value = passing.head.clone();
        }
    });
    let mut turns = 1..;
    notes.and(link::changes(Up, move |passing, wires| {
        if passing.has("turn") && turns.next() == Some(2) {
            say(Up, wires, &passing.head);
            passing.head = join(&passing.head["uid"], &wires.notes.value, &json!({}));
        }
    }))
}
