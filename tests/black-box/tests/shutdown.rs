//! How the process ends.

use std::io::{ErrorKind, IsTerminal, Write, pipe};
use std::net::TcpStream;
use std::thread;
use std::time::Duration;

use black_box::{
    Binary, Launch, Message, Server, Signal, header, request, session_request, suite, terminal,
    upgrade,
};

suite! {
    everybody_is_told,
    clients_that_do_not_answer,
    a_sleeping_client_and_a_slow_upload_are_not_waited_for,
    a_second_signal,
    no_newcomers,
    a_log_that_nobody_reads,
    a_terminal_that_is_closed,
}

/// What the log says if the server has not waited for all sessions.
const IMPATIENT: &str = "in time";

/// X1.8, X1.1: 1012 to sessions in every state, exit code 0.
pub(crate) fn everybody_is_told(binary: &Binary) {
    for signal in [Signal::TERM, Signal::INT] {
        let mut server = Server::start(binary, "--probe-timeout 1h");
        let mut member = server.join("alice", "end");
        let opened = server.open();
        let mut newcomer = server.open();
        newcomer.send(header("alice", "end"));
        member.expect_ping();
        server.signal(signal);
        for mut client in [opened, newcomer, member] {
            client.expect_close(1012);
        }
        server.wait().assert_code(0);
        assert_eq!(server.log().count(IMPATIENT), 0);
    }
}

/// A terminal after Ctrl-S, or a log driver that is stuck, delays neither the members nor the end.
fn a_log_that_nobody_reads(binary: &Binary) {
    let (unread, log) = pipe().unwrap();
    let mut others = log.try_clone().unwrap();
    let filling = thread::spawn(move || while others.write_all(&[b'\n'; 4096]).is_ok() {});
    let launch = Launch::new(binary).log_to(log).env("RUST_LOG", "trace");
    let mut server = launch.start();
    for _ in 0..20 {
        server.signal(Signal::USR1);
        assert_eq!(server.get("/healthz").status, 200);
    }
    let (mut alice, mut bob) = server.join_two("end");
    alice.send("hello");
    bob.expect(["hello"]);
    server.signal(Signal::TERM);
    [alice, bob]
        .iter_mut()
        .for_each(|client| client.expect_close(1012));
    server.wait().assert_code(0);
    drop(unread);
    filling.join().unwrap();
}

/// SIGHUP has a server look for new files, but ends one whose terminal is gone: nobody could stop it any more.
fn a_terminal_that_is_closed(binary: &Binary) {
    let (screen, stderr) = terminal();
    let same = stderr.try_clone().unwrap();
    let mut server = Launch::new(binary).log_to(stderr).start();
    server.signal(Signal::HUP);
    assert_eq!(server.get("/healthz").status, 200);
    drop(screen);
    // A process that another test starts has it until it runs its program.
    while same.is_terminal() {
        thread::sleep(Duration::from_millis(1));
    }
    server.signal(Signal::HUP);
    server.wait().assert_code(0);
}

/// X1.7: it ends although one never answers the close frame, and the socket of another does not even take it.
pub(crate) fn clients_that_do_not_answer(binary: &Binary) {
    let mut server = Server::start(binary, "");
    let silent = server.join("silent", "end");
    let stalled = server.join_narrow("stalled", "end");
    let mut alice = server.join("alice", "end");
    (0..2).for_each(|_| alice.send(Message::binary(vec![0; 16 << 20])));
    alice.settle();
    server.signal(Signal::TERM);
    alice.expect(["silent", "stalled"].map(|uid| header(uid, "end")));
    alice.expect_close(1012);
    server.wait().assert_code(0);
    assert_eq!(
        server.log().count(IMPATIENT),
        0,
        "the server finishes its own work"
    );
    drop((silent, stalled));
}

/// The port is closed until the process has ended, so the server does not use up its time for such clients. Q3.1
fn a_sleeping_client_and_a_slow_upload_are_not_waited_for(binary: &Binary) {
    let mut server = Server::start(binary, "");
    let mut sleeping = server.join("phone", "end");
    let mut upload = server.tls();
    let head =
        "PUT /mles/c HTTP/1.1\r\nHost: h\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n";
    assert_eq!(upgrade(&mut upload, head.as_bytes()).status, 100);
    server.signal(Signal::TERM);
    server.wait().assert_code(0);
    assert_eq!(server.log().count(IMPATIENT), 0);
    assert_eq!(upgrade(&mut upload, b"").status, 503);
    let last = sleeping.next_frame();
    assert!(matches!(last, Message::Close(Some(close)) if u16::from(close.code) == 1012));
}

/// It does not wait for anybody then.
fn a_second_signal(binary: &Binary) {
    let mut server = Server::start(binary, "--stop-timeout 1m");
    let client = server.delay_shutdown();
    server.signal(Signal::TERM);
    server.log().wait_for("stopping");
    // One that comes at once is the first one again, as `timeout` sends it.
    while server.log().count("second signal: exiting at once") == 0 {
        server.signal(Signal::INT);
        thread::sleep(Duration::from_millis(20));
    }
    server.wait();
    drop(client);
}

/// X1.10: while it ends it takes no connections, and an upgrade under way gets 503, as does who asks
/// how it is.
fn no_newcomers(binary: &Binary) {
    let mut server = Server::start(binary, "--stop-timeout 1m");
    let stays = server.delay_shutdown();
    let (late, probe) = (server.tls(), server.tls());
    server.signal(Signal::TERM);
    server.log().wait_for("stopping");
    let response = request(late, &session_request(&[]));
    assert_eq!(response.status, 503);
    assert!(response.field("Retry-After").is_some());
    let response = request(probe, b"GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n");
    assert_eq!(response.status, 503);
    let refused = TcpStream::connect(server.address()).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
    drop(stays);
    server.wait().assert_code(0);
}
