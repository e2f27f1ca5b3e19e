//! `mles status`.

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Common, ControlCommand, ControlTask};
use crate::config::Exit;
use crate::config::layer::Env;

/// Check the running server.
///
/// The command shows the server's figures, and lists its warnings and errors. The exit status is 0
/// if all is well, 1 if there are warnings, and 2 if there are errors or no server answers.
///
/// The command looks for the server in your data directory and in /var/lib/mles. Run it as the
/// server's user, or with sudo.
#[derive(Parser)]
#[command(name = "mles status", verbatim_doc_comment)]
pub(super) struct Status {
    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: Status = control::parse(args)?;
    given.common.command(ControlTask::Status, env)
}
