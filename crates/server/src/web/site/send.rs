//! The response with a file.

use std::io::{self, Seek, SeekFrom};
use std::path::Path;

use mles_connection::http::Head;

use super::Sites;
use super::coding::{self, Variant};
use super::conditions::{Part, Validators};
use super::root::Located;
use super::types::{self, Type};
use crate::web::message::{Body, Response};

impl Sites {
    /// Sends the first variant of a file that the client accepts and that fits its conditions.
    pub(super) fn send(&self, head: &Head<'_>, file: &Located<'_>) -> io::Result<Option<Response>> {
        let path = &file.path;
        let kind = types::of(path);
        let wants_part = head.method() == "GET" && head.values("range").next().is_some();
        let variants = match kind.is_compressible && file.version.size > PACKET {
            true => coding::accepted(head),
            false => vec![Variant::Plain],
        };
        let mut has_failed = false;
        for variant in variants {
            // A later version of the library may compress differently, so parts would not fit together.
            if wants_part && variant == Variant::Packed {
                continue;
            }
            let Some(found) = self.files.find(file, variant)? else {
                continue;
            };
            let validators = Validators {
                tag: format!("\"{}{}\"", found.key.version.tag(), variant.tag_suffix()),
                modified: found.key.version.last_modified(),
            };
            match validators.status(head) {
                304 => return Ok(Some(self.describe(304, path, kind, &validators))),
                412 => {
                    has_failed = true;
                    continue;
                }
                _ => {}
            }
            let Some(content) = self.files.load(found)? else {
                continue;
            };
            let mut response = self
                .describe(200, path, kind, &validators)
                .with("Content-Type", self.files.content_type(file)?);
            if let Some(coding) = variant.coding() {
                response = response.with("Content-Encoding", coding);
            }
            if variant != Variant::Packed {
                response = response.with("Accept-Ranges", "bytes");
            }
            let length = content.length().unwrap_or_default();
            let response = response.body(content);
            return match validators.part(head, length).filter(|_| wants_part) {
                Some(part) => cut(response, length, part).map(Some),
                None => Ok(Some(response)),
            };
        }
        Ok(has_failed.then(|| Response::text(412, "The file has changed.")))
    }

    /// The headers that a 304 has, too (RFC 9110 section 15.4.5).
    fn describe(&self, status: u16, path: &Path, kind: Type, validators: &Validators) -> Response {
        let mut response = Response::new(status).with("ETag", &validators.tag);
        if !self.headers.set_caching() {
            response = response.with("Cache-Control", kind.caching(path));
        }
        if let Some(modified) = validators.modified {
            response = response.with("Last-Modified", httpdate::fmt_http_date(modified));
        }
        match kind.is_compressible {
            true => response.with("Vary", "Accept-Encoding"),
            false => response,
        }
    }
}

/// Reduces a response with `whole` bytes to the part that the client wants.
pub(crate) fn cut(mut response: Response, whole: u64, part: Part) -> io::Result<Response> {
    let Part::Range(first, last) = part else {
        let response = Response::text(416, "The file ends before this range.");
        return Ok(response.with("Content-Range", format!("bytes */{whole}")));
    };
    match &mut response.body {
        Body::File { file, length } => {
            file.seek(SeekFrom::Start(first))?;
            *length = last - first + 1;
        }
        Body::Bytes(bytes) => *bytes = bytes.slice(first as usize..=last as usize),
        Body::Stream(_) | Body::Tunnel(_) => {}
    }
    response.status = 206;
    Ok(response.with("Content-Range", format!("bytes {first}-{last}/{whole}")))
}

/// Bytes of the largest file that is never compressed: with its headers it fits into one packet.
pub(super) const PACKET: u64 = 1024;
