//! Stands in for the threads of one server process. When one of them waits, the others run.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use mles_sansio::Now;
use mles_sansio::Output;
use mles_server::SideEffect;
use mles_server::history::base::platform::{Platform, Scale};
use mles_server::history::writer::{Next, Writer};
use mles_server::run::stepped::MainLoop;

use crate::machine::{FileLimit, Machine, lock};
use crate::plan::{MILLISECOND, Time};
use crate::trace::Tap;

pub(crate) struct Threads {
    pub(crate) machine: Arc<Machine>,
    pub(crate) started: Time,
    pub(crate) scale: u32,
    pub(crate) main: Mutex<Option<MainLoop>>,
    pub(crate) writer: Mutex<Option<WriterThread>>,
    /// What the node has asked of the network.
    pub(crate) outputs: Mutex<Vec<Output>>,
    pub(crate) effects: Mutex<Vec<SideEffect>>,
    /// Present while the run is recorded.
    pub(crate) tap: Mutex<Option<Tap>>,
}

pub(crate) struct WriterThread {
    pub(crate) writer: Writer,
    pub(crate) next: Next,
    pub(crate) is_woken: Box<dyn Fn() -> bool + Send>,
}

impl std::fmt::Debug for Threads {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Threads").finish_non_exhaustive()
    }
}

impl Threads {
    /// The time that the node sees.
    pub(crate) fn node_time(&self) -> Now {
        let mono = mles_sansio::Instant::from_micros(self.machine.clock.now() - self.started);
        let unix = self.unix();
        Now { mono, unix }
    }

    pub(crate) fn run_node(&self) {
        let now = self.node_time();
        let (mut main, mut outputs) = (lock(&self.main), lock(&self.outputs));
        let mut tap = lock(&self.tap);
        while let Some(effects) = main.as_mut().and_then(|main| {
            if let Some(tap) = tap.as_mut() {
                tap.observe(&main.node, now);
            }
            main.handle_inbox(now, |next| outputs.push(next))
        }) {
            lock(&self.effects).extend(effects);
        }
    }

    /// When the writer wants to run. `None` also if the writer itself is the thread that waits.
    pub(crate) fn writer_due(&self) -> Option<Time> {
        let (thread, clock) = (self.writer.try_lock().ok()?, &self.machine.clock);
        let thread = thread.as_ref()?;
        match thread.next {
            Next::Wait(until) if !(thread.is_woken)() => until.map(|until| clock.time_of(until)),
            Next::Now | Next::Wait(_) => Some(clock.now()),
            Next::Never => None,
        }
    }

    pub(crate) fn step_writer(&self) {
        if let Some(thread) = lock(&self.writer).as_mut() {
            thread.next = self.machine.with_disk(|| thread.writer.step(self.now()));
        }
    }

    /// Ends the threads as a kill does: SQLite can write nothing when it closes the file.
    pub(crate) fn kill(&self) {
        let _limit = FileLimit::set(0);
        *lock(&self.writer) = None;
        *lock(&self.main) = None;
    }
}

impl Platform for Threads {
    fn now(&self) -> Instant {
        self.machine.clock.instant()
    }

    fn unix(&self) -> u64 {
        self.machine.date()
    }

    /// The other threads get as far as they would within the timeout. The clock moves by milliseconds at most, because
    /// the rest of the world stands still.
    fn before_wait(&self, timeout: Duration) -> Duration {
        let clock = &self.machine.clock;
        let timeout = Time::try_from(timeout.as_micros()).unwrap_or(Time::MAX);
        clock.advance_to(clock.now() + timeout.min(MILLISECOND));
        self.run_node();
        for step in 0..timeout.max(2 * MILLISECOND) / self.machine.disk_latency() {
            assert!(step < 100_000, "Violated: the writer never rests");
            let Some(due) = self
                .writer_due()
                .filter(|due| *due <= clock.now() + 2 * MILLISECOND)
            else {
                break;
            };
            clock.advance_to(due);
            self.step_writer();
            self.run_node();
        }
        Duration::ZERO
    }

    fn in_background(&self, job: Box<dyn FnOnce() + Send>) -> io::Result<Option<JoinHandle<()>>> {
        job();
        Ok(None)
    }

    fn sync(&self, _: &File, path: &Path) -> io::Result<()> {
        self.machine.sync(path)
    }

    fn sync_folder(&self, folder: &Path) -> io::Result<()> {
        self.machine.sync_folder(folder)
    }

    fn write_again(&self, _: &File) -> io::Result<()> {
        self.machine.write_log_again();
        Ok(())
    }

    fn free_space(&self, _: &Path) -> io::Result<u64> {
        Ok(if self.machine.has(|state| state.no_room) {
            20_000
        } else if self.machine.has(|state| state.low_space) {
            100 << 20
        } else {
            100 << 30
        })
    }

    fn longest_deferral(&self) -> Duration {
        Duration::from_secs(20)
    }

    fn scale(&self) -> Scale {
        Scale(self.scale)
    }
}
