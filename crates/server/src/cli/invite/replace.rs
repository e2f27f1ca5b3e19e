//! `mles invite --replace`: revokes keys, and prints the links of their successors.

use std::process::ExitCode;

use mles_sansio::access::{Rights, Rule};

use super::add::{print_link, private_note, show_qr_code};
use super::{Invitation, KeysToReplace};
use crate::cli::shared::key_file;
use crate::cli::shared::locked_file::LockedFile;
use crate::cli::shared::terminal::say;
use crate::keys::Line;
use crate::keys::edit::KeyText;

pub(super) fn run(invitation: &Invitation, keys: &KeysToReplace) -> Result<ExitCode, String> {
    let Rule { who, end, .. } = &invitation.line.0;
    let path = invitation.file.path.display();
    let unchanged = |why| format!("'{path}' is unchanged: {why}");
    let mut file = LockedFile::open(&invitation.file.path)?;
    let text = KeyText::new(file.content(), invitation.shared_key.as_ref()).map_err(unchanged)?;
    let (error, now) = (
        key_file::first_error(&invitation.file, &text),
        key_file::now(),
    );
    let replacement = text.replace(who, keys.line, *end, now).map_err(unchanged)?;
    file.write(&replacement.content)?;
    let mut is_complete = key_file::confirm(&keys.server, &file) && error.is_none();
    drop(file);

    for lines in &replacement.keys {
        let rule = for_link(lines);
        show_qr_code(invitation, &rule);
        // The old key stays revoked, because it may be in the wrong hands.
        if let Err(why) = print_link(&invitation.link_for(&rule)) {
            say(&format!(
                "warning: {why}; 'mles invite {who} --show' prints the new link"
            ));
            is_complete = false;
        }
        for rule in lines {
            say(&Line(rule.clone()).explain(now));
        }
        private_note(&rule).inspect(|note| say(note));
    }
    say(&match replacement.keys.len() {
        1 => format!(
            "Replaced the key of {who} in '{path}'. Open the new link on each remaining device."
        ),
        count => format!(
            "Replaced {count} keys of {who} in '{path}'. Open each new link where its old key was used."
        ),
    });
    if replacement
        .keys
        .iter()
        .flatten()
        .any(|rule| rule.rights.may_read())
    {
        say(&format!(
            "A lost device still has the secrets of its pairing and its private channels. Ask {who} to:"
        ));
        say(
            "  1. Choose \"Add a device\", then \"Unpair other devices\", and pair the remaining devices again.",
        );
        say("  2. Replace each private channel with a new one.");
    }
    if replacement.was_revoked && end.is_none() {
        say(
            "warning: the old key was already revoked, so its expiry date is unknown; the new key never expires, unless you repeat this command with --until",
        );
    }
    if let Some(error) = error {
        say(&format!(
            "warning: {error}; the new link works only after you fix the file"
        ));
    }
    Ok(key_file::status(is_complete))
}

/// Combines the lines of one key, so that one link opens all their channels.
fn for_link(lines: &[Rule]) -> Rule {
    let mut rule = lines[0].clone();
    for line in &lines[1..] {
        for pattern in &line.channels {
            if !rule.channels.contains(pattern) {
                rule.channels.push(pattern.clone());
            }
        }
        rule.name = rule.name.or_else(|| line.name.clone());
        if line.rights != rule.rights {
            rule.rights = Rights::ReadWrite;
        }
    }
    rule
}
