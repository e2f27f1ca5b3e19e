//! Starts the threads that watch files and serve metrics.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use mles_connection::admission::refusals;

use crate::base::inbox::Inbox;
use crate::base::periodic::{self, RELOAD_INTERVAL, Trigger};
use crate::base::service_manager::reloading;
use crate::keys::KeysWatch;
use crate::operate::metrics::Meter;
use crate::operate::scrape;
use crate::operate::watchers::Watchers;
use crate::tls::reload::{self, Certificates};

/// `reloads` are further threads that work on SIGHUP.
pub(super) fn start(
    mut reloads: Vec<Trigger>,
    certificates: Certificates,
    keys: Option<KeysWatch>,
    metrics: Option<TcpListener>,
    meter: Arc<Meter>,
    inbox: &Inbox,
) -> Result<Watchers, String> {
    reloads.push(watch_certificates(certificates)?);
    if let Some(backups) = meter.sources.backups.clone() {
        reloads.extend(backups.start(meter.sources.replication.clone())?);
    }
    let keys = keys.map(|it| it.start(inbox.clone()));
    let keys = keys.transpose()?.flatten();
    reloads.extend(keys.clone());
    if let Some(listener) = metrics {
        scrape::serve(&meter, listener).map_err(|error| format!("metrics: {error}"))?;
    }
    let metrics = periodic::start("report", STATS_INTERVAL, move |_| {
        tracing::info!("{}", meter.snapshot().line());
        STATS_INTERVAL
    })?;
    Ok(Watchers {
        reloads,
        keys,
        metrics,
    })
}

fn watch_certificates(mut certificates: Certificates) -> Result<Trigger, String> {
    periodic::start("certificates", RELOAD_INTERVAL, move |asked| {
        let mut check = || certificates.check(SystemTime::now(), asked);
        reload::log(match asked {
            true => reloading(&mut check),
            false => check(),
        });
        refusals::log_omitted();
        RELOAD_INTERVAL
    })
}

/// Between two lines with metrics in the log.
const STATS_INTERVAL: Duration = Duration::from_secs(60 * 60);
