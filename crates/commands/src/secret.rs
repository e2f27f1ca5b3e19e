//! The secret of a private channel on the command line: `mles secret`, `--secret-file` and `MLES_SECRET`.

use std::ffi::OsString;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use mles_common::io::file::NamedFile;
use mles_common::io::text;
use mles_common::link::{Link, visible};
use mles_common::secret::Secret;
use mles_server::base::installation::data_directory;
use mles_server::base::terminal::say;
use mles_server::base::variables::Env;
use mles_server::config::exit::{Exit, IN_ARGUMENTS};
use mles_server::settings::page_address::page_at;
use mles_server::tls::self_signed::kept_certificates;

use crate::shared::installation::settings_for_keys;
use crate::shared::server_key::ServerKey;
use crate::shared::{Arguments, Failure, arguments};

/// Create a private channel and print its link.
///
/// Anyone with the link can read and publish on the channel. Open the link in a browser, or put it
/// in MLES_SECRET for mles talk, pub and sub. The messages are encrypted end to end, so the server
/// can't read them. The link of a new channel contains no key.
#[derive(Parser)]
#[command(name = "mles secret", verbatim_doc_comment)]
pub(super) struct Options {
    /// Address of the server, or a link from mles invite, which adds the pin of a self-signed
    /// server. With --secret-file, that link also adds its key and name.
    #[arg(value_name = "URL", verbatim_doc_comment)]
    url: String,

    /// Title of the channel. The title is part of the link, and is never sent to the server.
    #[arg(long, value_name = "TEXT")]
    title: Option<String>,

    /// Read the secret from this file instead of creating a new secret.
    #[arg(long, value_name = "FILE")]
    secret_file: Option<OsString>,
}

/// What `mles secret` prints: this link, with a new secret unless it has one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SecretCommand(pub Link);

pub(super) fn load(args: Arguments) -> Result<SecretCommand, Exit> {
    let given: Options = arguments::parse(args)?;
    let mistake = |line: String| Exit::mistakes(&[line]);
    let known = read(given.secret_file, &|_| None)
        .map_err(mistake)?
        .unwrap_or_default();
    let mut link = Link::parse(&given.url);
    link.secret
        .take()
        .transpose()
        .map_err(|why| mistake(why.to_owned()))?;
    // The link of a new channel is meant to be shared, so it inherits only the pin from an invitation.
    if known.secret.is_none() {
        let pin = link.pin;
        link = Link::default();
        link.pin = pin;
    }
    let address = page_at(&given.url);
    link.address = address.map_err(|why| mistake(why.replacen("--url: ", "", 1)))?;
    link.inherit_pin(&known);
    link.trust().map_err(Exit::mistake)?;
    (link.channel, link.secret) = (None, known.secret);
    link.title = given
        .title
        .as_deref()
        .map(visible)
        .filter(|it| !it.is_empty())
        .or(known.title);
    Ok(SecretCommand(link))
}

/// Only the link goes to stdout.
pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let SecretCommand(mut link) = load(args)?;
    add_own_pin(&mut link, env).inspect(|note| say(note));
    let secret = match link.secret.take().transpose().map_err(str::to_owned)? {
        Some(secret) => secret,
        None => Secret::generate().map_err(|error| error.to_string())?,
    };
    let channel = secret.channel();
    link.secret = Some(Ok(secret));
    let printed = writeln!(io::stdout(), "{}", link.reveal());
    printed.map_err(|error| format!("can't write to stdout: {error}"))?;
    say(
        "Anyone with this link can read and publish on the channel, now and later. The server's operator can't read it, but sees who \
         connects, when, and how much they write, and can withhold messages. The operator could also modify the chat page to learn \
         the link from anyone who opens it in a browser. That risk does not apply to mles talk, pub and sub.",
    );
    say(&format!(
        "To use it: MLES_SECRET='LINK' mles talk {}",
        link.address.replacen("https", "wss", 1)
    ));
    say(match link.key {
        Some(_) => {
            "This link also contains the key of the invitation, so give it only to the user of that key."
        }
        None => {
            "This link contains no key. On a server with keys, each member opens their own invitation first, or sets MLES_KEY."
        }
    });
    say(&format!(
        "The server and its key file know the channel as {channel}"
    ));
    Ok(ExitCode::SUCCESS)
}

/// Adds the pin if the link leads to this machine's server. Returns a note for the operator.
fn add_own_pin(link: &mut Link, env: Env<'_>) -> Option<String> {
    let settings = settings_for_keys(None, None, env).ok()?;
    // Without settings or a certificate, this machine may have no server, and needs no key.
    let has_certificate = |directory: PathBuf| !kept_certificates(&directory).is_empty();
    let has_server = settings.file.is_some() || data_directory(env).is_some_and(has_certificate);
    let key = has_server.then(|| ServerKey::at(&link.address, &settings, env))?;
    key.add_pin(link).note
}

