//! A machine with a clock and a disk. Its files are real, so SQLite and the payload files fail as they do in the field.

use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::plan::{EPOCH, MILLISECOND, Time};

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
    pub(crate) slow_disk: Time,
    pub(crate) stalled_disk: Time,
    pub(crate) partition: Time,
    pub(crate) slow_lines: Time,
    synced: Log,
    /// Whether a checkpoint may have failed halfway. SQLite has synced the log before it.
    has_partial_write: bool,
    /// The number of calls of [`Machine::with_disk`] in which the disk has refused a write.
    refusals: u64,
}

/// What a disk had accepted and refused at one moment.
#[derive(Debug)]
pub(crate) struct DiskSnapshot {
    log: Log,
    refusals: u64,
}

/// The valid part of a write-ahead log.
#[derive(Debug, Default, PartialEq)]
struct Log {
    salt: Vec<u8>,
    length: usize,
    frame: usize,
}

impl Log {
    /// The format is described at <https://sqlite.org/fileformat.html#the_write_ahead_log>.
    fn read(path: &Path) -> Self {
        let bytes = fs::read(path).unwrap_or_default();
        let Some((header, frames)) = bytes.split_at_checked(32) else {
            return Self::default();
        };
        let frame = 24 + usize::from(u16::from_be_bytes([header[10], header[11]]));
        let salt = header[16..24].to_vec();
        let valid = frames
            .chunks_exact(frame)
            .take_while(|frame| frame[8..16] == salt);
        Self {
            length: 32 + frame * valid.count(),
            salt,
            frame,
        }
    }
}

pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Machine {
    pub(crate) fn file(&self) -> PathBuf {
        self.folder.join("history.db")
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
        state.has_partial_write |= limit > Some(0);
        drop(state);

        let _limit = limit.map(FileLimit::set);
        IS_REFUSED.store(false, Ordering::Relaxed);
        let result = work();
        lock(&self.state).refusals += u64::from(IS_REFUSED.load(Ordering::Relaxed));
        result
    }

    pub(crate) fn snapshot(&self) -> DiskSnapshot {
        DiskSnapshot {
            log: Log::read(&self.folder.join("history.db-wal")),
            refusals: lock(&self.state).refusals,
        }
    }

    /// Whether the log has changed, and every write has succeeded. A full disk still accepts
    /// writes below [`State::file_limit`].
    pub(crate) fn has_written_without_error_since(&self, earlier: &DiskSnapshot) -> bool {
        let current = self.snapshot();
        current.refusals == earlier.refusals && current.log != earlier.log
    }

    pub(crate) fn note_sync(&self, log: &Path) {
        let mut state = lock(&self.state);
        (state.synced, state.has_partial_write) = (Log::read(log), false);
    }

    /// The bytes of the log that are in use.
    pub(crate) fn log_length(&self) -> usize {
        Log::read(&self.folder.join("history.db-wal")).length
    }

    /// Keeps this many thirds of what was not synced. A disk that writes out of order loses only the frame at that place.
    /// Returns whether anything is lost.
    pub(crate) fn cut_power(&self, thirds: usize, is_out_of_order: bool) -> bool {
        let (path, state) = (self.folder.join("history.db-wal"), lock(&self.state));
        let log = Log::read(&path);
        let synced = if log.salt == state.synced.salt {
            state.synced.length
        } else {
            0
        };
        let loses = log.length > synced && !state.has_partial_write;
        if loses {
            let file = fs::File::options()
                .write(true)
                .open(&path)
                .expect("the log exists");
            let kept = synced + (log.length - synced) * thirds / 3;
            let cut = match kept.checked_sub(32).filter(|_| is_out_of_order) {
                Some(frames) => {
                    file.write_all_at(&vec![0; log.frame], (kept - frames % log.frame) as u64)
                }
                None => file.set_len(kept as u64),
            };
            cut.expect("the log is writable");
        }
        drop(state);
        self.note_sync(&path);
        loses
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
