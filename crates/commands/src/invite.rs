//! `invite`: makes a key, appends its line to the file of keys, and prints the link.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, chown};
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, UNIX_EPOCH};

use mles_common::io::{random, text};
use mles_sansio::Key;
use mles_sansio::access::{Channels, Rights, Rule};
use mles_server::config::{Invitation, InviteCommand};
use mles_server::internal::is_omitted_from_links;
use mles_server::keys::{self, KeyList, KeysWatch};

use crate::say;

/// Only the link goes to stdout.
pub(crate) fn run(command: InviteCommand) -> Result<ExitCode, String> {
    let mut invitation = command.invitation;
    if command.show {
        return show(&invitation);
    }
    let key = new_key()?;
    (invitation.line.0.key, invitation.link.key) = (key.clone(), key);
    let Invitation {
        file, line, link, ..
    } = &invitation;
    let (path, existed) = (file.path.display(), file.path.exists());
    let before = match existed {
        true => file.read(2 * keys::BYTES_MAX)?,
        false => Vec::new(),
    };
    let (addition, list) = addition(&invitation, &before)?;
    let written = append(&file.path, &addition).map_err(|error| {
        let advice = match error.kind() == io::ErrorKind::PermissionDenied {
            true => "run this command with sudo",
            false => "nobody was invited",
        };
        format!("can't write to '{path}': {error}; {advice}")
    });
    let printed = written.and_then(|()| {
        // So that the link works as soon as it is printed.
        std::thread::sleep(KeysWatch::INTERVAL + Duration::from_millis(150));
        let printed = writeln!(io::stdout(), "{}", link.reveal());
        printed.map_err(|error| format!("can't write to stdout: {error}; nobody was invited"))
    });
    if let Err(error) = printed {
        // The first error is reported.
        drop(undo(&file.path, &addition, existed.then_some(&before)));
        return Err(error);
    }
    say(&format!("Added to '{path}': {}", line.explain(0)));
    let is_private = !existed && give_to_service(&file.path).is_none();
    let notes = notes(&invitation, &list, before.is_empty(), is_private);
    for note in command.reach.into_iter().chain(notes) {
        say(&note);
    }
    let number = list.lines.last().map_or(0, |(number, _)| *number);
    for warning in list.warnings(file) {
        if warning.contains(&format!(", line {number}: ")) {
            say(&format!("warning: {warning}"));
        }
    }
    Ok(ExitCode::SUCCESS)
}

/// Prints the link of each valid line of WHO.
fn show(invitation: &Invitation) -> Result<ExitCode, String> {
    let (file, who) = (&invitation.file, &invitation.line.0.who);
    let content = file.read(2 * keys::BYTES_MAX)?;
    let list = KeyList::parse(&text::decode(&content), invitation.shared_key.as_ref());
    let list = list.map_err(|mistakes| keys::first_mistake(&keys::about(file, mistakes)))?;
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64;
    let rules = list.lines.iter().map(|(_, line)| line);
    let valid: Vec<_> = rules
        .filter(|it| it.0.who == *who && !it.0.is_expired(now))
        .collect();
    if valid.is_empty() {
        let path = file.path.display();
        return Err(format!(
            "'{path}' has no valid key of {who}: to add one, give --channel in place of --show"
        ));
    }
    for line in valid {
        let printed = writeln!(io::stdout(), "{}", invitation.link_for(&line.0).reveal());
        printed.map_err(|error| format!("can't write to stdout: {error}"))?;
        say(&line.explain(now));
        private_note(&line.0).inspect(|note| say(note));
    }
    Ok(ExitCode::SUCCESS)
}

/// Explains why a link lacks a channel, if it does.
fn private_note(rule: &Rule) -> Option<String> {
    let is_private =
        |it: &Channels| matches!(it, Channels::One(name) if is_omitted_from_links(name));
    rule.channels.iter().any(is_private).then(|| {
        "The link omits each channel whose name looks like that of a private channel, because it would open \
         that channel without encryption. Also send the link that contains the channel's secret. Only keys \
         whose line lists a private channel can join it, even with private-channels."
            .to_owned()
    })
}

