//! What `mles status` and the other commands for a running server have in common.

use clap::{Args, Parser};
use mles_common::io::network::Network;
use mles_server::base::terminal::say;
use mles_server::config::Exit;
use mles_server::operate::control::preview::has_label;
use mles_server::operate::control::{Client, ClientFilter};

use super::arguments;
use super::filter_names::name;
use super::server_location::RunningServer;
use crate::shared::Arguments;

// A doc comment on this struct or the next would replace the description of each command that uses it.
#[derive(Args)]
pub(crate) struct Common {
    /// Print one JSON object per line.
    #[arg(long)]
    pub(crate) json: bool,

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

/// Returns whether the filter names a label that no key has.
pub(crate) fn warn_of_unknown_label(server: &Client, filter: &ClientFilter) -> bool {
    let is_unknown = filter
        .who
        .as_ref()
        .is_some_and(|who| !has_label(server, who));
    if is_unknown {
        say(
            "warning: no key has this label, so it selects nobody; to select a user by name, use --name",
        );
    }
    is_unknown
}
