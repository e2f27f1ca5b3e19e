//! `mles messages`.

use std::process::ExitCode;

use clap::Parser;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::operate::control::{Client, MessageFilter};

use crate::control::lists;
use crate::shared::control::Common;
use crate::shared::filter_names::name;
use crate::shared::{Arguments, Failure, control};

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

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let given: Messages = control::parse(args)?;
    let filter = given.filter().map_err(Exit::mistake)?;
    let server = Client::find(&given.common.server.resolve(env)?)?;
    Ok(lists::messages(
        &server.messages(&filter, given.last)?,
        given.common.json,
    )?)
}

impl Messages {
    fn filter(&self) -> Result<MessageFilter, String> {
        Ok(MessageFilter {
            who: name("WHO", self.who.as_deref())?,
            name: name("--name", self.name.as_deref())?,
            channel: name("--channel", self.channel.as_deref())?,
            ..MessageFilter::default()
        })
    }
}
