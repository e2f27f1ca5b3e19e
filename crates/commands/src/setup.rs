//! `mles setup`: plans the configuration of a closed server. Only `write` changes files.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;
use mles_common::io::text::{is_blank, unquoted};
use mles_server::base::terminal::say;
use mles_server::base::variables::Env;
use mles_server::config::Exit;
use mles_server::keys;
use mles_server::keys::{KeyList, parse_who};
use mles_server::replicas::invited::invitation;
use mles_server::settings::Settings;
use mles_server::settings::warnings::former_address_warning;
use unicode_normalization::UnicodeNormalization;

use crate::invite::{Invitation, invitation_for_operator};
use crate::shared::installation::{Installation, Launcher};
use crate::shared::server_key::ServerKey;
use crate::shared::{Arguments, Failure, arguments, key_file};

mod address;
pub(super) mod installation;
mod own_server;
mod replica;
mod write;

use crate::shared::draft::Draft;

/// Set up a closed server. This command writes a configuration and a key file, and prints your own
/// link and the command that starts the server.
///
/// The server admits only people whom you invite. It keeps all messages, allows private
/// channels and pairing, and limits the send rate. Your key may moderate all channels.
///
/// If the files exist, the command only appends what they lack, so you can run it again. If it
/// fails, it has changed nothing.
#[derive(Parser)]
#[command(name = "mles setup", verbatim_doc_comment)]
pub(super) struct Options {
    /// Address at which users reach the server. A public name such as example.org gets a
    /// certificate from Let's Encrypt, whose terms you thereby accept. An IP address or a local
    /// name such as nas.local gets a self-signed certificate. With localhost, only this machine can
    /// connect. If the configuration names a certificate or a proxy, DOMAIN only appears in links.
    /// [default: this machine's address in the local network]
    #[arg(value_name = "DOMAIN", verbatim_doc_comment)]
    domain: Option<String>,

    /// Your name in the chat.
    #[arg(
        short = 'u',
        long,
        value_name = "NAME",
        required_unless_present_any = ["change_address", "replica"]
    )]
    name: Option<String>,

    /// Replace the address of an existing server with DOMAIN. All keys stay valid, but users need
    /// links with the new address. Without --name, the first moderator's link is printed.
    #[arg(long, verbatim_doc_comment)]
    change_address: bool,

    /// Set up a replica of another server instead. Paste the invitation from mles replica add when
    /// the command asks for it, or give it on stdin. The other server must be running.
    #[arg(long, verbatim_doc_comment, conflicts_with_all = ["domain", "name", "change_address", "channel"])]
    replica: bool,

    /// Channel that your link opens.
    #[arg(short, long, value_name = "NAME", default_value = "family")]
    channel: Vec<String>,

    /// Configuration file to write. You can also set MLES_CONFIG.
    /// [default: /etc/mles/mles.toml if it exists, or else ~/.local/share/mles/mles.toml]
    #[arg(long, value_name = "FILE", verbatim_doc_comment)]
    config: Option<PathBuf>,
}

/// What `mles setup` does.
#[derive(Debug)]
pub(crate) struct SetupCommand {
    /// The configuration file.
    path: PathBuf,
    /// Its present content, which is empty for a missing file.
    before: Vec<u8>,
    /// Its new content.
    after: Vec<u8>,
    /// The keys of the appended settings.
    added: Vec<&'static str>,
    /// The operator's line and link.
    invitation: Invitation,
    server_key: ServerKey,
    /// What the operator should know about this server.
    notes: Vec<String>,
    /// The commands that start the server and invite a friend, with their introductions.
    next_steps: Vec<String>,
}

pub(super) fn run(args: Arguments, env: Env<'_>) -> Result<ExitCode, Failure> {
    if args
        .as_slice()
        .iter()
        .any(|word| word.to_string_lossy().contains(invitation::PREFIX))
    {
        return Err(error("other users can see arguments: run mles setup --replica, and then paste the invitation").into());
    }
    let given: Options = arguments::parse(args.clone())?;
    if given.replica {
        if cfg!(not(feature = "history")) {
            return crate::shared::needs_history(args, env);
        }
        return replica::run(&config_path(given.config, env)?, env);
    }
    let installation = Installation::find(given.config, env);
    if let Some(steps) = installation
        .ok()
        .and_then(|found| own_server::move_steps(&found, given.domain, env))
    {
        steps.iter().for_each(|line| say(line));
        return Ok(ExitCode::FAILURE);
    }
    Ok(write::run(&load(args, env)?)?)
}

