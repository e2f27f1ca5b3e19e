//! Finds a server's settings, data directory and control socket, in the same way for every command.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use crate::config::layer::Env;
use crate::config::variables::IMAGE_VARIABLE;
use crate::config::{Exit, Settings};
use unit::Unit;

pub(crate) mod hint;
pub(crate) mod local_address;
pub(crate) mod locked_file;
pub(crate) mod owner;
pub(crate) mod unit;

/// The settings of the packaged service.
pub(crate) const SERVICE_CONFIG: &str = "/etc/mles/mles.toml";

/// The data directory of the packaged service.
pub(crate) const SERVICE_DIRECTORY: &str = "/var/lib/mles";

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
        } else if config == Path::new(SERVICE_CONFIG) && Unit::read(Path::new("/")).is_some() {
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
        let arguments = ["mles".into(), "--config".into(), file.into()].into_iter();
        let (settings, ..) = Settings::read(arguments, &|name| found.variable(name, env)).ok()?;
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
    Ok((Settings::load(args, env, &|_| Vec::new())?, file))
}

/// The configuration that `mles setup` writes, and that the other commands read, unless an option names one.
pub(crate) fn usual_config(env: Env<'_>) -> Option<PathBuf> {
    let of_service = Some(PathBuf::from(SERVICE_CONFIG)).filter(|path| path.exists());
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

/// Where servers create their control sockets by default.
pub(crate) fn socket_directories(env: Env<'_>) -> Vec<PathBuf> {
    let mut directories = Vec::from_iter(data_directory(env));
    directories.push(SERVICE_DIRECTORY.into());
    directories.dedup();
    directories
}

/// An empty variable counts as not set.
pub(crate) fn variable(name: &str, env: Env<'_>) -> Option<OsString> {
    env(name).filter(|value| !value.is_empty())
}
