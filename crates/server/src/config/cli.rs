//! The command line of the server. Values stay text: [`Check`](super::check::Check) converts them, and reports all mistakes at once.

use std::ffi::OsString;
use std::path::Path;

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};

use super::exit::Exit;
use super::kind::Kind;
use super::settings::{CONFIG, GENERAL, SECTIONS, Setting};
use super::{settings, units};
use crate::cli::shared::arguments::matches;
use crate::cli::shared::brief_help;

/// The command line of the server, without that of the clients.
fn server() -> Command {
    let check = "Check the configuration and exit. Prints each setting with its value and origin, and how the server \
         treats peers. Checks the files that the settings name, and whether the server can listen on its addresses. \
         The exit status is 0 if the server can start. Otherwise it is 2, and each error is printed on its own line. \
         A port that is in use or requires privileges only causes a note. Without other options, the program \
         checks the file of mles setup. With sudo, and without variables, it checks its installed service, as the \
         service's user.";
    let check_config = Arg::new("check-config").action(ArgAction::SetTrue);
    let restart = "Check whether this program can replace the running server, and exit. The server uses this option \
         itself when it restarts. To run the check, use mles restart --check.";
    let check_restart = Arg::new("check-restart").action(ArgAction::SetTrue);
    let version = Arg::new("version").short('V').long("version");
    let sections = SECTIONS.iter().flat_map(|(section, settings)| {
        let heading = (*section != GENERAL).then_some(*section);
        settings
            .iter()
            .flat_map(|setting| {
                [argument(setting)]
                    .into_iter()
                    .chain(former_argument(setting))
            })
            .map(move |argument| argument.help_heading(heading))
    });
    Command::new(SMOL)
        .version(env!("CARGO_PKG_VERSION"))
        .about("Server for group chat and publish/subscribe messaging (Mles v2)")
        .allow_negative_numbers(true)
        // Without a command it is the server, whose options no command has.
        .args_conflicts_with_subcommands(true)
        .subcommand_value_name("COMMAND")
        .after_help("Without a command, the program runs the server. --help lists all options.")
        .after_long_help(include_str!("after_help.txt").trim_end())
        .args(sections)
        .disable_version_flag(true)
        .arg(describe(
            version.action(ArgAction::Version),
            "",
            "Print version",
            &[],
        ))
        .arg(argument(CONFIG))
        .arg(describe(check_config.long("check-config"), "", check, &[]))
        .arg(describe(
            check_restart.long("check-restart"),
            "",
            restart,
            &[],
        ))
}

/// The option of a setting.
fn argument(setting: &Setting) -> Arg {
    let argument = Arg::new(setting.key)
        .long(setting.key)
        .short(setting.short)
        .value_name(setting.kind.value_name())
        .value_parser(value_parser!(OsString))
        .action(match setting.kind.most() {
            1 => ArgAction::Set,
            _ => ArgAction::Append,
        });
    let argument = match setting.kind {
        Kind::Switch => argument
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true"),
        Kind::Number(..) | Kind::File(_) | Kind::Directory | Kind::Text(..) => argument,
    };
    describe(argument, setting.summary, setting.help, &setting.details())
}

/// The option for a former key. An alias would not tell an error message which name was given.
fn former_argument(setting: &Setting) -> Option<Arg> {
    let name = setting.former_key?;
    let argument = argument(setting).id(name).long(name).short(None);
    let help = format!("Former name of `{}`.", setting.key);
    Some(describe(argument, "", &help, &[]))
}

/// Gives an option its help. Without a summary `-h` leaves it out, and shells show the first sentence.
fn describe(argument: Arg, summary: &str, help: &str, details: &[String]) -> Arg {
    let short = match summary {
        "" => first_sentence(help),
        _ => summary,
    };
    let details = details.iter().filter(|detail| *detail != "default: none");
    let details: Vec<_> = details.map(|detail| format!("[{detail}]")).collect();
    let long = [wrap(help, 90), wrap(&details.join(" "), 90)].join("\n");
    argument
        .help(with_dashes(short))
        .long_help(with_dashes(long.trim_end()))
        .hide_short_help(summary.is_empty())
}

/// A help text with options in place of keys in backticks.
fn with_dashes(text: &str) -> String {
    let parts = text.split('`').zip(["", "--"].into_iter().cycle());
    parts.flat_map(|(part, dashes)| [dashes, part]).collect()
}

/// The text in lines of at most this many bytes, if no word is longer.
pub(super) fn wrap(text: &str, width: usize) -> String {
    let mut lines = String::new();
    let mut used = 0;
    for word in text.split(' ') {
        if used > 0 {
            let fits = used + 1 + word.len() <= width;
            lines.push(if fits { ' ' } else { '\n' });
            used = if fits { used + 1 } else { 0 };
        }
        lines.push_str(word);
        used += word.len();
    }
    lines
}

/// Splits the command line of the server into its options.
///
/// # Errors
/// The text and the exit code for `--help`, `--version` or an invalid command line.
pub(super) fn read(arguments: impl Iterator<Item = OsString>) -> Result<ArgMatches, Exit> {
    let mut arguments = join_switches(arguments);
    // The same options in another program.
    let program = arguments.first().map(Path::new).and_then(Path::file_name);
    let is_std = program.is_some_and(|name| name == STD);
    let name = if is_std { STD } else { SMOL };
    if let [_, word] = &mut arguments[..]
        && word == "help"
    {
        // clap would list all options.
        *word = "-h".into();
    }
    let mut command = command().name(name);
    if arguments.iter().any(|word| word == "-h") {
        // clap's own layout leaves no room for examples.
        let text = brief_help::text(&command);
        command = command.override_help(text);
    }
    let matches = matches(command, arguments)?;
    match matches.subcommand_name() {
        // Whoever runs clients has looked for them before.
        Some(command) => Err(Exit::mistakes(&[format!(
            "'{command}' is a client, and not for this program"
        )])),
        None => Ok(matches),
    }
}

/// Joins each switch with the value after it, as clap would take the `true` of `--redirect true` for a command.
fn join_switches(arguments: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let is_switch = |word: &OsString| {
        let mut switches = settings::all().filter(|setting| setting.kind == Kind::Switch);
        switches.any(|Setting { key, short, .. }| {
            let short = short.map(|short| format!("-{short}"));
            *word == *format!("--{key}") || short.is_some_and(|short| *word == *short)
        })
    };
    let is_value = |word: &OsString| word.to_str().and_then(units::boolean).is_some();
    let mut joined: Vec<OsString> = Vec::new();
    for word in arguments {
        match joined.last_mut() {
            Some(last) if is_switch(last) && is_value(&word) => {
                last.push("=");
                last.push(word);
            }
            _ => joined.push(word),
        }
    }
    joined
}

/// The whole command line: the server's options, and the clients as subcommands. Man pages and shell completions are
/// made from it.
pub fn command() -> Command {
    let commands = crate::cli::subcommands().map(|command| {
        let about = command.get_about().map(ToString::to_string);
        command.about(first_sentence(&about.unwrap_or_default()).to_owned())
    });
    server().subcommands(commands)
}

/// A help text up to its first full stop or colon.
fn first_sentence(text: &str) -> &str {
    let ends = [". ", ".\n", ": "].into_iter();
    let end = ends.filter_map(|end| text.find(end)).min();
    text[..end.unwrap_or(text.len())].trim_end_matches('.')
}

/// The server on smol.
const SMOL: &str = "mles";

/// The server without async.
const STD: &str = "mles-std";
