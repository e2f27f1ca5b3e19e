//! `--check-config`: what it prints, and what it finds.

use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use rcgen::{CertificateParams, KeyPair, date_time_ymd};

use super::*;
use crate::settings::tests::{cases, read_and_check};
use crate::test_dir::TestDir;

/// Noon of 2029-12-30.
const NOW: Duration = Duration::from_secs(1_893_326_400);

fn check(args: &str, env: &[(&str, &str)]) -> Exit {
    check_with(args, env, &|_| Vec::new())
}

fn check_with(args: &str, env: &[(&str, &str)], look: &dyn Fn(&Settings) -> Vec<Obstacle>) -> Exit {
    let args = format!("mles {args}");
    let (settings, found) = read_and_check(args.split_whitespace().map(OsString::from), &|name| {
        let value = env.iter().find(|(key, _)| *key == name);
        value.map(|(_, value)| value.into())
    });
    let variables = env.iter().map(|(name, value)| (name.into(), value.into()));
    let now = SystemTime::UNIX_EPOCH + NOW;
    let mut exit = super::check(&settings, found, variables, now, look);
    // The last line says whether it is all right, and is not repeated in each test.
    if exit.code == 0 {
        let valid = match exit.stderr.matches("warning: ").count() {
            0 => "configuration is valid".to_owned(),
            1 => "configuration is valid, with 1 warning".to_owned(),
            count => format!("configuration is valid, with {count} warnings"),
        };
        let rest = exit.stdout.strip_suffix(&format!("\n{valid}\n"));
        exit.stdout = rest.unwrap_or_else(|| panic!("{exit:?}")).to_owned();
    }
    assert!(!exit.stdout.contains("configuration is valid"));
    exit
}

/// The value of a setting with its origin.
fn row(exit: &Exit, key: &str) -> String {
    let mut rows = exit.stdout.lines().map(|line| line.split_whitespace());
    let row = rows.find_map(|mut words| (words.next() == Some(key)).then_some(words));
    row.unwrap_or_else(|| panic!("{key} in {}", exit.stdout))
        .collect::<Vec<_>>()
        .join(" ")
}

#[test]
fn every_setting_has_its_line() {
    let exit = check("", &[]);
    assert_eq!((exit.code, &exit.stderr[..]), (0, ""));
    let keys: Vec<&str> = exit
        .stdout
        .lines()
        .map(|line| line.split(' ').next().unwrap())
        .filter(|key| !["config", "key", "peer-key"].contains(key))
        .collect();
    let all: Vec<_> = table::all().map(|setting| setting.key).collect();
    assert_eq!(keys, all);
    let table = [
        ("config", "none"),
        ("listen", "127.0.0.1:8077, [::1]:8077"),
        ("tls-cert", "none"),
        ("key", "not set"),
        ("peer", "none"),
        ("peer-key", "not set"),
        ("open-peering", "false"),
        ("limit", "200"),
        ("history-bytes", "64MiB"),
        ("ping-interval", "24s"),
        ("max-sessions", "80% of the file descriptor limit"),
        ("rate-limit", "0"),
        ("log-format", "text"),
    ];
    for (key, value) in table {
        assert_eq!(row(&exit, key), format!("{value} (default)"));
    }
    let mut columns = exit.stdout.lines().map(|line| line.find('('));
    let first = columns.next().unwrap();
    assert!(columns.all(|column| column == first), "{}", exit.stdout);
}

#[test]
fn each_value_says_where_it_comes_from() {
    let dir = TestDir::new();
    let text = "limit = 1\nport = 2\noutbox = 8192\n\nheader-timeout = '90s'\n";
    let path = dir.file("m.toml", text).display().to_string();
    let env = [
        ("MLES_CONFIG", &path[..]),
        ("MLES_PORT", "6"),
        ("MLES_LIMIT", "7"),
        ("MLES_KEY", "hush"),
    ];
    let exit = check("--limit 5", &env);
    assert_eq!((exit.code, &exit.stderr[..]), (0, ""));
    for (key, expected) in [
        ("config", "FILE (MLES_CONFIG)"),
        ("limit", "5 (--limit)"),
        ("port", "6 (MLES_PORT)"),
        ("outbox", "8KiB (FILE:3)"),
        ("header-timeout", "90s (FILE:5)"),
        ("key", "set (MLES_KEY)"),
    ] {
        assert_eq!(row(&exit, key).replace(&path, "FILE"), expected);
    }
    assert!(!exit.stdout.contains("hush"));
}

#[test]
fn finds_every_mistake_and_shows_the_values_all_the_same() {
    let dir = TestDir::new();
    let text = "limit = 'x'\ntls-cert = 'c.pem'\ntls-key = 'k.pem'\nkey-file = 'secret'\n";
    let path = dir.file("m.toml", text).display().to_string();
    dir.file("secret", "\n");
    let args = format!("--config {path} --outbox 1");
    let exit = check(&args, &[("MLES_LIMT", "5")]);
    let shown = exit
        .stderr
        .replace(&dir.path().display().to_string(), "DIR");
    let shown: Vec<_> = shown.lines().map(|line| line.split(" '").next()).collect();
    let expected = [
        "warning: unknown environment variable MLES_LIMT: see mles --help",
        "warning: DIR/m.toml:4: key-file: every user of this machine can read",
        "error: DIR/m.toml:1: limit:",
        "error: --outbox: 1 is out of range: give 4KiB to 1GiB",
        "error: DIR/m.toml:4: key-file: the first line of",
        "error: DIR/m.toml:2: tls-cert: can't read",
    ];
    assert_eq!((exit.code, shown), (2, expected.map(Some).to_vec()));
    assert_eq!(row(&exit, "limit"), format!("? ({path}:1)"));
    assert_eq!(row(&exit, "port"), "443 (default)");
}

