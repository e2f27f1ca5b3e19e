//! Where a server's settings, data directory and control socket usually are.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use mles_common::io::file::create_private_folder;
use unit::Unit;

use crate::base::variables::{Env, IMAGE_VARIABLE};

pub mod hint;
pub mod local_address;
pub mod owner;
pub mod unit;

/// The settings of the packaged service.
pub const SERVICE_CONFIG: &str = "/etc/mles/mles.toml";

/// The data directory of the packaged service.
pub const SERVICE_DIRECTORY: &str = "/var/lib/mles";

/// Whether the installed service reads this configuration file.
pub fn is_service(config: &Path, env: Env<'_>) -> bool {
    env(IMAGE_VARIABLE).is_none()
        && config == Path::new(SERVICE_CONFIG)
        && Unit::read(Path::new("/")).is_some()
}

/// The configuration that `mles setup` writes, and that the other commands read, unless an option names one.
pub fn usual_config(env: Env<'_>) -> Option<PathBuf> {
    // The service's file counts even if it is lost, or if an interrupted restore has moved it.
    let is_packaged = |unit: Unit| unit.words("ExecStart").contains(&SERVICE_CONFIG.to_owned());
    let of_service = Some(PathBuf::from(SERVICE_CONFIG))
        .filter(|path| path.exists() || Unit::read(Path::new("/")).is_some_and(is_packaged));
    of_service.or_else(|| Some(data_directory(env)?.join("mles.toml")))
}

/// The data directory of Mles: `$XDG_DATA_HOME/mles` or `~/.local/share/mles`. `None` if neither variable is an
/// absolute path.
pub fn data_directory(env: &dyn Fn(&str) -> Option<OsString>) -> Option<PathBuf> {
    let absolute = |name| {
        env(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    let data =
        absolute("XDG_DATA_HOME").or_else(|| Some(absolute("HOME")?.join(".local/share")))?;
    Some(data.join("mles"))
}

/// Creates the data directory if necessary. An error is a clause that says what to do.
pub(crate) fn created_data_directory() -> Result<PathBuf, String> {
    const ADVICE: &str = "set XDG_DATA_HOME to a directory that this user can write";
    let directory = data_directory(&|name| std::env::var_os(name));
    let directory = directory.ok_or_else(|| format!("there is no data directory; {ADVICE}"))?;

    match create_private_folder(&directory) {
        Ok(()) => Ok(directory),
        Err(error) => Err(format!(
            "can't create '{}': {error}; {ADVICE}",
            directory.display()
        )),
    }
}

/// Where servers create their control sockets by default.
pub fn socket_directories(env: Env<'_>) -> Vec<PathBuf> {
    let mut directories = Vec::from_iter(data_directory(env));
    directories.push(SERVICE_DIRECTORY.into());
    directories.dedup();
    directories
}
