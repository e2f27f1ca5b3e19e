//! The thread that posts notifications to push services (RFC 8030).

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use mles_sansio::Name;
use mles_server::observe::metrics::PushCounters;
use ureq::Agent;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

use crate::encryption::{encrypt, plaintext};
use crate::key::ServerKey;
use crate::queue::{Job, Queue};

pub(crate) struct Sender {
    key: ServerKey,
    contact: String,
    queue: Arc<Queue>,
    counters: Arc<PushCounters>,
    /// Made for the first push, because the system's certificates take memory.
    agent: Option<Agent>,
    /// By origin. Clients can choose subdomains, so it is cleared when it is full.
    services: BTreeMap<String, Service>,
}

#[derive(Default)]
struct Service {
    /// The header `Authorization`, and when it was made in seconds since 1970.
    token: Option<(String, u64)>,
    paused_until: Option<Instant>,
    /// The statuses that are in the log; 0 for no response.
    logged: BTreeSet<u16>,
}

/// A response, or the lack of one.
struct Reply {
    /// 0 without a response.
    status: u16,
    retry_after: Option<Duration>,
    /// For the log.
    reason: String,
}

impl Sender {
    pub(crate) fn new(
        key: ServerKey,
        contact: String,
        queue: Arc<Queue>,
        counters: Arc<PushCounters>,
    ) -> Self {
        Self {
            key,
            contact,
            queue,
            counters,
            agent: None,
            services: BTreeMap::new(),
        }
    }

    /// Sends until the process ends. `report_gone` gets the endpoints to forget.
    pub(crate) fn run(mut self, report_gone: impl Fn(Name)) {
        let mut log = LogLimit::default();
        loop {
            let job = self.queue.take();
            let origin = origin(&job.subscription.endpoint).to_owned();
            if self.services.len() >= SERVICES_MAX {
                self.services.clear();
            }
            let mut service = self.services.remove(&origin).unwrap_or_default();
            match service.paused_until.filter(|until| *until > Instant::now()) {
                Some(until) => self.queue.retry(job, until),
                None => self.send(job, &mut service, &mut log, &report_gone),
            }
            self.services.insert(origin, service);
        }
    }

    fn send(
        &mut self,
        mut job: Job,
        service: &mut Service,
        log: &mut LogLimit,
        gone: impl Fn(Name),
    ) {
        let (endpoint, started) = (job.subscription.endpoint.clone(), Instant::now());
        let Ok(body) = encrypt(&job.subscription, &plaintext(&job)) else {
            self.counters.gone.fetch_add(1, Ordering::Relaxed);
            return gone(endpoint);
        };
        let reply = self.post(&job, &body, service);
        let reply = reply.unwrap_or_else(|reason| Reply {
            status: 0,
            retry_after: None,
            reason,
        });
        let is_failure = !matches!(reply.status, 200..300 | 404 | 410);
        // A service that hangs gets a fifth of this thread's time.
        if is_failure && started.elapsed() >= SLOW {
            service.paused_until = Some(Instant::now() + 4 * started.elapsed());
        }
        let (counter, consequence) = match reply.status {
            200..300 => (&self.counters.sent, ""),
            404 | 410 => {
                gone(endpoint.clone()); // N3.3
                (&self.counters.gone, "")
            }
            0 | 429 | 500.. if job.failures < RETRIES_MAX => {
                let delay = retry_delay(job.failures, reply.retry_after);
                job.failures += 1;
                self.queue.retry(job, Instant::now() + delay); // N3.3
                (&self.counters.retried, "the server tries again later")
            }
            _ => (&self.counters.failed, "the notification is lost"),
        };
        counter.fetch_add(1, Ordering::Relaxed);
        let (origin, reason) = (origin(&endpoint), reply.reason);
        tracing::debug!("push service {origin}: {reason}");
        if is_failure && !service.logged.contains(&reply.status) && log.allows(Instant::now()) {
            service.logged.insert(reply.status);
            tracing::warn!("push service {origin}: {reason}; {consequence}");
        } else if !is_failure && service.logged.remove(&0) {
            tracing::info!("push service {origin} answers again");
        }
    }

