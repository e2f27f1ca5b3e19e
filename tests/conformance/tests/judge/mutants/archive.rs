//! The start of a replay, gaps, deletion and the archive (history.md).

use super::plain_http::{changes_headers, ignores, increases};
use super::*;
use crate::hooks::http::*;

pub(super) fn mutants() -> Vec<Mutant> {
    [replays(), gaps(), deletions(), archives(), links(), pages()].concat()
}

/// The client gets each envelope changed in this way. Null drops the frame.
fn envelopes(change: fn(&mut Value, &Wires)) -> Hooks {
    frames(Down, move |mut frame, wires| {
        let end = frame.payload.iter().position(|byte| *byte == b'\n');
        let end = end.filter(|_| is_data(&frame) && !is_detection(&wires.channel));
        if let Some(end) = end
            && let Ok(mut envelope) = serde_json::from_slice(&frame.payload[..end])
        {
            change(&mut envelope, wires);
            if envelope.is_null() {
                return;
            }
            frame
                .payload
                .splice(..end, envelope.to_string().into_bytes());
        }
        wires.send(Down, frame);
    })
}

/// The client gets this field of an envelope with another value.
fn replaces(name: &str, value: Value, envelope: &mut Value) {
    if let Some(field) = envelope.get_mut(name) {
        *field = value;
    }
}

/// The server does not get the first field of a header that has both.
fn ignores_with(name: &'static str, other: &'static str) -> Hooks {
    changes_headers(move |header| {
        if header.get(other).is_some() {
            remove(header, name);
        }
    })
}

