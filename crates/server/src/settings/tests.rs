//! Which layer wins, and what becomes of the values.

use std::ffi::OsString;
use std::num::NonZeroU32;
use std::time::Duration;

use mles_common::io::address::Address;
use mles_common::io::file::NamedFile;
use mles_sansio::Key;
use rustls::pki_types::ServerName;

use super::behind_proxy::PlainAddress;
use super::*;
use crate::base::variables::Env;
use crate::config::check::Check;
use crate::config::table::Setting;
use crate::config::variables::unknown_variables;
use crate::config::{Exit, options, table};
use crate::peers::backbone_address::EngineAddress;
use crate::peers::config::NamedUrl;
use crate::test_dir::TestDir;

mod archive;
mod former_keys;
mod mistakes;
mod pages;
mod warnings;

fn load_os(args: &[OsString], env: &[(&str, OsString)]) -> Result<Settings, Exit> {
    let args = std::iter::once("mles".into()).chain(args.iter().cloned());
    let env = |name: &str| {
        env.iter()
            .find(|(key, _)| *key == name)
            .map(|(_, value)| value.clone())
    };
    load_config(args, &env)
}

/// The settings, whichever file they come from.
pub(crate) fn load_config(
    args: impl Iterator<Item = OsString>,
    env: &dyn Fn(&str) -> Option<OsString>,
) -> Result<Settings, Exit> {
    Settings::load(args, env).map(|settings| Settings {
        file: None,
        ..settings
    })
}

fn load(args: &str, env: &[(&str, &str)]) -> Result<Settings, Exit> {
    let args: Vec<OsString> = args.split_whitespace().map(OsString::from).collect();
    let env: Vec<(&str, OsString)> = env
        .iter()
        .map(|(name, value)| (*name, value.into()))
        .collect();
    load_os(&args, &env)
}

/// The configuration of a file with this text.
fn load_text(text: &str) -> Settings {
    let dir = TestDir::new();
    let path = dir.file("mles.toml", text).display().to_string();
    let settings = read_settings(&format!("--config {path}"), &[]);
    Settings {
        file: None,
        ..settings.unwrap()
    }
}

/// The settings with the defaults in place of mistakes, and what was found.
pub(crate) fn read_and_check(
    args: impl Iterator<Item = OsString>,
    env: Env<'_>,
) -> (Settings, Check) {
    let mut check = Check::of_server(&options::parse(args).unwrap(), env, &[]);
    (Settings::read(&mut check, env), check)
}

/// All settings, or the mistakes in them. This works even in a build without SQLite.
fn read_settings(args: &str, env: &[(&str, &str)]) -> Result<Settings, Vec<String>> {
    let args = ["mles"].into_iter().chain(args.split_whitespace());
    let env = |name: &str| Some(env.iter().find(|(key, _)| *key == name)?.1.into());
    let (settings, check) = read_and_check(args.map(Into::into), &env);
    check
        .mistakes
        .is_empty()
        .then_some(settings)
        .ok_or(check.mistakes)
}

/// The mistakes, without the prefix that each line must have.
fn mistakes(result: Result<Settings, Exit>) -> Vec<String> {
    let exit = result.unwrap_err();
    assert_eq!((exit.code, &exit.stdout[..]), (2, ""));
    exit.stderr
        .lines()
        .map(|line| line.strip_prefix("error: ").unwrap().to_owned())
        .collect()
}

/// A command line, its variables and configuration file, and the lines that are expected for it.
#[derive(Default)]
pub(crate) struct Case {
    pub(crate) args: String,
    pub(crate) env: Vec<(&'static str, &'static str)>,
    pub(crate) file: String,
    pub(crate) expected: Vec<&'static str>,
}

