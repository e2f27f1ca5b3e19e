//! The files of the sites, opened or from memory.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use bytes::Bytes;
use mles_common::io::file::with_suffix;
use rustix::io::Errno;

use super::cache::{Cache, Form, Key};
use super::coding::Variant;
use super::packer::{self, Packer};
use super::root::Folder;
use super::types;
use super::version::Version;
use crate::message::Body;

/// Opens files, and keeps small and compressed ones in memory.
#[derive(Debug)]
pub(super) struct Files {
    cache: Cache,
    packer: Packer,
}

/// A file inside the sites.
pub(super) struct Found {
    key: Key,
    /// From memory, or the open file.
    content: Body,
}

impl Found {
    pub(super) fn version(&self) -> Version {
        self.key.version
    }
}

impl Files {
    /// `memory` is the limit of the cache in bytes.
    pub(super) fn new(memory: usize) -> Self {
        Self {
            cache: Cache::new(memory),
            packer: Packer::new(),
        }
    }

    /// Finds a variant of the file at `path`. `None`: there is none.
    pub(super) fn find(
        &self,
        folder: &Folder,
        path: &Path,
        version: Version,
        variant: Variant,
    ) -> io::Result<Option<Found>> {
        match variant {
            Variant::Plain => self.open(folder, Key::new(path, version, Form::Plain)),
            Variant::Packed if version.size > PACK_MAX.min(self.cache.largest()) => Ok(None),
            Variant::Packed => self.open(folder, Key::new(path, version, Form::Packed)),
            Variant::Ready(_, suffix) => {
                let path = with_suffix(path, suffix);
                let ready = regular(folder, &path)?;
                let ready = ready.filter(|ready| ready.is_up_to_date_with(&version));
                let key = ready.map(|ready| Key::new(&path, ready, Form::Plain));
                // If it can't be read, the file itself will do.
                Ok(key.and_then(|key| self.open(folder, key).unwrap_or(None)))
            }
        }
    }

    /// The value of `Content-Type` for the file at `path`. What it says about the encoding wins over
    /// what a page says itself, so it is silent about old ones.
    pub(super) fn content_type(
        &self,
        folder: &Folder,
        path: &Path,
        version: Version,
    ) -> io::Result<String> {
        let kind = types::of(path);
        if !kind.is_text() {
            return Ok(kind.name.to_owned());
        }
        let key = Key::new(path, version, Form::Utf8);
        let utf8 = match self.cache.get(&key) {
            Some(known) => known,
            None => {
                let text = read(folder.open(path)?, TEXT_MAX)?;
                let utf8 = is_utf8(&text).then(Bytes::new);
                self.cache.put(key, utf8.clone());
                utf8
            }
        };
        let charset = if utf8.is_some() {
            "; charset=utf-8"
        } else {
            ""
        };
        Ok(format!("{}{charset}", kind.name))
    }

    /// The version in `key` is what is at this path now. If that is in memory, it was inside the folder.
    fn open(&self, folder: &Folder, mut key: Key) -> io::Result<Option<Found>> {
        let content = match self.cache.get(&key) {
            Some(None) => return Ok(None),
            Some(Some(bytes)) => Body::Bytes(bytes),
            None => {
                let file = folder.open(key.path())?;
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
            turn = self.packer.turn(key.path());
            if turn.is_none() {
                return Ok(None);
            }
            // Another thread may have done it before this one's turn.
            if let Some(packed) = self.cache.get(&key) {
                return Ok(packed.map(Body::Bytes));
            }
            packer::pack(file, length)?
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

/// The version of a regular file at this path, which may be outside of the folder.
pub(super) fn regular(folder: &Folder, path: &Path) -> io::Result<Option<Version>> {
    match folder.metadata(path) {
        Ok(metadata) => Ok(metadata.is_file().then(|| Version::of(&metadata))),
        Err(error) if is_missing(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Whether the error says that there is no such file inside the folder.
pub(super) fn is_missing(error: &io::Error) -> bool {
    let missing = [
        Errno::NOENT,
        Errno::NOTDIR,
        Errno::LOOP,
        Errno::NAMETOOLONG,
        // A link that leads out of the folder.
        Errno::XDEV,
        // A socket.
        Errno::NXIO,
    ];
    Errno::from_io_error(error).is_some_and(|errno| missing.contains(&errno))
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
