//! The operator's path: the commands find the server of `mles setup`, and its problems arrive as alerts.

use std::fs;
use std::process::Command;
use std::sync::Arc;

use black_box::{Binary, Ended, Launch, Log, TempDir, Tool, unused_port};
use rustix::process::Signal;
use serde_json::{Value, json};

black_box::suite!(a_failed_backup_becomes_an_alert_without_a_path,);

black_box::once!(
    #[ignore = "needs curl"]
    the_printed_commands_work_on_another_machine,
    the_operator_is_offered_new_channels_and_gains_nothing,
    an_invitation_warns_if_the_server_does_not_use_it,
    only_an_invitation_to_older_messages_explains_from,
    the_operator_reads_a_feed_and_grants_it,
    the_list_of_keys_shows_their_state_and_no_secret,
    every_command_finds_the_server_by_its_settings,
    a_command_reaches_no_other_server_than_the_named_one,
    the_check_covers_the_file_of_the_setup,
    messages_expire_only_if_the_operator_has_chosen_an_age,
);

/// A user's home directory after `mles setup`.
struct Home {
    binary: Binary,
    folder: Arc<TempDir>,
    setup: Ended,
}

impl Home {
    /// `settings` may contain `HOME`.
    fn new(binary: &Binary, settings: &str) -> Self {
        let folder = Arc::new(TempDir::new());
        let settings = settings.replace("HOME", folder.path().to_str().unwrap());
        fs::create_dir(folder.path().join("mles")).unwrap();
        folder.file(
            "mles/mles.toml",
            format!("port = {}\n{settings}\n", unused_port()),
        );

        let launch = Launch::new(binary).home(&folder);
        let setup = launch.line("setup localhost --name Alice").run();
        setup.assert_code(0);
        Self {
            binary: *binary,
            folder,
            setup,
        }
    }

    fn start(&self, line: &str) -> Tool {
        let home = self.folder.path().to_str().unwrap();
        let arguments = Vec::from_iter(line.split(' '));
        Tool::start(&self.binary, &arguments, &[("XDG_DATA_HOME", home)])
    }

    #[track_caller]
    fn run(&self, line: &str) -> Ended {
        let ended = self.start(line).wait();
        ended.assert_code(0);
        ended
    }

    fn serve(&self) -> Tool {
        let server = self.start("serve");
        wait_until_ready(server.stdout());
        server
    }

    fn keys(&self) -> Vec<Value> {
        let lines = self.run("keys --json").stdout;
        Vec::from_iter(lines.iter().map(|line| line.parse().unwrap()))
    }
}

fn wait_until_ready(stdout: &Log) {
    stdout.wait_for("mles listens on ");
}

fn a_failed_backup_becomes_an_alert_without_a_path(binary: &Binary) {
    let home = Home::new(binary, "backup = 'HOME/disk/backups'");
    home.folder.file("disk", "This is no directory.");
    let _server = home.serve();

    let link = &home.setup.stdout[0];
    assert!(link.contains("more=server"), "{link}");
    let alert = home.run(&format!("sub {link} --channel server --count 1 --json"));
    let alert: Value = alert.stdout[0].parse().unwrap();
    let text = alert["payload"].as_str().unwrap();
    assert!(
        text.starts_with("**The daily backup has failed**"),
        "{text}"
    );
    assert!(
        text.ends_with("(priority high)") && !text.contains('/'),
        "{text}"
    );

    let status = home.start("status").wait();
    status.assert_code(1);
    assert!(
        status.stdout[0].starts_with("The server has 1 warning"),
        "{status:?}"
    );
}