/// What it prints below the values, and on stderr. `@` is the directory of the files, and `…` stands for any end.
#[test]
fn files_and_peers() {
    let dir = TestDir::new();
    let private = |name: &str, content: &str| {
        let path = dir.file(name, content);
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o640)).unwrap();
    };
    for (name, year) in [("good", 4000), ("old", 2001), ("soon", 2030)] {
        let mut params = CertificateParams::new(["localhost".to_owned()]).unwrap();
        params.not_after = date_time_ymd(year, 1, 1);
        let key = KeyPair::generate().unwrap();
        let pem = params.self_signed(&key).unwrap().pem();
        private(name, &pem);
        private(&format!("{name}-key"), &key.serialize_pem());
        private(&format!("{name}-twice"), &pem.repeat(2));
    }
    private("secret", "hush\n");
    private(
        "peers",
        "# ours\nwss://two.example:8077\n\nwss://one.example\n",
    );
    private("no-peers", "# none yet\n");
    private(
        "bad-peers",
        "wss://two.example\nws://three.example\nfo ur\n",
    );
    let at = format!("{}/", dir.path().display());
    for case in cases(include_str!("tests.txt")) {
        let args = case
            .args
            .replace('@', &at)
            .replace("FINGERPRINT", &"ab".repeat(32));
        let exit = check(&args, &case.env);
        let (_, below) = exit.stdout.split_once("\n\n").unwrap_or_default();
        let lines = format!("{below}\n{}", exit.stderr).replace(&at, "@");
        let lines: Vec<_> = lines.lines().filter(|line| !line.is_empty()).collect();
        assert_eq!(lines.len(), case.expected.len(), "{args}: {lines:#?}");
        for (line, expected) in lines.iter().zip(&case.expected) {
            match expected.strip_suffix('…') {
                Some(start) => assert!(line.starts_with(start), "{line}"),
                None => assert_eq!(line, expected),
            }
        }
        assert_eq!(exit.code == 2, exit.stderr.contains("error: "));
        assert!(!exit.stdout.contains("hush") && !exit.stderr.contains("hush"));
    }
}

/// Relative names start from the file's directory, others are as they are.
#[test]
fn names_of_files_in_the_file() {
    let dir = TestDir::new();
    let text = "tls-cert = ['sub/c.pem', 'd.pem']\ntls-key = ['/k.pem', '/l.pem']\n";
    let path = dir.file("m.toml", text).display().to_string();
    let exit = check(&format!("--config {path}"), &[("MLES_KEY_FILE", "f")]);
    let at = |name| dir.path().join(name).display().to_string();
    let expected = format!("{}, {} ({path}:1)", at("sub/c.pem"), at("d.pem"));
    assert_eq!(row(&exit, "tls-cert"), expected);
    assert_eq!(row(&exit, "tls-key"), format!("/k.pem, /l.pem ({path}:2)"));
    assert_eq!(row(&exit, "shared-key-file"), "f (MLES_KEY_FILE)");
    assert_eq!(row(&exit, "key"), "set (key-file)");
}

/// Each says where the setting was written. A port in use is no mistake; and where there is one in the settings,
/// the addresses are not looked at.
#[test]
fn addresses() {
    let obstacle = |key, expected| Obstacle {
        key,
        what: format!("{key} can't be"),
        expected,
    };
    let in_use = || vec![obstacle("port", true)];
    let impossible = || vec![obstacle("listen", false), obstacle("metrics", false)];
    let dir = TestDir::new();
    let path = dir.file("m.toml", "listen = '::1'\n").display().to_string();
    let file = format!("--config {path}");
    let port = "error: --port: 'x' is not a whole number: give 0 to 65535\n";
    let in_file = "error: FILE:1: listen: listen can't be\nerror: MLES_METRICS: metrics can't be\n";
    let both = "error: listen (default): listen can't be\nerror: --metrics: metrics can't be\n";
    let table: [(&str, &[_], Vec<_>, u8, &str); 5] = [
        (
            "",
            &[],
            in_use(),
            0,
            "note: port (default): port can't be\n",
        ),
        ("-p 1", &[], in_use(), 0, "note: --port: port can't be\n"),
        ("--metrics 1", &[], impossible(), 2, both),
        (&file, &[("MLES_METRICS", "1")], impossible(), 2, in_file),
        ("-p x", &[], impossible(), 2, port),
    ];
    for (args, env, obstacles, code, stderr) in table {
        let exit = check_with(args, env, &|_| obstacles.clone());
        let found = exit.stderr.replace(&path, "FILE");
        assert_eq!((exit.code, &found[..]), (code, stderr), "{args}");
    }
}

/// The password of the backbone is in no output.
#[test]
fn backbone() {
    let variables = [("MLES_BACKBONE", "valkeys://:hush@db.example")];
    let Exit { stdout, stderr, .. } = check("", &variables);
    let line = "backbone rediss://db.example:6379 (MLES_BACKBONE): good if its certificate";
    assert!(stdout.contains(line), "{stdout}");
    assert!(!format!("{stdout}{stderr}").contains("hush"), "{stdout}");
    let Exit { stderr, .. } = check("--backbone redis://:hush@db.example", &[]);
    assert!(stderr.contains("--backbone: without TLS"), "{stderr}");
    assert!(!stderr.contains("hush"), "{stderr}");
    let Exit { stdout, .. } = check("--backbone redis://localhost", &[]);
    assert!(stdout.contains("without TLS, on this machine"), "{stdout}");
}
