//! Finds the user as whom root works in a server's files. For any other caller, that is the caller.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::unit::Unit;
use super::{SERVICE_DIRECTORY, data_directory, hint};
use crate::base::user::{Ids, LINKS_MAX, User};
use crate::base::variables::IMAGE_VARIABLE;

/// The user who could redirect this path, or else the caller.
pub fn of_path(path: &Path) -> Result<User, String> {
    if let Some(owner) = in_usual_directory(path)? {
        return Ok(owner);
    }

    // A server can have its files anywhere.
    let _caller = User::CALLER.enter();
    let path = match follow_roots_links(path) {
        Ok(path) => path,
        Err(link) => return of_file(&link),
    };
    let Some(folder) = path.parent().and_then(|folder| folder.metadata().ok()) else {
        return Ok(User::CALLER);
    };

    // The operator may keep a file of root in a folder of her own.
    let is_operators = std::env::var("SUDO_UID").is_ok_and(|id| id == folder.uid().to_string());
    let is_roots = |file: Metadata| file.is_file() && file.uid() == 0 && file.nlink() == 1;
    if is_operators && path.symlink_metadata().is_ok_and(is_roots) {
        return Ok(User::CALLER);
    }
    of_file(&folder)
}

/// The same for a configuration file, whose owner also chooses the paths in it.
pub fn of_settings(file: &Path) -> Result<User, String> {
    let owner = of_path(file)?;
    match User::CALLER.act(|| file.metadata()) {
        Ok(found) if owner == User::CALLER => of_file(&found),
        _ => Ok(owner),
    }
}

/// Explains why root lacks permissions, if it works as `user` only because that user owns the
/// configuration file.
pub fn blame_settings(user: &User) -> Option<String> {
    let file = hint::config_file()?;
    let is_cause = *user != User::CALLER
        && of_path(&file).ok()? == User::CALLER
        && of_settings(&file).ok()? == *user;

    is_cause.then(|| {
        format!(
            "this command works as user {}, who owns '{}': unless the server runs as that user, make root the owner",
            user.ids().user,
            file.display()
        )
    })
}

/// What to do if `user` is denied access: the `usual` advice, unless the settings are the cause.
pub(crate) fn advice_if_denied(user: &User, usual: &str) -> String {
    blame_settings(user).unwrap_or_else(|| usual.to_owned())
}

/// Returns the path without links, or else the first link on the way that belongs to another user than root.
fn follow_roots_links(path: &Path) -> Result<PathBuf, Box<Metadata>> {
    let parts = |path: &Path| Vec::from_iter(path.iter().rev().map(ToOwned::to_owned));
    let mut rest = parts(&std::path::absolute(path).unwrap_or_default());
    let (mut resolved, mut links) = (PathBuf::new(), 0);

    while let Some(part) = rest.pop() {
        let next = resolved.join(part);
        match next.symlink_metadata().ok().zip(next.read_link().ok()) {
            Some((link, _)) if link.uid() != 0 => return Err(link.into()),
            Some((_, target)) if links < LINKS_MAX => {
                links += 1;
                rest.extend(parts(&target));
            }
            Some(_) | None => resolved = next,
        }
    }
    Ok(resolved)
}

/// The owner of a data directory in a usual place who could redirect this path, or else the caller.
pub fn of_usual_server(path: &Path) -> Result<User, String> {
    Ok(in_usual_directory(path)?.unwrap_or(User::CALLER))
}

fn in_usual_directory(path: &Path) -> Result<Option<User>, String> {
    let _caller = User::CALLER.enter();
    let path = std::path::absolute(path).unwrap_or_default();
    let personal = path
        .ancestors()
        .find(|folder| folder.ends_with(".local/share/mles"));
    let own = data_directory(&|name| std::env::var_os(name));
    let directories = [Some(Path::new(SERVICE_DIRECTORY)), personal, own.as_deref()];

    for directory in directories
        .into_iter()
        .flatten()
        .filter(|directory| directory.exists())
    {
        let owner = of_data(directory)?;
        if owner.controls(&path) || is_roots_container(directory) && path.starts_with(directory) {
            return Ok(Some(owner));
        }
    }
    Ok(None)
}

/// The owner of a data directory, or of the folder in which it would be created.
pub fn of_data(directory: &Path) -> Result<User, String> {
    if is_roots_container(directory) {
        return Ok(User::CALLER);
    }
    let folder = || directory.ancestors().find_map(|path| path.metadata().ok());
    let existing = follow_roots_links(directory)
        .err()
        .map(|link| *link)
        .or_else(folder);
    existing.map_or(Ok(User::CALLER), |existing| of_file(&existing))
}

/// A container can run the server as root, although its volume belongs to the image's user.
fn is_roots_container(directory: &Path) -> bool {
    let history = directory.join("history.db").symlink_metadata();
    history.is_ok_and(|file| file.is_file() && file.uid() == 0)
        && std::env::var_os(IMAGE_VARIABLE).is_some()
}

/// The user to whom a file belongs. A container's user may have no account.
pub fn of_file(file: &Metadata) -> Result<User, String> {
    if !User::CALLER.is_root() || file.uid() == 0 {
        return Ok(User::CALLER);
    }
    User::new(account(&file.uid().to_string()).unwrap_or(Ids {
        user: file.uid(),
        group: file.gid(),
        groups: vec![file.gid()],
    }))
}

/// The ids of a user, with the groups that the service gives to that user.
pub fn account(name: &str) -> Option<Ids> {
    let user = user_id(name)?;
    let groups = output("id", ["-G", name])?;
    let mut groups = Vec::from_iter(groups.split(' ').flat_map(str::parse));

    if service_user().and_then(|name| user_id(&name)) == Some(user) {
        let unit = Unit::read(Path::new("/"))?;
        let listed = |key| {
            unit.words(key)
                .into_iter()
                .filter_map(|name| group_id(&name))
        };
        if let Some(group) = listed("Group").next_back() {
            *groups.first_mut()? = group;
        }
        groups.extend(listed("SupplementaryGroups"));
    }
    Some(Ids {
        user,
        group: *groups.first()?,
        groups,
    })
}

pub fn home_of(name: &str) -> Option<PathBuf> {
    Some(
        output("getent", ["passwd", name])?
            .split(':')
            .nth(5)?
            .into(),
    )
}

pub fn service_user() -> Option<String> {
    Unit::read(Path::new("/"))?.words("User").pop()
}

fn user_id(name: &str) -> Option<u32> {
    output("id", ["-u", name])?.parse().ok()
}

fn group_id(name: &str) -> Option<u32> {
    let look_up = || {
        output("getent", ["group", name])?
            .split(':')
            .nth(2)?
            .parse()
            .ok()
    };
    name.parse().ok().or_else(look_up)
}

fn output(program: &str, args: [&str; 2]) -> Option<String> {
    let output = Command::new(program).args(args).output().ok()?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
