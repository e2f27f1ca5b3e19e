//! `mles pub`.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory, Parser};
use mles_common::io::file::NamedFile;
use mles_sansio::alert::{Fields, Priority};
use mles_server::base::alert_text::{TEXT_MAX, fit_title};
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::config::check::Check;

use crate::client;
use crate::client::arguments;
use crate::client::options::{CommandConfig, named_file};
use crate::client::task::{Publication, PublishInput, Task};
use crate::shared::{Arguments, Failure};

/// Publish to a channel: a MESSAGE, each line of stdin (-l), a file (-f), or all of stdin.
///
/// If the first connection attempt fails, mles pub exits immediately, unless you give --retry. If
/// the connection is lost later, mles pub reconnects without a time limit, so use --timeout in cron
/// jobs.
///
/// The exit status is 0 if the server accepted every message, and 3 if it did not confirm every
/// message. It is 4 if every message was delivered, but one may not be stored: sending that message
/// again repeats it for the members who were online. Other failures have status 1.
#[derive(Parser)]
#[command(name = "mles pub", verbatim_doc_comment)]
pub(super) struct Pub {
    #[command(flatten)]
    config: CommandConfig,

    /// Send this message.
    #[arg(
        value_name = "MESSAGE",
        group = "source",
        allow_negative_numbers = true
    )]
    text: Option<OsString>,

    /// Sender's name. By default, the key's name or USER@HOST, plus -2, -3 … if it is in use.
    #[arg(short = 'u', long, alias = "uid", value_name = "NAME")]
    name: Option<String>,

    /// Start each message with the sender's name: "backup: done".
    #[arg(long, conflicts_with = "binary")]
    names: bool,

    /// Send this message, which may begin with a hyphen.
    #[arg(
        short,
        long,
        value_name = "TEXT",
        group = "source",
        allow_hyphen_values = true
    )]
    message: Option<OsString>,

    /// Send each line of stdin as a message, without the line ending.
    #[arg(short, long, group = "source")]
    lines: bool,

    /// Send a file as one message. UTF-8 text is sent as text. Members receive any other content
    /// as an image or a named file.
    #[arg(short, long, value_name = "FILE", group = "source", value_parser = named_file("--file"), verbatim_doc_comment)]
    file: Option<NamedFile>,

    /// Send the message as a file with this name, even if it is text.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["lines", "names"])]
    filename: Option<String>,

    /// Give the message a title.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true)]
    title: Option<String>,

    /// Priority: min, low, default, high or urgent. Devices get no notification for min
    /// and low, and an immediate one for high and urgent.
    #[arg(long, value_name = "NAME", value_parser = priority, verbatim_doc_comment)]
    priority: Option<Priority>,

    /// Label the message with up to 10 tags, separated by commas.
    #[arg(long, value_name = "TAG,TAG")]
    tags: Option<String>,

    /// Add a link to the message.
    #[arg(long, value_name = "URL")]
    click: Option<String>,

    /// Send this text together with the file of --file or --filename.
    #[arg(long, value_name = "TEXT", allow_hyphen_values = true, conflicts_with_all = ["lines", "names"])]
    caption: Option<String>,

    /// Send exactly these bytes as binary messages. Text must be UTF-8.
    #[arg(short, long, conflicts_with_all = ["title", "priority", "tags", "click", "caption"])]
    binary: bool,

    /// Give up if the server is unreachable for this long, or has not accepted every message this
    /// long after the end of the input. The time restarts while a slow upload makes progress.
    /// Give seconds, or use ms, s, m or h, from 10ms to 24h. You can also set MLES_TIMEOUT.
    /// [default: no limit]
    #[arg(long, value_name = "DURATION", verbatim_doc_comment)]
    timeout: Option<OsString>,
}

/// Lets the last argument be a reading such as `-3,5 °C`, because no option is a digit.
fn with_negative_reading(args: Arguments) -> impl Iterator<Item = OsString> {
    let mut words = Vec::from_iter(args);
    let command = Pub::command();
    let takes_value = |word: &OsString| {
        let mut options = command.get_arguments();
        options.any(|option| {
            let long = option.get_long().map(|name| format!("--{name}"));
            let short = option.get_short().map(|letter| format!("-{letter}"));
            option.get_action().takes_values()
                && long.iter().chain(&short).any(|name| word == &**name)
        })
    };
    if let [.., before, last] = &words[..]
        && matches!(last.as_encoded_bytes(), [b'-', b'0'..=b'9', ..])
        && !takes_value(before)
        && !words.contains(&"--".into())
    {
        words.insert(words.len() - 1, "--".into());
    }
    words.into_iter()
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    Ok(client::run(&load(args, env)?))
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<CommandConfig, Exit> {
    let mut check = Check::default();
    let given: Pub = arguments::parse(with_negative_reading(args))?;
    let (fields, long_title) = given
        .fields()
        .map_err(|mistake| Exit::mistakes(&[mistake]))?;
    let message = given.text.or(given.message);
    let source = match (message, given.lines, given.file) {
        (Some(message), ..) => PublishInput::Message(message),
        (None, true, _) => PublishInput::Lines,
        (None, false, Some(file)) => PublishInput::File(file),
        (None, false, None) => PublishInput::Stdin,
    };
    let task = Task::Pub(Publication {
        source,
        binary: given.binary,
        names: given.names,
        timeout: arguments::timeout(&mut check, given.timeout, env),
    });
    let config = CommandConfig {
        filename: given.filename,
        fields,
        long_title,
        caption: given.caption,
        ..given.config
    };
    arguments::complete(config, given.name, task, check, env)
}

impl Pub {
    /// The title and the markers for each message, and the whole title if it had to be cut.
    fn fields(&self) -> Result<(Fields, Option<String>), String> {
        let mut fields = Fields::default();
        let mut title = self.title.clone().unwrap_or_default();
        let was_cut = fit_title(&mut title);
        let long_title = self.title.clone().filter(|_| was_cut);
        fields.set_title(&title);
        fields.set_priority(self.priority.unwrap_or_default());
        let tags = fields.set_tags(self.tags.as_deref().unwrap_or_default());
        tags.map_err(|why| format!("--tags: {why}"))?;
        let link = fields.set_link(self.click.as_deref().unwrap_or_default().trim());
        link.map_err(|why| format!("--click: {why}"))?;
        if self.caption.is_some() && self.file.is_none() && self.filename.is_none() {
            return Err("--caption needs a file: add --file or --filename".to_owned());
        }
        if self.caption.as_ref().map_or(0, String::len) > TEXT_MAX {
            return Err(
                "--caption has more than 4,096 bytes: send the text as a message of its own"
                    .to_owned(),
            );
        }
        Ok((fields, long_title))
    }
}

fn priority(text: &str) -> Result<Priority, &'static str> {
    Priority::parse(text).ok_or("give min, low, default, high or urgent")
}
