//! The command line, and what it asks for.

use std::collections::HashSet;
use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use mles_common::io::file::NamedFile;
use mles_conformance::cases;
use mles_conformance::report::terminal::{Detail, Style};
use mles_conformance::wire::Trust;
use mles_conformance::{Case, Known, Program, Run, Subject, Target};

use crate::files::Files;
use crate::selection::{Aim, no_such_case};

/// Tests over the network whether a server or a client follows the specification of Mles.
///
/// To test a server, give its URL, and perhaps the command that starts it (--start). The tester begins with ten basic
/// cases, and stops if one of them fails.
///
/// To test a client, give a command with --client. The client must connect to $MLES_URL, trust the certificate in the file
/// $MLES_CA, and join $MLES_CHANNEL as $MLES_UID, with the key $MLES_KEY if that is set. It must send each line of its
/// input, of up to 1 MiB, unchanged as a text message, and print each received message as a line.
///
/// To test how a server dials, give a command with --dialer. The server must listen on $MLES_LISTEN, and require the key
/// $MLES_KEY if that is set. It must dial the peers in $MLES_PEER with the key $MLES_PEER_KEY, bridge to the servers in
/// $MLES_BRIDGE, and trust the certificate in the file $MLES_PEER_CA. Both lists contain URLs that are separated by commas,
/// and may be empty.
///
/// There are three verdicts. An implementation is "original" if it meets the published description of Mles v2. It is
/// "interoperable" if it meets every MUST that matters in ordinary use, including authentication. It is "complete" if it
/// meets every MUST.
///
/// The exit status is 0 if every tested MUST passed, 1 if a MUST failed, 2 if the test could not run, and 3 if a MUST was
/// unclear. Known failures (--except) do not count.
#[derive(Debug, Parser)]
#[command(name = "mles-conformance", version)]
#[command(mut_group("random_runs", |it| it.conflicts_with_all(["server", "client", "dialer", "list", "print_rules", "only", "json", "html", "junit", "write_except_file"])))]
pub(crate) struct Options {
    /// The server: wss://host:port, or ws://host:port to test everything but TLS
    #[arg(required_unless_present_any = ["list", "print_rules", "client", "dialer", "random_runs"], conflicts_with_all = ["client", "dialer"])]
    server: Option<String>,
    /// Start the server with this shell command, wait for its port, and stop it after the run
    #[arg(long, value_name = "COMMAND", requires = "server", conflicts_with_all = ["client", "dialer"])]
    pub(crate) start: Option<String>,
    /// Test a client, which this shell command starts for each case
    #[arg(long, value_name = "COMMAND")]
    client: Option<String>,
    /// The port on which to wait for that client; cases then run one at a time [default: any that is free]
    #[arg(long, requires = "client", conflicts_with_all = ["server", "dialer"])]
    port: Option<u16>,
    /// Test how a server dials peers and bridges; this shell command starts it for each case
    #[arg(long, value_name = "COMMAND", conflicts_with = "client")]
    dialer: Option<String>,
    /// A file with the key of the server's clients, if it has one
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Also test peering, with the peer key in this file
    #[arg(long, value_name = "FILE", conflicts_with = "peering")]
    peer_key_file: Option<PathBuf>,
    /// Also test peering, on a server that accepts peers without a key
    #[arg(long)]
    peering: bool,
    /// Test keys and permissions, and nothing else: the server has the rules of --print-rules
    #[arg(long, conflicts_with_all = ["client", "dialer", "cases"])]
    rules: bool,
    /// Print the rules to configure for --rules
    #[arg(long, exclusive = true)]
    pub(crate) print_rules: bool,
    /// Accept any certificate
    #[arg(long, conflicts_with = "ca")]
    insecure: bool,
    /// Trust the certificates in this file (PEM)
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// Run only these: a letter, group, clause or case, such as J, J2, J2.1 or J2.1/oldest-first (may be repeated)
    #[arg(long, value_name = "WHICH")]
    pub(crate) only: Vec<String>,
    /// Play the cases in this file instead of the built-in ones: JSON of at most 1 MiB, see spec/vectors/README.md
    #[arg(long, value_name = "FILE", conflicts_with = "client")]
    cases: Option<PathBuf>,
    /// Try only the cases that this verdict needs, so that the exit status follows it
    #[arg(long, value_enum, default_value_t = Aim::Complete)]
    pub(crate) goal: Aim,
    /// Known failures: a letter, group, clause or case that neither decides the exit status nor stops --first (may be repeated)
    #[arg(long, value_name = "WHICH")]
    except: Vec<String>,
    /// A file of known failures, one a line; # begins a comment (may be repeated)
    #[arg(long, value_name = "FILE")]
    except_file: Vec<PathBuf>,
    /// Exit with status 1 if a known failure passes
    #[arg(long)]
    strict_except: bool,
    /// A limit of the server that differs from its default: limit=100, ping-interval=2s (may be repeated)
    #[arg(long, value_name = "LIMIT=VALUE")]
    set: Vec<String>,
    /// Run the cases in the order in which you would build a server, and stop at the first that
    /// fails. With =WHERE, begin at this step (number or name), or at this case, clause, group or letter
    #[arg(long, value_name = "WHERE", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    pub(crate) first: Option<String>,
    /// Go on if the basics fail. So do --verbose and the options that write a file
    #[arg(long)]
    keep_going: bool,
    /// Also cases that take longer than 30 s
    #[arg(long)]
    slow: bool,
    /// Also cases that disturb the server's other users: not for a server that somebody uses
    #[arg(long)]
    disruptive: bool,
    /// A command that makes the server shut down, for the cases about that; they run last
    #[arg(long, value_name = "COMMAND")]
    shutdown_command: Option<String>,
    /// A command that makes the server block all clients of the channel $MLES_CHANNEL
    #[arg(long, value_name = "COMMAND")]
    block_command: Option<String>,
    /// How many connections there may be at a time [default: 24; 128 to a server on this machine; fewer if the server has a limit]
    #[arg(long, value_name = "COUNT")]
    pub(crate) connections: Option<usize>,
    /// How long to wait for an immediate reaction, in seconds; less than probe-timeout
    #[arg(long, value_name = "SECONDS", default_value_t = 4.0)]
    patience: f32,
    #[command(flatten)]
    pub(crate) files: Files,
    /// Show the frames sent and received for every case, not only for those that failed
    #[arg(long)]
    verbose: bool,
    /// List the clauses and their cases, and why clauses have none
    #[arg(long)]
    pub(crate) list: bool,
    #[command(flatten)]
    pub(crate) random: mles_conformance::runs::Options,
}

