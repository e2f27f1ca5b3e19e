//! `mles trust-clock`.

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Common, ControlCommand, ControlTask};
use crate::config::Exit;
use crate::config::layer::Env;

/// Confirm that the server's clock is right.
///
/// If the clock is far behind the dates of the history, mles status reports a problem. If the clock
/// is wrong, set it. If the clock is right, run this command. The server then redates all messages
/// that are more than an hour ahead of the clock, also in the archive. You cannot undo this.
#[derive(Parser)]
#[command(name = "mles trust-clock", verbatim_doc_comment)]
pub(super) struct TrustClock {
    /// Do not ask for confirmation.
    #[arg(short, long)]
    yes: bool,

    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: TrustClock = control::parse(args)?;
    let task = ControlTask::TrustClock {
        is_confirmed: given.yes,
    };
    given.common.command(task, env)
}
