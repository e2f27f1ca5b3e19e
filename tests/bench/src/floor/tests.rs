//! The load generator and the floor, over loopback.

use std::net::TcpListener;
use std::thread;
use std::time::{Duration, Instant};

use crate::certificate::{Certificate, KeyExchange, client_config};
use crate::load::{Clients, Deliveries, Member, Protocol, Role};

fn clients(test: &str, receipts: bool) -> Clients {
    let folder = format!("mles-bench-{}-{test}", std::process::id());
    let folder = std::env::temp_dir().join(folder);
    std::fs::create_dir_all(&folder).unwrap();
    let certificate = Certificate::create(&folder).unwrap();
    let config = certificate.server_config().unwrap();
    std::fs::remove_dir_all(&folder).unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let addresses = vec![listener.local_addr().unwrap()];
    thread::spawn(move || super::serve(&listener, &config, receipts));
    let config = client_config(KeyExchange::Hybrid).unwrap();
    Clients::new(addresses, Protocol::Mles, config).unwrap()
}

#[test]
fn every_delivery_arrives_once_and_in_order() {
    let mut clients = clients("order", false);
    let channels = ["a", "b", "c"].map(|name| Member::with_publisher(name.to_owned(), 5));
    let members: Vec<_> = channels.into_iter().flatten().collect();
    let joined = clients.join(&members).unwrap();
    // 20,000 bytes don't fit into one record.
    let mut deliveries = Deliveries::new(joined, 5, 20_000);
    deliveries.publish_exactly(&mut clients, 50, 8).unwrap();
    assert_eq!(deliveries.count, 50 * 4);
    deliveries
        .run(&mut clients, 8, Duration::from_millis(50))
        .unwrap();
    deliveries.finish(&mut clients).unwrap();
    // All that was published on the three channels has reached four receivers each.
    assert!(deliveries.count > 50 * 4);
    assert_eq!(deliveries.count % 4, 0);
}

#[test]
fn the_sender_gets_nothing_and_other_channels_neither() {
    let mut clients = clients("sender", false);
    let members = ["a", "a", "a", "b"].map(Member::new);
    clients.join(&members).unwrap();
    clients.publish(1, b"Hello World!");
    clients.send(1).unwrap();
    let mut counts = [0; 4];
    while counts.iter().sum::<usize>() < 2 {
        let served = clients.serve(Duration::from_millis(100), &mut |client, payload| {
            assert_eq!(payload, b"Hello World!");
            counts[client] += 1;
        });
        served.unwrap();
    }
    assert_eq!(counts, [1, 0, 1, 0]);
}

#[test]
fn the_sender_gets_a_receipt_for_each_message() {
    let mut clients = clients("receipts", true);
    let sender = Member::with_role("a", Role::StoringPublisher);
    clients.join(&[sender, Member::new("a")]).unwrap();
    clients.publish(0, b"one");
    clients.publish(0, b"two");
    clients.send(0).unwrap();

    let mut received = [vec![], vec![]];
    let deadline = Instant::now() + Duration::from_secs(30);
    while received.iter().any(|frames| frames.len() < 2) && Instant::now() < deadline {
        let served = clients.serve(Duration::from_millis(100), &mut |client, payload| {
            received[client].push(payload.to_vec());
        });
        served.unwrap();
    }

    assert_eq!(received[0], [&super::RECEIPT[2..]; 2]);
    assert_eq!(received[1], [b"one", b"two"]);
}
