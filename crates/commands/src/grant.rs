//! `mles grant`: changes the channels or the terms of keys, and waits until the server has applied that.

use std::collections::HashSet;
use std::ffi::OsString;
use std::io::{self, Write};
use std::process::ExitCode;

use clap::{Args, Parser};
use jiff::Timestamp;
use mles_common::io::channel_list;
use mles_common::io::file::NamedFile;
use mles_common::io::text::unquoted;
use mles_sansio::Key;
use mles_sansio::access::Rights;
use mles_server::base::locked_file::LockedFile;
use mles_server::base::terminal::{one_line, say};
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::keys::edit::KeyText;
use mles_server::keys::grant::Grant;
use mles_server::keys::patterns::{text_of, wildcard_warning};
use mles_server::keys::terms::Terms;
use mles_server::keys::{Line, patterns, rate};
use mles_server::operate::control::{Client, Location};
use mles_server::settings::Settings;
use unicode_normalization::UnicodeNormalization;

use crate::invite;
use crate::invite::{parse_channels, reach};
use crate::shared::installation::settings_for_keys;
use crate::shared::links::is_omitted_from_links;
use crate::shared::server_location::ServerLocation;
use crate::shared::{Arguments, Failure, arguments, key_file, unreached};

/// Change the channels, permissions or limits of existing keys.
///
/// Nobody needs a new link. Each key has the same permissions and limits on a new channel as on its
/// first channel. Unless you give --from, it can usually read the older messages, too.
///
/// The exit status is 1 if an error has left the key file unchanged. Unless you only add channels,
/// it is 3 if the file was changed, but the change does not apply everywhere: no server has
/// confirmed it, a peer, a replica or the backups lack it, or a key can still use a removed channel.
#[derive(Parser)]
#[command(name = "mles grant", verbatim_doc_comment)]
pub(super) struct Options {
    /// Labels of the keys, such as bob,carol.
    #[arg(value_name = "WHO", required = true)]
    who: Vec<String>,

    /// Channel or pattern, as for mles invite. For several, repeat the option or use commas.
    #[arg(
        short,
        long,
        value_name = "NAME",
        required_unless_present = "TermOptions"
    )]
    channel: Vec<String>,

    /// Hide the older messages of these channels from the keys. Give now, a date such as
    /// 2026-12-26 (its start in UTC), or a time such as 2026-12-26T18:00:00Z.
    #[arg(
        long,
        value_name = "now|DATE|TIME",
        conflicts_with = "remove",
        verbatim_doc_comment
    )]
    from: Option<String>,

    /// Also allow the keys to read these channels by a prefix in a feed, such as 'house.*'.
    /// The keys then learn the names of those channels.
    #[arg(long, conflicts_with = "remove", verbatim_doc_comment)]
    list: bool,

    /// Take the channels away, and close the keys' sessions on them.
    #[arg(long)]
    remove: bool,

    #[command(flatten)]
    terms: TermOptions,

    /// Change only the key on this line of the key file.
    #[arg(long, value_name = "N")]
    line: Option<usize>,

    /// The server's configuration file, which names the key file. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml or ~/.local/share/mles/mles.toml, unless --keys is given]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<OsString>,

    /// Key file, if the configuration does not name one. You can also set MLES_KEYS.
    #[arg(long, value_name = "FILE")]
    keys: Option<OsString>,

    #[command(flatten)]
    server: ServerLocation,
}

#[derive(Args)]
#[group(conflicts_with_all = ["channel", "from", "list", "remove"])]
struct TermOptions {
    /// Set the expiry date, as for mles invite, or remove it with never. This also renews an
    /// expired key, but not a revoked one.
    #[arg(long, value_name = "DAY", verbatim_doc_comment)]
    until: Option<String>,

    /// Set the send rate, such as 10/m or 120/m,256MiB/h. With none, the key has no limit.
    #[arg(long, value_name = "RATE")]
    rate: Option<String>,

    /// Make the keys read-only. Together with --write, allow both.
    #[arg(long)]
    read: bool,

    /// Make the keys write-only.
    #[arg(long)]
    write: bool,
}

impl TermOptions {
    fn parse(&self, now: Timestamp) -> Result<Terms, String> {
        let end = self.until.as_deref().map(|text| match unquoted(text) {
            "never" => Ok(None),
            text => invite::end(text, now).map(Some),
        });
        let rate = self.rate.as_deref().map(unquoted).map(rate::parse);

        Ok(Terms {
            end: end.transpose().map_err(|why| format!("--until: {why}"))?,
            rate: rate.transpose().map_err(|why| format!("--rate: {why}"))?,
            rights: match (self.read, self.write) {
                (true, true) => Some(Rights::ReadWrite),
                (true, false) => Some(Rights::Read),
                (false, true) => Some(Rights::Write),
                (false, false) => None,
            },
        })
    }
}

