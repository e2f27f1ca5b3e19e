//! A small ACME authority on loopback, for what pebble does not have. It checks no signatures, and validates names as the
//! test says.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use data_encoding::BASE64URL_NOPAD;
use mles_common::tls::client_trust::provider;
use mles_server::acme::{Clock, Wake};
use rcgen::{
    BasicConstraints, CertificateParams, CertificateSigningRequestParams, IsCa, Issuer, KeyPair,
    generate_simple_self_signed,
};
use rustls::pki_types::{CertificateDer, CertificateSigningRequestDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};

use crate::support::serve;

/// Time that passes only when somebody waits.
#[derive(Clone)]
pub(crate) struct VirtualClock {
    now: Arc<AtomicU64>,
    /// The server stops then.
    pub(crate) end: u64,
    /// The operator asks at each look.
    pub(crate) impatient: bool,
    /// The server crashes when it waits for the authority.
    pub(crate) crashes: bool,
}

impl VirtualClock {
    pub(crate) fn new(now: u64, end: u64) -> Self {
        Self {
            now: Arc::new(AtomicU64::new(now)),
            end,
            impatient: false,
            crashes: false,
        }
    }

    pub(crate) fn unix(&self) -> u64 {
        self.now.load(Relaxed)
    }

    pub(crate) fn set(&self, now: u64) {
        self.now.store(now, Relaxed);
    }
}

impl Clock for VirtualClock {
    fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_secs(self.unix())
    }

    fn sleep(&mut self, time: Duration) {
        assert!(!self.crashes, "a crash for the test");
        self.now.fetch_add(time.as_secs(), Relaxed);
    }

    fn wait(&mut self, time: Duration) -> Wake {
        self.now.fetch_add(time.as_secs(), Relaxed);
        match self.unix() {
            now if now >= self.end => Wake::Stopped,
            _ if self.impatient => Wake::Requested,
            _ => Wake::Elapsed,
        }
    }
}

/// A request as the authority got it.
#[derive(Clone, Debug)]
pub(crate) struct Request {
    /// In virtual time.
    pub(crate) at: u64,
    /// The first part of the path, such as `new-order`.
    pub(crate) to: String,
    /// The rest of the path.
    pub(crate) id: String,
    /// What was signed.
    pub(crate) payload: Value,
}

pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) headers: String,
    pub(crate) body: String,
}

impl Response {
    pub(crate) fn json(status: u16, body: &Value) -> Self {
        Self {
            status,
            headers: String::new(),
            body: body.to_string(),
        }
    }

    pub(crate) fn problem(status: u16, kind: &str, detail: &str) -> Self {
        let kind = format!("urn:ietf:params:acme:error:{kind}");
        Self::json(status, &json!({ "type": kind, "detail": detail }))
    }

    pub(crate) fn with(mut self, name: &str, value: impl std::fmt::Display) -> Self {
        self.headers += &format!("{name}: {value}\r\n");
        self
    }
}

type Rule = Box<dyn FnMut(&Request) -> Option<Response> + Send>;
type Validation = Box<dyn FnMut(&str, &str) -> Option<Value> + Send>;

pub(crate) struct Authority {
    pub(crate) url: String,
    pub(crate) certificate: CertificateDer<'static>,
    state: Arc<Mutex<State>>,
}

struct State {
    url: String,
    clock: VirtualClock,
    requests: Vec<Request>,
    rule: Rule,
    validation: Validation,
    methods: &'static [&'static str],
    /// Seconds for which a certificate is valid.
    life: u64,
    issuer: Issuer<'static, KeyPair>,
    orders: HashMap<String, Order>,
}

struct Order {
    name: String,
    error: Option<(String, Value)>,
    is_valid: bool,
    replaces: Value,
    certificate: Option<String>,
}

