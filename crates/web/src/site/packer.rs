//! Compression at run time.

use std::collections::HashSet;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, PoisonError};
use std::thread::available_parallelism;
use std::time::Duration;

use mles_common::io::thread::lock;

/// Hands out the turns to compress a file.
#[derive(Debug)]
pub(super) struct Packer {
    busy: Mutex<HashSet<PathBuf>>,
    done: Condvar,
    /// Files that are compressed at the same time: half of the processors, so that channels don't wait.
    parallel: usize,
}

impl Packer {
    pub(super) fn new() -> Self {
        Self {
            busy: Mutex::default(),
            done: Condvar::new(),
            parallel: available_parallelism().map_or(1, |count| count.get().div_ceil(2)),
        }
    }

    /// Waits until nobody else compresses this file, and not too many others. `None`: it takes too long.
    pub(super) fn turn(&self, path: &Path) -> Option<Turn<'_>> {
        let is_taken =
            |busy: &mut HashSet<PathBuf>| busy.len() >= self.parallel || busy.contains(path);
        let (mut busy, waited) = self
            .done
            .wait_timeout_while(lock(&self.busy), TURN_WAIT, is_taken)
            .unwrap_or_else(PoisonError::into_inner);
        if waited.timed_out() {
            return None;
        }
        busy.insert(path.to_owned());
        Some(Turn {
            packer: self,
            path: path.to_owned(),
        })
    }
}

/// The right to compress a file, until it is dropped.
#[derive(Debug)]
pub(super) struct Turn<'p> {
    packer: &'p Packer,
    path: PathBuf,
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        lock(&self.packer.busy).remove(&self.path);
        self.packer.done.notify_all();
    }
}

/// Compresses `length` bytes with Brotli. `None`: that saves less than a tenth. Needs about 64 KiB of stack.
#[cfg(feature = "compression")]
pub(super) fn pack(source: impl Read, length: u64) -> io::Result<Option<Vec<u8>>> {
    let parameters = brotli::enc::BrotliEncoderParams {
        // For large files, level 3 is five times as fast, and the result a fifth larger.
        quality: if length > 1024 * 1024 { 3 } else { 5 },
        size_hint: usize::try_from(length).unwrap_or_default(),
        ..Default::default()
    };
    let mut source = io::BufReader::with_capacity(64 * 1024, source.take(length));
    let mut packed = Vec::new();
    brotli::BrotliCompress(&mut source, &mut packed, &parameters)?;
    packed.shrink_to_fit();
    Ok((packed.len() as u64 <= length / 10 * 9).then_some(packed))
}

/// Without the feature, no file gets smaller.
#[cfg(not(feature = "compression"))]
pub(super) fn pack(_: impl Read, _: u64) -> io::Result<Option<Vec<u8>>> {
    Ok(None)
}

/// The client gets the file as it is if its turn takes longer.
const TURN_WAIT: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_has_one_turn_at_a_time() {
        let packer = Packer {
            parallel: 2,
            ..Packer::new()
        };
        let (a, b, c) = (Path::new("a"), Path::new("b"), Path::new("c"));
        let first = packer.turn(a).unwrap();
        assert!(packer.turn(a).is_none());
        let second = packer.turn(b).unwrap();
        assert!(packer.turn(c).is_none());
        drop(first);
        assert!(packer.turn(a).is_some());
        drop(second);
    }
}
