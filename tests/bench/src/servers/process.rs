//! A server's process, which ends with the value that stands for it.

use std::fs::{self, File};
use std::io;
use std::net::{SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process_group};

use crate::{stop, system};

/// Time in which a server has to accept connections.
const STARTUP: Duration = Duration::from_secs(60);

pub(crate) struct Process(Child);

impl Process {
    /// Starts a server on a core, with nothing of this program's environment. Returns when it accepts connections.
    pub(super) fn start(
        mut command: Command,
        name: &str,
        folder: &Path,
        core: usize,
        address: SocketAddr,
    ) -> io::Result<Self> {
        let log = folder.join("log");
        let output = File::create(&log)?;
        command
            .current_dir(folder)
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output)
            .process_group(0);
        let own_cores = system::cores()?;
        system::pin(&[core])?;
        let child = command.spawn();
        system::pin(&own_cores)?;
        let child =
            child.map_err(|error| io::Error::other(format!("{name} can't be started: {error}")))?;
        let mut process = Self(child);
        let deadline = Instant::now() + STARTUP;
        while TcpStream::connect(address).is_err() {
            stop::check()?;
            if process.0.try_wait()?.is_some() || Instant::now() > deadline {
                let log = fs::read_to_string(log)?;
                let last = log.lines().skip(log.lines().count().saturating_sub(5));
                let last: String = last.map(|line| format!("\n  {line}")).collect();
                return Err(io::Error::other(format!("{name} doesn't start:{last}")));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        Ok(process)
    }

    pub(crate) fn id(&self) -> u32 {
        self.0.id()
    }
}

impl Drop for Process {
    /// Ends the server and all processes that it has started.
    fn drop(&mut self) {
        // The group has nobody else. If nobody is left, there is nothing to do.
        let _ = kill_process_group(Pid::from_child(&self.0), Signal::KILL);
        let _ = self.0.wait();
    }
}
