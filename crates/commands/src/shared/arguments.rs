//! Parses any of our command lines, and explains common errors in one line.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{ArgMatches, Command, CommandFactory, Parser};
use mles_server::config::exit::{Exit, refuse_in};

use super::hyphens;

/// The command line of a command, which begins after its name.
pub(crate) fn of<T: CommandFactory>() -> Command {
    let command = T::command().version(env!("CARGO_PKG_VERSION"));
    command.no_binary_name(true).next_line_help(true)
}

/// Splits a command line.
///
/// # Errors
/// The text and the exit code for `--help`, `--version` or an invalid command line.
pub(crate) fn parse<T: Parser>(arguments: impl Iterator<Item = OsString>) -> Result<T, Exit> {
    let matches = matches(of::<T>(), arguments)?;
    T::from_arg_matches(&matches).map_err(|error| exit(&error, &of::<T>()))
}

/// Like [`parse`]. The values of the options in `names` may begin with a hyphen.
pub(crate) fn parse_with_names<T: Parser>(
    arguments: impl Iterator<Item = OsString>,
    names: &[&str],
) -> Result<T, Exit> {
    parse(hyphens::join_values(arguments, names, of::<T>()))
}

pub(crate) fn matches(
    command: Command,
    arguments: impl IntoIterator<Item = OsString>,
) -> Result<ArgMatches, Exit> {
    let arguments = Vec::from_iter(arguments);
    refuse_in(&arguments)?;
    let mut command = command.version(env!("VERSION_OF_BUILD"));
    let matches = command.try_get_matches_from_mut(arguments);
    matches.map_err(|error| exit(&error, &command))
}

/// What the program prints at its end for this reason. `command` has found the error.
fn exit(error: &clap::Error, command: &Command) -> Exit {
    let has_channel = command.get_arguments().any(|it| it.get_id() == "channel");
    let known = wrong_word(error, has_channel).or_else(|| wrong_command(error, command));
    Exit::of_parser(error, known)
}

/// What is wrong with an unknown word, if it is a common mistake.
fn wrong_word(error: &clap::Error, has_channel: bool) -> Option<String> {
    let mut kinds = [ContextKind::InvalidSubcommand, ContextKind::InvalidArg].into_iter();
    let ContextValue::String(word) = kinds.find_map(|kind| error.get(kind))? else {
        return None;
    };
    let name = word.trim_start_matches(['—', '–', '−', '‐', '‑']);
    if name.len() < word.len() {
        let hyphens = if name.chars().count() == 1 { "-" } else { "--" };
        return Some(format!(
            "'{word}' begins with a typographic dash: write {hyphens}{}",
            name.trim_start_matches('-')
        ));
    }
    let is_surplus = error.kind() == ErrorKind::UnknownArgument && !word.starts_with('-');
    (has_channel && is_surplus).then(|| {
        format!("unexpected argument '{word}' found: write --channel before the name of a channel, and quotes around a text with spaces")
    })
}

/// What is wrong with a word that stands where a command would, if that is the mistake.
fn wrong_command(error: &clap::Error, program: &Command) -> Option<String> {
    let ContextValue::String(word) = error.get(ContextKind::InvalidSubcommand)? else {
        return None;
    };
    let is_command = |command: &Command| command.get_name() == word;
    if error.kind() == ErrorKind::ArgumentConflict {
        return Some(match program.get_subcommands().any(is_command) {
            true => format!("'{word}' has to come first: the options before it are the server's"),
            false => format!(
                "unexpected argument '{word}' found: a value with spaces needs quotes; --help lists the options"
            ),
        });
    }
    if word.contains("://") {
        return Some("an address needs a command: mles talk 'LINK', or pub or sub".to_owned());
    }
    if word == "stop" {
        return Some("there is no command 'stop': press Ctrl-C in the server's terminal, or run sudo systemctl stop mles".to_owned());
    }
    let similar = match error.get(ContextKind::SuggestedSubcommand) {
        Some(ContextValue::Strings(similar)) => similar.last(),
        Some(_) | None => None,
    };
    let similar = if word == "start" {
        Some("serve")
    } else {
        similar.map(String::as_str)
    };
    Some(match similar {
        Some(name) => {
            format!("there is no command '{word}', did you mean {name}? -h lists the commands")
        }
        None => format!("there is no command '{word}'; -h lists the commands"),
    })
}
