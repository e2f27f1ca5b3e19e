//! The client programs.

use std::ops::{Deref, DerefMut};
use std::process::{Command, Stdio};

use crate::{Binary, Process, TempDir};

/// A client program that runs, with a home directory of its own.
#[derive(Debug)]
pub struct Tool {
    process: Process,
    _home: TempDir,
}

impl Tool {
    /// Starts the program with these arguments and variables, pipes on all ends.
    #[must_use]
    pub fn start(binary: &Binary, args: &[&str], variables: &[(&str, &str)]) -> Self {
        Self::with_stdout(binary, args, variables, Stdio::piped())
    }

    /// The same, but somebody else reads its stdout, and may stop reading: then the pipe breaks.
    #[must_use]
    pub fn with_stdout(
        binary: &Binary,
        args: &[&str],
        variables: &[(&str, &str)],
        stdout: Stdio,
    ) -> Self {
        let home = TempDir::new();
        let child = Command::new(binary.path())
            .args(args)
            .env_clear()
            .env("HOME", home.path())
            .envs(variables.iter().copied())
            .stdin(Stdio::piped())
            .stdout(stdout)
            .stderr(Stdio::piped())
            .spawn();
        Self {
            process: Process::of(child.expect("the program runs")),
            _home: home,
        }
    }
}

impl Deref for Tool {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.process
    }
}

impl DerefMut for Tool {
    fn deref_mut(&mut self) -> &mut Process {
        &mut self.process
    }
}
