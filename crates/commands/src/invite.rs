//! `invite`: makes a key, appends its line to the file of keys, and prints the link.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, chown};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use mles_common::io::{random, text};
use mles_sansio::Key;
use mles_sansio::access::Rights;
use mles_server::config::Invitation;
use mles_server::keys::{self, KeyList, KeysWatch};

use crate::say;

/// Only the link goes to stdout.
pub(crate) fn run(mut invitation: Invitation) -> Result<ExitCode, String> {
    let key = new_key()?;
    (invitation.line.0.key, invitation.link.key) = (key.clone(), key);
    let Invitation {
        file, line, link, ..
    } = &invitation;
    let (path, is_new) = (file.path.display(), !file.path.exists());
    let before = if is_new {
        Vec::new()
    } else {
        file.read(2 * keys::BYTES_MAX)?
    };
    let addition = addition(&invitation, &before)?;
    append(&invitation, &addition).map_err(|error| {
        let advice = match error.kind() == io::ErrorKind::PermissionDenied {
            true => "run this command with sudo",
            false => "nobody was invited",
        };
        format!("can't write to '{path}': {error}; {advice}")
    })?;
    say(&format!("Added to '{path}': {}", line.explain(0)));
    if is_new {
        if give_to_service(&file.path).is_none() {
            say(
                "The file is new, and only you can read it. If the server runs as another user, let that user read it.",
            );
        }
    } else {
        // So that the link works as soon as it is printed.
        std::thread::sleep(KeysWatch::INTERVAL + Duration::from_millis(150));
    }
    let channel = if link.channel.is_none() {
        " --channel NAME"
    } else {
        ""
    };
    say(&match line.0.rights {
        Rights::Write => format!("To send: mles pub 'LINK'{channel} MESSAGE"),
        Rights::Read | Rights::ReadWrite => {
            format!(
                "Whoever has the link can join, in a browser or with: mles talk 'LINK'{channel}"
            )
        }
    });
    let printed = writeln!(io::stdout(), "{}", link.reveal());
    printed.map_err(|error| {
        format!("can't write to stdout: {error}; delete the last line of '{path}'")
    })?;
    Ok(ExitCode::SUCCESS)
}

/// 130 random bits.
fn new_key() -> Result<Option<Key>, String> {
    let mut bytes = [0; 26];
    random::fill(&mut bytes).map_err(|error| error.to_string())?;
    let letter = |byte: u8| b"abcdefghijklmnopqrstuvwxyz234567"[usize::from(byte % 32)];
    Ok(Key::new(&bytes.map(letter)))
}

/// What to append to the file, if the server will then find the line in it.
fn addition(invitation: &Invitation, before: &[u8]) -> Result<String, String> {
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
        Ok(list) if list.lines.len() == count + 1 && list.lines[count].1 == *line => Ok(addition),
        Ok(_) | Err(_) => Err(format!(
            "a line can't be added to '{}': save it in UTF-8, with a line feed after each line",
            file.path.display()
        )),
    }
}

/// One write, so that the server never reads half a line. A new file in its place would have another owner.
fn append(invitation: &Invitation, addition: &str) -> io::Result<()> {
    let mut options = OpenOptions::new();
    let mut file = options
        .append(true)
        .create(true)
        .mode(0o600)
        .open(&invitation.file.path)?;
    let length = file.metadata()?.len();
    let written = file
        .write_all(addition.as_bytes())
        .and_then(|()| file.sync_all());
    if written.is_err() {
        // A part of the line may allow more than all of it. The first error is reported.
        drop(file.set_len(length));
    }
    written
}

/// Lets the packaged service read a new file among its settings.
fn give_to_service(path: &Path) -> Option<()> {
    path.canonicalize().ok()?.strip_prefix("/etc/mles").ok()?;
    let groups = fs::read_to_string("/etc/group").ok()?;
    let entry = groups.lines().find_map(|line| line.strip_prefix("mles:"))?;
    chown(path, None, Some(entry.split(':').nth(1)?.parse().ok()?)).ok()?;
    fs::set_permissions(path, Permissions::from_mode(0o640)).ok()
}
