//! The files of the chat page for browsers: compressed, and not at all if the browser has them.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Mutex;

use bytes::Bytes;
use mles_common::io::thread::lock;
use mles_connection::http::{self, Head};

use crate::message::{Response, from_bytes};
use crate::site::pack;

/// By path. A file is compressed when it is first asked for.
#[derive(Debug, Default)]
pub(crate) struct PackedPage(Mutex<HashMap<String, PackedFile>>);

#[derive(Clone, Debug)]
struct PackedFile {
    /// Weak, because it stands for both forms.
    tag: String,
    /// `None` if compression saves little.
    brotli: Option<Bytes>,
}

impl PackedPage {
    /// `plain` is the response with the file of the page at `path`.
    pub(crate) fn respond(
        &self,
        head: &Head<'_>,
        path: &str,
        mut plain: http::Response,
    ) -> Response {
        let mut files = lock(&self.0);
        let file = files
            .entry(path.to_owned())
            .or_insert_with(|| PackedFile::of(&plain))
            .clone();
        drop(files);
        if head
            .elements("if-none-match")
            .any(|tag| tag == file.tag.as_bytes())
        {
            (plain.status, plain.body) = (304, Bytes::new());
        } else if let Some(brotli) = file.brotli.filter(|_| head.lists("accept-encoding", "br")) {
            plain = plain.with("Content-Encoding", "br").body(brotli);
        }
        from_bytes(plain.with("ETag", file.tag).with("Vary", "Accept-Encoding"))
    }
}

impl PackedFile {
    fn of(plain: &http::Response) -> Self {
        let mut hasher = DefaultHasher::new();
        plain.body.hash(&mut hasher);
        let brotli = pack(&plain.body[..], plain.body.len() as u64)
            .ok()
            .flatten();
        Self {
            tag: format!("W/\"{:016x}\"", hasher.finish()),
            brotli: brotli.map(Bytes::from),
        }
    }
}
