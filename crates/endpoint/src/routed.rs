//! Answers a request that the host's router has parsed.
//!
//! The rules for an upgrade work on the bytes of HTTP/1.1, so this module converts in both directions.

use http::{Request, Response, StatusCode};
use mles_common::io::thread::lock;
use mles_connection::http::{HEADERS_MAX, Refusal};
use mles_connection::pending::Policy;
use mles_connection::upgrade::{RequestHead, UpgradeOutcome};
use mles_sansio::Role;

use crate::accept::Place;

/// Returns the response, and the role of the session if one follows.
pub(crate) fn respond(place: &Place, request: &Request<()>) -> (Response<String>, Option<Role>) {
    let outcome = RequestHead::default().receive(
        &head_of(request),
        || place.availability(),
        || place.start_session(),
        &lock(&place.entrance.health),
    );

    match outcome {
        Ok(Some(UpgradeOutcome::Session { response, role, .. })) => (parse(&response), Some(role)),
        Ok(Some(UpgradeOutcome::Answer { response, .. })) => (parse(&response), None),
        // The system has no random numbers. The other outcomes require a web server or files.
        _ => (refusal(Refusal::Full), None),
    }
}

pub(crate) fn refusal(refusal: Refusal) -> Response<String> {
    parse(&refusal.response())
}

fn head_of(request: &Request<()>) -> Vec<u8> {
    let (method, target) = (request.method(), request.uri());
    let mut head = format!("{method} {target} {:?}\r\n", request.version()).into_bytes();
    for (name, value) in request.headers() {
        head.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
    }
    head.extend(b"\r\n");
    head
}

fn parse(bytes: &[u8]) -> Response<String> {
    let mut fields = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Response::new(&mut fields);
    let Ok(httparse::Status::Complete(length)) = head.parse(bytes) else {
        unreachable!("the server writes valid responses");
    };

    // The router owns the connection, so it decides whether that stays open after a refusal.
    let status = head.code.unwrap_or_default();
    let is_upgrade = status == StatusCode::SWITCHING_PROTOCOLS;
    let fields = head.headers.iter();
    let fields =
        fields.filter(|field| is_upgrade || !field.name.eq_ignore_ascii_case("connection"));
    let response = fields.fold(Response::builder().status(status), |response, field| {
        response.header(field.name, field.value)
    });

    let body = String::from_utf8_lossy(&bytes[length..]).into_owned();
    response
        .body(body)
        .expect("the server writes valid headers")
}
