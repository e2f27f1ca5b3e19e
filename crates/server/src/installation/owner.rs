//! Finds the user as whom root works in a server's files. For any other caller, that is the caller.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

use super::unit::Unit;
use crate::config::variables::IMAGE_VARIABLE;
use super::{SERVICE_DIRECTORY, data_directory};
use crate::user::{Ids, User};

/// The user who could redirect this path, or else the caller.
pub(crate) fn of_path(path: &Path) -> Result<User, String> {
    let owner = of_usual_server(path)?;
    if owner != User::CALLER {
        return Ok(owner);
    }

    // A server can have its files anywhere.
    let _caller = User::CALLER.enter();
    let path = std::path::absolute(path).unwrap_or_default();
    let folder = || path.parent()?.metadata().ok();
    let found = users_link(&path).or_else(folder);
    found.map_or(Ok(User::CALLER), |found| of_file(&found))
}

/// The same for a configuration file, whose owner also chooses the paths in it.
pub(crate) fn of_settings(file: &Path) -> Result<User, String> {
    let owner = of_path(file)?;
    match User::CALLER.act(|| file.metadata()) {
        Ok(found) if owner == User::CALLER => of_file(&found),
        _ => Ok(owner),
    }
}

/// The first link on the way to a path that belongs to another user than root.
fn users_link(path: &Path) -> Option<Metadata> {
    let parts = path
        .ancestors()
        .filter_map(|part| part.symlink_metadata().ok());
    parts
        .filter(|part| part.is_symlink() && part.uid() != 0)
        .last()
}

/// The owner of a data directory in a usual place who could redirect this path, or else the caller.
pub(crate) fn of_usual_server(path: &Path) -> Result<User, String> {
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
        if owner.controls(&path) {
            return Ok(owner);
        }
    }
    Ok(User::CALLER)
}

/// The owner of a data directory, or of the folder in which it would be created.
pub(crate) fn of_data(directory: &Path) -> Result<User, String> {
    // A container can run the server as root, although its volume belongs to the image's user.
    let history = directory.join("history.db").symlink_metadata();
    if history.is_ok_and(|file| file.is_file() && file.uid() == 0)
        && std::env::var_os(IMAGE_VARIABLE).is_some()
    {
        return Ok(User::CALLER);
    }
    let folder = || directory.ancestors().find_map(|path| path.metadata().ok());
    let existing = users_link(directory).or_else(folder);
    existing.map_or(Ok(User::CALLER), |existing| of_file(&existing))
}

/// The user to whom a file belongs. A container's user may have no account.
pub(crate) fn of_file(file: &Metadata) -> Result<User, String> {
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
pub(crate) fn account(name: &str) -> Option<Ids> {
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

fn service_user() -> Option<String> {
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
