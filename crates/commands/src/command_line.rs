//! The whole command line of the program. The help, the manual pages and the shell completions come from it.

use std::ffi::OsString;
use std::path::Path;

use clap::{Arg, ArgAction, ArgMatches, Command};
use mles_server::config::Exit;
use mles_server::config::options::{self, describe, first_sentence, join_switches};

use crate::shared::arguments::matches;
use crate::table;

mod brief_help;
#[cfg(test)]
mod tests;

/// The server on smol.
const SMOL: &str = "mles";

/// The server without async.
const STD: &str = "mles-std";

/// The server's options, and the commands.
fn command() -> Command {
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
    let help = Arg::new("help").short('h').long("help");
    let commands = table::subcommands().map(|command| {
        let about = command.get_about().map(ToString::to_string);
        command.about(first_sentence(&about.unwrap_or_default()).to_owned())
    });
    options::command()
        .version(env!("CARGO_PKG_VERSION"))
        .about("Server for group chat and publish/subscribe messaging (Mles v2)")
        // Without a command it is the server, whose options no command has.
        .args_conflicts_with_subcommands(true)
        .subcommand_value_name("COMMAND")
        .after_help("Without a command, the program runs the server. --help lists all options.")
        .after_long_help(include_str!("command_line/after_help.txt").trim_end())
        .disable_version_flag(true)
        .disable_help_flag(true)
        .next_help_heading("Checks and help")
        .args([
            describe(check_config.long("check-config"), "", check, &[]),
            describe(check_restart.long("check-restart"), "", restart, &[]),
            describe(
                help.action(ArgAction::Help),
                "",
                "Print this help, or a summary with -h",
                &[],
            ),
            describe(version.action(ArgAction::Version), "", "Print version", &[]),
        ])
        .subcommands(commands)
}

/// Splits a command line that names no command.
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
    matches(command, arguments)
}
