//! The command lines of the clients.

use mles_common::io::file::NamedFile;
use mles_server::base::variables::Env;

use super::*;
use crate::client::task::{Format, Publication, PublishInput, Subscription};
use crate::publish::Pub;
use crate::subscribe::Sub;
use crate::talk::Talk;

/// `None` if the words are for another command.
fn load_words(
    mut words: impl Iterator<Item = OsString>,
    env: Env<'_>,
) -> Result<Option<CommandConfig>, Exit> {
    let load = match words.nth(1).as_deref().and_then(|name| name.to_str()) {
        Some("talk") => crate::talk::load,
        Some("pub") => crate::publish::load,
        Some("sub") => crate::subscribe::load,
        Some(_) | None => return Ok(None),
    };
    load(Vec::from_iter(words).into_iter(), env).map(Some)
}

fn load(line: &str, env: &[(&str, &str)]) -> Result<Option<CommandConfig>, Exit> {
    let args = std::iter::once("mles").chain(line.split_whitespace());
    load_words(args.map(OsString::from), &|name| {
        let found = env.iter().find(|(key, _)| *key == name);
        found.map(|(_, value)| value.into())
    })
}

#[track_caller]
fn task(line: &str) -> Task {
    let config = load(line, &[]).unwrap_or_else(|exit| panic!("{}", exit.stderr));
    config.unwrap().task
}

#[test]
fn are_well_formed() {
    <Talk as clap::CommandFactory>::command().debug_assert();
    <Pub as clap::CommandFactory>::command().debug_assert();
    <Sub as clap::CommandFactory>::command().debug_assert();
}

/// The server stays the default, its flags unchanged.
#[test]
fn the_server_is_not_a_client() {
    for line in ["", "--port 0", "-l 5", "--help", "talkative"] {
        assert_eq!(load(line, &[]), Ok(None), "{line}");
    }
}

#[test]
fn everything_at_once() {
    let line = "talk wss://h:1 --uid u -c c --ca f --retry";
    let expected = CommandConfig {
        secret_file: None,
        url: "wss://h:1".to_owned(),
        uid: Some("u".to_owned()),
        channel: "c".to_owned(),
        key: KeySource::None,
        link: Link::parse("wss://h:1"),
        key_file: None,
        ca: Some(NamedFile::new("--ca", "f")),
        fingerprint: None,
        insecure: false,
        retry: true,
        filename: None,
        fields: mles_sansio::alert::Fields::default(),
        long_title: None,
        caption: None,
        feed: None,
        last: None,
        since: None,
        state_file: None,
        task: Task::Talk { plain: false },
    };
    assert_eq!(load(line, &[]), Ok(Some(expected)));
    for (options, source) in [
        ("-m hello", PublishInput::Message("hello".into())),
        ("-m -1", PublishInput::Message("-1".into())),
        ("hello", PublishInput::Message("hello".into())),
        ("-l", PublishInput::Lines),
        (
            "--file f",
            PublishInput::File(NamedFile::new("--file", "f")),
        ),
        ("", PublishInput::Stdin),
    ] {
        let binary = source == PublishInput::Stdin;
        let binary_option = if binary { "--binary" } else { "" };
        let line = format!("pub wss://h -c c {options} {binary_option}");
        let expected = Task::Pub(Publication {
            source,
            binary,
            names: false,
            timeout: None,
        });
        assert_eq!(task(&line), expected, "{line}");
    }
    let usual = Subscription {
        count: None,
        format: Format::Lines,
        live: false,
        history: false,
        names: false,
        timeout: None,
    };
    for (options, expected) in [
        ("", usual),
        (
            "--count 5 --raw",
            Subscription {
                count: Some(5),
                format: Format::Raw,
                ..usual
            },
        ),
        (
            "--json --live",
            Subscription {
                format: Format::Json,
                live: true,
                ..usual
            },
        ),
        (
            "--history --timeout 9s",
            Subscription {
                history: true,
                timeout: Some(Duration::from_secs(9)),
                ..usual
            },
        ),
    ] {
        let line = format!("sub wss://h --channel c {options}");
        assert_eq!(task(&line), Task::Sub(expected));
    }
}

