//! A program that answers each line of its standard input with one line.

use std::collections::VecDeque;
use std::io::{ErrorKind, Read, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::ioctl_fionbio;
use rustix::process::{Pid, Signal, kill_process_group};

use super::{ANSWERS_IN_TIME, KEEPS_RUNNING, PRINTS_ACTIONS};
use crate::ledger::Violation;

/// Limit on an answer, in bytes.
const LINE_MAX: usize = 4 << 20;
/// A report shows this many bytes of standard error, and this many lines of input and output.
const ERRORS_SHOWN: usize = 2000;
const LINES_SHOWN: usize = 8;

/// Dropping it kills the program and its children.
pub(super) struct Program {
    child: Child,
    /// Kills them if the simulator ends first. Ctrl-C does not reach their process group.
    watchdog: Child,
    stdin: ChildStdin,
    stdout: ChildStdout,
    /// `None` after its end.
    stderr: Option<ChildStderr>,
    patience: Duration,
    errors: Vec<u8>,
    last_lines: VecDeque<String>,
}

impl Program {
    pub(super) fn start(command: &str, patience: Duration) -> Self {
        let mut child = Command::new("sh")
            .args(["-c", command])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .spawn()
            .expect("the shell starts");
        let watchdog = Command::new("sh")
            .args(["-c", &format!("read -r line; kill -9 -{}", child.id())])
            .stdin(Stdio::piped())
            .stderr(Stdio::null())
            .process_group(0)
            .spawn()
            .expect("the shell starts");
        let stdin = child.stdin.take().expect("it is piped");
        let stdout = child.stdout.take().expect("it is piped");
        let stderr = child.stderr.take().expect("it is piped");
        ioctl_fionbio(&stdin, true)
            .and(ioctl_fionbio(&stdout, true))
            .and(ioctl_fionbio(&stderr, true))
            .expect("a pipe can be non-blocking");
        Self {
            child,
            watchdog,
            stdin,
            stdout,
            stderr: Some(stderr),
            patience,
            errors: Vec::new(),
            last_lines: VecDeque::new(),
        }
    }

    pub(super) fn ask(&mut self, line: &str) -> Result<Vec<u8>, Violation> {
        self.remember('>', line);
        // After any other error, the end of the output shows that the program has ended.
        if let Err(error) = self.stdin.write_all(format!("{line}\n").as_bytes())
            && error.kind() == ErrorKind::WouldBlock
        {
            return Err(self.fail(ANSWERS_IN_TIME, "The port does not read its input."));
        }
        let deadline = Instant::now() + self.patience;
        let (mut answer, mut buffer) = (Vec::new(), [0; 8192]);
        while !answer.ends_with(b"\n") {
            let Some(remaining) = deadline.checked_duration_since(Instant::now()) else {
                let problem = format!(
                    "The port did not answer within {:?}. Does it flush its output after each line?",
                    self.patience
                );
                return Err(self.fail(ANSWERS_IN_TIME, &problem));
            };
            self.wait_for_output(remaining);
            match self.stdout.read(&mut buffer) {
                Ok(0) => {
                    let problem = format!("The port ended without an answer ({}).", self.kill());
                    return Err(self.fail(KEEPS_RUNNING, &problem));
                }
                Ok(length) => answer.extend_from_slice(&buffer[..length]),
                Err(_) => self.read_errors(),
            }
            if answer.len() > LINE_MAX {
                return Err(self.fail(PRINTS_ACTIONS, super::TOO_LONG));
            }
        }
        self.remember('<', String::from_utf8_lossy(&answer).trim_end());
        Ok(answer)
    }

    fn wait_for_output(&self, timeout: Duration) {
        let mut pipes = vec![PollFd::new(&self.stdout, PollFlags::IN)];
        pipes.extend(
            self.stderr
                .iter()
                .map(|pipe| PollFd::new(pipe, PollFlags::IN)),
        );
        // After an interruption, the caller waits again.
        let _ = poll(&mut pipes, Timespec::try_from(timeout).ok().as_ref());
    }

    fn read_errors(&mut self) {
        let (errors, limit) = (&mut self.errors, 1 << 20);
        self.stderr
            .take_if(|pipe| matches!(pipe.take(limit).read_to_end(errors), Ok(0)));
        errors.drain(..errors.len().saturating_sub(ERRORS_SHOWN));
    }

    fn remember(&mut self, direction: char, line: &str) {
        if self.last_lines.len() == LINES_SHOWN {
            self.last_lines.pop_front();
        }
        self.last_lines
            .push_back(format!("\n  {direction} {line:.400}"));
    }

    /// Adds to a problem what the program has last read and written.
    pub(super) fn fail(&mut self, property: &'static str, problem: &str) -> Violation {
        self.read_errors();
        let mut evidence = format!("{problem}\nIts last input (>) and output (<):");
        evidence.extend(self.last_lines.drain(..));
        if !self.errors.is_empty() {
            evidence += "\nThe end of its standard error:";
            let errors = String::from_utf8_lossy(&self.errors);
            evidence.extend(errors.lines().map(|line| format!("\n  {line}")));
        }
        Violation::new(
            property,
            evidence.replace(|c: char| c.is_control() && c != '\n', "?"),
        )
    }

    /// Returns the exit status.
    fn kill(&mut self) -> String {
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL); // It may have ended.
        self.child.wait().expect("it is our child").to_string()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.kill();
        let _ = self.watchdog.kill().and_then(|()| self.watchdog.wait());
    }
}
