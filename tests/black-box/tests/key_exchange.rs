//! The post-quantum key exchange, and clients and servers that lack it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use black_box::{Binary, Client, Server, Site, suite, tcp, tls};
use mles_common::tls::client_trust::{Trust, TrustHints, client_config};
use rustls::crypto::ring::kx_group::{SECP384R1, X25519};
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, ClientConnection, HandshakeKind, NamedGroup, StreamOwned};

suite! {
    our_clients_use_the_hybrid,
    old_clients_use_x25519,
    clients_that_prefer_p384_get_it,
    a_hello_in_small_records_may_follow_a_proxy_header,
    a_malformed_share_gets_an_alert,
}

/// The configuration of the Rust clients, and of a server that dials a peer.
fn our_config() -> Arc<ClientConfig> {
    client_config(&Trust::Anyone, TrustHints::LIBRARY).unwrap()
}

/// A client, and the hello that it has not sent yet.
fn start(config: Arc<ClientConfig>) -> (ClientConnection, Vec<u8>) {
    let mut client = ClientConnection::new(config, "localhost".try_into().unwrap()).unwrap();
    let mut hello = Vec::new();
    while client.wants_write() {
        client.write_tls(&mut hello).unwrap();
    }
    (client, hello)
}

#[track_caller]
fn assert_agreed_without_retry(client: &ClientConnection, group: NamedGroup) {
    let agreed = client.negotiated_key_exchange_group().unwrap();
    assert_eq!(agreed.name(), group);
    assert_eq!(client.handshake_kind(), Some(HandshakeKind::Full));
}

#[track_caller]
fn assert_joins_with(stream: StreamOwned<ClientConnection, TcpStream>, group: NamedGroup) {
    let mut client = Client::open(stream);
    client.join("alice", "c");
    assert_agreed_without_retry(&client.stream().conn, group);
    client.leave();
}

fn our_clients_use_the_hybrid(binary: &Binary) {
    let server = Server::start(binary, "");
    let stream = tls::connect(server.tcp(), &our_config()).unwrap();
    assert_joins_with(stream, NamedGroup::X25519MLKEM768);
}

fn old_clients_use_x25519(binary: &Binary) {
    for version in [&TLS12, &TLS13] {
        let server = Server::start(binary, "");
        let config = Arc::new(tls::config_of(&[version], &[]));
        let stream = tls::connect(server.tcp(), &config).unwrap();
        assert_joins_with(stream, NamedGroup::X25519);
    }
}

fn clients_that_prefer_p384_get_it(binary: &Binary) {
    let server = Server::start(binary, "");
    for version in [&TLS12, &TLS13] {
        for groups in [
            vec![SECP384R1],
            vec![X25519, SECP384R1],
            vec![SECP384R1, X25519],
        ] {
            let preferred = groups[0].name();
            let config = Arc::new(tls::config_with_groups(version, groups));
            let stream = tls::connect(server.tcp(), &config);
            assert_joins_with(stream.unwrap(), preferred);
        }
    }
}

fn a_hello_in_small_records_may_follow_a_proxy_header(binary: &Binary) {
    let server = Server::start(binary, "--trusted-proxy 127.0.0.1");
    let mut config = Arc::unwrap_or_clone(our_config());
    config.max_fragment_size = Some(512);
    // With a browser's other extensions, a hello exceeds the 2 KiB that the server reads at once.
    config.alpn_protocols.extend(vec![vec![b'x'; 250]; 4]);
    let (client, hello) = start(Arc::new(config));
    assert!(hello.len() > 2048);
    let header = b"PROXY TCP4 192.0.2.1 127.0.0.1 56324 443\r\n";
    let mut tcp = server.tcp();
    tcp.write_all(&[&header[..], &hello].concat()).unwrap();
    assert_joins_with(StreamOwned::new(client, tcp), NamedGroup::X25519MLKEM768);
}

fn a_malformed_share_gets_an_alert(binary: &Binary) {
    // The number of the group, and the length of its share.
    const SHARE_HEADER: [u8; 4] = [0x11, 0xec, 0x04, 0xc0];
    const FATAL_ILLEGAL_PARAMETER: [u8; 7] = [21, 3, 3, 0, 2, 2, 47];
    let server = Server::start(binary, "");
    let (_, mut hello) = start(our_config());
    let header = hello.windows(4).position(|bytes| bytes == SHARE_HEADER);
    // The first coefficient of the ML-KEM key exceeds the modulus.
    hello[header.unwrap() + 4..][..2].fill(0xff);
    let mut tcp = server.tcp();
    tcp.write_all(&hello).unwrap();
    let mut alert = [0; 7];
    tcp.read_exact(&mut alert).unwrap();
    assert_eq!(alert, FATAL_ILLEGAL_PARAMETER);
    server.assert_serves();
}

#[test]
fn an_old_server_needs_no_second_hello() {
    let site = Site::new();
    let tcp = tcp::connect(site.listener.local_addr().unwrap());
    let mut server = site.accept();
    std::thread::scope(|scope| {
        scope.spawn(|| server.conn.complete_io(&mut server.sock));
        let client = tls::connect(tcp, &our_config()).unwrap();
        assert_agreed_without_retry(&client.conn, NamedGroup::X25519);
    });
}
