//! `mles revoke`: expires keys in the key file, and waits until the server has applied that.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt;
use std::process::ExitCode;

use mles_common::io::text;
use mles_server::config::KeysToRevoke;
use mles_server::control::{Client, ClientFilter, Location};
use mles_server::keys::{self, KeyList, Revocation};
use serde_json::json;

use super::output::{counted, report};
use crate::say;

pub(super) fn run(
    keys: &KeysToRevoke,
    location: &Location,
    is_json: bool,
) -> Result<ExitCode, String> {
    let (who, path) = (&keys.who, keys.file.path.display());
    let not_writable = |error: io::Error| {
        let advice = match error.kind() == io::ErrorKind::PermissionDenied {
            true => "run this command with sudo",
            false => "no key was revoked",
        };
        format!("can't write to '{path}': {error}; {advice}")
    };
    let file = OpenOptions::new().write(true).open(&keys.file.path);
    let file = file.map_err(not_writable)?;
    let _ = file.lock(); // Some file systems have no locks.
    let before = keys.file.read(2 * keys::BYTES_MAX)?;
    let revocation = prepare(keys, &before)?;
    let server = Client::find(location);
    let sessions = |server: &Client| count_sessions(server, &revocation);
    let open = server.as_ref().map_or(Ok(0), sessions);
    overwrite(&file, before.len(), &revocation.content).map_err(not_writable)?;

    let numbers = Vec::from_iter(revocation.lines.iter().map(|(number, _)| *number));
    let noun = if numbers.len() == 1 { "line" } else { "lines" };
    let list = Vec::from_iter(numbers.iter().map(usize::to_string)).join(", ");
    let revoked = format!("Revoked {who} ({noun} {list} of {path})");
    let closed = server.and_then(|server| {
        server.reload_keys(&text::decode(&revocation.content))?;
        Ok(open?.saturating_sub(sessions(&server)?))
    });
    let object = json!({"who": who, "lines": numbers, "confirmed": closed.is_ok(), "closed": closed.as_ref().ok()});
    match closed {
        Ok(closed) => {
            let closed = counted(closed, "session");
            let advice = format!("To delete its messages, run 'mles erase {who}'.");
            report(
                is_json,
                &object,
                &format!("{revoked} and closed {closed}. {advice}"),
            );
            Ok(ExitCode::SUCCESS)
        }
        Err(why) => {
            report(is_json, &object, &format!("{revoked}."));
            say(&format!(
                "warning: no server has confirmed the change: {why}"
            ));
            Ok(ExitCode::from(3))
        }
    }
}

fn prepare(keys: &KeysToRevoke, content: &[u8]) -> Result<Revocation, String> {
    let (who, path, shared) = (
        &keys.who,
        keys.file.path.display(),
        keys.shared_key.as_ref(),
    );
    if content.len() as u64 > keys::BYTES_MAX {
        return Err(format!("'{path}' is too large for a key file"));
    }
    let list = KeyList::parse(&text::decode(content), shared).map_err(|errors| {
        let error = keys::first_mistake(&keys::about(&keys.file, errors));
        format!("{error}; no key was revoked: until you have fixed the file, use 'mles kick {who}'")
    })?;
    let revocation = Revocation::new(content, (&list, shared), who, keys.line);
    revocation.map_err(|why| format!("'{path}': {why}"))
}

/// The sessions of everybody who has one of the keys.
fn count_sessions(server: &Client, revocation: &Revocation) -> Result<u64, String> {
    let mut names = Vec::from_iter(revocation.lines.iter().map(|(_, who)| who));
    names.sort();
    names.dedup();
    let counts = names.into_iter().map(|who| {
        let mut filter = ClientFilter::default();
        filter.who = Some(who.clone());
        let clients = server.clients(&filter)?;
        Ok(clients.iter().filter(|it| it.via != "http").count() as u64)
    });
    counts.sum()
}

/// Changes the file in place, which keeps its owner, mode and ACL, and works for a file that is mounted into a
/// container. `content` is never shorter than the old `length`.
fn overwrite(file: &File, length: usize, content: &[u8]) -> io::Result<()> {
    // A full disk shows here, before anything is overwritten.
    let padding = vec![b' '; content.len().saturating_sub(length)];
    if let Err(error) = file
        .write_all_at(&padding, length as u64)
        .and_then(|()| file.sync_all())
    {
        let _ = file.set_len(length as u64); // The first error is reported.
        return Err(error);
    }
    file.write_all_at(content, 0)?;
    file.sync_all()
}
