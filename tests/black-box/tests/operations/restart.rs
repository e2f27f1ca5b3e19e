//! `mles restart` and SIGUSR2.

use std::fs;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use black_box::{Binary, Launch, Signal, TempDir, request, tcp, unused_port, upgrade};

use super::{ANNA, GUEST, Operated};

black_box::suite!(
    no_request_fails_and_no_message_is_lost,
    a_failed_check_changes_nothing,
    the_program_on_disk_takes_over,
    blocks_survive,
    listeners_follow_the_settings,
    an_upload_finishes_first,
    a_stop_during_a_restart_wins,
    clients_that_return_at_once_all_get_in,
);

black_box::once!(a_program_that_fails_after_its_check_is_reported);

const HEALTH: &[u8] = b"GET /healthz HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n";

/// A server that was started through the symbolic link `program`.
fn start_through_link(binary: &Binary) -> Operated {
    let folder = TempDir::new();
    let link = folder.path().join("program");
    symlink(binary.path(), &link).unwrap();
    Operated::launch(binary, folder, Launch::at(binary, &link), ("", ""))
}

/// Replaces that link with a shell script. `$MLES` is the real program.
fn install(it: &Operated, script: &str) {
    let script = format!(
        "#!/bin/bash\nMLES='{}'\n{script}\n",
        it.binary.path().display()
    );
    let path = it.folder.replace("program", script);
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

fn no_request_fails_and_no_message_is_lost(binary: &Binary) {
    let it = Operated::start(binary, "limit = 100000", "");
    let reader = it.client(ANNA, "sub --retry");
    let is_done = AtomicBool::new(false);
    let sent = thread::scope(|scope| {
        let publisher = scope.spawn(|| {
            let texts = (0..20_000).map(|number| number.to_string());
            let texts = texts.take_while(|_| !is_done.load(Ordering::Relaxed));
            let post = |text: &String| assert_eq!(it.post(ANNA, "club", text).status, 200);
            Vec::from_iter(texts.inspect(post))
        });
        reader.stdout().wait_for("0");
        for count in 1..=4 {
            let mut member = it.server.join("bob", "lobby");
            member.recv_until_settled();
            if count == 4 {
                it.server.signal(Signal::USR2);
            } else {
                assert_eq!(it.column("restart", "keeps_history"), [true]);
            }
            member.expect_close(1012);
            it.server
                .log()
                .wait_for_count(count, "restarted, from version");
        }
        is_done.store(true, Ordering::Relaxed);
        publisher.join().unwrap()
    });
    assert_eq!(it.post(ANNA, "club", "end").status, 200);
    reader.stdout().wait_for("end");
    assert_eq!(
        reader.stdout().lines(),
        [&sent[..], &["end".to_owned()]].concat()
    );
    assert_eq!(it.server.log().count("unknown environment variable"), 0);
}

fn a_failed_check_changes_nothing(binary: &Binary) {
    let it = start_through_link(binary);
    let mut member = it.server.join("bob", "lobby");
    assert!(it.output("restart --check")[0].starts_with("The server can restart"));
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let in_use = format!("metrics = '{}'", taken.local_addr().unwrap());
    let settings = fs::read(it.folder.path().join("mles.toml")).unwrap();
    for (line, error) in [
        ("prot = 1", "prot"),
        ("key-file = 'missing'", "can't read"),
        (&in_use, "the port is in use"),
    ] {
        it.append("mles.toml", line);
        it.run("restart").assert_error(error);
        it.folder.replace("mles.toml", &settings);
    }
    for (script, error) in [
        ("exit 0", "does not support this kind of restart"),
        ("exit 9", "has failed with exit status: 9"),
        (
            r"printf 'crash\033[2J' >&2; exit 9",
            r"has failed: crash\u{1b}[2J",
        ),
    ] {
        install(&it, script);
        it.run("restart").assert_error(error);
    }
    fs::remove_file(it.folder.path().join("program")).unwrap();
    it.run("restart").assert_error("cannot run");
    it.server
        .log()
        .wait_for_count(7, "no restart, the server keeps running");
    member.settle();
}

fn blocks_survive(binary: &Binary) {
    let host = Operated::start(binary, "", "");
    host.output("kick guest --for 2h");
    host.output("kick --address 127.0.0.0/8 --channel lobby");
    host.output("kick --name Eve");
    for command in ["restart --check", "restart", "restart"] {
        assert_eq!(host.column(command, "blocks"), [0]);
    }
    let refused = host.post(GUEST, "club", "hello");
    let wait: u64 = refused.field("Retry-After").unwrap().parse().unwrap();
    assert!((7000..=7200).contains(&wait), "{wait}");
    assert_eq!(
        ["lobby", "club"].map(|channel| host.post(ANNA, channel, "hello").status),
        [429, 200]
    );
    assert_eq!(host.output("kick --lift"), ["Ended 3 blocks."]);
}

fn the_program_on_disk_takes_over(binary: &Binary) {
    let it = start_through_link(binary);
    install(&it, r#"echo $$ > "$0.pid"; exec -a "$0" "$MLES" "$@""#);
    assert_eq!(it.problems(), ["program_changed"]);
    it.output("restart");
    let pid = fs::read_to_string(it.folder.path().join("program.pid")).unwrap();
    assert_eq!(pid.trim(), it.server.id().to_string());
    assert_eq!(it.problems(), [""; 0]);

    // It passes the check, and is gone when the server executes it.
    install(&it, r#"rm "$0"; exec "$MLES" "$@""#);
    it.run("restart")
        .assert_error("the previous program starts again");
    assert_eq!(it.post(ANNA, "club", "still serving").status, 200);
    it.server.log().wait_for(" ERROR restart: cannot execute");
    it.server.expect_errors();
}

fn a_program_that_fails_after_its_check_is_reported(binary: &Binary) {
    let mut it = start_through_link(binary);
    install(
        &it,
        r#"[[ $* = *--check-restart ]] || export MLES_LIMIT=many; exec "$MLES" "$@""#,
    );
    it.run("restart")
        .assert_error("the server is down, because the new program has failed");
    it.server.wait().assert_code(2);
}

fn listeners_follow_the_settings(binary: &Binary) {
    let folder = TempDir::new();
    let (socket, plain) = (
        folder.path().join("plain.sock"),
        format!("127.0.0.1:{}", unused_port()),
    );
    let settings = format!(
        "listen-plain = ['{}', '{plain}']\nmetrics = '127.0.0.1:0'",
        socket.display()
    );
    let it = Operated::launch(binary, folder, Launch::new(binary), (&settings, ""));
    // Each listener's thread opens /dev/null as a spare descriptor, and the check of the history opens the database
    // and its log. Both may happen after the restart has been reported.
    let late = ["/dev/null", "history.db", "history.db-wal"];
    let descriptors = || {
        fs::read_dir(format!("/proc/{}/fd", it.server.id()))
            .unwrap()
            .filter_map(|entry| fs::read_link(entry.ok()?.path()).ok())
            .filter(|target| !late.iter().any(|name| target.ends_with(name)))
            .count()
    };
    it.output("restart");
    let before = descriptors();
    for _ in 0..3 {
        it.output("restart");
    }
    black_box::wait_until("descriptors", descriptors, |count| *count <= before);
    assert_eq!(
        request(tcp::connect(plain.parse::<SocketAddr>().unwrap()), HEALTH).status,
        200
    );

    let config = fs::read_to_string(it.folder.path().join("mles.toml")).unwrap();
    let other = format!("127.0.0.1:{}", unused_port());
    it.folder
        .replace("mles.toml", config.replace(&plain, &other));
    it.output("restart");
    assert!(TcpStream::connect(&plain).is_err());
    assert_eq!(
        request(tcp::connect(other.parse::<SocketAddr>().unwrap()), HEALTH).status,
        200
    );
    assert_eq!(
        request(UnixStream::connect(socket).unwrap(), HEALTH).status,
        200
    );
    assert_eq!(it.server.ask_metrics("GET /metrics").status, 200);
}

/// Starts an upload and a restart, and returns when the restart waits for the upload.
fn begin_upload_and_restart(it: &Operated) -> black_box::Tls {
    let mut upload = it.server.tls();
    let head =
        "PUT /mles/lobby HTTP/1.1\r\nHost: h\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n";
    assert_eq!(upgrade(&mut upload, head.as_bytes()).status, 100);
    it.server.signal(Signal::USR2);
    it.server.log().wait_for("restart: new connections wait");
    upload
}

fn an_upload_finishes_first(binary: &Binary) {
    let it = Operated::start(binary, "", "");
    let mut upload = begin_upload_and_restart(&it);
    let response = upgrade(&mut upload, b"slow");
    assert_eq!(
        (response.status, response.field("Connection")),
        (200, Some("close"))
    );
    drop(upload);
    it.server.log().wait_for("restarted, from version");
    assert_eq!(it.server.history("lobby"), ["slow"]);
}

fn a_stop_during_a_restart_wins(binary: &Binary) {
    let it = Operated::start(binary, "", "");
    let _upload = begin_upload_and_restart(&it);
    let ended = it.server.stop();
    ended.assert_code(0);
    assert!(!ended.stderr.concat().contains("restarted"), "{ended:?}");
}

/// Many more connections wait than `--filelimit` admits.
fn clients_that_return_at_once_all_get_in(binary: &Binary) {
    let plain = format!("127.0.0.1:{}", unused_port());
    let it = Operated::start(
        binary,
        &format!("listen-plain = '{plain}'\nfilelimit = 4"),
        "",
    );
    it.server.signal(Signal::STOP);
    let waiting = [(); 40].map(|()| tcp::connect(plain.parse::<SocketAddr>().unwrap()));
    it.server.signal(Signal::CONT);
    for mut stream in waiting {
        stream.write_all(HEALTH).unwrap();
        let mut status = [0; 12];
        stream.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
    }
}
