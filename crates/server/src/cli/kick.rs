//! `mles kick`.

use std::time::Duration;

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Clients, Common, ControlCommand, ControlTask};
use crate::config::Exit;
use crate::config::layer::Env;
use crate::config::units;
use crate::control::{BLOCK_MAX, ClientFilter};

/// Disconnect clients for a while.
///
/// The command closes the sessions that match all given conditions, and blocks such clients for
/// 10 minutes. Blocked clients keep trying, and return by themselves when the block ends. Blocks
/// survive mles restart, but end when the server stops. To remove a key for good, use mles revoke.
#[derive(Parser)]
#[command(name = "mles kick", verbatim_doc_comment)]
pub(super) struct Kick {
    #[command(flatten)]
    clients: Clients,

    /// Block the clients for this time, such as 30s, 2h or 7d. With 0, only close their sessions.
    #[arg(long = "for", value_name = "TIME", default_value = "10m")]
    duration: String,

    /// End the blocks that have all given conditions. Without conditions, end all blocks.
    #[arg(long, conflicts_with = "duration")]
    lift: bool,

    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: Kick = control::parse(args)?;
    let task = given.task().map_err(Exit::mistake)?;
    given.common.command(task, env)
}

impl Kick {
    fn task(&self) -> Result<ControlTask, String> {
        let (filter, text) = (self.clients.filter()?, &self.duration);
        if self.lift {
            return Ok(ControlTask::Lift(filter));
        }
        if filter == ClientFilter::default() {
            return Err("select the clients: give WHO, --name, --address or --channel".to_owned());
        }
        // As in other timeouts, a number without a unit means seconds.
        let seconds = || units::milliseconds(text).map(Duration::from_millis);
        let duration = crate::time::duration(text).or_else(seconds);
        let duration = duration.filter(|it| *it <= BLOCK_MAX).ok_or_else(|| {
            format!(
                "--for: '{text}' is not a valid time: give one such as 30s, 2h or 7d, and at most 366d"
            )
        })?;
        Ok(ControlTask::Kick(filter, duration))
    }
}
