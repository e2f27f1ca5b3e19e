//! What the system has cached, and what has reached the disk. A power cut removes the difference.
//!
//! As in Linux, a failed sync gives up its pages. They stay readable, and no later sync writes them.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use rustix::io::Errno;

use super::{Machine, empty, lock};

/// The bytes before the first frame of a log.
const HEADER: usize = 32;

#[derive(Debug, Default)]
pub(super) struct Cache {
    synced: Log,
    /// The parts of the synced log that failed syncs have given up.
    abandoned: Vec<Range<usize>>,
    /// The names of the payload files whose last sync has failed.
    abandoned_files: BTreeSet<OsString>,
    /// Whether a checkpoint may have failed halfway. SQLite has synced the log before it.
    pub(super) has_partial_write: bool,
}

/// The valid part of a write-ahead log.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Log {
    salt: Vec<u8>,
    length: usize,
    frame: usize,
}

impl Log {
    /// The format is described at <https://sqlite.org/fileformat.html#the_write_ahead_log>.
    pub(super) fn read(path: &Path) -> Self {
        let bytes = fs::read(path).unwrap_or_default();
        let Some((header, frames)) = bytes.split_at_checked(HEADER) else {
            return Self::default();
        };
        let frame = 24 + usize::from(u16::from_be_bytes([header[10], header[11]]));
        let salt = header[16..24].to_vec();
        let valid = frames
            .chunks_exact(frame)
            .take_while(|frame| frame[8..16] == salt);
        Self {
            length: HEADER + frame * valid.count(),
            salt,
            frame,
        }
    }
}

impl Cache {
    fn sync_log(&mut self, log: Log, fails: bool) {
        if log.salt != self.synced.salt {
            // SQLite itself syncs the header of a new log.
            self.synced.length = HEADER;
            self.abandoned.clear();
        }
        if fails && self.synced.length < log.length {
            self.abandoned.push(self.synced.length..log.length);
        }
        self.synced = log;
        self.has_partial_write = false;
    }
}

impl Machine {
    pub(crate) fn sync(&self, path: &Path) -> io::Result<()> {
        let result = self.result_of_sync();
        let cache = &mut lock(&self.state).cache;
        let name = path.file_name().expect("a file has a name");
        if path == self.log() {
            cache.sync_log(Log::read(path), result.is_err());
        } else if result.is_err() {
            cache.abandoned_files.insert(name.to_owned());
        } else {
            // The product writes a payload file completely before each sync.
            cache.abandoned_files.remove(name);
        }
        result
    }

    /// The parts of the log that failed syncs have given up wait for a sync again.
    pub(crate) fn write_log_again(&self) {
        let cache = &mut lock(&self.state).cache;
        let starts = cache.abandoned.drain(..).map(|part| part.start);
        cache.synced.length = starts.fold(cache.synced.length, usize::min);
    }

