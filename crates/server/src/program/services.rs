//! Starts the threads that watch files and serve metrics.

use std::net::TcpListener;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::{Duration, SystemTime};

use mles_connection::admission::refusals;

use crate::config::Config;
use crate::inbox::Inbox;
use crate::keys::KeysWatch;
use crate::observe::metrics::Meter;
use crate::observe::scrape;
use crate::peers;
use crate::peers::registry::PeerRegistry;
use crate::program::periodic::{self, RELOAD_INTERVAL, Trigger};
use crate::program::service_manager::reloading;
pub use crate::program::signals::{Signals, receive_signals};
use crate::program::{changed_settings, startup};
use crate::tls::reload::{self, Certificates};

/// What the threads work on.
#[derive(Debug)]
pub struct Services {
    /// The settings.
    pub config: Arc<Config>,
    /// Reloaded when they change.
    pub certificates: Certificates,
    /// The peers, whose lists are reloaded.
    pub peers: Arc<PeerRegistry>,
    /// Logged at regular intervals, and on SIGUSR1.
    pub meter: Arc<Meter>,
    /// Where to serve metrics.
    pub metrics: Option<TcpListener>,
    /// Gets a message on SIGHUP.
    pub reload: Option<Sender<()>>,
}

impl Services {
    pub(crate) fn start_threads(
        self,
        keys: Option<KeysWatch>,
        inbox: &Inbox,
    ) -> Result<Watchers, String> {
        let mut reloads = peers::watch::start(&self.config.peering, &self.peers, inbox)?;
        reloads.extend(self.reload);
        reloads.push(watch_certificates(self.certificates)?);
        if let Some(loaded) = startup::LOADED.get() {
            reloads.push(changed_settings::watch(loaded)?);
        }
        if let Some(backups) = self.meter.safeguards.backups.get() {
            reloads.extend(backups.clone().start(self.meter.clone())?);
        }
        if let Some(monitor) = self.meter.safeguards.protection.get()
            && self.config.peering.is_on()
        {
            let trigger = monitor.clone().start()?;
            self.meter.on_link_change.get_or_init(|| trigger);
        }
        let keys = keys
            .map(|it| it.start(inbox.clone()))
            .transpose()?
            .flatten();
        reloads.extend(keys.clone());
        if let Some(listener) = self.metrics {
            let serving = scrape::serve(&self.meter, listener);
            serving.map_err(|error| format!("metrics: {error}"))?;
        }
        let metrics = periodic::start("report", STATS_INTERVAL, move |_| {
            tracing::info!("{}", self.meter.snapshot().line());
            STATS_INTERVAL
        })?;
        Ok(Watchers {
            reloads,
            keys,
            metrics,
        })
    }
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

/// Controls the threads, which end when the last clone is dropped.
#[derive(Clone, Debug)]
pub(crate) struct Watchers {
    reloads: Vec<Trigger>,
    keys: Option<Trigger>,
    metrics: Trigger,
}

impl Watchers {
    /// Makes each thread read its file at once.
    pub(crate) fn reload(&self) {
        for trigger in &self.reloads {
            let _ = trigger.send(()); // The thread may have ended.
        }
    }

    /// Returns false if no thread reads the key file again, as with a pipe.
    pub(crate) fn reload_keys(&self) -> bool {
        self.keys
            .as_ref()
            .is_some_and(|trigger| trigger.send(()).is_ok())
    }

    pub(crate) fn log_metrics(&self) {
        let _ = self.metrics.send(());
    }
}

/// Between two lines with metrics in the log.
const STATS_INTERVAL: Duration = Duration::from_secs(60 * 60);
