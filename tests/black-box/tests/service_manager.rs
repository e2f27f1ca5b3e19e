//! What systemd is told, by a socket in its place.

use std::os::unix::net::UnixDatagram;
use std::process::Command;

use black_box::{Binary, Certificate, DEADLINE, Launch, Server, Signal, TempDir, suite};

suite! {
    start_reload_and_stop,
    nobody_to_tell,
    the_unit_reloads_or_fails,
}

/// The next message, line by line.
fn told(socket: &UnixDatagram) -> Vec<String> {
    let mut buffer = [0; 4096];
    let count = socket.recv(&mut buffer).unwrap();
    let text = String::from_utf8(buffer[..count].to_vec()).unwrap();
    text.lines().map(str::to_owned).collect()
}

/// READY=1 when it listens, a reload with its time, and STOPPING=1.
fn start_reload_and_stop(binary: &Binary) {
    let dir = TempDir::new();
    let path = dir.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    socket.set_read_timeout(Some(DEADLINE)).unwrap();
    let launch = Launch::new(binary).env("NOTIFY_SOCKET", path.to_str().unwrap());
    let mut server = launch.start();
    let ready = told(&socket);
    let status = format!("STATUS={}", server.stdout().wait_for("mles listens on "));
    assert_eq!(ready, ["READY=1", &status]);
    // Whoever reads the log of a service is another user, and does not know the certificate.
    server.stdout().wait_for("#channel=lobby&pin=");
    server.signal(Signal::HUP);
    // systemd 253 and newer want to know when the reload began, by the clock that they use.
    let reloading = told(&socket);
    let [state, time] = &reloading[..] else {
        panic!("{reloading:?}");
    };
    let time = time.strip_prefix("MONOTONIC_USEC=").unwrap();
    assert_eq!(
        (&state[..], time.parse::<u64>().is_ok()),
        ("RELOADING=1", true)
    );
    assert_eq!(told(&socket), ["READY=1"]);
    server.signal(Signal::TERM);
    assert_eq!(told(&socket), ["STOPPING=1"]);
    server.wait().assert_code(0);
    assert_eq!(server.log().count(" WARN "), 0);
}

/// A socket that is gone is warned of, and the server serves all the same.
fn nobody_to_tell(binary: &Binary) {
    let server = Server::start(binary, "NOTIFY_SOCKET=/no/such/socket");
    server.wait_for_warning(&["NOTIFY_SOCKET", "No such file"]);
    server.assert_serves();
}

/// The commands of `examples/systemd/mles.service`: a reload shows the new certificate, or fails.
fn the_unit_reloads_or_fails(binary: &Binary) {
    let dir = TempDir::new();
    let place = dir.path().to_str().unwrap();
    for folder in ["etc", "mles"] {
        std::fs::create_dir(dir.path().join(folder)).unwrap();
    }
    let unit = include_str!("../../../examples/systemd/mles.service")
        .replace("/etc/mles", &format!("{place}/etc"))
        .replace("%t", place)
        .replace("/usr/local/bin/mles", binary.path().to_str().unwrap());
    let lines = |key: &str| -> Vec<_> {
        let lines = unit.lines().filter_map(|line| line.strip_prefix(key));
        lines.map(|line| line.trim_start_matches('+')).collect()
    };
    let variables = lines("Environment=MLES_")[0];
    let variables = format!("MLES_{variables} MLES_LISTEN=127.0.0.1:0");
    // As systemd does: one after the other, as long as each succeeds.
    let run = |key: &str, server: &str| {
        lines(key).iter().all(|command| {
            let mut shell = Command::new("sh");
            let variables = variables.split(' ').filter_map(|it| it.split_once('='));
            shell
                .args(["-c", command])
                .envs(variables)
                .env("MAINPID", server);
            shell.output().unwrap().status.success()
        })
    };
    let renew = || {
        let certificate = Certificate::new(&["localhost"]);
        dir.file("etc/chain.pem", &certificate.pem);
        dir.file("etc/private.pem", &certificate.key);
        certificate.fingerprint()
    };
    let first = renew();
    dir.file("etc/key", "secret\n");
    assert!(run("ExecStartPre=", ""));
    let server = Launch::new(binary).line(&variables).start();
    server.log().wait_for(&first);
    let id = server.id().to_string();
    let second = renew();
    assert!(run("ExecReload=", &id));
    server.log().wait_for(&second);
    // A key of another certificate.
    renew();
    dir.file("etc/private.pem", &Certificate::new(&["localhost"]).key);
    assert!(!run("ExecReload=", &id));
    server.wait_for_warning(&["the old certificate stays in use"]);
}
