//! `mles who`.

use std::process::ExitCode;

use clap::Parser;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::operate::control::Client;

use crate::control::lists;
use crate::shared::control::{Clients, Common};
use crate::shared::{Arguments, Failure, control};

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

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given: Who = control::parse(args)?;
    let filter = given.clients.filter().map_err(Exit::mistake)?;
    let server = Client::find(&given.common.server.resolve(env)?)?;
    control::warn_of_unknown_label(&server, &filter);
    Ok(lists::clients(server.clients(&filter)?, given.common.json)?)
}
