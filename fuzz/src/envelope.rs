//! Frames with an envelope, as a client receives them (spec/entries.md).

use mles_sansio::envelope::{Enveloped, split};
use mles_sansio::{EntryId, Frame};
use serde_json::{Value, json};

/// An independent JSON parser finds the same fields in an accepted envelope. When that parser writes them again, the
/// frame means the same.
pub fn check(bytes: &[u8]) {
    let Some(parsed) = split(&Frame::binary(bytes.to_vec())) else {
        return;
    };
    let end = bytes.iter().position(|byte| *byte == b'\n');
    let (line, rest) = bytes.split_at(end.expect("E1.3: an envelope ends with a line feed"));
    let fields = fields_of(&parsed);
    if let Enveloped::Entry { frame, .. } = &parsed {
        assert_eq!(
            *frame,
            Frame::binary(rest[1..].to_vec()),
            "the message is unchanged"
        );
    }
    let rewritten = Frame::binary([fields.to_string().as_bytes(), rest].concat());
    assert_eq!(split(&rewritten).as_ref(), Some(&parsed), "{fields}");
    // serde_json rejects some valid JSON: lone surrogates, and numbers beyond the range of f64.
    if let Ok(independent) = serde_json::from_slice::<Value>(line) {
        // The number in an id may have leading zeros.
        let id = |fields: &Value| fields["at"].as_str().and_then(EntryId::parse);
        assert_eq!(id(&fields), id(&independent), "{independent}");
        for name in ["uid", "ts", "accepted"] {
            assert!(
                fields[name].is_null() || fields[name] == independent[name],
                "{name} of {independent}"
            );
        }
    }
}

fn fields_of(parsed: &Enveloped) -> Value {
    let (envelope, accepted) = match parsed {
        Enveloped::Answer {
            accepted,
            gap,
            rights,
        } => {
            return json!({"accepted": accepted, "gap": gap, "rights": rights.to_string()});
        }
        Enveloped::Receipt {
            envelope, accepted, ..
        } => (envelope, Some(accepted)),
        Enveloped::Entry { envelope, .. } => (envelope, None),
    };
    let mut fields =
        json!({"uid": *envelope.uid, "ts": envelope.ts, "at": envelope.id.to_string()});
    if let Some(sent) = envelope.sent {
        fields["sent"] = json!(sent.to_string());
    }
    if let Some(accepted) = accepted {
        fields["accepted"] = json!(accepted);
    }
    fields
}
