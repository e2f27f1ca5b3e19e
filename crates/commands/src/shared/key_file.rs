//! What the commands that change the key file have in common.

use std::collections::BTreeSet;
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, chown};
use std::path::Path;
use std::process::ExitCode;

use mles_common::io::clock::Clock;
use mles_common::io::file::NamedFile;
use mles_sansio::Key;
use mles_sansio::access::{Channels, Rule};
use mles_server::base::installation::owner;
use mles_server::base::locked_file::LockedFile;
use mles_server::base::terminal::say;
use mles_server::base::user::User;
use mles_server::keys;
use mles_server::keys::edit::KeyText;
use mles_server::operate::control::{Client, Location};
use mles_server::settings::Settings;

use crate::shared::links::is_omitted_from_links;

pub(crate) const NO_FILE: &str = "no key file is given: add --keys FILE with the server's key file, or --config FILE; for a new server, run mles setup";

/// Says what to do if the settings name no key file.
pub(crate) fn why_missing(settings: &Settings) -> &'static str {
    match settings.invitation {
        Some(_) => "this server is a replica: run the command on its main server",
        None => NO_FILE,
    }
}

/// Names new channels on the operator's line, so that her page offers them. `earlier` are the rules from before the
/// change that has added `channels`. Returns the new content, and a sentence for the operator.
pub(crate) fn offer_to_operator<'a>(
    earlier: impl Iterator<Item = &'a Rule> + Clone,
    after: Vec<u8>,
    channels: &[Channels],
    shared_key: Option<&Key>,
) -> (Vec<u8>, Option<String>) {
    let is_named = |channel| (earlier.clone()).any(|rule| rule.channels.contains(channel));
    // A line that names a private channel changes who may join it.
    let is_public =
        |channel: &Channels| matches!(channel, Channels::One(name) if !is_omitted_from_links(name));
    let new = channels
        .iter()
        .filter(|channel| is_public(channel) && !is_named(channel));
    let new = Vec::from_iter(new.cloned());
    if new.is_empty() {
        return (after, None);
    }

    let offer = || {
        let text = KeyText::new(&after, shared_key).ok()?;
        let granted = text.offer(&new, now()).ok()?;
        let labels = BTreeSet::from_iter(granted.rules.iter().map(|rule| &*rule.who));
        let labels = Vec::from_iter(labels).join(" and ");
        let fits = granted.content.len() as u64 <= keys::BYTES_MAX;
        let note = format!(
            "Also added the new channel to the key of {labels}, so that the chat page shows it."
        );
        (fits && !labels.is_empty()).then_some((granted.content, Some(note)))
    };
    offer().unwrap_or((after, None))
}

/// The time in microseconds since 1970.
pub(crate) fn now() -> u64 {
    Clock::new().now().unix
}

/// The first error in the file, if it has any.
pub(crate) fn first_error(file: &NamedFile, text: &KeyText<'_>) -> Option<String> {
    let errors = text.errors();
    (!errors.is_empty()).then(|| keys::first_mistake(&keys::about(file, errors)))
}

/// Explains what an error in the file means for the server.
pub(crate) fn warn_of_error(error: Option<&str>) {
    if let Some(error) = error {
        say(&format!(
            "warning: {error}; until you fix the file, the server only removes access, and cannot restart"
        ));
    }
}

/// Waits until the server uses the file. Returns a warning if it does not.
pub(crate) fn confirm(server: &Location, file: &LockedFile) -> Option<String> {
    let reloaded = Client::find(server).and_then(|server| server.reload_keys(file.content()));
    reloaded
        .err()
        .map(|why| format!("warning: no server has confirmed the change: {why}"))
}

/// The exit status after the file was changed.
pub(crate) fn status(has_full_effect: bool) -> ExitCode {
    ExitCode::from(if has_full_effect { 0 } else { 3 })
}

/// Lets the packaged service read a new file among its settings.
pub(crate) fn give_to_service(path: &Path) -> Option<()> {
    // In its own folders, the service has created the file, and may have replaced it with a link.
    owner::of_path(path)
        .ok()
        .filter(|user| *user == User::CALLER)?;
    path.canonicalize().ok()?.strip_prefix("/etc/mles").ok()?;
    let groups = fs::read_to_string("/etc/group").ok()?;
    let entry = groups.lines().find_map(|line| line.strip_prefix("mles:"))?;
    chown(path, None, Some(entry.split(':').nth(1)?.parse().ok()?)).ok()?;
    fs::set_permissions(path, Permissions::from_mode(0o640)).ok()
}