    pub(crate) fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        self.result_of_sync()?;
        let folder = folder.canonicalize()?;
        for (own, synced) in self.folders() {
            if own.canonicalize().is_ok_and(|own| own == folder) {
                mirror(&own, &synced);
            }
        }
        Ok(())
    }

    /// Call it when the simulator itself has changed the folders.
    pub(crate) fn sync_all_folders(&self) {
        for (own, synced) in self.folders() {
            empty(&synced);
            mirror(&own, &synced);
        }
    }

    /// The same for the log.
    pub(crate) fn note_sync(&self) {
        let log = Log::read(&self.log());
        lock(&self.state).cache.sync_log(log, false);
    }

    fn result_of_sync(&self) -> io::Result<()> {
        match self.has(|state| state.failing_syncs) {
            true => Err(Errno::IO.into()),
            false => Ok(()),
        }
    }

    /// Each folder, and another one with hard links to the files that it had at its last sync.
    fn folders(&self) -> [(PathBuf, PathBuf); 3] {
        let synced = |name| self.folder.with_extension("synced").join(name);
        [
            (self.folder.clone(), synced("data")),
            (self.payloads(), synced("payloads")),
            (self.payloads().join("pending"), synced("pending")),
        ]
    }

    /// The bytes of the log that are in use.
    pub(crate) fn log_length(&self) -> usize {
        Log::read(&self.log()).length
    }

    /// The names of the payload files, apart from those that the next start has to place or remove.
    pub(crate) fn settled_payloads(&self) -> BTreeSet<OsString> {
        files_in(&self.payloads()).into_keys().collect()
    }

    /// Undoes each change to a folder that was not synced. Returns the removed payload files that are back for good.
    pub(crate) fn revert_folders(&self) -> Vec<OsString> {
        let [data, payloads, pending] = self.folders();
        let mut present = self.settled_payloads();
        present.extend(files_in(&pending.0).into_keys());

        // A move loses no file, even if only the folder that the file has left is synced.
        let is_synced = |name: &OsString| {
            [&payloads.1, &pending.1]
                .iter()
                .any(|synced| synced.join(name).symlink_metadata().is_ok())
        };
        for name in self.settled_payloads() {
            if !is_synced(&name) {
                link(&payloads.0, &payloads.1, &name);
            }
        }
        for (own, synced) in [&data, &payloads, &pending] {
            if own.exists() {
                mirror(synced, own);
            }
        }

        for name in std::mem::take(&mut lock(&self.state).cache.abandoned_files) {
            for (own, _) in [&payloads, &pending] {
                if let Ok(file) = File::options().write(true).open(own.join(&name)) {
                    file.set_len(0).expect("the file is writable");
                }
            }
        }
        self.settled_payloads()
            .difference(&present)
            .cloned()
            .collect()
    }

    /// Keeps this many thirds of the log's part that was not synced. A disk that writes out of order loses only the frame
    /// at that place. Returns whether anything is lost.
    pub(crate) fn cut_log(&self, thirds: usize, is_out_of_order: bool) -> bool {
        let (log, mut state) = (Log::read(&self.log()), lock(&self.state));
        let cache = &mut state.cache;
        let mut abandoned = std::mem::take(&mut cache.abandoned);
        let mut synced = cache.synced.length;
        if log.salt != cache.synced.salt {
            synced = 0;
            abandoned.clear();
        }

        let write = |change: &dyn Fn(&File) -> io::Result<()>| {
            let file = File::options().write(true).open(self.log());
            file.and_then(|file| change(&file))
                .expect("the log is writable");
        };
        let erase = |part: Range<usize>| {
            write(&|file| file.write_all_at(&vec![0; part.len()], part.start as u64));
        };
        let loses = log.length > synced && !cache.has_partial_write;
        if loses {
            let kept = synced + (log.length - synced) * thirds / 3;
            match kept.checked_sub(HEADER).filter(|_| is_out_of_order) {
                Some(frames) => {
                    let start = kept - frames % log.frame;
                    erase(start..start + log.frame);
                }
                None => write(&|file| file.set_len(kept as u64)),
            }
        }
        abandoned.iter().cloned().for_each(erase);

        drop(state);
        self.note_sync();
        loses || !abandoned.is_empty()
    }
}

/// The inode of each payload file and each mark of a loss. SQLite syncs the names of its own files.
fn files_in(folder: &Path) -> BTreeMap<OsString, u64> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let files = entries.filter_map(|entry| {
        let name = entry.file_name();
        let text = name.to_str()?;
        let is_payload = text.starts_with(|first: char| first.is_ascii_digit());
        let inode = entry.metadata().ok()?.ino();
        (is_payload || text.contains("-incomplete-")).then_some((name, inode))
    });
    files.collect()
}

/// Gives the second folder the files of the first.
fn mirror(from: &Path, to: &Path) {
    let (wanted, found) = (files_in(from), files_in(to));
    for (name, inode) in &found {
        if wanted.get(name) != Some(inode) {
            fs::remove_file(to.join(name)).expect("the folder is writable");
        }
    }
    for (name, inode) in &wanted {
        if found.get(name) != Some(inode) {
            link(from, to, name);
        }
    }
}

fn link(from: &Path, to: &Path, name: &OsString) {
    fs::hard_link(from.join(name), to.join(name)).expect("the folder is writable");
}