#[test]
fn where_sub_starts() {
    let line = "sub wss://h -c c --last 0 --since 1970-01-01T00:01:00Z --state-file f";
    let config = load(line, &[]).unwrap().unwrap();
    let minute = std::time::UNIX_EPOCH + Duration::from_secs(60);
    assert_eq!((config.last, config.since), (Some(0), Some(minute)));
    assert_eq!(config.state_file, Some(NamedFile::new("--state-file", "f")));
    for options in ["--last x", "--last 1 --live", "--since 1h --live"] {
        assert!(load(&format!("sub wss://h -c c {options}"), &[]).is_err());
    }
}

/// From an option or a link, as people see it (H2.4: the server compares bytes).
#[test]
fn channels() {
    let room = "caf\u{e9}";
    for line in [
        "talk wss://h/ -c caf\u{e9}",
        "pub wss://h/ -c cafe\u{301}\u{200b} -m x",
        "sub https://h/#channel=caf%C3%A9",
        "sub https://h/#channel=cafe%CC%81%20 -c caf\u{e9}",
    ] {
        let config = load(line, &[]).unwrap().unwrap();
        assert_eq!(config.channel, room, "{line}");
        assert!(config.url.ends_with("//h/"), "{}", config.url);
    }
    let name = |line: &str| load(line, &[]).unwrap().unwrap().uid;
    let link = "https://h/#channel=c&name=Zo%C3%AB";
    assert_eq!(name(&format!("talk {link}")).as_deref(), Some("Zo\u{eb}"));
    assert_eq!(name(&format!("talk {link} --name b")).as_deref(), Some("b"));
    assert_eq!(name(&format!("sub {link}")), None);
}

#[test]
fn a_channel_may_begin_with_a_hyphen() {
    for name in ["-FeDz", "--x", "-nAAAAAAAAAAAAAAAAAAAA"] {
        for option in ["-c", "--channel"] {
            let config = load(&format!("sub wss://h {option} {name} --live"), &[]);
            assert_eq!(config.unwrap().unwrap().channel, name);
        }
    }
    for option in ["--live", "--count=1", "-n1", "--help"] {
        assert!(load(&format!("sub wss://h -c {option}"), &[]).is_err());
    }
}

/// Other people would see their messages as those of nobody (spec/chat.md).
#[test]
fn names_of_people() {
    let load = |words: &[&str]| {
        let words = words.iter().map(OsString::from);
        load_words(words, &|_| None)
    };
    let talk = ["mles", "talk", "wss://h", "-c", "c", "--name"];
    let long = "x".repeat(65);
    for (name, fault) in [
        (
            "Dr: Zo\u{eb}",
            "a name cannot contain a colon followed by a space",
        ),
        (&long, "the name is longer than 64 characters"),
        ("a\nb", "a name cannot contain a line end"),
        (" ", "the name is missing"),
    ] {
        let words = [&talk[..], &[name]].concat();
        let exit = load(&words).unwrap_err();
        assert_eq!(exit.stderr, format!("error: --name: {fault}\n"));
        let plain = load(&[&words[..], &["--plain"]].concat());
        assert_eq!(plain.is_err(), [" ", "a\nb"].contains(&name));
    }
}

#[test]
fn keys() {
    let key = |line: &str, env: &[(&str, &str)]| load(line, env).map(|config| config.unwrap().key);
    let (line, with_file) = ("sub wss://h -c c", "sub wss://h -c c --key-file g");
    let in_variable = key(line, &[("MLES_KEY", "k")]);
    assert!(matches!(in_variable, Ok(KeySource::Environment(_))));
    for (line, name, path) in [(line, "MLES_KEY_FILE", "f"), (with_file, "--key-file", "g")] {
        let expected = KeySource::File(NamedFile::new(name, path));
        assert_eq!(key(line, &[("MLES_KEY_FILE", "f")]), Ok(expected));
    }
    for (line, text, mistake) in [(with_file, "k", "both given"), (line, "", "empty")] {
        let exit = key(line, &[("MLES_KEY", text)]).unwrap_err();
        assert!(exit.stderr.contains(mistake), "{}", exit.stderr);
    }
}

