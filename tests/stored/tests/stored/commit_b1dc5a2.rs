//! `mles.toml` contains every setting of this commit, each with another value than the default.

use black_box::{Binary, Certificate};

use crate::machine::Machine;

black_box::suite!(every_setting_keeps_its_value);

/// How the lines of `--check-config` start.
const SETTINGS: [&str; 31] = [
    "listen 127.0.0.1:0, 127.0.0.1:0",
    "port 0",
    "tls-cert $DATA/own.cert",
    "tls-key $DATA/own.key",
    "shared-key-file $DATA/shared.key",
    "limit 7",
    "history-channel-bytes 1MiB",
    "history-bytes 32MiB",
    "max-message 1MiB",
    "outbox 64KiB",
    "replay-timeout 30s",
    "handshake-timeout 5s",
    "header-timeout 6s",
    "ping-interval 20s",
    "probe-timeout 4s",
    "max-sessions 100",
    "max-pending-connections 10",
    "rate-limit 60",
    "per-ip-limit 8",
    "threads 2",
    "peer wss://localhost:1, wss://localhost:2",
    "peers-file $DATA/peers.txt",
    "peers-url https://localhost:1/peers.txt",
    "peers-url-interval 10m",
    "peer-key-file $DATA/peers.key",
    "open-peering false",
    "peer-ca $DATA/own.cert",
    "peer-fingerprint",
    "bridge wss://localhost:3",
    "log-format json",
    "metrics 127.0.0.1:0",
];

fn every_setting_keeps_its_value(binary: &Binary) {
    let machine = Machine::with(binary, "b1dc5a2");
    let certificate = Certificate::new(&["localhost"]);
    machine.write("own.cert", &certificate.pem);
    machine.write("own.key", &certificate.key);
    machine.write("shared.key", "the clients' secret\n");
    machine.write("peers.key", "the peers' secret\n");
    machine.write("peers.txt", "wss://localhost:4 # not there\n");

    let output = machine.output("--config $DATA/mles.toml --check-config");
    let squeeze = |line: &String| Vec::from_iter(line.split_whitespace()).join(" ");
    let lines = Vec::from_iter(output.iter().map(squeeze));
    for setting in SETTINGS {
        let start = setting.replace("$DATA", &machine.path("")) + " ";
        let is_shown = lines.iter().any(|line| line.starts_with(&start));
        assert!(is_shown, "{setting}: {lines:#?}");
    }
}
