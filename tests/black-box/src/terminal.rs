//! The client programs where a person sits.

use std::fs::File;
use std::io::Write;
use std::os::fd::OwnedFd;
use std::process::{Command, Stdio};

use rustix::fs::{Mode, OFlags};
use rustix::process::Signal;
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use rustix::termios::{LocalModes, tcgetattr};

use crate::{Binary, Log, Process, TempDir, wait_until};

/// A terminal: the end of a person, whose drop closes it, and that of a program.
#[must_use]
pub fn terminal() -> (File, OwnedFd) {
    let near = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC).unwrap();
    grantpt(&near).unwrap();
    unlockpt(&near).unwrap();
    let name = ptsname(&near, Vec::new()).unwrap();
    let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
    let far = rustix::fs::open(name, flags, Mode::empty()).unwrap();
    (File::from(near), far)
}

/// A program on a terminal of its own: in the foreground, as a shell would have it. Dropping it ends the program.
#[derive(Debug)]
pub struct Terminal {
    /// Its stdout and its stderr are both the screen.
    process: Process,
    keyboard: File,
    _home: TempDir,
}

impl Terminal {
    /// Starts the program with these arguments. `foreground` is where the program of that name is.
    #[must_use]
    pub fn start(foreground: &str, binary: &Binary, args: &[&str]) -> Self {
        let home = TempDir::new();
        let (near, far) = terminal();
        let end = || Stdio::from(far.try_clone().unwrap());
        let child = Command::new(foreground)
            .arg(binary.path())
            .args(args)
            .env_clear()
            .env("HOME", home.path())
            .env("TERM", "xterm-256color")
            .env("NO_COLOR", "1")
            .env("USER", "carla")
            .stdin(end())
            .stdout(end())
            .stderr(end())
            .spawn()
            .expect("the program runs");
        let screen = Log::of(Some(near.try_clone().unwrap()));
        let (stdout, stderr) = (screen.clone(), screen);
        Self {
            process: Process {
                child,
                stdout,
                stderr,
            },
            keyboard: near,
            _home: home,
        }
    }

    /// Types this; the terminal turns `\r` into a line's end, `\x03` into SIGINT, and `\x04` into the end of input.
    pub fn type_in(&mut self, keys: impl AsRef<[u8]>) {
        self.keyboard.write_all(keys.as_ref()).unwrap();
    }

    /// Waits until the program edits a line, which may begin at any moment.
    pub fn wait_for_editor(&self) {
        wait_until("echo", || self.echoes(), |echoes| !echoes);
    }

    /// Types Ctrl-D once the program edits a line. Before that, the terminal would take it.
    pub fn end_input(&mut self) {
        self.wait_for_editor();
        self.type_in("\x04");
    }

    /// Whether the terminal itself shows what is typed: it does not while a program edits the line.
    #[must_use]
    pub fn echoes(&self) -> bool {
        let modes = tcgetattr(&self.keyboard).unwrap().local_modes;
        modes.contains(LocalModes::ECHO)
    }

    /// Sends the program a signal.
    pub fn signal(&self, signal: Signal) {
        self.process.signal(signal);
    }

    /// What is written to the terminal, by the program and as the echo of what is typed. Each line ends with `\r`.
    #[must_use]
    pub fn screen(&self) -> &Log {
        self.process.stdout()
    }

    /// Waits for the program to end with this exit code; gives the lines of the screen without their ends.
    #[track_caller]
    pub fn expect_exit(&mut self, code: i32) -> Vec<String> {
        let ended = self.process.wait();
        ended.assert_code(code);
        let line = |line: &String| line.strip_suffix('\r').unwrap_or(line).to_owned();
        ended.stdout.iter().map(line).collect()
    }
}