/// The cases of a text: options, variables, and lines of the configuration file after `|`. What is expected is indented
/// below.
pub(crate) fn cases(text: &'static str) -> Vec<Case> {
    let mut cases: Vec<Case> = Vec::new();
    for line in text.lines() {
        if let Some(line) = line.strip_prefix("    ") {
            cases.last_mut().unwrap().expected.push(line);
            continue;
        }
        if cases.last().is_none_or(|case| !case.expected.is_empty()) {
            cases.push(Case::default());
        }
        let case = cases.last_mut().unwrap();
        if let Some(line) = line.strip_prefix('|') {
            case.file += line.strip_prefix(' ').unwrap_or(line);
            case.file.push('\n');
        } else if line.starts_with("MLES_") {
            case.env.extend(line.split_once('='));
        } else {
            case.args = line.to_owned();
        }
    }
    cases
}

#[test]
fn defaults() {
    let second = Duration::from_secs(1);
    let expected = Settings {
        listen: Listen::Loopback { port: 8077 },
        certificates: Vec::new(),
        self_signed: Vec::new(),
        acme: None,
        web: WebConfig {
            compression_cache: 24,
            ..WebConfig::default()
        },
        behind_proxy: BehindProxy::default(),
        key: KeySource::None,
        keys: None,
        push_services: Vec::new(),
        history: HistorySettings {
            limit: 200,
            channel_bytes: 8 << 20,
            bytes: 64 << 20,
            file: None,
        },
        max_message: 16 << 20,
        outbox: 1 << 20,
        replay_timeout: 60 * second,
        handshake_timeout: 10 * second,
        header_timeout: 10 * second,
        ping_interval: 24 * second,
        probe_timeout: 5 * second,
        max_sessions: None,
        max_pending: 256,
        rate_limit: None,
        per_ip_limit: NonZeroU32::new(256),
        threads: None,
        peering: Peering {
            backbone: None,
            peers: Vec::new(),
            file: None,
            url: None,
            url_interval: 300 * second,
            key: KeySource::None,
            open: false,
            ca: None,
            fingerprints: Vec::new(),
            bridges: Vec::new(),
        },
        log_format: LogFormat::Text,
        metrics: None,
        ..load("", &[]).unwrap()
    };
    let config = load("", &[]).unwrap();
    assert_eq!(config, expected);
    assert!(config.local_mode());
    assert_eq!(config.warnings(), Vec::<String>::new());
}

#[test]
fn flag_before_variable_before_default() {
    let table = [
        ("", "", 200),
        ("", "3", 3),
        ("--limit 5", "", 5),
        ("-l 5", "3", 5),
        // What a flag replaces is not even read.
        ("--limit 0", "nonsense", 0),
    ];
    for (args, variable, limit) in table {
        assert_eq!(
            load(args, &[("MLES_LIMIT", variable)])
                .unwrap()
                .history
                .limit,
            limit,
            "{args} {variable}"
        );
    }
    let config = load(
        "--listen ::1",
        &[("MLES_LISTEN", "127.0.0.1,127.0.0.2"), ("MLES_PORT", "9")],
    )
    .unwrap();
    assert_eq!(
        config.listen,
        Listen::Addresses(vec!["[::1]:9".parse().unwrap()])
    );
}