/// What `mles grant` does.
#[derive(Debug)]
pub(crate) struct GrantCommand {
    /// The key file.
    file: NamedFile,
    /// The key of the whole server, if this user can read it.
    shared_key: Option<Key>,
    /// The keys and the channels.
    grant: Grant,
    /// Applies if the grant has no channels.
    terms: Terms,
    /// `--remove`
    removes: bool,
    /// Where to find the server.
    server: Location,
    settings: Settings,
}

pub(super) fn load(args: Arguments, env: Env<'_>, now: Timestamp) -> Result<GrantCommand, Exit> {
    let given: Options = arguments::parse_with_names(args, &["--channel", "-c"])?;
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
    if !given.remove {
        invite::refuse_secrets(&channels).map_err(error)?;
    }
    let mut seen = HashSet::new();
    channels.retain(|pattern| seen.insert(pattern.clone()));
    let from = given.from.map(|text| invite::from::parse(&text, now));
    let settings = settings_for_keys(given.config.clone(), given.keys, env)?;
    Ok(GrantCommand {
        server: given.server.choose_by(given.config, &settings, env),
        file: settings
            .keys
            .clone()
            .ok_or_else(|| error(key_file::why_missing(&settings)))?,
        shared_key: settings.key.read().unwrap_or_default(),
        grant: Grant {
            labels,
            line: given.line,
            from: from.transpose().map_err(error)?,
            after: None,
            may_list: given.list,
            channels,
        },
        terms: given.terms.parse(now).map_err(Exit::mistake)?,
        removes: given.remove,
        settings,
    })
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    let start = Timestamp::now();
    let mut command = load(args, env, start)?;
    let from = &mut command.grant.from;
    command.grant.after =
        invite::from::take_position(from, start, &command.server, &command.settings)?;

    let unchanged = |why| format!("'{}' is unchanged: {why}", command.file.path.display());
    let mut file = LockedFile::open(&command.file.path)?;
    let text = KeyText::new(file.content(), command.shared_key.as_ref()).map_err(unchanged)?;
    let (error, now) = (
        key_file::first_error(&command.file, &text),
        mles_server::base::time::micros(start),
    );
    let sets_terms = command.grant.channels.is_empty();
    let only_adds = !command.removes && !sets_terms;
    let granted = match &error {
        _ if command.removes => text.take_away(&command.grant, now),
        Some(error) => return Err(format!("{error}; nothing was granted").into()),
        None if sets_terms => text.set_terms(&command.grant, command.terms, now),
        None => text.grant(&command.grant, now),
    };
    let granted = granted.map_err(unchanged)?;
    let added = if command.removes {
        &[][..]
    } else {
        &command.grant.channels
    };
    let shared_key = command.shared_key.as_ref();
    let (content, offer) =
        key_file::offer_to_operator(text.rules(), granted.content, added, shared_key);
    file.write(&content)?;
    let is_confirmed = key_file::confirm(&command.server, &file)
        .inspect(|warning| say(warning))
        .is_none();
    drop(file);

    if granted.rules.is_empty() {
        say(match sets_terms {
            true => "The keys already have these permissions and limits.",
            false => "The keys already have these channels.",
        });
    }
    let server = Client::find(&command.server).ok();
    for mut rule in granted.rules {
        // The change is made, even if nobody reads this.
        let _ = writeln!(
            io::stdout(),
            "{}",
            one_line(&Line(rule.clone()).explain(now))
        );
        // Such a key gets the name of each new channel, which must not outlast its `*` unnoticed.
        let loses_all = command.removes
            && command
                .grant
                .channels
                .iter()
                .any(|pattern| patterns::write(pattern) == "*");
        if loses_all && rule.may_moderate {
            say(&format!(
                "warning: {} still moderates these channels, some of which invitations may have added: remove the \
                 unwanted ones, too",
                one_line(&rule.who)
            ));
        }
        if only_adds {
            rule.channels.clone_from(&command.grant.channels);
            let advice = "To hide older messages, first take the channel away again with --remove. Then grant it \
                 with --from now.";
            reach::describe(&rule, reach::known(&command.settings), now, advice)
                .filter(|_| reach::matters(&rule, &command.settings, server.as_ref()))
                .inspect(|text| say(text));
        } else if command.terms.rights.is_some_and(Rights::may_read) {
            let advice = "To hide older messages, add from= to the key's line.";
            reach::describe(&rule, reach::known(&command.settings), now, advice)
                .inspect(|text| say(text));
        }
    }
    offer.inspect(|note| say(note));
    if !only_adds {
        key_file::warn_of_error(error.as_deref());
        for reason in &granted.remaining {
            say(&format!("warning: {reason}"));
        }
        return Ok(key_file::status(
            is_confirmed
                && server.is_some_and(|server| unreached::report(&server, true))
                && granted.remaining.is_empty(),
        ));
    }
    let mut names = command.grant.channels.iter().map(text_of);
    if let Some(warning) = wildcard_warning(names.clone()) {
        say(&format!("warning: {warning}"));
    }
    if names.any(is_omitted_from_links) {
        say(
            "Only keys whose line allows a private channel can now join it. They also need the link with its secret.",
        );
    }
    Ok(ExitCode::SUCCESS)
}
