//! `mles serve`: starts the server that `mles setup` has made.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::Parser;
use mles_server::base::installation::hint;
use mles_server::base::variables::Env;
use mles_server::config::Exit;

use crate::shared::installation::{Installation, Launcher};
use crate::shared::{Arguments, Failure, arguments};

/// Start the server that mles setup has made.
///
/// The server runs until you press Ctrl-C. This command is short for mles --config FILE, which also
/// takes all other options of the server.
#[derive(Parser)]
#[command(name = "mles serve", verbatim_doc_comment)]
pub(super) struct Options {
    /// The server's configuration file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<PathBuf>,
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let options: Options = arguments::parse(args)?;
    let installation = Installation::find(options.config, env)?;
    let error = |line: String| Failure::from(Exit::mistakes(&[line]));
    let Some(file) = installation.file() else {
        let setup = hint::command("setup --name YOUR_NAME");
        return Err(error(format!("no server is set up yet: run {setup}")));
    };

    // Without the service's user and variables, this would be a second, empty server.
    if Launcher::of(file, env) == Launcher::Service {
        let why = "the service runs this server: start it with sudo systemctl start mles, or choose another server \
                   with --config FILE";
        return Err(error(why.to_owned()));
    }
    Err(execute_with(file, &[]).into())
}

/// Replaces this process with `mles --config FILE`, so that a restart repeats that command line. Returns only an error.
pub(super) fn execute_with(file: &Path, options: &[&str]) -> String {
    let name: OsString = std::env::args_os().next().unwrap_or_default();
    let execute = |program| {
        let mut command = Command::new(program);
        command
            .arg0(name)
            .arg("--config")
            .arg(file)
            .args(options)
            .exec()
    };
    let error = std::env::current_exe().map_or_else(|error| error, execute);
    format!("cannot start the server: {error}")
}
