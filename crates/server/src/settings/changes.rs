//! Warns after a reload if the settings differ from those that the server uses.

use std::sync::OnceLock;
use std::time::Duration;

use mles_sansio::Key;

use crate::base::periodic;
use crate::base::periodic::Trigger;
use crate::keys::config::KeySource;
use crate::settings::Settings;

/// Remembers the settings of a server that is the whole program.
pub(crate) fn remember(loaded: &Settings) {
    STARTED.get_or_init(|| with_keys(loaded.clone()));
}

/// Starts a thread that compares the current settings with the remembered ones whenever it is triggered.
pub(crate) fn watch() -> Result<Trigger, String> {
    periodic::start("settings", Duration::MAX, move |_| {
        if let Some(change) = describe() {
            tracing::warn!("{change}");
        }
        Duration::MAX
    })
}

/// Settings with the keys of clients and peers, or the mistake in them.
type Snapshot = Result<(Settings, [Option<Key>; 2]), String>;

/// The snapshot at the start.
static STARTED: OnceLock<Snapshot> = OnceLock::new();

fn snapshot() -> Snapshot {
    let settings = Settings::load(std::env::args_os(), &|name| std::env::var_os(name));
    let settings = settings.map_err(|exit| {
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
    let config = &settings;
    let keys = [read(&config.key)?, read(&config.peering.key)?];
    Ok((settings, keys))
}

/// Says what to do if the settings have changed since the start.
pub(crate) fn describe() -> Option<String> {
    const CHANGED: &str = "settings or keys have changed";
    let started = STARTED.get()?;
    Some(match (started, snapshot()) {
        (_, now) if now == *started => return None,
        (Ok((before, _)), Ok((now, _))) if before.archive.summary() != now.archive.summary() => {
            let kept = before.archive.summary();
            let kept = kept.as_deref().unwrap_or("nothing");
            format!("{CHANGED}: run mles restart to use them; until then, the archive keeps {kept}")
        }
        (_, Ok(_)) => format!("{CHANGED}: run mles restart to use them"),
        (_, Err(mistake)) => format!("{CHANGED}, and a restart would fail: {mistake}"),
    })
}
