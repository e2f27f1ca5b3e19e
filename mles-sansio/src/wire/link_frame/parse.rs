//! Parses frames of a link (spec: F1).

use alloc::vec::Vec;

use super::{Handshake, LINK_HEADER_MAX, Label, LinkFrame};
use crate::types::{Frame, Kind, Name, NodeId};
use crate::wire::auth::Auth;
use crate::wire::ext::{ext_label_fields, ext_offers, ext_parse_frame, ext_start};
use crate::wire::header::HEADER_MAX;
use crate::wire::json::{self, Value};

/// Parses a header frame; `None` if it is not valid (F1.4).
#[must_use]
pub fn parse(frame: &Frame) -> Option<LinkFrame> {
    if frame.kind != Kind::Text || frame.payload.len() > LINK_HEADER_MAX {
        return None;
    }
    let text = core::str::from_utf8(&frame.payload).ok()?;
    let mut values = [const { None }; NAMES.len()];
    json::object(text, |name, value| {
        if let Some(index) = NAMES
            .iter()
            .position(|known| known.as_bytes() == name.bytes())
        {
            values[index] = Some(value);
        }
    })
    .ok()?;
    from_members(&mut values)
}

fn from_members(values: &mut [Option<Value<'_>>]) -> Option<LinkFrame> {
    let mut take = |name| values[NAMES.iter().position(|it| *it == name)?].take();
    if let Some(origin) = take("node") {
        let (uid, channel) = (name(take("uid")?)?, name(take("channel")?)?);
        // Both names come from one client header, which limits their length (H2.1, F1.2).
        let is_valid = take("peer").is_none() && uid.len() + channel.len() <= HEADER_MAX;
        let ts = take("ts")?.into_number().filter(|ts| *ts > 0)?;
        return is_valid.then_some(LinkFrame::Message(Label {
            uid,
            channel,
            origin: node(origin)?,
            seq: take("seq")?.into_number().filter(|seq| *seq > 0)?,
            ts,
            ext: ext_label_fields(ts, &mut take),
        }));
    }
    let (uid, peer) = (node(take("uid")?)?, boolean(take("peer")?)?);
    let Some(channel) = take("channel") else {
        let Some(nodes) = take("path") else {
            return ext_parse_frame(uid, &mut take)
                .filter(|_| peer)
                .map(LinkFrame::Ext);
        };
        let (path, turn) = (path(nodes)?, flag(take("turn"))?);
        return peer.then_some(LinkFrame::Path { uid, path, turn });
    };
    let channel = name(channel).filter(|channel| channel.len() <= HEADER_MAX)?;
    if !peer {
        return Some(LinkFrame::Leave { uid, channel });
    }
    if let Some(have) = take("have") {
        let have = numbers(have)?;
        let ext = ext_start(&mut take);
        return Some(LinkFrame::Join {
            uid,
            channel,
            have,
            ext,
        });
    }
    if let Some(done) = take("done") {
        return boolean(done)?.then_some(LinkFrame::Done { uid, channel });
    }
    let auth = match take("auth") {
        Some(auth) => Some(Auth(auth.into_string()?)),
        None => None,
    };
    Some(LinkFrame::Handshake(Handshake {
        uid,
        channel,
        auth,
        path: path(take("path")?)?,
        ts: take("ts")?.into_number()?,
        max: take("max")?.into_number()?,
        probe: flag(take("probe"))?,
        ext: ext_offers(&mut take),
    }))
}

/// Other fields are ignored (F1.1). `sent` and the names from `start` on belong to extensions.
const NAMES: [&str; 21] = [
    "uid", "channel", "node", "seq", "ts", "sent", "peer", "auth", "path", "max", "have", "done",
    "probe", "turn", "start", "history", "prefixes", "repair", "replica", "counter", "date",
];

fn name(value: Value<'_>) -> Option<Name> {
    let name = value.into_string()?;
    (!name.is_empty() && !name.contains('\0')).then(|| name.into())
}

fn boolean(value: Value<'_>) -> Option<bool> {
    match value {
        Value::Bool(truth) => Some(truth),
        Value::Text(_) | Value::Other(_) => None,
    }
}

/// A boolean that is false by default.
fn flag(value: Option<Value<'_>>) -> Option<bool> {
    value.map_or(Some(false), boolean)
}

fn node(value: Value<'_>) -> Option<NodeId> {
    hex128(&value.into_string()?).map(NodeId)
}

fn path(value: Value<'_>) -> Option<Vec<NodeId>> {
    let Value::Other(array) = value else {
        return None;
    };
    let mut path = Vec::new();
    let mut sound = true;
    json::array(array, |element| match node(element) {
        Some(node) => path.push(node),
        None => sound = false,
    })
    .ok()?;
    sound.then_some(path)
}

fn numbers(value: Value<'_>) -> Option<Vec<(NodeId, u64)>> {
    let Value::Other(object) = value else {
        return None;
    };
    let mut numbers = Vec::new();
    let mut sound = true;
    json::object(object, |name, value| {
        let origin = node(Value::Text(name.clone()));
        match (origin, value.into_number()) {
            (Some(origin), Some(seq)) => numbers.push((origin, seq)),
            (None, _) | (_, None) => sound = false,
        }
    })
    .ok()?;
    sound.then_some(numbers)
}

/// 128 bits from exactly 32 lower-case hexadecimal digits.
pub(crate) fn hex128(digits: &str) -> Option<u128> {
    let lower = |digit: u8| digit.is_ascii_digit() || (b'a'..=b'f').contains(&digit);
    let whole = digits.len() == 32 && digits.bytes().all(lower);
    whole.then(|| u128::from_str_radix(digits, 16).ok())?
}
