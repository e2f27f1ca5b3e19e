//! `mles setup`: writes the key file and the configuration, or neither.

use std::fs::{self, DirBuilder, Permissions};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;
use std::process::ExitCode;

use mles_common::io::file::sync_folder;
use mles_sansio::access::Rule;
use mles_server::base::installation::hint;
use mles_server::base::installation::hint::shell_word;
use mles_server::base::locked_file::{LockedFile, explain};
use mles_server::keys;
use mles_server::keys::edit::KeyText;
use mles_server::keys::{KeyList, Line};

use super::SetupCommand;
use crate::invite::Invitation;
use crate::invite::add::{print_link, with_line};
use crate::shared::{key_file, qr_code};

/// Only the link goes to stdout.
pub(super) fn run(command: &SetupCommand) -> Result<ExitCode, String> {
    in_directory_of(&command.path, || write_files(command)).map(|()| ExitCode::SUCCESS)
}

/// Creates the directory of a file for `write`, and removes it again after an error.
pub(super) fn in_directory_of<E: From<String>>(
    path: &Path,
    write: impl FnOnce() -> Result<(), E>,
) -> Result<(), E> {
    let missing = Vec::from_iter(
        path.ancestors()
            .skip(1)
            .take_while(|directory| !directory.exists()),
    );
    let done = create_directories(&missing)
        .map_err(E::from)
        .and_then(|()| write());
    if done.is_err() {
        for directory in missing {
            let _ = fs::remove_dir(directory); // The first error is reported.
        }
    }
    done
}

fn create_directories(missing: &[&Path]) -> Result<(), String> {
    missing.first().map_or(Ok(()), |directory| {
        let mode = if directory.starts_with("/etc") {
            0o755
        } else {
            0o700
        };
        DirBuilder::new()
            .recursive(true)
            .mode(mode)
            .create(directory)
            .and_then(|()| {
                missing
                    .iter()
                    .try_for_each(|new| sync_folder(&new.join("..")))
            })
            .map_err(|error| explain(directory, &error))
    })
}

fn write_files(command: &SetupCommand) -> Result<(), String> {
    let SetupCommand {
        path, invitation, ..
    } = command;
    let mut config = LockedFile::open_or_create(path)?;
    if config.content() != command.before {
        return Err(format!(
            "another program has just changed '{}': run this command again",
            path.display()
        ));
    }
    let mut keys = LockedFile::open_or_create(&invitation.file.path)?;
    if config.is_new {
        // It contains no secret, and a service must read it.
        fs::set_permissions(path, Permissions::from_mode(0o644))
            .map_err(|error| explain(path, &error))?;
    }
    if keys.is_new {
        key_file::give_to_service(&invitation.file.path);
    }
    let before = keys.content().to_vec();
    let valid = valid_rules(invitation, &before)?;
    let names_problems = command.added.contains(&"problem-channel");
    let (rule, after) = operator_key(invitation, &valid, &before, names_problems)?;
    let is_new_key = valid.iter().all(|other| other.key != rule.key);
    let mut link = invitation.link_for(&rule);
    // After a crash between the two writes, a second run finds the key, and completes the configuration.
    keys.write(&after)?;
    let pinned = command.server_key.add_pin(&mut link);
    let done = config
        .write(&command.after)
        .and_then(|()| print_link(&link).map_err(|error| format!("{error}; nothing was changed")));
    if let Err(error) = done {
        if let Some(file) = pinned.created {
            let _ = fs::remove_file(file); // No link contains its pin.
        }
        return Err(
            match config
                .write(&command.before)
                .and_then(|()| keys.write(&before))
            {
                Ok(()) => error,
                Err(_) => format!(
                    "the setup has failed, and can't be undone: check the disk of '{}', and run this command again",
                    path.display()
                ),
            },
        );
    }
    let mut notes = vec![
        "This link is yours. Keep it secret, because its key may moderate.".to_owned(),
        String::new(),
    ];
    notes.push(match &command.added[..] {
        [] if command.before != command.after => {
            format!("Removed the former address from '{}'.", path.display())
        }
        [] => format!("'{}' already contains all settings.", path.display()),
        added => format!("Added to '{}': {}", path.display(), added.join(", ")),
    });
    let action = if is_new_key { "Added to" } else { "Found in" };
    notes.push(format!(
        "{action} '{}': {}",
        invitation.file.path.display(),
        Line(rule.clone()).explain(0)
    ));
    for other in valid
        .iter()
        .filter(|other| other.may_moderate && is_new_key)
    {
        let revoke = hint::command(&format!("revoke {}", shell_word(other.who.to_string())));
        notes.push(format!(
            "The moderator key of {} stays valid. If that name was an error, run: {revoke}",
            other.who
        ));
    }
    for open in valid.into_iter().filter(|rule| rule.key.is_none()) {
        notes.push(format!(
            "warning: the key file still admits strangers: {}",
            Line(open).explain(0)
        ));
    }
    notes.extend(pinned.note);
    notes.extend_from_slice(&command.notes);
    notes.push(String::new());
    notes.extend_from_slice(&command.next_steps);
    qr_code::show(&link, &notes, Some(&hint::show_links(&rule.who)));
    Ok(())
}

fn valid_rules(invitation: &Invitation, content: &[u8]) -> Result<Vec<Rule>, String> {
    if mles_server::base::text_file::decode(content)
        .trim_ascii()
        .is_empty()
    {
        return Ok(Vec::new());
    }
    let list = KeyList::parse(content, invitation.shared_key.as_ref());
    let list =
        list.map_err(|errors| keys::first_mistake(&keys::about(&invitation.file, errors)))?;
    let now = key_file::now();
    Ok(list
        .lines
        .into_iter()
        .map(|(_, Line(rule))| rule)
        .filter(|rule| !rule.is_expired(now))
        .collect())
}

/// The operator's rule, and a key file that contains it. `names_problems`: the setting `problem-channel` is new.
fn operator_key(
    invitation: &Invitation,
    valid: &[Rule],
    content: &[u8],
    names_problems: bool,
) -> Result<(Rule, Vec<u8>), String> {
    let wanted = &invitation.line.0;
    if let Some(rule) = valid
        .iter()
        .find(|rule| rule.name == wanted.name && rule.may_moderate)
    {
        // Only the channel for problems is added, which stands before the pattern for all channels.
        let problems = wanted
            .channels
            .iter()
            .rev()
            .nth(1)
            .filter(|_| names_problems);
        let text = KeyText::new(content, invitation.shared_key.as_ref())?;
        let granted = text.offer(&Vec::from_iter(problems.cloned()), key_file::now())?;
        let extended = granted
            .rules
            .into_iter()
            .find(|other| other.key == rule.key);
        return Ok((extended.unwrap_or_else(|| rule.clone()), granted.content));
    }
    if let Some(other) = valid
        .iter()
        .find(|rule| rule.name == wanted.name || rule.who == wanted.who)
    {
        return Err(format!(
            "'{}' already contains a key of {}: choose another --name, or give that line +moderate and name={}",
            invitation.file.path.display(),
            other.who,
            wanted.name.as_deref().unwrap_or_default()
        ));
    }
    let mut invitation = invitation.clone();
    let (content, _) = with_line(&mut invitation, content)?;
    Ok((invitation.line.0, content))
}