/// Every setting but `tls-self-signed`, which does not go with `tls-cert`. `name` is what a setting of this key is called.
fn every_setting(name: &dyn Fn(&str) -> String) -> Settings {
    let file = |key, path| NamedFile::new(name(key), path);
    let files = |certificate, private_key| CertificateFiles {
        certificate: file("tls-cert", certificate),
        private_key: file("tls-key", private_key),
    };
    let url = Address::parse_https("https://u/l?m").unwrap();
    Settings {
        listen: Listen::Addresses(vec![
            "10.0.0.1:1".parse().unwrap(),
            "[::]:2".parse().unwrap(),
        ]),
        certificates: vec![files("/c", "/k"), files("/d", "/l")],
        self_signed: Vec::new(),
        acme: Some(AcmeConfig {
            domains: vec![
                "one.example".try_into().unwrap(),
                "two.example".try_into().unwrap(),
            ],
            contacts: vec!["a@b.example".to_owned()],
            cache: Some("/cache".into()),
            directory: "https://ca.example/d".to_owned(),
            ca: Some(file("acme-ca", "/ca")),
            profile: Some("tiny".to_owned()),
            external_account: Some(("id".to_owned(), file("acme-eab-key-file", "/eab"))),
        }),
        web: WebConfig {
            root: Some("/www".into()),
            compression_cache: 0,
            cors: true,
            headers: vec![("A".to_owned(), "b".to_owned())],
            proxies: vec!["/p=http://h".parse().unwrap()],
            redirect: Some(81),
        },
        behind_proxy: BehindProxy {
            plain: vec![PlainAddress::Unix("/sock".into())],
            trusted: vec!["10.0.0.0/8".parse().unwrap()],
        },
        key: KeySource::File(file("shared-key-file", "/f")),
        keys: Some(file("keys", "/keys")),
        history: HistorySettings {
            limit: 3,
            channel_bytes: 4,
            bytes: 5,
            file: Some("/h".into()),
        },
        max_message: 6 << 10,
        outbox: 7 << 20,
        replay_timeout: Duration::from_millis(80),
        handshake_timeout: Duration::from_secs(9),
        header_timeout: Duration::from_secs(10),
        ping_interval: Duration::from_secs(11),
        probe_timeout: Duration::from_secs(12),
        max_sessions: Some(13),
        max_pending: 14,
        rate_limit: NonZeroU32::new(15),
        per_ip_limit: NonZeroU32::new(16),
        push_services: vec!["push.example".into(), "[::1]:19".into()],
        log_format: LogFormat::Json,
        threads: Some(17),
        peering: Peering {
            backbone: Some(EngineAddress::parse("rediss://:p@db/1").unwrap()),
            peers: ["wss://a", "wss://[::1]:2"]
                .map(|url| Address::parse(url).unwrap())
                .into(),
            file: Some(file("peers-file", "/o")),
            url: Some(NamedUrl::new(name("peers-url"), url)),
            url_interval: Duration::from_secs(120),
            key: KeySource::File(file("peer-key-file", "/p")),
            open: false,
            ca: Some(file("peer-ca", "/q")),
            fingerprints: vec![[0xab; 32], [0xcd; 32]],
            bridges: vec![Address::parse("wss://b:9").unwrap()],
        },
        metrics: Some("127.0.0.1:18".parse().unwrap()),
        ..load("--keys k", &[]).unwrap()
    }
}

/// The same values from each place; several are separated by commas.
#[test]
fn every_setting_from_each_place() {
    let values = format!(
        "10.0.0.1,[::]:2 1 /c,/d /k,/l one.example,two.example /f /keys a@b.example /cache false https://ca.example/d /ca \
         tiny id /eab /www 0 true A:b /p=http://h true 81 /sock 10.0.0.0/8 3 4 5 /h 6KiB 7MiB 80ms 9s 10 11s 12s 13 14 15 16 17 \
         rediss://:p@db/1 wss://a,wss://[::1]:2 /o https://u/l?m 2m /p false /q {},{} wss://b:9 \
         Push.example:443,[::1]:19 json 18",
        "ab".repeat(32),
        "CD".repeat(32)
    );
    let elsewhere = "tls-self-signed backup memory public-url keep keep-bytes replica replicas \
        replica-invitation archive-server control send-rate stop-timeout private-channels ntfy \
        expect alarm-channel problem-channel";
    let is_tested_elsewhere = |key| elsewhere.split(' ').any(|other| other == key);
    let settings = table::all().filter(|setting| !is_tested_elsewhere(setting.key));
    let settings: Vec<_> = settings.zip(values.split(' ')).collect();
    assert_eq!(settings.len(), values.split(' ').count());

    let option = |(setting, values): &(&Setting, &str)| {
        let options = values.split(',');
        let options = options.map(|value| format!("--{}={value} ", setting.key));
        options.collect::<String>()
    };
    let args: String = settings.iter().map(option).collect();
    let expected = every_setting(&|key| format!("--{key}"));
    assert_eq!(load(&args, &[]).unwrap(), expected);

    let env = settings.iter();
    let env: Vec<_> = env
        .map(|(setting, values)| (setting.variable(), *values))
        .collect();
    let env: Vec<_> = env.iter().map(|(name, text)| (&name[..], *text)).collect();
    let expected = every_setting(&|key| table::get(key).variable());
    assert_eq!(load("", &env).unwrap(), expected);

    let line = |(setting, values): &(&Setting, &str)| {
        let bare = values.parse::<u64>().is_ok() || *values == "false";
        let value = match values.contains(',') {
            _ if bare => (*values).to_owned(),
            true => format!("['{}']", values.replace(',', "', '")),
            false => format!("'{values}'"),
        };
        format!("{} = {value}\n", setting.key)
    };
    let text: String = settings.iter().map(line).collect();
    let dir = TestDir::new();
    let path = dir.file("m.toml", text).display().to_string();
    let expected = every_setting(&|key| {
        let at = settings.iter().position(|(setting, _)| setting.key == key);
        format!("{path}:{}: {key}", at.unwrap() + 1)
    });
    assert_eq!(load(&format!("--config {path}"), &[]).unwrap(), expected);
}

