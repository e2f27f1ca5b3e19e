//! The command lines of `mles status` and the other commands for a running server, except `mles erase`.

use std::ffi::OsString;
use std::time::Duration;

use mles_common::io::file::NamedFile;
use mles_common::io::network::Network;
use mles_sansio::Key;
use unicode_normalization::UnicodeNormalization;

use super::exit::Exit;
use super::filter_names::{name, unescape};
use super::layer::Env;
use super::{arguments, hyphens, key_file_location, units};
use crate::control::{BLOCK_MAX, ClientFilter, Location, MessageFilter};

mod options;

use options::{
    Channels, Clients, Common, Kick, Messages, Restart, Revoke, Status, TrustClock, Who,
};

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

/// The command lines, as subcommands.
pub(super) fn commands() -> [clap::Command; 8] {
    [
        arguments::of::<Status>().name("status"),
        arguments::of::<Who>().name("who"),
        arguments::of::<Channels>().name("channels"),
        arguments::of::<Messages>().name("messages"),
        arguments::of::<Kick>().name("kick"),
        arguments::of::<Revoke>().name("revoke"),
        arguments::of::<Restart>().name("restart"),
        arguments::of::<TrustClock>().name("trust-clock"),
    ]
}

impl ControlCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        mut args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        let word = args.nth(1).unwrap_or_default();
        let Some(command) = commands().into_iter().find(|it| word == it.get_name()) else {
            return Ok(None);
        };
        let args = hyphens::join_values(args, &["--name", "--channel", "-c"], command);
        let (task, Common { json, server }) = match word.to_str().unwrap_or_default() {
            "status" => (
                Ok(ControlTask::Status),
                arguments::parse::<Status>(args)?.common,
            ),
            "channels" => (
                Ok(ControlTask::Channels),
                arguments::parse::<Channels>(args)?.common,
            ),
            "who" => {
                let given: Who = arguments::parse(args)?;
                (given.clients.filter().map(ControlTask::Who), given.common)
            }
            "messages" => {
                let given: Messages = arguments::parse(args)?;
                (given.task(), given.common)
            }
            "kick" => {
                let given: Kick = arguments::parse(args)?;
                (given.task(), given.common)
            }
            "revoke" => {
                let given: Revoke = arguments::parse(args)?;
                (Ok(given.task(env)?), given.common)
            }
            "trust-clock" => {
                let given: TrustClock = arguments::parse(args)?;
                let is_confirmed = given.yes;
                (Ok(ControlTask::TrustClock { is_confirmed }), given.common)
            }
            _ => match arguments::parse::<Restart>(args)? {
                Restart {
                    check: true,
                    common,
                } => (Ok(ControlTask::CheckRestart), common),
                Restart { common, .. } => (Ok(ControlTask::Restart), common),
            },
        };
        Ok(Some(Self {
            task: task.map_err(|error| Exit::mistakes(&[error]))?,
            is_json: json,
            server: server.resolve(env),
        }))
    }
}

impl Clients {
    fn filter(&self) -> Result<ClientFilter, String> {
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

impl Messages {
    fn task(&self) -> Result<ControlTask, String> {
        let filter = MessageFilter {
            who: name("WHO", self.who.as_deref())?,
            name: name("--name", self.name.as_deref())?,
            channel: name("--channel", self.channel.as_deref())?,
            ..MessageFilter::default()
        };
        Ok(ControlTask::Messages(filter, self.last))
    }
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

impl Revoke {
    fn task(&self, env: Env<'_>) -> Result<ControlTask, Exit> {
        let (settings, _) = key_file_location::load(self.config.clone(), self.keys.clone(), env)?;
        let no_file = "no key file is given: add --keys FILE with the server's key file, or --config FILE; \
                       on a server without personal keys, use mles kick";
        let file = settings.config.keys;
        Ok(ControlTask::Revoke(KeysToRevoke {
            file: file.ok_or_else(|| Exit::mistakes(&[no_file.to_owned()]))?,
            shared_key: settings.config.key.read().unwrap_or_default(),
            who: unescape(&self.who).nfc().collect(),
            line: self.line,
        }))
    }
}
