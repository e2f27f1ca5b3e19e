//! Runs the clients `talk`, `pub` and `sub`.

use std::io::{self, IsTerminal};
use std::ops::ControlFlow::{self, Break, Continue};
use std::process::ExitCode;
use std::sync::OnceLock;

use mles_client::{Cause, Event, Options};
use mles_common::io::address::redacted;
use mles_common::link::{self, Link};
use mles_common::tls::client_trust::{Trust, TrustHints};
use mles_sansio::client::End;
use mles_server::base::installation::data_directory;
use mles_server::base::terminal::{exit_code, say};
use mles_server::base::time::warn_of_unknown_zone;
use mles_server::config::variables::variable_warnings;
use mles_server::tls;
use mles_server::tls::self_signed::kept_certificates;
use options::CommandConfig;
use task::Task;

pub(crate) mod arguments;
pub(crate) mod chat;
mod default_name;
mod feed;
mod held;
mod input;
mod messages;
mod missing_secret;
pub(crate) mod options;
mod program;
mod publish;
pub(crate) mod show;
mod state_file;
mod subscribe;
mod talk;
pub(crate) mod task;

/// Runs a client and returns its exit code.
pub(crate) fn run(config: &CommandConfig) -> ExitCode {
    exit_code(
        client_options(config).and_then(|options| match &config.task {
            Task::Talk { plain } if chat::is_wanted() => {
                warn_of_unknown_zone();
                chat::run(config, options, !plain)
            }
            Task::Talk { .. } => talk::run(config, options),
            Task::Pub(task) => publish::run(config, options, task),
            Task::Sub(wanted) if config.feed.is_some() => feed::run(config, options, *wanted),
            Task::Sub(wanted) => subscribe::run(config, options, *wanted),
        }),
    )
}

/// The client options for a command line.
fn client_options(config: &CommandConfig) -> Result<Options, String> {
    let name = match (&config.uid, &config.task) {
        (Some(uid), _) => uid.clone(),
        (None, Task::Talk { .. }) => default_name::person(),
        (None, Task::Pub { .. } | Task::Sub { .. }) => default_name::program(),
    };
    // For a private channel, this is what people see. The client joins the channel of the secret.
    let channel = match (&config.link.secret, &config.link.title) {
        (None, _) => config.channel.clone(),
        (Some(_), Some(title)) => format!("the private channel {title}"),
        (Some(_), None) => "a private channel".to_owned(),
    };
    let mut options = Options::new(&name, &channel)
        .hints(TrustHints::COMMAND_LINE)
        .name_from_key(config.uid.is_none())
        .retry(config.retry)
        .max_message(1 << 30); // The most that a server can allow (M4.1).
    let (key, mut warnings) = config.key.read_with_warnings()?;
    let key_text = key
        .as_ref()
        .map(|key| String::from_utf8_lossy(key.as_bytes()))
        .unwrap_or_default();
    if link::mentions_secret(&key_text) {
        return Err(
            "the key is the link of a private channel: put the link in MLES_SECRET or --secret-file"
                .to_owned(),
        );
    }
    if Link::parse_private(&key_text).is_ok() {
        warnings.push(
            "the key looks like the secret of a private channel, which belongs in MLES_SECRET"
                .to_owned(),
        );
    }
    if key.is_none() && config.link.channel.is_some() && config.link.secret.is_none() {
        warnings.push("if the link has &key=, put it in quotes: a shell cuts it at &".to_owned());
    }
    if config.link.key.is_some() && key_text.ends_with(is_trailing_punctuation) {
        warnings.push(KEY_WITH_PUNCTUATION.to_owned());
    }
    // Cron would mail the warning each time.
    let is_watched = matches!(config.task, Task::Talk { .. }) || io::stderr().is_terminal();
    let is_linked = config.link.channel.as_ref() == Some(&config.channel);
    let is_public = config.link.secret.is_none() && key.is_none();
    if is_watched && is_linked && is_public && config.channel.ends_with(is_trailing_punctuation) {
        say(&format!(
            "warning: the channel in the link is '{}': check whether its last character belongs to the link",
            config.channel
        ));
    }
    options.config.key = key;
    let _ = KEY_WARNINGS.set(warnings);
    let trust = match (&config.ca, &config.fingerprint) {
        (Some(path), _) => Trust::Certificates(tls::trusted_certificates(path)?),
        (None, Some(text)) => Trust::fingerprint(text)?,
        (None, None) if config.insecure => Trust::Anyone,
        (None, None) if config.link.pin.is_some() => config.link.trust()?,
        (None, None) => usual_trust(),
    };
    Ok(options.trust(trust))
}

/// Whether a character at the end of a link may come from the text around the link.
fn is_trailing_punctuation(c: char) -> bool {
    ".:!?)]>/".contains(c) || c.is_whitespace()
}

const SLOWED: &str = "this client has reached its send rate, so the server delays its messages; the operator can raise \
    the rate with 'mles invite --rate'";

const KEY_WITH_PUNCTUATION: &str = "the key in the link ends with punctuation or white space: \
    a mail program or messenger may have added it";

/// Possible mistakes in the key file or the link. They are reported only if the server rejects the key.
static KEY_WARNINGS: OnceLock<Vec<String>> = OnceLock::new();

/// The system's certificates, and those of a server that this user runs on this machine.
fn usual_trust() -> Trust {
    let directory = data_directory(&|name| std::env::var_os(name));
    let own = directory.as_deref().map(kept_certificates);
    match own.filter(|own| !own.is_empty()) {
        Some(own) => Trust::AnyOf(vec![Trust::Certificates(own), Trust::System]),
        None => Trust::System,
    }
}