/// As people write them, and as files of variables keep them.
#[test]
fn values_with_one_meaning() {
    let text = "port = '18600'\nlimit = \"1000\"\nopen-peering = 'Yes'\nping-interval = 0.5\nlog-format = 'JSON'\n";
    let variables = [
        ("MLES_PORT", "\"18600\""),
        ("MLES_LIMIT", "1_000 "),
        ("MLES_OPEN_PEERING", "1"),
        ("MLES_PING_INTERVAL", "500ms\r"),
        ("MLES_LOG_FORMAT", "Json"),
    ];
    let file = load_text(text);
    assert_eq!(file, load("", &variables).unwrap());
    assert_eq!(
        (&file.listen, file.history.limit, file.peering.open),
        (&Listen::Loopback { port: 18600 }, 1000, true)
    );
    assert_eq!(file.ping_interval, Duration::from_millis(500));
    assert_eq!(file.log_format, LogFormat::Json);
    for off in ["=false", " No", " off", "=0"] {
        let config = load(&format!("--open-peering{off}"), &[]).unwrap();
        assert!(!config.peering.open, "{off}");
    }
    for on in [
        "-r yes",
        "--redirect true",
        "-sr",
        "--redirect --cors false",
    ] {
        assert!(load(on, &[]).unwrap().web.redirect.is_some(), "{on}");
    }
}

#[test]
fn an_own_certificate_opens_the_server() {
    let config = load("--tls-cert c", &[("MLES_TLS_KEY", "k")]).unwrap();
    assert!(!config.local_mode());
    assert_eq!(config.listen, Listen::Everywhere { port: 443 });
    assert_eq!(
        load("--tls-cert c --tls-key k -p 0", &[]).unwrap().listen,
        Listen::Everywhere { port: 0 }
    );
}

/// The server makes a certificate for these names, too, and is there for others.
#[test]
fn names_for_others_open_the_server() {
    let text = "tls-self-signed = ['NAS.local.', '192.168.1.20', '[fd00::1]']";
    let options =
        "--tls-self-signed NAS.local. --tls-self-signed 192.168.1.20 --tls-self-signed fd00::1";
    let names = "https://nas.local/, 192.168.1.20:8077,fd00::1";
    let variable = load("", &[("MLES_TLS_SELF_SIGNED", names)]);
    for config in [
        load(options, &[]).unwrap(),
        variable.unwrap(),
        load_text(text),
    ] {
        let names: Vec<_> = config.self_signed.iter().map(ServerName::to_str).collect();
        assert_eq!(names, ["nas.local", "192.168.1.20", "fd00::1"]);
        assert!(config.local_mode());
        assert_eq!(config.listen, Listen::Everywhere { port: 8077 });
        let warnings = config.warnings();
        assert!(matches!(&warnings[..], [line] if line.contains("without a shared key")));
    }
    let config = load("--tls-self-signed nas --listen 10.0.0.1 -p 5", &[]).unwrap();
    let expected = vec!["10.0.0.1:5".parse().unwrap()];
    assert_eq!(config.listen, Listen::Addresses(expected));
}

