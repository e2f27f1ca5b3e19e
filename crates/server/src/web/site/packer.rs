//! Limits how many files are compressed at the same time.

use std::collections::HashSet;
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
