//! `invite`: makes a key, appends its line to the file of keys, and prints the link.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use mles_common::link::Link;
use mles_sansio::access::{Channels, Rule};
use mles_server::base::installation::hint;
use mles_server::base::installation::hint::shell_word;
use mles_server::base::locked_file::{LockedFile, READ_MAX, remove_leftover};
use mles_server::base::terminal::say;
use mles_server::base::text_file;
use mles_server::keys;
use mles_server::keys::{KeyList, KeysWatch, Line, labels};

use super::replace::for_link;
use super::{Invitation, InviteCommand};
use crate::shared::links::is_omitted_from_links;
use crate::shared::{key_file, qr_code};

pub(super) fn run(command: InviteCommand) -> Result<ExitCode, String> {
    let mut invitation = command.invitation;
    let mut locked = LockedFile::open_or_create(&invitation.file.path)?;
    let (before, is_new) = (locked.content().to_vec(), locked.is_new);
    let (after, list) = with_line(&mut invitation, &before)?;
    let Invitation {
        file, line, link, ..
    } = &invitation;
    if command.has_default_name {
        let others = list.lines.iter().map(|(_, other)| &other.0);
        labels::check_as_name(&line.0, others, key_file::now())?;
    }

    let shared_key = invitation.shared_key.as_ref();
    let earlier = list.lines.iter().rev().skip(1).map(|(_, other)| &other.0);
    let (after, offer) = key_file::offer_to_operator(earlier, after, &line.0.channels, shared_key);
    locked.write(&after)?;
    let is_private = is_new && key_file::give_to_service(&file.path).is_none();

    // The link must work as soon as it is printed. Any server that can't be asked notices the change by itself.
    let refusal = (command.server.as_ref()).and_then(|server| key_file::confirm(server, &locked));
    drop(locked);
    std::thread::sleep(KeysWatch::INTERVAL + Duration::from_millis(150));
    if let Err(error) = print_link(link) {
        // The first error is reported.
        drop(undo(&file.path, &before, &after, is_new));
        return Err(format!("{error}; nobody was invited"));
    }
    let mut lines = vec![format!(
        "Added to '{}': {}",
        file.path.display(),
        line.explain(0)
    )];
    lines.extend(command.reach);
    lines.extend(offer);
    lines.extend(commands(link, &line.0));
    lines.extend(notes(&invitation, &list, before.is_empty(), is_private));
    lines.extend(command.link_notes);
    // The first key has its own note, about a restart.
    lines.extend(refusal.filter(|_| !before.is_empty()));
    let warnings = list.warnings_of_last_line(file);
    lines.extend(warnings.iter().map(|warning| format!("warning: {warning}")));
    show_notes(
        &invitation,
        &line.0,
        &lines,
        Some(&hint::show_links(&line.0.who)),
    );
    Ok(ExitCode::SUCCESS)
}

/// Adds a QR code. A write-only key is for a script or a sensor, which has no camera.
pub(super) fn show_notes(
    invitation: &Invitation,
    rule: &Rule,
    notes: &[String],
    instead: Option<&str>,
) {
    if rule.rights.may_read() {
        qr_code::show(&invitation.link_for(rule), notes, instead);
    } else {
        notes.iter().for_each(|note| say(note));
    }
}

pub(crate) fn print_link(link: &Link) -> Result<(), String> {
    writeln!(io::stdout(), "{}", link.reveal())
        .map_err(|error| format!("can't write to stdout: {error}"))
}

/// Prints the link of each valid key of WHO.
pub(super) fn show(command: &InviteCommand) -> Result<ExitCode, String> {
    let invitation = &command.invitation;
    let (file, who) = (&invitation.file, &invitation.line.0.who);
    remove_leftover(&file.path).inspect(|warning| say(&format!("warning: {warning}")));
    let content = file.read(READ_MAX)?;
    let list = KeyList::parse(&content, invitation.shared_key.as_ref());
    let list = list.map_err(|mistakes| keys::first_mistake(&keys::about(file, mistakes)))?;
    let now = key_file::now();
    let mut valid: Vec<Vec<Rule>> = Vec::new();
    let rules = list.lines.iter().map(|(_, line)| &line.0);
    for rule in rules.filter(|rule| rule.who == *who && !rule.is_expired(now)) {
        match valid.iter_mut().find(|lines| lines[0].key == rule.key) {
            Some(lines) => lines.push(rule.clone()),
            None => valid.push(vec![rule.clone()]),
        }
    }
    if valid.is_empty() {
        let path = file.path.display();
        let advice = labels::suggestion(list.lines.iter().map(|(_, line)| &line.0), who);
        let advice = advice
            .as_deref()
            .unwrap_or("to add one, give --channel in place of --show");
        return Err(format!("'{path}' has no valid key of {who}: {advice}"));
    }
    for lines in valid {
        let rule = for_link(&lines);
        let link = invitation.link_for(&rule);
        print_link(&link)?;
        let notes = Vec::from_iter(
            (lines.into_iter().map(|rule| Line(rule).explain(now)))
                .chain(commands(&link, &rule))
                .chain(private_note(&rule))
                .chain(command.link_notes.clone()),
        );
        show_notes(invitation, &rule, &notes, None);
    }
    Ok(ExitCode::SUCCESS)
}

