//! The options of the clients.

use std::ffi::OsString;
use std::time::SystemTime;

use clap::Parser;
use mles_common::client::feed_list;
use mles_common::io::channel_list;
use mles_common::io::file::NamedFile;
use mles_sansio::alert::{Fields, Priority};
use mles_sansio::feed::{InvalidList, List};

use crate::config::client::common::{CommandConfig, named_file};
use crate::config::client::since;
use crate::config::exit::Exit;
use crate::config::{arguments, hyphens};

/// Parses the arguments of a client. The value of `--channel` may begin with a hyphen, unless it is an option of the
/// command: after `--channel $UNSET --live`, the client must not join a channel named `--live`.
pub(super) fn parse<T: Parser>(arguments: impl Iterator<Item = OsString>) -> Result<T, Exit> {
    arguments::parse(hyphens::join_values(
        arguments,
        &["--channel", "-c"],
        T::command(),
    ))
}

/// Chat on a channel. Type /help to list the chat commands.
///
/// Each message starts with the sender's name, as on the chat page: "alice: hello".
///
/// In a pipeline, mles talk sends each line of stdin unchanged, and prints one message per line. It
/// exits after the last line, once the server has accepted every message.
#[derive(Parser)]
#[command(name = "mles talk", verbatim_doc_comment)]
pub(super) struct Talk {
    #[command(flatten)]
    pub(super) config: CommandConfig,

    /// Your name. By default, the key's name or your login name, plus -2, -3 … if it is in use.
    #[arg(short = 'u', long, alias = "uid", value_name = "NAME")]
    pub(super) name: Option<String>,

    /// Send and print messages unchanged, without names.
    #[arg(long)]
    pub(super) plain: bool,
}

/// Publish to a channel: a MESSAGE, each line of stdin (-l), a file (-f), or all of stdin.
///
/// If the first connection attempt fails, mles pub exits immediately, unless you give --retry. If
/// the connection is lost later, mles pub reconnects without a time limit, so use --timeout in cron
/// jobs.
///
/// Exit status: 0 if the server accepted every message, 3 if the server did not confirm every
/// message, and 1 for other failures.
#[derive(Parser)]
#[command(name = "mles pub", verbatim_doc_comment)]
pub(super) struct Pub {
    #[command(flatten)]
    pub(super) config: CommandConfig,

    /// Send this message.
    #[arg(value_name = "MESSAGE", group = "source")]
    pub(super) text: Option<OsString>,

    /// Sender's name. By default, the key's name or USER@HOST, plus -2, -3 … if it is in use.
    #[arg(short = 'u', long, alias = "uid", value_name = "NAME")]
    pub(super) name: Option<String>,

    /// Start each message with the sender's name: "backup: done".
    #[arg(long, conflicts_with = "binary")]
    pub(super) names: bool,

    /// Send this message, which may begin with a hyphen.
    #[arg(
        short,
        long,
        value_name = "TEXT",
        group = "source",
        allow_hyphen_values = true
    )]
    pub(super) message: Option<OsString>,

    /// Send each line of stdin as a message, without the line ending.
    #[arg(short, long, group = "source")]
    pub(super) lines: bool,

    /// Send a file as one message. UTF-8 text is sent as text. Members receive any other content
    /// as an image or a named file.
    #[arg(short, long, value_name = "FILE", group = "source", value_parser = named_file("--file"), verbatim_doc_comment)]
    pub(super) file: Option<NamedFile>,

    /// Send the message as a file with this name, even if it is text.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["lines", "names"])]
    pub(super) filename: Option<String>,

    /// Give the message a title.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    pub(super) title: Option<String>,

    /// Priority: min, low, default, high or urgent. Devices get no notification for min
    /// and low, and an immediate one for high and urgent.
    #[arg(long, value_name = "NAME", value_parser = priority, verbatim_doc_comment)]
    pub(super) priority: Option<Priority>,

    /// Label the message with up to 10 tags, separated by commas.
    #[arg(long, value_name = "TAG,TAG")]
    pub(super) tags: Option<String>,

    /// Add a link to the message.
    #[arg(long, value_name = "URL")]
    pub(super) click: Option<String>,

    /// Send this text together with the file of --file or --filename.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, conflicts_with_all = ["lines", "names"])]
    pub(super) caption: Option<String>,

    /// Send exactly these bytes as binary messages. Text must be UTF-8.
    #[arg(short, long, conflicts_with_all = ["title", "priority", "tags", "click", "caption"])]
    pub(super) binary: bool,

    /// Give up if the server is unreachable for this long, or has not accepted every message this
    /// long after the end of the input. The time restarts while a slow upload makes progress.
    /// Give seconds, or use ms, s, m or h, from 10ms to 24h. You can also set MLES_TIMEOUT.
    /// [default: no limit]
    #[arg(long, value_name = "DURATION", verbatim_doc_comment)]
    pub(super) timeout: Option<OsString>,
}