fn the_printed_commands_work_on_another_machine(binary: &Binary) {
    let home = Home::new(binary, "");
    let start = format!("    {} serve", binary.path().display());
    assert!(home.setup.stderr.contains(&start), "{:?}", home.setup);
    let _server = home.serve();

    let invited = home.run("invite cron --channel it's --write");
    let commands = invited.stderr.iter().filter_map(|line| {
        let command = line
            .strip_prefix("To send: ")
            .or(line.strip_prefix("Or: "))?;
        Some(
            command
                .replace("LINK", &invited.stdout[0])
                .replace("MESSAGE", "'-3,5 °C'"),
        )
    });

    let other_home = TempDir::new();
    let programs = binary.path().parent().unwrap().to_owned();
    for command in commands {
        assert!(!command.contains("--insecure"), "{command}");
        let output = Command::new("sh")
            .args(["-c", &command])
            .env_clear()
            .env("HOME", other_home.path())
            .env(
                "PATH",
                format!("{}:{}", programs.display(), std::env::var("PATH").unwrap()),
            )
            .output();
        let output = output.expect("sh runs");
        assert!(output.status.success(), "{command}: {output:?}");
    }

    let link = &home.setup.stdout[0];
    let received = home.run(&format!("sub {link} --channel it's --history"));
    assert_eq!(received.stdout, ["-3,5 °C"; 2]);
}

fn the_operator_is_offered_new_channels_and_gains_nothing(binary: &Binary) {
    let home = Home::new(binary, "");
    home.run("invite helper --channel house.* --moderate");
    home.run("invite grafana --channel alerts,house.pump,jobs.* --write");
    home.run("invite bob --channel family,pZhxyBw61LxBTgUD508ZWw");
    home.run("grant bob --channel kids");

    let keys = home.keys();
    let expected = json!(["family", "server", "*", "alerts", "house.pump", "kids"]);
    assert_eq!(keys[0]["channels"], expected);
    assert_eq!(keys[1]["channels"], json!(["house.*"]));

    let removal = home.start("grant alice --channel * --remove").wait();
    assert!(
        removal.stderr.concat().contains("alice still moderates"),
        "{removal:?}"
    );
}

fn an_invitation_warns_if_the_server_does_not_use_it(binary: &Binary) {
    let home = Home::new(binary, "");
    let folder = home.folder.path().display();
    fs::copy(format!("{folder}/mles/keys"), format!("{folder}/other")).unwrap();
    let server = home.start(&format!(
        "--config {folder}/mles/mles.toml --keys {folder}/other"
    ));
    wait_until_ready(server.stdout());

    let invited = home.run("invite bob --channel family");
    assert!(
        invited.stderr.concat().contains("another key file"),
        "{invited:?}"
    );
}

fn only_an_invitation_to_older_messages_explains_from(binary: &Binary) {
    let home = Home::new(binary, "history-file = 'history.db'");
    let explains = |who_and_channel: &str| {
        let invited = home.run(&format!("invite {who_and_channel}"));
        invited.stderr.concat().contains("--from now")
    };
    assert!(!explains("bob -c family"));

    let server = home.serve();
    home.run(&format!("pub {} hello", home.setup.stdout[0]));
    assert!(explains("carol -c fam*"));
    assert!(!explains("dave -c garden"));

    drop(server);
    assert!(explains("erin -c family"));
}

fn the_operator_reads_a_feed_and_grants_it(binary: &Binary) {
    let home = Home::new(binary, "");
    let _server = home.serve();
    let own = &home.setup.stdout[0];
    home.run(&format!("pub {own} --channel house.hall 21.5"));
    let feed = |link: &str| format!("sub {link} --feed house.* --last 1 --history");
    assert_eq!(home.run(&feed(own)).stdout, ["house.hall: 21.5"]);

    let bob = home.run("invite bob -c family,house.*").stdout.remove(0);
    home.start(&feed(&bob)).wait().assert_error("may not list");
    home.run("grant bob -c house.* --list");
    assert_eq!(home.run(&feed(&bob)).stdout, ["house.hall: 21.5"]);
    assert_eq!(home.run("invite bob --show").stdout, [bob]);
}

