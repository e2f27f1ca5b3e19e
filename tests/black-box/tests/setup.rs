//! `mles setup`, and the links that `mles invite` prints afterwards.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use black_box::{Binary, Ended, Launch, TempDir, Terminal, Tool, header, unused_port};

black_box::suite!(
    three_commands_give_a_closed_server_and_a_link,
    the_options_of_serve_override_the_settings,
);

black_box::once!(
    a_former_address_is_reported_and_one_command_changes_it,
    a_corrected_name_points_to_the_earlier_key,
    the_commands_in_the_banner_of_a_closed_server_work,
    the_address_selects_the_certificate_and_appears_in_later_links,
    existing_files_are_only_extended,
    a_failure_changes_nothing,
    a_start_without_the_configuration_warns,
    a_container_publishes_the_port_of_the_link,
    only_a_terminal_gets_a_qr_code,
);

fn run(binary: &Binary, line: &str, variables: &[(&str, &str)]) -> Ended {
    Tool::start(binary, &Vec::from_iter(line.split(' ')), variables).wait()
}

fn run_with(binary: &Binary, line: &str, config: &str, data: &TempDir) -> Ended {
    let data = data.path().to_str().unwrap();
    run(
        binary,
        line,
        &[("MLES_CONFIG", config), ("XDG_DATA_HOME", data)],
    )
}

#[track_caller]
fn link(ended: &Ended) -> &str {
    ended.assert_code(0);
    assert_eq!(ended.stdout.len(), 1, "{ended:?}");
    &ended.stdout[0]
}

/// The two commands that the setup has printed, without the program's name.
fn next_commands(ended: &Ended) -> [&str; 2] {
    let commands = ended
        .stderr
        .iter()
        .filter_map(|line| line.strip_prefix("    ")?.split_once(' '));
    Vec::from_iter(commands.map(|(_, arguments)| arguments))
        .try_into()
        .unwrap()
}

fn three_commands_give_a_closed_server_and_a_link(binary: &Binary) {
    let (folder, port) = (TempDir::new(), unused_port());
    let line = format!(
        "setup localhost:{port} --name Zoë --config {}/new/mles.toml",
        folder.path().display()
    );
    let home = Arc::new(TempDir::new());
    let variables = [("XDG_DATA_HOME", home.path().to_str().unwrap())];
    let setup = run(binary, &line, &variables);
    let own = link(&setup);
    let [start, invite] = next_commands(&setup);
    let server = Launch::new(binary)
        .home(&home)
        .line(&format!("{start} --port {port} --limit 1"))
        .start();
    let invited = run(binary, invite, &variables);
    server.log().wait_for("keys reloaded: added bob");
    server.assert_refuses(header("eve", "family"), 4001);

    let friend = link(&invited);
    for rest in ["one", "two", "--channel ~AAAAAAAAAAAAAAAAAAAAAA pairing"] {
        run(binary, &format!("pub {friend} {rest}"), &[]).assert_code(0);
    }
    let archived = run(binary, &format!("sub {own} --history --since 1h"), &[]);
    assert_eq!(archived.stdout, ["one", "two"]);
    let keys = folder.path().join("new/keys");
    assert_eq!(fs::metadata(&keys).unwrap().permissions().mode() & 0o77, 0);
    assert!(
        fs::read_to_string(keys)
            .unwrap()
            .contains("+list+moderate  family,server,*  name=Zoë")
    );

    let other = run(binary, &line.replace("/new/", "/other/"), &[]);
    assert!(
        other
            .stderr
            .concat()
            .contains("first stop the other program"),
        "{other:?}"
    );
    let again = run(binary, &line, &variables);
    assert_eq!(link(&again), own);
    assert!(next_commands(&again)[0].starts_with("restart"), "{again:?}");
}

fn the_options_of_serve_override_the_settings(binary: &Binary) {
    let folder = TempDir::new();
    let config = folder.file("mles.toml", "limit = 7\noutbox = '8KiB'");
    let serve = |options: &str| run_with(binary, &format!("serve {options}"), &config, &folder);

    let checked = serve("-l 5 --ntfy true --check-config");
    checked.assert_code(0);
    let rows = Vec::from_iter(
        checked
            .stdout
            .iter()
            .map(|row| Vec::from_iter(row.split_whitespace())),
    );
    let in_file = format!("({config}:2)");
    for row in [
        ["limit", "5", "(--limit)"],
        ["ntfy", "true", "(--ntfy)"],
        ["outbox", "8KiB", &in_file],
    ] {
        assert!(rows.contains(&row.to_vec()), "{row:?}: {checked:?}");
    }
    serve("--limit many").assert_code(2);
    serve("--limt 5").assert_code(2);
}

