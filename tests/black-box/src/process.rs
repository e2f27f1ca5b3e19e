//! A program that a test has started.

use std::io::Write;
use std::process::{Child, ExitStatus};

use rustix::process::{Pid, Signal, kill_process};

use crate::Log;

/// A program that runs, and what it writes to those of its streams that are pipes. Dropping it ends it.
#[derive(Debug)]
pub struct Process {
    pub(crate) child: Child,
    pub(crate) stdout: Log,
    pub(crate) stderr: Log,
}

impl Process {
    /// Begins to read its pipes.
    #[must_use]
    pub fn of(mut child: Child) -> Self {
        Self {
            stdout: Log::of(child.stdout.take()),
            stderr: Log::of(child.stderr.take()),
            child,
        }
    }

    /// Writes to its stdin; it may have ended.
    pub fn write(&mut self, text: impl AsRef<[u8]>) {
        let stdin = self.child.stdin.as_mut().expect("its stdin is open");
        let _ = stdin.write_all(text.as_ref());
    }

    /// What it writes to stdout.
    #[must_use]
    pub fn stdout(&self) -> &Log {
        &self.stdout
    }

    /// What it writes to stderr.
    #[must_use]
    pub fn stderr(&self) -> &Log {
        &self.stderr
    }

    /// The number of the process.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends it a signal.
    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Ends its stdin, and says whether it has ended.
    pub fn has_ended(&mut self) -> bool {
        self.child.stdin = None;
        self.child.try_wait().unwrap().is_some()
    }

    /// Ends its stdin and waits for its end.
    pub fn wait(&mut self) -> Ended {
        self.child.stdin = None;
        self.stderr.wait_for_end();
        self.stdout.wait_for_end();
        Ended {
            status: self.child.wait().unwrap(),
            stdout: self.stdout.lines(),
            stderr: self.stderr.lines(),
        }
    }

    /// Ends it without a word, unless it has ended.
    pub fn kill(&mut self) {
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            let lines = self.stderr.lines();
            let tail = lines.len().saturating_sub(40);
            eprintln!("a program's last lines: {:#?}", &lines[tail..]);
        }
    }
}

/// What a process left behind.
#[derive(Debug)]
pub struct Ended {
    /// Its exit status.
    pub status: ExitStatus,
    /// The lines it wrote to stdout.
    pub stdout: Vec<String>,
    /// The lines it wrote to stderr.
    pub stderr: Vec<String>,
}

impl Ended {
    /// It has ended by itself, with this exit code.
    #[track_caller]
    pub fn assert_code(&self, code: i32) {
        assert_eq!(self.status.code(), Some(code), "{self:#?}");
    }

    /// It has failed with one line that says what to do and holds this text, and has written nothing else.
    #[track_caller]
    pub fn assert_error(&self, part: &str) {
        self.assert_code(1);
        let [line] = &self.stderr[..] else {
            panic!("one line: {self:#?}");
        };
        assert!(line.starts_with("error: ") && line.contains(part), "{line}");
        assert!(self.stdout.is_empty(), "{self:#?}");
    }
}
