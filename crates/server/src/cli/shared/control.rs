//! What `mles status` and the other commands for a running server have in common.

use std::time::Duration;

use clap::{Args, Parser};
use mles_common::io::file::NamedFile;
use mles_common::io::network::Network;
use mles_sansio::Key;

use super::arguments;
use super::filter_names::name;
use super::server_location::RunningServer;
use crate::cli::Arguments;
use crate::config::Exit;
use crate::config::layer::Env;
use crate::control::{ClientFilter, Location, MessageFilter};

/// A command for a running server.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ControlCommand {
    /// What to do.
    pub task: ControlTask,
    /// Whether the output is JSON.
    pub is_json: bool,
    /// Where to find the server.
    pub server: Location,
}

/// What a [`ControlCommand`] does.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum ControlTask {
    /// `mles status`
    Status,
    /// `mles who`
    Who(ClientFilter),
    /// `mles channels`
    Channels,
    /// `mles messages`, with the number of messages.
    Messages(MessageFilter, u16),
    /// `mles kick`, with the time of the block.
    Kick(ClientFilter, Duration),
    /// `mles kick --lift`
    Lift(ClientFilter),
    /// `mles revoke`
    Revoke(KeysToRevoke),
    /// `mles restart`
    Restart,
    /// `mles restart --check`
    CheckRestart,
    /// `mles trust-clock`
    TrustClock {
        /// `--yes`
        is_confirmed: bool,
    },
}

/// The arguments of `mles revoke`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct KeysToRevoke {
    /// The key file.
    pub file: NamedFile,
    /// The key of the whole server, if this user can read it.
    pub shared_key: Option<Key>,
    /// The first column of the lines.
    pub who: String,
    /// Selects one of these lines.
    pub line: Option<usize>,
}

// A doc comment on this struct or the next would replace the description of each command that uses it.
#[derive(Args)]
pub(crate) struct Common {
    /// Print one JSON object per line.
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    pub(crate) server: RunningServer,
}

#[derive(Args)]
pub(crate) struct Clients {
    /// Select clients that use a key of WHO (the first column of the key file).
    #[arg(value_name = "WHO")]
    who: Option<String>,

    /// Select clients with this name. Codes such as \u{200b} are accepted.
    #[arg(long, value_name = "NAME")]
    name: Option<String>,

    /// Select clients with this IP address, or in a network such as 2001:db8::/64.
    #[arg(long, value_name = "ADDRESS")]
    address: Option<String>,

    /// Select clients on this channel.
    #[arg(short, long, value_name = "CHANNEL")]
    channel: Option<String>,
}

pub(crate) fn parse<T: Parser>(args: Arguments) -> Result<T, Exit> {
    arguments::parse_with_names(args, &["--name", "--channel", "-c"])
}

impl Common {
    pub(crate) fn command(self, task: ControlTask, env: Env<'_>) -> Result<ControlCommand, Exit> {
        Ok(ControlCommand {
            task,
            is_json: self.json,
            server: self.server.resolve(env)?,
        })
    }
}

impl Clients {
    pub(crate) fn filter(&self) -> Result<ClientFilter, String> {
        if let Some(address) = &self.address {
            let network = address.parse::<Network>();
            network.map_err(|why| format!("--address: {why}"))?;
        }
        Ok(ClientFilter {
            who: name("WHO", self.who.as_deref())?,
            name: name("--name", self.name.as_deref())?,
            address: self.address.clone(),
            channel: name("--channel", self.channel.as_deref())?,
        })
    }
}
