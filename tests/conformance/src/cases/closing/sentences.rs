//! The sentences for a person in close frames and in HTTP responses (client.md, X1.1 and X1.9).

use crate::case::{Judged, Stop};
use crate::transcript::shown;
use crate::wire::{Close, Response};

/// The table of close codes.
const TABLE: [u16; 15] = [
    1000, 1002, 1007, 1009, 1012, 4000, 4001, 4002, 4003, 4004, 4005, 4008, 4010, 4011, 4012,
];

pub(crate) fn has_code_and_reason(close: &Close) -> Judged {
    let expected = "a close frame with a code of the table and a reason, a sentence in UTF-8 of up to 123 bytes";
    let wrong = |why: &str| Err(Stop::fail(expected, format!("{close}: {why}")));
    let Some(code) = close.code else {
        return wrong("it has no code");
    };
    if !TABLE.contains(&code) {
        return wrong("the code is not in the table");
    }
    if close.reason.contains('\u{fffd}') {
        return wrong("the reason is not UTF-8");
    }
    if close.reason.len() > 123 {
        return wrong("the reason is too long");
    }
    match is_sentence(&close.reason) || code == 1000 {
        true => Ok(()),
        false => wrong("that is not a sentence"),
    }
}

/// Whether a text can be a sentence: several words, or in a script that may not part them.
fn is_sentence(text: &str) -> bool {
    text.trim().contains(' ') || !text.is_ascii()
}

/// The body of a response, which must be a sentence in plain text.
pub(crate) fn sentence(response: &Response) -> Judged<String> {
    let wrong = |why: &str| {
        let came = format!("{why}: {}", shown(&response.body));
        Err(Stop::fail("a sentence in plain text", came))
    };
    let Ok(text) = String::from_utf8(response.body.clone()) else {
        return wrong("not UTF-8");
    };
    let begin = text.trim_start();
    if begin.starts_with('<') || begin.starts_with('{') {
        return wrong("not plain text");
    }
    if !is_sentence(begin) {
        return wrong("not a sentence");
    }
    match response.field("Content-Type") {
        Some(kind) if !kind.trim().to_lowercase().starts_with("text/plain") => {
            wrong(&format!("{kind} instead of text/plain"))
        }
        _ => Ok(text),
    }
}
