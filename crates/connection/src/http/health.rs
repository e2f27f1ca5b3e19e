//! The responses that describe the server: `/healthz` and `/mles/push-key`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock};

use mles_common::io::thread::lock;
use mles_sansio::Stats;
use mles_sansio::push::SUBSCRIPTIONS_MAX;

use super::{Head, Refusal, Response, origin, page};

/// The links to other servers, updated by the node's thread.
#[derive(Debug, Default)]
pub struct Health {
    /// Whether the server has peers or accepts them.
    peering: bool,
    /// Whether the server has a key file.
    pub(super) has_keys: bool,
    /// Whether the server does not serve the chat page.
    pub(crate) lacks_page: bool,
    /// Whether the server has no keys, and only this machine can reach it.
    is_local: bool,
    /// Whether the server waits until another server has released its files.
    is_waiting: AtomicBool,
    links: AtomicU64,
    upstreams: AtomicU64,
    hops: AtomicU64,
    /// Header lines that describe the server.
    fields: String,
    /// If the server sends push notifications: its key in base64url, and the header `Mles-Push-Services`.
    push: OnceLock<(String, String)>,
    /// The endpoints whose last notification was refused, with the push service's status.
    refused_pushes: Mutex<BTreeMap<Arc<str>, u16>>,
}

impl Health {
    /// Without links yet.
    #[must_use]
    pub fn new(peering: bool) -> Self {
        Self {
            peering,
            ..Self::default()
        }
    }

    /// Describes the server in the header of the response, for clients that have not joined yet. The body stays as it
    /// is, because monitors compare it.
    #[must_use]
    pub fn describing(mut self, settings: &mles_sansio::Config) -> Self {
        let bytes = settings.history_channel_bytes.min(settings.history_bytes);
        let key = if settings.key.is_some() {
            "required"
        } else {
            "none"
        };
        self.fields = format!(
            "Mles-Key: {key}\r\nMles-History-Messages: {}\r\nMles-History-Bytes: {bytes}\r\n",
            settings.history_limit
        );
        self
    }

    /// Adds the size of the largest message to the description.
    #[must_use]
    pub fn with_max_message(mut self, bytes: usize) -> Self {
        self.fields += &format!("Mles-Max-Message: {bytes}\r\n");
        self
    }

    /// Corrects the description for a server with several keys, whose channels may be open.
    #[must_use]
    pub fn with_keys(mut self) -> Self {
        self.fields = self.fields.replace("Key: none", "Key: required") + "Mles-Keys: 1\r\n";
        self.has_keys = true;
        self
    }

    /// With `is_local`, the server refuses the pages of other websites (T2.7).
    #[must_use]
    pub fn with_local_origins(self, is_local: bool) -> Self {
        Self { is_local, ..self }
    }

    /// Why the server refuses a request, whatever its path is.
    #[must_use]
    pub fn refusal(&self, head: &Head<'_>) -> Option<Refusal> {
        (self.is_local && origin::is_foreign(head)).then_some(Refusal::Origin)
    }

    /// While the server waits for its files, it answers only `/healthz`, and holds all other requests (V2.6).
    pub fn set_waiting(&self, is_waiting: bool) {
        self.is_waiting.store(is_waiting, Ordering::Release);
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.is_waiting.load(Ordering::Acquire)
    }

    /// Offers the key with which devices subscribe, and lists the hosts to which the server posts notifications (N1.6).
    /// Only the first call counts.
    pub fn offer_push(&self, key: String, hosts: &[String]) {
        self.push.get_or_init(|| (key, hosts.join(", ")));
    }

    /// Records the final response of a push service, so that the device can ask for it (N1.7).
    pub fn note_push_status(&self, endpoint: &Arc<str>, status: u16) {
        let mut refused = lock(&self.refused_pushes);
        refused.remove(endpoint);
        if !(200..300).contains(&status) {
            if refused.len() >= SUBSCRIPTIONS_MAX {
                refused.pop_first();
            }
            refused.insert(endpoint.clone(), status);
        }
    }

    /// Whether the server sends push notifications.
    #[must_use]
    pub fn has_push_key(&self) -> bool {
        self.push.get().is_some()
    }

    pub(super) fn push_key(&self, head: &Head<'_>) -> Option<Response> {
        let (key, services) = self.push.get()?;
        let mut response = Response::new(200)
            .with("Cache-Control", "no-cache")
            .with("X-Content-Type-Options", "nosniff")
            .with("Content-Type", "text/plain; charset=utf-8")
            .with("Mles-Push-Services", services);
        let endpoint = head.values("mles-push-endpoint").next().unwrap_or_default();
        if let Some(status) = lock(&self.refused_pushes).get(&*String::from_utf8_lossy(endpoint)) {
            response = response.with("Mles-Push-Refused", status.to_string());
        }
        Some(response.body(key.clone().into()))
    }

    /// For a server that does not serve the chat page.
    #[must_use]
    pub fn without_page(mut self) -> Self {
        self.lacks_page = true;
        self
    }

    /// Updates the numbers.
    pub fn update(&self, stats: &Stats) {
        self.links.store(stats.links, Ordering::Relaxed);
        self.upstreams.store(stats.upstreams, Ordering::Relaxed);
        self.hops.store(stats.hops, Ordering::Relaxed);
    }

    /// The first line of the body is always `ok`.
    pub(super) fn response(&self) -> Response {
        let mut text = "ok\n".to_owned();
        if self.is_waiting() {
            text += "waiting for another server to stop\n";
        } else if self.peering {
            let [links, upstreams, hops] = [&self.links, &self.upstreams, &self.hops]
                .map(|number| number.load(Ordering::Relaxed));
            text += &format!("links={links} upstream={upstreams} hops={hops}\n");
        }
        let fields = match self.lacks_page {
            true => self.fields.clone(),
            false => format!("Mles-Page: {}\r\n{}", *page::VERSION, self.fields),
        };
        Response::uncached(200, &fields, "text/plain", text)
    }
}
