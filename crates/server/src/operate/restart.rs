//! Replaces the running program while its ports stay open (`mles restart`, SIGUSR2).
//!
//! 1. The program on disk checks the settings (`restart_check.rs`).
//! 2. The history file catches up. Until here, a failure changes nothing.
//! 3. New connections stay in the kernel's queue, and accepted requests finish.
//! 4. The server stops as usual, but leaves its listening sockets open.
//! 5. The main thread executes the new program (`handover.rs`).

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use mles_common::io::thread::{SERVICE, spawn};
use mles_connection::admission::Admission;

use super::stop::Stop;
use crate::base::node_handle::NodeHandle;
use crate::base::service_manager;
use crate::history::handle::History;
use crate::operate::control::Restarted;
use crate::operate::handover::{Block, Plan};
use crate::operate::{handover, restart_check};

/// For the history file to catch up.
const DISK_TIMEOUT: Duration = Duration::from_secs(30);

/// For accepted requests to finish.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(3);

/// For an idle connection to send another request.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);

/// For a short response to be written, during which its connection counts as idle.
const RESPONSE_TIME: Duration = Duration::from_millis(100);

/// Device, inode, and the time of the last modification.
type Stamp = (u64, u64, i64, i64);

#[derive(Debug)]
pub(crate) struct Restarter {
    program: PathBuf,
    stamp: Option<Stamp>,
    is_busy: AtomicBool,
    /// Set before the blocks are copied for the next program.
    has_copied_blocks: AtomicBool,
    node: NodeHandle,
    history: History,
    admission: Arc<Admission>,
    stop: Arc<Stop>,
}

impl Restarter {
    pub(crate) fn new(history: History, admission: Arc<Admission>, stop: Arc<Stop>) -> Arc<Self> {
        let program = own_program();
        Arc::new(Self {
            stamp: stamp(&program),
            program,
            is_busy: AtomicBool::new(false),
            has_copied_blocks: AtomicBool::new(false),
            node: NodeHandle::new(history.inbox.clone()),
            history,
            admission,
            stop,
        })
    }

    pub(crate) fn has_program_changed(&self) -> bool {
        stamp(&self.program) != self.stamp
    }

    /// Whether a restart may lose a change of the blocks that the node has just made.
    pub(crate) fn has_copied_blocks(&self) -> bool {
        self.has_copied_blocks.load(Ordering::SeqCst)
    }

    /// Says what a restart would do.
    ///
    /// # Errors
    /// One line that says why a restart would fail.
    pub(crate) fn check(&self) -> Result<Restarted, String> {
        // The next program takes over all blocks.
        Ok(Restarted {
            blocks: 0,
            ..self.prepare()?
        })
    }

    /// The summary counts all blocks as ended. The next program subtracts those that it takes over.
    fn prepare(&self) -> Result<Restarted, String> {
        let mut summary = Restarted::default();
        env!("CARGO_PKG_VERSION").clone_into(&mut summary.from);
        summary.to = restart_check::run(&self.program)?;
        let caught_up = self.history.catch_up(Instant::now() + DISK_TIMEOUT);
        caught_up.map_err(|why| format!("{why}, so a restart would lose messages"))?;
        summary.keeps_history = self.history.file.is_some();
        (summary.sessions, summary.blocks) = self
            .node
            .inspect(|node, now| (node.stats().sessions, node.blocks(now).count() as u64))?;
        Ok(summary)
    }

    /// Restarts on a thread of its own. The log has the result.
    pub(crate) fn restart_aside(self: &Arc<Self>) {
        let restarter = self.clone();
        if let Err(error) = spawn("restart", SERVICE, move || drop(restarter.restart(None))) {
            tracing::warn!("no restart: cannot start a thread: {error}");
        }
    }

    /// Restarts for a command. It returns only if the restart fails, with the reason.
    pub(crate) fn restart_and_wait(&self, command: &UnixStream) -> String {
        let command = command.try_clone().map_err(|error| error.to_string());
        if let Err(why) = command.and_then(|it| self.restart(Some(it))) {
            return why;
        }
        loop {
            std::thread::park();
        }
    }

    fn restart(&self, command: Option<UnixStream>) -> Result<(), String> {
        if self.is_busy.swap(true, Ordering::SeqCst) {
            return Err("the server is already restarting".to_owned());
        }
        let mut summary = self.prepare().map_err(|why| {
            self.is_busy.store(false, Ordering::SeqCst);
            // Debug formatting keeps the output of a broken program on one line.
            tracing::warn!("no restart, the server keeps running: {why:?}");
            format!("the server keeps running unchanged: {why}")
        })?;
        service_manager::begin_reload();
        self.drain();
        self.has_copied_blocks.store(true, Ordering::SeqCst);
        let blocks = self
            .node
            .inspect(|node, now| Vec::from_iter(node.blocks(now).map(Block::new)));
        if let Ok(blocks) = &blocks {
            summary.blocks = blocks.len() as u64;
        }
        handover::plan(Plan {
            blocks: blocks.unwrap_or_default(),
            program: self.program.clone(),
            summary,
            command,
        });
        self.stop.begin_restart();
        Ok(())
    }

    /// Stops accepting, and waits for the connections that have no session.
    fn drain(&self) {
        self.admission.begin_draining();
        tracing::debug!("restart: new connections wait, and accepted requests finish");
        let (start, mut last_active) = (Instant::now(), Instant::now());
        while self.admission.pending() > 0 && start.elapsed() < DRAIN_TIMEOUT {
            if self.admission.active() > 0 {
                last_active = Instant::now();
            } else if start.elapsed() >= IDLE_TIMEOUT && last_active.elapsed() >= RESPONSE_TIME {
                return;
            }
            std::thread::sleep(Duration::from_millis(2));
        }
    }
}

/// The path under which this program was started. Symbolic links stay, because an upgrade may change their target.
fn own_program() -> PathBuf {
    let name = PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let candidates = match name.components().count() > 1 {
        true => vec![name],
        false => {
            let path = std::env::var_os("PATH").unwrap_or_default();
            Vec::from_iter(std::env::split_paths(&path).map(|it| it.join(&name)))
        }
    };
    let is_executable =
        |it: &PathBuf| fs::metadata(it).is_ok_and(|it| it.is_file() && it.mode() & 0o111 != 0);
    let found = candidates.into_iter().find(is_executable);
    let found = found.and_then(|it| std::path::absolute(it).ok());
    found
        .or_else(|| std::env::current_exe().ok())
        .unwrap_or_default()
}

fn stamp(path: &Path) -> Option<Stamp> {
    let file = fs::metadata(path).ok()?;
    Some((file.dev(), file.ino(), file.mtime(), file.mtime_nsec()))
}
