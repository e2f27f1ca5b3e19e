//! Reads link frames (F1.1, F1.2, F1.4), without the parser of the product.

use std::collections::BTreeMap;

use mles_sansio::{Frame, Kind};
use serde_json::{Value, json};

use super::Uid;

pub(super) type Vector = BTreeMap<Uid, u64>;

pub(super) enum LinkFrame {
    Path(Vec<Uid>),
    Turn(Vec<Uid>),
    Join(String, Vector),
    Done(String),
    Leave(String),
    Message(Header),
}

#[derive(Clone)]
pub(super) struct Header {
    pub(super) uid: String,
    pub(super) channel: String,
    pub(super) origin: Uid,
    pub(super) seq: u64,
    pub(super) ts: u64,
}

pub(super) struct Handshake {
    pub(super) uid: Uid,
    pub(super) channel: String,
    pub(super) auth: Option<u64>,
    pub(super) path: Vec<Uid>,
    pub(super) ts: u64,
    pub(super) max: u64,
    pub(super) is_probe: bool,
    /// Whether it offers the history extension (V5.1), which has further frames.
    pub(super) has_extensions: bool,
}

/// Null unless the frame is JSON text.
pub(super) fn fields_of(frame: &Frame) -> Value {
    let fields = serde_json::from_slice(&frame.payload).ok();
    fields
        .filter(|_| frame.kind == Kind::Text)
        .unwrap_or_default()
}

fn uid(text: &str) -> Option<Uid> {
    let is_digit = |byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    (text.len() == 32 && text.bytes().all(is_digit)).then(|| text.to_owned())
}

fn name(value: &Value) -> Option<String> {
    value
        .as_str()
        .filter(|name| !name.is_empty() && !name.contains('\0'))
        .map(str::to_owned)
}

fn number(value: &Value, least: u64) -> Option<u64> {
    value
        .as_u64()
        .filter(|number| (least..1 << 53).contains(number))
}

fn path(value: &Value) -> Option<Vec<Uid>> {
    value
        .as_array()?
        .iter()
        .map(|node| uid(node.as_str()?))
        .collect()
}

impl Handshake {
    pub(super) fn parse(fields: &Value) -> Option<Self> {
        fields["peer"].as_bool().filter(|is_peer| *is_peer)?;
        Some(Self {
            uid: uid(fields["uid"].as_str()?)?,
            channel: name(&fields["channel"])?,
            auth: fields["auth"]
                .as_str()
                .and_then(|auth| u64::from_str_radix(auth, 16).ok()),
            path: path(&fields["path"])?,
            ts: number(&fields["ts"], 0)?,
            max: number(&fields["max"], 0)?,
            is_probe: fields["probe"] == true,
            has_extensions: fields["history"] == 1,
        })
    }

    pub(super) fn root(&self) -> &Uid {
        self.path.first().unwrap_or(&self.uid)
    }
}

impl LinkFrame {
    /// `None` for an invalid frame, and for that of an extension.
    pub(super) fn parse(fields: &Value, sender: &str) -> Option<Self> {
        if let Some(origin) = fields.get("node") {
            let header = Header {
                uid: name(&fields["uid"])?,
                channel: name(&fields["channel"])?,
                origin: uid(origin.as_str()?)?,
                seq: number(&fields["seq"], 1)?,
                ts: number(&fields["ts"], 1)?,
            };
            return fields
                .get("peer")
                .is_none()
                .then_some(Self::Message(header));
        }
        let is_peer = fields["peer"]
            .as_bool()
            .filter(|_| fields["uid"] == sender)?;
        let Some(channel) = fields.get("channel") else {
            let path = path(&fields["path"]).filter(|_| is_peer)?;
            let is_turn = fields.get("turn").map_or(Some(false), Value::as_bool)?;
            return Some(if is_turn {
                Self::Turn(path)
            } else {
                Self::Path(path)
            });
        };
        let channel = name(channel)?;
        if !is_peer {
            return Some(Self::Leave(channel));
        }
        let Some(have) = fields.get("have") else {
            return (fields["done"] == true).then_some(Self::Done(channel));
        };
        let pairs = have
            .as_object()?
            .iter()
            .map(|(origin, seq)| Some((uid(origin)?, number(seq, 0)?)));
        let mut have: Vector = pairs.collect::<Option<_>>()?;
        have.retain(|_, seq| *seq > 0);
        Some(Self::Join(channel, have))
    }
}

/// J3.1. `serde_json` uses the escapes of J3.2.
pub(super) fn announcement(uid: &str, channel: &str) -> Frame {
    Frame::text(format!(
        r#"{{"uid":{},"channel":{}}}"#,
        json!(uid),
        json!(channel)
    ))
}

/// A frame for a report, on one line.
pub(super) fn quote(frame: &Frame) -> String {
    let text = String::from_utf8_lossy(&frame.payload).replace(char::is_control, " ");
    let kind = if frame.kind == Kind::Binary {
        "binary "
    } else {
        ""
    };
    format!("{kind}`{:.300}`", text.trim_end())
}
