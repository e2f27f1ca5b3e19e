//! Everything that storage needs from outside, apart from files: clocks, waiting, and the state of the disk.
//!
//! The simulator replaces it, and so runs the same storage code on one thread and in virtual time.

use std::fs::File;
use std::ops::Deref;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use std::{fmt, io};

use mles_common::io::clock::Clock;
use mles_common::io::file::sync_folder;
use mles_common::io::thread::{SERVICE, spawn};

/// The machine. The default methods are those of a real one.
pub trait Platform: fmt::Debug + Send + Sync {
    /// The monotonic clock.
    fn now(&self) -> Instant {
        Instant::now()
    }

    /// The wall clock, in microseconds since 1970.
    fn unix(&self) -> u64 {
        Clock::new().now().unix
    }

    /// The caller is about to wait for other threads. Returns how long it should block.
    fn before_wait(&self, timeout: Duration) -> Duration {
        timeout
    }

    /// Runs a job that waits for the disk. Returns its thread, unless the job has finished.
    fn in_background(&self, job: Box<dyn FnOnce() + Send>) -> io::Result<Option<JoinHandle<()>>> {
        spawn("disk", SERVICE, job).map(Some)
    }

    /// Makes the content of a file survive a power cut. The file was opened at `_path`.
    fn sync(&self, file: &File, _path: &Path) -> io::Result<()> {
        file.sync_data()
    }

    /// Makes the next sync include what a failed one has given up. Nobody else may write the file meanwhile.
    fn write_again(&self, file: &File) -> io::Result<()> {
        let (mut buffer, mut offset) = (vec![0; 1 << 16], 0);
        while let length @ 1.. = file.read_at(&mut buffer, offset)? {
            file.write_all_at(&buffer[..length], offset)?;
            offset += length as u64;
        }
        Ok(())
    }

    /// Makes the names in a folder survive a power cut.
    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        sync_folder(folder)
    }

    /// Bytes that this user may still write to the disk of `path`.
    fn free_space(&self, path: &Path) -> io::Result<u64> {
        let disk = rustix::fs::statvfs(path)?;
        Ok(match disk.f_blocks {
            0 => i64::MAX as u64, // The file system has no size.
            _ => disk.f_bavail.saturating_mul(disk.f_frsize),
        })
    }

    /// How long a stored message may wait to be archived together with others.
    fn longest_deferral(&self) -> Duration {
        Duration::from_secs(10 * 60)
    }

    /// The size of queues and batches.
    fn scale(&self) -> Scale {
        Scale::default()
    }
}

/// How often the limits on queues and batches are halved, so that a few messages can reach them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Scale(pub u32);

impl Scale {
    pub(crate) fn of(self, bytes: u64) -> u64 {
        bytes >> self.0
    }
}

#[derive(Debug)]
struct Real;

impl Platform for Real {}

/// A shared [`Platform`]. The default is the real one.
#[derive(Clone, Debug)]
pub(crate) struct Machine(pub(crate) Arc<dyn Platform>);

impl Default for Machine {
    fn default() -> Self {
        Self(Arc::new(Real))
    }
}

impl Deref for Machine {
    type Target = dyn Platform;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl Machine {
    pub(crate) fn receive<T>(
        &self,
        from: &Receiver<T>,
        timeout: Duration,
    ) -> Result<T, RecvTimeoutError> {
        from.recv_timeout(self.before_wait(timeout))
    }

    pub(crate) fn sleep(&self, time: Duration) {
        std::thread::sleep(self.before_wait(time));
    }
}