/// As templates, files of variables and web pages have them.
#[test]
fn lists_as_they_are_copied() {
    let one = load("", &[("MLES_DOMAINS", "a.example")]).unwrap();
    let two = load("-d a.example -d b.example", &[]).unwrap();
    for (domains, expected) in [
        ("a.example,", &one),
        (",,a.example", &one),
        ("https://A.example/", &one),
        ("http://a.example", &one),
        ("a.example:443", &one),
        ("\"a.example\",\"b.example\"", &two),
        ("'a.example, b.example'", &two),
        ("a.example\r\n\u{200b}b.example\n", &two),
    ] {
        let config = load("", &[("MLES_DOMAINS", domains)]);
        assert_eq!(config.as_ref(), Ok(expected), "{domains}");
        let option = load_os(&["--domains".into(), domains.into()], &[]);
        assert_eq!(option.as_ref(), Ok(expected), "{domains}");
    }
    // `${A},${B}` without A and B.
    let none = load("", &[("MLES_DOMAINS", ","), ("MLES_TLS_CERT", " , ")]);
    assert_eq!(none, load("", &[]));
    let contacts = "<a@b.example>,MAILTO:a@b.example, 'a@b.example'";
    let config = load("-d a.example", &[("MLES_EMAIL", contacts)]).unwrap();
    assert_eq!(config.acme.unwrap().contacts, ["a@b.example"; 3]);
}

/// Their paths, and where they are named.
fn pairs(config: &Settings) -> Vec<[(&str, &str); 2]> {
    fn named(file: &NamedFile) -> (&str, &str) {
        (file.path.to_str().unwrap(), &file.name)
    }
    let pairs = config.certificates.iter();
    pairs
        .map(|pair| [named(&pair.certificate), named(&pair.private_key)])
        .collect()
}

#[test]
fn several_certificates_in_pairs() {
    let variables = [("MLES_TLS_CERT", "c, d"), ("MLES_TLS_KEY", "k,l")];
    let (cert, key) = ("MLES_TLS_CERT", "MLES_TLS_KEY");
    let config = load("", &variables).unwrap();
    let expected = [[("c", cert), ("k", key)], [("d", cert), ("l", key)]];
    assert_eq!(pairs(&config), expected);
    let (cert, key) = ("--tls-cert", "--tls-key");
    let split = "--tls-cert d --tls-cert c --tls-key l --tls-key k";
    let config = load(split, &variables).unwrap();
    let expected = [[("d", cert), ("l", key)], [("c", cert), ("k", key)]];
    assert_eq!(pairs(&config), expected);
    // An option names one file, whatever its name.
    let config = load("--tls-cert c,d --tls-key k", &[]).unwrap();
    assert_eq!(pairs(&config), [[("c,d", cert), ("k", key)]]);
    for texts in [("c,", "k"), ("\n'c'\n", ",k,")] {
        let variables = [("MLES_TLS_CERT", texts.0), ("MLES_TLS_KEY", texts.1)];
        let config = load("", &variables).unwrap();
        let expected = [[("c", "MLES_TLS_CERT"), ("k", "MLES_TLS_KEY")]];
        assert_eq!(pairs(&config), expected);
    }
}