    fn post(&mut self, job: &Job, body: &[u8], service: &mut Service) -> Result<Reply, String> {
        let (endpoint, now) = (&*job.subscription.endpoint, SystemTime::now());
        let seconds = now.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let is_fresh = |(_, made): &(String, u64)| (*made..made + TOKEN_REUSE).contains(&seconds);
        let (token, made) = match service.token.take().filter(is_fresh) {
            Some(token) => token,
            None => {
                let expires = seconds + TOKEN_LIFETIME;
                let token = self
                    .key
                    .authorization(origin(endpoint), &self.contact, expires);
                (token.or(Err("the token can't be signed"))?, seconds)
            }
        };
        service.token = Some((token.clone(), made));
        let agent = match &self.agent {
            Some(agent) => agent,
            None => self.agent.insert(agent()?),
        };
        let request = agent
            .post(endpoint)
            .header("Authorization", token)
            .header("Content-Encoding", "aes128gcm")
            .header("Content-Type", "application/octet-stream")
            .header("TTL", TTL)
            // Phones that sleep get others late, or never.
            .header("Urgency", "high")
            .header("Topic", self.key.topic(&job.subscription));
        let response = request.send(body).map_err(|error| {
            let error = printable(error.to_string().trim_start_matches("io: "), endpoint);
            format!("no response ({error})")
        })?;
        let (head, body) = response.into_parts();
        let mut text = Vec::new();
        // The status decides. A body that was read to its end lets the agent reuse the connection.
        drop(body.into_reader().take(4096).read_to_end(&mut text));
        let text = printable(&String::from_utf8_lossy(&text), endpoint);
        let retry_after = head.headers.get("retry-after");
        Ok(Reply {
            status: head.status.as_u16(),
            retry_after: retry_after.and_then(|it| parse_retry_after(it.to_str().ok()?, now)),
            reason: format!("{} {text}", head.status).trim_end().to_owned(),
        })
    }
}

/// Allows a few warnings an hour, because clients can cause them.
#[derive(Default)]
struct LogLimit(Vec<Instant>);

impl LogLimit {
    fn allows(&mut self, now: Instant) -> bool {
        self.0.retain(|at| now - *at < HOUR);
        let has_room = self.0.len() < WARNINGS_MAX;
        self.0.extend(has_room.then_some(now));
        has_room
    }
}

/// An HTTPS client that trusts the system's authorities, and follows no redirect (N1.3).
fn agent() -> Result<Agent, String> {
    let system = rustls_native_certs::load_native_certs().certs;
    if system.is_empty() {
        return Err(
            "this machine has no certificates of authorities: install ca-certificates".into(),
        );
    }
    let roots = system.iter().map(|it| Certificate::from_der(it).to_owned());
    let tls = TlsConfig::builder()
        .root_certs(RootCerts::Specific(Arc::new(roots.collect())))
        .unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::ring::default_provider()))
        .build();
    let config = Agent::config_builder()
        .tls_config(tls)
        .https_only(true)
        .max_redirects(0)
        .proxy(None)
        .http_status_as_error(false)
        .user_agent("mles")
        .timeout_global(Some(TIMEOUT))
        .build();
    Ok(config.into())
}

/// The scheme, the host, and a port other than 443 (RFC 6454).
pub(crate) fn origin(endpoint: &str) -> &str {
    let path = endpoint.match_indices('/').nth(2);
    let origin = &endpoint[..path.map_or(endpoint.len(), |(at, _)| at)];
    origin.strip_suffix(":443").unwrap_or(origin)
}

/// The start of a service's text as one line, without the parts of the endpoint that identify the device (N1.4).
pub(crate) fn printable(text: &str, endpoint: &str) -> String {
    let parts = endpoint[origin(endpoint).len()..].split(['/', '?', '=', '&']);
    let secrets = parts.filter(|part| part.len() >= 8);
    let text = secrets.fold(text.to_owned(), |text, secret| text.replace(secret, "…"));
    let words: Vec<_> = text.split_whitespace().collect();
    let is_plain = |letter: &char| matches!(letter, ' '..='~' | '…');
    words.join(" ").chars().filter(is_plain).take(200).collect()
}

/// Seconds or a date (RFC 9110 section 10.2.3).
pub(crate) fn parse_retry_after(text: &str, now: SystemTime) -> Option<Duration> {
    let date = || {
        httpdate::parse_http_date(text)
            .ok()?
            .duration_since(now)
            .ok()
    };
    text.parse().ok().map(Duration::from_secs).or_else(date)
}

/// What the service asks for, within limits. Otherwise 5 s, and four times as long after each further failure.
pub(crate) fn retry_delay(failures: u32, asked: Option<Duration>) -> Duration {
    let backoff = Duration::from_secs(5 << (2 * failures));
    asked.unwrap_or(backoff).clamp(Duration::from_secs(1), HOUR)
}

const HOUR: Duration = Duration::from_secs(60 * 60);

/// For a whole request.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A failure that takes this long pauses its service.
const SLOW: Duration = Duration::from_secs(1);

/// Without `Retry-After`, these take 2.5 hours.
const RETRIES_MAX: u32 = 7;

/// Seconds for which a service keeps a push: 28 days, the most that any allows.
const TTL: &str = "2419200";

/// Seconds. Services refuse more than 24 hours, and this server's clock may be wrong.
const TOKEN_LIFETIME: u64 = 12 * 60 * 60;

/// Seconds. Apple asks for at most one new token an hour.
const TOKEN_REUSE: u64 = 2 * 60 * 60;

const SERVICES_MAX: usize = 256;

/// In an hour.
const WARNINGS_MAX: usize = 20;