/// Subscribe to a channel and print its messages. The history comes first, then live messages, one
/// per line.
///
/// Announcements of new members appear only with --json. mles sub exits on SIGINT, when its output
/// is closed, or as set by --history, --count and --timeout.
#[derive(Parser)]
#[command(name = "mles sub", verbatim_doc_comment)]
pub(super) struct Sub {
    #[command(flatten)]
    pub(super) config: CommandConfig,

    /// Your name. By default, the key's name or USER@HOST, plus -2, -3 … if it is in use.
    #[arg(short = 'u', long, alias = "uid", value_name = "NAME")]
    pub(super) name: Option<String>,

    /// Read several channels over one connection, in place of --channel.
    ///
    /// Separate the channels with commas. 'house.*' selects every channel that starts with
    /// "house.", and needs a key with the permission list. Each line starts with its channel,
    /// and --last counts for each channel.
    #[arg(long, value_name = "LIST", value_parser = feed, conflicts_with_all = ["channel", "secret_file", "state_file", "names"], verbatim_doc_comment)]
    pub(super) feed: Option<List>,

    /// Print the history and exit.
    #[arg(long, conflicts_with = "live")]
    pub(super) history: bool,

    /// Exit after this time. Give seconds, or use ms, s, m or h, from 10ms to 24h. The command
    /// fails if it never reached the server, or if --history or --count is still incomplete.
    #[arg(long, value_name = "DURATION", verbatim_doc_comment)]
    pub(super) timeout: Option<OsString>,

    /// Exit after this many messages.
    #[arg(short = 'n', long, value_name = "N", value_parser = count)]
    pub(super) count: Option<u64>,

    /// Print the bytes of the messages without separators.
    #[arg(long, group = "format")]
    pub(super) raw: bool,

    /// Print one JSON object per line. The fields are kind ("text", "binary" or "joined"),
    /// payload or base64, replay (true for the history), uid (the member's name), time and id.
    #[arg(long, group = "format", verbatim_doc_comment)]
    pub(super) json: bool,

    /// With --json: move the sender's name from the payload ("alice: hello") to "name".
    #[arg(long, requires = "json")]
    pub(super) names: bool,

    /// Skip the history. If the server does not mark the end of the history, mles sub treats the
    /// first short pause as the end.
    #[arg(long, verbatim_doc_comment)]
    pub(super) live: bool,

    /// Start with the newest N messages. --last 1 --history prints the latest value and exits.
    #[arg(long, value_name = "N", conflicts_with = "live", value_parser = last)]
    pub(super) last: Option<u64>,

    /// Start with the messages since this time. Give an age (30m, 1h30m, 7d, 2w), a date
    /// (2026-12-24), or a time (2026-12-24T18:00). Times are local unless they have Z or
    /// an offset.
    #[arg(long, value_name = "TIME", conflicts_with = "live", value_parser = since::parse, verbatim_doc_comment)]
    pub(super) since: Option<SystemTime>,

    /// Record in this file how far the channel was printed, and continue there in the next run.
    /// --last, --since and --live then decide only where the first run starts.
    #[arg(long, value_name = "FILE", value_parser = named_file("--state-file"), verbatim_doc_comment)]
    pub(super) state_file: Option<NamedFile>,
}

impl Pub {
    /// The title and the markers for each message.
    pub(super) fn fields(&self) -> Result<Fields, String> {
        let mut fields = Fields::default();
        let mut title = self.title.clone().unwrap_or_default();
        crate::alert_text::fit_title(&mut title);
        fields.set_title(&title);
        fields.set_priority(self.priority.unwrap_or_default());
        let tags = fields.set_tags(self.tags.as_deref().unwrap_or_default());
        tags.map_err(|why| format!("--tags: {why}"))?;
        let link = fields.set_link(self.click.as_deref().unwrap_or_default().trim());
        link.map_err(|why| format!("--click: {why}"))?;
        if self.caption.is_some() && self.file.is_none() && self.filename.is_none() {
            return Err("--caption needs a file: add --file or --filename".to_owned());
        }
        Ok(fields)
    }
}

fn priority(text: &str) -> Result<Priority, &'static str> {
    Priority::parse(text).ok_or("give min, low, default, high or urgent")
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