/// What the host has to know. `list` includes the new line.
fn notes(invitation: &Invitation, list: &KeyList, is_first: bool, is_private: bool) -> Vec<String> {
    let rule = &invitation.line.0;
    let keys = list
        .lines
        .iter()
        .filter(|(_, it)| it.0.who == rule.who)
        .count();
    let channel = match invitation.link.channel {
        Some(_) => "",
        None => " --channel NAME",
    };
    let notes = [
        Some(match rule.rights {
            Rights::Write => format!("To send: mles pub 'LINK'{channel} MESSAGE"),
            Rights::Read | Rights::ReadWrite => format!(
                "Anyone with the link can join, in a browser or with: mles talk 'LINK'{channel}"
            ),
        }),
        (rule.rights == Rights::Write).then(|| format!("Or: curl -f -d MESSAGE '{}'", invitation.link.reveal_for_curl())),
        private_note(rule),
        (rule.name.as_ref()).map(|name| format!("Other keys can't use the name '{name}' on any channel.")),
        (rule.may_moderate || rule.may_list || rule.from.is_some() || rule.rate.is_some()).then(|| "Older servers reject list, moderate, from= and rate=. Upgrade every server that uses this key file.".to_owned()),
        (keys > 1).then(|| format!("{} has {keys} lines now; the earlier keys stay valid.", rule.who)),
        (invitation.is_default_address).then(|| "The link uses the default address. To change it, give --url or --config.".to_owned()),
        is_private.then(|| "Only you can read the file. If the server runs as another user, let that user read it.".to_owned()),
        is_first.then(|| "Restart the server with mles restart: until then it does not use this file.".to_owned()),
    ];
    notes.into_iter().flatten().collect()
}

/// 130 random bits.
fn new_key() -> Result<Option<Key>, String> {
    let mut bytes = [0; 26];
    random::fill(&mut bytes).map_err(|error| error.to_string())?;
    let letter = |byte: u8| b"abcdefghijklmnopqrstuvwxyz234567"[usize::from(byte % 32)];
    Ok(Key::new(&bytes.map(letter)))
}

/// What to append to the file, if the server will then find the line in it, and the file with it.
fn addition(invitation: &Invitation, before: &[u8]) -> Result<(String, KeyList), String> {
    let Invitation {
        file,
        line,
        shared_key,
        ..
    } = invitation;
    let end = if before.contains(&b'\r') {
        "\r\n"
    } else {
        "\n"
    };
    let start = match before.last() {
        None => keys::HEADING,
        Some(b'\n') => "",
        Some(_) => end,
    };
    let addition = format!("{start}{line}{end}");
    let parse = |bytes: &[u8]| KeyList::parse(&text::decode(bytes), shared_key.as_ref());
    let mistake = |mistakes| keys::first_mistake(&keys::about(file, mistakes));
    let count = match text::decode(before).trim_ascii() {
        [] => 0,
        _ => parse(before).map_err(mistake)?.lines.len(),
    };
    let after = [before, addition.as_bytes()].concat();
    if after.len() as u64 > keys::BYTES_MAX || count == keys::LINES_MAX {
        return Err(format!(
            "'{}' is full: delete lines that are not used",
            file.path.display()
        ));
    }
    match parse(&after) {
        Ok(list) if list.lines.len() == count + 1 && list.lines[count].1 == *line => {
            Ok((addition, list))
        }
        Ok(_) | Err(_) => Err(format!(
            "a line can't be added to '{}': save it in UTF-8, with a line feed after each line",
            file.path.display()
        )),
    }
}

/// One write, so that the server never reads half a line. A new file in its place would have another owner.
fn append(path: &Path, addition: &str) -> io::Result<()> {
    let mut options = OpenOptions::new();
    let mut file = options.append(true).create(true).mode(0o600).open(path)?;
    let _ = file.lock(); // `mles revoke` may be changing the file. Some file systems have no locks.
    file.write_all(addition.as_bytes())?;
    file.sync_all()
}

/// Takes back what was appended, unless others have changed the file. A part of a line may allow more than all of it.
fn undo(path: &Path, addition: &str, before: Option<&[u8]>) -> io::Result<()> {
    let now = fs::read(path)?;
    let added = now.strip_prefix(before.unwrap_or_default());
    match before {
        _ if !added.is_some_and(|added| addition.as_bytes().starts_with(added)) => Ok(()),
        Some(before) => OpenOptions::new()
            .write(true)
            .open(path)?
            .set_len(before.len() as u64),
        None => fs::remove_file(path),
    }
}

/// Lets the packaged service read a new file among its settings.
fn give_to_service(path: &Path) -> Option<()> {
    path.canonicalize().ok()?.strip_prefix("/etc/mles").ok()?;
    let groups = fs::read_to_string("/etc/group").ok()?;
    let entry = groups.lines().find_map(|line| line.strip_prefix("mles:"))?;
    chown(path, None, Some(entry.split(':').nth(1)?.parse().ok()?)).ok()?;
    fs::set_permissions(path, Permissions::from_mode(0o640)).ok()
}
