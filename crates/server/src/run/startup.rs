//! The steps of a start that can fail: reads the keys and the certificates, binds the sockets, and chooses the node's id.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::SystemTime;

use mles_common::io::random;
use mles_connection::accept::Listener;
use mles_connection::admission::Admission;
use mles_connection::admission::limits::{self, Limits};
use mles_connection::admission::proxies::Proxies;
use mles_connection::http::Health;
use mles_sansio::{NodeId, Seed};

use super::banner::{self, Access, Banner};
use super::listen::{self, Bound};
use crate::base::installation::{data_directory, hint};
use crate::base::locked_file;
use crate::config::variables::unknown_variables;
use crate::history::base::node_setup::NodeSetup;
use crate::keys::KeysWatch;
use crate::keys::config::KeySource;
use crate::peers::registry::PeerRegistry;
use crate::settings::Settings;
use crate::tls::reload::{self, Certificates, LogLine};
use crate::tls::self_signed::host_name;

/// The parts of a server that is ready to run.
#[derive(Debug)]
pub(crate) struct Startup {
    pub(super) settings: Arc<Settings>,
    pub(super) admission: Arc<Admission>,
    pub(super) peers: Arc<PeerRegistry>,
    pub(super) node: NodeSetup,
    pub(super) keys: Option<KeysWatch>,
    pub(super) bound: Bound,
    /// Sockets for connections without TLS, from a proxy.
    plain: Vec<Listener>,
    pub(super) metrics: Option<TcpListener>,
    pub(super) certificates: Certificates,
}

impl Startup {
    /// An error is one line that says what to do.
    pub(super) fn prepare(settings: Settings) -> Result<Self, String> {
        // Steps that can fail come first, so that a failed start prints a single line.
        let metrics = settings.metrics.map(listen::bind_metrics).transpose()?;
        let core = settings.node()?;
        let read = |file| KeysWatch::new(file, core.key.clone(), core.peering.key.clone());
        let (keys, key_warnings) = settings.keys.as_ref().map(read).transpose()?.unzip();
        let peers = Arc::new(PeerRegistry::new(&settings.peering)?);
        let bound = listen::bind(&settings.listen)?;
        let plain = listen::bind_plain(&settings.behind_proxy.plain)?;
        let (certificates, remarks) = certificates(&settings)?;
        reload::log(remarks);
        for name in unknown_variables(std::env::vars_os().map(|(name, _)| name)) {
            tracing::warn!("unknown environment variable {name}: see mles --help");
        }
        let leftover = settings
            .keys
            .as_ref()
            .and_then(|file| locked_file::remove_leftover(&file.path));
        for warning in key_warnings
            .into_iter()
            .flatten()
            .chain(leftover)
            .chain(settings.warnings())
        {
            tracing::warn!("{warning}");
        }
        for remark in &bound.log_lines {
            tracing::info!("{remark}");
        }
        for listener in &plain {
            tracing::info!("listening without TLS on {listener}, for a proxy");
        }
        let descriptors = limits::raise_descriptors(settings.max_sessions, settings.max_pending);
        if let Some(remark) = &descriptors.shortage {
            tracing::warn!("{remark}");
        }
        let mut seed = [0; 32];
        random::fill(&mut seed).map_err(|error| error.to_string())?;
        let health = Health::new(settings.peering.is_on())
            .describing(&core)
            .with_max_message(settings.max_message)
            .with_local_origins(settings.is_open_to_this_machine());
        let health = if keys.is_some() {
            health.with_keys()
        } else {
            health
        };
        let node = NodeSetup {
            config: core,
            seed: Seed(seed),
        };
        let id = NodeId::of(&node.seed);
        match settings.peering.is_on() {
            // Other servers log this id.
            true => tracing::info!("this is node {id}"),
            false => tracing::debug!("this is node {id}"),
        }
        let limits = Limits {
            max_pending: descriptors.max_pending,
            max_sessions: descriptors.max_sessions,
            per_ip_limit: settings.per_ip_limit,
            rate_limit: settings.rate_limit,
        };
        let proxies = Proxies::new(settings.behind_proxy.trusted.clone());
        let mut admission =
            Admission::new(limits, settings.io_threads(), health).with_proxies(proxies);
        admission.limits_unsent = settings.memory.is_some();
        Ok(Self {
            settings: Arc::new(settings),
            admission: Arc::new(admission),
            keys,
            peers,
            node,
            bound,
            plain,
            metrics,
            certificates,
        })
    }

    /// Takes the listening sockets for connections, and whether those are without TLS.
    pub(crate) fn take_listeners(&mut self) -> impl Iterator<Item = (Listener, bool)> + use<> {
        let bound = std::mem::take(&mut self.bound.listeners).into_iter();
        let plain = std::mem::take(&mut self.plain).into_iter();
        let bound = bound.map(|listener| (Listener::Tcp(listener), false));
        bound.chain(plain.map(|listener| (listener, true)))
    }

    /// The text for stdout.
    pub(crate) fn banner(&self) -> String {
        let self_signed = self.certificates.self_signed();
        // The certificate that is shown until the first one comes is not for people to compare.
        let self_signed = self_signed.filter(|_| self.settings.acme.is_none());
        let names = banner::host_names(&self.settings, || self.certificates.host_names());
        let banner = Banner {
            has_file: self.settings.file.is_some(),
            public_url: self.settings.public_url.as_deref(),
            addresses: &self.bound.addresses,
            names: &names,
            self_signed: self_signed.as_ref(),
            key: self.settings.key != KeySource::None,
            // A site may have its own page at the root.
            page: match self.settings.web.root {
                Some(_) => "/mles/",
                None => "/",
            },
        };
        let history = banner::history(&self.settings);
        let access = match self.settings.keys {
            Some(_) => Access::Invited,
            None if banner.key => Access::Other,
            None => Access::Open,
        };
        let text = banner.text(hint::started_as(), access, &history);
        #[cfg(feature = "echo")]
        let text = format!("{}\n{text}", crate::echo::WARNING);
        text
    }
}

/// Loads the configured certificates, or creates a self-signed one.
fn certificates(config: &Settings) -> Result<(Certificates, Vec<LogLine>), String> {
    let now = SystemTime::now();
    if config.local_mode() {
        let directory = data_directory(&|name| std::env::var_os(name));
        return Certificates::local(directory, host_name(), config.self_signed.clone(), now);
    }
    Certificates::own(&config.certificates, now)
}
