//! The options that all clients have.

use std::ffi::OsString;
use std::time::SystemTime;

use clap::Args;
use clap::builder::{PathBufValueParser, TypedValueParser};
use mles_common::io::file::NamedFile;
use mles_common::link::Link;
use mles_sansio::alert::Fields;
use mles_sansio::feed::List;
use mles_server::keys::config::KeySource;

use super::task::Task;

/// The configuration of a client program, and the options that all of them have.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct CommandConfig {
    /// Address of the server: wss://HOST or wss://HOST:PORT. You can also give a link from the
    /// chat page or from mles invite, and omit --channel. Put the link in quotes.
    #[arg(value_name = "URL", verbatim_doc_comment)]
    pub(crate) url: String,

    /// Channel to join.
    #[arg(
        short,
        long,
        value_name = "NAME",
        default_value = "",
        hide_default_value = true
    )]
    pub(crate) channel: String,

    /// File whose first line is your key. You can set MLES_KEY to the key instead, but not both.
    #[arg(long, value_name = "FILE")]
    pub(crate) key_file: Option<OsString>,

    /// File that contains the link or the secret of a private channel. Replaces --channel. You
    /// can set MLES_SECRET to the link or secret instead, but not both.
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    pub(crate) secret_file: Option<OsString>,

    /// PEM file with the server's certificate, or the certificate of the CA that signed it.
    #[arg(long, value_name = "FILE", group = "trust", value_parser = named_file("--ca"))]
    pub(crate) ca: Option<NamedFile>,

    /// Pin that the server prints, or SHA-256 fingerprint of its certificate.
    #[arg(long, value_name = "SHA256", group = "trust")]
    pub(crate) fingerprint: Option<String>,

    /// Accept any certificate. Anyone on the network path can then read and change messages.
    #[arg(long, group = "trust")]
    pub(crate) insecure: bool,

    /// Keep trying if the first connection attempt fails.
    #[arg(long)]
    pub(crate) retry: bool,

    /// The name of the client; `None` is that of the user, or a similar one.
    #[arg(skip)]
    pub(crate) uid: Option<String>,

    /// `url` as it was given, with secret, title, key and name of a private channel.
    #[arg(skip)]
    pub(crate) link: Link,

    /// The key (A1.1), from the link, `key_file` or the environment.
    #[arg(skip = KeySource::None)]
    pub(crate) key: KeySource,

    /// What it does on the channel.
    #[arg(skip = Task::Talk { plain: false })]
    pub(crate) task: Task,

    /// The value of `mles pub --filename`.
    #[arg(skip)]
    pub(crate) filename: Option<String>,

    /// The values of `mles pub --title`, `--priority`, `--tags` and `--click`.
    #[arg(skip)]
    pub(crate) fields: Fields,

    /// A title that `fields` contains only in part.
    #[arg(skip)]
    pub(crate) long_title: Option<String>,

    /// The value of `mles pub --caption`.
    #[arg(skip)]
    pub(crate) caption: Option<String>,

    /// The value of `mles sub --feed`. `channel` is then its text.
    #[arg(skip)]
    pub(crate) feed: Option<List>,

    /// The value of `mles sub --last`.
    #[arg(skip)]
    pub(crate) last: Option<u64>,

    /// The value of `mles sub --since`.
    #[arg(skip)]
    pub(crate) since: Option<SystemTime>,

    /// The value of `mles sub --state-file`.
    #[arg(skip)]
    pub(crate) state_file: Option<NamedFile>,
}

/// Parses the path of a file for the option of this name.
pub(crate) fn named_file(option: &'static str) -> impl TypedValueParser<Value = NamedFile> {
    PathBufValueParser::new().map(move |path| NamedFile::new(option, path))
}
