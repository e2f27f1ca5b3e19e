//! Bursts, and hosts that are busy with other work.

use std::task::Poll;
use std::time::Duration;

use mles_endpoint::Limits;
use mles_sansio::{Config, Frame, Notice, Output};

use crate::host::{Client, Host, ROOMY, UPGRADE, header};

#[test]
fn a_burst_of_2_mb_reaches_200_readers_on_tokio() {
    let mut host = Host::usual();
    let mut readers: Vec<_> = (0..200).map(|n| host.join(&format!("r{n}"))).collect();
    let sender = host.join("sender");
    let burst = vec![Frame::binary(vec![7; 20_000]); 100];
    burst.iter().for_each(|frame| sender.send(frame));

    let runtime = tokio::runtime::Builder::new_current_thread().build();
    runtime.unwrap().block_on(async { host.settle() });

    let has_all = |reader: &mut Client| reader.receive() == burst;
    let count = readers.iter_mut().map(has_all).filter(|has| *has).count();
    assert_eq!(count, 200);
}

#[test]
fn a_burst_with_outputs_yields_to_the_executor() {
    const COUNT: usize = 20_000;
    let config = Config {
        store_history: true,
        ..Config::default()
    };
    let mut host = Host::new(config, Limits::default());
    let sender = host.join("sender");
    (0..COUNT).for_each(|_| sender.send(&Frame::binary(vec![7; 100])));

    let (mut stored, mut longest, mut since_yield) = (0, 0, 0);
    while stored < COUNT {
        match host.poll() {
            Poll::Ready(Some(Output::Store { .. })) => {
                (stored, since_yield) = (stored + 1, since_yield + 1);
                longest = longest.max(since_yield);
            }
            Poll::Ready(other) => panic!("{other:?}"),
            Poll::Pending => since_yield = 0,
        }
    }
    assert!(longest < COUNT / 4, "{longest} outputs without a yield");
}

/// Returns how many of eight large messages arrive through a small pipe, and whether the reader has lagged.
fn through_a_small_pipe(limits: Limits) -> (usize, bool) {
    let mut host = Host::new(Config::default(), limits);
    let mut reader = host.join_through("reader", 64 << 10);
    let senders: Vec<_> = (0..8).map(|n| host.join(&format!("s{n}"))).collect();
    for sender in &senders {
        sender.send(&Frame::binary(vec![7; 240_000]));
    }

    let mut count = 0;
    while host.settle() {
        count += reader.receive().len();
    }
    let is_lag = |notice: &Notice| matches!(notice, Notice::Lagging { .. });
    (count, host.notices.iter().any(is_lag))
}

#[test]
fn a_small_pipe_needs_an_outbox_for_the_whole_burst() {
    let mut limits = Limits::default();
    let (count, has_lagged) = through_a_small_pipe(limits.clone());
    assert!(count < 8 && has_lagged, "{count}");

    limits.outbox = 2 << 20;
    assert_eq!(through_a_small_pipe(limits), (8, false));
}

#[test]
fn a_busy_host_does_not_make_its_clients_late() {
    let header_timeout = Duration::from_millis(1);
    let config = Config {
        header_timeout,
        ..Config::default()
    };
    let mut host = Host::new(config, Limits::default());
    let mut alice = Client::new(host.accept(ROOMY));
    alice.pipe.put(UPGRADE.as_bytes());
    assert!(host.poll().is_pending());
    assert!(alice.pipe.take_all().starts_with(b"HTTP/1.1 101"));

    alice.send(&header("alice"));
    std::thread::sleep(2 * header_timeout);
    host.settle();

    alice.receive();
    assert_eq!(alice.close_code, None);
    assert!(matches!(host.notices[..], [Notice::Joined { .. }]));
}
