//! No start gives a stranger the messages that were stored behind keys, and no website reaches a local server.

use std::fs;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use black_box::{Binary, EMBEDDED, Launch, Response, Server, TempDir, Tool, unused_port};

use crate::invited::machine::Machine;

black_box::suite!(
    no_start_of_a_set_up_server_gives_a_stranger_a_message,
    a_local_server_without_keys_refuses_other_websites,
);

black_box::once!(
    backups_replicas_and_damaged_files_stay_closed,
    a_restart_without_the_keys_is_refused,
    the_replica_of_an_open_server_takes_over_without_keys,
);

fn ask(server: &Server, line: &str, fields: &str, body: &str) -> Response {
    let length = body.len();
    server.request(format!(
        "{line} HTTP/1.0\r\nHost: localhost\r\n{fields}Content-Length: {length}\r\n\r\n{body}"
    ))
}

fn read_without_key(server: &Server) -> Response {
    ask(server, "GET /mles/family/messages?before=now", "", "")
}

#[track_caller]
fn assert_refused(launch: Launch) {
    let ended = launch.line("--port 0").run();
    assert!(!ended.status.success(), "{ended:?}");
    let error = ended.stderr.concat();
    assert!(
        error.contains("stored behind keys") && error.contains("mles serve"),
        "{error}"
    );
}

fn no_start_of_a_set_up_server_gives_a_stranger_a_message(binary: &Binary) {
    let (home, port) = (Arc::new(TempDir::new()), unused_port());
    let folder = home.path().join("mles").display().to_string();
    let (config, file) = (
        format!("{folder}/mles.toml"),
        format!("{folder}/history.db"),
    );
    let variables = [
        ("XDG_DATA_HOME", home.path().to_str().unwrap()),
        ("MLES_CONFIG", &config),
    ];
    let setup = ["setup", &format!("localhost:{port}"), "--name", "Alice"];
    let link = Tool::start(binary, &setup, &variables)
        .wait()
        .stdout
        .concat();
    let key = link
        .split(['#', '&'])
        .find(|field| field.starts_with("key="))
        .unwrap();
    let launch = |binary| Launch::new(binary).home(&home);

    let with_settings = [
        launch(binary).line(&format!("--config {config}")),
        launch(binary).env("MLES_CONFIG", &config),
        launch(binary)
            .env("MLES_IN_CONTAINER", "1")
            .env("MLES_HISTORY_FILE", &file)
            .line(&format!("--config {config}")),
        launch(&EMBEDDED).line(&format!("--keys {folder}/keys --keep forever")),
    ];
    for launch in with_settings {
        let server = launch.start();
        assert_eq!(
            ask(&server, &format!("POST /mles/family?{key}"), "", "4711").status,
            200
        );
        assert_eq!(read_without_key(&server).status, 401);
        server.stop().assert_code(0);
    }

    assert_refused(launch(binary).line("--keep 1y"));
    assert_refused(launch(binary).line(&format!("--history-file {file}")));
    assert_refused(
        launch(binary)
            .env("MLES_IN_CONTAINER", "1")
            .env("MLES_HISTORY_FILE", &file),
    );
    assert_refused(launch(&EMBEDDED).line(&format!("--history-file {file}")));
    assert!(
        !read_without_key(&launch(binary).start())
            .text()
            .contains("4711")
    );

    let keys = home.file("open-keys", "public - read+write *\n");
    let opened = launch(binary)
        .line(&format!("--keep forever --keys {keys}"))
        .start();
    assert_eq!(
        read_without_key(&opened)
            .text()
            .matches(r#""4711""#)
            .count(),
        4
    );
}

fn backups_replicas_and_damaged_files_stay_closed(binary: &Binary) {
    let home = Machine::empty(binary);
    let (server, _) = home.start_main();
    let (spare, replica) = home.add_replica("spare");
    let backup = home.back_up();
    replica.stop().assert_code(0);
    server.stop().assert_code(0);
    let restored = Machine::empty(binary);
    restored.output(&format!("restore {backup}"));
    let damaged = fs::File::options()
        .write(true)
        .open(home.path("history.db"));
    damaged.unwrap().write_all_at(&[0xff; 16], 0).unwrap();

    for machine in [&spare, &restored, &home] {
        let file = machine.path("history.db");
        assert_refused(Launch::new(binary).line(&format!("--history-file {}", file.display())));
    }
    spare.start_on(0).stop().assert_code(0);
}

fn a_restart_without_the_keys_is_refused(binary: &Binary) {
    let open = "keep = 'forever'\ncontrol = 'control'\n";
    let home = Machine::with_settings(binary, &format!("{open}shared-key-file = 'key'\n"));
    fs::write(home.path("key"), "a shared key for everyone").unwrap();
    let server = home.start_on(0);
    fs::write(home.path("mles.toml"), open).unwrap();

    home.run("restart").assert_error("stored behind keys");
    assert_eq!(read_without_key(&server).status, 401);
    server.expect_errors();
}

fn the_replica_of_an_open_server_takes_over_without_keys(binary: &Binary) {
    let port = unused_port();
    let home = Machine::with_settings(binary, &format!("keep = 'forever'\nport = {port}\n"));
    let server = home.start_on(port);
    let invitation = home.output("replica add spare");
    let spare = Machine::empty(binary);
    spare.accept(invitation).assert_code(0);
    let replica = spare.start_on(0);
    assert_eq!(ask(&server, "POST /mles/family", "", "4711").status, 200);
    home.wait_for_copy("spare", "current");
    home.wait_until_protected();
    home.destroy(server);
    replica.stop().assert_code(0);

    spare.output("restore --take-over");
    assert!(read_without_key(&spare.start_on(0)).text().contains("4711"));
}

/// T2.7, Q1.4
fn a_local_server_without_keys_refuses_other_websites(binary: &Binary) {
    let statuses = |server: &Server, origin: &str| {
        let origin = format!("Origin: {origin}");
        let upgrade = black_box::session_request(&[&origin]);
        let post = ask(
            server,
            "POST /mles/lobby",
            &format!("{origin}\r\n"),
            "hello",
        );
        [
            black_box::upgrade(&mut server.tls(), &upgrade).status,
            post.status,
        ]
    };
    let local = Server::start(binary, "");
    assert_eq!(statuses(&local, "https://news.example"), [403, 403]);
    assert_eq!(statuses(&local, "null"), [403, 403]);
    assert_eq!(statuses(&local, "http://localhost:3000"), [101, 200]);

    let folder = TempDir::new();
    let keys = folder.file("keys", "public - read+write *\n");
    for line in [&format!("--keys {keys}"), "--trusted-proxy 127.0.0.1"] {
        assert_eq!(
            statuses(&Server::start(binary, line), "https://news.example"),
            [101, 200]
        );
    }
}
