//! What `mles talk`, `mles pub` and `mles sub` have in common.

use std::ffi::OsString;
use std::time::Duration;

use clap::Parser;
use mles_common::chat;
use mles_common::link::{self, Link};
use mles_common::secret::{Secret, could_be_secret};
use mles_common::tls::client_trust::parse_fingerprint;
use mles_server::base::variables::Env;
use mles_server::config::check::Check;
use mles_server::config::exit::{Exit, IN_ARGUMENTS};
use mles_server::config::key_variables::CLIENT_KEY;
use mles_server::config::table::CLIENT_TIMEOUT;
use mles_server::keys::config::KeySource;
use mles_server::keys::patterns::text_of;

use crate::client::options::CommandConfig;
use crate::client::task::Task;
use crate::secret;
use crate::shared::{arguments, hyphens};

/// Parses the arguments of a client. A channel or a pin may begin with a hyphen, unless it is an option of the
/// command: after `--channel $UNSET --live`, the client must not join a channel named `--live`.
pub(crate) fn parse<T: Parser>(arguments: impl Iterator<Item = OsString>) -> Result<T, Exit> {
    arguments::parse(hyphens::join_values(
        arguments,
        &["--channel", "-c", "--fingerprint"],
        T::command(),
    ))
}

/// The value of `--timeout`.
pub(crate) fn timeout(check: &mut Check, text: Option<OsString>, env: Env<'_>) -> Option<Duration> {
    check.add(CLIENT_TIMEOUT.key, text.into_iter().collect(), env);
    let milliseconds = check.optional_number(CLIENT_TIMEOUT.key);
    milliseconds.map(Duration::from_millis)
}

/// Resolves the link, the channel, the name and the key. `check` contains the errors so far.
pub(crate) fn complete(
    config: CommandConfig,
    name: Option<String>,
    task: Task,
    mut check: Check,
    env: Env<'_>,
) -> Result<CommandConfig, Exit> {
    // As the name of a host, it would go to the name server.
    if Secret::parse(&config.url).is_some() {
        return Err(Exit::mistakes(&[IN_ARGUMENTS.to_owned()]));
    }
    let mut link = Link::parse(&config.url);
    let given = link::visible(&config.channel);
    let private = secret::read(config.secret_file.clone(), env);
    if let Err(mistake) = private.and_then(|it| add_private(&mut link, &given, it)) {
        return Err(Exit::mistakes(&[mistake]));
    }
    if config.feed.is_some() && link.secret.is_some() {
        let mistake = "--feed cannot decrypt a private channel: remove --feed, or the secret";
        return Err(Exit::mistakes(&[mistake.to_owned()]));
    }
    let linked = config
        .feed
        .as_ref()
        .map(ToString::to_string)
        .or_else(|| link.channel.clone());
    // The key of an invitation may be for several channels.
    if !given.is_empty()
        && link.key.is_none()
        && linked.as_ref().is_some_and(|linked| *linked != given)
    {
        let mistake = "--channel and the link name two channels: leave --channel out";
        check.mistakes.push(mistake.to_owned());
    }
    let channel = linked.filter(|_| given.is_empty()).unwrap_or(given);
    let patterns = config.feed.iter().flat_map(|list| list.patterns());
    if could_be_secret(&channel) || patterns.map(text_of).any(could_be_secret) {
        return Err(Exit::mistake(SECRET_AS_CHANNEL));
    }
    if channel.is_empty() && link.address.replace("%25", "%").contains("%23") {
        let mistake =
            "the link was changed on its way: open it in a browser, or ask for the original link";
        check.mistakes.push(mistake.to_owned());
    } else if channel.is_empty() {
        let quotes = if link.key.is_some() {
            ", and put the link in quotes"
        } else {
            ""
        };
        check.mistakes.push(format!(
            "the channel is missing: add --channel NAME{quotes}"
        ));
    }
    let name = name.as_deref().map(link::visible);
    let name = name.or_else(|| link.bound_name().map(str::to_owned));
    let (uid, is_shown) = match &task {
        Task::Talk { plain } => (name.or_else(|| link.name.clone()), !plain),
        Task::Pub(publication) => (name, publication.names),
        Task::Sub(_) => (name, false),
    };
    // Programs can use any other name on one line.
    let uses = |name: &&str| is_shown || name.is_empty() || name.contains(char::is_control);
    if let Some(fault) = uid.as_deref().filter(uses).and_then(chat::fault) {
        check.mistakes.push(format!("--name: {fault}"));
    }
    if config
        .filename
        .as_deref()
        .is_some_and(|it| it.trim().is_empty())
    {
        check
            .mistakes
            .push("--filename: the name is missing".to_owned());
    }
    check.add(
        CLIENT_KEY.file,
        config.key_file.iter().cloned().collect(),
        env,
    );
    if link.key.is_some() && config.key_file.is_some() {
        let mistake = "the link has a key: leave --key-file out";
        check.mistakes.push(mistake.to_owned());
    }
    let key = match link.key.clone() {
        Some(key) => KeySource::Environment(key),
        None => check.secret(&CLIENT_KEY, env),
    };
    check.mistakes.extend(link.trust().err().map(str::to_owned));
    if let Some(Err(wrong)) = config.fingerprint.as_deref().map(parse_fingerprint) {
        check.mistakes.push(format!("--fingerprint: {wrong}"));
    }
    if !check.mistakes.is_empty() {
        return Err(Exit::mistakes(&check.mistakes));
    }
    Ok(CommandConfig {
        url: link.address.clone(),
        link,
        channel,
        uid,
        key,
        task,
        ..config
    })
}

/// Adds the link of a private channel, if there is one. Nothing may name another channel then (D2.2).
fn add_private(link: &mut Link, channel: &str, private: Option<Link>) -> Result<(), String> {
    link.secret.clone().transpose()?;
    let Some(private) = private else {
        return Ok(());
    };
    let own = private
        .secret
        .iter()
        .flatten()
        .map(Secret::channel)
        .next()
        .unwrap_or_default();
    if !channel.is_empty() || link.channel.as_ref().is_some_and(|linked| **linked != *own) {
        return Err("both a secret and a channel are given: leave the channel out, or MLES_SECRET and --secret-file for a channel that is not private".to_owned());
    }
    link.inherit_pin(&private);
    if link.key.is_none() {
        (link.key, link.name) = (private.key, private.name);
    }
    (link.secret, link.title, link.channel) =
        (private.secret, private.title, Some(own.to_string()));
    Ok(())
}

const SECRET_AS_CHANNEL: &str = "the channel's name looks like the secret of a private channel, which the server must not \
    see: put the secret into MLES_SECRET or the file of --secret-file, or choose another name";

#[cfg(test)]
mod tests;
