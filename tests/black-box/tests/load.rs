//! Much at a time: members, messages and joins.

use std::time::{Duration, Instant};

use black_box::{Binary, Client, DEADLINE, Message, Server, header, heavy, suite, tls};

suite! {
    a_hundred_members,
    #[ignore = "slow: run by .ci/run deep"]
    a_thousand_members,
    #[ignore = "slow: run by .ci/run deep"]
    a_thousand_reconnects,
    a_client_with_nagles_algorithm,
    a_memory_limit_leaves_room_for_a_burst,
}

fn a_hundred_members(binary: &Binary) {
    closed_loop(binary, 100, 500);
}

fn a_thousand_members(binary: &Binary) {
    closed_loop(binary, 1_000, 4_000);
}

/// M1.1, M1.3, J2.3: with 64 messages of 64 bytes in flight, every member receives each of them exactly
/// once and in order.
fn closed_loop(binary: &Binary, count: usize, messages: u64) {
    const IN_FLIGHT: u64 = 64;
    let _heavy = heavy();
    // The first members answer no ping until all have joined.
    let server = Server::start(binary, "--ping-interval 1h");
    let mut members = server.join_many(count, "load");
    let mut publisher = members.remove(0);
    publisher.send_all((0..IN_FLIGHT).map(message));
    for number in 0..messages {
        for member in &mut members {
            member.expect([message(number)]);
        }
        publisher.send(message(number + IN_FLIGHT));
    }
    // And nothing else.
    for member in &mut members {
        member.expect((messages..messages + IN_FLIGHT).map(message));
    }
}

fn message(number: u64) -> Message {
    let mut bytes = [b'.'; 64];
    bytes[..8].copy_from_slice(&number.to_be_bytes());
    Message::binary(bytes.to_vec())
}

/// J1.6, J1.8: who closes and comes back with the same names gets in on the first try, each time: with a new connection
/// once the close frame is answered, with a header right behind the close frame, and with one that overtakes it.
fn a_thousand_reconnects(binary: &Binary) {
    let _heavy = heavy();
    let server = Server::start(binary, "--probe-timeout 1h");
    let (mut alice, mut watcher) = server.join_two("again");
    for time in 0..1000 {
        let mut new = match time % 3 {
            0 => {
                alice.leave();
                server.open()
            }
            1 => {
                let new = server.open();
                alice.close(1000);
                new
            }
            _ => {
                let mut new = server.open();
                new.send(header("alice", "again"));
                alice.close(1000);
                new
            }
        };
        if time % 3 < 2 {
            new.send(header("alice", "again"));
        }
        new.settle();
        new.send(time.to_string());
        watcher.expect([header("alice", "again"), time.to_string()]);
        alice = new;
    }
}

/// A client that sends a small segment only once the one before is acknowledged need not wait for that: of
/// many joins one at least takes less than the 40 ms for which a system may delay an acknowledgement.
fn a_client_with_nagles_algorithm(binary: &Binary) {
    let server = Server::start(binary, "");
    let mut least = Duration::MAX;
    let until = Instant::now() + DEADLINE;
    for number in 0.. {
        let began = Instant::now();
        let tcp = server.tcp();
        tcp.set_nodelay(false).unwrap();
        let mut client = Client::open(tls::connect(tcp, &tls::config()).unwrap());
        client.send(header(&number.to_string(), "segments"));
        client.send_and_settle("a small message");
        least = least.min(began.elapsed());
        if least < Duration::from_millis(38) {
            return;
        }
        assert!(Instant::now() < until, "{least:?}");
    }
}

/// The kernel then buffers little, so the outbox has to hold what a reader misses during a pause.
fn a_memory_limit_leaves_room_for_a_burst(binary: &Binary) {
    let server = Server::start(binary, "--memory 512MiB");
    let mut sender = server.join("sender", "burst");
    let mut reader = server.join_narrow("reader", "burst");
    reader.recv_until_settled();
    let burst = || (0..3000).map(|number| format!("{number:1000}"));

    sender.send_all(burst());
    sender.recv_until_settled();
    reader.expect(burst());
}
