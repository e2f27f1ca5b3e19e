//! Servers that are wrong about the devices of one person.

use super::*;
use crate::hooks::http::is_detection;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("lets every session of a name in", || {
            header(|header, wires| header["uid"] = format!("{} {}", wires.uid, wires.turn).into())
        })
        .noticed_by("Y1.1 Y1.2/other-person Y1.2/same-device Y1.3 Y1.5"),
        mutant("takes all devices for one", || {
            header(|header, _| header["device"] = "one".into())
        })
        .noticed_by("Y1.2/coexist"),
        mutant("keeps a stranger waiting", || {
            header(|header, wires| {
                if header["device"] == "b" {
                    header["uid"] = format!("{} b", wires.uid).into();
                }
            })
        })
        .noticed_by("Y1.4"),
        mutant("sends a person nothing of their own", || {
            loses(Down, |frame, _| frame.payload.starts_with(b"marker"))
        })
        .noticed_by("Y1.6"),
        mutant("announces the whole header", || {
            changes(Down, |frame, _| {
                if announces(frame, "kim") {
                    let mut header = parsed(frame);
                    header["person"] = "the secret of one person".into();
                    *frame = Frame::text(header.to_string());
                }
            })
        })
        .noticed_by("Y1.7"),
        mutant("takes a report for an ordinary watcher", || {
            header(|header, _| header["owners"] = Value::Null)
        })
        .noticed_by("Y2.1"),
        mutant("finds an owner for every name", || {
            changes(Down, |frame, _| {
                let mut answer = parsed(frame);
                if answer["owners"].is_object() {
                    answer["owners"]["kim"] = "kim".into();
                    *frame = Frame::text(format!("{answer}\n"));
                }
            })
        })
        .noticed_by("Y2.3"),
        mutant("takes a personal channel for an ordinary one", || {
            header(|header, wires| header["channel"] = wires.channel.replace('~', "-").into())
        })
        .noticed_by("Y3.4"),
    ]
}

/// Changes each header, except the one that detects the extension.
fn header(change: fn(&mut Value, &Wires)) -> Hooks {
    on_header(move |frame, wires| {
        if !is_detection(&wires.channel) {
            let mut header = parsed(frame);
            change(&mut header, wires);
            *frame = Frame::text(header.to_string());
        }
    })
}
