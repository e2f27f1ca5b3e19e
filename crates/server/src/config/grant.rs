//! The command line of `mles grant`.

use std::collections::HashSet;
use std::ffi::OsString;

use clap::Parser;
use mles_common::io::channel_list;
use mles_common::io::file::NamedFile;
use mles_sansio::Key;
use unicode_normalization::UnicodeNormalization;

use super::exit::Exit;
use super::invite::parse_channels;
use super::server_location::ServerLocation;
use super::{arguments, hyphens, key_file_location};
use crate::control::Location;
use crate::keys::grant::Grant;

/// Add channels to existing keys, or take channels away.
///
/// Nobody needs a new link. Each key has the same permissions and limits on a new channel as on its
/// other channels.
///
/// The exit status is 1 if an error has left the key file unchanged. With --remove, it is 3 if the
/// file was changed, but a key can still use the channel or no server has confirmed the change.
#[derive(Parser)]
#[command(name = "mles grant", verbatim_doc_comment)]
struct Options {
    /// Labels of the keys, such as bob,carol.
    #[arg(value_name = "WHO", required = true)]
    who: Vec<String>,

    /// Channel or pattern, as for mles invite. For several, repeat the option or use commas.
    #[arg(short, long, value_name = "NAME", required = true)]
    channel: Vec<String>,

    /// Take the channels away, and close the keys' sessions on them.
    #[arg(long)]
    remove: bool,

    /// Change only the key on this line of the key file.
    #[arg(long, value_name = "N")]
    line: Option<usize>,

    /// The server's configuration file, which names the key file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml, unless --keys is given]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<OsString>,

    /// Key file, if the configuration does not name one. You can also set MLES_KEYS.
    #[arg(long, value_name = "FILE")]
    keys: Option<OsString>,

    #[command(flatten)]
    server: ServerLocation,
}

const NAME: &str = "grant";

pub(super) fn command() -> clap::Command {
    arguments::of::<Options>().name(NAME)
}

/// What `mles grant` does.
#[derive(Debug)]
#[non_exhaustive]
pub struct GrantCommand {
    /// The key file.
    pub file: NamedFile,
    /// The key of the whole server, if this user can read it.
    pub shared_key: Option<Key>,
    /// The keys and the channels.
    pub grant: Grant,
    /// `--remove`
    pub removes: bool,
    /// Where to find the server.
    pub server: Location,
}

impl GrantCommand {
    /// What these arguments (the first is the program's name) ask for; `None` if they are for another command.
    ///
    /// # Errors
    /// `--help`, `--version`, or what is wrong.
    pub fn load(
        mut args: impl Iterator<Item = OsString>,
        env: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Option<Self>, Exit> {
        if args.nth(1).is_none_or(|command| command != NAME) {
            return Ok(None);
        }
        let given: Options =
            arguments::parse(hyphens::join_values(args, &["--channel", "-c"], command()))?;
        let error = |line: &str| Exit::mistakes(&[line.to_owned()]);
        let labels = given.who.iter().flat_map(|list| channel_list::split(list));
        let labels = Vec::from_iter(
            labels
                .filter(|who| !who.is_empty())
                .map(|who| who.nfc().collect()),
        );
        if labels.is_empty() {
            return Err(error(
                "WHO is empty: give the labels of the keys, such as bob,carol",
            ));
        }
        let mut channels = parse_channels(&given.channel).map_err(error)?;
        let mut seen = HashSet::new();
        channels.retain(|pattern| seen.insert(pattern.clone()));
        let (settings, _) = key_file_location::load(given.config, given.keys, env)?;
        Ok(Some(Self {
            server: given.server.resolve_with(&settings, env),
            file: settings
                .config
                .keys
                .ok_or_else(|| error(key_file_location::NO_FILE))?,
            shared_key: settings.config.key.read().unwrap_or_default(),
            grant: Grant {
                labels,
                line: given.line,
                channels,
            },
            removes: given.remove,
        }))
    }
}
