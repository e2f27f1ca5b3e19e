//! The text of `mles -h`, which fits a terminal of 80 columns.

use clap::{Arg, Command};

use crate::table::{COMMANDS, Row};

/// The length of the longest command.
const NAME_WIDTH: usize = 11;

/// The arguments of each example, and what it does.
const EXAMPLES: [(&str, &str); 3] = [
    ("setup --name Alice", "Set up a server, and print your link"),
    ("serve", "Start that server"),
    ("invite bob --channel family", "Print a link for a friend"),
];

/// Lists the commands, the options that have a summary, and the examples.
pub(crate) fn text(program: &Command) -> String {
    let name = program.get_name();
    let about = |command: &Command| command.get_about().unwrap_or_default().to_string();
    let command_names = program.get_subcommand_value_name().unwrap_or_default();
    let command_row = |row: &Row| {
        let command = program.find_subcommand(row.name);
        (
            format!("{:NAME_WIDTH$}", row.name),
            command.map(about).unwrap_or_default(),
        )
    };
    let group = |(heading, rows): &(&str, &[Row])| {
        format!(
            "{heading}:\n{}\n",
            table(rows.iter().map(command_row).collect())
        )
    };
    let options = program.get_arguments();
    let options = options.filter(|option| !option.is_hide_short_help_set());
    let examples = EXAMPLES.map(|(line, purpose)| (format!("{name} {line}"), purpose.to_owned()));
    format!(
        "{}\n\
         Usage: {name} {command_names}  or  {name} [OPTIONS]\n\n\
         {}\
         Common server options ({name} --help lists all options):\n{}\n\
         Examples:\n{}",
        about(program),
        String::from_iter(COMMANDS.iter().map(group)),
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
