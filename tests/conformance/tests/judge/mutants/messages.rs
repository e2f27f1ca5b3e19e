//! Messages (client.md, section 6).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("makes every message text", || {
            frames(Down, |frame, wires| wires.send(Down, as_text(frame)))
        })
        .noticed_by("M1.1/text-and-binary"),
        mutant("leaves one member out", || {
            hides("dave", |frame| is_text(frame, "carol to everybody"))
        })
        .noticed_by("M1.1/every-other-member"),
        mutant("writes one length wrong by one", || {
            changes(Down, |frame, _| {
                if frame.payload.len() == 65_536 {
                    frame.payload.pop();
                }
            })
        })
        .noticed_by("M1.1/every-form-of-length"),
        mutant("sends messages to their sender too", echo).noticed_by("M1.2"),
        mutant("lets short messages overtake long ones", || {
            late("bob", |_, frame| frame.payload.len() > 1000)
        })
        .noticed_by("M1.3/order-of-one-sender"),
        mutant("has another order for each member", || {
            late("bob", |_, frame| is_text(frame, "carol 50"))
        })
        .noticed_by("M1.3/one-order-for-all"),
        mutant("distributes fragments", fragments).noticed_by("M1.5"),
        mutant("sends long messages in fragments", || to("bob", in_two)).noticed_by("M1.6/live"),
        mutant("replays long messages in fragments", || to("late", in_two))
            .noticed_by("M1.6/replayed"),
        mutant("drops empty messages", || {
            hides("bob", |frame| frame.payload.is_empty())
        })
        .noticed_by("M1.7"),
        mutant("does not store empty messages", || {
            hides("late", |frame| frame.payload.is_empty())
        })
        .noticed_by("M1.7/stored"),
        mutant("distributes to all channels", || {
            // The case's own channel has the clause in its name.
            let notes = changes(Up, |frame, wires| {
                if wires.channel.contains("M1.8") {
                    note_marker(frame, wires);
                }
            });
            notes.and(changes(Down, |frame, wires| {
                if !wires.channel.contains("M1.8") && frame.payload.starts_with(b"marker") {
                    deliver(wires);
                }
            }))
        })
        .noticed_by("M1.8/another-channel"),
        mutant("distributes to who has not joined", || {
            changes(Up, |frame, wires| {
                note_marker(frame, wires);
                if wires.is_header(frame) && wires.uid == "nobody" {
                    deliver(wires);
                }
            })
        })
        .noticed_by("M1.8/before-the-header"),
        mutant("distributes pings as messages", || {
            on(Up, Opcode::PING, |ping, wires| {
                wires.send(Up, Frame::binary(ping.payload.clone()))
            })
        })
        .noticed_by("M2.1"),
        mutant("answers pings without their payload", || {
            on(Down, Opcode::PONG, |pong, _| pong.payload.clear())
        })
        .noticed_by("M2.2"),
        mutant("takes an unasked pong for a fault", || {
            closes(1002, "not asked for", |frame, _| {
                frame.opcode == Opcode::PONG
            })
        })
        .noticed_by("M2.3/unasked"),
        mutant("answers pings as they come in", || {
            // Messages behind a long one take some time, and pings do not wait for them.
            releases_after(Duration::from_millis(500)).and(frames(Up, |frame, wires| {
                if frame.opcode == Opcode::PING {
                    wires.send(Down, Frame::pong(frame.payload));
                } else if wires.notes.since.is_some() || frame.payload.len() > 1000 {
                    hold(frame, wires);
                } else {
                    wires.send(Up, frame);
                }
            }))
        })
        .noticed_by("M2.4"),
    ]
}

/// Sends messages to their sender, too.
pub(crate) fn echo() -> Hooks {
    changes(Up, |frame, wires| {
        if is_data(frame) && wires.sent > 1 {
            wires.send(Down, frame.clone());
        }
    })
}

/// A binary frame as text, if it can be.
pub(super) fn as_text(mut frame: Frame) -> Frame {
    if frame.opcode == Opcode::BINARY && frame.payload.is_ascii() {
        frame.opcode = Opcode::TEXT;
    }
    frame
}

fn in_two(mut frame: Frame, wires: &mut Wires) {
    if frame.payload.len() > 1000 {
        let rest = frame.payload.split_off(500);
        wires.send(Down, frame.unfinished());
        frame = Frame::continuation(rest);
    }
    wires.send(Down, frame);
}

/// Takes each fragment for a message.
fn fragments() -> Hooks {
    let mut opcode = Opcode::TEXT;
    changes(Up, move |frame, _| {
        if frame.opcode == Opcode::CONTINUATION {
            frame.opcode = opcode;
        } else if is_data(frame) {
            opcode = frame.opcode;
        }
        frame.fin = true;
    })
}

/// Notes a marker of alice for [`deliver`].
fn note_marker(frame: &Frame, wires: &Wires) {
    if wires.uid == "alice" && frame.payload.starts_with(b"marker") {
        wires.shared().frames.push(frame.clone());
    }
}
