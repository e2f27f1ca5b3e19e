//! Servers and clients with their own framing, or with an ambiguous key for pairs.

use super::*;

pub(super) fn mutants() -> Vec<Mutant> {
    vec![
        mutant("refuses a request that takes many reads", || {
            let began = Instant::now();
            request(move |request, _| {
                if began.elapsed() > MANY_READS {
                    *request = request.clone().without("Sec-WebSocket-Protocol");
                }
            })
        })
        .noticed_by("T1.5/request-in-pieces"),
        mutant("expects a frame's header in one read", || one_read(Up))
            .noticed_by("M1.1/frames-in-pieces J2.3/ordinary-life"),
        mutant("loses a message of exactly 64 KiB", || loses_64_kib(Down))
            .noticed_by("M4.1/every-size"),
        mutant("writes a pong into a frame", || pongs_into_frames(Down))
            .noticed_by("M2.2/pings-among-large-messages"),
        mutant("joins the channel and the uid into one key", || {
            frames(Up, |frame, wires| {
                if wires.is_header(&frame) && collides(wires) {
                    return wires.close_client(4002, "The name is taken.");
                }
                wires.send(Up, frame);
            })
        })
        .noticed_by(
            "J1.1/joined-by-nothing J1.1/joined-by-colon J1.1/joined-by-slash J1.1/joined-by-bar \
             J1.1/joined-by-space J1.1/joined-by-dot J1.1/joined-by-hyphen J1.1/joined-by-underscore \
             J1.1/joined-by-at J1.1/joined-by-hash",
        ),
    ]
}

pub(super) fn clients() -> Vec<Mutant> {
    vec![
        mutant("rejects a response that takes many reads", || {
            let began = Instant::now();
            response(move |response, _| {
                if began.elapsed() > MANY_READS {
                    *response = Response::refusal(400, "");
                }
            })
        })
        .noticed_by("T1.5/client-response-in-pieces"),
        mutant("expects a frame's header in one read", || one_read(Down))
            .noticed_by("M1.1/client-frames-in-pieces"),
        mutant("cannot send exactly 64 KiB", || loses_64_kib(Up))
            .noticed_by("M4.1/client-every-size"),
        mutant("drops a byte order mark", || replaces(Up, "\u{feff}", ""))
            .noticed_by("M1.1/client-odd-texts"),
        mutant("writes a pong into a frame", || pongs_into_frames(Up))
            .noticed_by("K2.1/client-pings-while-it-sends"),
    ]
}

/// A head that is sent byte by byte takes longer than this.
const MANY_READS: Duration = Duration::from_millis(250);

fn one_read(to: Direction) -> Hooks {
    bytes(to, move |bytes, wires| match bytes.len() {
        1..=3 => wires.cut(Down),
        _ => wires.write(to, bytes),
    })
}

fn loses_64_kib(to: Direction) -> Hooks {
    loses(to, |frame, _| frame.payload.len() == 1 << 16)
}

/// A pong overtakes the payload of the next message, but not its header.
fn pongs_into_frames(to: Direction) -> Hooks {
    frames(to, move |mut frame, wires| {
        frame.masked = to == Up;
        let has_seen_a_pong = wires.notes.flag;
        wires.notes.flag |= frame.opcode == Opcode::PONG;
        if !(is_data(&frame) && has_seen_a_pong) {
            return wires.send(to, frame);
        }
        let bytes = frame.encode();
        let (head, payload) = bytes.split_at(bytes.len() - frame.payload.len());
        wires.write(to, head);
        wires.send(to, Frame::pong("ping"));
        wires.write(to, payload);
    })
}

/// Whether another pair has had the same key, with any of the usual separators.
fn collides(wires: &Wires) -> bool {
    let separators = ["", ":", "/", "|", " ", ".", "-", "_", "@", "#"];
    let key = |separator| format!("{separator}: {}{separator}{}", wires.channel, wires.uid);
    let turns = separators.map(|separator| wires.shared().turn(key(separator)));
    turns.iter().any(|turn| *turn > wires.turn)
}
