//! `mles messages`.

use clap::Parser;

use super::Arguments;
use super::shared::control::{self, Common, ControlCommand, ControlTask};
use super::shared::filter_names::name;
use crate::config::Exit;
use crate::config::layer::Env;
use crate::control::MessageFilter;

/// List a channel's latest messages, and the keys that sent them.
///
/// WHO is empty for a message that was sent without a key, or to another server.
#[derive(Parser)]
#[command(name = "mles messages", verbatim_doc_comment)]
pub(super) struct Messages {
    /// Select messages that were sent with a key of WHO (the first column of the key file).
    #[arg(value_name = "WHO")]
    who: Option<String>,

    /// Select messages that were sent under this name. Codes such as \u{200b} are accepted.
    #[arg(long, value_name = "NAME")]
    name: Option<String>,

    /// The channel whose messages are listed.
    #[arg(short, long, value_name = "CHANNEL", required = true)]
    channel: Option<String>,

    /// The number of messages, at most 1000.
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = clap::value_parser!(u16).range(1..=1000))]
    last: u16,

    #[command(flatten)]
    common: Common,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<ControlCommand, Exit> {
    let given: Messages = control::parse(args)?;
    let task = given.task().map_err(Exit::mistake)?;
    given.common.command(task, env)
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
