//! `mles serve`: starts the server that `mles setup` has made.

use mles_server::config::options;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use clap::{Arg, Parser};
use mles_server::base::installation::hint;
use mles_server::base::variables::Env;
use mles_server::config::Exit;

use crate::shared::installation::Installation;
use crate::shared::{Arguments, Failure, arguments};

/// Start the server that mles setup has made.
///
/// The server runs until you press Ctrl-C. The command accepts the server's options, which
/// mles --help lists. They override the settings, as in mles serve --log-format json. Other
/// commands, such as mles invite, read only the settings.
#[derive(Parser)]
#[command(name = "mles serve", verbatim_doc_comment, allow_negative_numbers = true, args = server_options())]
pub(super) struct Options {
    /// The server's configuration file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<OsString>,

    /// Check the settings with these options, and exit.
    #[arg(long)]
    check_config: bool,
}

fn server_options() -> Vec<Arg> {
    let all = options::command();
    let others = all.get_arguments().filter(|it| it.get_id() != "config");
    others.map(|it| it.clone().hide(true)).collect()
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given = arguments::matches(arguments::of::<Options>(), options::join_switches(args))?;
    let config = given.get_one::<OsString>("config").map(PathBuf::from);
    let installation = Installation::find(config, env)?;
    let error = |line: String| Failure::from(Exit::mistakes(&[line]));
    let Some(file) = installation.file() else {
        let setup = format!("{} setup --name YOUR_NAME", hint::program());
        return Err(error(format!("no server is set up yet: run {setup}")));
    };

    // Without the service's user and variables, this would be a second, empty server.
    if installation.service.is_some() {
        let why = "the service runs this server: start it with sudo systemctl start mles, check it with sudo mles \
                   --check-config, or choose another server with --config FILE";
        return Err(error(why.to_owned()));
    }
    let others = options::of(&given)
        .into_iter()
        .filter(|(name, _)| *name != "config");
    let words =
        others.map(|(name, value)| OsString::from_iter([format!("--{name}=").into(), value]));
    let check = given
        .get_flag("check_config")
        .then(|| "--check-config".into());
    Err(execute_with(file, words.chain(check)).into())
}

/// Replaces this process with `mles --config FILE`, so that a restart repeats that command line. Returns only an error.
pub(super) fn execute_with(file: &Path, options: impl IntoIterator<Item = OsString>) -> String {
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
