//! `mles trust-clock`.

use std::process::ExitCode;

use clap::Parser;
use mles_server::base::variables::Env;
use mles_server::operate::control::Client;

use crate::control::clock;
use crate::shared::control::Common;
use crate::shared::{Arguments, Failure, control};

/// Confirm that the server's clock is right.
///
/// If the clock is far behind the dates of the history, mles status reports a problem. If the clock
/// is wrong, set it. If the clock is right, run this command. The server then redates all messages
/// that are ahead of the clock, including those in its own archive. You cannot undo this.
#[derive(Parser)]
#[command(name = "mles trust-clock", verbatim_doc_comment)]
pub(super) struct TrustClock {
    /// Do not ask for confirmation.
    #[arg(short, long)]
    yes: bool,

    #[command(flatten)]
    common: Common,
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given: TrustClock = control::parse(args)?;
    let server = Client::find(&given.common.server.resolve(env)?)?;
    Ok(clock::trust(&server, given.yes, given.common.json)?)
}