fn the_address_selects_the_certificate_and_appears_in_later_links(binary: &Binary) {
    for (before, domain, setting, page) in [
        ("", "https://Example.org/", "domains", "example.org/mles/"),
        (
            "",
            "192.168.1.20",
            "tls-self-signed",
            "192.168.1.20:8077/mles/",
        ),
        ("", "a.ts.net", "tls-self-signed", "a.ts.net:8077/mles/"),
        (
            "",
            "a.speedport.ip",
            "tls-self-signed",
            "a.speedport.ip:8077/mles/",
        ),
        ("", "fd00::1", "tls-self-signed", "[fd00::1]:8077/mles/"),
        (
            "",
            "nas.local:9000",
            "tls-self-signed",
            "nas.local:9000/mles/",
        ),
        (
            "listen-plain = '127.0.0.1:8080'",
            "example.org/chat",
            "public-url",
            "example.org/chat/",
        ),
    ] {
        let folder = TempDir::new();
        let config = folder.file("mles.toml", before);
        for line in [&format!("setup {domain} --name A"), "invite bob -c a"] {
            let ended = run(binary, line, &[("MLES_CONFIG", &config)]);
            assert!(
                link(&ended).starts_with(&format!("https://{page}#")),
                "{ended:?}"
            );
        }
        let text = fs::read_to_string(config).unwrap();
        for key in ["domains", "tls-self-signed", "public-url"] {
            assert_eq!(
                text.contains(&format!("\n{key} = ")),
                key == setting,
                "{text}"
            );
        }
    }
}

fn existing_files_are_only_extended(binary: &Binary) {
    let folder = TempDir::new();
    let before = [
        "keep = '7d'\r\nkeys = 'friends' # mine",
        "all - read news # open",
    ];
    let paths = [
        folder.file("mles.toml", before[0]),
        folder.file("friends", before[1]),
    ];
    let variables = [("MLES_CONFIG", &*paths[0])];
    let setup = run(binary, "setup localhost --name A", &variables);
    assert!(
        setup.stderr.concat().contains("still admits strangers"),
        "{setup:?}"
    );
    for (path, before) in paths.iter().zip(before) {
        assert!(
            fs::read_to_string(path)
                .unwrap()
                .starts_with(&before.replace('\r', ""))
        );
    }
    let report = run(binary, "--check-config", &variables).stdout.concat();
    for expected in [
        "keeps messages for 7d",
        "120/m",
        "as 'A'",
        "configuration is valid",
    ] {
        assert!(report.contains(expected), "{expected}: {report}");
    }
}

fn a_failure_changes_nothing(binary: &Binary) {
    for (name, content, reason) in [
        ("mles.toml", "prot = 1", "prot"),
        (
            "mles.toml",
            "domains = 'other.example'",
            "domains does not match",
        ),
        ("mles.toml", "listen = '127.0.0.1'", "listen does not match"),
        ("mles.toml", "keys = 'missing/keys'", "can't write to"),
        ("mles.toml", "keys = 'mles.toml'", "also be the key file"),
        ("mles.toml", "# mine", "can't write to stdout"),
        ("keys", "half a line", "line 1"),
        (
            "keys",
            "anna anna-0123456789 read a name=A",
            "a key of anna",
        ),
    ] {
        let folder = TempDir::new();
        let path = folder.file(name, content);
        for (config, reason) in [
            ("mles.toml", reason),
            ("a/b/mles.toml", "can't write to stdout"),
        ] {
            let config = folder.path().join(config);
            let args = [
                "setup",
                "example.org",
                "--name",
                "A",
                "--config",
                config.to_str().unwrap(),
            ];
            let ended = Tool::with_stdout(
                binary,
                &args,
                &[],
                File::create("/dev/full").unwrap().into(),
            )
            .wait();
            assert!(
                ended.stderr[0].starts_with("error: ") && ended.stderr[0].contains(reason),
                "{ended:?}"
            );
        }
        assert_eq!(fs::read_to_string(path).unwrap(), content);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "{content}");
    }
}

fn a_start_without_the_configuration_warns(binary: &Binary) {
    let home = Arc::new(TempDir::new());
    let option = format!("--config {}/mles/mles.toml", home.path().display());
    run(binary, &format!("setup localhost --name A {option}"), &[]).assert_code(0);
    let server = Launch::new(binary).home(&home).start();
    server.wait_for_warning(&["requires no key", &option]);
    let variables = [("XDG_DATA_HOME", home.path().to_str().unwrap())];
    let notes = run(binary, "--check-config", &variables).stderr.concat();
    assert!(notes.contains("the settings from mles setup"), "{notes}");
}