/// The link or the secret in `--secret-file` or `MLES_SECRET`, if there is one. Errors show nothing of it.
pub(super) fn read(file: Option<OsString>, env: Env<'_>) -> Result<Option<Link>, String> {
    let (origin, bytes) = match (file, env(VARIABLE)) {
        (None, None) => return Ok(None),
        (Some(_), Some(_)) => {
            return Err(format!(
                "{VARIABLE} and --secret-file are both given: keep one of them"
            ));
        }
        (None, Some(value)) => (VARIABLE, value.into_encoded_bytes()),
        (Some(path), None) if Link::parse_private(&path.to_string_lossy()).is_ok() => {
            return Err(IN_ARGUMENTS.to_owned());
        }
        (Some(path), None) => (
            "--secret-file",
            NamedFile::new("--secret-file", path).read(FILE_MAX)?,
        ),
    };
    let text = text::decode(&bytes);
    match find(&text) {
        Some(Ok(link)) => Ok(Some(link)),
        Some(Err(why)) => Err(format!("{origin}: {why}")),
        None => Err(format!(
            "{origin} is empty: give it the secret or the link of a private channel"
        )),
    }
}

/// The private link in a text, which may also contain headings, comments, or the markup of a `.url`, `.desktop` or
/// `.webloc` file. `None` if the text is empty.
fn find(text: &str) -> Option<Result<Link, &'static str>> {
    // In a binary `.webloc` file, control characters surround the link.
    let lines = text.split(char::is_control).map(text::trimmed);
    let mut lines = lines.filter(|line| !line.is_empty()).peekable();
    let first = Link::parse_private(lines.peek()?);
    if first.is_ok() && !is_comment(lines.peek()?) {
        return Some(first);
    }
    // A damaged secret counts, too. Otherwise the command could silently join the channel of another line.
    let is_candidate = |line: &&str| !is_comment(line) && mentions_secret_or_is_one(line);
    let mut links = lines.filter(is_candidate).map(Link::parse_private);
    let Some(link) = links.next() else {
        return Some(first.and(Err(
            "the only secret is in a comment: remove the # to use it",
        )));
    };
    Some(links.fold(link, |link, other| match (link?, other?) {
        (link, other) if link.secret == other.secret => Ok(link),
        _ => Err("several lines contain different secrets: keep one of them"),
    }))
}

/// Whether a line begins with `#`, unless it is the fragment of a link, such as `#title=a&secret=…`.
fn is_comment(line: &str) -> bool {
    line.strip_prefix('#').is_some_and(|rest| {
        let after_word = rest.trim_start_matches(|c: char| c.is_ascii_alphabetic());
        !rest.starts_with("secret") && (after_word == rest || !after_word.starts_with('='))
    })
}

/// Whether a line is meant as a private link or a secret, even if it is damaged.
fn mentions_secret_or_is_one(line: &str) -> bool {
    let is_base64 = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    let is_rule = line.bytes().all(|byte| b"-_".contains(&byte));
    let is_bare = line.len() >= 40 && line.bytes().all(is_base64) && !is_rule;
    is_bare || Link::parse(line).secret.is_some()
}

const VARIABLE: &str = "MLES_SECRET";

/// Bytes of `--secret-file` that are read. A link with the longest key has fewer, also in UTF-16.
const FILE_MAX: u64 = 64 * 1024;

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8";
    const OTHER: &str = "BBECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8";

    fn secret_in(text: &str) -> Result<String, &'static str> {
        let text = text.replace("LINK", "https://h/#secret=SECRET");
        let link = find(&text.replace("SECRET", SECRET).replace("OTHER", OTHER)).unwrap()?;
        Ok(link.secret.unwrap()?.reveal())
    }

    #[test]
    fn the_secret_may_be_on_any_line() {
        for text in [
            "SECRET\nOTHER",
            "# garden\nLINK\n",
            "Garden\r\n--------------------------------------------\r\n\r\nSECRET",
            "# old: https://h/#secret=OTHER\nLINK",
            "garden\tSECRET",
            "#title=garden&secret=SECRET",
            "MLES_SECRET='LINK'",
            "[InternetShortcut]\r\nURL=LINK\r\n",
            "[Desktop Entry]\nName=LINK\nType=Link\nURL[$e]=LINK\n",
            "<dict>\n\t<key>URL</key>\n\t<string>LINK&amp;title=a</string>\n</dict>",
            "bplist00\u{fffd}\u{1}\u{2}SURL_\u{10}=LINK\u{8}\u{b}\u{f}\0",
        ] {
            assert_eq!(secret_in(text).as_deref(), Ok(SECRET), "{text}");
        }
    }

    #[test]
    fn a_doubtful_file_is_rejected() {
        for (text, cause) in [
            ("Channels\nLINK\nOTHER", "different secrets"),
            ("LINKx\nOTHER", "damaged"),
            ("# old, leaked: LINK", "in a comment"),
            ("# garden\nSECRETx", "damaged"),
            ("Garden\nhttps://h/%23secret=SECRET", "changed on its way"),
            ("https://h/#channel=garden", "no #secret="),
        ] {
            assert!(secret_in(text).unwrap_err().contains(cause), "{text}");
        }
    }
}
