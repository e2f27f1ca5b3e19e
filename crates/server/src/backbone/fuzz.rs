//! Fuzzing of what the database sends.

use bytes::{Bytes, BytesMut};
use mles_sansio::Kind;

use super::entry;
use super::requests::{history, names};
use super::resp::{self, Malformed, Value};

/// The values of a stream do not depend on its pieces.
pub fn backbone_stream(stream: &[u8]) -> bool {
    let whole = values(stream, usize::MAX);
    assert_eq!(values(stream, 7), whole);
    for value in whole.iter().flatten() {
        if let Value::List(parts) = value {
            let _ = (
                history::parse_log(parts),
                history::parse_losses(&"a".into(), parts),
                names::parse_list(parts),
            );
        }
    }
    whole.iter().any(Result::is_ok)
}

/// All values up to the first error.
fn values(stream: &[u8], piece: usize) -> Vec<Result<Value, Malformed>> {
    let (mut received, mut values) = (BytesMut::new(), Vec::new());
    for bytes in stream.chunks(piece) {
        received.extend_from_slice(bytes);
        while let Some(value) = resp::take(&mut received).transpose() {
            values.push(value);
            if values.last() == Some(&Err(Malformed)) {
                return values;
            }
        }
    }
    values
}

/// A stored message survives a round trip, and can be sent to a client.
pub fn backbone_record(record: &[u8]) -> bool {
    let record = Bytes::copy_from_slice(record);
    let _ = (
        entry::parse_sent_element(&record),
        history::parse_record(&record),
        history::parse_report(&"a".into(), 1, &record),
    );
    assert!(entry::published(&record).is_none_or(|(.., part)| record.ends_with(&part)));
    let Some(parsed) = entry::parse(record) else {
        return false;
    };
    let payload = &parsed.frame.payload;
    assert!(
        parsed.frame.kind == Kind::Binary || str::from_utf8(payload).is_ok(),
        "a text is UTF-8"
    );
    let written = [entry::head(&parsed).as_bytes(), payload].concat();
    assert_eq!(entry::parse(written.into()), Some(parsed));
    true
}