fn a_container_publishes_the_port_of_the_link(binary: &Binary) {
    for (domain, host, ports) in [
        ("example.org", "example.org", "443:8443"),
        ("localhost", "localhost:8443", "127.0.0.1:8443:8443"),
    ] {
        let folder = TempDir::new();
        let config = folder.file("mles.toml", "");
        let image = [
            ("MLES_IN_CONTAINER", "1"),
            ("MLES_PORT", "8443"),
            ("MLES_CONFIG", &config),
        ];
        run(binary, "setup --name A", &image).assert_code(2);
        let setup = run(binary, &format!("setup {domain} --name A"), &image);
        assert!(
            link(&setup).starts_with(&format!("https://{host}/")),
            "{setup:?}"
        );
        assert!(
            next_commands(&setup)[0].contains(&format!("--publish {ports} ")),
            "{setup:?}"
        );
    }
}

fn only_a_terminal_gets_a_qr_code(binary: &Binary) {
    // The first two rows of a finder pattern, after a quiet zone of four modules.
    const CORNER: &str = "    █▀▀▀▀▀█ ";
    let folder = TempDir::new();
    let args = [
        "invite",
        "bob",
        "-c",
        "a",
        "--keys",
        &folder.file("keys", ""),
    ];
    let terminal = Terminal::start(env!("CARGO_BIN_EXE_foreground"), binary, &args);
    terminal.screen().wait_for(CORNER);
    let second = [&args[..], &["--name", "Robert"]].concat();
    let piped = Tool::start(binary, &second, &[]).wait();
    assert!(link(&piped).is_ascii() && !piped.stderr.concat().contains(CORNER));
}

fn the_commands_in_the_banner_of_a_closed_server_work(binary: &Binary) {
    let folder = TempDir::new();
    let server = Launch::new(binary)
        .line(&format!("--keys {}", folder.file("keys", "#")))
        .start();
    let arguments = |label| {
        let line = server.stdout().wait_for(label).replace('\'', "");
        Vec::from_iter(line.split_whitespace().skip(2)).join(" ")
    };
    let invited = run(binary, &arguments("Invitations"), &[]);
    server.log().wait_for("keys reloaded: added bob");
    let talk = arguments("Terminal").replace("INVITATION_LINK", link(&invited));
    run(binary, &talk.replacen("talk", "sub --history", 1), &[]).assert_code(0);
}

fn a_corrected_name_points_to_the_earlier_key(binary: &Binary) {
    let folder = TempDir::new();
    let config = folder.file("mles.toml", "");
    let [_, second] = ["Alcie", "Alice"].map(|name| {
        run(
            binary,
            &format!("setup localhost --name {name} --config {config}"),
            &[],
        )
    });
    assert!(
        second
            .stderr
            .concat()
            .contains(&format!("revoke alcie --config {config}")),
        "{second:?}"
    );
}

fn a_former_address_is_reported_and_one_command_changes_it(binary: &Binary) {
    for (before, old, new, warns) in [
        ("", "10.213.77.91", "nas.local", true),
        ("", "example.org", "example.net", false),
        (
            "public-url = '10.213.77.91:8077'",
            "10.213.77.91",
            "nas.local",
            false,
        ),
    ] {
        let folder = TempDir::new();
        let config = folder.file("mles.toml", before);
        let run = |line: &str| run_with(binary, line, &config, &folder);
        let expected = link(&run(&format!("setup {old} --name A"))).replace(old, new);
        let shown = run("invite a --show");
        assert_eq!(
            shown.stderr.concat().contains("setup --change-address"),
            warns,
            "{shown:?}"
        );
        run(&format!("setup {new} --name A")).assert_code(2);
        assert_eq!(
            link(&run(&format!("setup {new} --change-address"))),
            expected
        );
        assert_eq!(link(&run("invite a --show")), expected);
    }

    let folder = TempDir::new();
    let config = folder.file("mles.toml", "");
    let run = |line: &str| run_with(binary, line, &config, &folder);
    let at_home = link(&run("setup 10.213.77.91 --name A")).to_owned();
    let fields = at_home
        .split('&')
        .filter(|field| !field.starts_with("pin="));
    let public = Vec::from_iter(fields)
        .join("&")
        .replace("10.213.77.91:8077", "example.org");
    assert_eq!(link(&run("setup example.org --change-address")), public);
    assert_eq!(link(&run("setup 10.213.77.91 --change-address")), at_home);

    let config = folder.file("public.toml", "");
    let run = |line: &str| self::run(binary, line, &[("MLES_CONFIG", &config)]);
    run("setup example.org --name A").assert_code(0);
    let moved = run("setup localhost --change-address");
    assert!(
        moved.stderr.concat().contains("Removed the former address"),
        "{moved:?}"
    );
}
