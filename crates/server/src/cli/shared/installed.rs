//! The configuration file and the variables of a server that may not be running.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use super::key_file_location::{SERVICE_CONFIG, default_config};
use super::unit::Unit;
use crate::cli::setup::installation::Installation;
use crate::config::layer::Env;

pub(crate) struct Installed {
    /// An absolute path. The file may not exist.
    pub(crate) config_file: PathBuf,
    /// Whether the operator has named that file.
    pub(crate) is_named: bool,
    pub(crate) service: Option<Service>,
}

pub(crate) struct Service {
    pub(crate) user: Option<String>,
    variables: BTreeMap<String, String>,
}

impl Installed {
    pub(crate) fn find(option: Option<PathBuf>, env: Env<'_>) -> Result<Self, String> {
        let named = option.or(env("MLES_CONFIG")
            .filter(|path| !path.is_empty())
            .map(PathBuf::from));
        let is_named = named.is_some();
        let unit = Unit::read(Path::new("/"));
        // The service's file counts even if it is lost, or if an interrupted restore has moved it.
        let is_packaged = unit.as_ref().is_some_and(|unit| {
            unit.words("ExecStart")
                .iter()
                .any(|word| word == SERVICE_CONFIG)
        });
        let file = named
            .or(is_packaged.then(|| SERVICE_CONFIG.into()))
            .or_else(|| default_config(env));
        let file = file.ok_or("there is no data directory: set HOME, or give --config FILE")?;
        let config_file =
            std::path::absolute(file).map_err(|error| format!("--config: {error}"))?;
        let service =
            match unit.filter(|_| Installation::of(&config_file, env) == Installation::Service) {
                Some(unit) => Some(Service {
                    user: unit.words("User").pop(),
                    variables: unit.variables()?,
                }),
                None => None,
            };
        Ok(Self {
            config_file,
            is_named,
            service,
        })
    }

    /// A service has the variables of its unit, and any other server has those of this command.
    pub(crate) fn variable(&self, name: &str, env: Env<'_>) -> Option<OsString> {
        match &self.service {
            Some(service) => service.variables.get(name).map(OsString::from),
            None => env(name),
        }
    }
}
