//! Warnings about settings that are allowed: each is a line for the log.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr, UdpSocket};

use super::Settings;
use crate::base::installation::data_directory;
use crate::base::installation::hint::{self, shell_word};
use crate::base::variables::{Env, IMAGE_VARIABLE};
use crate::config::check::{Check, joined};
use crate::keys::patterns::{text_of, wildcard_warning};

impl Settings {
    /// Rules of `--keep` and `--expect`, and a `history-file`, that may not have the intended effect.
    pub(crate) fn rule_warnings(&self) -> Vec<String> {
        let kept = self
            .archive
            .retentions
            .iter()
            .map(|(pattern, _)| text_of(pattern));
        let rules = self
            .expectations
            .iter()
            .flat_map(|expectations| &expectations.rules);
        let watched = rules.map(|(pattern, _)| text_of(pattern));
        let mut warnings = crate::settings::silence::warnings(self);
        warnings.extend(wildcard_warning(kept).map(|warning| format!("--keep: {warning}")));
        warnings.extend(wildcard_warning(watched).map(|warning| format!("--expect: {warning}")));
        warnings.extend(self.warnings.clone());
        warnings
    }
}

impl Check {
    /// The packages set the variable, so the operator may not know of it. The variable still wins, because the
    /// messages so far are in its file.
    pub(super) fn history_file_warning(&self, config: &Settings) -> Option<String> {
        let (written, used) = (
            self.written_history_file.as_ref()?,
            config.history.file.as_ref()?,
        );
        let wanted = written.paths(false).ok()?.pop()?;
        let [real_wanted, real_used] =
            [&wanted, used].map(|path| path.canonicalize().unwrap_or_else(|_| path.clone()));
        (self.origin("history-file") == "MLES_HISTORY_FILE" && real_wanted != real_used).then(|| {
            format!(
                "{}: history-file has no effect, because MLES_HISTORY_FILE names '{}'; to use '{}', stop the server, \
                 move the files, and empty the variable (under systemd, add Environment=MLES_HISTORY_FILE= with \
                 'systemctl edit mles')",
                written.origin,
                used.display(),
                wanted.display()
            )
        })
    }
}

impl Settings {
    /// Settings that put the server or its users at risk, or that have no effect.
    pub fn warnings(&self) -> Vec<String> {
        let peering = &self.peering;
        let for_others = |address: &SocketAddr| !address.ip().to_canonical().is_loopback();
        let mut reachable = self.listen.addresses();
        reachable.retain(for_others);
        let reachable = joined(&reachable, SocketAddr::to_string);
        let is_reachable = !reachable.is_empty();
        let only_local = self.local_mode() && self.self_signed.is_empty();
        let trusts = peering.ca.is_some() || !peering.fingerprints.is_empty();
        let dials = peering.trusts() || !peering.bridges.is_empty();
        let found = [
            (is_reachable && only_local).then(|| format!(
                "{reachable}: other machines can connect, but do not trust the certificate, which is for this machine; \
                 give --tls-cert and --tls-key, or --tls-self-signed NAME"
            )),
            (is_reachable && !self.has_keys()).then(|| format!(
                "{reachable}: other machines can connect, and join every channel without a shared key; set MLES_KEY or \
                 give --shared-key-file"
            )),
            self.metrics.filter(for_others).map(|address| format!(
                "--metrics {address}: other machines can read the metrics, without encryption or a key; give a loopback \
                 address, or keep others out with a firewall"
            )),
            peering.open.then(|| {
                "--open-peering: anyone who can connect can be a peer, and read and publish on every channel; remove the option, and \
                 give all servers the same key with MLES_PEER_KEY or --peer-key-file".to_owned()
            }),
            (trusts && !dials).then(|| {
                "--peer-ca and --peer-fingerprint have no effect without a server to connect to: give --peer, \
                 --peers-file, --peers-url, --backbone or --bridge".to_owned()
            }),
            self.web.warning(),
            self.web.proxies.iter().find(|rule| matches!(&*rule.prefix, "" | "/mles")).map(|rule| format!(
                "--proxy {rule}: it also gets /mles/, so the chat page and publishing with curl can't be reached; give it a \
                 path of its own if you need them"
            )),
        ];
        found.into_iter().flatten().collect()
    }
}

/// Warns an operator who has run `mles setup`, but starts an open server without that configuration.
pub(crate) fn unused_config_warning(settings: &Settings, env: Env<'_>) -> Option<String> {
    let path = data_directory(env)?.join("mles.toml");
    let is_unused = settings.file.is_none() && !settings.has_keys() && path.exists();
    is_unused.then(|| {
        format!(
            "this server requires no key, because it does not use the settings from mles setup; to use them, run mles serve, \
             or add --config {}",
            shell_word(path.display().to_string())
        )
    })
}

/// A warning if links lead to an address in the local network that this machine does not have.
pub fn former_address_warning(settings: &Settings) -> Option<String> {
    let config = &settings;
    let address: IpAddr = config.self_signed.first()?.to_str().parse().ok()?;
    // A public address may belong to a router that forwards the port, and a container never has its host's address.
    let is_local = match address {
        IpAddr::V4(address) => address.is_private(),
        IpAddr::V6(address) => address.is_unique_local(),
    };
    let is_forwarded = settings.public_url.is_some() || std::env::var_os(IMAGE_VARIABLE).is_some();
    let file = settings
        .file
        .as_ref()
        .filter(|_| is_local && !is_forwarded)?;
    let file = shell_word(std::path::absolute(file).ok()?.display().to_string());
    (UdpSocket::bind((address, 0)).err()?.kind() == ErrorKind::AddrNotAvailable).then(|| {
        format!(
            "links lead to {address}, which is not an address of this machine; if it is forwarded here, set public-url, \
             and otherwise run: {} setup --change-address --config {file}",
            hint::program()
        )
    })
}
