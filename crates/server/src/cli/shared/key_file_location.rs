//! Finds the server's key file for the commands that change it.

use std::ffi::OsString;
use std::path::PathBuf;

use crate::config::layer::Env;
use crate::config::{Exit, Settings};
use crate::tls::self_signed::data_directory;

/// The settings of the packaged service.
pub(crate) const SERVICE_CONFIG: &str = "/etc/mles/mles.toml";

pub(crate) const NO_FILE: &str = "no key file is given: add --keys FILE with the server's key file, or --config FILE; for a new server, run mles setup";

/// The configuration that `mles setup` writes, and that the other commands read, unless an option names one.
pub(crate) fn default_config(env: Env<'_>) -> Option<PathBuf> {
    let of_service = Some(PathBuf::from(SERVICE_CONFIG)).filter(|path| path.exists());
    of_service.or_else(|| Some(data_directory(env)?.join("mles.toml")))
}

/// The settings as the server would load them, and their file. The arguments are those of `--config` and `--keys`.
pub(crate) fn load(
    config: Option<OsString>,
    keys: Option<OsString>,
    env: Env<'_>,
) -> Result<(Settings, Option<OsString>), Exit> {
    let variable = |name| env(name).filter(|value| !value.is_empty());
    let names_keys = keys.is_some() || variable("MLES_KEYS").is_some();
    let usual = default_config(env).filter(|path| !names_keys && path.exists());
    let file = config
        .or_else(|| variable("MLES_CONFIG"))
        .or(usual.map(Into::into));
    let options = [("--config", file.clone()), ("--keys", keys)];
    let options = options
        .into_iter()
        .filter_map(|(option, value)| Some([option.into(), value?]));
    // `keep` needs a history file, which the service gets from its own environment. The commands never open it.
    let start = ["mles", "--history-file", "history.db"].map(OsString::from);
    let args = start.into_iter().chain(options.flatten());
    Ok((Settings::load(args, env, &|_| Vec::new())?, file))
}
