//! `mles sub`.

use std::ffi::OsString;
use std::process::ExitCode;
use std::time::SystemTime;

use clap::Parser;
use mles_common::feed_list;
use mles_common::io::channel_list;
use mles_common::io::file::NamedFile;
use mles_sansio::feed::{InvalidList, List};
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::config::check::Check;

use crate::client;
use crate::client::arguments;
use crate::client::options::{CommandConfig, named_file};
use crate::client::task::{Format, Subscription, Task};
use crate::shared::{Arguments, Failure};

mod since;

/// Subscribe to a channel and print its messages. The history comes first, then live messages, one
/// per line.
///
/// Announcements of new members appear only with --json. mles sub exits on SIGINT, when its output
/// is closed, or as set by --history, --count and --timeout.
///
/// With both --state-file and --history, the exit status is 3 if messages may be missing. The
/// command has then printed all other messages, and the next run continues after them.
#[derive(Parser)]
#[command(name = "mles sub", verbatim_doc_comment)]
pub(super) struct Sub {
    #[command(flatten)]
    config: CommandConfig,

    /// Your name. By default, the key's name or USER@HOST, plus -2, -3 … if it is in use.
    #[arg(short = 'u', long, alias = "uid", value_name = "NAME")]
    name: Option<String>,

    /// Read several channels over one connection, in place of --channel.
    ///
    /// Separate the channels with commas. 'house.*' selects every channel that starts with
    /// "house.", and needs a key with the permission list. Each line starts with its channel,
    /// and --last counts for each channel.
    #[arg(long, value_name = "LIST", value_parser = feed, conflicts_with_all = ["channel", "secret_file", "state_file", "names"], verbatim_doc_comment)]
    feed: Option<List>,

    /// Print the history and exit.
    #[arg(long, conflicts_with = "live")]
    history: bool,

    /// Exit after this time. Give seconds, or use ms, s, m or h, from 10ms to 24h. The command
    /// fails if the server never admitted it, or if --history or --count is still incomplete.
    #[arg(long, value_name = "DURATION", verbatim_doc_comment)]
    timeout: Option<OsString>,

    /// Exit after this many messages.
    #[arg(short = 'n', long, value_name = "N", value_parser = count)]
    count: Option<u64>,

    /// Print the bytes of the messages without separators.
    #[arg(long, group = "format")]
    raw: bool,

    /// Print one JSON object per line. The fields are kind ("text", "binary" or "joined"),
    /// payload or base64, replay (true for the history), uid (the sender), time, id and sent.
    #[arg(long, group = "format", verbatim_doc_comment)]
    json: bool,

    /// With --json: move the sender's name from the payload ("alice: hello") to "name".
    #[arg(long, requires = "json")]
    names: bool,

    /// Skip the history. If the server does not mark the end of the history, mles sub treats the
    /// first short pause as the end.
    #[arg(long, verbatim_doc_comment)]
    live: bool,

    /// Start with the newest N messages. --last 1 --history prints the latest value and exits.
    #[arg(long, value_name = "N", conflicts_with = "live", value_parser = last)]
    last: Option<u64>,

    /// Start with the messages since this time. Give an age (30m, 1h30m, 7d, 2w), a date
    /// (2026-12-24), or a time (2026-12-24T18:00). Times are local unless they have Z or
    /// an offset.
    #[arg(long, value_name = "TIME", conflicts_with = "live", value_parser = since::parse, verbatim_doc_comment)]
    since: Option<SystemTime>,

    /// Record in this file how far the channel was printed, and continue there in the next run.
    /// The first run starts with the oldest stored message, unless you give --last, --since or
    /// --live. On a private channel, --live also skips messages that are over five minutes old,
    /// and the exit status is then 3.
    #[arg(long, value_name = "FILE", value_parser = named_file("--state-file"), verbatim_doc_comment)]
    state_file: Option<NamedFile>,
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    Ok(client::run(&load(args, env)?))
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<CommandConfig, Exit> {
    let mut check = Check::default();
    let given: Sub = arguments::parse(args)?;
    let format = match (given.raw, given.json) {
        (true, _) => Format::Raw,
        (false, true) => Format::Json,
        (false, false) => Format::Lines,
    };
    let task = Task::Sub(Subscription {
        count: given.count,
        format,
        live: given.live,
        history: given.history,
        names: given.names,
        // MLES_TIMEOUT is for `pub`.
        timeout: arguments::timeout(&mut check, given.timeout, &|_| None),
    });
    let config = CommandConfig {
        feed: given.feed,
        last: given.last,
        since: given.since,
        state_file: given.state_file,
        ..given.config
    };
    arguments::complete(config, given.name, task, check, env)
}

fn feed(text: &str) -> Result<List, InvalidList> {
    feed_list::parse(&Vec::from_iter(channel_list::split(text)).join(","))
}

/// Parses the value of `--last`.
fn last(text: &str) -> Result<u64, &'static str> {
    text.parse().map_err(|_| "give a whole number, or 0")
}

/// Parses the value of `--count`.
fn count(text: &str) -> Result<u64, &'static str> {
    let count = text.parse().ok().filter(|count| *count > 0);
    count.ok_or("give a whole number above 0")
}
