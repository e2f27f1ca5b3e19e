//! Clients that are wrong in one point of entries.

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    [receiving(), resuming(), sending()].concat()
}

/// Changes each frame with an envelope before the client receives it. The hook returns whether the
/// client receives the frame at all.
fn on_envelope(mut hook: impl FnMut(&mut Value, &mut Vec<u8>, &Wires) -> bool + 'static) -> Hooks {
    frames(Down, move |mut frame, wires| {
        if let Some((mut envelope, mut payload)) = split(&frame) {
            if !hook(&mut envelope, &mut payload, wires) {
                return;
            }
            frame.payload = enveloped(&envelope, &payload);
        }
        wires.send(Down, frame);
    })
}

/// The same for messages and announcements, all of which the client receives.
fn on_entry(mut hook: impl FnMut(&mut Value, &mut Vec<u8>, &Wires) + 'static) -> Hooks {
    on_envelope(move |envelope, payload, wires| {
        if envelope["accepted"].is_null() {
            hook(envelope, payload, wires);
        }
        true
    })
}

/// Changes the client's header when it reconnects.
fn on_later_header(hook: fn(&mut Value, &mut Wires)) -> Hooks {
    on_header(move |frame, wires| {
        if wires.number > 0 {
            let mut header = parsed(frame);
            hook(&mut header, wires);
            frame.payload = header.to_string().into();
        }
    })
}

/// Changes the ids in `since`.
fn on_since(header: &mut Value, change: impl FnOnce(&mut Vec<(String, u64)>)) {
    let since = header["since"].as_str().unwrap_or_default();
    let mut ids = Vec::from_iter(since.split(' ').filter_map(parts));
    change(&mut ids);
    let ids = ids.iter().map(|(server, it)| format!("{server}.{it}"));
    header["since"] = Vec::from_iter(ids).join(" ").into();
}

/// The two parts of an id, or of `sent`.
fn parts(id: &str) -> Option<(String, u64)> {
    let (name, number) = id.split_once('.')?;
    Some((name.into(), number.parse().ok()?))
}

fn number_in(id: &Value) -> Option<u64> {
    Some(parts(id.as_str()?)?.1)
}

/// The client drops each entry whose key is not above the highest so far.
fn keeps_only_rising<Key: Ord + 'static>(key: fn(&Value) -> Option<Key>) -> Hooks {
    let mut highest = None;
    on_envelope(move |envelope, _, _| {
        let key = key(envelope);
        let is_kept = key.is_none() || key > highest;
        highest = key.max(highest.take());
        is_kept
    })
}

fn receiving() -> Vec<Mutant> {
    vec![
        mutant("expects envelopes from every server", || {
            loses(Down, |frame, wires| {
                wires.number > 0 && is_data(frame) && split(frame).is_none()
            })
        })
        .noticed_by("E1.2"),
        mutant("waits for a token from every server", || {
            loses(Up, |frame, wires| {
                wires.number > 0 && is_data(frame) && !wires.is_header(frame)
            })
        })
        .noticed_by("E1.2"),
        mutant("prints envelopes", || {
            on_entry(|envelope, payload, _| *payload = enveloped(envelope, payload))
        })
        .noticed_by("E1.3/client-envelopes"),
        mutant("prints announcements", || {
            on_entry(|envelope, _, _| envelope["uid"] = "somebody else".into())
        })
        .noticed_by("E1.3/client-envelopes"),
        mutant("splits a frame at its last line feed", || {
            on_entry(|_, payload, _| {
                let end = payload.iter().rposition(|byte| *byte == b'\n');
                payload.drain(..end.map_or(0, |end| end + 1));
            })
        })
        .noticed_by("E1.3/client-any-payload"),
        mutant("prints receipts as empty messages", || {
            on_envelope(|envelope, _, _| {
                if envelope["at"].is_string() {
                    envelope.as_object_mut().unwrap().remove("accepted");
                }
                true
            })
        })
        .noticed_by("E3.1"),
        mutant("rejects an envelope with an unknown field", || {
            on_envelope(|envelope, _, _| {
                let mut names = envelope.as_object().unwrap().keys();
                names.all(|name| ["uid", "ts", "at", "sent", "accepted"].contains(&name.as_str()))
            })
        })
        .noticed_by("E4.1/client-unknown-fields"),
        mutant("forgets ids when it reconnects", || {
            on_entry(|envelope, _, wires| {
                let id = envelope["at"].as_str().unwrap();
                envelope["at"] = format!("{:x}{}", wires.number, &id[1..]).into();
            })
        })
        .noticed_by("E4.1/client-known-ids"),
        mutant("keeps one number for all servers", || {
            keeps_only_rising(|envelope| number_in(&envelope["at"]))
        })
        .noticed_by("E4.1/client-new-ids"),
        mutant("compares payloads although it has ids", || {
            on_envelope(|_, payload, wires| {
                payload.is_empty() || wires.shared().turn(format!("{payload:?}")) == 1
            })
        })
        .noticed_by("E4.1/client-new-ids"),
        mutant("ignores sent", || {
            on_entry(|envelope, _, _| _ = envelope.as_object_mut().unwrap().remove("sent"))
        })
        .noticed_by("E4.1/client-same-sent"),
        mutant("drops a sent that is not above the highest", || {
            keeps_only_rising(|envelope| number_in(&envelope["sent"]))
        })
        .noticed_by("E4.1/client-lower-sent"),
        mutant("trusts ids after a server without entries", || {
            on_entry(|_, payload, wires| {
                // With a space, the client does not recognise the payload.
                if wires.number == 2 && payload == b"second" {
                    payload.push(b' ');
                }
            })
        })
        .noticed_by("J2.6/client-changes-servers"),
    ]
}

