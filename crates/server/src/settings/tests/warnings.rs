//! What is allowed, and gets a warning.

use super::*;

#[test]
fn warns_where_others_can_connect() {
    let reach = "other machines can connect, but do not trust the certificate, which is for this machine; \
        give --tls-cert and --tls-key, or --tls-self-signed NAME";
    let open = "other machines can connect, and join every channel without a shared key; \
        set MLES_KEY or give --shared-key-file";
    let warnings = |args, env: &[(&str, &str)]| load(args, env).unwrap().warnings();
    assert_eq!(
        warnings("--listen 0.0.0.0 --listen ::1", &[]),
        [
            format!("0.0.0.0:8077: {reach}"),
            format!("0.0.0.0:8077: {open}")
        ]
    );
    assert_eq!(
        warnings("--listen ::,10.0.0.1:1", &[("MLES_KEY", "s")]),
        [format!("[::]:8077, 10.0.0.1:1: {reach}")]
    );
    assert_eq!(
        warnings("--listen 127.1.2.3,::1,[::ffff:127.0.0.1]", &[]),
        Vec::<String>::new()
    );
    assert_eq!(
        warnings("--listen 0.0.0.0 --tls-cert c --tls-key k", &[]),
        [format!("0.0.0.0:443: {open}")]
    );
    // Without a word about addresses it is open to everybody, too.
    let certificate = "--tls-cert c --tls-key k";
    assert_eq!(warnings(certificate, &[]), [format!("[::]:443: {open}")]);
    for (args, env) in [
        (certificate, &[("MLES_KEY", "s")][..]),
        ("--tls-cert c --tls-key k --shared-key-file f", &[]),
        ("--tls-cert c --tls-key k --listen 127.0.0.1", &[]),
    ] {
        assert_eq!(warnings(args, env), Vec::<String>::new(), "{args}");
    }
}

#[test]
fn warns_where_others_can_read_the_metrics() {
    let warnings = |args| load(args, &[("MLES_KEY", "s")]).unwrap().warnings();
    for args in [
        "",
        "--metrics 1",
        "--metrics ::1",
        "--metrics [::ffff:127.0.0.1]:1",
    ] {
        assert_eq!(warnings(args), Vec::<String>::new(), "{args}");
    }
    let warning = "--metrics 0.0.0.0:8078: other machines can read the metrics, without encryption or a key; \
        give a loopback address, or keep others out with a firewall";
    assert_eq!(warnings("--metrics 0.0.0.0"), [warning]);
    assert_eq!(
        warnings("--metrics 0.0.0.0 --tls-cert c --tls-key k"),
        [warning]
    );
    assert_eq!(warnings("--metrics [::] --listen 0.0.0.0").len(), 2);
}

#[test]
fn warns_where_peering_is_open_or_idle() {
    let warnings = load("--open-peering", &[]).unwrap().warnings();
    assert_eq!(warnings.len(), 1);
    assert!(warnings[0].starts_with("--open-peering: anyone who can connect"));
    for options in [
        "--peer-ca f",
        &format!("--peer-fingerprint {}", "ab".repeat(32)),
    ] {
        let warnings = load(options, &[]).unwrap().warnings();
        assert!(matches!(&warnings[..], [line] if line.contains("have no effect")));
        let named = format!("{options} --peers-file p");
        assert_eq!(load(&named, &[]).unwrap().warnings(), Vec::<String>::new());
    }
    let none = load("", &[("MLES_PEER_KEY", "s"), ("MLES_PEER", "wss://a")]);
    assert_eq!(none.unwrap().warnings(), Vec::<String>::new());
}

#[test]
fn unknown_variables_are_listed() {
    let names = "PATH MLES_LIMITS MLES_KEY MLES_PEER_KEY MLES_LIMIT MLES_ XMLES_A mles_limit MLES_DOMAIN \
        MLES_CONFIG MLES_TIMEOUT MLES_SERVICE_HOST MLES_PORT_8077_TCP";
    let unknown = unknown_variables(names.split_whitespace().map(OsString::from));
    assert_eq!(unknown, ["MLES_", "MLES_DOMAIN", "MLES_LIMITS"]);
}

#[test]
fn warnings_about_variables_show_no_keys() {
    let warnings = |variables: &[(&str, &str)]| {
        let variables = variables
            .iter()
            .map(|(name, text)| (name.into(), text.into()));
        variable_warnings(variables)
    };
    assert_eq!(
        warnings(&[
            ("MLES_PORT", "tcp://10.96.0.1:8077"),
            ("MLES_SERVICE_PORT", "8077"),
            ("MLES_PEER_KEY", "hush "),
            ("MLES_KEY", "'hush'"),
            ("OTHER", " "),
        ]),
        [
            "MLES_KEY: the key is in quotes, which are part of it",
            "MLES_PEER_KEY: the key ends with a space, which is part of it",
            "MLES_PORT is ignored: it holds the address of a service named mles, set by Kubernetes or Docker; \
             use --port instead, or enableServiceLinks: false in the pod",
        ]
    );
    let usual = warnings(&[("MLES_KEY", "hush\n"), ("MLES_PORT", "8077")]);
    assert_eq!(usual, [""; 0]);
}
