//! What a server on the Internet needs beside the channels: its certificates and the redirect.

use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::time::SystemTime;

use rustls::ServerConfig;
use rustls::pki_types::{DnsName, ServerName};

use super::listen;
use crate::acme::config::AcmeConfig;
use crate::acme::{self, Acme};
use crate::base::installation::data_directory;
use crate::run::startup::Startup;
use crate::settings::listen::Listen;
use crate::tls::self_signed::local_certificate;
use crate::tls::{self, CertificateResolver};
use crate::web::redirect::Redirect;
use crate::web::spawn;

/// What the settings ask for.
#[derive(Debug)]
pub(crate) struct Hosting {
    /// For the connections of clients.
    pub tls: Arc<ServerConfig>,
    pub(crate) orders: acme::OrderStates,
    /// Repeats failed orders of certificates. The thread that orders them ends with it.
    pub reload: Option<Sender<()>>,
}

impl Hosting {
    /// Starts the threads for certificates and for port 80, if the settings ask for them.
    ///
    /// # Errors
    /// One line that says what to do.
    pub(crate) fn start(ready: &Startup) -> Result<Self, String> {
        let (config, admission) = (&ready.settings, &ready.admission);
        let resolver = ready.certificates.shown();
        let mut tls = tls::with_resumption(&tls::server_config(resolver))?;
        let acme = config.acme.as_ref().map(open).transpose()?;
        let challenges = acme.as_ref().map(Acme::challenges).unwrap_or_default();
        let orders = acme.as_ref().map(Acme::states).unwrap_or_default();
        let domains = config.acme.iter().flat_map(|acme| acme.domains.clone());
        let domains: Vec<_> = domains.collect();
        let mut reload = None;
        if let Some(mut acme) = acme {
            tls = challenges.server_config(&tls);
            if config.web.redirect.is_none() {
                acme = acme.without_port_80();
            }
            let own = config.certificates.len();
            reload = Some(start_orders(acme, &domains, resolver, own)?);
        }
        if let Some(port) = config.web.redirect {
            let tls_port = ready.bound.addresses.first().map_or(443, |it| it.port());
            let resolver = resolver.clone();
            // There is or will be a certificate for these names.
            let is_known = move |name: &str| {
                let mut domains = domains.iter();
                domains.any(|domain| domain.as_ref() == name) || resolver.has_certificate_for(name)
            };
            let redirect = Redirect {
                is_known: Box::new(is_known),
                port: tls_port,
                challenge: Box::new(move |path| challenges.http_answer(path)),
            };
            let bound = listen::bind(&Listen::Everywhere { port });
            let bound = bound.map_err(|line| line.replace("--port", "--redirect-port"))?;
            redirect.start(bound.listeners, admission, config.ntfy)?;
        }
        Ok(Self {
            tls,
            orders,
            reload,
        })
    }
}

/// Reads the kept certificates.
fn open(config: &AcmeConfig) -> Result<Acme, String> {
    let trust = config.ca.as_ref().map(tls::trusted_certificates);
    let contacts = config.contacts.iter().map(|it| format!("mailto:{it}"));
    // Beside the certificate that the server makes itself.
    let usual_cache = || Some(data_directory(&|name| std::env::var_os(name))?.join("acme"));
    let settings = acme::Settings {
        domains: config.domains.clone(),
        contacts: contacts.collect(),
        cache: config.cache.clone().or_else(usual_cache),
        directory: config.directory.clone(),
        trust: trust.transpose()?.unwrap_or_default(),
        profile: config.profile.clone(),
        external_account: config.read_account()?,
    };
    Acme::open(settings, SystemTime::now()).map_err(|error| format!("--domains: {error}"))
}

/// Serves the kept certificates after the `own` ones, and orders others on a thread.
fn start_orders(
    acme: Acme,
    domains: &[DnsName<'static>],
    resolver: &Arc<CertificateResolver>,
    own: usize,
) -> Result<Sender<()>, String> {
    let mut identities = acme.identities();
    if identities.is_empty() && own == 0 {
        // A certificate until the first one comes: browsers warn, but see that the server is there.
        let names: Vec<_> = domains.iter().cloned().map(ServerName::DnsName).collect();
        let (temporary, _) = local_certificate(None, SystemTime::now(), None, &names)?;
        identities.push(temporary);
    }
    resolver.replace_after(own, identities);
    let (sender, requests) = channel();
    let resolver = resolver.clone();
    let publish = move |identities| resolver.replace_after(own, identities);
    let started = spawn(move || {
        let _vital = mles_common::io::panics::Vital::new();
        acme.run(publish, &requests);
    });
    started.map_err(|error| format!("cannot start a thread for certificates: {error}"))?;
    Ok(sender)
}
