//! Writes events and reads actions in the format of `spec/oracle.md`.

use data_encoding::HEXLOWER;
use mles_sansio::{Ending, Event, Fault, Frame, Kind, Nonces, Role};
use serde_json::{Value, json};

/// Limit on the field `length`.
const LENGTH_MAX: u64 = (16 << 20) + 1;

/// The connection `c7` writes to pipe 7, and the peer `s2` is server 2.
pub(crate) enum PortAction {
    Send(usize, Frame),
    Ping(usize),
    Close(usize, u16),
    Dial(usize),
}

impl PortAction {
    pub(crate) fn connection(&self) -> Option<usize> {
        match self {
            Self::Send(pipe, _) | Self::Ping(pipe) | Self::Close(pipe, _) => Some(*pipe),
            Self::Dial(_) => None,
        }
    }
}

/// The verb is the first field. `None` for events that only real outboxes and timers need.
#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "a port gets no other events"
)]
pub(super) fn write_event(event: &Event) -> Option<String> {
    let field = |Nonces { dialer, acceptor }: &Nonces| {
        format!(r#""nonces":{{"dialer":"{dialer:032x}","acceptor":"{acceptor:032x}"}}"#)
    };
    let fields = match event {
        Event::Opened { conn, role, .. } => match role {
            Role::Dialed { peer, nonces } => {
                format!(
                    r#""dialed":"s{}","connection":"c{}",{}"#,
                    peer.0,
                    conn.0,
                    field(nonces)
                )
            }
            Role::Peer(nonces) => format!(r#""opened":"c{}",{}"#, conn.0, field(nonces)),
            _ => format!(r#""opened":"c{}""#, conn.0),
        },
        Event::Frame { conn, frame } => {
            let payload = match frame.kind {
                Kind::Text
                    if frame.payload.len() >= 1000
                        && frame.payload.iter().all(|byte| *byte == b'x') =>
                {
                    format!(r#""length":{}"#, frame.payload.len())
                }
                Kind::Text => format!(
                    r#""text":{}"#,
                    json!(String::from_utf8_lossy(&frame.payload))
                ),
                Kind::Binary => format!(
                    r#""kind":"binary","hex":"{}""#,
                    HEXLOWER.encode(&frame.payload)
                ),
            };
            format!(r#""frame":"c{}",{payload}"#, conn.0)
        }
        Event::Heard { conn } => format!(r#""heard":"c{}""#, conn.0),
        Event::Pong { conn } => format!(r#""pong":"c{}""#, conn.0),
        Event::Overrun { conn } => format!(r#""overrun":"c{}""#, conn.0),
        Event::Drained { conn } => format!(r#""drained":"c{}""#, conn.0),
        Event::Faulted { conn, fault } => {
            let name = match fault {
                Fault::Protocol => "protocol",
                Fault::NotUtf8 => "not_utf8",
                Fault::TooBig => "too_big",
                Fault::NoRoom => "no_room",
            };
            format!(r#""fault":"c{}","is":"{name}""#, conn.0)
        }
        Event::Closed { conn, how } => match how {
            Ending::CloseFrame(code) => format!(r#""closes":"c{}","code":{code}"#, conn.0),
            _ => format!(r#""lost":"c{}""#, conn.0),
        },
        Event::Peers { peers } => {
            let names = Value::from_iter(peers.iter().map(|peer| format!("s{}", peer.0)));
            format!(r#""peers":{names}"#)
        }
        Event::DialFailed { peer, .. } => format!(r#""fails":"s{}""#, peer.0),
        Event::Shutdown => r#""shutdown":true"#.to_owned(),
        _ => return None,
    };
    Some(format!("{{{fields}}}"))
}

/// `None` for an additional action, which the format allows.
pub(super) fn read_action(action: &Value) -> Result<Option<PortAction>, &'static str> {
    let number = |name: &Value, prefix| name.as_str()?.strip_prefix(prefix)?.parse().ok();
    let pipe = |name| number(name, 'c').ok_or("names an unknown connection");
    let fields = action.as_object().ok_or("is not an object")?;
    let field = |name| fields.get(name).filter(|value| !value.is_null());
    Ok(Some(if let Some(name) = field("send") {
        let frame = read_payload(action).ok_or("has no valid text, hex, length or frame")?;
        PortAction::Send(pipe(name)?, frame)
    } else if let Some(name) = field("ping") {
        PortAction::Ping(pipe(name)?)
    } else if let Some(name) = field("close") {
        let code = action["code"]
            .as_u64()
            .and_then(|code| code.try_into().ok());
        PortAction::Close(pipe(name)?, code.ok_or("has no valid code")?)
    } else if let Some(name) = field("dial") {
        PortAction::Dial(number(name, 's').ok_or("names an unknown peer")?)
    } else {
        return Ok(None);
    }))
}

fn read_payload(action: &Value) -> Option<Frame> {
    let mut frame = if let Some(text) = action["text"].as_str() {
        Frame::from(text)
    } else if let Some(hex) = action["hex"].as_str() {
        Frame::binary(HEXLOWER.decode(hex.as_bytes()).ok()?)
    } else if action["frame"].is_object() {
        Frame::text(action["frame"].to_string())
    } else {
        let length = action["length"]
            .as_u64()
            .filter(|length| *length <= LENGTH_MAX)?;
        Frame::text("x".repeat(length as usize))
    };
    match action["kind"].as_str() {
        Some("text") => frame.kind = Kind::Text,
        Some("binary") => frame.kind = Kind::Binary,
        Some(_) => return None,
        None => {}
    }
    Some(frame)
}
