//! `mles channels`.

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Common, ControlCommand, ControlTask};
use crate::config::Exit;
use crate::config::layer::Env;

/// List the channels in the server's memory.
///
/// The messages and bytes do not include the archive. To list the channels of the archive, use
/// mles history.
#[derive(Parser)]
#[command(name = "mles channels", verbatim_doc_comment)]
pub(super) struct Channels {
    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: Channels = control::parse(args)?;
    given.common.command(ControlTask::Channels, env)
}