impl Options {
    /// The cases of `--cases` or `--rules`, or else the built-in ones.
    fn available(&self) -> Result<Vec<Case>, String> {
        match &self.cases {
            Some(file) => cases::files::read(file),
            None if self.rules => Ok(cases::with_rules()),
            None => Ok(cases::all()),
        }
    }

    /// The built-in cases that this run cannot try, because they are for another kind of subject.
    pub(crate) fn unavailable(&self) -> Vec<Case> {
        let mut all = cases::all();
        match self.rules {
            true => all.retain(Case::is_about_dialers),
            false => all.retain(|case| !self.is_for_subject(case)),
        }
        all
    }

    fn is_for_subject(&self, case: &Case) -> bool {
        let kind = [self.client.is_some(), self.dialer.is_some()];
        [case.is_about_clients(), case.is_about_dialers()] == kind
    }

    /// `--set` describes a running server.
    pub(crate) fn has_unused_limits(&self) -> bool {
        !self.set.is_empty() && self.server.is_none()
    }

    /// The cases that are meant. Without a command, `--list` has those about all subjects.
    pub(crate) fn chosen(&self) -> Result<Vec<Case>, String> {
        let mut all = self.available()?;
        if !self.list || self.client.is_some() || self.dialer.is_some() {
            all.retain(|case| self.is_for_subject(case));
        }
        if all.is_empty() {
            let none = "--cases: no case in the file is for this subject";
            return Err(format!(
                "{none}; those with \"lists\" or \"rules\" need --dialer"
            ));
        }
        let mut meant = HashSet::new();
        for selection in &self.only {
            let cases = cases::meant_by(&all, selection);
            if cases.is_empty() {
                let meant = cases::meant_by(&self.unavailable(), selection);
                return Err(no_such_case("--only ", selection, &meant));
            }
            meant.extend(cases.into_iter().map(|case| case.name));
        }
        all.retain(|case| self.only.is_empty() || meant.contains(&case.name));
        all.retain(|case| self.goal.needs(case));
        match all.is_empty() {
            true => Err("--goal needs none of the chosen cases: leave it out to try them".into()),
            false => Ok(all),
        }
    }

    pub(crate) fn known(&self) -> Result<Known, String> {
        let (all, mut known) = (self.available()?, Known::default());
        for list in &self.except {
            let added = known.add(list, &all);
            added.map_err(|error| format!("--except: {error}"))?;
        }
        for file in &self.except_file {
            known.add_file(file, &all)?;
        }
        known.is_strict = self.strict_except;
        Ok(known)
    }

    /// What is to be judged.
    pub(crate) fn subject(&self) -> Result<Subject, String> {
        let program = |command| {
            let mut program = Program::new(command);
            program.patience = self.patience()?;
            program.port = self.port.unwrap_or(0);
            Ok(Arc::new(program))
        };
        match (&self.client, &self.dialer) {
            (Some(command), _) => program(command).map(Subject::Client),
            (None, Some(command)) => program(command).map(Subject::Dialer),
            (None, None) => self.target().map(Arc::new).map(Subject::Server),
        }
    }

