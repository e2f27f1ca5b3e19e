//! `mles-conformance`: judges an implementation of Mles over the network.

use std::collections::HashSet;
use std::io::{self, ErrorKind, IsTerminal as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use clap::Parser;
use mles_common::io::file::NamedFile;
use mles_conformance::cases::basics::BASICS;
use mles_conformance::cases::order::{self, Goal, STEPS};
use mles_conformance::report::terminal::{Detail, Style};
use mles_conformance::report::{NOT_REACHED, Report, Status, html, json, terminal};
use mles_conformance::wire::Trust;
use mles_conformance::{
    Case, Isolation, Known, Program, Run, Stop, Subject, Target, Verdict, cases, clause, run,
    run_step, untried,
};

/// Judges an implementation of Mles over the network, clause by clause of the specification.
///
/// It begins with the basics: whether two people can talk. If they cannot, it stops there.
///
/// A server is given by its URL. A client is given as a command, which is run for each case: it is to connect to
/// $MLES_URL as $MLES_UID on $MLES_CHANNEL, with the key $MLES_KEY if there is one, trusting the certificate in the file
/// $MLES_CA; to send each line of its input as a text message; and to print each message that it receives as a line.
///
/// How a server dials others is judged by itself: it too is given as a command, which is run for each case. It is to listen
/// on $MLES_LISTEN, with the clients' key $MLES_KEY if there is one, and to have the peers in $MLES_PEER, with the key
/// $MLES_PEER_KEY, and bridges to the servers in $MLES_BRIDGE: lists of URLs separated by commas, which may be empty; and to
/// trust the certificate in the file $MLES_PEER_CA.
///
/// A server is interoperable if nothing fails that correct clients notice in ordinary use; a stock WebSocket library is
/// enough for that. It is complete if it keeps every MUST.
///
/// Exit status: 0 if every MUST that was tried is kept, 1 if one is not, 2 if there was nothing to judge, 3 if of some
/// MUSTs it cannot be said. Known failures (--except) do not count.
#[derive(Debug, Parser)]
#[command(name = "mles-conformance", version)]
struct Options {
    /// The server: wss://host:port
    #[arg(required_unless_present_any = ["list", "client", "dialer"], conflicts_with_all = ["client", "dialer"])]
    server: Option<String>,
    /// Judge a client: the command that runs it, for the shell
    #[arg(long, value_name = "COMMAND")]
    client: Option<String>,
    /// The port on which to wait for that client; cases then run one at a time [default: any that is free]
    #[arg(long, requires = "client", conflicts_with_all = ["server", "dialer"])]
    port: Option<u16>,
    /// Judge how a server dials its peers and bridges: the command that runs it, for the shell
    #[arg(long, value_name = "COMMAND", conflicts_with = "client")]
    dialer: Option<String>,
    /// A file with the key of the server's clients, if it has one
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// A file with the key of the server's peers: judge it as a server that takes peers, too
    #[arg(long, value_name = "FILE", conflicts_with = "peering")]
    peer_key_file: Option<PathBuf>,
    /// The server takes peers without a key: judge that too
    #[arg(long)]
    peering: bool,
    /// Take any certificate
    #[arg(long, conflicts_with = "ca")]
    insecure: bool,
    /// Trust the certificates in this file (PEM)
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// Judge only these: a letter, group, clause or case, such as J, J2, J2.1 or J2.1/oldest-first (may be repeated)
    #[arg(long, value_name = "WHICH")]
    only: Vec<String>,
    /// Play the cases in this file instead of the built-in ones: JSON of at most 1 MiB, see spec/vectors/README.md
    #[arg(long, value_name = "FILE", conflicts_with = "client")]
    cases: Option<PathBuf>,
    /// Try only the cases that this verdict needs, so that the exit status follows it
    #[arg(long, value_enum, default_value_t = Goal::Complete)]
    goal: Goal,
    /// Known failures: a letter, group, clause or case that neither decides the exit status nor stops --first (may be repeated)
    #[arg(long, value_name = "WHICH")]
    except: Vec<String>,
    /// A file of known failures, one a line; # begins a comment (may be repeated)
    #[arg(long, value_name = "FILE")]
    except_file: Vec<PathBuf>,
    /// What the server is configured to, named as its options: limit=100, ping-interval=2s (may be repeated)
    #[arg(long, value_name = "LIMIT=VALUE")]
    set: Vec<String>,
    /// One thing to do after the other: try the cases in the order in which one builds a server, and stop at the first that
    /// fails. With =WHERE, begin at this step (number or name), or at this case, clause, group or letter
    #[arg(long, value_name = "WHERE", num_args = 0..=1, require_equals = true, default_missing_value = "")]
    first: Option<String>,
    /// Go on if the basics fail. So do --verbose, --json and --html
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
    /// How many connections there may be at a time [default: 24; 48 to a server on this machine]
    #[arg(long, value_name = "COUNT")]
    connections: Option<usize>,
    /// How long what has to happen at once may take, in seconds; less than the probe's timeout
    #[arg(long, value_name = "SECONDS", default_value_t = 4.0)]
    patience: f32,
    /// Write the report as JSON to this file
    #[arg(long, value_name = "FILE")]
    json: Option<PathBuf>,
    /// Write the report as a page for a browser to this file
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Show what was sent and what came for every case, not only for those that failed
    #[arg(long)]
    verbose: bool,
    /// List the clauses and their cases, and why clauses have none
    #[arg(long)]
    list: bool,
}

#[expect(clippy::print_stderr, reason = "it is an error")]
fn main() -> ExitCode {
    let options = Options::parse();
    let code = match options.list {
        true => list(&options).map(|()| 0),
        false => judge(&options),
    };
    ExitCode::from(code.unwrap_or_else(|error| {
        eprintln!("mles-conformance: {error}");
        2
    }))
}

/// The cases of `--cases`, or else the built-in ones.
fn available(options: &Options) -> Result<Vec<Case>, String> {
    let file = options.cases.as_deref();
    file.map_or_else(|| Ok(cases::all()), cases::files::read)
}

/// The cases that are meant, of those that this keeps.
fn chosen(options: &Options, keeps: impl Fn(&Case) -> bool) -> Result<Vec<Case>, String> {
    let mut all = available(options)?;
    all.retain(keeps);
    if all.is_empty() {
        return Err(
            "--cases: no case in the file is for this subject; those with \"lists\" need --dialer"
                .into(),
        );
    }
    let only = &options.only;
    let mut meant = HashSet::new();
    for selection in only {
        let cases = cases::meant_by(&all, selection);
        if cases.is_empty() {
            return Err(no_such_case("--only ", selection));
        }
        meant.extend(cases.into_iter().map(|case| case.name));
    }
    if !only.is_empty() {
        all.retain(|case| meant.contains(&case.name));
    }
    all.retain(|case| Goal::of(case) <= options.goal);
    match all.is_empty() {
        true => Err("--goal needs none of the chosen cases: leave it out to try them".into()),
        false => Ok(all),
    }
}

fn known(options: &Options) -> Result<Known, String> {
    let (all, mut known) = (available(options)?, Known::default());
    for list in &options.except {
        let added = known.add(list, &all);
        added.map_err(|error| format!("--except: {error}"))?;
    }
    for file in &options.except_file {
        known.add_file(file, &all)?;
    }
    Ok(known)
}

fn no_such_case(option: &str, selection: &str) -> String {
    format!("{option}{selection}: there is no such case; --list shows them all")
}

fn target(options: &Options, server: &str) -> Result<Target, String> {
    let mut again = Vec::new();
    let trust = match &options.ca {
        Some(file) => {
            again.push(repeated("--ca", file.display()));
            Trust::File(file.clone())
        }
        None if options.insecure => {
            again.push("--insecure".into());
            Trust::Anyone
        }
        None => Trust::System,
    };
    let mut target = Target::new(server, trust)?;
    if let Some(file) = &options.key_file {
        target.key = Some(key("--key-file", file)?);
        again.push(repeated("--key-file", file.display()));
    }
    if let Some(file) = &options.peer_key_file {
        target.peer_key = Some(key("--peer-key-file", file)?);
        again.push(repeated("--peer-key-file", file.display()));
    } else if options.peering {
        target.peer_key = Some(String::new());
        again.push("--peering".into());
    }
    for limit in &options.set {
        target.limits.set(limit)?;
        again.push(format!("--set {limit}"));
    }
    if let Some(command) = &options.shutdown_command {
        target.shutdown = Some(command.clone());
        again.push(repeated("--shutdown-command", command));
    }
    target.patience = patience(options)?;
    again.extend(common(options));
    target.options = again;
    Ok(target)
}

fn program(options: &Options, command: &str) -> Result<Program, String> {
    let mut program = Program::new(command);
    program.patience = patience(options)?;
    program.port = options.port.unwrap_or(0);
    program.options = common(options);
    Ok(program)
}

fn patience(options: &Options) -> Result<Duration, String> {
    let patience = Duration::try_from_secs_f32(options.patience);
    patience.map_err(|error| format!("--patience: {error}"))
}

/// What has to be said again to judge a client or a server in the same way.
fn common(options: &Options) -> Vec<String> {
    let mut again = Vec::new();
    again.extend(
        options
            .cases
            .iter()
            .map(|file| repeated("--cases", file.display())),
    );
    again.extend(options.slow.then(|| "--slow".into()));
    again.extend(options.disruptive.then(|| "--disruptive".into()));
    again.extend(options.port.map(|port| format!("--port {port}")));
    if options.goal != Goal::Complete {
        again.push(format!("--goal {}", options.goal.word()));
    }
    for list in &options.except {
        again.push(repeated("--except", list));
    }
    for file in &options.except_file {
        again.push(repeated("--except-file", file.display()));
    }
    again
}

/// An option with its value, quoted for the shell where that is needed.
fn repeated(option: &str, value: impl std::fmt::Display) -> String {
    let value = value.to_string();
    let is_plain = |letter: char| letter.is_alphanumeric() || "/.,-_".contains(letter);
    match !value.is_empty() && value.chars().all(is_plain) {
        true => format!("{option} {value}"),
        false => format!("{option} '{}'", value.replace('\'', r"'\''")),
    }
}

/// The key in a file: its first line.
fn key(option: &str, file: &Path) -> Result<String, String> {
    let text = NamedFile::new(option, file).read_text(1 << 16, "a file with a key")?;
    let text = String::from_utf8(text).unwrap_or_default();
    match text.lines().next() {
        None | Some("") => Err(format!(
            "{option}: '{}' has no key in UTF-8",
            file.display()
        )),
        Some(key) => Ok(key.to_owned()),
    }
}

fn judge(options: &Options) -> Result<u8, String> {
    let known = known(options)?;
    let subject = match (&options.client, &options.dialer) {
        (Some(command), _) => Subject::Client(Arc::new(program(options, command)?)),
        (None, Some(command)) => Subject::Dialer(Arc::new(program(options, command)?)),
        (None, None) => {
            let server = options.server.as_deref().unwrap_or_default();
            let target = target(options, server)?;
            // Nothing can be judged where nobody answers.
            target.check()?;
            Subject::Server(Arc::new(target))
        }
    };
    let cases = chosen(options, |case| is_about(options, case))?;
    let usual = match &subject {
        Subject::Server(target) if target.is_near() => 48,
        Subject::Server(_) | Subject::Client(_) | Subject::Dialer(_) => 24,
    };
    let how = Run {
        connections: match options.port {
            Some(_) => 1,
            None => options.connections.unwrap_or(usual).max(1),
        },
        longest: (!options.slow).then_some(Duration::from_secs(30)),
        disruptive: options.disruptive,
    };
    let colour = io::stdout().is_terminal() && std::env::var_os("NO_COLOR").is_none();
    let detail = match (options.verbose, &*options.only) {
        (true, _) => Detail::Everything,
        (false, []) => Detail::Sections,
        (false, _) => Detail::Clauses,
    };
    let style = Style { colour, detail };
    let job = Job {
        subject,
        how,
        known,
        style,
        began: Instant::now(),
    };
    let report = match &options.first {
        Some(from) => job.walk(cases, from)?,
        None => job.judge_all(cases, options)?,
    };
    if let Some(file) = &options.json {
        save(file, &format!("{:#}\n", json::value(&report)))?;
    }
    if let Some(file) = &options.html {
        save(file, &html::page(&report))?;
    }
    Ok(report.exit_code())
}

/// Whether all cases are tried though the basics fail: who asks for a report of everything gets that.
fn goes_on(options: &Options) -> bool {
    options.keep_going || options.verbose || options.json.is_some() || options.html.is_some()
}

/// One run of the program.
struct Job {
    subject: Subject,
    how: Run,
    known: Known,
    style: Style,
    began: Instant,
}

impl Job {
    fn report(&self, verdicts: Vec<Verdict>) -> Report {
        let mut report = Report::new(&self.subject, verdicts, self.began.elapsed());
        report.known = self.known.clone();
        report
    }

    /// Tries all cases, the basics first. If these fail, the others are tried only if they are asked for.
    fn judge_all(&self, cases: Vec<Case>, options: &Options) -> Result<Report, String> {
        let is_basic = |case: &Case| BASICS.iter().any(|basic| basic.case == case.name);
        let (basics, rest) = match &*options.only {
            [] if options.cases.is_none() => cases.into_iter().partition(is_basic),
            _ => (Vec::new(), cases),
        };
        let mut verdicts = self.judge_some(&basics);
        if !basics.is_empty() {
            let report = self.report(verdicts.clone());
            let mut works = true;
            tell(|out| terminal::write_basics(&report, self.style, out).map(|all| works = all))?;
            if !works && !goes_on(options) {
                tell(|out| terminal::write_why_only_basics(&report, self.style, out))?;
                return Ok(report);
            }
        }
        verdicts.extend(self.judge_some(&rest));
        let report = self.report(verdicts);
        tell(|out| terminal::write(&report, self.style, out))?;
        Ok(report)
    }

    /// Tries these cases, and shows on a terminal how far it is.
    fn judge_some(&self, cases: &[Case]) -> Vec<Verdict> {
        let is_shown = io::stderr().is_terminal();
        let (mut verdicts, mut failed) = (Vec::new(), 0);
        run(&self.subject, cases, self.how, |verdict| {
            failed += usize::from(verdict.status() == Status::Fail);
            verdicts.push(verdict);
            if is_shown {
                let (done, count) = (verdicts.len(), cases.len());
                let _ = write!(io::stderr(), "\r{done} of {count} cases, {failed} failed ");
            }
        });
        if is_shown {
            let _ = write!(io::stderr(), "\r\x1b[K");
        }
        verdicts
    }

    /// Tries the cases in the order in which one builds a server, from this one on, up to the first that fails.
    fn walk(&self, cases: Vec<Case>, from: &str) -> Result<Report, String> {
        let mut cases = order::ordered(cases);
        let mut ahead = cases[beginning(&cases, from)?..].to_vec();
        if matches!(&self.subject, Subject::Server(target) if target.peer_key.is_some()) {
            // The step about links needs a server that still runs.
            ahead.sort_by_key(|case| case.isolation == Isolation::Last);
        }
        let mut verdicts = Vec::new();
        let mut stopped = None;
        for of_step in ahead.chunk_by(|one, next| step(one) == step(next)) {
            let number = step(&of_step[0]);
            let walked = run_step(&self.subject, of_step, self.how, &self.known);
            let title = STEPS.get(number).map_or("", |step| step.title);
            tell(|out| terminal::write_step(number + 1, title, &walked, self.style, out))?;
            stopped = walked.stopped.map(|nth| walked.verdicts[nth].clone());
            verdicts.extend(walked.verdicts);
            if stopped.is_some() {
                break;
            }
        }
        cases.retain(|case| verdicts.iter().all(|it| it.case.name != case.name));
        let not_reached = |case| untried(case, Stop::Skip(NOT_REACHED.into()));
        verdicts.extend(cases.iter().map(not_reached));
        let report = self.report(verdicts);
        match stopped {
            Some(verdict) => {
                let mut behind = ahead.iter().skip_while(|it| it.name != verdict.case.name);
                tell(|out| {
                    terminal::write_stop(&report, &verdict, behind.nth(1), self.style, out)
                })?;
            }
            None => tell(|out| terminal::write_end(&report, self.style, out))?,
        }
        Ok(report)
    }
}

/// The index of a case's step.
fn step(case: &Case) -> usize {
    order::place(case).map_or(STEPS.len(), |(step, _)| step)
}

/// The index of the case with which `--first=FROM` begins.
fn beginning(cases: &[Case], from: &str) -> Result<usize, String> {
    let named = STEPS.iter().position(|step| step.name == from);
    if let Some(number) = named.map(|index| index + 1).or(from.parse().ok()) {
        let begin = cases.iter().position(|case| step(case) + 1 >= number);
        return begin.ok_or_else(|| format!("--first={from}: there are {} steps", STEPS.len()));
    }
    let meant = cases::meant_by(cases, from);
    let place = |first: &Case| cases.iter().position(|case| case.name == first.name);
    let begin = meant.first().and_then(place);
    begin.ok_or_else(|| no_such_case("--first=", from))
}

/// Writes to the standard output. Whoever reads it may stop, as `head` does.
fn tell(write: impl FnOnce(&mut io::StdoutLock<'static>) -> io::Result<()>) -> Result<(), String> {
    let mut out = io::stdout().lock();
    match write(&mut out).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error.to_string()),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Whether a case is about what is to be judged.
fn is_about(options: &Options, case: &Case) -> bool {
    case.is_about_clients() == options.client.is_some()
        && case.is_about_dialers() == options.dialer.is_some()
}

fn save(file: &PathBuf, text: &str) -> Result<(), String> {
    std::fs::write(file, text).map_err(|error| format!("{}: {error}", file.display()))
}

fn list(options: &Options) -> Result<(), String> {
    let only = &options.only;
    let all = options.client.is_none() && options.dialer.is_none();
    let cases = chosen(options, |case| all || is_about(options, case))?;
    tell(|out| {
        for clause in clause::all() {
            let of_it = cases.iter().filter(|case| case.clause_id() == clause.id);
            let of_it: Vec<_> = of_it.collect();
            let why = mles_conformance::report::why_unjudged(clause.id);
            if of_it.is_empty() && (!only.is_empty() || why.is_none()) {
                continue;
            }
            writeln!(out, "{:<6} {:<6} {}", clause.id, clause.level, clause.text)?;
            for case in of_it {
                writeln!(out, "         {}: {}", case.name, case.title)?;
            }
            if let Some(why) = why {
                writeln!(out, "         no case: {why}")?;
            }
        }
        Ok(())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_of_everything_has_everything() {
        let goes_on = |args: &[&str]| {
            let args = ["mles-conformance", "wss://localhost"].iter().chain(args);
            goes_on(&Options::parse_from(args))
        };
        assert!(!goes_on(&["--insecure", "--slow"]));
        for args in [
            &["--keep-going"][..],
            &["--verbose"],
            &["--json", "x"],
            &["--html", "x"],
        ] {
            assert!(goes_on(args), "{args:?}");
        }
    }
}