pub(super) fn load(args: Arguments, env: Env<'_>) -> Result<SetupCommand, Exit> {
    let given: Options = arguments::parse(args)?;
    if given.replica {
        return Err(error("--replica needs the program mles or mles-std"));
    }
    let path = config_path(given.config, env)?;
    let installation = Launcher::of(&path, env);
    let installed = Installation::find(Some(path.clone()), env).and_then(Installation::complete);
    let installed = installed.map_err(error)?;
    let variables: Env<'_> = &|name| installed.variable(name, env);
    let mut draft = Draft::read(&path, variables)?;
    address::add(
        &mut draft,
        given.domain.as_deref(),
        given.change_address,
        installation,
    )?;
    if !given.change_address {
        draft.add_features(installation)?;
    }
    let settings = draft.settings()?;
    let name = given
        .name
        .map_or_else(|| operator_name(&settings), Ok)
        .map_err(error)?;
    let invitation =
        invitation_for_operator(label_for(&name), name, given.channel, &settings).map_err(error)?;
    let real = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
    if real(&invitation.file.path) == real(&path) {
        return Err(error(
            "the configuration can't also be the key file: name it mles.toml",
        ));
    }
    let restart = installation::restart_options(&settings, &path, env);
    let mut notes = installation.notes(&settings, restart.is_some());
    notes.extend(former_address_warning(&settings).map(|warning| format!("warning: {warning}")));
    if given.change_address {
        notes.push("Send each user the new link from mles invite WHO --show. Browsers keep private channels separately for each address, so users need those links again, too.".to_owned());
    }
    Ok(SetupCommand {
        notes,
        next_steps: installation.next_steps(&path, &settings, &invitation.link, restart, env),
        server_key: ServerKey::at(&invitation.link.address, &settings, env),
        after: draft.content()?,
        added: draft.added_keys(),
        before: draft.before,
        invitation,
        path,
    })
}

/// The bound name of the first valid moderator key.
fn operator_name(settings: &Settings) -> Result<String, String> {
    let file = settings
        .keys
        .as_ref()
        .ok_or("this configuration is not from mles setup: change the address in an editor")?;
    let list = KeyList::read(file, None).map_err(|errors| keys::first_mistake(&errors))?;
    let rules = list.lines.iter().map(|(_, line)| &line.0);
    let mut moderators =
        rules.filter(|rule| rule.may_moderate && !rule.is_expired(key_file::now()));
    let name = moderators.find_map(|rule| rule.name.as_deref());
    Ok(name
        .ok_or("no moderator key has a name: add --name NAME")?
        .to_owned())
}

fn config_path(given: Option<PathBuf>, env: Env<'_>) -> Result<PathBuf, Exit> {
    let given = given
        .or_else(|| mles_server::base::variables::variable("MLES_CONFIG", env).map(Into::into));
    if let Some(path) = given.as_ref().filter(|path| !path.exists())
        && let Some(hint) = mles_common::io::file::mistyped(path)
    {
        return Err(error(format!("--config: '{}': {hint}", path.display())));
    }
    let installation = Installation::find(given, env).map_err(error)?;
    installation.require_access()?;
    Ok(installation.config_file)
}

/// Such as `alice-miller` for `Alice Miller`.
fn label_for(name: &str) -> String {
    let name = String::from_iter(unquoted(name).nfc()).to_lowercase();
    let words = name.split(|c: char| is_blank(c) || c.is_ascii_punctuation());
    let label = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
    parse_who(&label).map_or_else(|_| "operator".to_owned(), |_| label)
}

fn error(line: impl Into<String>) -> Exit {
    Exit::mistakes(&[line.into()])
}
