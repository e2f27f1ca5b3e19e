//! A machine with a clock and a disk. Its files are real, so SQLite and the payload files fail as they do in the field.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::plan::{EPOCH, MILLISECOND, Time};
use cache::{Cache, Log};

mod cache;

/// The true time of a run.
#[derive(Clone, Debug)]
pub(crate) struct Clock {
    time: Arc<AtomicU64>,
    /// Stands for time 0. Only differences of instants matter.
    base: Instant,
}

impl Clock {
    pub(crate) fn new() -> Self {
        Self {
            time: Arc::default(),
            base: Instant::now(),
        }
    }

    pub(crate) fn now(&self) -> Time {
        self.time.load(Ordering::Relaxed)
    }

    pub(crate) fn advance_to(&self, time: Time) {
        self.time.fetch_max(time, Ordering::Relaxed);
    }

    pub(crate) fn instant(&self) -> Instant {
        self.base + Duration::from_micros(self.now())
    }

    pub(crate) fn time_of(&self, instant: Instant) -> Time {
        (instant - self.base).as_micros() as Time
    }
}

#[derive(Debug)]
pub(crate) struct Machine {
    pub(crate) clock: Clock,
    pub(crate) folder: PathBuf,
    pub(crate) skew: Time,
    pub(crate) state: Mutex<State>,
}

/// Each time is the end of a fault.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) wrong_clock: Time,
    pub(crate) clock_error: i64,
    pub(crate) full_disk: Time,
    /// A full disk takes no write beyond this offset.
    pub(crate) file_limit: u64,
    pub(crate) low_space: Time,
    /// Writes succeed, but only the reserve for deletions is free.
    pub(crate) no_room: Time,
    pub(crate) failing_syncs: Time,
    pub(crate) slow_disk: Time,
    pub(crate) stalled_disk: Time,
    pub(crate) partition: Time,
    pub(crate) slow_lines: Time,
    cache: Cache,
    /// The number of calls of [`Machine::with_disk`] in which the disk has refused a write.
    refusals: u64,
}

impl State {
    /// The end of all faults that keep a server from storing.
    pub(crate) fn unwritable(&self) -> Time {
        self.full_disk.max(self.no_room).max(self.failing_syncs)
    }
}

/// What a disk had accepted and refused at one moment.
#[derive(Debug)]
pub(crate) struct DiskSnapshot {
    log: Log,
    refusals: u64,
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Machine {
    pub(crate) fn file(&self) -> PathBuf {
        self.folder.join("history.db")
    }

    pub(crate) fn log(&self) -> PathBuf {
        self.folder.join("history.db-wal")
    }

    pub(crate) fn payloads(&self) -> PathBuf {
        self.folder.join("history.db-files")
    }

    pub(crate) fn has(&self, fault: impl Fn(&State) -> Time) -> bool {
        self.clock.now() < fault(&lock(&self.state))
    }

    pub(crate) fn date(&self) -> u64 {
        let (state, now) = (lock(&self.state), self.clock.now());
        (EPOCH + now + self.skew).saturating_add_signed(if now < state.wrong_clock {
            state.clock_error
        } else {
            0
        })
    }

    /// How long an operation of the writer takes if it starts now.
    pub(crate) fn disk_latency(&self) -> Time {
        let (state, now) = (lock(&self.state), self.clock.now());
        let usual = if now < state.slow_disk {
            700 * MILLISECOND
        } else {
            2 * MILLISECOND
        };
        usual.max(state.stalled_disk.saturating_sub(now))
    }

    /// Runs code that may write to this machine's disk.
    pub(crate) fn with_disk<T>(&self, work: impl FnOnce() -> T) -> T {
        let mut state = lock(&self.state);
        let limit = (self.clock.now() < state.full_disk).then_some(state.file_limit);
        state.cache.has_partial_write |= limit > Some(0);
        drop(state);

        let _limit = limit.map(FileLimit::set);
        IS_REFUSED.store(false, Ordering::Relaxed);
        let result = work();
        lock(&self.state).refusals += u64::from(IS_REFUSED.load(Ordering::Relaxed));
        result
    }

    pub(crate) fn snapshot(&self) -> DiskSnapshot {
        DiskSnapshot {
            log: Log::read(&self.log()),
            refusals: lock(&self.state).refusals,
        }
    }

    /// Whether the log has changed, and every write has succeeded. A full disk still accepts
    /// writes below [`State::file_limit`].
    pub(crate) fn has_written_without_error_since(&self, earlier: &DiskSnapshot) -> bool {
        let current = self.snapshot();
        current.refusals == earlier.refusals && current.log != earlier.log
    }

    /// Removes all files.
    pub(crate) fn wipe(&self) {
        empty(&self.folder);
        lock(&self.state).cache = Cache::default();
        self.sync_all_folders();
    }
}

/// Set when a write exceeds a [`FileLimit`].
static IS_REFUSED: LazyLock<Arc<AtomicBool>> = LazyLock::new(Arc::default);

/// Makes SIGXFSZ set [`IS_REFUSED`]. By default, that signal ends the process.
pub(crate) fn handle_refused_writes() {
    signal_hook::flag::register(signal_hook::consts::SIGXFSZ, Arc::clone(&IS_REFUSED))
        .expect("the signal can be handled");
}

/// Makes writes fail until it is dropped. The limit applies to the whole process.
pub(crate) struct FileLimit(Rlimit);

impl FileLimit {
    pub(crate) fn set(bytes: u64) -> Self {
        let former = getrlimit(Resource::Fsize);
        setrlimit(
            Resource::Fsize,
            Rlimit {
                current: Some(bytes),
                ..former
            },
        )
        .expect("a limit can be lowered");
        Self(former)
    }
}

impl Drop for FileLimit {
    fn drop(&mut self) {
        setrlimit(Resource::Fsize, self.0).expect("a soft limit can be restored");
    }
}

/// Leaves an empty folder.
pub(crate) fn empty(folder: &Path) {
    let _ = fs::remove_dir_all(folder); // It need not exist.
    fs::create_dir_all(folder).expect("the temporary folder is writable");
}
