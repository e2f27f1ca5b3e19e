//! The bytes of the events that send something on a WebSocket.

use mles_cases::Item;

use crate::wire::{Frame, Length, Opcode, head};
use crate::{Message, Session, shown, shown_frame};

/// Bytes, and their description for the transcript.
type Encoded = (Vec<u8>, String);

/// None if the event sends nothing on a WebSocket.
pub(super) fn encode(event: &Item, session: Option<&Session>) -> Option<Encoded> {
    let data = if event.is_text() {
        Opcode::TEXT
    } else {
        Opcode::BINARY
    };
    let frame = |opcode| Frame::new(opcode, event.payload());
    Some(match &*event.verb {
        "frame" => plain(&[frame(data)]),
        "ping" => plain(&[frame(Opcode::PING)]),
        "pong" if event.text("text").is_none() && event.payload().is_empty() => {
            let payload = session.map(|session| session.pinged_with.clone());
            plain(&[Frame::pong(payload.unwrap_or_default())])
        }
        "pong" => plain(&[frame(Opcode::PONG)]),
        "closes" => {
            let code = event.small("code").into_iter().flat_map(u16::to_be_bytes);
            plain(&[Frame::new(
                Opcode::CLOSE,
                Vec::from_iter(code.chain(event.payload())),
            )])
        }
        "fragments" => plain(&fragments(&frame(data), event.small("count")?)),
        "raw" => raw(event, frame(event.small("opcode").map_or(data, Opcode))),
        "bytes" => (
            event.payload(),
            format!("the bytes {}", shown(&event.payload())),
        ),
        _ => return None,
    })
}

/// The payload of an event or action.
pub(super) fn message(item: &Item) -> Message {
    Message {
        text: item.is_text(),
        ..Message::binary(item.payload())
    }
}

pub(super) fn text(text: &str) -> Encoded {
    plain(&[Frame::text(text)])
}

fn plain(frames: &[Frame]) -> Encoded {
    let bytes: Vec<_> = frames.iter().map(Frame::encode).collect();
    let shown: Vec<_> = frames.iter().map(shown_frame).collect();
    (bytes.concat(), shown.join(", "))
}

fn fragments(whole: &Frame, count: usize) -> Vec<Frame> {
    let count = count.max(1);
    let mut parts = whole
        .payload
        .chunks(whole.payload.len().div_ceil(count).max(1));
    let fragment = |_| Frame::continuation(parts.next().unwrap_or_default()).unfinished();
    let mut frames: Vec<_> = (0..count).map(fragment).collect();
    frames[0].opcode = whole.opcode;
    frames[count - 1].fin = true;
    frames
}

fn raw(event: &Item, mut frame: Frame) -> Encoded {
    frame.fin = event.flag("fin").unwrap_or(true);
    frame.masked = event.flag("mask").unwrap_or(true);
    frame.reserved = event.small("rsv").unwrap_or(0);
    let (form, remark) = match event.number("length_bytes") {
        None | Some(0) => (Length::Shortest, ""),
        Some(..=2) => (Length::Two, ", its length in 2 bytes"),
        Some(_) => (Length::Eight, ", its length in 8 bytes"),
    };
    let (mut bytes, mut shown) = (frame.encode_as(form), shown_frame(&frame) + remark);
    if let Some(declared) = event.number("declared") {
        let head = head(frame.first_byte(), declared, form, frame.masked);
        bytes.splice(..bytes.len() - frame.payload.len(), head);
        shown += &format!(", declared as {declared} bytes");
    }
    (bytes, shown)
}