/// One as it is, or several; what is relative starts from the file's directory.
#[test]
fn certificates_in_the_file() {
    let dir = TestDir::new();
    let text = "tls-key = ['k,1', '/l']\n\ntls-cert = [\n  'c 1',\n  'sub/d',\n]\n";
    // Named like a variable, and yet none.
    let path = dir.file("MLES_m.toml", text).display().to_string();
    let config = load(&format!("--config {path}"), &[]).unwrap();
    let (cert, key) = (format!("{path}:3: tls-cert"), format!("{path}:1: tls-key"));
    let at = |name| dir.path().join(name).display().to_string();
    let (c, d, k) = (at("c 1"), at("sub/d"), at("k,1"));
    let expected = [
        [(&c[..], &cert[..]), (&k[..], &key[..])],
        [(&d[..], &cert[..]), ("/l", &key[..])],
    ];
    assert_eq!(pairs(&config), expected);
    // One by one, over places.
    let text = "tls-cert = 'c 1'\ntls-key = 'none'\n";
    let path = dir.file("m.toml", text).display().to_string();
    let config = load(&format!("--config {path} --tls-key k"), &[]).unwrap();
    let cert = format!("{path}:1: tls-cert");
    assert_eq!(pairs(&config), [[(&c[..], &cert[..]), ("k", "--tls-key")]]);
}

#[test]
fn zero_and_the_maximum_where_they_mean_something() {
    let least = "-l 0 --history-bytes 0 --rate-limit 0 --per-ip-limit 0 -p 0";
    let config = load(least, &[]).unwrap();
    let history = [config.history.bytes, config.history.channel_bytes];
    assert_eq!((config.history.limit, history), (0, [0, 0]));
    assert_eq!((config.rate_limit, config.per_ip_limit), (None, None));
    assert_eq!(config.listen, Listen::Loopback { port: 0 });
    let most = "-l 1000000 --history-bytes 1024GiB --history-channel-bytes 1024GiB --max-message 1GiB --outbox 1GiB \
        --replay-timeout 1h --handshake-timeout 1h --header-timeout 1h --ping-interval 1h --probe-timeout 1h \
        --max-sessions 10000000 -f 1000000 --rate-limit 1000000 --per-ip-limit 1000000 -p 65535";
    let config = load(most, &[]).unwrap();
    assert_eq!(config.max_message, 1 << 30);
    assert_eq!(config.history.channel_bytes, 1 << 40);
}

#[test]
fn a_small_total_bounds_the_default_of_a_channel() {
    for (args, bytes) in [("1MiB", 256 << 10), ("1GiB", 8 << 20)] {
        let config = load(&format!("--history-bytes {args}"), &[]).unwrap();
        assert_eq!(config.history.channel_bytes, bytes);
    }
}

#[test]
fn the_key_comes_from_the_environment_and_stays_hidden() {
    let config = load("", &[("MLES_KEY", "mles-devel-frank")]).unwrap();
    assert_eq!(config.key.read(), Ok(Key::new(b"mles-devel-frank")));
    assert!(!format!("{config:?}").contains("frank"));
}

#[test]
fn options_of_the_public_server() {
    let long = "--domains a.example --domains b.example --email e@a.example --cache c --wwwroot w --staging --redirect \
        --compression-cache 9 --proxy p=http://u --cors --limit 5 --filelimit 6 --port 7";
    let short = "-d a.example -d b.example -e e@a.example -c c -w w -s -r -C 9 -P p=http://u --cors -l 5 -f 6 -p 7";
    let config = load(long, &[]).unwrap();
    assert_eq!(load(short, &[]).unwrap(), config);
    assert_eq!((config.history.limit, config.max_pending), (5, 6));
    assert_eq!(config.listen, Listen::Everywhere { port: 7 });
    let acme = config.acme.unwrap();
    assert_eq!(acme.domains.len(), 2);
    assert!(acme.directory.contains("staging"));
    assert!(config.web.redirect == Some(80) && config.web.cors);
    let config = load("-d a.example", &[]).unwrap();
    assert_eq!(config.listen, Listen::Everywhere { port: 443 });
}
