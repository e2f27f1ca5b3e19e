//! Warns after a reload if the settings differ from those that the server uses.

use std::time::Duration;

use mles_sansio::Key;

use crate::config::{Config, KeySource};
use crate::program::listen;
use crate::program::periodic::{self, Trigger};

/// Starts a thread that compares the settings with `loaded` whenever it is triggered.
pub(super) fn watch(loaded: &Config) -> Result<Trigger, String> {
    let started = with_keys(loaded.clone());
    periodic::start("settings", Duration::MAX, move |_| {
        warn_of_changes(&started);
        Duration::MAX
    })
}

/// Settings with the keys of clients and peers, or the mistake in them.
type Settings = Result<(Config, [Option<Key>; 2]), String>;

/// Loads the settings with which this program would start now.
fn load_settings() -> Settings {
    let env = |name: &str| std::env::var_os(name);
    let config = Config::load(std::env::args_os(), &env, &listen::look);
    let config = config.map_err(|exit| {
        let mistake = exit.stderr.lines().next().unwrap_or_default();
        mistake.trim_start_matches("error: ").to_owned()
    });
    with_keys(config?)
}

fn with_keys(config: Config) -> Settings {
    let read = |source: &KeySource| match source {
        // A pipe can be read only once.
        KeySource::File(file) if file.path.exists() && !file.path.is_file() => Ok(None),
        KeySource::None | KeySource::Environment(_) | KeySource::File(_) => source.read(),
    };
    let keys = [read(&config.key)?, read(&config.peering.key)?];
    Ok((config, keys))
}

/// Warns if the settings have changed since the start.
fn warn_of_changes(started: &Settings) {
    match load_settings() {
        now if now == *started => {}
        Ok(_) => tracing::warn!("settings or keys have changed: restart to use them"),
        Err(mistake) => {
            tracing::warn!("settings or keys have changed, and a restart would fail: {mistake}");
        }
    }
}
