//! Fuzzing of the requests to an archive server, and of its answers.

use bytes::Bytes;
use mles_sansio::Key;
use ring::hmac;

use super::{BadRequest, Signer, compose_answer, parse_answer};

/// A request needs its signature, and survives a round trip. The input is the part after the signature.
pub fn archive_request(body: &[u8]) -> bool {
    let signer = Signer::new(&Key::new(b"key").expect("a key"));
    assert_eq!(signer.parse_request(0, body), Err(BadRequest::Unauthorized));
    let signed = [hmac::sign(&signer.0, body).as_ref(), body].concat();
    let Ok((channel, query)) = signer.parse_request(0, &signed) else {
        return false;
    };
    let written = signer.request(0, &channel, &query);
    assert_eq!(signer.parse_request(0, &written), Ok((channel, query)));
    true
}

/// An answer survives a round trip, but not the loss of its last byte.
pub fn archive_answer(body: &[u8]) -> bool {
    let Some(answer) = parse_answer(Bytes::copy_from_slice(body)) else {
        return false;
    };
    let written = Bytes::from(compose_answer(&answer));
    assert_eq!(parse_answer(written.slice(..written.len() - 1)), None);
    assert_eq!(parse_answer(written), Some(answer));
    true
}
