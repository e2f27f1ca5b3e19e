//! The command line of the server. Values stay text: [`Check`](super::check::Check) converts them, and reports all mistakes at once.

use std::ffi::OsString;

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};

use super::exit::{Exit, refuse_in};
use super::kind::Kind;
use super::table;
use super::table::{CONFIG, SECTIONS, Setting};
use crate::base::units;

/// The name and the value of each option.
pub type Options = Vec<(&'static str, OsString)>;

/// The options of all settings under their tasks, after the common ones.
pub fn command() -> Command {
    let in_sections = SECTIONS
        .iter()
        .flat_map(|(section, settings)| settings.iter().map(|it| (*section, it)));
    let (common, others): (Vec<_>, Vec<_>) =
        in_sections.partition(|(_, it)| !it.summary.is_empty());
    let common = [CONFIG]
        .into_iter()
        .chain(common.into_iter().map(|(_, it)| it));
    let arguments = common
        .map(|it| ("Common options", it))
        .chain(others)
        .flat_map(|(heading, it)| {
            let names = [argument(it)].into_iter().chain(former_argument(it));
            names.map(move |argument| argument.help_heading(heading))
        });
    Command::new("mles")
        .allow_negative_numbers(true)
        .args(arguments)
}

/// Splits a command line that contains only settings.
pub(crate) fn parse(arguments: impl Iterator<Item = OsString>) -> Result<Options, Exit> {
    let arguments = join_switches(arguments);
    refuse_in(&arguments)?;
    let matches = command().try_get_matches_from(arguments);
    Ok(of(&matches.map_err(|error| Exit::of_parser(&error, None))?))
}

/// The settings on a command line that extends [`command`].
pub fn of(matches: &ArgMatches) -> Options {
    let names = table::all().chain([CONFIG]).flat_map(Setting::names);
    let values = |name| {
        let values = matches.get_many::<OsString>(name).into_iter().flatten();
        values.map(move |value| (name, value.clone()))
    };
    names.flat_map(values).collect()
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
pub fn describe(argument: Arg, summary: &str, help: &str, details: &[String]) -> Arg {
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
pub(crate) fn wrap(text: &str, width: usize) -> String {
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

/// Joins each switch with the value after it, as clap would take the `true` of `--redirect true` for a command.
pub fn join_switches(arguments: impl Iterator<Item = OsString>) -> Vec<OsString> {
    let is_switch = |word: &OsString| {
        let mut switches = table::all().filter(|setting| setting.kind == Kind::Switch);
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

/// A help text up to its first full stop or colon.
pub fn first_sentence(text: &str) -> &str {
    let ends = [". ", ".\n", ": "].into_iter();
    let end = ends.filter_map(|end| text.find(end)).min();
    text[..end.unwrap_or(text.len())].trim_end_matches('.')
}