fn resuming() -> Vec<Mutant> {
    vec![
        mutant("sends only its last id", || {
            on_later_header(|header, _| on_since(header, |ids| ids.truncate(1)))
        })
        .noticed_by("E4.5/client-since"),
        mutant("does not record the ids of announcements", || {
            on_envelope(|_, payload, _| !payload.starts_with(br#"{"uid":"#))
        })
        .noticed_by("E4.5/client-since"),
        mutant("does not record the ids of receipts", || {
            on_envelope(|envelope, _, _| envelope["at"].is_null() || envelope["accepted"].is_null())
        })
        .noticed_by("E4.5/client-since-receipt"),
        mutant("sends the next number of each server", || {
            on_later_header(|header, _| {
                on_since(header, |ids| ids.iter_mut().for_each(|id| id.1 += 1));
            })
        })
        .noticed_by("E4.5/client-interrupted"),
        mutant("lets since grow beyond the limit of the header", || {
            on_later_header(|header, _| {
                let more = (0..40).map(|number| (format!("{number:012x}"), 1));
                on_since(header, |ids| ids.extend(more));
            })
        })
        .noticed_by("E4.5/client-many-servers"),
        mutant("leaves the latest server out of since", || {
            on_later_header(|header, _| on_since(header, |ids| _ = ids.remove(0)))
        })
        .noticed_by("E4.5/client-many-servers"),
    ]
}

/// The client takes K to be this much higher when it reconnects.
fn misreads_answer(error: i64) -> Hooks {
    on_envelope(move |envelope, _, wires| {
        if wires.number > 0 && envelope["at"].is_null() {
            envelope["accepted"] = (envelope["accepted"].as_i64().unwrap() + error).into();
        }
        true
    })
}

/// The server sees this token in place of the client's.
fn has_token(token: &'static str) -> Hooks {
    let header = on_header(move |frame, _| {
        let mut header = parsed(frame);
        if header["entries"].is_string() {
            header["entries"] = token.into();
            frame.payload = header.to_string().into();
        }
    });
    header.and(changes(Down, move |frame, wires| {
        if is_text(frame, token) {
            frame.payload = wires.header["entries"].as_str().unwrap().into();
        }
    }))
}

fn sending() -> Vec<Mutant> {
    vec![
        mutant("sends as soon as its token has arrived", || {
            frames(Down, |frame, wires| {
                let is_token = is_text(&frame, wires.header["entries"].as_str().unwrap());
                wires.send(Down, frame);
                if is_token {
                    wires.send(Down, Frame::text("{\"accepted\":0}\n"));
                }
            })
        })
        .noticed_by("E4.2/client-waits"),
        mutant("continues with message K", || misreads_answer(-1))
            .noticed_by("E4.2/client-continues"),
        mutant("never sends a message again", || {
            loses(Up, |frame, wires| {
                wires.number > 0 && is_text(frame, "message 3")
            })
        })
        .noticed_by("E4.2/client-continues"),
        mutant("skips a message that a receipt covers", || {
            misreads_answer(1)
        })
        .noticed_by("E4.3"),
        mutant("has a short token", || has_token("5e1f07c2")).noticed_by("E4.4/client-token"),
        mutant("always has the same token", || {
            has_token("5e1f07c2a9b3d846")
        })
        .noticed_by("E4.4/client-token E4.4/client-new-token E4.4/client-each-start"),
        mutant("counts a message as accepted once it is written", || {
            on_later_header(|header, _| {
                header["sent"] = (header["sent"].as_u64().unwrap() + 1).into();
            })
        })
        .noticed_by("E4.6"),
    ]
}
