//! The table of commands.
//!
//! A new command needs a file with its options and a function `run`, such as `who.rs`, and a row in [`COMMANDS`].

use std::ffi::OsString;
use std::process::ExitCode;

use clap::CommandFactory;
use mles_server::base::installation::{hint, owner};
use mles_server::base::terminal::exit_code;
use mles_server::base::user::User;
use mles_server::base::variables::Env;
use mles_server::run::program::quit;

use crate::shared::{Arguments, Failure, arguments};
use crate::{
    backup, channels, erase, grant, history, invite, keys, kick, messages, publish, replica,
    restart, restore, revoke, secret, serve, setup, status, subscribe, talk, who,
};

/// The commands under their headings, in the order of the help.
pub(crate) const COMMANDS: &[(&str, &[Row])] = &[
    (
        "Run a server",
        &[
            row::<setup::Options>("setup", setup::run).editing(),
            row::<serve::Options>("serve", serve::run),
            row::<status::Status>("status", status::run),
            row::<restart::Restart>("restart", restart::run),
        ],
    ),
    (
        "Give and take access",
        &[
            row::<invite::Invite>("invite", invite::run).editing(),
            row::<keys::Options>("keys", keys::run).editing(),
            row::<grant::Options>("grant", grant::run).editing(),
            row::<revoke::Revoke>("revoke", revoke::run).editing(),
        ],
    ),
    (
        "Send and read messages",
        &[
            row::<talk::Talk>("talk", talk::run),
            row::<publish::Pub>("pub", publish::run),
            row::<subscribe::Sub>("sub", subscribe::run),
            row::<secret::Options>("secret", secret::run),
        ],
    ),
    (
        "Moderate",
        &[
            row::<who::Who>("who", who::run),
            row::<channels::Channels>("channels", channels::run),
            row::<messages::Messages>("messages", messages::run),
            row::<kick::Kick>("kick", kick::run),
            row::<erase::Erase>("erase", erase::run),
        ],
    ),
    (
        "Protect the data",
        &[
            row::<backup::Options>("backup", backup::run),
            row::<restore::Options>("restore", restore::run),
            row::<replica::Options>("replica", replica::run).editing(),
            row::<history::History>("history", history::run),
        ],
    ),
];

fn rows() -> impl Iterator<Item = &'static Row> {
    COMMANDS.iter().flat_map(|(_, rows)| *rows)
}

pub(crate) struct Row {
    pub(crate) name: &'static str,
    options: fn() -> clap::Command,
    run: Run,
    /// Whether the command opens files that the settings name. If the server's user can change
    /// the settings, root runs such a command as that user.
    edits_files: bool,
}

const fn row<Options: CommandFactory>(name: &'static str, run: Run) -> Row {
    Row {
        name,
        options: arguments::of::<Options>,
        run,
        edits_files: false,
    }
}

impl Row {
    const fn editing(mut self) -> Self {
        self.edits_files = true;
        self
    }

    fn user(&self) -> Result<User, String> {
        match self.edits_files.then(hint::config_file).flatten() {
            Some(file) => owner::of_settings(&file),
            None => Ok(User::CALLER),
        }
    }
}

type Run = fn(Arguments, Env<'_>) -> Result<ExitCode, Failure>;

/// The options of each command.
pub(crate) fn subcommands() -> impl Iterator<Item = clap::Command> {
    rows().map(|row| (row.options)().name(row.name))
}

/// The command that follows the program's name.
fn find(mut args: impl Iterator<Item = OsString>) -> Option<(&'static Row, Arguments)> {
    let name = args.nth(1)?;
    let row = rows().find(|row| name == row.name)?;
    Some((row, Vec::from_iter(args).into_iter()))
}

/// The words after the command's name in a line such as `mles erase bob`.
#[cfg(test)]
pub(crate) fn arguments_of(line: &str) -> Arguments {
    let words = line.split(' ').map(OsString::from);
    find(words).expect("the line names a command").1
}

/// Runs the command that the arguments of the process name. Returns `None` if they are for the server.
pub(crate) fn run(env: Env<'_>) -> Option<ExitCode> {
    let (row, args) = find(std::env::args_os())?;
    let executed = row
        .user()
        .map_err(Failure::from)
        .and_then(|user| user.act(|| (row.run)(args, env)));
    Some(executed.unwrap_or_else(|failure| match failure {
        Failure::Usage(exit) => quit(&exit),
        Failure::Error(line) => exit_code(Err(line)),
    }))
}