fn the_list_of_keys_shows_their_state_and_no_secret(binary: &Binary) {
    let home = Home::new(binary, "");
    home.run("invite guest --channel family --read --until 2999-01-31");
    home.run("invite lost --channel family");
    home.start("revoke lost").wait().assert_code(3);
    let file = home.folder.path().join("mles/keys");
    let content =
        fs::read_to_string(&file).unwrap() + "old secret-0123456789abcdef read a 2020-02-29\n";
    fs::write(file, &content).unwrap();

    let states = home
        .keys()
        .into_iter()
        .map(|key| json!([key["who"], key["state"], key["expires"]]));
    let expected = json!([
        ["alice", "valid", null],
        ["guest", "valid", "2999-01-31"],
        ["lost", "revoked", null],
        ["old", "expired", "2020-02-29"]
    ]);
    assert_eq!(Value::from_iter(states), expected);

    let shown = [home.run("keys").stdout, home.run("keys --json").stdout]
        .concat()
        .concat();
    assert!(
        shown.contains("expires 2999-01-31") && shown.contains("read+write+list+moderate"),
        "{shown}"
    );
    for line in content.lines().filter(|line| !line.starts_with('#')) {
        let key = line.split_whitespace().nth(1);
        assert!(key.is_none_or(|key| !shown.contains(key)), "{shown}");
    }
}

fn every_command_finds_the_server_by_its_settings(binary: &Binary) {
    let home = Home::new(
        binary,
        "control = 'HOME/other.sock'\nhistory-file = 'h.db'\nbackup = 'HOME/backups'",
    );
    let mut server = home.serve();
    for line in [
        "who",
        "erase --channel a --yes",
        "history",
        "backup",
        "restart",
    ] {
        home.run(line);
    }

    let config = format!("{}/mles/mles.toml", home.folder.path().display());
    Tool::start(binary, &["who", "--config", &config], &[])
        .wait()
        .assert_code(0);
    Tool::start(binary, &["who"], &[("MLES_CONFIG", &config)])
        .wait()
        .assert_code(0);

    // A command for a stopped server must not reach another one.
    server.signal(Signal::TERM);
    server.wait().assert_code(0);
    let _other = Launch::new(binary).home(&home.folder).start();
    home.start(&format!("kick alice --config {config}"))
        .wait()
        .assert_code(1);
}

fn a_command_reaches_no_other_server_than_the_named_one(binary: &Binary) {
    for settings in ["", "control = 'HOME/same.sock'"] {
        let home = Home::new(binary, &format!("history-file = 'h.db'\n{settings}"));
        let folder = home.folder.path().to_str().unwrap();
        let settings = fs::read_to_string(format!("{folder}/mles/mles.toml")).unwrap();
        let port = settings.lines().next().unwrap().replace("port = ", "");
        let copy = home.folder.file("mles/copy.toml", &settings);
        let typo = format!("{folder}/mles/cpoy.toml");
        let _server = home.serve();
        home.run(&format!(
            "pub {} recipe --channel family",
            home.setup.stdout[0]
        ));

        let socket = format!("{folder}/same.sock");
        for (options, variable, code) in [
            (format!(" --config {copy}"), ("MLES_CONFIG", ""), 1),
            (format!(" --config {copy}"), ("MLES_CONTROL", &socket), 1),
            (
                format!(" --config {copy} --port {port}"),
                ("MLES_CONFIG", ""),
                1,
            ),
            (String::new(), ("MLES_CONFIG", &copy), 1),
            (String::new(), ("MLES_CONFIG", &typo), 2),
        ] {
            let line = format!("erase --channel family --yes{options}");
            let variables = [("XDG_DATA_HOME", folder), variable];
            Tool::start(binary, &Vec::from_iter(line.split(' ')), &variables)
                .wait()
                .assert_code(code);
        }
        let messages = home.run("messages --channel family").stdout;
        assert!(messages.concat().contains("recipe"));
    }
}

fn the_check_covers_the_file_of_the_setup(binary: &Binary) {
    let home = Home::new(binary, "");
    home.run("--check-config");
    home.folder.file("mles/mles.toml", "backups = '/mnt'");
    let checked = home.start("--check-config").wait();
    checked.assert_code(2);
    assert!(checked.stderr.concat().contains("backups: no such setting"));
}

fn messages_expire_only_if_the_operator_has_chosen_an_age(binary: &Binary) {
    let packaged = include_str!("../../../packaging/mles.toml");
    for (settings, expected) in [
        ("", "forever"),
        (packaged, "forever"),
        ("keep = '1y'", "1y"),
    ] {
        let home = Home::new(binary, settings);
        let report = home.run("--check-config").stdout;
        let keep = report.iter().find(|line| line.starts_with("keep "));
        assert!(
            keep.is_some_and(|line| line.contains(expected)),
            "{report:?}"
        );
    }
}