impl Authority {
    pub(crate) fn start(clock: &VirtualClock) -> Self {
        let own = generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        let key = PrivateKeyDer::try_from(own.signing_key.serialize_der()).unwrap();
        let config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![own.cert.der().clone()], key)
            .unwrap();
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let state = Arc::new(Mutex::new(State {
            url: String::new(),
            clock: clock.clone(),
            requests: Vec::new(),
            rule: Box::new(|_| None),
            validation: Box::new(|_, _| None),
            methods: &["dns-persist-01", "http-01", "tls-alpn-01"],
            life: 90 * 86_400,
            issuer: Issuer::new(params, KeyPair::generate().unwrap()),
            orders: HashMap::new(),
        }));
        let (config, shared) = (Arc::new(config), state.clone());
        let address = serve(move |stream| {
            let connection = ServerConnection::new(config.clone()).unwrap();
            // The client may have closed an idle connection.
            drop(respond(StreamOwned::new(connection, stream), &shared));
        });
        let url = format!("https://localhost:{}", address.port());
        state.lock().unwrap().url.clone_from(&url);
        Self {
            url,
            certificate: own.cert.der().clone(),
            state,
        }
    }

    /// Answers some requests otherwise.
    pub(crate) fn rule(&self, rule: impl FnMut(&Request) -> Option<Response> + Send + 'static) {
        self.state().rule = Box::new(rule);
    }

    /// Gets a name and a method; returns a problem if the name is not valid.
    pub(crate) fn validate(
        &self,
        validation: impl FnMut(&str, &str) -> Option<Value> + Send + 'static,
    ) {
        self.state().validation = Box::new(validation);
    }

    pub(crate) fn offer(&self, methods: &'static [&'static str]) {
        self.state().methods = methods;
    }

    pub(crate) fn sign_for(&self, days: u64) {
        self.state().life = days * 86_400;
    }

    /// The requests to one part.
    pub(crate) fn requests(&self, to: &str) -> Vec<Request> {
        let state = self.state();
        let all = state.requests.iter();
        all.filter(|request| request.to == to).cloned().collect()
    }

    pub(crate) fn count(&self) -> usize {
        self.state().requests.len()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn respond(
    mut stream: StreamOwned<ServerConnection, std::net::TcpStream>,
    state: &Mutex<State>,
) -> std::io::Result<()> {
    let mut reader = BufReader::new(&mut stream);
    let mut line = String::new();
    reader.read_line(&mut line)?;
    let path = line.split(' ').nth(1).unwrap_or_default().to_owned();
    let mut length = 0;
    while line != "\r\n" {
        line.clear();
        if reader.read_line(&mut line)? == 0 {
            return Ok(());
        }
        if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
            length = value.trim().parse().unwrap();
        }
    }
    let mut body = vec![0; length];
    reader.read_exact(&mut body)?;
    let response = state.lock().unwrap().handle(&path, &body);
    let length = response.body.len();
    write!(
        stream,
        "HTTP/1.1 {} Status\r\nContent-Length: {length}\r\nReplay-Nonce: n\r\nConnection: close\r\n{}\r\n{}",
        response.status, response.headers, response.body
    )?;
    stream.conn.send_close_notify();
    stream.flush()
}

impl State {
    fn handle(&mut self, path: &str, body: &[u8]) -> Response {
        let (to, id) = path[1..].split_once('/').unwrap_or((&path[1..], ""));
        let signed: Value = serde_json::from_slice(body).unwrap_or_default();
        let payload = signed["payload"].as_str().unwrap_or_default().as_bytes();
        let payload = BASE64URL_NOPAD.decode(payload).unwrap();
        let request = Request {
            at: self.clock.unix(),
            to: to.to_owned(),
            id: id.to_owned(),
            payload: serde_json::from_slice(&payload).unwrap_or_default(),
        };
        self.requests.push(request.clone());
        (self.rule)(&request).unwrap_or_else(|| self.answer(&request))
    }

