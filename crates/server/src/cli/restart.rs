//! `mles restart`.

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Common, ControlCommand, ControlTask};
use crate::config::Exit;
use crate::config::layer::Env;

/// Restart the server without closing its port.
///
/// Use this command after you upgrade the program or change its settings. The server first checks
/// the program on disk with the current settings. If the check fails, the server keeps running.
/// Otherwise it replaces itself, and keeps its process ID. New connections wait meanwhile, and
/// sessions are asked to reconnect.
///
/// The exit status is 1 if the restart fails, and 2 if no server that supports it answers.
#[derive(Parser)]
#[command(name = "mles restart", verbatim_doc_comment)]
pub(super) struct Restart {
    /// Only run the check.
    #[arg(long)]
    check: bool,

    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: Restart = control::parse(args)?;
    let task = if given.check {
        ControlTask::CheckRestart
    } else {
        ControlTask::Restart
    };
    given.common.command(task, env)
}
