//! The text of `mles -h`, which fits a terminal of 24 lines and 80 columns.

use clap::{Arg, Command};

use crate::cli::COMMANDS;

/// The arguments of each example, and what it does.
const EXAMPLES: [(&str, &str); 3] = [
    ("", "Run a server on localhost"),
    (
        "talk wss://localhost:8077 -c lobby",
        "Chat on the channel lobby",
    ),
    (
        "pub wss://localhost:8077 -c lobby Hello",
        "Publish a message there",
    ),
];

/// Lists the commands, the options that have a summary, and the examples.
pub(crate) fn text(program: &Command) -> String {
    let name = program.get_name();
    let about = |command: &Command| command.get_about().unwrap_or_default().to_string();
    let command_names = program.get_subcommand_value_name().unwrap_or_default();
    let commands = COMMANDS.iter().zip(program.get_subcommands());
    let commands = commands.filter(|(row, _)| row.listed_with.is_none());
    let commands = commands.map(|(row, command)| {
        let others = COMMANDS
            .iter()
            .filter(|other| other.listed_with == Some(row.name));
        let others = Vec::from_iter(others.map(|other| other.name)).join(", ");
        let also = if others.is_empty() { "" } else { "; also " };
        (row.name.to_owned(), about(command) + also + &others)
    });
    let options = program.get_arguments();
    let options = options.filter(|option| !option.is_hide_short_help_set());
    let examples = EXAMPLES.map(|(line, purpose)| (format!("{name} {line}"), purpose.to_owned()));
    format!(
        "{}\n\
         Usage: {name} [OPTIONS]  or  {name} {command_names}\n\n\
         Commands:\n{}\n\
         Common server options ({name} --help lists all options):\n{}\n\
         Examples:\n{}",
        about(program),
        table(commands.collect()),
        table(options.map(option_row).collect()),
        table(examples.into()),
    )
}

fn option_row(option: &Arg) -> (String, String) {
    let short = option.get_short().map(|short| format!("-{short},"));
    let long = option.get_long().unwrap_or_default();
    let value = option.get_value_names().unwrap_or_default().join(" ");
    (
        format!("{:3} --{long} {value}", short.unwrap_or_default()),
        option.get_help().unwrap_or_default().to_string(),
    )
}

/// Indented lines with two aligned columns.
fn table(rows: Vec<(String, String)>) -> String {
    let width = rows.iter().map(|(left, _)| left.len()).max().unwrap_or(0);
    let line = |(left, right)| format!("  {left:width$}  {right}\n");
    rows.into_iter().map(line).collect()
}
