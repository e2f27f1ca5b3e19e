//! Errors in the form that ntfy's clients understand. They treat any other form as a lost connection.

use std::borrow::Cow;

use serde_json::json;

use crate::web::message::{Body, Response};

#[derive(Debug)]
pub(in crate::web::channels) enum Error {
    /// A code of ntfy, whose first three digits are the status, and a sentence.
    Own(u32, Cow<'static, str>),
    /// The text response of code that the routes below `/mles/` use too.
    Shared(Response),
}

pub(super) const NOT_FOUND: Error =
    fixed(40401, "This server has no such page in the API of ntfy.");
pub(super) const NO_KEY: Error =
    fixed(40101, "Send the key as a Bearer token, or as the password.");
pub(super) const INVALID_TOPIC: Error = fixed(
    40009,
    "A topic has 1 to 64 letters, digits, hyphens and underscores.",
);
pub(super) const INVALID_PRIORITY: Error = fixed(
    40007,
    "Priority is invalid: use min, low, default, high or urgent.",
);

pub(super) const fn fixed(code: u32, sentence: &'static str) -> Error {
    Error::Own(code, Cow::Borrowed(sentence))
}

impl From<Response> for Error {
    fn from(response: Response) -> Self {
        Self::Shared(response)
    }
}

impl Error {
    pub(super) fn into_response(self, has_key: bool) -> Response {
        let (code, sentence, lines) = match self {
            Self::Own(code, sentence) => (code, sentence.into_owned(), String::new()),
            Self::Shared(Response {
                status,
                lines,
                body,
            }) => {
                let code = match status {
                    400 => 40000,
                    401 if !has_key => 40301,
                    410 => 40401,
                    _ => u32::from(status) * 100 + 1,
                };
                let sentence = match body {
                    Body::Bytes(text) => String::from_utf8_lossy(text.trim_ascii()).into_owned(),
                    Body::File { .. } | Body::Stream(_) | Body::Tunnel(_) => String::new(),
                };
                let lines = String::from_utf8_lossy(&lines);
                let kept = lines
                    .split_inclusive('\n')
                    .filter(|it| it.starts_with("Retry-After:"));
                (code, sentence, kept.collect())
            }
        };
        let body = json!({ "code": code, "http": code / 100, "error": sentence });
        Response::uncached(
            (code / 100) as u16,
            &lines,
            "application/json",
            format!("{body}\n"),
        )
    }
}
