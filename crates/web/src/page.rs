//! The files of the chat page for browsers: compressed and without comments, and not at all if the browser has them.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use mles_common::io::thread::lock;
use mles_connection::http::{self, Head};

use crate::message::{Response, from_bytes};

#[cfg(test)]
mod tests;

/// By path.
#[derive(Debug, Default)]
pub(crate) struct PackedPage(Mutex<HashMap<String, Arc<PackedFile>>>);

#[derive(Debug)]
struct PackedFile {
    /// Weak, because it stands for both forms.
    tag: String,
    /// Set by the first request that accepts it, for which other requests for this file wait. `None`: it is not smaller.
    brotli: OnceLock<Option<Bytes>>,
}

impl PackedPage {
    /// `plain` is the response with the file of the page at `path`.
    pub(crate) fn respond(
        &self,
        head: &Head<'_>,
        path: &str,
        mut plain: http::Response,
    ) -> Response {
        let file = lock(&self.0)
            .entry(path.to_owned())
            .or_insert_with(|| Arc::new(PackedFile::of(&plain.body)))
            .clone();
        if head
            .elements("if-none-match")
            .any(|tag| tag == file.tag.as_bytes())
        {
            (plain.status, plain.body) = (304, Bytes::new());
        } else if head.lists("accept-encoding", "br")
            && let Some(brotli) = file.brotli.get_or_init(|| pack(path, &plain.body))
        {
            plain = plain.with("Content-Encoding", "br").body(brotli.clone());
        }
        from_bytes(
            plain
                .with("ETag", &file.tag)
                .with("Vary", "Accept-Encoding"),
        )
    }
}

impl PackedFile {
    fn of(source: &[u8]) -> Self {
        let mut hasher = DefaultHasher::new();
        source.hash(&mut hasher);
        Self {
            tag: format!("W/\"{:016x}\"", hasher.finish()),
            brotli: OnceLock::new(),
        }
    }
}

/// One file at a time, which bounds the memory and leaves the other processors to the channels.
fn pack(path: &str, source: &[u8]) -> Option<Bytes> {
    static TURN: Mutex<()> = Mutex::new(());
    let is_script = Path::new(path).extension().is_some_and(|it| it == "js");
    let stripped = str::from_utf8(source).map(|text| strip(text, is_script));
    let _turn = lock(&TURN);
    let packed = pack_best(stripped.as_ref().map_or(source, String::as_bytes))?;
    (packed.len() < source.len()).then(|| packed.into())
}

/// Brotli's best quality. The window decides how much memory that needs.
#[cfg(feature = "compression")]
fn pack_best(mut source: &[u8]) -> Option<Vec<u8>> {
    let parameters = brotli::enc::BrotliEncoderParams {
        quality: 11,
        lgwin: source
            .len()
            .next_power_of_two()
            .ilog2()
            .max(10)
            .cast_signed(),
        size_hint: source.len(),
        ..Default::default()
    };
    let mut packed = Vec::new();
    brotli::BrotliCompress(&mut source, &mut packed, &parameters).ok()?;
    Some(packed)
}

#[cfg(not(feature = "compression"))]
fn pack_best(_: &[u8]) -> Option<Vec<u8>> {
    None
}

/// A source without indentation and without the comments that end a line. Line numbers and the licence stay. This is not a
/// parser: a test refuses files of the page that it would damage.
fn strip(source: &str, is_script: bool) -> String {
    let mut stripped = String::new();
    let mut is_in_comment = false;
    for line in source.lines().map(str::trim_ascii) {
        let code = if line.contains("SPDX-License-Identifier") {
            line
        } else if is_in_comment || line.starts_with("/*") {
            is_in_comment = !line.contains("*/");
            ""
        } else if line.starts_with("<!--") || (is_script && line.starts_with("//")) {
            ""
        } else {
            let start = if is_script { " // " } else { " /* " };
            line.split_once(start).map_or(line, |(code, _)| code)
        };
        stripped.extend([code, "\n"]);
    }
    stripped
}
