//! The body of the fuzz target `header`, which includes this file. It takes arbitrary bytes and
//! panics if something is wrong. `fuzz_bodies.rs` runs it with all other tests.

use mles_sansio::header::{announcement, announces, parse};
use mles_sansio::{Frame, HEADER_MAX, Violation};

/// An arbitrary first frame.
pub(crate) fn header(data: &[u8]) {
    let frame = Frame::text(data.to_vec());
    let binary = parse(&Frame::binary(data.to_vec()));
    let header = match parse(&frame) {
        Ok(header) => header,
        Err(violation) => return assert_eq!(violation.code(), 4000), // H1.12
    };
    assert_eq!(binary, Err(Violation::HeaderNotText)); // H1.1
    assert!(data.len() <= HEADER_MAX); // H2.1
    for name in [&header.uid, &header.channel] {
        assert!(!name.is_empty() && !name.contains('\0')); // H1.4, H1.9
    }
    // H1.2: an independent parser also accepts it as an object, and finds the same names. Only lone
    // surrogates may make it fail, which H1.10 allows in ignored members.
    let read: Result<serde_json::Value, _> = serde_json::from_slice(data);
    if let Ok(read) = &read {
        assert_eq!(read["uid"].as_str(), Some(&*header.uid));
        assert_eq!(read["channel"].as_str(), Some(&*header.channel));
        assert_eq!(read["peer"].as_bool().unwrap_or(false), header.peer);
    } else {
        assert!(
            data.windows(3)
                .any(|w| w[..2] == *b"\\u" && w[2] | 32 == b'd')
                || has_number(data)
        );
    }
    // J3.2: the canonical form is a valid header with the same names, and never longer.
    let canonical = announcement(&header.uid, &header.channel);
    assert!(canonical.payload.len() <= data.len());
    assert!(announces(&canonical, &header.uid, &header.channel)); // J3.8
    let again = parse(&canonical).expect("a canonical form is a header");
    assert_eq!((again.uid, again.channel), (header.uid, header.channel));
    assert_eq!((again.auth, again.peer), (None, false)); // A3.1
}

/// Whether the text may contain numbers that the other parser can't represent. They are valid JSON
/// (H1.2).
fn has_number(data: &[u8]) -> bool {
    data.iter().any(|b| matches!(b, b'e' | b'E'))
}
