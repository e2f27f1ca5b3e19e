//! Finds the server's key file for the commands that change it.

use std::ffi::OsString;
use std::path::Path;

use super::exit::Exit;
use super::layer::Env;
use super::server::Settings;

/// The settings of the packaged service.
const SERVICE_CONFIG: &str = "/etc/mles/mles.toml";

pub(super) const NO_FILE: &str =
    "no key file is given: add --keys FILE with the server's key file, or --config FILE";

/// The settings as the server would load them, and their file. The arguments are those of `--config` and `--keys`.
pub(super) fn load(
    config: Option<OsString>,
    keys: Option<OsString>,
    env: Env<'_>,
) -> Result<(Settings, Option<OsString>), Exit> {
    let variable = |name| env(name).filter(|value| !value.is_empty());
    let names_keys = keys.is_some() || variable("MLES_KEYS").is_some();
    let of_service =
        (!names_keys && Path::new(SERVICE_CONFIG).exists()).then(|| SERVICE_CONFIG.into());
    let file = config.or_else(|| variable("MLES_CONFIG")).or(of_service);
    let options = [("--config", file.clone()), ("--keys", keys)];
    let options = options
        .into_iter()
        .filter_map(|(option, value)| Some([option.into(), value?]));
    // `keep` needs a history file, which the service gets from its own environment. The commands never open it.
    let start = ["mles", "--history-file", "history.db"].map(OsString::from);
    let args = start.into_iter().chain(options.flatten());
    Ok((Settings::load(args, env, &|_| Vec::new())?, file))
}