/// Explains why a link lacks a channel, if it does.
pub(super) fn private_note(rule: &Rule) -> Option<String> {
    let is_private =
        |it: &Channels| matches!(it, Channels::One(name) if is_omitted_from_links(name));
    rule.channels.iter().any(is_private).then(|| {
        "The link omits each channel whose name looks like that of a private channel, because it would open \
         that channel without encryption. Also send the link that contains the channel's secret. Only keys \
         whose line lists a private channel can join it, even with private-channels."
            .to_owned()
    })
}

/// The commands that use a link. They work on any machine.
fn commands(link: &Link, rule: &Rule) -> Vec<String> {
    let channel = if link.channel.is_some() {
        ""
    } else {
        " --channel NAME"
    };
    if rule.rights.may_read() {
        return vec![format!(
            "Anyone with the link can join, in a browser or with: mles talk 'LINK'{channel}"
        )];
    }

    // With -k, curl still checks the pin. With -f alone, it would accept a message that is not stored (202).
    let pin = link.pin.and_then(Result::ok);
    let trust = pin.map_or_else(String::new, |pin| format!(" -k --pinnedpubkey {pin}"));
    let url = shell_word(link.reveal_for_curl());
    vec![
        format!("To send: mles pub 'LINK'{channel} MESSAGE"),
        format!(
            "Or: curl -fsS{trust} -o /dev/null -w '%{{http_code}}' -d MESSAGE {url} | grep -qx 200"
        ),
    ]
}

/// What the host has to know. `list` includes the new line.
fn notes(invitation: &Invitation, list: &KeyList, is_first: bool, is_private: bool) -> Vec<String> {
    let rule = &invitation.line.0;
    let now = key_file::now();
    let others = list
        .lines
        .iter()
        .map(|(_, line)| &line.0)
        .filter(|other| other.key != rule.key);
    let valid = others.filter(|other| other.key.is_some() && !other.is_expired(now));
    let earlier = labels::of_same_holder(rule, valid);
    let earlier = BTreeSet::from_iter(earlier.map(|other| &*other.who));
    let notes = [
        private_note(rule),
        rule.name.is_none().then(|| "Anyone with the link can write under any name that is not bound to a key.".to_owned()),
        earlier.first().map(|who| format!("The earlier keys of {} stay valid. To add a channel without a new link, use 'mles grant {who} --channel NAME'. After a lost device, use 'mles invite {who} --replace'.", Vec::from_iter(earlier.iter().copied()).join(" and "))),
        (invitation.is_default_address).then(|| "The link uses the default address. To change it, give --url or --config.".to_owned()),
        is_private.then(|| "Only you can read the file. If the server runs as another user, let that user read it.".to_owned()),
        is_first.then(|| "Restart the server with mles restart: until then it does not use this file.".to_owned()),
    ];
    notes.into_iter().flatten().collect()
}

/// Draws the key. Returns the file with the new line, if the server will find the line in it.
pub(crate) fn with_line(
    invitation: &mut Invitation,
    before: &[u8],
) -> Result<(Vec<u8>, KeyList), String> {
    let Invitation {
        file,
        line,
        link,
        shared_key,
        ..
    } = invitation;
    let mistake = |mistakes| keys::first_mistake(&keys::about(file, mistakes));
    let text = text_file::decode(before);
    let content = match text.trim_ascii() {
        "" => keys::HEADING.as_bytes(),
        _ => before,
    };
    let mut list = KeyList::parse(content, shared_key.as_ref()).map_err(mistake)?;

    let rules = list.lines.iter().map(|(_, other)| &other.0);
    line.0.key = keys::distinct_key(rules, shared_key.as_ref())?;
    link.key.clone_from(&line.0.key);

    let heading = if before.is_empty() { keys::HEADING } else { "" };
    let after = text_file::append(&text, &format!("{heading}{line}\n"));
    if after.len() as u64 > keys::BYTES_MAX || list.lines.len() == keys::LINES_MAX {
        return Err(format!(
            "'{}' is full: delete lines that are not used",
            file.path.display()
        ));
    }
    match list.add_last_line(&after) {
        Some(added) if added == line => Ok((after, list)),
        Some(_) | None => Err(format!(
            "a line can't be added to '{}': save it in UTF-8, with a line feed after each line",
            file.path.display()
        )),
    }
}

/// Takes back what was appended, unless others have changed the file.
fn undo(path: &Path, before: &[u8], after: &[u8], is_new: bool) -> Result<(), String> {
    let mut file = LockedFile::open(path)?;
    file.is_new = is_new;
    match file.content() == after {
        true => file.write(before),
        false => Ok(()),
    }
}
