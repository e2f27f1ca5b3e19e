//! Finds the server that a command means, in the same way for every command.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use mles_server::base::installation::unit::Unit;
use mles_server::base::installation::{SERVICE_CONFIG, is_service, owner, usual_config};
use mles_server::base::variables::{Env, IMAGE_VARIABLE, variable};
use mles_server::config::Exit;
use mles_server::settings::Settings;

/// The server that a command means. It may not be running.
pub(crate) struct Installation {
    /// An absolute path. The file may not exist.
    pub(crate) config_file: PathBuf,
    /// Whether the operator has named that file.
    pub(crate) is_named: bool,
    /// Present only after [`Installation::with_service`].
    pub(crate) service: Option<Service>,
}

pub(crate) struct Service {
    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "only the commands for stored messages need it")
    )]
    pub(crate) user: Option<String>,
    variables: BTreeMap<String, String>,
}

/// Who starts a server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Launcher {
    /// The service of the Debian package or the tarball.
    Service,
    /// One of our images.
    Container,
    /// The operator starts the program.
    Manual,
}

impl Launcher {
    pub(crate) fn of(config: &Path, env: Env<'_>) -> Self {
        if env(IMAGE_VARIABLE).is_some() {
            Self::Container
        } else if is_service(config, env) {
            Self::Service
        } else {
            Self::Manual
        }
    }
}

impl Installation {
    /// The server of `--config`, or else of `MLES_CONFIG`, or else the [usual one](usual_config).
    pub(crate) fn find(option: Option<PathBuf>, env: Env<'_>) -> Result<Self, String> {
        let named = option.or_else(|| variable("MLES_CONFIG", env).map(PathBuf::from));
        let is_named = named.is_some();
        let file = named.or_else(|| usual_config(env));
        let file = file.ok_or("there is no home directory: set HOME, or add --config FILE")?;

        Ok(Self {
            config_file: std::path::absolute(file).map_err(|error| format!("--config: {error}"))?,
            is_named,
            service: None,
        })
    }

    /// The same with the user and the variables of the service, if the server is that service.
    pub(crate) fn with_service(option: Option<PathBuf>, env: Env<'_>) -> Result<Self, String> {
        let mut found = Self::find(option, env);
        let Some(unit) = Unit::read(Path::new("/")) else {
            return found;
        };

        // The service's file counts even if it is lost, or if an interrupted restore has moved it.
        let is_packaged = unit.words("ExecStart").contains(&SERVICE_CONFIG.to_owned());
        if is_packaged && !found.as_ref().is_ok_and(|found| found.is_named) {
            found = Ok(Self {
                config_file: SERVICE_CONFIG.into(),
                is_named: false,
                service: None,
            });
        }

        let mut found = found?;
        if Launcher::of(&found.config_file, env) == Launcher::Service {
            found.service = Some(Service {
                user: unit.words("User").pop(),
                variables: unit.variables()?,
            });
        }
        Ok(found)
    }

    /// Also reads the settings, with defaults in place of errors. `None` if the file is missing or unreadable.
    pub(crate) fn read(option: Option<PathBuf>, env: Env<'_>) -> Option<(Self, Settings)> {
        let found = Self::with_service(option.clone(), env).or_else(|_| Self::find(option, env));
        let found = found.ok()?;
        let file = found.file()?;

        let _reader = owner::of_settings(file).ok()?.enter();
        std::fs::File::open(file).ok()?;
        let settings = Settings::of_file(Some(file), &|name| found.variable(name, env));
        Some((found, settings))
    }

    /// Fails if this is the service, and the caller may not read its settings.
    pub(crate) fn require_access(&self) -> Result<(), Exit> {
        let is_denied = std::fs::File::open(&self.config_file)
            .is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
        if is_denied && self.config_file == Path::new(SERVICE_CONFIG) {
            return Err(Exit::mistakes(&[format!(
                "can't read the service's settings in '{SERVICE_CONFIG}': run this command with sudo"
            )]));
        }
        Ok(())
    }

    /// The configuration file, unless nobody has named it and it does not exist.
    pub(crate) fn file(&self) -> Option<&Path> {
        Some(&*self.config_file).filter(|file| self.is_named || file.exists())
    }

    /// A service has the variables of its unit, and any other server has those of this command.
    pub(crate) fn variable(&self, name: &str, env: Env<'_>) -> Option<OsString> {
        match &self.service {
            Some(service) => service.variables.get(name).map(OsString::from),
            None => env(name),
        }
    }
}

/// The settings for a command that changes the key file, and their file. The arguments are those of `--config` and
/// `--keys`. A key file that the caller names replaces the usual server.
pub(crate) fn settings_for_keys(
    config: Option<OsString>,
    keys: Option<OsString>,
    env: Env<'_>,
) -> Result<(Settings, Option<OsString>), Exit> {
    let names_keys = keys.is_some() || variable("MLES_KEYS", env).is_some();
    let found = Installation::find(None, env).ok();
    let found = found.filter(|found| config.is_none() && (found.is_named || !names_keys));
    found.iter().try_for_each(Installation::require_access)?;
    let file = config.or_else(|| Some(found?.file()?.into()));

    let options = [("--config", file.clone()), ("--keys", keys)];
    let options = options
        .into_iter()
        .filter_map(|(option, value)| Some([option.into(), value?]));
    // `keep` needs a history file, which the service gets from its own environment. The commands never open it.
    let start = ["mles", "--history-file", "history.db"].map(OsString::from);
    let args = start.into_iter().chain(options.flatten());
    Ok((Settings::load(args, env)?, file))
}
