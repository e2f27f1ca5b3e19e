//! Servers that break the published description of Mles v2.

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("refuses a header with a line break", || {
            closes(4000, "The header is not right.", |frame, _| {
                names(frame).is_some() && frame.payload.contains(&b'\n')
            })
        })
        .noticed_by("H1.3/original-header"),
        mutant("invents a missing uid", || {
            on_header(|frame, _| {
                let mut header = parsed(frame);
                if header["uid"].is_null() {
                    header["uid"] = json!("anonymous");
                }
                frame.payload = header.to_string().into();
            })
        })
        .noticed_by("H1.3/original-verified"),
        mutant("delivers to two clients only", || hides("carol", |_| true))
            .noticed_by("M1.1/original-distributed"),
        mutant("takes two channels for one", || {
            on_header(|frame, _| {
                let header = String::from_utf8_lossy(&frame.payload);
                frame.payload = header.replace(" other", "").into();
            })
        })
        .noticed_by("M1.8/original-independent"),
        mutant("does not pass on a header", || {
            hides("alice", |frame| announces(frame, "carol"))
        })
        .noticed_by("J3.3/original-header-distributed"),
        mutant("stops a channel when a client leaves", || {
            let notes = on(Up, Opcode::CLOSE, |frame, wires| {
                wires.shared().frames.push(frame.clone());
            });
            notes.and(to("bob", |frame, wires| {
                if wires.shared().frames.is_empty() {
                    wires.send(Down, frame);
                }
            }))
        })
        .noticed_by("L1.1/original-departure"),
    ]
}
