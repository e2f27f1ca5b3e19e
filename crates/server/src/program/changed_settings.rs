//! Warns after a reload if the settings differ from those that the server uses.

use std::time::Duration;

use mles_sansio::Key;

use crate::config::{KeySource, Settings};
use crate::program::periodic::{self, Trigger};
use crate::program::startup::Loader;

/// Starts a thread that compares the result of `load` with `loaded` whenever it is triggered.
pub(super) fn watch(loaded: &Settings, load: Loader) -> Result<Trigger, String> {
    let started = with_keys(loaded.clone());
    periodic::start("settings", Duration::MAX, move |_| {
        warn_of_changes(&started, load);
        Duration::MAX
    })
}

/// Settings with the keys of clients and peers, or the mistake in them.
type Snapshot = Result<(Settings, [Option<Key>; 2]), String>;

fn snapshot(load: Loader) -> Snapshot {
    let settings = load().map_err(|exit| {
        let mistake = exit.stderr.lines().next().unwrap_or_default();
        mistake.trim_start_matches("error: ").to_owned()
    });
    with_keys(settings?)
}

fn with_keys(settings: Settings) -> Snapshot {
    let read = |source: &KeySource| match source {
        // A pipe can be read only once.
        KeySource::File(file) if file.path.exists() && !file.path.is_file() => Ok(None),
        KeySource::None | KeySource::Environment(_) | KeySource::File(_) => source.read(),
    };
    let config = &settings.config;
    let keys = [read(&config.key)?, read(&config.peering.key)?];
    Ok((settings, keys))
}

/// Warns if the settings have changed since the start.
fn warn_of_changes(started: &Snapshot, load: Loader) {
    match (started, snapshot(load)) {
        (_, now) if now == *started => {}
        (Ok((before, _)), Ok((now, _))) if before.archive.summary() != now.archive.summary() => {
            let kept = before.archive.summary();
            tracing::warn!(
                "settings or keys have changed: restart to use them; until then, the archive keeps {}",
                kept.as_deref().unwrap_or("nothing")
            );
        }
        (_, Ok(_)) => tracing::warn!("settings or keys have changed: restart to use them"),
        (_, Err(mistake)) => {
            tracing::warn!("settings or keys have changed, and a restart would fail: {mistake}");
        }
    }
}
