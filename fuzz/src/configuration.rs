//! The configuration file.

use arbitrary::{Arbitrary, Unstructured};
use mles_common::io::migration::convert;
use mles_common::io::text::decode;
use mles_server::settings::Settings;

use crate::memory_file;
use crate::node::{List, one_of};

/// One file.
#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
pub struct Run {
    lines: List<Line>,
    /// An empty first line ends the list, so a seed can be a plain file with any settings.
    #[arbitrary(with = |u: &mut Unstructured<'_>| u.bytes(u.len()).map(<[u8]>::to_vec))]
    rest: Vec<u8>,
}

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
enum Line {
    /// A setting, and what is written for it.
    Setting(
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &KEYS))] &'static str,
        Value,
    ),
    /// A key where it must not stand, and must not be repeated.
    Secret(
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &["key", "peer-key", "'key'"]))]
        &'static str,
    ),
    /// Any bytes.
    Raw(Vec<u8>),
}

#[derive(Arbitrary, Clone, Debug, PartialEq, Eq)]
enum Value {
    Integer(i64),
    /// A number with a unit, in quotes.
    Quantity(
        u32,
        #[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &UNITS))] &'static str,
    ),
    Boolean(bool),
    /// Something that other settings have.
    Known(#[arbitrary(with = |u: &mut Unstructured<'_>| one_of(u, &KNOWN))] &'static str),
    Text(String),
    Texts(Vec<String>),
}

const KEYS: [&str; 33] = [
    "listen",
    "port",
    "tls-cert",
    "tls-key",
    "key-file",
    "limit",
    "history-channel-bytes",
    "history-bytes",
    "max-message",
    "outbox",
    "replay-timeout",
    "handshake-timeout",
    "header-timeout",
    "ping-interval",
    "probe-timeout",
    "max-sessions",
    "filelimit",
    "rate-limit",
    "per-ip-limit",
    "threads",
    "peer",
    "peers-file",
    "peers-url",
    "peers-url-interval",
    "peer-key-file",
    "open-peering",
    "peer-ca",
    "peer-fingerprint",
    "bridge",
    "log-format",
    "metrics",
    "no-such-setting",
    "domains",
];

const UNITS: [&str; 8] = ["", "KiB", "MiB", "GiB", "ms", "s", "m", "h"];

const KNOWN: [&str; 8] = [
    "\"wss://localhost:1\"",
    "[\"wss://localhost:1\", \"wss://[::1]\"]",
    "\"https://localhost/peers\"",
    "\"127.0.0.1\"",
    "[\"0.0.0.0\", \"[::]:0\"]",
    "\"json\"",
    "\"a.pem\"",
    "\"6c572a0b008e1df2439a5b70c1e68f3d2491b07c5ed819a642fb3087d56e931c\"",
];

const SECRET: &str = "hush-hush";

impl Line {
    fn put(&self, text: &mut Vec<u8>) {
        let line = match self {
            Self::Setting(key, value) => format!("{key} = {}", value.text()),
            Self::Secret(key) => format!("{key} = \"{SECRET}\""),
            Self::Raw(bytes) => return text.extend(bytes.iter().chain(b"\n")),
        };
        text.extend(line.bytes().chain([b'\n']));
    }
}

impl Value {
    fn text(&self) -> String {
        match self {
            Self::Integer(number) => number.to_string(),
            Self::Quantity(number, unit) => format!("\"{number}{unit}\""),
            Self::Boolean(is_on) => is_on.to_string(),
            Self::Known(text) => (*text).to_owned(),
            Self::Text(text) => quoted(text),
            Self::Texts(texts) => {
                let texts: Vec<_> = texts.iter().map(|text| quoted(text)).collect();
                format!("[{}]", texts.join(", "))
            }
        }
    }
}

/// A string of TOML.
fn quoted(text: &str) -> String {
    let escaped = text.chars().map(|c| match c {
        '"' | '\\' => format!("\\{c}"),
        c if c.is_control() => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    });
    format!("\"{}\"", escaped.collect::<String>())
}

impl Run {
    /// Loads it: a configuration, the same each time, or a line for each mistake, in which no secret is.
    pub fn check(self) {
        let mut text = Vec::new();
        self.lines.0.iter().for_each(|line| line.put(&mut text));
        text.extend(self.rest);
        // The fuzzer learns the secret from comparisons, and copies it to places that errors may quote.
        let secrets = self
            .lines
            .0
            .iter()
            .filter(|line| matches!(line, Line::Secret(_)));
        let decoded = convert(&text).unwrap_or_else(|| decode(&text).into_owned());
        if decoded.matches(SECRET).count() > secrets.count() {
            return;
        }
        let (_file, path) = memory_file::create(&text);
        let load = || {
            let words = ["mles", "--config", &path].map(Into::into).into_iter();
            Settings::load(words, &|_| None)
        };
        let loaded = load();
        assert_eq!(loaded, load(), "the same file has the same settings");
        let Err(exit) = loaded else {
            return;
        };
        assert_eq!((exit.code, &*exit.stdout), (2, ""));
        assert!(!exit.stderr.contains(SECRET), "A3.2: {}", exit.stderr);
        assert!(exit.stderr.ends_with('\n'), "{:?}", exit.stderr);
        // Editors have more ends of lines than LF.
        let count = decoded.split('\n').count();
        for line in exit.stderr.lines() {
            let mistake = line.strip_prefix("error: ");
            let mistake = mistake.unwrap_or_else(|| panic!("{line:?}: {}", exit.stderr));
            assert!(!mistake.contains(char::is_control), "{mistake:?}");
            if let Some(rest) = mistake.strip_prefix(&format!("{path}:")) {
                let number = rest
                    .split(':')
                    .next()
                    .and_then(|number| number.parse().ok());
                assert!(
                    number.is_some_and(|number| (1..=count).contains(&number)),
                    "{line}"
                );
            }
        }
    }
}
