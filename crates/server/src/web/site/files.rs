//! The files of the sites, opened or from memory.

use std::fs::File;
use std::io::{self, Read};

use bytes::Bytes;
use mles_common::io::file::with_suffix;

use super::cache::{Cache, Form, Key};
use super::coding::Variant;
use super::packer::Packer;
use super::root::Located;
use super::types;
use super::version::Version;
use crate::web::compress;
use crate::web::message::Body;

/// Opens files, and keeps small and compressed ones in memory.
#[derive(Debug)]
pub(super) struct Files {
    cache: Cache,
    packer: Packer,
}

/// A file inside the sites.
pub(super) struct Found {
    pub(super) key: Key,
    /// From memory, or the open file.
    content: Body,
}

impl Files {
    /// `memory` is the limit of the cache in bytes.
    pub(super) fn new(memory: usize) -> Self {
        Self {
            cache: Cache::new(memory),
            packer: Packer::new(),
        }
    }

    /// Finds a variant of a file. `None`: there is none.
    pub(super) fn find(&self, file: &Located<'_>, variant: Variant) -> io::Result<Option<Found>> {
        match variant {
            Variant::Plain => self.open(file, Form::Plain),
            Variant::Packed if file.version.size > PACK_MAX.min(self.cache.largest()) => Ok(None),
            Variant::Packed => self.open(file, Form::Packed),
            Variant::Ready(_, suffix) => {
                let ready = file.folder.locate([with_suffix(&file.path, suffix)])?;
                let ready = ready.filter(|ready| ready.version.is_up_to_date_with(&file.version));
                // If it can't be read, the file itself will do.
                Ok(ready.and_then(|ready| self.open(&ready, Form::Plain).unwrap_or(None)))
            }
        }
    }

    /// The value of `Content-Type` for a file. What it says about the encoding wins over what a page says itself, so it is
    /// silent about old ones.
    pub(super) fn content_type(&self, file: &Located<'_>) -> io::Result<String> {
        let kind = types::of(&file.path);
        Ok(match kind.is_text() && self.is_in_utf8(file)? {
            true => format!("{}; charset=utf-8", kind.name),
            false => kind.name.to_owned(),
        })
    }

    fn is_in_utf8(&self, file: &Located<'_>) -> io::Result<bool> {
        let key = Key::new(&file.path, file.version, Form::Utf8);
        if let Some(known) = self.cache.get(&key) {
            return Ok(known.is_some());
        }
        let is_utf8 = is_utf8(&read(file.folder.open(&file.path)?, TEXT_MAX)?);
        self.cache.put(key, is_utf8.then(Bytes::new));
        Ok(is_utf8)
    }

    /// If this version of the file is in memory, it was inside the folder.
    fn open(&self, located: &Located<'_>, form: Form) -> io::Result<Option<Found>> {
        let mut key = Key::new(&located.path, located.version, form);
        let content = match self.cache.get(&key) {
            Some(None) => return Ok(None),
            Some(Some(bytes)) => Body::Bytes(bytes),
            None => {
                let file = located.folder.open(&located.path)?;
                let metadata = file.metadata()?;
                if !metadata.is_file() {
                    return Ok(None);
                }
                key.version = Version::of(&metadata);
                let length = metadata.len();
                Body::File { file, length }
            }
        };
        Ok(Some(Found { key, content }))
    }

    /// Reads or compresses a file. `None`: it is not compressed, as it would not shrink or others are first.
    pub(super) fn load(&self, Found { key, content }: Found) -> io::Result<Option<Body>> {
        let Body::File { file, length } = content else {
            return Ok(Some(content));
        };
        let turn; // Until the result is in the cache.
        let bytes = if key.form == Form::Packed {
            turn = self.packer.turn(key.path.as_ref());
            if turn.is_none() {
                return Ok(None);
            }
            // Another thread may have done it before this one's turn.
            if let Some(packed) = self.cache.get(&key) {
                return Ok(packed.map(Body::Bytes));
            }
            compress::brotli(file, length)?
        } else if length <= SMALL.min(self.cache.largest()) {
            Some(read(file, length)?)
        } else {
            return Ok(Some(Body::File { file, length }));
        };
        let bytes = bytes.map(Bytes::from);
        self.cache.put(key, bytes.clone());
        Ok(bytes.map(Body::Bytes))
    }
}

/// Whether the first [`TEXT_MAX`] bytes of a text are in UTF-8.
fn is_utf8(text: &[u8]) -> bool {
    match std::str::from_utf8(text) {
        // ISO-2022-JP has no other bytes than ASCII, and begins its characters with this escape sequence.
        Ok(text) => !(text.is_ascii() && text.contains("\x1b$")),
        // A character that is cut off.
        Err(error) => error.error_len().is_none() && text.len() as u64 == TEXT_MAX,
    }
}

/// Reads the first `length` bytes.
fn read(file: File, length: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.take(length).read_to_end(&mut bytes)?;
    bytes.shrink_to_fit();
    Ok(bytes)
}

/// Bytes of the largest file that is kept in memory as it is.
const SMALL: u64 = 16 * 1024;

/// Bytes of a text by which its encoding is recognised.
const TEXT_MAX: u64 = 1024 * 1024;

/// Bytes of the largest file that is compressed at run time.
const PACK_MAX: u64 = 8 * 1024 * 1024;
