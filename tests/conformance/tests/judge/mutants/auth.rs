//! Auth (client.md, section 4).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("announces headers as they came", || {
            notes_carols_header().and(changes(Down, |frame, wires| {
                if wires.uid == "alice" && announces(frame, "carol") {
                    frame.payload = wires.shared().text.clone().into();
                }
            }))
        })
        .noticed_by("A3.1/not-sent"),
        mutant("tells other servers headers as they came", || {
            notes_carols_header().and(link::changes(Down, |passing, wires| {
                if passing.text().is_some_and(|text| text.contains("carol")) {
                    passing.payload = Some(Frame::text(wires.shared().text.clone()));
                }
            }))
        })
        .noticed_by("A3.1/not-sent-to-servers"),
    ]
}

fn notes_carols_header() -> Hooks {
    on_header(|header, wires| {
        if wires.uid == "carol" {
            wires.shared().text = String::from_utf8_lossy(&header.payload).into();
        }
    })
}