#[test]
fn timeouts() {
    let timeout = |options: &str, env: &[(&str, &str)]| {
        let line = format!("pub wss://h -c c -m x {options}");
        match load(&line, env).map(|config| config.unwrap().task) {
            Ok(Task::Pub(task)) => Ok(task.timeout),
            Ok(task) => panic!("{task:?}"),
            Err(exit) => Err(exit.stderr),
        }
    };
    let variable = [("MLES_TIMEOUT", "2h")];
    let hours = |count: u64| Ok(Some(Duration::from_secs(count * 3600)));
    assert_eq!(timeout("", &[]), Ok(None));
    assert_eq!(timeout("", &[("MLES_TIMEOUT", "")]), Ok(None));
    assert_eq!(timeout("", &variable), hours(2));
    assert_eq!(timeout("--timeout 24h", &variable), hours(24));
    let mistake = "error: --timeout: 25h is out of range: give 10ms to 24h\n";
    assert_eq!(timeout("--timeout 25h", &[]), Err(mistake.to_owned()));
    let mistake = timeout("", &[("MLES_TIMEOUT", "soon")]).unwrap_err();
    assert!(mistake.starts_with("error: MLES_TIMEOUT: 'soon'"));
}

#[test]
fn mistakes_are_one_line() {
    for (line, part) in [
        ("talk", "<URL>"),
        ("pub wss://h", "add --channel NAME"),
        ("sub https://f/?u=h%23channel%3Dc", "changed on its way"),
        ("pub wss://h backups hi", "write --channel before"),
        ("sub https://h/#channel=a -c b", "leave --channel out"),
        ("sub wss://h \u{2014}channel c", "write --channel"),
        ("sub wss://h -c c --live --history", "cannot be used with"),
        ("pub wss://h -c c x -m x", "cannot be used with"),
        ("pub wss://h -c c x --names --binary", "cannot be used with"),
        ("pub wss://h -c c -l --filename a", "cannot be used with"),
        (
            "pub wss://h -c c --filename=",
            "--filename: the name is missing",
        ),
        ("sub wss://h -c c --names", "--json"),
        ("pub wss://h -c c -m x -l", "cannot be used with"),
        ("sub wss://h -c c --raw --json", "cannot be used with"),
        ("sub wss://h -c c --count 0", "give a whole number"),
        ("sub wss://h -c c --count x", "give a whole number"),
        ("sub wss://h -c c --ca f --insecure", "cannot be used with"),
    ] {
        let exit = load(line, &[]).unwrap_err();
        assert_eq!((exit.code, &exit.stdout[..]), (2, ""));
        let is_line = exit.stderr.starts_with("error: ") && exit.stderr.lines().count() == 1;
        assert!(is_line && exit.stderr.contains(part), "{}", exit.stderr);
    }
}

#[test]
fn an_unexpected_link_is_repeated_without_its_key() {
    for link in ["h/#key=KEY", "h/mles/c?key=KEY", "h/#channel=c&amp;key=KEY"] {
        let exit = load(&format!("sub wss://h -c c {link}"), &[]).unwrap_err();
        assert!(exit.stderr.contains("key=…'"), "{}", exit.stderr);
    }
}

#[test]
fn help_fits_a_terminal() {
    for command in ["talk", "pub", "sub"] {
        let exit = load(&format!("{command} --help"), &[]).unwrap_err();
        assert_eq!((exit.code, exit.stderr), (0, String::new()));
        assert!(exit.stdout.contains(&format!("mles {command}")));
        for line in exit.stdout.lines() {
            assert!(line.len() <= 100, "too long: {line}");
        }
    }
}
