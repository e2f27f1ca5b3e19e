//! A panic on a background thread ends the program, and stops an embedded server.
//!
//! The log injects the panic: it fails at the first line from the thread for keys.
#![expect(clippy::unwrap_used, reason = "a test may panic")]

use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

use runtime_smol::host::Server;
use tempfile::tempdir;
use tracing_subscriber::layer::{Context, Layer};
use tracing_subscriber::prelude::*;

const IS_PROGRAM: &str = "PANICS_IS_PROGRAM";

struct Injection;

impl<S: tracing::Subscriber> Layer<S> for Injection {
    fn on_event(&self, _: &tracing::Event<'_>, _: Context<'_, S>) {
        let thread = std::thread::current();
        assert!(
            thread.name() != Some("mles-keys") || std::thread::panicking(),
            "injected"
        );
    }
}

fn main() -> ExitCode {
    tracing_subscriber::registry().with(Injection).init();
    if std::env::var_os(IS_PROGRAM).is_some() {
        return runtime_smol::program::main();
    }
    // This program has no ignored tests, and none that a filter could name.
    if std::env::args()
        .skip(1)
        .all(|argument| argument == "--include-ignored")
    {
        the_program_exits();
        an_embedded_server_stops_and_reports_it();
    }
    ExitCode::SUCCESS
}

fn write_key(file: &Path, label: &str) {
    std::fs::write(
        file,
        format!("{label} {label}-0123456789abcdef read+write *\n"),
    )
    .unwrap();
}

fn options(keys: &Path) -> [&str; 4] {
    write_key(keys, "first");
    ["--listen", "127.0.0.1:0", "--keys", keys.to_str().unwrap()]
}

fn wait_until(mut is_done: impl FnMut() -> bool) -> bool {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !is_done() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(20));
    }
    is_done()
}

fn the_program_exits() {
    let folder = tempdir().unwrap();
    let keys = folder.path().join("keys");
    let mut program = Command::new(std::env::current_exe().unwrap())
        .args(options(&keys))
        .env(IS_PROGRAM, "1")
        .env("XDG_DATA_HOME", folder.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut banner = BufReader::new(program.stdout.take().unwrap()).lines();
    banner.next().unwrap().unwrap();

    write_key(&keys, "second");
    if !wait_until(|| program.try_wait().unwrap().is_some()) {
        program.kill().unwrap();
    }
    assert_eq!(program.wait().unwrap().code(), Some(101));
}

fn an_embedded_server_stops_and_reports_it() {
    let folder = tempdir().unwrap();
    let keys = folder.path().join("keys");
    let server = Server::start(options(&keys)).unwrap();
    assert_eq!(server.failure(), None);

    write_key(&keys, "second");
    assert!(wait_until(
        || TcpStream::connect(server.addresses()[0]).is_err()
    ));
    let expected = "the thread mles-keys has panicked";
    assert_eq!(server.failure(), Some(expected));
    assert_eq!(server.stop(), Err(expected.to_owned()));
}
