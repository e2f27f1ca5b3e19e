//! Payloads and stored messages.

use std::num::NonZeroU64;

use data_encoding::HEXLOWER;
use mles_sansio::{Entry, Frame, Kind, NodeId, Record, Sent};
use serde_json::{Value, json};

use crate::Result;
use crate::fields::{Field, Object};

/// Limit on `length`: one byte more than the largest message (M4.1).
const LENGTH_MAX: usize = (16 << 20) + 1;

/// From this length on, a payload of only `x` is written as its length.
const LONG: usize = 1000;

const KINDS: &[(&str, Kind)] = &[("text", Kind::Text), ("binary", Kind::Binary)];

/// Reads `kind`, and one of `text`, `hex` and `length`.
pub(crate) fn read_payload(it: &mut Object) -> Result<Frame> {
    let payload = if let Some(text) = it.optional("text") {
        text.text()?.as_bytes().to_vec()
    } else if let Some(hex) = it.optional("hex") {
        hex.bytes()?
    } else if let Some(length) = it.optional("length") {
        vec![b'x'; length.number_in(0..=LENGTH_MAX)?]
    } else {
        return Err(it.error("text", "missing, and so are \"hex\" and \"length\""));
    };
    match it.get("kind", |kind| kind.choice(KINDS))? {
        Some(Kind::Binary) => Ok(Frame::binary(payload)),
        Some(Kind::Text) | None if str::from_utf8(&payload).is_ok() => Ok(Frame::text(payload)),
        Some(Kind::Text) | None => {
            Err(it.error("hex", "not UTF-8, so \"kind\" must be \"binary\""))
        }
    }
}

/// The payload of `send`, as in traces.
pub(crate) fn write_sent(frame: &Frame) -> Value {
    let payload = &frame.payload;
    if payload.len() >= LONG && payload.iter().all(|byte| *byte == b'x') {
        return json!({"kind": kind(frame), "length": payload.len()});
    }
    match frame.kind {
        Kind::Text => json!({"text": String::from_utf8_lossy(payload)}),
        Kind::Binary => json!({"hex": HEXLOWER.encode(payload)}),
    }
}

pub(crate) fn read_record(it: &mut Object) -> Result<Record> {
    let entry = Entry {
        origin: NodeId(it.required("node")?.id()?),
        seq: it.required("seq")?.number()?,
        ts: it.required("ts")?.number()?,
        uid: it.required("uid")?.name()?,
        frame: read_payload(it)?,
    };
    let sent = it.get("sent", read_sent)?;
    Ok(Record {
        entry,
        sent,
        stamp: 0,
        other_date: it.get("date", |it| it.number())?.and_then(NonZeroU64::new),
    })
}

pub(crate) fn write_record(record: &Record) -> Value {
    let mut it = write_sent(&record.frame);
    it["kind"] = json!(kind(&record.frame));
    it["node"] = json!(record.origin.to_string());
    it["seq"] = json!(record.seq);
    it["ts"] = json!(record.ts);
    it["uid"] = json!(*record.uid);
    if let Some(date) = record.other_date {
        it["date"] = json!(date.get());
    }
    if let Some(sent) = record.sent {
        it["sent"] = json!(sent.to_string());
    }
    it
}

fn read_sent(field: &Field) -> Result<Sent> {
    Sent::parse(field.text()?).ok_or_else(|| field.error("expected SENDER.NUMBER (E3.3)"))
}

fn kind(frame: &Frame) -> &'static str {
    match frame.kind {
        Kind::Text => "text",
        Kind::Binary => "binary",
    }
}