/// The exit code: 0 if all messages are accepted, 3 if that is unknown, 4 if they are delivered but may not be stored,
/// and 1 for other errors.
fn code(end: End, why: &Cause) -> ExitCode {
    let code = match end {
        End::Done => return ExitCode::SUCCESS,
        End::Unproved { .. } | End::Assumed { .. } => ExitCode::from(3),
        End::NotStored { .. } => ExitCode::from(4),
        End::Refused { .. } | End::Unreachable => ExitCode::FAILURE,
    };
    if matches!(why, Cause::WrongKey { .. }) {
        let variables = variable_warnings(std::env::vars_os());
        for warning in KEY_WARNINGS.get().into_iter().flatten().chain(&variables) {
            say(&format!("mles: {warning}"));
        }
    }
    say(&format!("error: {why}"));
    code
}

/// Whether a command goes on, or its exit code; an error is one line.
type Step = ControlFlow<Result<ExitCode, String>>;

/// A closed pipe ends the program without an error.
pub(crate) fn after_write(written: io::Result<()>) -> Step {
    match written {
        Ok(()) => Continue(()),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Break(Ok(ExitCode::SUCCESS)),
        Err(error) => Break(Err(format!("can't write to stdout: {error}"))),
    }
}

/// Reports changes of the connection.
#[derive(Debug, Default)]
struct ConnectionStatus {
    url: String,
    /// Printed at the first connection.
    greeting: Option<String>,
    /// Why there is no connection.
    lost: Option<Cause>,
    /// Whether the client was ever connected.
    met: bool,
    /// Whether the server has ever admitted the client. A connection alone does not show that.
    was_admitted: bool,
}

impl ConnectionStatus {
    fn new(url: &str) -> Self {
        Self {
            url: redacted(url),
            ..Self::default()
        }
    }

    fn tell(&mut self, event: &Event) {
        self.was_admitted |= matches!(event, Event::CaughtUp { .. });
        if let Some(line) = self.line(event) {
            say(&line);
        }
    }

    /// Whether the last connection ended because the operator has blocked the client.
    fn is_blocked(&self) -> bool {
        self.lost == Some(Cause::Blocked)
    }

    fn line(&mut self, event: &Event) -> Option<String> {
        match event {
            // A blocked client connects at each attempt, and is then refused.
            Event::Connected if self.is_blocked() => None,
            Event::CaughtUp { .. } if self.is_blocked() => {
                self.lost = None;
                Some(format!("mles: connected to {} again", self.url))
            }
            Event::Connected => {
                let again = if self.met { " again" } else { "" };
                self.met = true;
                let lost = self.lost.take();
                let line = lost.map(|_| format!("mles: connected to {}{again}", self.url));
                self.greeting.take().or(line)
            }
            Event::Waiting { why } => {
                // Printed once for each cause, not for each attempt.
                let new = self.lost.replace(why.cause.clone()).as_ref() != Some(&why.cause);
                new.then(|| format!("mles: {why}"))
            }
            Event::Resumed { gap_possible: true } => {
                let line = "mles: messages may be missing here: the history does not have them all";
                Some(line.to_owned())
            }
            Event::CaughtUp { resent: 1.. } => {
                let line = "mles: messages that were missing in the history have been sent again";
                Some(line.to_owned())
            }
            Event::Resumed { .. } | Event::CaughtUp { .. } | Event::Ended { .. } => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The event of a client that has no connection.
    pub(crate) fn outage(cause: Cause, seconds: u64) -> Event {
        let retry_in = std::time::Duration::from_secs(seconds);
        let why = mles_client::Outage { cause, retry_in };
        Event::Waiting { why }
    }

    /// The first connection is only reported if it was delayed.
    #[test]
    fn connections() {
        let waiting = outage(Cause::Lost, 1);
        let mut state = ConnectionStatus::new("wss://h");
        let mut line = |event: &Event| state.line(event);
        assert_eq!(line(&Event::Connected), None);
        assert_eq!(
            line(&waiting),
            Some("mles: the connection is lost; trying again in 1.0 s".to_owned())
        );
        let later = outage(Cause::Lost, 4);
        assert_eq!(line(&later), None, "the same cause");
        let again = Some("mles: connected to wss://h again".to_owned());
        assert_eq!(line(&Event::Connected), again);
        assert_eq!(line(&Event::Connected), None);
        let mut state = ConnectionStatus::new("wss://h");
        assert!(state.line(&waiting).is_some());
        let first = Some("mles: connected to wss://h".to_owned());
        assert_eq!(state.line(&Event::Connected), first);
    }

    #[test]
    fn a_blocked_client_is_connected_only_when_it_has_joined() {
        let (blocked, mut state) = (outage(Cause::Blocked, 1), ConnectionStatus::new("wss://h"));
        assert!(state.line(&blocked).is_some());
        for event in [Event::Connected, blocked, Event::Connected] {
            assert_eq!(state.line(&event), None);
        }
        let joined = state.line(&Event::CaughtUp { resent: 0 });
        assert_eq!(joined.as_deref(), Some("mles: connected to wss://h again"));
    }

    #[test]
    fn a_broken_pipe_is_no_error() {
        assert_eq!(after_write(Ok(())), Continue(()));
        let gone = Err(io::ErrorKind::BrokenPipe.into());
        assert_eq!(after_write(gone), Break(Ok(ExitCode::SUCCESS)));
        let Break(Err(line)) = after_write(Err(io::ErrorKind::StorageFull.into())) else {
            panic!("no error");
        };
        assert!(line.starts_with("can't write to stdout: "), "{line}");
    }
}
