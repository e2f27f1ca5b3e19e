//! Sends the files of the chat page: compressed with Brotli or gzip, and not at all if the browser has them.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Arc, Mutex, OnceLock};

use bytes::Bytes;
use mles_common::io::thread::lock;
use mles_connection::http::{self, Head};

use crate::web::compress;
use crate::web::message::{Response, from_bytes};

/// A browser requests many files at once, and each encoder takes megabytes.
static ENCODER: Mutex<()> = Mutex::new(());

/// By path.
#[derive(Debug, Default)]
pub(crate) struct PackedPage(Mutex<HashMap<String, Arc<PackedFile>>>);

/// The compressed forms of a file. The first request that accepts a form creates it, and other requests for the same
/// form wait. A form is `None` if compression does not make the file smaller.
#[derive(Debug)]
struct PackedFile {
    /// Weak, because it stands for all forms.
    tag: String,
    brotli: OnceLock<Option<Bytes>>,
    gzip: OnceLock<Option<Bytes>>,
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
        } else if let Some((coding, body)) = file.compressed(head, &plain.body) {
            plain = plain.with("Content-Encoding", coding).body(body);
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
            tag: format!("W/\"{:08x}\"", hasher.finish() as u32),
            brotli: OnceLock::new(),
            gzip: OnceLock::new(),
        }
    }

    /// The coding that the client prefers, and the file in that coding. Brotli wins a tie.
    fn compressed(&self, head: &Head<'_>, source: &[u8]) -> Option<(&'static str, Bytes)> {
        let [brotli, gzip] = ["br", "gzip"].map(|it| head.encoding_weight(it).unwrap_or(0.0));
        let (coding, body) = if gzip > brotli {
            let pack = || {
                let _turn = lock(&ENCODER);
                compress::gzip(source).map(Bytes::from)
            };
            ("gzip", self.gzip.get_or_init(pack))
        } else if brotli > 0.0 {
            let pack = || {
                let _turn = lock(&ENCODER);
                Some(compress::brotli(source, source.len() as u64).ok()??.into())
            };
            ("br", self.brotli.get_or_init(pack))
        } else {
            return None;
        };
        Some((coding, body.clone()?))
    }
}
