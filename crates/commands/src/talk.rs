//! `mles talk`.

use std::process::ExitCode;

use clap::Parser;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::config::check::Check;

use crate::client;
use crate::client::arguments;
use crate::client::options::CommandConfig;
use crate::client::task::Task;
use crate::shared::{Arguments, Failure};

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

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    Ok(client::run(&load(args, env)?))
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<CommandConfig, Exit> {
    let given: Talk = arguments::parse(args)?;
    let task = Task::Talk { plain: given.plain };
    arguments::complete(given.config, given.name, task, Check::default(), env)
}
