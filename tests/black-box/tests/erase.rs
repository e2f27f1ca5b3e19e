//! `mles erase`, and the control socket through which it reaches a server.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixListener;
use std::path::{Path, PathBuf};

use black_box::{Binary, Ended, Launch, Server, Signal, TempDir, Terminal, Tool};

black_box::suite!(deletes_from_memory_and_file,);

black_box::shared!(
    refuses_without_a_terminal,
    keeps_messages_that_arrive_during_the_question,
    the_socket_belongs_to_one_live_server,
    a_long_path_is_only_a_warning,
    a_peer_that_gets_no_deletions_is_named,
);

black_box::once!(an_incomplete_deletion_is_an_error);

fn default_socket(server: &Server) -> PathBuf {
    let name = format!("mles/control-{}.sock", server.address().port());
    server.home().path().join(name)
}

/// Runs the command as the server's user. With the port, it does not look for other servers on this machine.
fn erase(binary: &Binary, server: &Server, options: &str) -> Ended {
    let line = format!("erase --port {} {options}", server.address().port());
    let home = server.home().path().to_str().unwrap();
    let args = Vec::from_iter(line.split(' '));
    Tool::start(binary, &args, &[("XDG_DATA_HOME", home)]).wait()
}

fn say(server: &Server, name: &str, channel: &str, text: &str) {
    let mut client = server.join(name, channel);
    client.send_and_settle(text);
    client.leave();
}

fn is_on_disk(folder: &Path, text: &str) -> bool {
    fs::read_dir(folder).unwrap().any(|file| {
        let bytes = fs::read(file.unwrap().path()).unwrap_or_default();
        bytes.windows(text.len()).any(|it| it == text.as_bytes())
    })
}

/// V3.1
fn deletes_from_memory_and_file(binary: &Binary) {
    let folder = TempDir::new();
    let options = format!("--history-file {}/history.db", folder.path().display());
    let server = Server::start(binary, &options);
    say(&server, "alice", "club", "marmalade");
    say(&server, "alice\u{200b}", "club", "saxophone");
    say(&server, "alice\u{200b}", "lobby", "pineapple");

    let filter = r"--name alice\u{200b} --channel club --since 1h --yes";
    let ended = erase(binary, &server, filter);
    ended.assert_code(0);
    assert_eq!(ended.stdout[1], "Deleted 1 message on 1 channel.");
    let logged = r#"erase name="alice\u{200b}" channel="club""#;
    server.log().wait_for_all(&[logged, "deleted 1 message"]);
    assert_eq!(server.history("club"), ["marmalade"]);
    assert!(!is_on_disk(folder.path(), "saxophone"));

    let again = erase(binary, &server, filter);
    again.assert_code(0);
    assert_eq!(again.stdout[1], "Deleted 0 messages.");

    server.stop().assert_code(0);
    let server = Server::start(binary, &options);
    assert_eq!(server.history("club"), ["marmalade"]);
    assert_eq!(server.history("lobby"), ["pineapple"]);
}

fn refuses_without_a_terminal(binary: &Binary) {
    let server = Server::start(binary, "");
    say(&server, "alice", "club", "hello");
    let ended = erase(binary, &server, "--name alice");
    ended.assert_code(1);
    assert!(ended.stdout[0].starts_with("Found 1 message"), "{ended:?}");
    assert!(ended.stderr.concat().contains("add --yes"), "{ended:?}");
    erase(binary, &server, "--yes").assert_code(2);
    assert_eq!(server.history("club"), ["hello"]);
}

fn keeps_messages_that_arrive_during_the_question(binary: &Binary) {
    let server = Server::start(binary, "");
    say(&server, "alice", "club", "counted");
    let socket = default_socket(&server);
    let args = ["erase", "-c", "club", "--control", socket.to_str().unwrap()];
    let ask = || {
        let terminal = Terminal::start(env!("CARGO_BIN_EXE_foreground"), binary, &args);
        terminal.screen().wait_for("Found 1 message on 1 channel");
        terminal
    };
    let mut declined = ask();
    declined.type_in("\r");
    declined.expect_exit(1);
    assert_eq!(server.history("club"), ["counted"]);

    let mut confirmed = ask();
    say(&server, "bob", "club", "later");
    confirmed.type_in("y\r");
    confirmed.expect_exit(0);
    assert_eq!(server.history("club"), ["later"]);
}

