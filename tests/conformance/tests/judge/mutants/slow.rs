//! Slow readers (client.md, section 9).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("does not listen to who does not read", || unread("alice")).noticed_by("L2.1 L2.6"),
        mutant("reads no more than others take", || unread("bob")).noticed_by("L2.3"),
        mutant("waits for who does not read", || stalls(&["carol"]))
            .noticed_by("L2.2/others-on-the-channel"),
        mutant("has other channels wait for who does not read", || {
            stalls(&["dave", "erin"])
        })
        .noticed_by("L2.2/other-channels"),
        mutant("leaves holes, and sends what comes later", || {
            let mut numbers = 1..;
            hides("alice", move |frame| {
                is_load(frame) && numbers.next() == Some(3)
            })
        })
        .noticed_by("L2.4 L2.7"),
        mutant("counts what is in progress", || closed_after(13_000_000)).noticed_by("L3.2"),
        mutant("counts the replay", || closed_after(1 << 20))
            .noticed_by("L3.6/larger-than-the-outbox"),
        mutant("sends what waited before it closes", || {
            on(Down, Opcode::CLOSE, |_, wires| {
                if wires.uid == "alice" && wires.turn == 1 {
                    wires.send_all(Down, [load(1, 100_000), load(2, 1000), load(3, 50)]);
                }
            })
        })
        .noticed_by("L3.4 X1.5/ahead-of-the-outbox"),
        mutant("drops pongs as it drops messages", || {
            loses_all(Down, Opcode::PONG)
        })
        .noticed_by("L3.5"),
        mutant("makes everybody lagging", || {
            let counts = bytes(Up, |bytes, wires| {
                wires.shared().count += bytes.len();
                wires.write(Up, bytes);
            });
            counts.and(tick(|wires| {
                // It would close the connections of the next try before they are open.
                if wires.upgraded.is_none() {
                    wires.shared().count = 0;
                } else if wires.shared().count > 9 << 20 {
                    wires.close_client(4008, "you do not read");
                }
            }))
        })
        .noticed_by("L3.10"),
        set_wrong("keeps what it can", "outbox=1GiB").noticed_by("L3.1/has-a-bound"),
        set_wrong("counts a byte more", "outbox=1048575").noticed_by("L3.1/up-to-the-bound"),
        set_wrong("takes a byte more", "outbox=1048577").noticed_by("L3.3"),
        set_wrong("has less room", "outbox=512KiB").noticed_by("L3.6/live-messages-wait-behind-it"),
        set_wrong("waits for ever", "replay-timeout=1h").noticed_by("L3.7/lagging-when-time-is-up"),
        set_wrong("does not wait", "replay-timeout=300ms").noticed_by("L3.7/not-before"),
        set_wrong("does not count what replays hold", "history-bytes=256MiB").noticed_by("L3.9"),
    ]
}

/// Whether a frame is one of those that fill an outbox.
fn is_load(frame: &Frame) -> bool {
    frame.opcode == Opcode::BINARY && frame.payload.len() >= 50
}

/// The payload that the sender gave to the message with this number.
fn load(nth: usize, length: usize) -> Frame {
    let mut payload = vec![(nth % 251) as u8; length];
    payload[..8].copy_from_slice(&(nth as u64).to_be_bytes());
    Frame::binary(payload)
}

/// Sends these nothing more once alice was sent some messages that fill an outbox; what she does not read is taken from the
/// server all the same.
fn stalls(victims: &'static [&'static str]) -> Hooks {
    let mut count = 0;
    response(|_, wires| wires.is_greedy = true).and(loses(Down, move |frame, wires| {
        count += usize::from(is_load(frame));
        wires.shared().flag |= wires.uid == "alice" && count == 3;
        victims.contains(&&*wires.uid) && wires.shared().flag
    }))
}

/// Nothing of this uid is read any more once alice was sent a message that fills an outbox.
fn unread(uid: &'static str) -> Hooks {
    let notes = changes(Down, |frame, wires| {
        wires.shared().flag |= wires.uid == "alice" && is_load(frame);
    });
    notes.and(loses(Up, move |_, wires| {
        wires.uid == uid && wires.shared().flag
    }))
}

/// Alice is closed once she was sent so many bytes.
fn closed_after(most: usize) -> Hooks {
    let mut count = 0;
    bytes(Down, move |bytes, wires| {
        count += bytes.len();
        match count > most && wires.uid == "alice" {
            true => wires.close_client(4008, "you do not read"),
            false => wires.write(Down, bytes),
        }
    })
}
