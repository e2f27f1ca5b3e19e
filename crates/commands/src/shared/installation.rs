//! Finds the server that a command means, in the same way for every command.

use mles_server::base::user::User;
use mles_server::config::check::Check;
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
    /// Present if the installed service runs this server.
    pub(crate) service: Option<Service>,
}

pub(crate) struct Service {
    #[cfg_attr(
        not(feature = "history"),
        expect(dead_code, reason = "only the commands for stored messages need it")
    )]
    pub(crate) user: Option<String>,
    variables: Result<BTreeMap<String, String>, String>,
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
        let config_file =
            std::path::absolute(file).map_err(|error| format!("--config: {error}"))?;

        let unit = Unit::read(Path::new("/")).filter(|_| is_service(&config_file, env));
        let service = unit.map(|unit| Service {
            user: unit.words("User").pop(),
            // systemd reads these files as root.
            variables: User::CALLER.act(|| unit.variables()),
        });
        Ok(Self {
            config_file,
            is_named,
            service,
        })
    }

    /// The settings, with defaults in place of errors. `None` if the file is missing or unreadable.
    pub(crate) fn settings(&self, env: Env<'_>) -> Option<Settings> {
        let file = self.file()?;
        let _reader = owner::of_settings(file).ok()?.enter();
        std::fs::File::open(file).ok()?;
        Some(Settings::of_file(Some(file), &|name| {
            self.variable(name, env)
        }))
    }

    /// Fails if the service has variables that the caller can't read. A command that changes something needs them all.
    pub(crate) fn complete(self) -> Result<Self, String> {
        let variables = self.service.as_ref().map(|it| it.variables.as_ref());
        variables.transpose()?;
        Ok(self)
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
            Some(service) => service
                .variables
                .as_ref()
                .ok()?
                .get(name)
                .map(OsString::from),
            None => env(name),
        }
    }
}

/// The settings for a command that changes the key file. The arguments are those of `--config` and `--keys`. A key
/// file that the caller names replaces the usual server.
pub(crate) fn settings_for_keys(
    config: Option<OsString>,
    keys: Option<OsString>,
    env: Env<'_>,
) -> Result<Settings, Exit> {
    let own_keys = variable("MLES_KEYS", env);
    let found = Installation::find(config.clone().map(PathBuf::from), env).ok();
    let found = found.filter(|found| found.is_named || keys.is_none() && own_keys.is_none());
    found.iter().try_for_each(Installation::require_access)?;
    let found = found
        .map(Installation::complete)
        .transpose()
        .map_err(Exit::mistake)?;

    // An error names the file as it was typed.
    let file = config.or_else(|| Some(found.as_ref()?.file()?.into()));
    let options = [("config", file), ("keys", keys)].into_iter();
    let options = Vec::from_iter(options.filter_map(|(name, value)| Some((name, value?))));
    let env = |name: &str| match &found {
        Some(found) if name != "MLES_KEYS" || own_keys.is_none() => found.variable(name, env),
        Some(_) | None => env(name),
    };
    let mut check = Check::of_server(&options, &env, &[]);
    let settings = Settings::read(&mut check, &env);
    check.result().map(|()| settings)
}
