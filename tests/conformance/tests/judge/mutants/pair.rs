//! One session for each pair (section 5.1).

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("lets every session of a pair in", || {
            on_header(|frame, wires| {
                if wires.turn > 1 {
                    let uid = format!("{} {}", wires.uid, wires.turn);
                    *frame = Frame::text(json!({"uid": uid, "channel": wires.channel}).to_string());
                }
            })
        })
        .noticed_by("J1.1"),
        mutant("takes pairs for one whose names begin alike", || {
            closes(4002, "there is one", |frame, wires| {
                let Wires { uid, channel, .. } = wires;
                let keys = [format!("1 {uid}"), format!("2 {uid}{channel}")];
                wires.is_header(frame) && keys.map(|key| wires.shared().turn(key)) != [1, 1]
            })
        })
        .noticed_by("J1.1/another-channel J1.1/same-when-put-together"),
        mutant("replays to a waiting newcomer, and answers it", || {
            frames(Up, |frame, wires| {
                if wires.turn == 2 && wires.is_header(&frame) {
                    wires.send(Down, Frame::text("hello"));
                }
                match wires.turn == 2 && frame.opcode == Opcode::PING {
                    true => wires.send(Down, Frame::pong(frame.payload)),
                    false => wires.send(Up, frame),
                }
            })
        })
        .noticed_by("J1.2"),
        mutant("sends an incumbent nothing more", || {
            loses_since_ping(|_| false, is_data)
        })
        .noticed_by("J1.2/incumbent-as-it-is"),
        mutant("distributes nothing more of who was probed", || {
            loses_since_ping(is_data, |_| false)
        })
        .noticed_by("J1.3/incumbent-stays"),
        mutant("takes every incumbent for alive", || {
            on(Down, Opcode::PING, |ping, wires| {
                wires.send(Up, Frame::pong(ping.payload.clone()))
            })
        })
        .noticed_by("J1.5/newcomer-joins"),
        mutant("does not notice that the incumbent has left", || {
            loses_since_ping(|_| true, |_| false)
        })
        .noticed_by("J1.6"),
        mutant("pings for every newcomer", || {
            at_the_third(1, |wires| wires.send(Down, Frame::ping("")))
        })
        .noticed_by("J1.7/not-pinged-again"),
        mutant("has the last newcomer replace the first", || {
            at_the_third(2, |wires| wires.close_client(4002, "another has come"))
        })
        .noticed_by("J1.7/first-newcomer-waits-on"),
        mutant("takes the pair from a member that does not read", || {
            let mut count = 0;
            bytes(Down, move |bytes, wires| {
                count += bytes.len();
                wires.write(Down, bytes);
                if wires.uid == "alice" && wires.turn == 1 && count > 1 << 20 {
                    wires.end(Up);
                }
            })
        })
        .noticed_by("J1.9"),
        mutant("does not notice that a newcomer has gone", || {
            ends_if(Up, |wires| wires.turn != 2)
        })
        .noticed_by("J1.10"),
    ]
}

/// Once the server has pinged on a connection, such frames to it and from it are lost. It does not notice the end then.
fn loses_since_ping(up: fn(&Frame) -> bool, down: fn(&Frame) -> bool) -> Hooks {
    loses(Up, move |frame, wires| wires.notes.flag && up(frame))
        .and(loses(Down, move |frame, wires| {
            wires.notes.flag |= frame.opcode == Opcode::PING;
            wires.notes.flag && down(frame)
        }))
        .and(ends_if(Up, |wires| !wires.notes.flag))
}

/// When a third session of a pair has come, does this on the connection of alice's session with this turn.
fn at_the_third(turn: usize, hook: fn(&mut Wires)) -> Hooks {
    let act = move |wires: &mut Wires| {
        if wires.uid == "alice" && wires.turn == turn && take(&mut wires.shared().flag) {
            hook(wires);
        }
    };
    let up = changes(Up, move |frame, wires| match wires.is_header(frame) {
        true => wires.shared().flag |= wires.turn == 3,
        false => act(wires),
    });
    // Before what is said when the third has gone.
    up.and(changes(Down, move |frame, wires| {
        if is_text(frame, "the third has gone") {
            act(wires);
        }
    }))
}
