//! The tester as a whole CI job: it starts the server, loses no result, and lists the failures.

use std::io::{BufRead as _, BufReader, Read as _};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use black_box::{Launch, STD, TempDir};
use rustix::process::{Pid, Signal, kill_process};

use crate::command::Tester;
use crate::hooks::Direction::Up;
use crate::hooks::{closes, frames};
use crate::proxy::{Entry, Proxy};

/// The tester with a server of its own, which keeps fewer messages than the tester assumes.
fn with_start(port: u16, files: &TempDir) -> Command {
    let mut tester = Command::new(env!("CARGO_BIN_EXE_mles-conformance"));
    let server = format!("'{}' --port {port} --limit 150", STD.path().display());
    tester.args([&format!("wss://127.0.0.1:{port}"), "--insecure"]);
    tester.args(["--start", &server]).stderr(Stdio::null());
    tester.env("XDG_DATA_HOME", files.path());
    tester.current_dir(files.path());
    tester
}

fn is_listening(port: u16) -> bool {
    TcpStream::connect(("127.0.0.1", port)).is_ok()
}

#[test]
fn it_starts_and_stops_a_server_and_lists_its_failures() {
    let (port, files) = (black_box::unused_port(), TempDir::new());
    let status = |option| {
        let mut tester = with_start(port, &files);
        tester.args(["--only", "M3.3/newest-messages", "--only", "T2.3"]);
        let output = tester.args([option, "known"]).output().unwrap();
        assert!(!is_listening(port));
        output.status.code()
    };
    assert_eq!(status("--write-except-file"), Some(1));
    let known = std::fs::read_to_string(files.path().join("known")).unwrap();
    assert!(known.starts_with("M3.3/newest-messages  # "), "{known}");
    assert_eq!(known.lines().count(), 1);
    assert_eq!(status("--except-file"), Some(0));
}

#[test]
fn it_refuses_a_taken_port_and_a_command_that_ends() {
    let server = Launch::new(&STD).start();
    Tester::of(server.address()).refuses("--insecure --start true", "already listens");
    let nobody = Tester::of(format!("127.0.0.1:{}", black_box::unused_port()));
    nobody.refuses("--insecure --start false", "ended (exit status: 1)");
}

#[test]
fn a_signal_still_writes_the_reports_and_stops_the_server() {
    let (port, files) = (black_box::unused_port(), TempDir::new());
    files.file("known", "T2.3");
    let mut tester = with_start(port, &files);
    tester.args("--only M3.3/newest-messages --only K1.2 --slow".split(' '));
    tester.args("--junit report --write-except-file known".split(' '));
    let mut tester = tester.stdout(Stdio::piped()).spawn().unwrap();

    // The cases of K1.2 take more than a minute.
    let mut out = BufReader::new(tester.stdout.take().unwrap());
    let mut lines = out.by_ref().lines().map(Result::unwrap);
    assert!(lines.any(|line| line.starts_with("failed: M3.3/newest-messages")));
    kill_process(Pid::from_child(&tester), Signal::TERM).unwrap();
    let mut rest = String::new();
    out.read_to_string(&mut rest).unwrap();

    assert_eq!(tester.wait().unwrap().code(), Some(1), "{rest}");
    assert!(rest.contains("Stopped by a signal"), "{rest}");
    let read = |file| std::fs::read_to_string(files.path().join(file)).unwrap();
    let report = read("report");
    assert!(report.contains("<failure"), "{report}");
    assert!(report.contains("<error message=\"the run was stopped"));
    assert_eq!(read("known"), "T2.3");
    assert!(!is_listening(port));
}

#[test]
fn a_valid_session_that_is_closed_fails_with_its_code() {
    let server = Launch::new(&STD).start();
    let proxy = Proxy::start(server.address(), Entry::default(), || {
        closes(1011, "A bug.", |frame, _| frame.payload == b"hello")
    });
    // The sender is closed while the case only prepares, and waits for another member.
    let said = Tester::of(proxy.addresses()[0]).run("--only M2.2/several-pings --patience 1");
    said.exits(1).has("close 1011").lacks("unclear");
}

#[test]
fn a_header_that_is_refused_for_its_auth_passes_no_other_case() {
    let server = Launch::new(&STD).env("MLES_KEY", "hush").start();
    let proxy = Proxy::start(server.address(), Entry::default(), || {
        frames(Up, |mut frame, wires| {
            let text = String::from_utf8_lossy(&frame.payload).replace(",}", "}");
            if wires.is_header(&frame) && !text.contains("auth") {
                return wires.close_client(4001, "There is no auth.");
            }
            frame.payload = text.into();
            wires.send(Up, frame);
        })
    });
    let tester = Tester::of(proxy.addresses()[0]);
    tester.files.file("key", "hush");
    let cases = "--only H1.2/trailing-comma --only H1.2/array --only H1.2/trailing";
    tester.run(&format!("--key-file key --json report {cases}"));
    assert_eq!(tester.cases_with("status", "fail"), ["H1.2/trailing-comma"]);
    assert_eq!(tester.cases_with("status", "skip"), ["H1.2/array"]);
    assert_eq!(tester.cases_with("status", "pass"), ["H1.2/trailing"]);
}