    fn answer(&mut self, request: &Request) -> Response {
        let (url, id, payload) = (&self.url, &request.id, &request.payload);
        match &*request.to {
            "directory" => Response::json(
                200,
                &json!({
                    "newNonce": format!("{url}/nonce"), "newAccount": format!("{url}/new-account"),
                    "newOrder": format!("{url}/new-order"), "renewalInfo": format!("{url}/renewal"),
                    "meta": { "profiles": { "short": "" }, "unknown": [] }, "unknown": { "a": 1 },
                }),
            ),
            "nonce" => Response::json(200, &json!("")),
            "new-account" => Response::json(201, &json!({ "status": "valid", "unknown": 1 }))
                .with("Location", format!("{url}/account/1")),
            "new-order" => {
                let id = (self.orders.len() + 1).to_string();
                let order = Order {
                    name: payload["identifiers"][0]["value"].as_str().unwrap().into(),
                    error: None,
                    is_valid: false,
                    replaces: payload["replaces"].clone(),
                    certificate: None,
                };
                self.orders.insert(id.clone(), order);
                let location = format!("{url}/order/{id}");
                self.order(201, &id).with("Location", location)
            }
            "order" => self.order(200, id),
            "authorization" => self.authorization(id),
            "challenge" => {
                let (id, method) = id.split_once('/').unwrap();
                let order = self.orders.get_mut(id).unwrap();
                let problem = (self.validation)(&order.name, method);
                order.is_valid = problem.is_none();
                order.error = problem.map(|problem| (method.to_owned(), problem));
                Response::json(200, &self.challenge(id, method))
            }
            "finalize" => {
                let csr = BASE64URL_NOPAD.decode(payload["csr"].as_str().unwrap().as_bytes());
                let csr = CertificateSigningRequestDer::from(csr.unwrap());
                let mut csr = CertificateSigningRequestParams::from_der(&csr).unwrap();
                // Small devices may not support another curve.
                assert_eq!(csr.public_key.algorithm(), &rcgen::PKCS_ECDSA_P256_SHA256);
                let now = Duration::from_secs(request.at);
                csr.params.not_before = rcgen::date_time_ymd(1970, 1, 1) + now;
                csr.params.not_after = csr.params.not_before + Duration::from_secs(self.life);
                csr.params.use_authority_key_identifier_extension = true;
                let signed = csr.signed_by(&self.issuer).unwrap().pem();
                self.orders.get_mut(id).unwrap().certificate = Some(signed);
                self.order(200, id)
            }
            "certificate" => Response {
                status: 200,
                headers: String::new(),
                body: self.orders[id].certificate.clone().unwrap(),
            },
            _ => Response::problem(404, "malformed", "no such page"),
        }
    }

    fn order(&self, status: u16, id: &str) -> Response {
        let (url, order) = (&self.url, &self.orders[id]);
        let state = match order {
            Order { error: Some(_), .. } => "invalid",
            Order {
                certificate: Some(_),
                ..
            } => "valid",
            Order { is_valid: true, .. } => "ready",
            Order { .. } => "pending",
        };
        let mut body = json!({
            "status": state, "authorizations": [format!("{url}/authorization/{id}")],
            "finalize": format!("{url}/finalize/{id}"), "certificate": format!("{url}/certificate/{id}"),
            "identifiers": [{ "type": "dns", "value": order.name }], "unknown": null,
        });
        if !order.replaces.is_null() {
            body["replaces"] = order.replaces.clone();
        }
        Response::json(status, &body)
    }

    fn authorization(&self, id: &str) -> Response {
        let order = &self.orders[id];
        let status = match (order.is_valid, &order.error) {
            (true, _) => "valid",
            (false, Some(_)) => "invalid",
            (false, None) => "pending",
        };
        let methods = self.methods.iter();
        let challenges: Vec<_> = methods.map(|method| self.challenge(id, method)).collect();
        let name = json!({ "type": "dns", "value": order.name });
        let body = json!({ "status": status, "identifier": name, "challenges": challenges });
        // The time until the next look at it, as ZeroSSL has it.
        Response::json(200, &body).with("Retry-After", 86_400)
    }

    fn challenge(&self, id: &str, method: &str) -> Value {
        let url = format!("{}/challenge/{id}/{method}", self.url);
        let mut challenge = json!({ "type": method, "url": url, "status": "pending" });
        match &self.orders[id].error {
            Some((of, error)) if of == method => challenge["error"] = error.clone(),
            _ => {}
        }
        // The new kind has none.
        if method != "dns-persist-01" {
            challenge["token"] = json!("token");
        }
        challenge
    }
}