fn replays() -> Vec<Mutant> {
    vec![
        mutant("replays one message more than last", || increases("last"))
            .noticed_by("V1.1/last V1.1/without-entries"),
        mutant("replays an announcement before the start", || {
            to("carol", |frame, wires| {
                if let Some(envelope) = frame.payload.strip_suffix(b"message 2") {
                    let alice = format!(r#"{{"uid":"alice","channel":{}}}"#, json!(wires.channel));
                    wires.send(Down, Frame::text([envelope, alice.as_bytes()].concat()));
                }
                wires.send(Down, frame);
            })
        })
        .noticed_by("V1.1/no-earlier-entry V1.2/start"),
        mutant("omits the message at start", || increases("start")).noticed_by("V1.2/start"),
        mutant("prefers last to start", || ignores_with("start", "last"))
            .noticed_by("V1.2/later-start"),
        mutant("prefers start to last", || ignores_with("last", "start"))
            .noticed_by("V1.2/later-start"),
        mutant("prefers start to watch", || ignores_with("watch", "start"))
            .noticed_by("V1.2/watcher"),
        mutant("replays a byte more than stubs allows", || {
            increases("stubs")
        })
        .noticed_by("V1.3/stubs"),
        mutant("calls every stub a text", || {
            envelopes(|it, _| replaces("kind", json!("text"), it))
        })
        .noticed_by("V1.3/stubs"),
        mutant("drops the payload of a live message", || {
            to("carol", |frame, wires| {
                let stub = frame.payload.strip_suffix(b"hello").map(Frame::text);
                wires.send(Down, stub.unwrap_or(frame));
            })
        })
        .noticed_by("V1.3/not-live"),
        mutant("does not tell the retention", || {
            envelopes(|it, _| remove(it, "keep"))
        })
        .noticed_by("V1.4/start-and-keep"),
        mutant("claims that every replay is complete", || {
            envelopes(|it, _| replaces("start", json!(0), it))
        })
        .noticed_by("V1.4/complete-from-start"),
    ]
}

fn gaps() -> Vec<Mutant> {
    vec![
        mutant("reports no gap", || envelopes(|it, _| remove(it, "gap")))
            .noticed_by("V2.1/not-stored V2.2 V2.3"),
        mutant(
            "claims a complete replay although last asks for more",
            || envelopes(|it, _| replaces("start", json!(0), it)),
        )
        .noticed_by("V2.2/last"),
        mutant("always reports a gap", || {
            envelopes(|envelope, _| {
                if envelope["accepted"] == 0 {
                    envelope["gap"] = json!(true);
                }
            })
        })
        .noticed_by("V2.1/announcement V2.1/deleted V2.2 V2.2/last V4.3/no-gap"),
        mutant("sends no notices", || ignores("notices"))
            .noticed_by("V2.4 V3.3/notice V3.3/outdated-state V5.3/tells-members V5.4"),
    ]
}

fn deletions() -> Vec<Mutant> {
    vec![
        mutant("confirms a deletion without deleting", || {
            let reads =
                calls(|request, _, _| request.method = request.method.replace("DELETE", "GET"));
            reads.and(answers(|request, response| {
                if request.method == "DELETE" {
                    *response = Response::new(204);
                }
            }))
        })
        .noticed_by("V3.1/removed V3.2/403-other-token V6.5/404-unknown"),
        mutant("ignores the token", || ignores_field("Mles-Token")).noticed_by("V3.2/own-token"),
        mutant("sends notices to everybody", || {
            changes_headers(|it| it["notices"] = json!(""))
        })
        .noticed_by("V3.3/only-on-request"),
        mutant("reports a range that is too wide", || {
            envelopes(|envelope, _| {
                if let Some(low) = envelope.pointer_mut("/deleted/0/low") {
                    *low = json!(1);
                }
            })
        })
        .noticed_by("V3.3/notice V3.3/outdated-state"),
        mutant("sends the ranges without since", || {
            changes_headers(|header| header["since"] = json!("000000000000.1"))
        })
        .noticed_by("V3.3/no-ranges-without-since"),
        mutant("does not count a deleted message", || {
            envelopes(|envelope, _| {
                if envelope["accepted"] == 2 && envelope["at"].is_null() {
                    envelope["accepted"] = json!(1);
                }
            })
        })
        .noticed_by("V3.4"),
        mutant("has a digest of its own", || {
            envelopes(|it, _| replaces("state", json!("0123456789abcdef"), it))
        })
        .noticed_by("V3.6"),
        mutant("serves a payload as a page", || {
            omits_field("Content-Disposition")
        })
        .noticed_by("V6.4/payload"),
        mutant("gives a payload no tag", || omits_field("ETag")).noticed_by("V6.4/payload"),
        mutant("ignores Range", || ignores_field("Range")).noticed_by("V6.4/range"),
        mutant("takes an unknown message for a deleted one", || {
            changes_status(404, 410)
        })
        .noticed_by("V6.4/404-unknown V6.1/404-unknown-id"),
        mutant("takes a deleted message for an unknown one", || {
            changes_status(410, 404)
        })
        .noticed_by("V6.4/410-deleted"),
        mutant("refuses to delete a message again", || {
            calls(|request, _, wires| {
                if wires.shared().turn(request.target.clone()) > 1 {
                    request.method = "GET".into();
                }
            })
        })
        .noticed_by("V6.5/repeated"),
    ]
}

fn archives() -> Vec<Mutant> {
    vec![
        mutant("tells a retention in seconds", || {
            envelopes(|it, _| replaces("keep", json!("86400"), it))
        })
        .noticed_by("V4.1"),
        mutant("lets a message expire only after its arrival", || {
            link::rewrites(Up, Passing::is_message, |head, _| {
                head["ts"] = json!(clock())
            })
        })
        .noticed_by("V4.2"),
        mutant("replays only the window", || {
            changes_headers(|header| ["start", "last"].iter().for_each(|it| remove(header, it)))
        })
        .noticed_by("V4.3/start V4.3/last"),
        mutant("forgets a reported loss", || {
            link::loses(Up, |it| it.has("lost"))
        })
        .noticed_by("V4.6 V5.3/tells-members"),
        mutant("reads only the window over HTTP", || {
            calls(|request, _, _| request.target.truncate(request.target.find('?').unwrap()))
        })
        .noticed_by("V6.3/archive"),
    ]
}

fn links() -> Vec<Mutant> {
    vec![
        mutant("ignores the deletions of peers", || {
            link::loses(Up, |it| it.has("deleted"))
        })
        .noticed_by("V3.1/arrives-later V5.2/from-a-peer"),
        mutant("always announces the extension", || {
            link::rewrites(Down, Passing::is_handshake, |head, _| {
                head["history"] = json!(1)
            })
        })
        .noticed_by("V5.1/not-without-a-key"),
        mutant("assumes that every peer has the extension", || {
            link::rewrites(Up, Passing::is_handshake, |head, _| {
                head["history"] = json!(1)
            })
        })
        .noticed_by("V5.1/only-if-both"),
        mutant("sends no digest", || {
            link::loses(Down, |it| it.has("deletions"))
        })
        .noticed_by("V5.2/digest-first"),
        mutant("sends no deletions to peers", || {
            link::loses(Down, |it| it.has("deleted"))
        })
        .noticed_by("V5.2/new-deletion V5.2/whole-log"),
        mutant("sends the time of a deletion as newest", || {
            link::rewrites(
                Down,
                |it| it.has("deleted"),
                |head, _| head["newest"] = json!(clock()),
            )
        })
        .noticed_by("V5.2/new-deletion"),
        mutant("reports no losses to peers", || {
            link::loses(Down, |it| it.has("lost"))
        })
        .noticed_by("V5.3/reports-a-loss"),
        mutant("believes every reported loss", || {
            link::rewrites(
                Up,
                |it| it.has("lost"),
                |head, _| {
                    let origin = head["uid"].as_str().unwrap().to_owned();
                    head["lost"][origin][0] = json!(100);
                },
            )
        })
        .noticed_by("V5.3/already-accepted"),
        mutant("counts the numbers below a loss as accepted", || {
            link::loses(Up, |it| it.text() == Some("older"))
        })
        .noticed_by("V5.3/older-message-follows"),
    ]
}

fn pages() -> Vec<Mutant> {
    vec![
        mutant("ends after the first page", || {
            rewrites_lines(|it| replaces("next", Value::Null, it))
        })
        .noticed_by("V6.1/pages"),
        mutant("knows no position but now", || {
            retargets("before=", "before=now&other=")
        })
        .noticed_by("V6.1/positions"),
        mutant("has pages of 100 messages", || {
            retargets("before=now", "before=now&last=100")
        })
        .noticed_by("V6.1/50-by-default"),
        mutant("ignores ?stubs=", || retargets("stubs=", "other=")).noticed_by("V6.1/stubs"),
        mutant("does not limit the bytes of a page", || {
            let whole = retargets("before=now", "last=50");
            whole.and(answers(|_, response| {
                response.body.extend(b"{\"next\":null}\n")
            }))
        })
        .noticed_by("V6.1/4-mib"),
        mutant("searches only for the first word", || {
            retargets("+", "&other=")
        })
        .noticed_by("V6.2/each-word"),
        mutant("finds no word with an accent", || retargets("cafe", "cafx"))
            .noticed_by("V6.2/case-and-accents"),
        mutant("accepts only ids in ?since=", || {
            retargets("since=7d", "since=what")
        })
        .noticed_by("V6.3/since-a-time"),
    ]
}