    fn target(&self) -> Result<Target, String> {
        let trust = match &self.ca {
            Some(file) => Trust::File(file.clone()),
            None if self.insecure => Trust::Anyone,
            None => Trust::System,
        };
        let mut target = Target::new(self.server.as_deref().unwrap_or_default(), trust)?;
        if let Some(file) = &self.key_file {
            target.key = Some(key("--key-file", file)?);
        }
        target.peer_key = match &self.peer_key_file {
            Some(file) => Some(key("--peer-key-file", file)?),
            None => self.peering.then(String::new),
        };
        for limit in &self.set {
            target.limits.set(limit)?;
        }
        target.shutdown.clone_from(&self.shutdown_command);
        target.block.clone_from(&self.block_command);
        target.seed = self.random.seed;
        target.patience = self.patience()?;
        Ok(target)
    }

    fn patience(&self) -> Result<Duration, String> {
        let patience = Duration::try_from_secs_f32(self.patience);
        patience.map_err(|error| format!("--patience: {error}"))
    }

    pub(crate) fn how(&self, subject: &Subject) -> Run {
        let is_near = matches!(subject, Subject::Server(target) if target.is_near());
        let usual = if is_near { 128 } else { 24 };
        Run {
            connections: match self.port {
                Some(_) => 1,
                None => self.connections.unwrap_or(usual).max(1),
            },
            longest: (!self.slow).then_some(Duration::from_secs(30)),
            disruptive: self.disruptive,
        }
    }

    pub(crate) fn style(&self) -> Style {
        let colour = io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
        let detail = match (self.verbose, &*self.only) {
            (true, _) => Detail::Everything,
            (false, []) => Detail::Sections,
            (false, _) => Detail::Clauses,
        };
        Style { colour, detail }
    }

    /// Whether the basics are tried before the other cases.
    pub(crate) fn begins_with_basics(&self) -> bool {
        self.only.is_empty() && self.cases.is_none() && !self.rules
    }

    /// Whether all cases are tried though the basics fail: who asks for a report of everything gets that.
    pub(crate) fn goes_on(&self) -> bool {
        self.keep_going || self.verbose || self.files.are_wanted()
    }

    /// The command that judges the same subject in the same way, without a selection.
    pub(crate) fn again(&self) -> String {
        let flag = |option: &str, is_given: bool| is_given.then(|| option.to_owned());
        let file = |option, file: &PathBuf| repeated(option, &file.to_string_lossy());
        let mut words = vec!["mles-conformance".to_owned()];
        words.extend(self.client.iter().map(|it| quoted("--client", it)));
        words.extend(self.dialer.iter().map(|it| quoted("--dialer", it)));
        if let Some(server) = &self.server {
            words.push(server.clone());
            words.extend(self.start.iter().map(|it| quoted("--start", it)));
            words.extend(self.ca.iter().map(|it| file("--ca", it)));
            words.extend(flag("--insecure", self.insecure));
            words.extend(self.key_file.iter().map(|it| file("--key-file", it)));
            let peer_key_file = self.peer_key_file.iter();
            words.extend(peer_key_file.map(|it| file("--peer-key-file", it)));
            words.extend(flag("--peering", self.peering));
            words.extend(flag("--rules", self.rules));
            words.extend(self.set.iter().map(|limit| format!("--set {limit}")));
            let block = self.block_command.iter();
            words.extend(block.map(|command| repeated("--block-command", command)));
            let shutdown = self.shutdown_command.iter();
            words.extend(shutdown.map(|it| repeated("--shutdown-command", it)));
        }
        words.extend(self.cases.iter().map(|it| file("--cases", it)));
        let seed = self.random.seed;
        words.extend(flag(&format!("--seed {seed}"), seed != 1));
        words.extend(flag("--slow", self.slow));
        words.extend(flag("--disruptive", self.disruptive));
        words.extend(self.port.map(|port| format!("--port {port}")));
        words.extend((self.goal != Aim::Complete).then(|| repeated("--goal", self.goal.word())));
        words.extend(self.except.iter().map(|it| repeated("--except", it)));
        words.extend(self.except_file.iter().map(|it| file("--except-file", it)));
        words.join(" ")
    }
}

/// An option with its value, quoted for the shell where that is needed.
fn repeated(option: &str, value: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || "/.,-_".contains(letter);
    match !value.is_empty() && value.chars().all(is_plain) {
        true => format!("{option} {value}"),
        false => quoted(option, value),
    }
}

fn quoted(option: &str, value: &str) -> String {
    format!("{option} '{}'", value.replace('\'', r"'\''"))
}

/// The key in a file: its first line.
fn key(option: &str, file: &Path) -> Result<String, String> {
    let text = NamedFile::new(option, file).read_text(1 << 16, "a file with a key")?;
    let key = text
        .lines()
        .next()
        .filter(|key| !key.is_empty() && !key.contains('\u{fffd}'));
    let none = || format!("{option}: '{}' has no key in UTF-8", file.display());
    key.map(str::to_owned).ok_or_else(none)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_of_everything_has_everything() {
        let goes_on = |args| {
            let line = format!("mles-conformance wss://localhost {args}");
            Options::parse_from(line.split(' ')).goes_on()
        };
        assert!(!goes_on("--insecure --slow"));
        for args in [
            "--keep-going",
            "--verbose",
            "--json x",
            "--junit x",
            "--html x",
            "--write-except-file x",
        ] {
            assert!(goes_on(args), "{args}");
        }
    }
}
