//! First orders from the mock authority.

use std::sync::{Arc, Mutex};

use mles_server::acme::{Acme, Clock, Settings};
use mles_server::tls::Identity;
use serde_json::json;

use crate::authority::{Authority, Response, VirtualClock};
use crate::support::{self, Folder, log, settings};

pub(crate) const MINUTE: u64 = 60;
pub(crate) const HOUR: u64 = 60 * MINUTE;
pub(crate) const DAY: u64 = 24 * HOUR;
/// 2027-01-15.
pub(crate) const START: u64 = 20_833 * DAY;

/// A server whose time is virtual.
pub(crate) struct Server {
    pub(crate) authority: Authority,
    pub(crate) clock: VirtualClock,
    pub(crate) settings: Settings,
    _cache: Folder,
}

impl Server {
    pub(crate) fn new(domains: &[&str]) -> Self {
        log();
        let clock = VirtualClock::new(START, START);
        let authority = Authority::start(&clock);
        let cache = Folder::new();
        let directory = format!("{}/directory", authority.url);
        let mut settings = settings(domains, cache.path(), directory);
        settings.trust = vec![authority.certificate.clone()];
        Self {
            authority,
            clock,
            settings,
            _cache: cache,
        }
    }

    /// Starts the server, and stops it after this time. Returns what it published.
    pub(crate) fn run(&mut self, time: u64) -> Vec<Vec<Identity>> {
        self.clock.end = self.clock.unix() + time;
        let acme = Acme::open(self.settings.clone(), self.clock.now()).unwrap();
        let mut published = Vec::new();
        acme.run_with(&mut self.clock, |identities| published.push(identities));
        published
    }

    /// Why the last order for this name failed.
    pub(crate) fn error(&self, name: &str) -> Option<String> {
        support::error(self.settings.cache.as_ref().unwrap(), name)
    }

    /// Times of the orders, in minutes from the start.
    pub(crate) fn orders(&self) -> Vec<u64> {
        let orders = self.authority.requests("new-order");
        orders
            .iter()
            .map(|order| (order.at - START) / MINUTE)
            .collect()
    }
}

#[test]
fn one_certificate_for_each_name() {
    let mut server = Server::new(&["a.example.org", "B.example.org", "b.example.org"]);
    server.settings.profile = Some("short".into());
    let published = server.run(HOUR);
    assert_eq!(published.len(), 2);
    assert_eq!(published[1].len(), 2);
    let orders = server.authority.requests("new-order");
    let names = ["a.example.org", "b.example.org"];
    for (order, name) in orders.iter().zip(names) {
        let identifiers = json!([{ "type": "dns", "value": name }]);
        assert_eq!(
            order.payload,
            json!({ "identifiers": identifiers, "profile": "short" })
        );
    }
    assert_eq!(orders.len(), 2);
    for identity in &published[1] {
        let left = identity.ends().duration_since(server.clock.now());
        assert_eq!(left.unwrap().as_secs() / DAY, 89);
    }
    // Nothing but renewal information is asked for after a restart.
    assert!(server.run(DAY).is_empty());
    assert_eq!(server.authority.requests("new-order").len(), 2);
    assert_eq!(server.authority.requests("new-account").len(), 1);
}

#[test]
fn a_bad_name_does_not_block_the_others() {
    let mut server = Server::new(&["bad.example.org", "good.example.org"]);
    let detail = "2001:db8::1: Fetching http://bad.example.org/: Connection refused";
    let problem = json!({ "type": "urn:ietf:params:acme:error:connection", "detail": detail });
    server
        .authority
        .validate(move |name, _| (name == "bad.example.org").then(|| problem.clone()));
    let published = server.run(HOUR);
    assert_eq!((published.len(), published[0].len()), (1, 1));
    let error = server.error("bad.example.org").unwrap();
    assert!(error.contains(detail) && error.contains("AAAA"), "{error}");
    assert_eq!(server.error("good.example.org"), None);
}

