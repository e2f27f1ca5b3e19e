//! All addresses on which the server listens, and conflicts between them.

use super::Settings;
use super::behind_proxy::PlainAddress;
use super::listen::{Listen, collide};
use crate::config::check::Check;

impl Check {
    /// Reports a port that two settings have: the server could listen there for one of them only.
    pub(super) fn ports(&mut self, config: &Settings) {
        if !self.mistakes.is_empty() {
            return; // There would be defaults in place of what was meant.
        }
        let mut places = Vec::new();
        for (key, plan) in config.places() {
            places.extend(plan.addresses().into_iter().map(|address| (key, address)));
        }
        for at in config.listen.addresses().len()..places.len() {
            let (key, address) = places[at];
            let mut before = places[..at].iter();
            if let Some((other, _)) = before.find(|(_, it)| collide(*it, address)) {
                let name = match self.given(key) {
                    Some(_) => self.name(key),
                    None => format!("--{key}"),
                };
                self.mistakes.push(format!(
                    "{name}: {address} is taken by --{other}: choose another port"
                ));
            }
        }
    }
}

impl Settings {
    /// What the server listens on, with the keys of the settings; its own addresses first.
    pub(crate) fn places(&self) -> Vec<(&'static str, Listen)> {
        let own = match self.listen {
            Listen::Loopback { .. } | Listen::Everywhere { .. } => "port",
            Listen::Addresses(_) => "listen",
        };
        let mut places = vec![(own, self.listen.clone())];
        if let Some(port) = self.web.redirect {
            places.push(("redirect-port", Listen::Everywhere { port }));
        }
        for place in &self.behind_proxy.plain {
            if let PlainAddress::Tcp(address) = place {
                places.push(("listen-plain", Listen::Addresses(vec![*address])));
            }
        }
        let metrics = self.metrics.map(|address| Listen::Addresses(vec![address]));
        places.extend(metrics.map(|metrics| ("metrics", metrics)));
        places
    }
}
