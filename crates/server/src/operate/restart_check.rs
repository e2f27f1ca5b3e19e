//! Both sides of `--check-restart`: a server asks the program on disk whether that can replace it.
//!
//! The program checks the settings as for `--check-config`. If they are valid, it prints `mles-handover`, the format of
//! the handover that it reads, and its version.

use std::io::{self, Read};
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use crate::base::variables::{HANDOVER_VARIABLE, LISTENING_VARIABLE};
use crate::config::Exit;
use crate::operate::handover;

const OPTION: &str = "--check-restart";
const MARK: &str = "mles-handover";

const TIMEOUT: Duration = Duration::from_secs(30);

/// The bytes of the check's output that are kept.
const OUTPUT_MAX: usize = 64 << 10;

pub(crate) fn is_requested() -> bool {
    std::env::args_os().any(|argument| argument == OPTION)
}

/// The addresses of the running server, if this process checks a restart.
pub(crate) fn inherited_addresses() -> Option<Vec<SocketAddr>> {
    let list = is_requested().then(|| std::env::var(LISTENING_VARIABLE).unwrap_or_default())?;
    Some(list.split(' ').filter_map(|it| it.parse().ok()).collect())
}

/// Turns the report on the settings into the answer to the server, if one has asked.
pub(crate) fn answer(report: Exit) -> Exit {
    if !is_requested() {
        return report;
    }
    let (format, version) = (handover::VERSION, env!("CARGO_PKG_VERSION"));
    let stdout = (report.code == 0).then(|| format!("{MARK} {format} {version}\n"));
    let errors = report.stderr.split_inclusive('\n');
    Exit {
        code: report.code,
        stdout: stdout.unwrap_or_default(),
        stderr: errors.filter(|line| line.starts_with("error: ")).collect(),
    }
}

/// Runs the check, and returns the program's version.
///
/// # Errors
/// One line that says why the program can't replace this one.
pub(crate) fn run(program: &Path) -> Result<String, String> {
    let shown = program.display();
    let addresses = handover::kept_addresses();
    if addresses.len() > handover::LISTENERS_MAX {
        let most = handover::LISTENERS_MAX;
        return Err(format!("the server listens on more than {most} addresses"));
    }
    let addresses = addresses.iter().flatten().map(ToString::to_string);
    let mut arguments = std::env::args_os();
    let mut command = Command::new(program);
    command
        .arg0(arguments.next().unwrap_or_default())
        .args(arguments)
        .arg(OPTION)
        .env_remove(HANDOVER_VARIABLE)
        .env(LISTENING_VARIABLE, Vec::from_iter(addresses).join(" "));
    let (status, output) =
        output_of(command).map_err(|it| format!("cannot run '{shown}': {it}"))?;
    let is_success = status.success();
    let start = format!("{MARK} {} ", handover::VERSION);
    let version = output.lines().find_map(|line| line.strip_prefix(&start));
    if let Some(version) = version.filter(|_| is_success) {
        return Ok(version.to_owned());
    }
    let errors = output
        .lines()
        .filter_map(|line| line.strip_prefix("error: "));
    let errors = Vec::from_iter(errors).join("; ");
    Err(match (output.contains(OPTION) || is_success, &*errors) {
        (true, _) => format!(
            "'{shown}' does not support this kind of restart: stop the server and start it again"
        ),
        (false, "") if output.trim().is_empty() => format!("'{shown}' has failed with {status}"),
        (false, "") => format!("'{shown}' has failed: {:.200}", output.trim()),
        (false, _) => errors,
    })
}

/// How the command has ended, and what it has written to both streams.
fn output_of(mut command: Command) -> io::Result<(ExitStatus, String)> {
    // Unlike a pipe, a socket has a timeout.
    let (mut ours, theirs) = UnixStream::pair()?;
    ours.set_read_timeout(Some(Duration::from_millis(100)))?;
    let (stdout, stderr) = (OwnedFd::from(theirs.try_clone()?), OwnedFd::from(theirs));
    let mut child = command
        .stdin(Stdio::null())
        .stdout(stdout)
        .stderr(stderr)
        .spawn()?;
    drop(command);
    let (deadline, mut output, mut buffer) = (Instant::now() + TIMEOUT, Vec::new(), [0; 4096]);
    while Instant::now() < deadline {
        let status = child.try_wait()?;
        match (ours.read(&mut buffer), status) {
            (Ok(count @ 1..), _) if output.len() < OUTPUT_MAX => output.extend(&buffer[..count]),
            (Ok(1..), _) => {}
            (_, Some(status)) => {
                return Ok((status, String::from_utf8_lossy(&output).into_owned()));
            }
            (_, None) => std::thread::sleep(Duration::from_millis(1)),
        }
    }
    child.kill()?;
    child.wait()?;
    Err(io::Error::other(format!(
        "it has not finished within {TIMEOUT:?}"
    )))
}
