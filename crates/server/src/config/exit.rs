//! What the program prints when it ends because of its settings or arguments. That text never contains a secret.

use std::collections::HashSet;
use std::ffi::OsString;

use mles_common::link::{Link, mentions_secret};
use mles_common::secret::Secret;

/// Why the program ends, and what it prints before.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exit {
    /// The exit code: 0 for `--help`, `--version` and a configuration without mistakes, 2 for mistakes.
    pub code: u8,
    /// What was asked for, in whole lines.
    pub stdout: String,
    /// Mistakes and warnings, in whole lines that say what to do.
    pub stderr: String,
}

impl Exit {
    pub fn mistake(line: impl Into<String>) -> Exit {
        Exit::mistakes(&[line.into()])
    }

    /// The end for `--help`, `--version` or an invalid command line. `explanation` replaces the parser's own.
    pub fn of_parser(error: &clap::Error, explanation: Option<String>) -> Exit {
        let text = error.render().to_string();
        if error.use_stderr() {
            let own = || first_line(&text) + "; --help lists the options";
            return Exit::mistake(without_key(explanation.unwrap_or_else(own)));
        }
        Exit {
            code: 0,
            stdout: text.trim_end().to_owned() + "\n",
            stderr: String::new(),
        }
    }

    /// The end because of these mistakes; one line each, without a line feed.
    pub fn mistakes(errors: &[String]) -> Exit {
        Exit {
            code: 2,
            stdout: String::new(),
            stderr: hide_in(&lines("error", errors)),
        }
    }
}

/// Refuses arguments that have a link with a secret (D2.4). Errors would repeat it, and `mles invite` would store it.
pub fn refuse_in(args: &[OsString]) -> Result<(), Exit> {
    let mut texts = args.iter().map(|it| it.to_string_lossy());
    texts.find(|it| mentions_secret(it)).map_or(Ok(()), |text| {
        let fault = Link::parse(&text).secret.and_then(Result::err);
        Err(Exit::mistakes(&[fault.unwrap_or(IN_ARGUMENTS).to_owned()]))
    })
}

/// An error with `…` in place of each word that could be a secret (D2.4).
pub(crate) fn hide_in(error: &str) -> String {
    let words = error.split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c));
    let secrets = words.filter(|word| Secret::parse(word).is_some());
    secrets.fold(error.to_owned(), |text, secret| text.replace(secret, "…"))
}

pub const IN_ARGUMENTS: &str = "other users of this machine can see a secret in the arguments: put the link into MLES_SECRET or \
    the file of --secret-file, and give only the server's address here";

/// Lines of this kind, each once: certificates can share a file.
pub(crate) fn lines(kind: &str, lines: &[String]) -> String {
    let mut known = HashSet::new();
    let lines = lines.iter().filter(|line| known.insert(*line));
    lines
        .map(|line| format!("{kind}: {}\n", one_line(line)))
        .collect()
}

/// The text with control characters escaped: it can be what a user wrote, and goes to a terminal.
pub(crate) fn one_line(text: &str) -> String {
    let mut line = String::new();
    for c in text.chars() {
        match c.is_control() {
            true => line.extend(c.escape_default()),
            false => line.push(c),
        }
    }
    line
}

/// A message without the keys of links that it repeats.
fn without_key(message: String) -> String {
    let mut parts = message.split("key=");
    let start = parts.next().unwrap_or_default().to_owned();
    parts.fold(start, |text, part| {
        match text.ends_with(['#', '&', '?', ';']) {
            true => text + "key=…" + part.trim_start_matches(|c| !matches!(c, '&' | '\'' | ' ')),
            false => text + "key=" + part,
        }
    })
}

/// clap's first line and its tips, without the usage that follows.
fn first_line(rendered: &str) -> String {
    let mut lines = rendered.lines().map(str::trim);
    let first = lines.next().unwrap_or_default();
    let mut line = first.strip_prefix("error: ").unwrap_or(first).to_owned();
    if line.ends_with(':') {
        // What is missing stands in lines of its own.
        let missing: Vec<&str> = lines.by_ref().take_while(|line| !line.is_empty()).collect();
        line = format!("{line} {}", missing.join(", "));
    }
    for tip in lines.filter_map(|line| line.strip_prefix("tip: ")) {
        line.push_str("; ");
        line.push_str(tip);
    }
    line
}
