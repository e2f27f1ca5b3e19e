//! The problems of a server's start, which last until the next start.

use std::sync::Mutex;

use mles_common::io::thread::lock;

use super::problem::Code;

/// A part that can't start either ends the whole start, or goes through [`optional`](Self::optional).
/// The log, the status and the problem alerts therefore name every part that is missing.
#[derive(Debug, Default)]
pub(crate) struct StartProblems(Mutex<Vec<(Code, String)>>);

impl StartProblems {
    /// Lets the server run without a part. The error is a clause that says what to do.
    pub(crate) fn optional<T>(&self, code: Code, part: Result<T, String>) -> Option<T> {
        part.map_err(|why| self.add(code, &why)).ok()
    }

    pub(crate) fn add(&self, code: Code, why: &str) {
        let text = format!("{}: {why}", code.title());
        tracing::warn!("{text}");
        lock(&self.0).push((code, text + "."));
    }

    pub(crate) fn all(&self) -> Vec<(Code, String)> {
        lock(&self.0).clone()
    }
}
