//! `mles status`.

use std::process::ExitCode;

use clap::Parser;
use mles_server::base::variables::Env;

use crate::control::status;
use crate::shared::control::Common;
use crate::shared::{Arguments, Failure, control};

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

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given: Status = control::parse(args)?;
    Ok(status::run(
        &given.common.server.resolve(env)?,
        given.common.json,
    )?)
}
