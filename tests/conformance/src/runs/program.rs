//! A program that gets a run on its standard input, and answers each line.

use std::io::{self, BufRead as _, BufReader, Read, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel, sync_channel};
use std::thread;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::Value;

use super::report::printable;

/// Limit on a line of standard output, in bytes.
const LINE_MAX: u64 = 4 << 20;

/// How much of the end of standard error is kept, in bytes.
const ERRORS_MAX: usize = 2000;

/// How long to wait for the end of standard error after the program was killed.
const ERRORS_WAIT: Duration = Duration::from_secs(2);

/// The actions of one line, or how the program failed, as the end of a sentence.
pub(super) type Answer = Result<Vec<Value>, String>;

/// Dropping it kills the program and its children.
#[derive(Debug)]
pub(super) struct Program {
    child: Child,
    lines: Receiver<Vec<u8>>,
    errors: Receiver<Vec<u8>>,
}

impl Program {
    /// The program gets the whole run at once, so it need not flush its output after each line.
    pub(super) fn start(mut command: Command, run: &[String]) -> io::Result<Self> {
        let pipe = Stdio::piped;
        command.stdin(pipe()).stdout(pipe()).stderr(pipe());
        let mut child = command.process_group(0).spawn()?;
        let pipes = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let (Some(mut stdin), Some(stdout), Some(stderr)) = pipes else {
            return Err(io::Error::other("the program has no pipes"));
        };
        let input = run.join("\n") + "\n";
        // If the program stops reading, its missing answers show that.
        thread::spawn(move || drop(stdin.write_all(input.as_bytes())));
        let (line_sender, lines) = sync_channel(16);
        thread::spawn(move || {
            let mut stdout = BufReader::new(stdout);
            loop {
                let mut line = Vec::new();
                let read = (&mut stdout)
                    .take(LINE_MAX + 1)
                    .read_until(b'\n', &mut line);
                if !matches!(read, Ok(1..)) || line_sender.send(line).is_err() {
                    break;
                }
            }
        });
        let (error_sender, errors) = channel();
        thread::spawn(move || drop(error_sender.send(read_end(stderr))));
        Ok(Self {
            child,
            lines,
            errors,
        })
    }

    pub(super) fn answer(&self, patience: Duration) -> Answer {
        let line = self
            .lines
            .recv_timeout(patience)
            .map_err(|error| match error {
                RecvTimeoutError::Timeout => format!("did not answer within {patience:?}"),
                RecvTimeoutError::Disconnected => "ended its output without an answer".to_owned(),
            })?;
        if line.len() as u64 > LINE_MAX {
            return Err(format!("printed a line of more than {LINE_MAX} bytes"));
        }
        let actions = serde_json::from_slice::<Vec<Value>>(&line).ok();
        actions
            .filter(|all| all.iter().all(Value::is_object))
            .ok_or_else(|| {
                let line = printable(String::from_utf8_lossy(&line).trim_end());
                format!("printed something other than a JSON array of objects: {line}")
            })
    }

    /// Ends the program, and returns the last lines of its standard error.
    pub(super) fn errors(&self) -> Vec<String> {
        self.kill();
        let bytes = self.errors.recv_timeout(ERRORS_WAIT).unwrap_or_default();
        Vec::from_iter(String::from_utf8_lossy(&bytes).lines().map(printable))
    }

    fn kill(&self) {
        let _ = kill_process_group(Pid::from_child(&self.child), Signal::KILL);
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.kill();
        let _ = self.child.wait();
    }
}

fn read_end(mut stream: impl Read) -> Vec<u8> {
    let (mut end, mut buffer) = (Vec::new(), [0; 4096]);
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        end.extend_from_slice(&buffer[..length]);
        end.drain(..end.len().saturating_sub(ERRORS_MAX));
    }
    end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_silent_program_is_reported() {
        let mut command = Command::new("sleep");
        command.arg("600");
        let program = Program::start(command, &["{}".to_owned()]).unwrap();
        let problem = program.answer(Duration::from_millis(1)).unwrap_err();
        assert_eq!(problem, "did not answer within 1ms");
    }
}
