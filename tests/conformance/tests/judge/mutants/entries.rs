//! Envelopes, resuming and receipts (entries.md).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    [envelopes(), resuming(), receipts()].concat()
}

fn envelopes() -> Vec<Mutant> {
    vec![
        mutant("does not send the token", || {
            loses(Down, |frame, wires| {
                is_text(frame, wires.header["entries"].as_str().unwrap_or("-"))
            })
        })
        .noticed_by("E1.1"),
        mutant("takes anything for a token", || {
            asked(|header| header["entries"] = json!(header["entries"].to_string()))
        })
        .noticed_by("E1.1/no-string"),
        mutant("sends an envelope to who has not asked", || {
            on(Down, Opcode::BINARY, |frame, _| {
                frame.payload = [b"{}\n", &*frame.payload].concat();
            })
        })
        .noticed_by("E1.1/others-see-the-same"),
        mutant("has entries, and no Mles-Live", || {
            response(|response, _| *response = response.clone().without("Mles-Live"))
        })
        .noticed_by("E1.2"),
        mutant("replays what has an envelope as text", || {
            to("carol", |frame, wires| {
                wires.send(Down, messages::as_text(frame))
            })
        })
        .noticed_by("E1.3"),
        mutant("has times in milliseconds", || {
            rewrites(|envelope, _| envelope["ts"] = json!(number(envelope, "ts") / 1000))
        })
        .noticed_by("E1.4"),
        mutant("leaves a control character in a uid unescaped", || {
            replaces(Down, r"\u001f", "\u{1f}")
        })
        .noticed_by("E1.4/any-uid"),
        mutant("writes a space in its envelopes", || {
            on(Down, Opcode::TEXT, |frame, _| {
                if split(frame).is_some() {
                    frame.payload.insert(1, b' ');
                }
            })
        })
        .noticed_by("E1.4/as-it-should-be"),
        mutant("has a SERVER of 13 digits", || {
            renames(|server, number, _| format!("0{server}.{number}"))
        })
        .noticed_by("E1.5"),
        mutant("has ids that depend on the connection", || {
            renames(|server, number, wires| format!("{server}.{}", number + 1 + wires.number))
        })
        .noticed_by("E1.5/origin-and-seq E1.6"),
        mutant("counts from 1 in each session", || {
            rewrites(|envelope, _| {
                if is_receipt(envelope) {
                    envelope["at"] = json!(format!("000000000000.{}", envelope["accepted"]));
                }
            })
        })
        .noticed_by("E1.6/never-twice"),
        mutant("counts backwards", || {
            renames(|server, number, _| format!("{server}.{}", (1 << 40) - number))
        })
        .noticed_by("E1.7"),
        mutant("replays by time alone", || {
            late("carol", |_, frame| frame.payload.ends_with(b"number 1"))
        })
        .noticed_by("E1.7/clock-set-back"),
        set_wrong("counts the envelope in the size", "max-message=65476").noticed_by("E1.8"),
        mutant("announces a sender again to who has a token", || {
            to("carol", |frame, wires| {
                if let Some(line) = frame.payload.strip_suffix(b"hi") {
                    let zoe = format!(r#"{{"uid":"zoe","channel":{}}}"#, json!(wires.channel));
                    wires.send(Down, Frame::text([line, zoe.as_bytes()].concat()));
                }
                wires.send(Down, frame);
            })
        })
        .noticed_by("E1.9"),
    ]
}

fn resuming() -> Vec<Mutant> {
    vec![
        mutant("ignores since", || {
            asked(|header| header["since"] = Value::Null)
        })
        .noticed_by("E2.1 E2.2"),
        mutant("takes a list for since", || {
            asked(|header| {
                if header["since"].is_array() {
                    header["since"] = header["since"][0].take();
                }
            })
        })
        .noticed_by("E2.1/nothing-else"),
    ]
}

fn receipts() -> Vec<Mutant> {
    vec![
        mutant("sends no receipts", || {
            loses(Down, |frame, _| {
                split(frame).is_some_and(|(envelope, _)| is_receipt(&envelope))
            })
        })
        .noticed_by("E3.1"),
        mutant("answers with the number that the client has said", || {
            changes(Down, |frame, wires| {
                if frame.payload.starts_with(br#"{"accepted":"#) {
                    frame.payload = format!("{{\"accepted\":{}}}\n", wires.header["sent"]).into();
                }
            })
        })
        .noticed_by("E3.2 E3.5"),
        mutant("takes any sent of 64 bits", || {
            asked(|header| {
                if header["sent"].is_u64() {
                    header["sent"] = json!(7);
                }
            })
        })
        .noticed_by("E3.2/other-sent"),
        mutant("has the same SENDER for all tokens", || {
            rewrites(|envelope, _| {
                if envelope["sent"].is_string() {
                    envelope["sent"] = json!("0000000000000000.4");
                }
            })
        })
        .noticed_by("E3.3"),
        mutant("takes all messages of a uid for the client's own", || {
            rewrites(|envelope, wires| {
                if envelope["uid"] == wires.uid && envelope["sent"].is_string() {
                    envelope["accepted"] = json!(1);
                }
            })
        })
        .noticed_by("E3.4"),
        mutant("drops sent on links", || {
            link::rewrites(Up, Passing::is_message, |head, _| {
                head["sent"] = Value::Null
            })
        })
        .noticed_by("E3.4/from-another-server E3.6"),
        mutant("takes a SENDER in upper case", || {
            link::rewrites(Up, Passing::is_message, |head, _| {
                head["sent"] = json!(head["sent"].as_str().map(str::to_lowercase));
            })
        })
        .noticed_by("E3.6/other-form"),
    ]
}

/// The envelope of a frame, and where its payload begins.
fn split(frame: &Frame) -> Option<(Value, usize)> {
    let end = frame.payload.iter().position(|byte| *byte == b'\n')?;
    Some((serde_json::from_slice(&frame.payload[..end]).ok()?, end + 1))
}

fn is_receipt(envelope: &Value) -> bool {
    envelope["at"].is_string() && envelope["accepted"].is_u64()
}

/// The server gets headers with `entries` changed in this way.
fn asked(change: fn(&mut Value)) -> Hooks {
    on_header(move |frame, _| {
        let mut header = parsed(frame);
        if header.get("entries").is_some() {
            change(&mut header);
            frame.payload = header.to_string().into();
        }
    })
}

/// The envelopes of entries are changed in this way.
fn rewrites(mut change: impl FnMut(&mut Value, &mut Wires) + 'static) -> Hooks {
    changes(Down, move |frame, wires| {
        if let Some((mut envelope, end)) = split(frame).filter(|(it, _)| it["at"].is_string()) {
            change(&mut envelope, wires);
            frame.payload = [format!("{envelope}\n").as_bytes(), &frame.payload[end..]].concat();
        }
    })
}

/// Each entry gets another id, made of its SERVER and NUMBER.
fn renames(id: fn(&str, usize, &mut Wires) -> String) -> Hooks {
    rewrites(move |envelope, wires| {
        let (server, number) = envelope["at"].as_str().unwrap().split_once('.').unwrap();
        envelope["at"] = json!(id(server, number.parse().unwrap(), wires));
    })
}
