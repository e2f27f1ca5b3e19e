//! Clients.

mod entries;
mod pitfalls;
mod private;

use super::*;

pub(crate) fn mutants() -> Vec<Mutant> {
    [
        base(),
        framing::clients(),
        pitfalls::mutants(),
        entries::mutants(),
        private::mutants(),
    ]
    .concat()
}

/// The envelope and the payload of a frame from a server with entries.
fn split(frame: &Frame) -> Option<(Value, Vec<u8>)> {
    let end = frame.payload.iter().position(|byte| *byte == b'\n')?;
    let envelope = serde_json::from_slice(&frame.payload[..end]).ok()?;
    is_data(frame).then(|| (envelope, frame.payload[end + 1..].to_vec()))
}

fn enveloped(envelope: &Value, payload: &[u8]) -> Vec<u8> {
    [format!("{envelope}\n").as_bytes(), payload].concat()
}

/// Clients that are wrong in the base protocol.
fn base() -> Vec<Mutant> {
    vec![
        run_wrong("does not speak TLS", PLAIN).noticed_by("T1.1"),
        run_wrong("comes again at once", "while :; do timeout 0.5 RIGHT; done").noticed_by("X2.3"),
        run_wrong(
            "comes again whatever it was told",
            "while :; do RIGHT; sleep 0.2; done",
        )
        .noticed_by("X2.4"),
        mutant("asks for an old version, and no subprotocol", || {
            request(|request, _| {
                let request_of_old = request.clone().replace("Sec-WebSocket-Version", "8");
                *request = request_of_old.without("Sec-WebSocket-Protocol");
            })
        })
        .noticed_by("T1.5 T2.1"),
        mutant("has a binary header", || {
            on_header(|frame, _| frame.opcode = Opcode::BINARY)
        })
        .noticed_by("H1.1"),
        mutant("writes a header whose every member is wrong", || {
            on_header(|frame, wires| {
                let (channel, spaces) = (wires.channel.trim(), " ".repeat(1000));
                let members = format!(r#""uid":"somebody","channel":"{channel}","auth":"A""#);
                frame.payload = format!(r#"{{"channel":"x",{members},"ts":1{spaces}}}"#).into();
            })
        })
        .noticed_by("H1.2 H1.3 H1.8 H2.1 H4.1 A1.1 A1.2 A2.4"),
        mutant("waits until the server says something", || {
            let holds = frames(Up, |frame, wires| match wires.notes.flag {
                true => wires.send(Up, frame),
                false => wires.notes.frames.push(frame),
            });
            holds.and(changes(Down, |_, wires| {
                wires.notes.flag = true;
                let held = take(&mut wires.notes.frames);
                wires.send_all(Up, held);
            }))
        })
        .noticed_by("H3.1"),
        mutant("does not look at what is there already", || {
            let mut numbers = 1..;
            loses(Down, move |frame, _| {
                is_data(frame) && numbers.next() <= Some(3)
            })
        })
        .noticed_by("J2.1"),
        mutant("takes what it gets again for new", || {
            let mut is_first = true;
            changes(Down, move |frame, wires| {
                if is_data(frame) && wires.number > 0 && take(&mut is_first) {
                    frame.payload.push(b'!');
                }
            })
        })
        .noticed_by("J2.6"),
        mutant("says all as binary, the second before the first", || {
            let mut held = None;
            frames(Up, move |frame, wires| match wires.sent {
                _ if !is_data(&frame) => wires.send(Up, frame),
                1 => wires.send(Up, frame),
                2 => held = Some(Frame::binary(frame.payload)),
                _ => {
                    wires.send(Up, Frame::binary(frame.payload));
                    wires.send_all(Up, held.take());
                }
            })
        })
        .noticed_by("M1.1 M1.3"),
        mutant("ends on a message that is empty, or above 64 KiB", || {
            frames(Down, |frame, wires| match frame.payload.len() {
                1..=65_536 => wires.send(Down, frame),
                _ => wires.cut(Down),
            })
        })
        .noticed_by("M1.7 M4.1"),
        mutant("answers neither pings nor close frames", || {
            loses(Up, |frame, _| {
                frame.opcode == Opcode::PONG || is_close(frame)
            })
        })
        .noticed_by("K2.1 X2.1"),
        mutant("does not connect again", || {
            request(|_, wires| {
                if wires.number > 0 {
                    wires.cut(Up);
                }
            })
        })
        .noticed_by("X2.2"),
    ]
}

/// Asks for a page without TLS.
const PLAIN: &str = r#"exec bash -c 'exec 3<>/dev/tcp/127.0.0.1/${MLES_URL##*:}; printf "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n" >&3; cat <&3'"#;
