//! `mles who`.

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Clients, Common, ControlCommand, ControlTask};
use crate::config::Exit;
use crate::config::layer::Env;

/// List the connected clients.
///
/// The list contains sessions, followers, and the 256 latest HTTP senders. Clients that have sent
/// the most messages come first. The state is slowed if a client's next message has to wait, and
/// lagging if the client reads too slowly.
#[derive(Parser)]
#[command(name = "mles who", verbatim_doc_comment)]
pub(super) struct Who {
    #[command(flatten)]
    clients: Clients,

    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: Who = control::parse(args)?;
    let task = ControlTask::Who(given.clients.filter().map_err(Exit::mistake)?);
    given.common.command(task, env)
}
