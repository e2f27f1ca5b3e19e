//! A certificate folder from an order at Pebble, and a channel in the shared database.

use std::time::{Duration, UNIX_EPOCH};

use black_box::{Binary, Engine, SMOL};
use mles_server::acme::{Acme, Settings};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde_json::{Value, json};

use crate::machine::{Machine, read_sample, sample};

black_box::suite! {
    #[ignore = "needs redis-server: run by .ci/run"]
    a_channel_in_the_database_is_read_and_continued,
}

/// This test calls the library, because it needs a date on which the certificate is valid. The
/// tests of `acme/store.rs` read the account and the state from the same folder.
#[test]
fn the_stored_certificate_is_used() {
    let folder = "localhost-18614-61881d96";
    let machine = Machine::with_only(&SMOL, "d3a7d78/files", &[folder]);
    let settings = Settings {
        domains: vec!["mles.example.org".try_into().unwrap()],
        contacts: vec!["mailto:admin@example.org".into()],
        cache: Some(machine.path("").into()),
        directory: "https://localhost:18614/dir".into(),
        trust: Vec::new(),
        profile: None,
        external_account: None,
    };

    let january_2027 = UNIX_EPOCH + Duration::from_secs(1_800_000_000);
    let identities = Acme::open(settings, january_2027).unwrap().identities();
    let shown = Vec::from_iter(identities.iter().map(|identity| identity.certificate()));
    let stored = sample(&format!("d3a7d78/files/{folder}/mles.example.org.pem"));
    assert_eq!(shown, [&CertificateDer::from_pem_file(stored).unwrap()]);
}

/// `database.txt` recreates the keys that `mles pub` left: a text from Alice, and bytes from Bob.
fn a_channel_in_the_database_is_read_and_continued(binary: &Binary) {
    // With their original dates, the messages would expire after 30 days.
    let recently = UNIX_EPOCH.elapsed().unwrap().as_secs() - 60;
    let commands = read_sample("d3a7d78/files/database.txt");
    let database = Engine::start();
    for command in commands.lines() {
        let answer = database.execute(&command.replace("1798278904", &recently.to_string()));
        assert!(answer.starts_with([':', '+']), "{command}: {answer}");
    }

    let machines = [binary; 2].map(Machine::empty);
    let options = format!("--backbone {}", database.url());
    let [first, second] = machines.each_ref().map(|machine| machine.start(&options));
    let run =
        |command: &str, url| machines[0].output(&format!("{command} {url} -c room --insecure"));
    run("pub -u carol -m later", first.url());
    let lines = run("sub -n 3 --json --timeout 60s", second.url());

    let mut found = Vec::from_iter(lines.iter().map(|line| {
        let entry: Value = line.parse().unwrap();
        json!([entry["uid"], entry["payload"], entry["base64"]])
    }));
    found.retain(|entry| *entry != json!(["carol", null, null]));
    let expected = [
        json!(["alice", null, null]),
        json!(["alice", "a text", null]),
        json!(["bob", null, null]),
        json!(["bob", null, "AAH+/w=="]),
        json!(["carol", "later", null]),
    ];
    assert_eq!(found, expected);
}
