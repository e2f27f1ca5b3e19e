//! Shell commands that the tester starts, each in a process group that ends with the tester.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command};
use std::sync::{Mutex, MutexGuard, PoisonError};

use rustix::process::{Pid, Signal, kill_process_group};

static RUNNING: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

fn running() -> MutexGuard<'static, Vec<Pid>> {
    RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A process and everything that it starts. Dropping it kills them all.
#[derive(Debug)]
pub struct Group {
    /// The process that the tester has started.
    pub leader: Child,
}

impl Group {
    /// Starts a command.
    ///
    /// # Errors
    /// The operating system refuses it.
    pub fn spawn(command: &mut Command) -> io::Result<Self> {
        let mut running = running();
        let leader = command.process_group(0).spawn()?;
        running.push(Pid::from_child(&leader));
        Ok(Self { leader })
    }

    /// Asks all its processes to end.
    pub fn terminate(&self) {
        let _ = kill_process_group(Pid::from_child(&self.leader), Signal::TERM);
    }

    /// Whether any of its processes still exists.
    pub fn is_alive(&mut self) -> bool {
        let _ = self.leader.try_wait();
        rustix::process::test_kill_process_group(Pid::from_child(&self.leader)).is_ok()
    }

    /// Kills every group, and ends the tester with this status. No further group can start.
    pub fn kill_all_and_exit(status: u8) -> ! {
        let running = running();
        for group in running.iter() {
            let _ = kill_process_group(*group, Signal::KILL);
        }
        std::process::exit(status.into())
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        let group = Pid::from_child(&self.leader);
        let _ = kill_process_group(group, Signal::KILL);
        running().retain(|other| *other != group);
        let _ = self.leader.wait();
    }
}
