//! Orders from pebble, a test authority that validates names for real. Debian has it: `apt install pebble`. Then
//! `cargo test -p mles-server --test acme -- --ignored`.
//!
//! Everything listens on 127.0.0.1.

use std::os::unix::fs::PermissionsExt;

use black_box::{Authority, Pebble};
use mles_server::acme::{Acme, Settings, external_key};

use crate::support::{self, Folder, Site, error, log, now};

/// An authority that validates names at `site`.
fn start(site: &Site, settings: &str, variables: &[(&str, &str)]) -> (Authority, Pebble) {
    log();
    let authority = Authority::new();
    let ports = [site.tls.port(), site.http.port()];
    let pebble = authority.start(ports, settings, variables);
    (authority, pebble)
}

fn settings(authority: &Authority, domains: &[&str], cache: &Folder) -> Settings {
    Settings {
        trust: vec![authority.certificate().clone()],
        ..support::settings(domains, cache.path(), authority.directory())
    }
}

#[test]
#[ignore = "needs pebble"]
fn certificate_by_tls_is_kept() {
    let site = Site::start(true);
    let (authority, _pebble) = start(&site, "", &[]);
    let cache = Folder::new();
    let settings = settings(&authority, &["a.example.org"], &cache);

    let acme = Acme::open(settings.clone(), now()).unwrap();
    assert!(acme.identities().is_empty());
    let running = site.run(acme);
    let ordered = running.next();
    running.stop();

    assert_eq!(ordered.len(), 1);
    for file in cache.files() {
        let mode = file.metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "{}", file.display());
        let folder = file.parent().unwrap().metadata().unwrap();
        assert_eq!(folder.permissions().mode() & 0o777, 0o700);
    }
    let again = Acme::open(settings, now()).unwrap();
    assert!(again.identities()[0].shows_the_same(&ordered[0]));
    assert_eq!(error(cache.path(), "a.example.org"), None);
}

#[test]
#[ignore = "needs pebble"]
fn without_tls_the_page_counts() {
    let site = Site::start(false);
    let (authority, _pebble) = start(&site, "", &[]);
    let cache = Folder::new();
    let acme = Acme::open(settings(&authority, &["a.example.org"], &cache), now()).unwrap();
    let running = site.run(acme);
    assert_eq!(running.next().len(), 1);
    running.stop();
}

#[test]
#[ignore = "needs pebble"]
fn external_account() {
    let site = Site::start(true);
    let required = r#", "externalAccountBindingRequired": true,
        "externalAccountMACKeys": { "me": "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W" }"#;
    let (authority, _pebble) = start(&site, required, &[]);
    let cache = Folder::new();
    let mut settings = settings(&authority, &["a.example.org"], &cache);

    let acme = Acme::open(settings.clone(), now()).unwrap();
    let running = site.run(acme);
    // Before the answer, the file says that the server has stopped during the order.
    while !error(cache.path(), "a.example.org").is_some_and(|it| it.contains("--acme-eab-kid")) {
        std::thread::yield_now();
    }
    running.stop();

    let key = "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W";
    settings.external_account = Some(("me".into(), external_key(key).unwrap()));
    // The failure is remembered there.
    settings.cache = Some(cache.path().join("other"));
    let running = site.run(Acme::open(settings, now()).unwrap());
    assert_eq!(running.next().len(), 1);
    running.stop();
}
