//! `mles channels`.

use std::process::ExitCode;

use clap::Parser;
use mles_server::base::variables::Env;
use mles_server::operate::control::Client;

use crate::control::lists;
use crate::shared::control::Common;
use crate::shared::{Arguments, Failure, control};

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

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given: Channels = control::parse(args)?;
    let server = Client::find(&given.common.server.resolve(env)?)?;
    Ok(lists::channels(server.channels()?, given.common.json)?)
}
