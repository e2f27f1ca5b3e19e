//! Hooks for plain HTTP (http.md). Requests that only detect an extension pass unchanged, or the
//! tester would skip the case.

use mles_conformance::wire::{Request, Response};
use serde_json::Value;

use super::{Hook, Hooks};
use crate::proxy::Wires;

pub(crate) type Calls = Box<dyn FnMut(&mut Request, &mut Vec<u8>, &mut Wires)>;
pub(crate) type Answers = Box<dyn FnMut(&Request, &mut Response)>;

/// Whether a channel, or a path with a channel, only serves to detect an extension.
pub(crate) fn is_detection(name: &str) -> bool {
    name.contains("detection")
}

/// Sees a request before the server gets it. The body is complete if it has a `Content-Length`,
/// and the client does not wait for `100 Continue`.
pub(crate) fn calls(hook: impl FnMut(&mut Request, &mut Vec<u8>, &mut Wires) + 'static) -> Hooks {
    Hooks(vec![Hook::Call(Box::new(hook))])
}

/// Sees a whole response before the client gets it. With `?follow`, it sees each part of the body.
pub(crate) fn answers(hook: impl FnMut(&Request, &mut Response) + 'static) -> Hooks {
    Hooks(vec![Hook::Answer(Box::new(hook))])
}

/// The server gets targets with this text replaced.
pub(crate) fn retargets(from: &'static str, to: &'static str) -> Hooks {
    calls(move |request, _, _| request.target = request.target.replace(from, to))
}

/// The server does not get this header field.
pub(crate) fn ignores_field(name: &'static str) -> Hooks {
    calls(move |request, _, _| *request = request.clone().without(name))
}

/// The client does not get this header field.
pub(crate) fn omits_field(name: &'static str) -> Hooks {
    answers(move |_, response| *response = response.clone().without(name))
}

/// The client gets another status in place of this one.
pub(crate) fn changes_status(from: u16, to: u16) -> Hooks {
    answers(move |_, response| {
        if response.status == from {
            response.status = to;
        }
    })
}

/// Changes each line of a body that is a JSON object. Null removes the line.
pub(crate) fn objects(response: &mut Response, mut change: impl FnMut(&mut Value)) {
    let body = std::mem::take(&mut response.body);
    for line in body.split_inclusive(|byte| *byte == b'\n') {
        let Some(mut object) = serde_json::from_slice(line).ok().filter(Value::is_object) else {
            response.body.extend(line);
            continue;
        };
        change(&mut object);
        if !object.is_null() {
            response
                .body
                .extend(in_ascii(&object).bytes().chain([b'\n']));
        }
    }
}

/// JSON with escapes for all characters that are not printable ASCII.
fn in_ascii(object: &Value) -> String {
    let escaped = |unit: u16| match u8::try_from(unit) {
        Ok(byte @ ..0x7f) => char::from(byte).to_string(),
        Ok(_) | Err(_) => format!("\\u{unit:04X}"),
    };
    object.to_string().encode_utf16().map(escaped).collect()
}

/// The client gets the JSON objects of each response changed in this way.
pub(crate) fn rewrites_lines(change: fn(&mut Value)) -> Hooks {
    answers(move |_, response| objects(response, change))
}

/// Removes a field from an object.
pub(crate) fn remove(object: &mut Value, name: &str) {
    object.as_object_mut().and_then(|it| it.remove(name));
}