#[test]
fn a_fault_at_the_authority_blocks_only_its_name() {
    let mut server = Server::new(&["bad.example.org", "good.example.org"]);
    server.authority.rule(|request| {
        let is_bad = request.payload["identifiers"][0]["value"] == "bad.example.org";
        is_bad.then(|| Response::problem(500, "serverInternal", "so it is"))
    });
    assert_eq!(server.run(HOUR).len(), 1);
    let error = server.error("bad.example.org").unwrap();
    assert!(error.contains("so it is"), "{error}");
}

#[test]
fn behind_a_cdn_the_page_counts_from_then_on() {
    let mut server = Server::new(&["a.example.org"]);
    server.authority.sign_for(6);
    let used = Arc::new(Mutex::new(Vec::new()));
    let methods = used.clone();
    server.authority.validate(move |_, method| {
        methods.lock().unwrap().push(method.to_owned());
        let problem = json!({ "type": "urn:ietf:params:acme:error:tls", "detail": "no protocol" });
        (method == "tls-alpn-01").then_some(problem)
    });
    let published = server.run(4 * DAY);
    assert_eq!(published.len(), 2);
    assert_eq!(*used.lock().unwrap(), ["tls-alpn-01", "http-01", "http-01"]);
}

#[test]
fn one_method_is_enough() {
    let mut server = Server::new(&["a.example.org"]);
    server.authority.offer(&["dns-persist-01"]);
    server.run(MINUTE);
    let error = server.error("a.example.org").unwrap();
    assert!(error.contains("neither"), "{error}");
    server.authority.offer(&["dns-01", "http-01"]);
    assert_eq!(server.run(HOUR).len(), 1);
    // The order is the same for all methods.
    assert_eq!(server.orders(), [0, 1]);
}

#[test]
fn a_closed_port_80_is_named() {
    let mut server = Server::new(&["a.example.org"]);
    server.authority.offer(&["http-01"]);
    let problem = json!({ "type": "urn:ietf:params:acme:error:connection", "detail": "refused" });
    server.authority.validate(move |_, _| Some(problem.clone()));
    server.clock.end = START + MINUTE;
    let acme = Acme::open(server.settings.clone(), server.clock.now()).unwrap();
    acme.without_port_80().run_with(&mut server.clock, |_| ());
    let error = server.error("a.example.org").unwrap();
    assert!(error.contains("give --redirect"), "{error}");
}

#[test]
fn no_order_until_the_clock_is_right() {
    let mut server = Server::new(&["a.example.org"]);
    server.clock.set(DAY);
    assert!(server.run(DAY).is_empty());
    assert_eq!(server.authority.count(), 0);

    server.clock.set(START);
    assert_eq!(server.run(HOUR).len(), 1);
    // As after a boot without a battery: the certificate is shown, and nothing is ordered.
    server.clock.set(DAY);
    let requests = server.authority.count();
    let now = server.clock.now();
    let acme = Acme::open(server.settings.clone(), now).unwrap();
    assert_eq!(acme.identities().len(), 1);
    server.run(DAY);
    assert_eq!(server.authority.count(), requests);
}

#[test]
fn a_lost_account_is_replaced() {
    let mut server = Server::new(&["a.example.org"]);
    let mut accounts = 0;
    server.authority.rule(move |request| {
        accounts += usize::from(request.to == "new-account");
        let is_lost = request.to == "new-order" && accounts == 1;
        is_lost.then(|| Response::problem(400, "accountDoesNotExist", "no such account"))
    });
    assert_eq!(server.run(HOUR).len(), 1);
    assert_eq!(server.orders(), [0, 1]);
    assert_eq!(server.authority.requests("new-account").len(), 2);
}

#[test]
fn settings_that_no_order_can_fulfil() {
    let server = Server::new(&["server"]);
    let open = |directory: &str| {
        let mut settings = server.settings.clone();
        settings.directory = directory.into();
        Acme::open(settings, server.clock.now())
    };
    let error = open("ca.example/directory").unwrap_err();
    assert!(error.contains("https://"), "{error}");
    let acme = open(&server.settings.directory).unwrap();
    assert!(acme.identities().is_empty());
}
