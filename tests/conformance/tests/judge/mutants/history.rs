//! History and its bounds (client.md, section 7).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("replays by senders", || {
            late("carol", |_, frame| frame.payload.starts_with(b"alice 1"))
        })
        .noticed_by("M3.2"),
        mutant("loses the oldest entry when it is read again", || {
            let mut is_first = true;
            loses(Down, move |frame, wires| {
                wires.uid == "carol" && wires.turn > 1 && is_data(frame) && take(&mut is_first)
            })
        })
        .noticed_by("M3.6 M3.7 M3.8 M3.10 M3.12"),
        mutant("counts channels for ever", || {
            hides("carol", |frame| is_text(frame, "kept 0"))
        })
        .noticed_by("M3.9/costs-nothing"),
        mutant("hands on a part of a message that is too long", || {
            others_hear("mmm")
        })
        .noticed_by("M4.2/nobody-else"),
        mutant("has room for one long message", || {
            bytes(Up, |bytes, wires| {
                wires.shared().count += bytes.len();
                if wires.shared().count > 20 << 20 {
                    wires.close_client(4004, "that is too much");
                }
                wires.write(Up, bytes);
            })
        })
        .noticed_by("M4.6/two-at-a-time"),
        mutant("distributes what is not UTF-8", || {
            others_hear("not \u{fffd} distributed")
        })
        .noticed_by("M4.5/neither-distributed-nor-stored"),
        mutant("looks at each fragment by itself", || {
            closes(1007, "not UTF-8", |frame, _| {
                is_data(frame) && str::from_utf8(&frame.payload).is_err()
            })
        })
        .noticed_by("M4.5/a-character-in-two-fragments"),
        set_wrong("keeps a message less", "limit=199").noticed_by("M3.3/newest-messages"),
        set_wrong("keeps a message more", "limit=201").noticed_by("M3.3/newest-messages"),
        set_wrong("keeps an announcement less", "limit=11").noticed_by("M3.3/newest-announcements"),
        set_wrong("keeps an announcement more", "limit=13").noticed_by("M3.3/newest-announcements"),
        set_wrong("takes 0 for no limit", "limit=200").noticed_by("M3.4"),
        set_wrong("counts a byte more", "history-channel-bytes=262143").noticed_by("M3.5"),
        set_wrong("counts a byte less", "history-channel-bytes=262145")
            .noticed_by("M3.5/a-byte-more M3.5/bytes-of-the-uid-a-byte-more"),
        set_wrong("takes a byte less", "max-message=16777215").noticed_by("M4.1"),
    ]
}

/// Once a session is closed, the others are sent this.
fn others_hear(text: &'static str) -> Hooks {
    changes(Down, move |frame, wires| {
        wires.shared().flag |= is_close(frame);
        if is_data(frame) && wires.shared().flag {
            wires.send(Down, Frame::text(text));
        }
    })
}