fn the_socket_belongs_to_one_live_server(binary: &Binary) {
    let mut killed = Server::start(binary, "");
    let socket = default_socket(&killed);
    let mode = fs::metadata(&socket).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    killed.signal(Signal::KILL);
    killed.wait();
    assert!(socket.exists());

    let path = socket.to_str().unwrap();
    let start = || Launch::new(binary).args(&["--control", path]).start();
    let owner = start();
    let other = start();
    other.wait_for_warning(&[
        "Commands can't reach the server",
        "another server is using it",
    ]);
    other.stop().assert_code(0);
    say(&owner, "alice", "club", "hello");
    let args = ["erase", "--name", "alice", "--yes", "--control", path];
    Tool::start(binary, &args, &[]).wait().assert_code(0);
    assert!(owner.history("club").is_empty());

    owner.stop().assert_code(0);
    assert!(!socket.exists());
    let ended = Tool::start(binary, &args, &[]).wait();
    ended.assert_error("cannot reach a server");
}

fn a_long_path_is_only_a_warning(binary: &Binary) {
    let folder = TempDir::new();
    let path = folder.path().join("x".repeat(120));
    let server = Server::start(binary, &format!("--control {}", path.display()));
    server.wait_for_warning(&["Commands can't reach the server", "too long"]);
    server.assert_serves();
}

/// V5.1
fn a_peer_that_gets_no_deletions_is_named(binary: &Binary) {
    let upper = Server::start(binary, "--open-peering");
    let launch = Launch::new(binary).below(&[&upper]);
    let lower = launch.without("MLES_PEER_KEY").start();
    let (mut alice, _bob) = lower.join_across(&upper, "club");
    alice.send_and_settle("marmalade");

    let ended = erase(binary, &lower, "--channel club --yes");
    ended.assert_code(1);
    let error = ended.stderr.last().unwrap();
    assert!(
        error.contains("cannot pass the deletion to the peer "),
        "{ended:?}"
    );
    assert!(!ended.stdout.concat().contains("Deleted"), "{ended:?}");
    assert!(lower.history("club").is_empty());
    erase(binary, &upper, "--channel club --yes").assert_code(1);
    erase(binary, &upper, "--channel club --yes").assert_code(1);
}

/// The test plays the server, whose explanation contains terminal controls.
fn an_incomplete_deletion_is_an_error(binary: &Binary) {
    let folder = TempDir::new();
    let path = folder.path().join("socket");
    let listener = UnixListener::bind(&path).unwrap();
    let args = ["erase", "guest", "-y", "--control", path.to_str().unwrap()];
    for (field, expected) in [
        ("not_stored", "has not stored the deletion"),
        ("not_rewritten", "has not rewritten its history file"),
    ] {
        let listener = listener.try_clone().unwrap();
        std::thread::spawn(move || {
            let count = r#"{"messages":2,"channels":1,"newest":5}"#;
            let outcome = format!(r#"{{"deleted":{count},"{field}":"full\u001b[2J\nDeleted"}}"#);
            for reply in [count, &outcome] {
                let (mut stream, _) = listener.accept().unwrap();
                BufReader::new(&stream)
                    .read_line(&mut String::new())
                    .unwrap();
                writeln!(stream, r#"{{"ok":{reply}}}"#).unwrap();
            }
        });
        let ended = Tool::start(binary, &args, &[]).wait();
        ended.assert_code(1);
        let error = ended.stderr.last().unwrap();
        assert!(error.contains(expected), "{ended:?}");
        assert!(error.ends_with(r"full\u{1b}[2J\nDeleted"), "{ended:?}");
        assert!(!ended.stdout.concat().contains("Deleted"), "{ended:?}");
    }
}
