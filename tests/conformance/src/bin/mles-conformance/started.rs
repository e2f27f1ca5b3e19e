//! The server of `--start`, which runs for as long as the tester does.

use std::io;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use mles_conformance::{Group, Target};

/// The command may build the server first.
const START_MAX: Duration = Duration::from_secs(120);
const STOP_MAX: Duration = Duration::from_secs(5);
pub(crate) const STEP: Duration = Duration::from_millis(20);

/// Dropping it stops the server: with SIGTERM, and after [`STOP_MAX`] with SIGKILL.
pub(crate) struct Started {
    group: Group,
    at: Instant,
}

impl Started {
    /// Runs the command, unless the port of the target is taken.
    pub(crate) fn new(command: &str, target: &Target) -> Result<Self, String> {
        let url = &target.url;
        if target.connect().is_ok() {
            return Err(format!(
                "--start: another program already listens on {url}. Stop it, or choose another port."
            ));
        }
        let mut shell = Command::new("sh");
        shell.args(["-c", command]);
        // The standard output belongs to the report.
        shell.stdin(Stdio::null()).stdout(io::stderr());
        let group = Group::spawn(&mut shell).map_err(|error| format!("--start: {error}"))?;
        let at = Instant::now();
        Ok(Self { group, at })
    }

    /// Whether the target accepts connections yet. It is an error if it no longer can.
    pub(crate) fn listens(&mut self, target: &Target) -> Result<bool, String> {
        let (url, seconds) = (&target.url, START_MAX.as_secs());
        if target.connect().is_ok() {
            return Ok(true);
        }
        if let Ok(Some(status)) = self.group.leader.try_wait() {
            return Err(format!(
                "--start: the command ended ({status}) before it listened on {url}. It must keep running in the foreground."
            ));
        }
        match self.at.elapsed() > START_MAX {
            true => Err(format!(
                "--start: nothing listens on {url} after {seconds} s"
            )),
            false => Ok(false),
        }
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        self.group.terminate();
        let deadline = Instant::now() + STOP_MAX;
        while self.group.is_alive() && Instant::now() < deadline {
            thread::sleep(STEP);
        }
    }
}
