//! `mles talk`.

use clap::Parser;

use super::Arguments;
use super::shared::client;
use crate::config::check::Check;
use crate::config::layer::Env;
use crate::config::{CommandConfig, Exit, Task};

/// Chat on a channel. Type /help to list the chat commands.
///
/// Each message starts with the sender's name, as on the chat page: "alice: hello".
///
/// In a pipeline, mles talk sends each line of stdin unchanged, and prints one message per line. It
/// exits after the last line, once the server has accepted every message. The exit status is the
/// same as that of mles pub.
#[derive(Parser)]
#[command(name = "mles talk", verbatim_doc_comment)]
pub(super) struct Talk {
    #[command(flatten)]
    config: CommandConfig,

    /// Your name. By default, the key's name or your login name, plus -2, -3 … if it is in use.
    #[arg(short = 'u', long, alias = "uid", value_name = "NAME")]
    name: Option<String>,

    /// Send and print messages unchanged, without names.
    #[arg(long)]
    plain: bool,
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<CommandConfig, Exit> {
    let given: Talk = client::parse(args)?;
    let task = Task::Talk { plain: given.plain };
    client::complete(given.config, given.name, task, Check::default(), env)
}
