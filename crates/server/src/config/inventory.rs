//! Where a server keeps what a backup has to save.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::check::Check;
use super::key_variables::SECRETS;
use super::kind::{Kind, ValueKind};
use super::layer::Env;
use super::settings_text::SettingsText;
use super::variables::IMAGE_VARIABLE;
use super::{Config, settings};
use crate::installation::data_directory;

/// A running server tells `mles backup` this, because only it knows its options and variables. All paths are absolute.
/// The maps use each setting's [stored key](settings::Setting::stored_key).
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Inventory {
    pub(crate) config_file: Option<PathBuf>,
    /// The configuration file, extended by the options and variables.
    pub(crate) settings: SettingsText,
    /// The files and directories that each setting names.
    pub(crate) paths: BTreeMap<String, Vec<PathBuf>>,
    /// The keys that variables contain, by the setting that can name a file instead.
    pub(crate) secrets: BTreeMap<String, Vec<u8>>,
    pub(crate) history_file: Option<PathBuf>,
    pub(crate) data_directory: Option<PathBuf>,
}

impl Inventory {
    /// Of a server that would start with this configuration file. It works even if the settings have errors.
    #[cfg(feature = "history")]
    pub(crate) fn of_file(
        file: Option<&std::path::Path>,
        env: Env<'_>,
    ) -> Result<Self, super::Exit> {
        Ok(super::Settings::read(arguments(file), env)?.0.inventory)
    }

    /// `None` for any other server.
    #[cfg(feature = "history")]
    pub(crate) fn history_of_invited_replica(&self) -> Option<&PathBuf> {
        self.path("replica-invitation")
            .and(self.history_file.as_ref())
    }

    pub(crate) fn path(&self, key: &str) -> Option<&PathBuf> {
        self.paths.get(key)?.first()
    }
}

/// The command line of a server with this configuration file.
#[cfg(feature = "history")]
pub(crate) fn arguments(
    file: Option<&std::path::Path>,
) -> impl Iterator<Item = std::ffi::OsString> {
    let option = file
        .into_iter()
        .flat_map(|file| ["--config".into(), file.into()]);
    std::iter::once("mles".into()).chain(option)
}

/// Settings are equal if they mean the same, however they were written.
impl PartialEq for Inventory {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Inventory {}

/// It contains secrets.
impl fmt::Debug for Inventory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inventory").finish_non_exhaustive()
    }
}

impl Check {
    pub(super) fn inventory(
        &self,
        file: Option<PathBuf>,
        config: &Config,
        env: Env<'_>,
    ) -> Inventory {
        let absolute = |path: PathBuf| std::path::absolute(&path).unwrap_or(path);
        let secrets = SECRETS.iter().filter_map(|secret| {
            Some((
                secret.stored_key().to_owned(),
                env(secret.variable)?.into_encoded_bytes(),
            ))
        });
        let mut inventory = Inventory {
            config_file: file.map(absolute),
            settings: self.written.clone(),
            paths: BTreeMap::new(),
            secrets: secrets.collect(),
            history_file: config.history_file.clone().map(absolute),
            data_directory: data_directory(env),
        };
        for setting in settings::all().filter(|setting| !self.is_default(setting.key)) {
            let Some(raw) = self.given(setting.key) else {
                continue;
            };
            // The packaged service and the images set these, and another installation has its own.
            let is_of_installation = raw.origin == "MLES_THREADS"
                || raw.origin == "MLES_PORT" && env(IMAGE_VARIABLE).is_some();
            if matches!(setting.kind, Kind::File(_) | Kind::Directory) {
                let paths = raw.paths(setting.kind.most() > 1).unwrap_or_default();
                let paths = paths.into_iter().map(absolute).collect();
                inventory
                    .paths
                    .insert(setting.stored_key().to_owned(), paths);
            } else if raw.kind == ValueKind::Untyped && !is_of_installation {
                inventory.settings.set(setting.stored_key(), &raw.texts);
            }
        }
        inventory
    }
}
